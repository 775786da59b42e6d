#include "replica/sync/ingestion.h"

#include "orset/upkeep.h"
#include "replica/cache/cache_index.h"
#include "replica/cache/horizons.h"
#include "replica/label.h"
#include "replica/collections/tree_nodes.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

/* This epoch never passes, so tree nodes do not expire. */
#define NO_EPOCH UINT64_MAX

struct copied_tree {
    struct map_node node;
    uint64_t generation; /* at this replica */
    uint64_t checksum;
};

static alarm_handler report_some;

void ingestion_init(struct ingestion *ingestion, struct partition partition, struct wall_time now,
                    struct alarm *on_table) {
    *ingestion =
        (struct ingestion){.partition = partition, .began = now, .on_table = on_table, .next_report.ring = report_some};
    map_init(&ingestion->trees, 0);
}

void ingestion_release(struct ingestion *ingestion) {
    map_release(&ingestion->trees);
    arena_release(&ingestion->memory);
}

static uint64_t premises_of(const struct shard *shard, struct partition partition) {
    const uint64_t premises[] = {shard->options.keyspaces->version, shard->horizons->adoptions[partition.value],
                                 shard->floor.rises};
    return hash64(view_of(premises, sizeof(premises)), 0);
}

/* NULL if there is no memory for another tree. */
static struct copied_tree *tree_of(struct shard *shard, struct ingestion *ingestion, uint64_t generation) {
    const uint64_t hash = hash64(view_of(&generation, sizeof(generation)), 0);
    struct map_node *found = map_first(&ingestion->trees, hash);
    if (found != NULL || arena_bytes(&ingestion->memory) > shard->load.budget.unwritten_bytes) {
        return found == NULL ? NULL : CONTAINER_OF(found, struct copied_tree, node);
    }
    struct copied_tree *tree = ARENA_ARRAY(&ingestion->memory, struct copied_tree, 1);
    *tree = (struct copied_tree){.generation = tree_nodes_new_generation(shard)};
    map_insert(&ingestion->trees, &tree->node, hash);
    tree_nodes_note_orphans(shard, ingestion->partition);
    return tree;
}

static bool stage(struct shard *shard, struct ingestion *ingestion, struct partition range, struct view key,
                  struct view record) {
    struct storage *storage = &shard->options.storage;
    if (storage->stage == NULL) {
        return storage->write(storage->self, STORAGE_OBJECTS, range, key, record, DURABILITY_NONE, 0) != STORAGE_ERROR;
    }
    const bool is_staged = storage->stage(storage->self, range, key, record);
    ingestion->bytes += key.size + record.size;
    ingestion->count += is_staged ? 1 : 0;
    return is_staged;
}

static void add_node(struct shard *shard, struct ingestion *ingestion, struct view key, struct view node) {
    uint8_t own_key[TREE_NODE_KEY_BYTES_MAX];
    struct reader reader = reader_of(key);
    struct copied_tree *tree = tree_of(shard, ingestion, read_u64(&reader));
    const struct tree_node_id id = {read_varint(&reader)};
    if (tree != NULL && node.size > 0 &&
        stage(shard, ingestion, storage_nodes_of(ingestion->partition),
              tree_nodes_record_key(tree->generation, id, own_key), node)) {
        tree->checksum += tree_link_checksum(id, node);
    }
}

/* An untidy header has work that only its own replica may do. The eviction index does not know of ingested nodes. */
static bool adopt_collection(struct shard *shard, struct ingestion *ingestion, struct view key, struct object *object) {
    struct collection_part *part = ARENA_ARRAY(&shard->scratch, struct collection_part, 1);
    struct orset_header header;
    *part = *object->collection;
    object->collection = part;
    struct copied_tree *tree =
        part->generation == 0 ? &(struct copied_tree){0} : tree_of(shard, ingestion, part->generation);
    if (tree == NULL || part->form != PART_HEADER || (part->flags & PART_IS_UNTIDY) != 0 ||
        (part->generation != 0 && cache_index_budget_of(shard, key) != NULL) ||
        !orset_header_decode(part->bytes, &shard->scratch, &header) ||
        orset_header_is_untidy(&header, floor_of_key(&shard->floor, key))) {
        return false;
    }
    for (size_t i = 0; i < ORSET_TREES; i++) {
        tree->checksum += tree_link_checksum((struct tree_node_id){0}, header.roots[i]);
    }
    part->generation = tree->generation;
    /* The checksum misses a change if a node's version has wrapped around, so the header's timestamp counts too. */
    const bool is_busy =
        part->generation != 0 && hybrid_time_wall(object_greatest_time(object)).ms > ingestion->began.ms;
    return tree->checksum == 0 && !is_busy;
}

