#include "types/random.h"

struct item **random_items(const struct type_call *call, const struct collection *collection, uint64_t wanted,
                           uint32_t *ret_count) {
    struct item **items = collection_sorted(collection, item_as_they_stand);
    uint32_t count = wanted < collection->count ? (uint32_t)wanted : collection->count;
    for (uint32_t i = 0; i < count && count < collection->count; i++) {
        uint32_t other = i + (uint32_t)rng_below(call->rng, collection->count - i);
        struct item *chosen = items[other];
        items[other] = items[i];
        items[i] = chosen;
    }
    *ret_count = count;
    return items;
}

/* In RESP3 each pair is an array of its own. */
static void write_one(struct type_call *call, const struct item *item, bool with_value, write_item *write) {
    if (with_value && call->protocol >= 3) {
        resp_write_array(call->reply, 2);
    }
    write(call, item, with_value);
}

/* Each item is formatted once and then copied, since formatting millions of scores would take seconds. */
static void write_repeating(struct type_call *call, const struct collection *collection, uint64_t wanted,
                            bool with_value, write_item *write) {
    struct item **items = collection_sorted(collection, item_as_they_stand);
    struct view *formatted = ARENA_ARRAY(call->arena, struct view, collection->count);
    memset(formatted, 0, collection->count * sizeof(*formatted));
    resp_write_array(call->reply, with_value && call->protocol < 3 ? 2 * wanted : wanted);
    for (uint64_t i = 0; i < wanted && resp_fits(call->reply, 0); i++) {
        uint64_t drawn = rng_below(call->rng, collection->count);
        size_t before = buffer_size(call->reply);
        if (formatted[drawn].size > 0) {
            resp_write_raw(call->reply, formatted[drawn]);
            continue;
        }
        write_one(call, items[drawn], with_value, write);
        struct view reply = buffer_view(call->reply);
        formatted[drawn] = arena_copy(call->arena, view_slice(reply, before, reply.size - before));
    }
}

static bool read_count(struct type_call *call, struct view with, int64_t *ret_count, bool *ret_with_value) {
    if (!type_integer(call, 2, ret_count)) {
        return false;
    }
    if (*ret_count == INT64_MIN) {
        type_error(call, VIEW("ERR value is out of range, value must between -9223372036854775807 and "
                              "9223372036854775807"));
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
    if (call->count == 2 && collection->count == 0) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    if (collection->count == 0) {
        resp_write_array(call->reply, 0);
        return;
    }
    if (wanted < 0) {
        write_repeating(call, collection, (uint64_t)-wanted, with_value, write);
        return;
    }
    uint32_t count;
    struct item **items = random_items(call, collection, (uint64_t)wanted, &count);
    if (call->count > 2) {
        resp_write_array(call->reply, with_value && call->protocol < 3 ? 2 * (size_t)count : count);
    }
    for (uint32_t i = 0; i < count; i++) {
        write_one(call, items[i], with_value, write);
    }
}
