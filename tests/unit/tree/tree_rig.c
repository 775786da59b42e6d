#include "tree_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tree/garbage.h"
#include "tree/pointer.h"
#include "tree/records.h"

bool rig_measure(const void *context, struct view key, struct view value, struct tree_summary *summary) {
    (void)context;
    uint8_t first = value.size == 0 ? 1 : value.data[0];
    uint64_t digest = hash64(key, hash64(value, 0));
    summary->count += first % 4 != 0;
    summary->hidden += first % 4 == 0;
    summary->digest += digest;
    summary->marks[0] = first;
    summary->marks[1 + first % (TREE_MARKS - 1)] = first % 8 == 1 ? digest >> digest % 64 : 0;
    return first != MALFORMED_BYTE;
}

void rig_add_entry(int tree, struct view key, struct view value, struct tree_summary *summary) {
    struct tree_summary one = {.count = tree == COUNTED};
    assert_true(tree == COUNTED || rig_measure(NULL, key, value, &one));
    summary->count += one.count;
    summary->hidden += one.hidden;
    summary->digest += one.digest;
    for (size_t i = 0; i < TREE_MARKS; i++) {
        summary->marks[i] = one.marks[i] > summary->marks[i] ? one.marks[i] : summary->marks[i];
    }
}

void rig_assert_summary(const struct tree_summary *actual, const struct tree_summary *expected) {
    assert_int_equal(actual->count, expected->count);
    assert_int_equal(actual->hidden, expected->hidden);
    assert_int_equal(actual->digest, expected->digest);
    for (size_t i = 0; i < TREE_MARKS; i++) {
        assert_true(actual->marks[i] >= expected->marks[i]);
    }
}

struct view number_key(struct number_key *key, uint8_t kind, uint64_t number) {
    number = htobe64(number);
    key->bytes[0] = kind;
    memcpy(key->bytes + 1, &number, sizeof(number));
    return view_of(key->bytes, sizeof(key->bytes));
}

/* Each copy is an allocation of its own, so that ASan sees a read past its end. */
static void assign(struct view *owned, struct view bytes) {
    void *copy = bytes.size == 0 ? NULL : memcpy(malloc(bytes.size), bytes.data, bytes.size);
    free((void *)(uintptr_t)owned->data);
    *owned = view_of(copy, bytes.size);
}

static enum forest_status load(void *self, struct tree_node_id id, struct view *ret_node) {
    struct rig *rig = self;
    rig->loads++;
    if (id.value >= rig->capacity || rig->records[id.value].bytes.size == 0) {
        return FOREST_DAMAGED;
    }
    if (rig->records[id.value].answer == FOREST_COMPLETE) {
        *ret_node = rig->records[id.value].bytes;
    }
    return rig->records[id.value].answer;
}

void rig_init(struct rig *rig, struct forest_limits limits) {
    *rig = (struct rig){.limits = limits};
    rig->arena = (struct arena){0};
    rig_begin(rig);
}

void rig_release(struct rig *rig) {
    for (size_t id = 0; id < rig->capacity; id++) {
        assign(&rig->records[id].bytes, VIEW(""));
    }
    for (int tree = 0; tree < RIG_TREES; tree++) {
        assign(&rig->roots[tree], VIEW(""));
    }
    free(rig->records);
    arena_release(&rig->arena);
}

void rig_begin(struct rig *rig) {
    arena_reset(&rig->arena);
    rig->loads = 0;
    rig->forest = forest_open((struct forest_source){rig, load}, rig->limits, rig->state, &rig->arena);
    for (int tree = 0; tree < RIG_TREES; tree++) {
        tree_open(&rig->trees[tree], rig->forest, rig->roots[tree], tree == MEASURED ? rig_measure : NULL, NULL);
    }
}

void rig_set_record(struct rig *rig, uint64_t id, struct view bytes) {
    if (id >= rig->capacity) {
        rig->records = realloc(rig->records, 2 * id * sizeof(struct rig_record));
        assert_non_null(rig->records);
        memset(rig->records + rig->capacity, 0, (2 * id - rig->capacity) * sizeof(struct rig_record));
        rig->capacity = 2 * id;
    }
    struct rig_record *record = &rig->records[id];
    rig->record_count += bytes.size > 0;
    rig->record_count -= record->bytes.size > 0;
    assign(&record->bytes, bytes);
    record->answer = FOREST_COMPLETE;
}

void rig_commit(struct rig *rig) {
    assert_int_equal(forest_status(rig->forest), FOREST_COMPLETE);
    struct view roots[RIG_TREES];
    for (int tree = 0; tree < RIG_TREES; tree++) {
        roots[tree] = arena_copy(&rig->arena, tree_root(&rig->trees[tree]));
    }
    uint32_t count;
    const struct forest_change *changes = forest_changes(rig->forest, &count);
    rig->written_bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t id = changes[i].id.value;
        assert_in_range(id, 1, forest_state(rig->forest).last_id);
        assert_true(changes[i].node.size == 0
                        ? id <= rig->state.last_id
                        : id >= rig->capacity || !view_equal(changes[i].node, rig->records[id].bytes));
        if (id <= rig->state.last_id && changes[i].node.size > 0 && changes[i].node.data[1] != GARBAGE_TAG) {
            assert_int_equal(node_version(changes[i].node), (uint16_t)(node_version(rig->records[id].bytes) + 1));
        }
        rig_set_record(rig, id, changes[i].node);
        rig->written_bytes += changes[i].node.size;
    }
    for (int tree = 0; tree < RIG_TREES; tree++) {
        assign(&rig->roots[tree], roots[tree]);
    }
    rig->state = forest_state(rig->forest);
    rig_begin(rig);
}

