#include "store/bulk.h"

#include "base/codec.h"
#include "base/heap.h"
#include "store/seal.h"

enum bulk_state { BULK_STAGING, BULK_WAITING, BULK_RUNNING, BULK_INGESTED };

struct bulk {
    struct list_node link;
    enum bulk_state state;
    struct partition partition;
    uint64_t first_hash; /* of the locked range */
    uint64_t last_hash;
    uint64_t token;
    uint64_t batch; /* WAITING: the batches before this one must complete; 0 until the turn ends */
    struct leaf_bulk change;
    size_t unstaged_position;
    struct buffer deferred_reads;
};

static struct bulk *find(const struct bulks *bulks, struct partition partition) {
    LIST_FOR_EACH (struct bulk, bulk, link, &bulks->all) {
        if (bulk->partition.value == partition.value) {
            return bulk;
        }
    }
    return NULL;
}

static struct bulk *bulk_new(struct bulks *bulks, struct partition partition) {
    struct bulk *bulk = heap_take(sizeof(*bulk));
    *bulk = (struct bulk){.partition = partition, .first_hash = UINT64_MAX};
    list_push_back(&bulks->all, &bulk->link);
    return bulk;
}

static void bulk_free(struct bulk *bulk) {
    list_remove(&bulk->link);
    leaf_batch_release(&bulk->change.records);
    buffer_release(&bulk->deferred_reads);
    heap_give(bulk);
}

static void finish(struct bulks *bulks, struct bulk *bulk) {
    buffer_append_view(&bulks->resumed_reads, buffer_view(&bulk->deferred_reads));
    scans_set_locked(bulks->scans, bulk->partition, false);
    bulk_free(bulk);
}

void bulks_init(struct bulks *bulks, struct group_commit *group, struct scans *scans) {
    *bulks = (struct bulks){.group = group, .scans = scans};
    list_init(&bulks->all);
}

void bulks_release(struct bulks *bulks) {
    LIST_FOR_EACH_SAFE (struct bulk, bulk, link, &bulks->all) {
        bulk_free(bulk);
    }
    buffer_release(&bulks->resumed_reads);
}

void bulk_stage(struct bulks *bulks, const struct record_name *name, struct view leaf_key, struct view record) {
    const struct partition partition = storage_keys_of(name->partition);
    struct bulk *bulk = find(bulks, partition);
    bulk = bulk != NULL ? bulk : bulk_new(bulks, partition);
    ENSURE(bulk->state == BULK_STAGING);
    if (storage_holds_keys(name->partition)) {
        bulk->first_hash = name->hash < bulk->first_hash ? name->hash : bulk->first_hash;
        bulk->last_hash = name->hash > bulk->last_hash ? name->hash : bulk->last_hash;
        bulk->change.range_count = 1;
    }
    seal_write(leaf_batch_put_room(&bulk->change.records, LEAF_OBJECTS, leaf_key, SEAL_BYTES + record.size), record,
               name->hash);
}

static bool begin(struct bulks *bulks, struct bulk *bulk, uint64_t token) {
    struct leaf_port *port = bulks->group->port;
    struct leaf_bulk *change = &bulk->change;
    struct map_cursor cursor = {0};
    if (bulks->group->failed ||
        (port->operations->accepts_bulk != NULL && !port->operations->accepts_bulk(port, change->kind))) {
        return false;
    }
    change->ranges[0] = object_range(bulk->partition, bulk->first_hash, bulk->last_hash);
    change->ranges[1] = object_range(storage_nodes_of(bulk->partition), 0, UINT64_MAX);
    for (struct map_node *node; (node = map_each(&bulks->scans->objects->map, &cursor)) != NULL;) {
        const struct object_entry *entry = CONTAINER_OF(node, struct object_entry, node);
        if (entry->family == LEAF_OBJECTS &&
            memcmp(entry->leaf_key, change->ranges[0].from, sizeof(struct partition)) == 0) {
            leaf_batch_delete(&change->records, LEAF_OBJECTS, object_entry_leaf_key(entry));
        }
    }
    if (change->kind == LEAF_BULK_DROP && change->records.count > 0) {
        return false;
    }
    bulk->state = BULK_WAITING;
    bulk->token = token;
    scans_set_locked(bulks->scans, bulk->partition, true);
    return true;
}

