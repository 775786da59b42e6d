#include "sim/isolation.h"

#include "links/lane.h"
#include "requests/router.h"
#include "shared/shard_state.h"

#include <stdlib.h>

/* Whoever asks one that may not is told so, and goes on to the next owner. */
static bool may_coordinate(struct cluster *cluster, struct node_id id, struct partition partition) {
    const struct node *node = cluster_node_of(cluster, id);
    return node != NULL && node->is_up &&
           router_may_stamp(node->shards[partition_shard(partition, node->shard_count)].shard);
}

/* The first owner that the shard has in reach. False: none. */
static bool first_in_reach(struct cluster *cluster, const struct shard *shard, struct partition partition,
                           struct node_id *ret_id) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        *ret_id = ring_member(shard->ring, list[place])->id;
        if (peer_is_reachable(shard, list[place], partition) && may_coordinate(cluster, *ret_id, partition)) {
            return true;
        }
    }
    return false;
}

static const struct node_id nobody;

/* Whom all nodes have for the first, each by the shard that the key's partition belongs to; nobody: they disagree. */
static struct node_id agreed_first(struct cluster *cluster, struct view key) {
    struct partition partition = ring_partition_of_key(cluster->ring, key);
    struct node_id first = nobody;
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        const struct node *node = &cluster->nodes[index];
        struct node_id own;
        if (!node->is_up) {
            continue;
        }
        const struct shard *shard = node->shards[partition_shard(partition, node->shard_count)].shard;
        if (!first_in_reach(cluster, shard, partition, &own) ||
            (!node_id_equal(first, nobody) && !node_id_equal(own, first))) {
            return nobody;
        }
        first = own;
    }
    return first;
}

static bool reaches(const struct node *node, struct node_id id, struct partition partition) {
    const struct shard *shard = node->is_up ? node->shards[partition_shard(partition, node->shard_count)].shard : NULL;
    for (uint32_t place = 0; shard != NULL && place < ring_replica_count(shard->ring); place++) {
        struct member_index owner = ring_preference(shard->ring, partition)[place];
        if (node_id_equal(ring_member(shard->ring, owner)->id, id)) {
            return peer_is_reachable(shard, owner, partition);
        }
    }
    return false;
}

static bool is_bridged(struct cluster *cluster, const struct node *one, const struct node *other,
                       struct partition partition) {
    if (!one->is_up || !other->is_up || reaches(one, other->id, partition)) {
        return false;
    }
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        const struct node *bridge = &cluster->nodes[index];
        if (bridge != one && bridge != other && reaches(bridge, one->id, partition) &&
            reaches(bridge, other->id, partition)) {
            return true;
        }
    }
    return false;
}

bool isolation_is_bridged(struct cluster *cluster, struct view key) {
    struct partition partition = ring_partition_of_key(cluster->ring, key);
    for (uint32_t one = 0; one < cluster->node_count; one++) {
        for (uint32_t other = 0; other < cluster->node_count; other++) {
            if (one != other && is_bridged(cluster, &cluster->nodes[one], &cluster->nodes[other], partition)) {
                return true;
            }
        }
    }
    return false;
}

static struct discord *last_discord(const struct isolation *isolation, uint32_t key) {
    for (size_t at = isolation->count; at-- > 0;) {
        if (isolation->discords[at].key == key) {
            return &isolation->discords[at];
        }
    }
    return NULL;
}

static void begin_discord(struct isolation *isolation, uint32_t key, struct instant now) {
    if (isolation->count == isolation->capacity) {
        isolation->capacity = isolation->capacity == 0 ? 64 : 2 * isolation->capacity;
        isolation->discords = realloc(isolation->discords, isolation->capacity * sizeof(*isolation->discords));
        ENSURE(isolation->discords != NULL);
    }
    isolation->discords[isolation->count++] = (struct discord){key, now, {UINT64_MAX}};
}

/* True: all agree, and on the same one as before. */
static bool look_at(struct isolation *isolation, uint32_t key, bool *ret_is_agreed) {
    struct node_id first = agreed_first(isolation->cluster, view_of_string(isolation->history->keys[key].name));
    bool is_same = node_id_equal(first, isolation->firsts[key]);
    isolation->firsts[key] = first;
    *ret_is_agreed = *ret_is_agreed && !node_id_equal(first, nobody);
    return is_same;
}

static void make_room(struct isolation *isolation) {
    uint32_t count = isolation->history->key_count;
    if (count > isolation->firsts_count) {
        isolation->firsts = realloc(isolation->firsts, count * sizeof(*isolation->firsts));
        ENSURE(isolation->firsts != NULL);
        memset(isolation->firsts + isolation->firsts_count, 0,
               (count - isolation->firsts_count) * sizeof(*isolation->firsts));
        isolation->firsts_count = count;
    }
}

