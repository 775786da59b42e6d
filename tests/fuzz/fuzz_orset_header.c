/* Arbitrary bytes as another node's header, without any of its records. Reading it, cutting an update from it and
 * merging into it must return without a crash, whatever the answers. */
#include "orset/catch_up.h"
#include "orset/read.h"
#include "orset_store.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { READ_MAX = 16 };

static void read_elements(struct store *store) {
    struct named_element elements[READ_MAX];
    struct orset *set = store_open(store);
    if (!orset_prepare(set, (struct wall_time){STORE_NOW_MS})) {
        return;
    }
    (void)orset_header_kind(&set->header);
    (void)orset_read(set, VALUE_FIELD, ORDER_OF_LIVE, 0, READ_MAX, elements);
    (void)orset_read(set, VALUE_SCORE, ORDER_OF_SCORES, 0, READ_MAX, elements);
    for (enum value_type kind = VALUE_FIELD; kind <= VALUE_ENTRY; kind++) {
        uint64_t count = orset_read(set, kind, ORDER_OF_KEYS, 0, READ_MAX, elements);
        for (uint64_t i = 0; i < count; i++) {
            uint32_t sibling_count;
            (void)cell_siblings(orset_find(set, kind, elements[i].name), set->now, set->arena, &sibling_count);
            (void)orset_rank(set, kind, element_key(kind, elements[i].name, set->arena));
        }
    }
}

/* Only an update that has passed the decoder may be merged into a sound collection. */
static void pass_on(struct store *store, bool wants_cells) {
    struct store sound = {0};
    struct buffer bytes = {0};
    struct orset *set = store_open(store);
    struct update update =
        catch_up_answer(set, (struct catch_up_request){ALL_KEYS, wants_cells}, (struct catch_up_limits){3, 2, 4096});
    if (orset_status(set) != FOREST_COMPLETE) {
        return;
    }
    sound.arena = (struct arena){0};
    update_encode(&bytes, &update, &store->arena);
    if (update_decode(buffer_view(&bytes), &sound.arena, &update)) {
        store_merge(&sound, &update);
        (void)store_prepare(&sound);
        update.state.context = dot_set_union(update.state.context, update.state.partial, &sound.arena);
        update.pieces[0].count = 0; /* so that the merge has cells to remove */
        set = store_open(store);
        (void)orset_merge(set, &update, (struct view){0});
        orset_tidy(set);
    }
    buffer_release(&bytes);
    arena_release(&sound.arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct store store = {.header = view_of(data, size)};
    store.arena = (struct arena){0};
    if (store_open(&store) != NULL) {
        read_elements(&store);
        pass_on(&store, true);
        pass_on(&store, false);
    }
    arena_release(&store.arena);
    return 0;
}
