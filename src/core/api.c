/* Those functions of core/api.h that belong to no single module. */
#include "core/api.h"

#include "consensus/expiry_time.h"
#include "coordinator/coordinator.h"
#include "expiry/expiry_announcer.h"
#include "coordinator/regions/region_choice.h"
#include "members/leaders/preferred_leader.h"
#include "routing/router.h"
#include "links/addresses.h"
#include "links/member_space.h"
#include "links/detection.h"
#include "links/detector.h"
#include "links/lane.h"
#include "members/tables/cluster_table.h"
#include "members/leaders/entry_node.h"
#include "regions/shipping.h"
#include "replica/replica.h"
#include "shared/shard_state.h"
#include "tracking/transport.h"
#include "repair/filling.h"
#include "wire/operation.h"

/* ---- the shard ---- */

struct core_facts core_facts(const struct shard *shard) {
    const struct budget *budget = &shard->load.budget;
    return (struct core_facts){
        .shard_index = shard->options.shard_index,
        .shard_count = shard->options.shard_count,
        .address = transport_own_address(shard),
        .deadline_ms = shard->options.deadline_ms,
        .memory = budget->shared,
        .reply_bytes = budget->reply_bytes,
        .command_bytes = budget->command_bytes,
        .tracking_bytes = budget->tracking_bytes,
        .prefetches = shard->options.storage.expect != NULL,
    };
}

struct wall_time core_plausible_wall(const struct shard *shard) {
    return expiry_time_plausible_clock(shard);
}

struct moment core_moment(const struct shard *shard) {
    return shard->moment;
}

struct arena *core_scratch(struct shard *shard) {
    return &shard->scratch;
}

struct run_queue *core_run_queue(struct shard *shard) {
    return &shard->load.queue;
}

uint64_t core_random(struct shard *shard) {
    return rng_next(&shard->rng);
}

void core_set_time_limits(struct shard *shard, uint64_t slow_us, uint32_t program_ms) {
    shard->slow_us = slow_us;
    shard->program_ms = program_ms;
}

void core_set_bootstrap_rate(struct shard *shard, uint64_t bytes_per_s) {
    shard->filling->node_bytes_per_s = bytes_per_s;
}

void core_set_notify_flags(struct shard *shard, uint32_t flags) {
    const uint32_t channels = flags & NOTIFY_CHANNELS;
    shard->notify_flags = channels != 0 && flags != channels ? flags : 0;
    expiry_announcer_update(shard);
}

void core_set_backup_times(struct shard *shard, struct backup_times times) {
    shard->backup_times = times;
}

uint32_t core_notify_flags(const struct shard *shard) {
    return shard->notify_flags;
}

/* ---- operations ---- */

void core_submit(struct shard *shard, const struct core_client *client, const struct operation *operation,
                 uint64_t token) {
    router_route(shard, operation, &(struct origin){.kind = ORIGIN_CLIENT, .client = client, .token = token});
}

void core_ship(struct shard *shard, const struct core_client *client, const struct operation *operation,
               uint64_t token) {
    ENSURE(operation->kind == OPERATION_PROGRAM);
    const struct origin origin = {.kind = ORIGIN_CLIENT, .client = client, .token = token};
    const struct ring *ring = region_choose(shard, operation);
    if (ring == shard->ring) {
        router_route(shard, operation, &origin);
    } else {
        shipping_add_operation(shard, region_serving(ring), operation, &origin);
    }
}

void core_prefetch(struct shard *shard, struct view key) {
    const struct storage *storage = &shard->options.storage;
    const struct partition partition = ring_partition_of_key(shard->ring, key);
    if (storage->expect != NULL && shard_of_partition(shard, partition) == shard->options.shard_index) {
        storage->expect(storage->self, replica_family(shard, partition), partition, key);
    }
}

/* Slowing down the clients that pipeline lets the requests in progress end in time, so few others are refused. */
bool core_is_crowded(struct shard *shard) {
    return load_is_crowded(shard) || coordinator_is_behind(shard);
}