void rig_fetch_wanted(struct rig *rig) {
    assert_int_equal(forest_status(rig->forest), FOREST_WAITING);
    for (const struct forest_record *record = rig->forest->first; record != NULL; record = record->next) {
        if (record->status == FOREST_WAITING) {
            rig->records[record->node.id.value].answer = FOREST_COMPLETE;
        }
    }
    rig_begin(rig);
}

void rig_evict_all(struct rig *rig) {
    for (size_t id = 0; id < rig->capacity; id++) {
        rig->records[id].answer = FOREST_WAITING;
    }
    rig_begin(rig);
}

void rig_collect_all(struct rig *rig) {
    while (rig->state.garbage.value != 0) {
        forest_collect(rig->forest, 50);
        if (forest_status(rig->forest) == FOREST_WAITING) {
            rig_fetch_wanted(rig);
        } else {
            rig_commit(rig);
        }
    }
}

struct check {
    struct rig *rig;
    int tree;
    size_t reached;
    struct rig_shape shape;
    struct arena arena;
};

static struct view reach(struct check *check, uint64_t id) {
    assert_in_range(id, 1, check->rig->capacity - 1);
    struct rig_record *record = &check->rig->records[id];
    assert_true(record->bytes.size > 0 && !record->is_reached);
    record->is_reached = true;
    check->reached++;
    return record->bytes;
}

static struct view next_key(struct check *check, struct view previous, const struct node_entry *entry) {
    assert_true(entry->shared <= previous.size);
    uint8_t *bytes = arena_take(&check->arena, entry->shared + entry->suffix.size);
    memcpy(bytes, previous.data, entry->shared);
    memcpy(bytes + entry->shared, entry->suffix.data, entry->suffix.size);
    struct view key = view_of(bytes, entry->shared + entry->suffix.size);
    assert_int_equal(key_common_prefix(previous, key), entry->shared);
    return key;
}

static void check_node(struct check *check, struct view node, uint32_t level, struct key_range range,
                       struct tree_summary *summary) {
    assert_true(node_has_level(node, level));
    struct view key = VIEW("");
    struct node_entry entry = {0};
    for (size_t at = NODE_HEADER_BYTES; at < node.size; at = entry.end) {
        assert_true(node_read(node, at, &entry));
        struct view previous = key;
        key = next_key(check, previous, &entry);
        bool is_first_child = level > 0 && at == NODE_HEADER_BYTES;
        assert_true(is_first_child ? key.size == 0 : view_compare(previous, key) < 0 && key_range_has(range, key));
        if (level == 0) {
            rig_add_entry(check->tree, key, entry.value, summary);
            continue;
        }
        struct node_entry next;
        struct key_range inside = {is_first_child ? range.first : key,
                                   node_read(node, entry.end, &next) ? next_key(check, key, &next) : range.end};
        struct pointer pointer = {0};
        struct tree_summary below = {0};
        assert_true(pointer_decode(entry.value, check->tree == MEASURED, &pointer));
        struct view child = reach(check, pointer.id.value);
        assert_int_equal(node_version(child), pointer.version);
        check_node(check, child, level - 1, inside, &below);
        rig_assert_summary(&pointer.summary, &below);
        summary_accumulate(summary, &below);
    }
    check->shape.leaves += level == 0;
    check->shape.leaf_bytes += level == 0 ? node.size : 0;
}

static void reach_subtree(struct check *check, uint64_t id, uint32_t level) {
    struct view node = reach(check, id);
    assert_true(node_has_level(node, level));
    struct node_entry entry = {0};
    for (size_t at = NODE_HEADER_BYTES; level > 0 && node_read(node, at, &entry); at = entry.end) {
        reach_subtree(check, pointer_id(entry.value).value, level - 1);
    }
}

static void reach_garbage(struct check *check) {
    for (uint64_t id = check->rig->state.garbage.value; id != 0;) {
        struct reader reader = reader_of(reach(check, id));
        assert_int_equal(read_u8(&reader), NODE_FORMAT);
        assert_int_equal(read_u8(&reader), GARBAGE_TAG);
        assert_int_equal(read_u16(&reader), 0);
        uint8_t level = read_u8(&reader);
        id = read_varint(&reader);
        while (reader_left(&reader) > 0) {
            uint16_t version = read_u16(&reader);
            uint64_t listed = read_varint(&reader);
            reach_subtree(check, listed, level);
            assert_int_equal(node_version(check->rig->records[listed].bytes), version);
        }
    }
}

struct rig_shape rig_check(struct rig *rig) {
    struct check check = {.rig = rig};
    check.arena = (struct arena){0};
    for (size_t id = 0; id < rig->capacity; id++) {
        rig->records[id].is_reached = false;
    }
    for (check.tree = 0; check.tree < RIG_TREES; check.tree++) {
        struct view root = rig->roots[check.tree];
        struct tree_summary summary = {0};
        if (root.size > 0) {
            check.shape.levels[check.tree] = root.data[1] + 1u;
            check_node(&check, root, root.data[1], (struct key_range){0}, &summary);
        }
    }
    reach_garbage(&check);
    assert_int_equal(check.reached, rig->record_count);
    arena_release(&check.arena);
    return check.shape;
}
