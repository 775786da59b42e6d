/* Arbitrary bytes as another node's update. If they decode, they are merged into a collection with several kinds and
 * writers, whose counts, digest and order of scores must still agree with its cells. It must still take a write. */
#include "orset/read.h"
#include "orset/write.h"
#include "orset_store.h"
#include "tree/cursor.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { NAMES = 12 };

static void write_elements(struct store *store, uint64_t actor, enum value_type kind) {
    struct orset *set = store_prepare(store);
    struct hybrid_time now = hybrid_time_of_wall((struct wall_time){STORE_NOW_MS});
    uint64_t greatest = set->header.state.registers.greatest.value;
    if (greatest == INT64_MAX || dot_set_find(orset_seen_anywhere(set), actor) != NULL) {
        return;
    }
    struct orset_write write = orset_write_begin(set, (struct dot){actor, 1}, hybrid_time_wall(now));
    orset_command_begin(&write, greatest < now.value ? now : (struct hybrid_time){greatest + 1});
    for (int i = 0; i < NAMES; i++) {
        struct view name = view_of(&"abcdefghijkl"[i], 1);
        if (kind != VALUE_ITEM && i % 3 == 0) {
            (void)orset_increment(&write, kind, name, (struct fixed){i, 0});
        } else {
            (void)orset_set_expiring(&write, kind, name, VIEW("12345678"), (struct wall_time){0});
        }
    }
    orset_command_end(&write);
    (void)orset_write_end(&write);
    (void)store_commit(store, set);
}

static void add_concurrent_elements(struct store *store, uint64_t actor, enum value_type kind) {
    struct store other = {0};
    other.arena = (struct arena){0};
    write_elements(&other, actor, kind);
    struct orset *set = store_open(&other);
    struct update update = update_of(set);
    (void)update_add_cells(&update, set, ALL_KEYS, SIZE_MAX);
    store_merge(store, &update);
    arena_release(&other.arena);
}

static void check_structure(struct store *store) {
    struct orset *set = store_prepare(store);
    uint64_t counts[KIND_COUNT] = {0};
    uint64_t digest = tree_summarise(&set->trees[ORSET_EXPIRED], ALL_KEYS).digest +
                      tree_summarise(&set->trees[ORSET_EXPIRED_SPARE], ALL_KEYS).digest;
    uint64_t expiring = 0;
    struct tree_cursor cursor;
    for (bool has_entry = tree_seek(&cursor, &set->trees[ORSET_ELEMENTS], VIEW("")); has_entry;) {
        struct cell cell = orset_decode_cell(set, ORSET_ELEMENTS, cursor.key, cursor.value);
        counts[element_key_kind(cursor.key) - KIND_FIRST] += cell_is_visible(cell) ? 1 : 0;
        digest += cell_digest(cell);
        expiring += cell_expires_at(cell).ms != 0 ? 1 : 0;
        has_entry = tree_next(&cursor);
    }
    uint64_t scores = tree_summarise(&set->trees[ORSET_SCORES], (struct key_range){0}).count;
    if (orset_status(set) != FOREST_UNREADABLE) {
        ENSURE(orset_status(set) == FOREST_COMPLETE && digest == set->header.state.digest);
        ENSURE(expiring == set->header.expiring_count);
        ENSURE(memcmp(counts, set->header.counts, sizeof(counts)) == 0 && scores == orset_count(set, VALUE_SCORE));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct store store = {0};
    struct update update;
    store.arena = (struct arena){0};
    if (update_decode(view_of(data, size), &store.arena, &update)) {
        write_elements(&store, 1, VALUE_SCORE);
        add_concurrent_elements(&store, 2, VALUE_FIELD);
        add_concurrent_elements(&store, 3, VALUE_ITEM);
        store_merge(&store, &update);
        check_structure(&store);
        write_elements(&store, 4, VALUE_SCORE);
        store_merge(&store, &update);
        check_structure(&store);
    }
    arena_release(&store.arena);
    return 0;
}
