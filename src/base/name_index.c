#include "base/name_index.h"

#include "base/hashing/hash.h"
#include "base/pacer.h"

static void make_slots(struct name_index *index, uint32_t mask) {
    index->mask = mask;
    index->slots = ARENA_ZEROED(index->arena, uint32_t, (size_t)mask + 1);
}

struct name_index name_index_new(size_t expected, uint64_t seed, struct arena *arena) {
    struct name_index index = {.seed = seed, .arena = arena};
    uint32_t mask = 7;
    while (mask < 2 * expected) {
        mask = 2 * mask + 1;
    }
    make_slots(&index, mask);
    index.names = ARENA_ARRAY(arena, struct view, (size_t)mask / 2 + 1);
    return index;
}

static uint32_t *find_slot(const struct name_index *index, struct view name) {
    uint32_t at = (uint32_t)hash64(name, index->seed) & index->mask;
    while (index->slots[at] != 0 && !view_equal(index->names[index->slots[at] - 1], name)) {
        at = (at + 1) & index->mask;
    }
    return &index->slots[at];
}

uint32_t name_index_find(const struct name_index *index, struct view name) {
    uint32_t slot = *find_slot(index, name);
    return slot == 0 ? index->count : slot - 1;
}

/* Half of the slots stay free. */
static void grow(struct name_index *index) {
    uint32_t mask = 2 * index->mask + 1;
    struct view *names = ARENA_ARRAY(index->arena, struct view, (size_t)mask / 2 + 1);
    memcpy(names, index->names, sizeof(*names) * index->count);
    index->names = names;
    make_slots(index, mask);
    for (uint32_t place = 0; place < index->count; place++) {
        *find_slot(index, names[place]) = place + 1;
        pace(index->arena, PACE_COMPARISON);
    }
}

uint32_t name_index_add(struct name_index *index, struct view name) {
    uint32_t *slot = find_slot(index, name);
    if (*slot != 0) {
        return *slot - 1;
    }
    if (index->count == index->mask / 2 + 1) {
        grow(index);
        slot = find_slot(index, name);
    }
    index->names[index->count++] = name;
    *slot = index->count;
    return index->count - 1;
}
