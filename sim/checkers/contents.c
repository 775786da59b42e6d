#include "sim/checkers/contents.h"

#include "orset/client_context.h"
#include "orset/ttl/expired.h"
#include "orset/seen.h"
#include "sim/checkers/history.h"
#include "orset/update.h"
#include "sim/checkers/parts.h"
#include "tree/cursor.h"
#include "version/counter.h"
#include "version/freed.h"

static struct held_version version_of(const struct object *object, const struct value *value) {
    const bool is_element = value_is_element(value);
    const bool is_counter = value_is_counter(value);
    return (struct held_version){
        .kind = value_kind(value),
        .name = is_element ? element_name(value) : (struct view){0},
        .version = {.dot = value->dot,
                    .time = value->time,
                    .role = is_counter ? VERSION_TOTAL : VERSION_VALUE,
                    .bytes = is_element ? element_bytes(value) : value->bytes,
                    .amount = is_counter && object != NULL ? counter_part(object, value) : (struct fixed){0}},
        .is_freed = value_is_freed(value),
    };
}

static void add(struct contents *contents, struct held_version version, struct arena *arena) {
    contents->versions = arena_grow(arena, contents->versions, contents->count, sizeof(version));
    contents->versions[contents->count++] = version;
}

struct contents contents_of_header(const struct object *object, struct arena *arena) {
    struct contents contents = {.object = *object, .value_dots = dot_set_of_context(&object->context, arena)};
    struct orset_header header;
    struct update update;
    if (object->collection != NULL && object->collection->form == PART_UPDATE) {
        bool is_update = update_decode(object->collection->bytes, arena, &update);
        ENSURE(is_update);
        contents.part_dots = dot_set_union(update.state.context, update.applied, arena);
        contents.partial = update.state.partial;
    } else if (object->collection != NULL) {
        bool is_header = orset_header_decode(object->collection->bytes, arena, &header);
        ENSURE(is_header);
        contents.part_dots = header.state.context;
        contents.partial = header.state.partial;
    }
    return contents;
}

static void add_tree(struct contents *ret, struct orset *set, enum orset_tree tree, struct arena *arena) {
    struct tree_cursor cursor;
    for (bool has = tree_seek(&cursor, &set->trees[tree], (struct view){0}); has; has = tree_next(&cursor)) {
        const struct view element = arena_copy(arena, cursor.key);
        const struct cell cell = orset_decode_cell(set, tree, element, cursor.value);
        for (uint32_t i = 0; i < cell.count; i++) {
            add(ret,
                (struct held_version){element_key_kind(element), element_key_name(element), cell.versions[i], true,
                                      false},
                arena);
        }
    }
}

bool contents_read(const struct node *node, struct view key, const struct object *object, struct contents *ret) {
    struct arena *arena = &node->cluster->world->scratch;
    *ret = contents_of_header(object, arena);
    for (uint32_t i = 0; i < object->value_count; i++) {
        add(ret, version_of(object, &object->values[i]), arena);
    }
    if (object->collection == NULL) {
        return true;
    }
    struct orset *set = parts_open_written(node, key, object);
    struct tree_cursor cursor;
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        add_tree(ret, set, cell_tree(i), arena);
    }
    for (bool has = tree_seek(&cursor, &set->trees[ORSET_SEEN], (struct view){0}); has; has = tree_next(&cursor)) {
    }
    ret->set = set;
    return orset_status(set) == FOREST_COMPLETE;
}

void contents_flush(struct contents *contents, struct hybrid_time floor) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < contents->count; i++) {
        if (contents->versions[i].version.time.value > floor.value) {
            contents->versions[kept++] = contents->versions[i];
        }
    }
    contents->count = kept;
}

/* An element that was written as a value moves into the part, and keeps its dot. A counter stays a value. */
bool contents_keep_in_part(const struct contents *contents, const struct held_version *held) {
    return held->is_in_part ||
           (contents->set != NULL && held->kind >= VALUE_FIELD && held->version.role == VERSION_VALUE);
}

bool contents_have_seen(const struct contents *contents, const struct held_version *held) {
    const struct dot dot = held->version.dot;
    if (!contents_keep_in_part(contents, held)) {
        return dot_set_has(contents->value_dots, dot);
    }
    struct orset *set = contents->set;
    return dot_set_has(contents->part_dots, dot) ||
           (dot_set_has(contents->partial, dot) &&
            dot_set_has(seen_of_key(set, element_key(held->kind, held->name, set->arena)), dot));
}

struct dot_set contents_dots(const struct contents *contents, struct arena *arena) {
    return dot_set_union(dot_set_union(contents->value_dots, contents->part_dots, arena), contents->partial, arena);
}

uint32_t held_version_id(const struct held_version *held) {
    const struct view bytes = held->version.bytes;
    uint64_t number;
    double score;
    if (held->version.role != VERSION_VALUE) {
        return 0;
    }
    if (held->kind == VALUE_SCORE && bytes.size == sizeof(score)) {
        memcpy(&score, bytes.data, sizeof(score));
        return (uint32_t)score;
    }
    if (held->kind == VALUE_FIELD && view_to_uint64(bytes, &number)) {
        return (uint32_t)number;
    }
    /* An entry of a stream has the name of its field before the value. */
    for (size_t at = 0; held->kind == VALUE_ENTRY && at < bytes.size; at++) {
        const uint32_t id = value_id_of(view_slice(bytes, at, bytes.size - at));
        if (id != 0) {
            return id;
        }
    }
    return value_id_of(held->kind == VALUE_MEMBER ? held->name : bytes);
}

uint32_t value_id(const struct value *value) {
    const struct held_version held = version_of(NULL, value);
    return held_version_id(&held);
}

static bool is_later(const struct version *a, const struct version *b) {
    return a->time.value != b->time.value ? a->time.value > b->time.value : dot_compare(a->dot, b->dot) > 0;
}

struct shown_field contents_show_field(const struct contents *contents, struct view name, struct arena *arena) {
    struct version *cell = ARENA_ARRAY(arena, struct version, contents->count + 1);
    uint32_t cell_count = 0;
    const struct held_version *latest = NULL;
    struct shown_field shown = {0};
    for (uint32_t i = 0; i < contents->count; i++) {
        const struct held_version *held = &contents->versions[i];
        if (held->kind < VALUE_FIELD || !view_equal(held->name, name)) {
            continue;
        }
        if (held->version.role == VERSION_VALUE) {
            latest = latest == NULL || is_later(&held->version, &latest->version) ? held : latest;
            shown.values++;
        } else if (!held->is_in_part) {
            shown.added += (uint64_t)held->version.amount.whole;
        }
        if (held->is_in_part) {
            cell[cell_count++] = held->version;
        }
        shown.is_there = shown.is_there || !held->is_in_part;
    }
    struct shown_element element;
    if (cell_show((struct cell){cell, cell_count}, VALUE_FIELD, name, arena, &element)) {
        shown.is_there = true;
        shown.added += (uint64_t)element.added.whole;
    }
    shown.set = latest == NULL ? 0 : latest->kind == VALUE_MEMBER ? 1 : held_version_id(latest);
    return shown;
}
