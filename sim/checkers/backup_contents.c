#include "sim/checkers/backup_contents.h"

#include "orset/merge.h"
#include "orset/part.h"
#include "orset/part_values.h"
#include "orset/upkeep.h"
#include "shared/shard_state.h"
#include "sim/checkers/final.h"
#include "sim/checkers/parts.h"
#include "types/orset_source.h"
#include "version/object_codec.h"
#include "version/shown.h"

enum { NODE_BYTES = 4096 };

static const struct wall_time before_any_expiry = {1};

struct snapshot {
    struct backup_contents *contents;
    struct view prefix;
};

void backup_contents_clear(struct backup_contents *contents) {
    buffer_release(&contents->copies);
    *contents = (struct backup_contents){0};
}

static void add_copy(void *self, struct node *node, bool is_hint, struct view key, const struct object *object) {
    const struct snapshot *snapshot = self;
    struct object copy = *object;
    struct buffer encoded = {0};
    (void)is_hint;
    if (!view_starts_with(key, snapshot->prefix)) {
        return;
    }
    if (object->collection != NULL) {
        struct orset *set = parts_open_durable(node, key, object);
        struct update update = update_of(set);
        (void)update_add_cells(&update, set, ALL_KEYS, SIZE_MAX / 2);
        if (orset_status(set) != FOREST_COMPLETE) {
            snapshot->contents->is_damaged = true;
            return;
        }
        copy = part_of_update(object, &update, &node->cluster->world->scratch);
    }
    object_encode(&encoded, &copy);
    write_sized(&snapshot->contents->copies, key);
    write_sized(&snapshot->contents->copies, buffer_view(&encoded));
    buffer_release(&encoded);
}

void backup_contents_add_node(struct backup_contents *contents, struct node *node, struct view prefix) {
    memory_leaf_sync(node->leaf);
    for (uint32_t i = 0; i < node->shard_count; i++) {
        (void)floors_raise(&contents->flushes, &node->shards[i].shard->floor.of);
    }
    final_each_object(node, &node->cluster->world->scratch, add_copy, &(struct snapshot){contents, prefix});
}

static int64_t number_in(enum value_type kind, struct view bytes) {
    int64_t number = 0;
    if (kind == VALUE_SCORE) {
        double score;
        memcpy(&score, bytes.data, sizeof(score));
        return (int64_t)score;
    }
    return view_to_int64(bytes, &number) ? number : 0;
}

static int64_t sum_collection(const struct collection *collection) {
    int64_t sum = 0;
    const struct item_list list = collection_list(collection);
    for (uint32_t i = 0; i < list.count; i++) {
        sum += number_in(collection->kind, list.items[i]->bytes);
    }
    return sum;
}

static int64_t sum_elements(struct orset *set, struct arena *arena) {
    (void)orset_prepare(set, before_any_expiry);
    if (orset_header_count(&set->header) == 0) {
        return 0;
    }
    return sum_collection(collection_open(orset_source_of(set), before_any_expiry, arena));
}

/* A node that has not heard from every member yet stores the counters of elements as values of the object. */
static int64_t sum_values(const struct object *object, struct arena *arena) {
    const struct object values = object_without_tree_values(object, arena);
    if (object_has_elements(&values)) {
        return sum_collection(collection_of(&values, VALUE_FIELD, before_any_expiry, arena)) +
               sum_collection(collection_of(&values, VALUE_SCORE, before_any_expiry, arena));
    }
    const struct value *shown = object_shown(&values, before_any_expiry, arena);
    return shown != NULL ? number_in(VALUE_STRING, shown->bytes) : 0;
}

/* Returns the elements, or NULL if a copy of the key ends before `first_end`, so that a caller can take each key once.
 */
static struct orset *merge_copies(const struct backup_contents *contents, struct view key, size_t first_end,
                                  struct arena *arena, struct object *ret_values) {
    struct part_env env = {.limits = {NODE_BYTES, NODE_BYTES, NODE_BYTES},
                           .floor = floors_of_key(&contents->flushes, key),
                           .step_bytes = SIZE_MAX / 2};
    struct object values = object_empty();
    struct orset *elements = part_open(&values, &env, arena);
    for (struct reader reader = reader_of(buffer_view(&contents->copies)); reader_left(&reader) > 0;) {
        const bool is_of_key = view_equal(read_sized(&reader), key);
        const struct view bytes = read_sized(&reader);
        struct object copy;
        struct update update;
        if (!is_of_key) {
            continue;
        }
        if (reader.position < first_end) {
            return NULL;
        }
        const bool is_valid = object_decode(bytes, arena, &copy) && part_as_update(&copy, arena, &update);
        ENSURE(is_valid);
        orset_merge_without_pauses(elements, &update);
        copy.collection = NULL;
        values = object_merge(&values, &copy, CONFLICT_SIBLINGS, arena);
    }
    *ret_values = object_above(&values, env.floor, arena);
    return elements;
}

static int64_t sum_key(const struct backup_contents *contents, struct view key, size_t first_end, struct arena *arena) {
    struct object values;
    struct orset *elements = merge_copies(contents, key, first_end, arena, &values);
    return elements != NULL ? sum_values(&values, arena) + sum_elements(elements, arena) : 0;
}

struct item_list backup_contents_rows(const struct backup_contents *contents, struct view key, struct arena *arena) {
    struct object values;
    struct orset *rows = merge_copies(contents, key, 0, arena, &values);
    (void)orset_prepare(rows, before_any_expiry);
    if (orset_header_count(&rows->header) == 0) {
        return (struct item_list){0};
    }
    return collection_list(collection_open(orset_source_of(rows), before_any_expiry, arena));
}

bool backup_contents_has_gap(const struct backup_contents *contents, struct view key, struct arena *arena) {
    struct object values;
    return merge_copies(contents, key, 0, arena, &values)->header.state.partial.count > 0;
}

int64_t backup_contents_sum(const struct backup_contents *contents, struct view prefix, struct arena *arena) {
    int64_t sum = 0;
    for (struct reader reader = reader_of(buffer_view(&contents->copies)); reader_left(&reader) > 0;) {
        const struct view key = read_sized(&reader);
        (void)read_sized(&reader);
        sum += view_starts_with(key, prefix) ? sum_key(contents, key, reader.position, arena) : 0;
    }
    return sum;
}
