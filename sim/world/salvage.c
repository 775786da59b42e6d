#include "sim/world/salvage.h"

#include "store/metadata.h"
#include "store/object_buffer.h"
#include "wire/log/vote_record.h"

struct salvage {
    const struct partition *partition; /* NULL: the damaged records are lost */
    enum leaf_family family;
    struct leaf_batch changes;
    struct doubt loss;
};

static bool delete_if_lost(void *self, struct view leaf_key, struct view sealed) {
    struct salvage *salvage = self;
    struct partition partition;
    uint64_t hash;
    struct view key;
    struct view record;
    uint32_t slot;
    const bool is_place = object_place_read(leaf_key, &partition, &hash, &key);
    ENSURE(is_place);
    if (salvage->partition != NULL ? storage_keys_of(partition).value == salvage->partition->value
                                   : !seal_open(sealed, hash, &record)) {
        leaf_batch_delete(&salvage->changes, salvage->family, leaf_key);
        (void)partition_set_add(&salvage->loss.damaged, storage_keys_of(partition));
        salvage->loss.is_total |= storage_holds_votes(partition) && log_record_key_decode(key, &slot);
    }
    return true;
}

static void commit(struct node *node, struct salvage *salvage) {
    ENSURE(!node->is_up);
    if (doubt_is_empty(&salvage->loss)) {
        return;
    }
    struct view stored = {0};
    struct buffer sealed = {0};
    world_trace(node->cluster->world, "node %u: a salvage loses records of %u partitions", node->index,
                salvage->loss.damaged.count);
    memory_leaf_sync(node->leaf);
    (void)memory_leaf_durable(node->leaf, LEAF_METADATA, METADATA_DOUBT_KEY, &stored);
    metadata_widen_doubt(stored, &salvage->loss, &sealed);
    leaf_batch_put(&salvage->changes, LEAF_METADATA, METADATA_DOUBT_KEY, buffer_view(&sealed));
    struct leaf_port *port = memory_leaf_open_port(node->leaf);
    (void)port->operations->submit(port, &salvage->changes, DURABILITY_SYNC, 0);
    memory_leaf_complete_all(node->leaf);
    memory_leaf_close_port(port);
    buffer_release(&sealed);
    leaf_batch_release(&salvage->changes);
}

void salvage_damaged_records(struct node *node) {
    struct salvage salvage = {.family = LEAF_OBJECTS};
    memory_leaf_each(node->leaf, LEAF_OBJECTS, delete_if_lost, &salvage);
    commit(node, &salvage);
}

void salvage_without_partition(struct node *node, struct partition partition) {
    struct salvage salvage = {.partition = &partition};
    (void)partition_set_add(&salvage.loss.damaged, partition);
    for (salvage.family = LEAF_OBJECTS; salvage.family <= LEAF_HINTS; salvage.family++) {
        memory_leaf_each(node->leaf, salvage.family, delete_if_lost, &salvage);
    }
    commit(node, &salvage);
}