/* ---- events ---- */

void core_add_listener(struct shard *shard, const struct core_listener *listener) {
    ENSURE(shard->listeners.count < FRONT_ENDS_MAX);
    shard->listeners.all[shard->listeners.count++] = *listener;
    for (enum table_id id = 0; id < TABLE_COUNT && listener->on_table != NULL; id++) {
        const struct cluster_table *table = &shard->tables->of[id];
        listener->on_table(listener->self, id, table->version, cluster_table_contents(table));
    }
}

/* ---- the cluster ---- */

struct cluster_view core_cluster(const struct shard *shard) {
    return (struct cluster_view){.ring = shard->ring, .self = shard->self, .keyspaces = shard->options.keyspaces};
}

bool core_reaches_majority(const struct shard *shard) {
    uint32_t members = 0;
    uint32_t reachable = 0;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (ring_is_awaited(shard->ring, member)) {
            members++;
            reachable += core_member(shard, member).is_reachable ? 1 : 0;
        }
    }
    return 2 * reachable > members;
}

struct member_view core_member(const struct shard *shard, struct member_index member) {
    const struct ring *ring = shard->ring;
    const enum verdict verdict = detection_verdict(shard, member).verdict;
    return (struct member_view){
        .client_address = addresses_client(shard, member),
        .peer_address = addresses_peer(shard, member),
        .is_nearby = ring_is_present(ring, member) &&
                     (ring_is_local(ring, member) || ring_region_of(ring, member).value == region_serving(ring).value),
        .is_reachable = peer_is_alive(shard, member),
        .is_impaired = peer_is_impaired(shard, member),
        .is_disk_full = member_space_level(shard, member) >= SPACE_FULL,
        .is_disk_exhausted = member_space_level(shard, member) == SPACE_EXHAUSTED,
        .is_suspect = verdict == VERDICT_SUSPECT,
        .is_dead = verdict == VERDICT_DEAD,
        .is_entry_candidate = shard->entry_election->is_candidate[member.value],
    };
}

uint64_t core_copy_room(const struct shard *shard, struct member_index member) {
    return member_space_copy_room(shard, member);
}

uint64_t core_deletion_room(const struct shard *shard, struct view key) {
    const struct partition partition = ring_partition_of_key(shard->ring, key);
    const uint64_t of_majority = member_space_deletion_room(shard, partition);
    const uint64_t own = disk_space_for_deletions(&shard->load.disk);
    return own < of_majority && core_should_lead(shard, partition) ? own : of_majority;
}

/* The first shard may have chosen a new member that this shard has not heard of yet. */
struct entry_node core_entry_node(const struct shard *shard) {
    const struct entry_node entry = shard->entry_election->result;
    return entry.member.value < ring_member_count(shard->ring) ? entry : (struct entry_node){0};
}

bool core_find_coordinator(const struct shard *shard, struct partition partition, struct member_index *ret_member) {
    bool is_served;
    *ret_member = lanes_primary(shard, partition, &is_served);
    return is_served;
}

bool core_coordinates(const struct shard *shard, struct partition partition) {
    return lanes_is_primary(shard, partition);
}

bool core_find_leader(const struct shard *shard, struct partition partition, struct member_index *ret_member) {
    *ret_member = preferred_leader_member(shard, partition, 0);
    return preferred_leader_claims(shard, *ret_member) || core_find_coordinator(shard, partition, ret_member);
}

bool core_should_lead(const struct shard *shard, struct partition partition) {
    const struct member_index first = preferred_leader_member(shard, partition, 0);
    return preferred_leader_claims(shard, first) ? member_index_equal(first, shard->self)
                                                 : core_coordinates(shard, partition);
}

bool core_is_shard_of(const struct shard *shard, struct partition partition) {
    return shard_of_partition(shard, partition) == shard->options.shard_index;
}
