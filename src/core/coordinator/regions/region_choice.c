#include "coordinator/regions/region_choice.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "regions/shipping.h"
#include "replica/sync/informed.h"
#include "ring/database.h"
#include "ring/regional_key.h"
#include "wire/operation.h"
#include "wire/transactions/script_message.h"

void region_rings_clear(struct shard *shard) {
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        if (shard->region_rings->of[i] != NULL) {
            ring_free(shard->region_rings->of[i]);
            shard->region_rings->of[i] = NULL;
        }
    }
}

struct region region_serving(const struct ring *ring) {
    return ring_region_of(ring, ring_preference(ring, (struct partition){0})[0]);
}

struct ring *region_ring(const struct shard *shard, struct region region) {
    struct ring **cached = &shard->region_rings->of[region.value];
    if (region.value == ring_home(shard->ring).value) {
        return shard->ring;
    }
    if (*cached == NULL) {
        *cached = ring_seen_from(shard->ring, region);
    }
    return *cached;
}

uint8_t regions_of_result(const struct shard *shard, const struct result *result) {
    if (!shipping_is_on(shard) || result->outcome != OUTCOME_DONE) {
        return 0;
    }
    return result->regions != 0 ? result->regions : (uint8_t)(1U << ring_home(shard->ring).value);
}

uint32_t region_round_trip_ms(const struct shard *shard, struct region region, struct partition partition) {
    if (region.value == ring_home(shard->ring).value) {
        return 0;
    }
    const struct region_replicas replicas = ring_region_replicas(shard->ring, region, partition);
    uint64_t longest_ns = 0;
    for (uint32_t i = 0; i < replicas.current; i++) {
        uint64_t ns = peer_is_alive(shard, replicas.members[i]) ? peer_round_trip_ns(shard, replicas.members[i]) : 0;
        longest_ns = ns > longest_ns ? ns : longest_ns;
    }
    return (uint32_t)(longest_ns / NS_PER_MS) + 1;
}

/* ---- failover ---- */

/* Fallback nodes can take a write, but have nothing to read. A write also needs the replicas of a read, so that a
 * client does not write in one region and read in another. */
struct needs {
    struct partition partition;
    uint32_t replicas;
    uint32_t nodes;
};

static bool reaches(const struct shard *shard, const struct member_index *members, size_t count, uint32_t needed) {
    for (size_t i = 0; i < count && needed > 0; i++) {
        needed -= member_index_equal(members[i], shard->self) || peer_is_alive(shard, members[i]) ? 1 : 0;
    }
    return needed == 0;
}

static bool can_serve(const struct shard *shard, const struct ring *ring, const struct needs *needs) {
    const struct member_index *preference = ring_preference(ring, needs->partition);
    uint32_t replicas = ring_replica_count(ring);
    if (ring == shard->ring && (informed_is_withheld(shard, needs->partition) || MUTANT(REQUESTS_LEAVE_REGION))) {
        return false;
    }
    return reaches(shard, preference, replicas, needs->replicas < replicas ? needs->replicas : replicas) &&
           (needs->nodes <= needs->replicas || reaches(shard, preference, ring_preference_length(ring),
                                                       needs->nodes < replicas ? needs->nodes : replicas));
}

/* After a start or a network partition, an unreachable node may only be waiting for its turn to connect. */
static bool is_down(const struct shard *shard, const struct ring *ring, const struct needs *needs) {
    return !can_serve(shard, ring, needs) && !lanes_are_coming_up(shard);
}

static bool is_serving(const struct shard *shard, struct region region) {
    return ring_region_state(shard->ring, region) == REGION_SERVING;
}

/* A later region must be clearly nearer, so that jitter does not send a client to two regions in turn. */
static struct ring *nearest_that_can_serve(const struct shard *shard, const struct needs *needs) {
    enum { JITTER_MS = 10 };
    struct ring *nearest = shard->ring;
    uint32_t nearest_ms = UINT32_MAX;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        uint32_t ms = region_round_trip_ms(shard, region, needs->partition);
        if (is_serving(shard, region) && ms + ms / 4 + JITTER_MS < nearest_ms &&
            can_serve(shard, region_ring(shard, region), needs)) {
            nearest = region_ring(shard, region);
            nearest_ms = ms;
        }
    }
    return nearest;
}

/* A strict quorum promises that reads see the latest write, which another region may lack. */
static bool may_fail_over(const struct keyspace *keyspace) {
    return keyspace->regions.failover == FAILOVER_TO_NEAREST && keyspace->primary_read_quorum == 0 &&
           keyspace->primary_write_quorum == 0;
}

/* ---- choosing ---- */

/* All nodes choose the same replacement for a home that does not serve, so its keys stay exclusive. */
static struct ring *home_ring(const struct shard *shard, const struct keyspace *keyspace) {
    struct region home;
    return ring_find_home(shard->ring, view_of_string(keyspace->regions.home), &home) ? region_ring(shard, home)
                                                                                      : shard->ring;
}