/* What one owner has under way while all come to take another for the first is as if they disagreed for that moment. */
static void look(struct world *world, struct world_event *event) {
    struct isolation *isolation = CONTAINER_OF(event, struct isolation, look);
    const struct key_record *keys = isolation->history->keys;
    make_room(isolation);
    for (uint32_t key = 0; key < isolation->history->key_count; key++) {
        const struct key_record *record = &keys[key];
        bool is_second = record->part == PART_PAIR && record->twin < key; /* operations name the first */
        if (record->part == PART_NONE || is_second) {
            continue;
        }
        bool is_agreed = true;
        bool is_same = look_at(isolation, key, &is_agreed);
        is_same = (!record->is_apart || look_at(isolation, record->twin, &is_agreed)) && is_same;
        struct discord *last = last_discord(isolation, key);
        bool is_open = last != NULL && last->to.ns == UINT64_MAX;
        if (!is_open && (!is_agreed || !is_same)) {
            begin_discord(isolation, key, world->now);
            last = last_discord(isolation, key);
            is_open = true;
        }
        if (is_open && is_agreed) {
            last->to = world->now;
        }
    }
}

void isolation_init(struct isolation *isolation, struct cluster *cluster, const struct history *history) {
    *isolation = (struct isolation){.cluster = cluster, .history = history, .look.happen = look};
    isolation_look_again(isolation);
}

void isolation_release(struct isolation *isolation) {
    world_cancel(isolation->cluster->world, &isolation->look);
    free(isolation->discords);
    free(isolation->firsts);
}

void isolation_look_again(struct isolation *isolation) {
    if (isolation->cluster != NULL) {
        world_schedule(isolation->cluster->world, &isolation->look, 0);
    }
}

void isolation_watch(struct isolation *isolation, const struct trace_record *record) {
    switch (record->kind) {
    case TRACE_LINK_UP:
    case TRACE_LINK_DOWN:
    case TRACE_PEER_SILENT:
    case TRACE_PEER_HEARD:
    case TRACE_PEER_LEAVING:
    case TRACE_MEMBERSHIP:
    case TRACE_CLOCK_OFF:
        isolation_look_again(isolation);
        break;
    default:
        break;
    }
}

/* ---- judging ---- */

static struct instant end_of(const struct op_record *operation) {
    return operation->outcome == OP_PENDING ? (struct instant){UINT64_MAX} : operation->end;
}

static bool was_in_discord(const struct isolation *isolation, const struct op_record *operation) {
    for (size_t at = 0; at < isolation->count; at++) {
        const struct discord *discord = &isolation->discords[at];
        if (discord->key == operation->key && discord->from.ns <= end_of(operation).ns &&
            discord->to.ns >= operation->start.ns) {
            return true;
        }
    }
    return false;
}

/* Who finds his lock gone has held it since he took it: somebody else may have been given it then. */
static struct instant began(const struct history *history, const struct op_record *breach) {
    const struct op_record *first = breach;
    while (breach->name == OP_UNLOCK && first > history->operations &&
           !(first->name == OP_LOCK && first->client == breach->client && first->key == breach->key)) {
        first--;
    }
    return first->name == OP_LOCK ? first->start : breach->start;
}

bool isolation_explains(const struct isolation *isolation, const struct op_record *breach) {
    const struct history *history = isolation->history;
    const struct instant since = began(history, breach);
    const struct key_record *keys = history->keys;
    for (size_t at = 0; at < history->count; at++) {
        const struct op_record *other = &history->operations[at];
        bool is_of_queues = keys[breach->key].part == PART_QUEUE && keys[other->key].part == PART_QUEUE; /* it moved */
        bool may_matter = (other->key == breach->key || is_of_queues) && other->start.ns <= breach->end.ns;
        bool is_in_doubt = other->outcome != OP_OK && other->outcome != OP_FAILED && !operation_only_reads(other->name);
        bool ran_beside = end_of(other).ns >= since.ns;
        if (may_matter && (is_in_doubt || (ran_beside && was_in_discord(isolation, other)))) {
            return true;
        }
    }
    return false;
}

const struct op_record *isolation_find_breach(const struct isolation *isolation) {
    const struct history *history = isolation->history;
    for (size_t index = 0; history != NULL && index < history->count; index++) {
        const struct op_record *breach = &history->operations[index];
        if (breach->suspect != NULL && !isolation_explains(isolation, breach)) {
            return breach;
        }
    }
    return NULL;
}