static void add_object(struct shard *shard, struct ingestion *ingestion, struct view key, struct view bytes) {
    static const struct copy missing;
    const struct partition partition = ingestion->partition;
    struct object sent;
    struct object object;
    struct copy copy;
    if (ring_partition_of_key(shard->ring, key).value != partition.value ||
        !object_decode(bytes, &shard->scratch, &sent) || object_is_absent(&sent) || !object_is_whole(&sent) ||
        !context_fits(&sent.context) || !floor_leaves(shard, key, &sent, &object)) {
        return;
    }
    object.mark = LABEL_FIRST;
    if (horizons_concern(shard->horizons, &object)) {
        object.lifetime = replica_lifetime_of(shard, partition, key, &missing, &object);
    }
    if (lifetime_is_over(object.lifetime) ||
        (object.collection != NULL && !adopt_collection(shard, ingestion, key, &object))) {
        return;
    }
    clock_observe(&shard->clock, shard_wall(shard), object.context.greatest);
    if (shard->options.storage.stage != NULL) {
        buffer_clear(&shard->record);
        record_encode(&shard->record, &missing.record.local, &object);
        (void)stage(shard, ingestion, partition, key, buffer_view(&shard->record));
    } else if (replica_load(shard, partition, key, &copy) == STORAGE_ABSENT) {
        (void)replica_write(shard, partition, key, &copy, &object, 0);
    }
}

void ingestion_add(struct shard *shard, struct ingestion *ingestion, const struct message_parcel *parcel) {
    struct parcel_object item;
    label_hear_from_afar(shard, parcel->fence);
    if (ingestion->count == 0) {
        ingestion->epoch = storage_holds_keys(parcel->partition) ? parcel->fence : NO_EPOCH;
        ingestion->premises = premises_of(shard, ingestion->partition);
    }
    for (struct reader list = reader_of(parcel->list); parcel_next(&list, &item);) {
        if (storage_holds_nodes(parcel->partition)) {
            add_node(shard, ingestion, item.key, item.object);
        } else if (!label_refuses(shard, parcel->fence, false)) {
            add_object(shard, ingestion, item.key, item.object);
        }
    }
}

/* The limit on records gives the simulator, whose pages are tiny, several tables in a partition. */
bool ingestion_is_due(const struct shard *shard, const struct ingestion *ingestion) {
    const uint32_t page = shard->options.scan_records;
    return ingestion->bytes >= shard->load.budget.unwritten_bytes / 2 || ingestion->count > 4 * page * page ||
           shard->label->heard > ingestion->epoch;
}

static void end_table(struct shard *shard, struct ingestion *ingestion) {
    ingestion->count = 0;
    ingestion->bytes = 0;
    timers_schedule(&shard->timers, &ingestion->on_table->timer, shard_now(shard));
}

/* Requests for the table's keys are waiting, so there is no pause between the steps. */
static void report_some(struct shard *shard, struct alarm *alarm) {
    struct ingestion *ingestion = CONTAINER_OF(alarm, struct ingestion, next_report);
    struct storage *storage = &shard->options.storage;
    struct storage_scanned stored;
    for (uint32_t count = 1; storage->unstage(storage->self, ingestion->partition, &stored); count++) {
        replica_note_ingested(shard, ingestion->partition, stored.key, stored.record);
        if (count == 4 * shard->options.scan_records) {
            timers_schedule(&shard->timers, &alarm->timer, instant_after_ns(shard_now(shard), 1));
            return;
        }
    }
    trees_resume_summary(shard, ingestion->partition);
    end_table(shard, ingestion);
}

/* A failed table may be there after all, so the summary stays suspended. */
static void on_ingested(struct shard *shard, uint64_t address, bool is_stored) {
    struct ingestion *ingestion = (struct ingestion *)(uintptr_t)address;
    if (is_stored) {
        report_some(shard, &ingestion->next_report);
        return;
    }
    trees_doubt(shard, ingestion->partition);
    ingestion->has_failed = true;
    end_table(shard, ingestion);
}

/* The objects count as written in the step that locks their range. A later purge or flush waits for the lock,
 * but one that came since their arrival has missed them. A head would let a write pass the lock. */
bool ingestion_store_table(struct shard *shard, struct ingestion *ingestion) {
    struct storage *storage = &shard->options.storage;
    const struct partition partition = ingestion->partition;
    const bool is_outdated = ingestion->epoch != NO_EPOCH && (ingestion->premises != premises_of(shard, partition) ||
                                                              label_refuses(shard, ingestion->epoch, false));
    if (is_outdated || shard->load.disk.level == SPACE_EXHAUSTED || replica_role(shard, partition) != ROLE_HOLDER) {
        (void)storage->unstage(storage->self, partition, &(struct storage_scanned){0});
        ingestion->has_failed = !is_outdated;
        end_table(shard, ingestion);
        return true;
    }
    if (!storage->ingest(storage->self, partition, write_token(shard, on_ingested, (uintptr_t)ingestion))) {
        return false;
    }
    trees_suspend_summary(shard, partition);
    heads_clear(shard);
    return true;
}
