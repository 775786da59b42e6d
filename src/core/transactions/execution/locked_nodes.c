#include "transactions/execution/locked_nodes.h"

#include "base/sort.h"
#include "replica/collections/tree_nodes.h"
#include "shared/shard_state.h"
#include "wire/transactions/node_read_message.h"

enum { SLOTS_MIN = 16 };

struct fetched_node {
    uint64_t id; /* 0: the slot is free */
    struct view bytes;
    bool is_used;
};

/* ---- the table ---- */

/* The slot with that id, or the free one where it belongs. */
static struct fetched_node *slot_of(const struct locked_nodes *nodes, uint64_t id) {
    size_t at = (size_t)(id * UINT64_C(0x9e3779b97f4a7c15) >> 32);
    for (;; at++) {
        struct fetched_node *slot = &nodes->slots[at & (nodes->slot_count - 1)];
        if (slot->id == id || slot->id == 0) {
            return slot;
        }
    }
}

static struct fetched_node *find_fetched(const struct locked_nodes *nodes, uint64_t id) {
    struct fetched_node *slot = nodes->slot_count > 0 ? slot_of(nodes, id) : NULL;
    return slot != NULL && slot->id != 0 ? slot : NULL;
}

static void grow(struct locked_nodes *nodes, struct arena *arena) {
    const struct fetched_node *before = nodes->slots;
    size_t count = nodes->slot_count;
    nodes->slot_count = count == 0 ? SLOTS_MIN : 2 * count;
    nodes->slots = ARENA_ZEROED(arena, struct fetched_node, nodes->slot_count);
    for (size_t i = 0; i < count; i++) {
        if (before[i].id != 0) {
            *slot_of(nodes, before[i].id) = before[i];
        }
    }
}

void locked_nodes_take(struct locked_nodes *nodes, struct view answer, struct arena *arena) {
    struct reader reader = reader_of(arena_copy(arena, answer));
    struct fetched_node node = {0};
    nodes->bytes += answer.size;
    while (node_answer_next(&reader, &node.id, &node.bytes)) {
        if (2 * nodes->count >= nodes->slot_count) {
            grow(nodes, arena);
        }
        *slot_of(nodes, node.id) = node;
        nodes->count++;
        nodes->largest_bytes = node.bytes.size > nodes->largest_bytes ? node.bytes.size : nodes->largest_bytes;
    }
}

/* ---- loading ---- */

enum forest_status locked_nodes_load(struct shard *shard, struct locked_nodes *nodes, struct tree_node_id id,
                                     struct arena *arena, struct view *ret_node) {
    struct fetched_node *fetched = find_fetched(nodes, id.value);
    if (fetched != NULL) {
        nodes->used_count += fetched->is_used ? 0 : 1;
        fetched->is_used = true;
        *ret_node = fetched->bytes;
        return ret_node->size > 0 ? FOREST_COMPLETE : FOREST_DAMAGED;
    }
    enum forest_status status = FOREST_WAITING;
    if (nodes->is_local) {
        const struct node_owner owner = {nodes->partition, nodes->key, nodes->part->generation};
        status = tree_nodes_load(shard, owner, id, ret_node);
    }
    if (status == FOREST_COMPLETE) {
        *ret_node = arena_copy(arena, *ret_node);
    } else if (status == FOREST_WAITING) {
        buffer_append(&nodes->wanted, &id.value, sizeof(id.value));
    }
    return status;
}

/* ---- requests ---- */

static int compare_numbers(const void *a, const void *b) {
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* Writes up to `count` ids around `id` whose nodes have not been fetched. */
static void write_neighbours(struct buffer *request, const struct locked_nodes *nodes, uint64_t id, uint64_t last_id,
                             size_t count) {
    for (uint64_t distance = 1; count > 0 && (distance < id || id + distance <= last_id); distance++) {
        const uint64_t both[] = {distance < id ? id - distance : 0, id + distance <= last_id ? id + distance : 0};
        for (size_t i = 0; i < 2 && count > 0; i++) {
            if (both[i] != 0 && find_fetched(nodes, both[i]) == NULL) {
                node_request_add(request, both[i]);
                count--;
            }
        }
    }
}

/* An operation that keeps missing is applied again each time, so it reads ahead whether that has helped or not.
 * Otherwise a run fetches a bounded number of nodes for each that it uses, which keeps its cost linear. */
static size_t count_ahead(const struct locked_nodes *nodes) {
    enum { FETCHED_PER_USED = 16 };
    size_t for_operation = tree_nodes_read_ahead(nodes->attempts, nodes->largest_bytes);
    size_t for_run = tree_nodes_read_ahead(nodes->requests, nodes->largest_bytes);
    size_t earned = nodes->used_count * FETCHED_PER_USED;
    size_t left = earned > nodes->count ? earned - nodes->count : 0;
    for_run = for_run < left ? for_run : left;
    return for_operation > for_run ? for_operation : for_run;
}

static void write_ids(struct shard *shard, struct locked_nodes *nodes, struct buffer *request) {
    size_t count = buffer_size(&nodes->wanted) / sizeof(uint64_t);
    const uint64_t *ids = sort_stable(nodes->wanted.data, count, sizeof(*ids), compare_numbers, &shard->scratch);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || ids[i] != ids[i - 1]) {
            node_request_add(request, ids[i]);
        }
    }
    size_t ahead = count_ahead(nodes);
    nodes->requests++;
    struct orset_header header;
    if (ahead > 0 && count > 0 && nodes->bytes < shard->load.budget.transaction_bytes / 4 &&
        orset_header_decode(nodes->part->bytes, &shard->scratch, &header)) {
        write_neighbours(request, nodes, ids[nodes->requests % 2 == 0 ? 0 : count - 1], header.forest.last_id, ahead);
    }
}

struct operation locked_nodes_request(struct shard *shard, struct locked_nodes *nodes, struct node_id holder,
                                      bool is_damaged) {
    struct buffer request = {0};
    if (nodes->part != NULL) {
        node_request_begin(&request, nodes->part);
    }
    if (nodes->part != NULL && !is_damaged) {
        write_ids(shard, nodes, &request);
    }
    struct view value = arena_adopt(&shard->scratch, &request);
    locked_nodes_release(nodes);
    return (struct operation){.kind = OPERATION_READ_NODES, .key = nodes->key, .value = value, .target = holder};
}

void locked_nodes_release(struct locked_nodes *nodes) {
    buffer_release(&nodes->wanted);
}