/* Only the home region knows for certain that a key still has a TTL. Other evictions stay in their region. */
static bool is_coordinated_by_key(const struct shard *shard, const struct operation *operation) {
    if (operation_evicts(operation)) {
        return (operation->ttl_conditions & TTL_IF_SOME) != 0 &&
               keyspace_of_key(shard->options.keyspaces, operation->key)->regions.home[0] != '\0';
    }
    return operation_is_read(operation) || operation->kind == OPERATION_MERGE || operation_writes_key(operation) ||
           (operation->kind == OPERATION_ASK_LEADER && operation->ask_leader.region_bit != 0);
}

struct ring *region_choose(const struct shard *shard, const struct operation *operation) {
    if (!shipping_is_on(shard) || !is_coordinated_by_key(shard, operation)) {
        return shard->ring;
    }
    if (operation->kind == OPERATION_ASK_LEADER) {
        const struct region region = {(uint8_t)__builtin_ctz(operation->ask_leader.region_bit)};
        return region.value < ring_region_count(shard->ring) ? region_ring(shard, region) : shard->ring;
    }
    if (key_is_regional(operation->key)) {
        struct region region;
        return ring_find_key_region(shard->ring, operation->key, &region) ? region_ring(shard, region) : shard->ring;
    }
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    if (keyspace_is_linearizable(keyspace)) {
        return operation_reads_one_replica(operation) ? shard->ring : home_ring(shard, keyspace);
    }
    const uint32_t write_quorum = operation->write_quorum != 0 ? operation->write_quorum : keyspace->write_quorum;
    const struct needs needs = {
        .partition = ring_partition_of_key(shard->ring, operation->key),
        .replicas = operation->read_quorum != 0 ? operation->read_quorum : keyspace->read_quorum,
        .nodes = operation_is_read(operation) ? 0 : write_quorum,
    };
    struct ring *home = keyspace->regions.home[0] != '\0' ? home_ring(shard, keyspace) : NULL;
    if (home != NULL && !MUTANT(HOME_IS_IGNORED) &&
        (keyspace->regions.outage == HOME_OUTAGE_REFUSE || !is_down(shard, home, &needs))) {
        return home;
    }
    bool is_strict = operation->primary_read_quorum != 0 || operation->primary_write_quorum != 0;
    return may_fail_over(keyspace) && !is_strict && is_down(shard, shard->ring, &needs)
               ? nearest_that_can_serve(shard, &needs)
               : shard->ring;
}

/* A transaction may run anywhere, because each of its locks goes to the key's region. */
static bool is_outside(const struct shard *shard, const struct operation *operation, struct region region,
                       bool hopped) {
    struct member_index node = shard->self;
    const bool is_final = operation->kind == OPERATION_INSPECT ? ring_find_member(shard->ring, operation->target, &node)
                                                               : hopped && !operation_transaction(operation).on_keys;
    return is_final && ring_region_of(shard->ring, node).value != region.value;
}

/* A node with a new disk may not know the tables' keyspace yet, and must not treat the key as an ordinary one. */
const char *region_problem_of_key(const struct shard *shard, const struct operation *operation, bool hopped) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    struct region region;
    if (!is_coordinated_by_key(shard, operation) && operation->kind != OPERATION_INSPECT) {
        return NULL;
    }
    if (!key_is_internal(keyspace_prefix(keyspace))) {
        return "NOREPLICAS this node does not know the keyspace of the tables yet; nothing was done";
    }
    if (!ring_find_key_region(shard->ring, operation->key, &region) || is_outside(shard, operation, region, hopped)) {
        return "NOREPLICAS the only region that stores this key does not serve it; nothing was done";
    }
    return NULL;
}

struct ring *region_choose_for_lock(const struct shard *shard, struct view key) {
    return region_choose(shard, &(struct operation){.kind = OPERATION_LOCK, .key = key});
}

struct ring *region_choose_for_scan(const struct shard *shard) {
    const struct keyspace *keyspace = &shard->options.keyspaces->keyspaces[0];
    struct needs needs = {.replicas = keyspace->read_quorum};
    if (!shipping_is_on(shard) || !may_fail_over(keyspace) ||
        (lanes_reach_all(shard) && shard->informed->withheld_count == 0)) {
        return shard->ring;
    }
    for (; needs.partition.value < (uint16_t)ring_partition_count(shard->ring); needs.partition.value++) {
        if (is_down(shard, shard->ring, &needs)) {
            return nearest_that_can_serve(shard, &needs);
        }
    }
    return shard->ring;
}

bool region_has_transaction(struct shard *shard, const struct ring *ring, const struct operation *operation) {
    struct script_message message;
    if (operation->kind != OPERATION_PROGRAM || !script_message_decode(operation->value, &shard->scratch, &message)) {
        return false;
    }
    for (size_t i = 0; i < message.key_count + message.watched_count; i++) {
        struct view key = i < message.key_count ? database_stored(message.database, message.keys[i], &shard->scratch)
                                                : message.watched[i - message.key_count].key;
        if (region_choose_for_lock(shard, key) != ring) {
            return false;
        }
    }
    return true;
}
