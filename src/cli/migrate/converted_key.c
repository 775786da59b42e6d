#include "cli/migrate/converted_key.h"

#include "cli/random_number.h"
#include "orset/merge.h"
#include "orset/part.h"
#include "orset/part_values.h"
#include "orset/seen.h"
#include "replica/collections/tree_nodes.h"
#include "replica/label.h"
#include "server/system/clock.h"
#include "version/counter.h"
#include "version/object_codec.h"

/* Pages are not in the order of scores or list positions, so each step may rewrite nodes all over the tree. */
enum { STEP_BYTES = 32 * 1024 * 1024, BATCH_BYTES = 1024 * 1024 };

struct conversion;

/* The folder that has a tree's nodes. */
struct node_source {
    struct conversion *conversion;
    size_t folder;
    struct part_env env;
};

struct conversion {
    struct data_folders *folders;
    const struct backup_key *key;
    size_t *holders; /* the folders that get the key */
    size_t holder_count;
    uint64_t generation;
    struct node_source stored;
    struct buffer built; /* an encoded object with nothing but the part so far; empty at first */
    struct arena step;
};

static enum forest_status load_node(void *self, uint64_t generation, struct tree_node_id id, struct view *ret_node) {
    const struct node_source *source = self;
    struct conversion *conversion = source->conversion;
    const struct backup_node node = {source->folder, conversion->key->partition, generation, id.value};
    return backup_reader_node(conversion->folders->reader, node, &conversion->step, ret_node) ? FOREST_COMPLETE
                                                                                              : FOREST_DAMAGED;
}

static void source_init(struct node_source *source, struct conversion *conversion, size_t folder) {
    *source = (struct node_source){conversion,
                                   folder,
                                   {.load = load_node,
                                    .self = source,
                                    .limits = FOREST_DEFAULT_LIMITS,
                                    .floor = conversion->key->flushed_until,
                                    .step_bytes = SIZE_MAX / 2}};
}

/* ---- the new tree ---- */

static struct object built_object(struct conversion *conversion) {
    struct object object = object_empty();
    const bool is_valid =
        buffer_size(&conversion->built) == 0 ||
        object_decode(arena_copy(&conversion->step, buffer_view(&conversion->built)), &conversion->step, &object);
    ENSURE(is_valid);
    return object;
}

static void write_nodes(struct conversion *conversion, size_t folder, const struct forest_change *changes,
                        uint32_t count) {
    struct data_folders *folders = conversion->folders;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t room[TREE_NODE_KEY_BYTES_MAX];
        data_folders_put(folders, LEAF_OBJECTS, storage_nodes_of(conversion->key->partition),
                         tree_nodes_record_key(conversion->generation, changes[i].id, room), changes[i].node);
        if (i + 1 == count || buffer_size(&folders->batch.entries) >= BATCH_BYTES) {
            data_folders_write(folders, folder, DURABILITY_INTERVAL);
        }
    }
}

/* Ends the step. `finished` has the dots that earlier updates and this one have supplied for all keys. */
static void merge_step(struct conversion *conversion, const struct update *update, struct dot_set finished) {
    struct object object = built_object(conversion);
    struct orset *set = part_open(&object, &conversion->stored.env, &conversion->step);
    ENSURE(set != NULL);
    orset_merge_without_pauses(set, update);
    seen_promote(set, finished);
    if (orset_status(set) != FOREST_COMPLETE) {
        job_fail(conversion->folders->job, "cannot read back what was written to %s; check its disk",
                 conversion->folders->stores[conversion->stored.folder].path);
        return;
    }
    object = part_commit(&object, set);
    struct collection_part part = *object.collection;
    uint32_t count;
    const struct forest_change *changes = part_node_changes(&part, &conversion->step, &count);
    for (size_t i = 0; i < conversion->holder_count; i++) {
        write_nodes(conversion, conversion->holders[i], changes, count);
    }
    part.generation = count > 0 ? conversion->generation : part.generation;
    object.collection = &part;
    buffer_clear(&conversion->built);
    object_encode(&conversion->built, &object);
    arena_reset(&conversion->step);
}

/* ---- its sources ---- */

