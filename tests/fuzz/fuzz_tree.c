/* Trees made of arbitrary bytes: every call must return, without a crash, whatever its answer.
 *
 * The input is a series of chunks, each a length byte and that many bytes: the calls to make (three bytes each), the
 * root of a tree with a measure, the root of a tree without one, and then the records with ids 1, 2 and so on. */
#include "base/codec.h"
#include "tree/cursor.h"

#include <stddef.h>
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { RECORDS_MAX = 64, KEYS_MAX = 4, CALL_KINDS = 12 };

struct world {
    struct arena arena;
    struct view roots[2];
    struct view records[RECORDS_MAX + 1];
    struct forest_state state;
    struct forest *forest;
    struct tree trees[2];
};

static enum forest_status load(void *self, struct tree_node_id id, struct view *ret_node) {
    const struct world *world = self;
    if (id.value > RECORDS_MAX || world->records[id.value].size == 0) {
        return FOREST_DAMAGED;
    }
    *ret_node = world->records[id.value];
    return ret_node->size == 1 ? FOREST_WAITING : FOREST_COMPLETE;
}

static bool measure(const void *context, struct view key, struct view value, struct tree_summary *summary) {
    (void)context;
    summary->count = value.size % 3 != 2;
    summary->hidden = value.size % 3 == 2;
    summary->digest = hash64(key, hash64(value, 0));
    summary->marks[value.size % TREE_MARKS] = value.size == 0 ? 0 : value.data[0];
    return value.size != 7;
}

static bool has_count(const void *context, const struct tree_summary *summary) {
    return summary->count >= *(const uint8_t *)context % 4u;
}

static void open_forest(struct world *world) {
    world->forest = forest_open((struct forest_source){world, load}, (struct forest_limits){48, 32, 64}, world->state,
                                &world->arena);
    tree_open(&world->trees[0], world->forest, world->roots[0], measure, NULL);
    tree_open(&world->trees[1], world->forest, world->roots[1], NULL, NULL);
}

static void commit(struct world *world) {
    world->roots[0] = tree_root(&world->trees[0]);
    world->roots[1] = tree_root(&world->trees[1]);
    uint32_t count;
    const struct forest_change *changes = forest_changes(world->forest, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (changes[i].id.value <= RECORDS_MAX) {
            world->records[changes[i].id.value] = changes[i].node;
        }
    }
    world->state = forest_state(world->forest);
}

/* Hashes each entry, so that the sanitizers see its bytes. */
static void walk(struct tree_cursor *cursor, bool is_placed) {
    for (; is_placed; is_placed = tree_next(cursor)) {
        hash64(cursor->key, hash64(cursor->value, 0));
    }
}

static void call(struct world *world, const uint8_t bytes[3]) {
    static const uint8_t filler[48] = {1};
    struct tree *tree = &world->trees[bytes[0] % 2];
    struct view key = view_of(bytes + 1, bytes[0] < 128 ? 1 : 2);
    struct key_range range = {view_of(bytes + 1, bytes[1] != 0), view_of(bytes + 2, bytes[2] != 0)};
    struct view found[KEYS_MAX];
    struct tree_cursor cursor;
    switch (bytes[0] % 128 / 2 % CALL_KINDS) {
    case 0:
        tree_put(tree, key, view_of(filler, bytes[2] % sizeof(filler)));
        break;
    case 1:
        tree_remove(tree, key);
        break;
    case 2:
        tree_remove_range(tree, range);
        break;
    case 3:
        tree_get(tree, key, found);
        break;
    case 4:
        tree_summarise(tree, range);
        tree_divide(tree, range, KEYS_MAX, found);
        break;
    case 5:
        walk(&cursor, tree_seek(&cursor, tree, key));
        break;
    case 6:
        walk(&cursor, tree_seek_floor(&cursor, tree, key));
        break;
    case 7:
        walk(&cursor, tree_seek_rank(&cursor, tree, bytes[1]));
        break;
    case 8:
        walk(&cursor, tree_search(&cursor, tree, range, has_count, bytes + 1, bytes[2]) == TREE_SEARCH_FOUND);
        break;
    case 9:
        tree_prefetch_key(tree, key);
        tree_prefetch_ranks(tree, bytes[1], bytes[2]);
        break;
    case 10:
        forest_collect(world->forest, bytes[1]);
        break;
    default:
        commit(world);
        open_forest(world);
    }
}

static struct view read_chunk(struct reader *reader, struct arena *arena) {
    return arena_copy(arena, read_bytes(reader, read_u8(reader)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct world world = {0};
    world.arena = (struct arena){0};
    struct reader reader = reader_of(view_of(data, size));
    struct view calls = read_chunk(&reader, &world.arena);
    world.roots[0] = read_chunk(&reader, &world.arena);
    world.roots[1] = read_chunk(&reader, &world.arena);
    while (reader_left(&reader) > 0 && world.state.last_id < RECORDS_MAX) {
        world.records[++world.state.last_id] = read_chunk(&reader, &world.arena);
    }
    world.state.garbage.value = world.state.last_id;
    open_forest(&world);
    for (size_t at = 0; at + 3 <= calls.size; at += 3) {
        call(&world, calls.data + at);
        if (forest_status(world.forest) != FOREST_COMPLETE) {
            open_forest(&world);
        }
    }
    commit(&world);
    arena_release(&world.arena);
    return 0;
}
