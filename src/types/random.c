#include "types/random.h"

#include "base/limits.h"
#include "base/numbers.h"

/* Numbers the ranks that a command has drawn, so that its memory grows with the draws and not with the collection. */
static uint32_t number_of_rank(struct name_index *drawn, uint32_t rank) {
    struct view name = view_of(&rank, sizeof(rank));
    uint32_t number = name_index_find(drawn, name);
    return number < drawn->count ? number : name_index_add(drawn, arena_copy(drawn->arena, name));
}

/* A Fisher-Yates shuffle of the ranks that stops after `wanted` steps, and stores only the entries that it has moved.
 */
struct item_list random_items(struct type_call *call, const struct collection *collection, uint64_t wanted) {
    if (wanted >= collection->count) {
        return type_list_for_reply(call, collection);
    }
    if (!type_reply_has_room(call, wanted)) {
        return (struct item_list){0};
    }
    struct item *items = ARENA_ARRAY(call->arena, struct item, wanted);
    struct item_list list = {ARENA_ARRAY(call->arena, const struct item *, wanted), (uint32_t)wanted};
    struct name_index drawn = name_index_new(wanted, call->now.ms, call->arena);
    uint32_t *moved = ARENA_ARRAY(call->arena, uint32_t, wanted); /* the entry that is now at each drawn rank */
    for (uint32_t i = 0; i < list.count; i++) {
        uint32_t other = i + (uint32_t)rng_below(call->rng, collection->count - i);
        uint32_t known = drawn.count;
        uint32_t own_number = name_index_find(&drawn, view_of(&i, sizeof(i)));
        uint32_t other_number = number_of_rank(&drawn, other);
        items[i] = collection_at(collection, ORDER_OF_STORAGE, other_number < known ? moved[other_number] : other);
        moved[other_number] = own_number < known ? moved[own_number] : i;
        list.items[i] = &items[i];
    }
    return list;
}

/* In RESP3 each pair is an array of its own. */
static void write_one(struct type_call *call, const struct item *item, bool with_value, write_item *write) {
    if (with_value && call->protocol >= 3) {
        resp_write_array(call->reply, 2);
    }
    write(call, item, with_value);
}

/* Each element is formatted once and then copied, because formatting millions of scores would take seconds. */
static void write_repeating(struct type_call *call, const struct collection *collection, uint64_t wanted,
                            bool with_value, write_item *write) {
    uint64_t distinct_max = wanted < collection->count ? wanted : collection->count;
    resp_write_array(call->reply, with_value && call->protocol < 3 ? 2 * wanted : wanted);
    if (!resp_fits(call->reply, min_u64(wanted, LIMIT_OUTPUT_BYTES)) || !type_fits_step(call, wanted) ||
        !type_reply_has_room(call, distinct_max)) {
        return;
    }
    struct name_index drawn = name_index_new(distinct_max, call->now.ms, call->arena);
    struct view *formatted = ARENA_ARRAY(call->arena, struct view, distinct_max);
    for (uint64_t i = 0; i < wanted && resp_fits(call->reply, 0); i++) {
        uint32_t rank = (uint32_t)rng_below(call->rng, collection->count);
        uint32_t known = drawn.count;
        uint32_t number = number_of_rank(&drawn, rank);
        if (number < known) {
            resp_write_raw(call->reply, formatted[number]);
            pace(call->arena, PACE_ELEMENT + formatted[number].size / PACE_BYTES_PER_UNIT);
            continue;
        }
        size_t before = buffer_size(call->reply);
        struct item item = collection_at(collection, ORDER_OF_STORAGE, rank);
        write_one(call, &item, with_value, write);
        struct view reply = buffer_view(call->reply);
        formatted[number] = arena_copy(call->arena, view_slice(reply, before, reply.size - before));
    }
}

static bool read_count(struct type_call *call, struct view with, int64_t *ret_count, bool *ret_with_value) {
    if (!type_signed_count(call, 2, ret_count)) {
        return false;
    }
    *ret_with_value = call->count == 4 && type_is(call, 3, with);
    if (call->count > 4 || (call->count == 4 && !*ret_with_value)) {
        type_syntax_error(call);
        return false;
    }
    if (*ret_with_value && (*ret_count < -(INT64_MAX / 2) || *ret_count > INT64_MAX / 2)) {
        type_error(call, VIEW("ERR value is out of range"));
        return false;
    }
    return true;
}

void random_reply(struct type_call *call, enum value_type kind, struct view with, write_item *write) {
    int64_t wanted = 1;
    bool with_value = false;
    if (call->count > 2 && !read_count(call, with, &wanted, &with_value)) {
        return;
    }
    const struct collection *collection = type_open(call, kind);
    if (collection == NULL) {
        return;
    }
    if (wanted < 0 && collection->count > 0) {
        write_repeating(call, collection, (uint64_t)-wanted, with_value, write);
        return;
    }
    struct item_list chosen = random_items(call, collection, (uint64_t)wanted);
    if (call->count > 2) {
        resp_write_array(call->reply, with_value && call->protocol < 3 ? 2 * (size_t)chosen.count : chosen.count);
    } else if (chosen.count == 0) {
        resp_write_null(call->reply, call->protocol);
    }
    for (uint32_t i = 0; i < chosen.count; i++) {
        write_one(call, item_list_at(chosen, i, call->arena), with_value, write);
    }
}