bool bulk_ingest(struct bulks *bulks, struct partition partition, uint64_t token) {
    return begin(bulks, find(bulks, partition), token);
}

bool bulk_drop(struct bulks *bulks, struct partition partition, bool with_nodes, uint64_t token) {
    ENSURE(find(bulks, partition) == NULL);
    struct bulk *bulk = bulk_new(bulks, partition);
    bulk->first_hash = 0;
    bulk->last_hash = UINT64_MAX;
    bulk->change = (struct leaf_bulk){.kind = LEAF_BULK_DROP, .range_count = with_nodes ? 2 : 1};
    if (!begin(bulks, bulk, token)) {
        bulk_free(bulk);
        return false;
    }
    return true;
}

void bulks_note_removal(struct bulks *bulks, const struct record_name *name, struct view leaf_key) {
    struct bulk *bulk = name->family == LEAF_OBJECTS ? find(bulks, name->partition) : NULL;
    if (bulk != NULL && bulk->state == BULK_STAGING) {
        leaf_batch_delete(&bulk->change.records, LEAF_OBJECTS, leaf_key);
    }
}

bool bulks_defer_read(struct bulks *bulks, const struct record_name *name, struct view leaf_key) {
    struct bulk *bulk = name->family == LEAF_OBJECTS ? find(bulks, name->partition) : NULL;
    if (bulk == NULL || bulk->state < BULK_WAITING || name->hash < bulk->first_hash || name->hash > bulk->last_hash) {
        return false;
    }
    write_sized(&bulk->deferred_reads, leaf_key);
    return true;
}

/* An engine that has failed a batch also fails the change, which unlocks the range. */
void bulks_end_turn(struct bulks *bulks) {
    const struct group_commit *group = bulks->group;
    LIST_FOR_EACH (struct bulk, bulk, link, &bulks->all) {
        if (bulk->state == BULK_WAITING && bulk->batch == 0) {
            bulk->batch = group->number + (group->batch.count > 0 ? 1 : 0);
        }
        const uint64_t oldest = group->flight_count > 0 ? group->flights[0].number : group->number;
        if (bulk->state == BULK_WAITING && (oldest >= bulk->batch || group->failed)) {
            bulk->state = BULK_RUNNING;
            group->port->operations->submit_bulk(group->port, &bulk->change, bulk->partition.value);
        }
    }
}

uint64_t bulks_complete(struct bulks *bulks, const struct leaf_completion *completion) {
    struct bulk *bulk = find(bulks, (struct partition){(uint16_t)completion->token});
    ENSURE(bulk != NULL && bulk->state == BULK_RUNNING);
    const uint64_t token = bulk->token;
    bulk->state = BULK_INGESTED;
    if (completion->status != LEAF_DONE || bulk->change.kind == LEAF_BULK_DROP || bulk->change.range_count == 0) {
        finish(bulks, bulk);
    }
    return token;
}

bool bulk_unstage(struct bulks *bulks, struct partition partition, struct storage_scanned *ret_record) {
    struct bulk *bulk = find(bulks, partition);
    struct leaf_entry entry;
    if (bulk == NULL) {
        return false;
    }
    if (bulk->state == BULK_STAGING || !leaf_batch_next(&bulk->change.records, &bulk->unstaged_position, &entry)) {
        finish(bulks, bulk);
        return false;
    }
    const bool is_valid = object_place_read(entry.key, &partition, &ret_record->hash, &ret_record->key) &&
                          seal_take_off(entry.value, &ret_record->record);
    ENSURE(is_valid && bulk->state == BULK_INGESTED);
    return true;
}
