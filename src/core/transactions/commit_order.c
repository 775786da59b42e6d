#include "transactions/commit_order.h"

#include "base/mutant.h"

static uint32_t count_added(const struct object *before, const struct object *after) {
    uint32_t added = 0;
    for (uint32_t i = 0; i < after->value_count; i++) {
        const struct value *value = &after->values[i];
        added += value->type != VALUE_TOMBSTONE && object_find(before, value->dot) == NULL ? 1 : 0;
    }
    const struct collection_part *part = after->collection;
    bool has_grown =
        part != NULL && part->kind != VALUE_TOMBSTONE && part->added.value > object_greatest_time(before).value;
    return added + (has_grown ? 1 : 0);
}

/* Something was live there, and no more is now than before. Elements that have only moved from the object's values into
 * its collection part are not lost. */
static bool has_taken_away(const struct object *before, const struct object *after, struct wall_time now) {
    struct expiry hour = object_hour(before);
    uint32_t lost = 0;
    uint64_t for_part = part_count(before->collection);
    for (uint32_t i = 0; i < before->value_count; i++) {
        const struct value *value = &before->values[i];
        bool is_gone = value_is_live_in(value, hour, now) && object_find(after, value->dot) == NULL;
        bool may_have_moved = after->collection != NULL && value_is_element(value);
        lost += is_gone && !may_have_moved ? 1 : 0;
        for_part += is_gone && may_have_moved ? 1 : 0;
    }
    lost += for_part > part_count(after->collection) ? 1 : 0;
    return lost > 0 && lost > count_added(before, after);
}

void commit_order_note(struct transaction_key *key, const struct object *before, const struct object *after) {
    struct transaction_key *first = key->first_in_partition;
    first->takes_away = first->takes_away || has_taken_away(before, after, key->transaction->chance.wall);
    first->adds = first->adds || count_added(before, after) > 0;
}

enum commit_round commit_order_round(const struct transaction_key *key) {
    const struct transaction_key *first = key->first_in_partition;
    if (first->takes_away == MUTANT(MOVE_TAKES_FIRST)) {
        return ROUND_LOSES_NOTHING;
    }
    return first->adds ? ROUND_LOSES_AND_GAINS : ROUND_ONLY_LOSES;
}
