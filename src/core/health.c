#include "core/health.h"

#include "coordinator/regions/region_choice.h"
#include "core/shard.h"
#include "links/lane.h"
#include "members/membership/advance.h"
#include "members/gossip/data_loss.h"
#include "members/gossip/region_reports.h"
#include "members/membership/roster.h"
#include "members/tables/users.h"
#include "regions/shipping.h"
#include "repair/readiness.h"
#include "repair/recovery.h"
#include "replica/hints/hint_count.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

/* Long enough to connect to a region that is reachable. */
enum { OTHER_REGIONS_WAIT_MS = 1000 };

static struct instant shipped_until(const struct shard *shard) {
    uint64_t until_ns = UINT64_MAX;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        uint64_t since_ns = shipping_progress_to(shard, region).unshipped_since.ns;
        if (since_ns != 0 && since_ns < until_ns && ring_region_state(shard->ring, region) == REGION_SERVING) {
            until_ns = since_ns;
        }
    }
    return (struct instant){until_ns == UNSHIPPED_SINCE_UNKNOWN ? 0 : until_ns};
}

/* If requests fail over to another region, the replicas of that region count. */
static bool lacks_most_quorums(const struct shard *shard) {
    const struct ring *ring = region_choose_for_scan(shard);
    const uint32_t needed = ring_replica_count(ring) / 2 + 1;
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < ring_partition_count(ring); i++) {
        const struct member_index *replicas = ring_preference(ring, (struct partition){(uint16_t)i});
        uint32_t reachable = 0;
        for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
            reachable += peer_is_alive(shard, replicas[place]) ? 1 : 0;
        }
        lacking += reachable < needed ? 1 : 0;
    }
    return 2 * lacking > ring_partition_count(ring);
}

/* Errs towards true: it does not ask which nodes are replicas, nor whether another region would take a request. */
bool core_may_serve_keys(const struct shard *shard) {
    const struct keyspace_table *table = shard->options.keyspaces;
    const uint32_t reachable = region_members_of(shard, ring_home(shard->ring)).reachable;
    const uint32_t replicas = ring_replica_count(shard->ring);
    bool may_serve = shard->is_leaving || reachable >= replicas || lanes_reachable_members(shard) > reachable;
    for (size_t i = 0; i < table->count && !may_serve; i++) {
        const struct keyspace *keyspace = &table->keyspaces[i];
        may_serve = keyspace_is_linearizable(keyspace)
                        ? reachable >= majority_of(replicas)
                        : reachable >= keyspace->read_quorum || reachable >= keyspace->write_quorum;
    }
    return may_serve;
}

struct shard_health shard_health(const struct shard *shard) {
    const struct trees *trees = shard->trees;
    const struct region_members local = region_members_of(shard, ring_home(shard->ring));
    return (struct shard_health){
        .members_missing = local.awaited - local.reachable + (shard->is_leaving ? 1 : 0),
        .uninformed = replica_uninformed_count(shard),
        .trees_in_doubt = trees->count[TREE_IN_DOUBT],
        .owned = trees->owned,
        .met = informed_count(shard),
        .hints_uncounted = shard->hint_count->uncounted,
        .hints_held = shard->hint_count->held,
        .requests = shard_requests_under_way(shard),
        .shipped_until = shipped_until(shard),
        .readiness = shard->readiness->state,
        .is_isolated = !users_are_known(shard) || (2 * local.reachable <= local.awaited && lacks_most_quorums(shard)),
    };
}

uint32_t shard_lost_partitions(const struct shard *shard) {
    return shard->data_loss->partitions_found;
}

bool shard_can_serve_its_region(const struct shard *shard) {
    return shipping_is_on(shard) && shard->recovery->origin != ORIGIN_UNVERIFIED && roster_has_heard(shard) &&
           shard_now(shard).ns >= instant_after_ms(shard->recovery->started, OTHER_REGIONS_WAIT_MS).ns &&
           region_is_whole(shard);
}

void shard_report_shipping(struct shard *shard) {
    struct region_report report = {0};
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        struct shipping_progress progress = shipping_progress_to(shard, region);
        struct region_figures *figures = &report.of[region.value];
        figures->backlog_bytes = progress.backlog_bytes;
        if (progress.unshipped_since.ns == UNSHIPPED_SINCE_UNKNOWN) {
            figures->unknown_ms = 1;
        } else if (progress.unshipped_since.ns != 0) {
            figures->lag_ms = (shard_now(shard).ns - progress.unshipped_since.ns) / NS_PER_MS + 1;
        }
    }
    region_reports_tick(shard, &report);
}

struct vitals_search {
    struct view names[VITAL_COUNT];
    uint64_t values[VITAL_COUNT];
    uint32_t found;
};

static void take_vital(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    struct vitals_search *search = self;
    (void)kind;
    for (size_t i = 0; i < VITAL_COUNT; i++) {
        if (view_equal(name, search->names[i])) {
            search->values[i] = value;
            search->found++;
        }
    }
}

void shard_vitals(struct shard *shard, uint64_t ret_vitals[VITAL_COUNT]) {
    struct vitals_search search = {.names = {
                                       [VITAL_FAILED] = VIEW("gramme_requests_failed"),
                                       [VITAL_IN_DOUBT] = VIEW("gramme_error_indoubt"),
                                       [VITAL_REJECTED] = VIEW("gramme_requests_turned_away"),
                                       [VITAL_OVERLOADED_SHARDS] = VIEW("gramme_overloaded_shards"),
                                       [VITAL_TIMED_REQUESTS] = VIEW("gramme_requests_timed"),
                                       [VITAL_SLOW_REQUESTS] = VIEW("gramme_requests_slow"),
                                       [VITAL_KEYSPACE_FULL] = VIEW("gramme_cache_full"),
                                       [VITAL_DAMAGED_RECORDS] = VIEW("gramme_records_damaged"),
                                       [VITAL_CATCHING_UP] = VIEW("gramme_uninformed_partitions"),
                                       [VITAL_HINTS] = VIEW("gramme_hints_held"),
                                       [VITAL_EPOCH_STARTED] = VIEW("gramme_fence_heard"),
                                       [VITAL_EPOCH_FINISHED] = VIEW("gramme_fence_passed"),
                                   }};
    core_list_metrics(shard, &(struct figure_list){.self = &search, .take = take_vital});
    ENSURE(search.found == VITAL_COUNT);
    memcpy(ret_vitals, search.values, sizeof(search.values));
}

uint64_t shard_change_progress(const struct shard *shard) {
    if (ring_phase(shard->ring) == RING_REST) {
        return 0;
    }
    uint64_t progress = ring_version(shard->ring) << 32;
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        progress += shard->advance->of[index].to_fill + shard->advance->of[index].former;
    }
    return progress;
}

struct cluster_settings shard_cluster_settings(const struct shard *shard) {
    return (struct cluster_settings){
        .log = &shard->roster->log,
        .ring = shard->ring,
        .keyspaces = shard->options.keyspaces,
        .users = users_table(shard),
        .users_version = shard->users->table->version,
        .shared = cluster_table_contents(&shard->tables->of[TABLE_SETTINGS]),
        .shared_version = shard->tables->of[TABLE_SETTINGS].version,
    };
}