/* A copy with a damaged node supplies only the elements before that node. */
static void merge_copy(struct conversion *conversion, const struct backup_copy *copy) {
    const struct collection_part *part = copy->object.collection;
    struct update update;
    if (part != NULL && part->form == PART_UPDATE) {
        if (part_as_update(&copy->object, &conversion->step, &update)) {
            merge_step(conversion, &update, (struct dot_set){0});
        }
        return;
    }
    struct node_source source;
    struct buffer from = {0};
    source_init(&source, conversion, copy->folder);
    buffer_set(&from, ALL_KEYS.first);
    for (bool is_last = false; !is_last && job_ok(conversion->folders->job);) {
        struct orset *set = part_open(&copy->object, &source.env, &conversion->step);
        const struct key_range rest = {arena_copy(&conversion->step, buffer_view(&from)), ALL_KEYS.end};
        update = set != NULL ? update_of(set) : (struct update){0};
        const struct view end = set != NULL ? update_add_cells(&update, set, rest, STEP_BYTES) : rest.end;
        if (set == NULL || orset_status(set) != FOREST_COMPLETE) {
            backup_reader_report_collection(conversion->folders->reader, copy->folder, conversion->key->name);
            break;
        }
        buffer_set(&from, end);
        is_last = view_equal(end, ALL_KEYS.end);
        merge_step(conversion, &update, is_last ? update.state.context : (struct dot_set){0});
    }
    buffer_release(&from);
}

static void merge_pages(struct conversion *conversion, struct page_places orphans, struct wall_time now) {
    struct restore_pages pages = {.reader = conversion->folders->reader, .root = conversion->key, .orphans = orphans};
    for (bool has_more = true; has_more && job_ok(conversion->folders->job);) {
        struct update update;
        has_more = restore_pages_next(&pages, now, STEP_BYTES, &update);
        merge_step(conversion, &update, (struct dot_set){0});
    }
    restore_pages_release(&pages);
}

/* The root's elements have new dots. The part must also have seen their old ones, or a copy that has missed the split
 * would bring back those that a page has removed. */
static void supersede_root(struct conversion *conversion) {
    const struct update root = update_of_values(&conversion->key->object, &conversion->step);
    merge_step(conversion, &(struct update){0}, root.state.context);
}

/* ---- the new record ---- */

static struct object converted_object(struct conversion *conversion) {
    const struct object built = built_object(conversion);
    struct object object = object_without_values(&conversion->key->object, value_is_element, &conversion->step);
    object.collection = built.collection;
    object.context.greatest = hybrid_time_max(object.context.greatest, built.context.greatest);
    object.mark = object.mark != 0 ? object.mark : LABEL_FIRST;
    object.is_split = false;
    object.floor = (struct hybrid_time){0};
    return object;
}

static void write_record(struct conversion *conversion) {
    const struct backup_key *key = conversion->key;
    const struct object object = converted_object(conversion);
    struct buffer record = {0};
    if (!object_is_absent(&object)) { /* otherwise a flush has removed the key */
        record_encode(&record, &(struct local_actor){0}, &object);
    }
    for (size_t i = 0; i < conversion->holder_count; i++) {
        data_folders_put(conversion->folders, LEAF_OBJECTS, key->partition, key->name, buffer_view(&record));
        data_folders_write(conversion->folders, conversion->holders[i], DURABILITY_INTERVAL);
    }
    buffer_release(&record);
}

void converted_key_write(struct data_folders *folders, struct backup_key *key, struct page_places orphans,
                         struct arena *arena) {
    const struct wall_time now = {unix_time_ms()};
    struct conversion conversion = {.folders = folders,
                                    .key = key,
                                    .holders = ARENA_ARRAY(arena, size_t, folders->count),
                                    .generation = random_number() | 1};
    for (size_t i = 0; i < folders->count; i++) {
        if (data_folders_holds(folders, i, key->name)) {
            conversion.holders[conversion.holder_count++] = i;
        }
    }
    if (conversion.holder_count == 0) {
        job_fail(folders->job, "the key %s has no replica among these folders", quote(key->name).text);
        return;
    }
    source_init(&conversion.stored, &conversion, conversion.holders[0]);
    const bool is_paged = key->object.is_split || orphans.count > 0;
    if (!is_paged) {
        backup_key_convert_counters(key, now, arena);
    }
    for (uint32_t i = 0; i < key->copy_count; i++) {
        if (!is_paged || key->copies[i].object.collection != NULL) { /* a root's elements are converted as a page */
            merge_copy(&conversion, &key->copies[i]);
        }
    }
    if (orphans.count > 0 || restore_pages_are_needed(key)) {
        merge_pages(&conversion, orphans, now);
    } else if (key->copy_count == 0 && object_has_elements(&key->object)) {
        merge_copy(&conversion, &(struct backup_copy){.object = key->object});
    }
    if (is_paged && !object_is_absent(&key->object)) {
        supersede_root(&conversion);
    }
    write_record(&conversion);
    buffer_release(&conversion.built);
    arena_release(&conversion.step);
}
