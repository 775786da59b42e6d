#include "version/counter_fold.h"

#include "base/name_index.h"
#include "version/counter.h"
#include "version/element.h"

static bool is_element_counter(const struct value *value) {
    return value_is_element(value) && value_is_counter(value);
}

/* The counters of one element whose processes have ended. */
struct ended_counters {
    struct value *values; /* sorted by dot */
    uint32_t count;
};

static struct ended_counters ended_counters_of(const struct object *object, const uint64_t *live_runs,
                                               const struct value *counter, struct arena *arena) {
    struct ended_counters ended = {.values = ARENA_ARRAY(arena, struct value, object->value_count)};
    struct view name = element_name(counter);
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value->type == counter->type && actor_has_ended(live_runs, value->dot.actor) &&
            view_equal(element_name(value), name)) {
            ended.values[ended.count++] = *value;
        }
    }
    return ended;
}

/* Leaves out expiry times, so that a key whose TTL is renewed all the time can still be folded. */
static uint64_t checksum_of(const struct object *object, const struct ended_counters *ended) {
    uint64_t checksum = 0;
    for (uint32_t i = 0; i < ended->count; i++) {
        const struct value *value = &ended->values[i];
        const uint64_t facts[] = {value->dot.actor, value->dot.n, value->time.value, counter_part(object, value)};
        checksum = hash64(view_of(facts, sizeof(facts)), checksum);
    }
    return checksum;
}

/* ---- finding folds ---- */

struct tally {
    const struct value *ended; /* any counter of an ended process */
    uint32_t ended_count;
    bool has_live;
};

static uint32_t count_ended(const struct object *object, const uint64_t *live_runs) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        count += is_element_counter(value) && actor_has_ended(live_runs, value->dot.actor) ? 1 : 0;
    }
    return count;
}

uint32_t counter_folds_find(const struct object *object, const uint64_t *live_runs, struct arena *arena,
                            struct counter_fold *ret_folds, uint32_t max) {
    if (count_ended(object, live_runs) < COUNTER_FOLD_MIN) {
        return 0;
    }
    struct name_index names = name_index_new(object->value_count, object->context.greatest.value, arena);
    struct tally *tallies = ARENA_ARRAY(arena, struct tally, object->value_count);
    memset(tallies, 0, sizeof(*tallies) * object->value_count);
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (!is_element_counter(value)) {
            continue;
        }
        struct tally *tally = &tallies[name_index_add(&names, element_name(value))];
        if (actor_has_ended(live_runs, value->dot.actor)) {
            tally->ended = value;
            tally->ended_count++;
        } else {
            tally->has_live = true;
        }
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < names.count && count < max; i++) {
        if (tallies[i].ended_count < (tallies[i].has_live ? COUNTER_FOLD_MIN : COUNTER_FOLD_IDLE_MIN)) {
            continue;
        }
        /* The tally goes by name alone, and a key can hold a field and a member of one name after a type conflict. */
        struct ended_counters ended = ended_counters_of(object, live_runs, tallies[i].ended, arena);
        if (ended.count >= COUNTER_FOLD_MIN) {
            ret_folds[count++] = (struct counter_fold){ended.values[0].dot.actor, checksum_of(object, &ended)};
        }
    }
    return count;
}

/* ---- applying a fold ---- */

static bool expire_together(const struct object *object, const struct ended_counters *ended) {
    struct expiry hour = object_hour(object);
    for (uint32_t i = 1; i < ended->count; i++) {
        if (value_expiry(&ended->values[i], hour).at.ms != value_expiry(&ended->values[0], hour).at.ms) {
            return false;
        }
    }
    return true;
}

/* The oldest counter of that part, other than `except`; NULL if there is none. */
static const struct value *oldest_of(const struct ended_counters *ended, enum element_part part,
                                     const struct value *except) {
    const struct value *oldest = NULL;
    for (uint32_t i = 0; i < ended->count; i++) {
        const struct value *value = &ended->values[i];
        if (value != except && element_counter_part(value) == part &&
            (oldest == NULL || value->time.value < oldest->time.value)) {
            oldest = value;
        }
    }
    return oldest;
}

/* Returns `counter` changed to contribute `amount`. It takes the latest expiry register among the folded counters,
 * because that register may be the only record of the key's TTL. */
static struct value survivor_of(const struct object *object, const struct ended_counters *ended,
                                const struct value *counter, enum element_part part, int64_t amount,
                                struct arena *arena) {
    struct object folded = {.values = ended->values, .value_count = ended->count};
    uint64_t reset_sum = counter_sum(counter) - counter_part(object, counter);
    struct value survivor = *counter;
    survivor.bytes = element_counter_bytes(element_name(counter), part, reset_sum + (uint64_t)amount, arena);
    survivor.hash = hash128(survivor.bytes);
    survivor.time.value += ended->count;
    survivor.expiry = object_hour(&folded);
    return survivor;
}

/* At most two counters survive: one for the whole number and one for the fraction. */
static uint32_t make_survivors(const struct object *object, const struct ended_counters *ended, struct arena *arena,
                               struct value ret_survivors[ELEMENT_PART_COUNT]) {
    struct element_sum sum = {0};
    for (uint32_t i = 0; i < ended->count; i++) {
        element_sum_take(&sum, object, &ended->values[i]);
    }
    struct fixed total = element_sum_on(&sum, (struct fixed){0});
    const struct value *fraction = oldest_of(ended, ELEMENT_PART_FRACTION, NULL);
    const struct value *whole = oldest_of(ended, ELEMENT_PART_WHOLE, NULL);
    if (whole == NULL) {
        whole = oldest_of(ended, ELEMENT_PART_FRACTION, fraction); /* fractions can add up to whole numbers */
    }
    ret_survivors[0] = survivor_of(object, ended, whole, ELEMENT_PART_WHOLE, total.whole, arena);
    if (fraction == NULL) {
        return 1;
    }
    ret_survivors[1] = survivor_of(object, ended, fraction, ELEMENT_PART_FRACTION, total.parts, arena);
    return 2;
}

static struct object folded_object(const struct object *object, const struct ended_counters *ended,
                                   struct arena *arena) {
    struct value survivors[ELEMENT_PART_COUNT];
    uint32_t survivor_count = make_survivors(object, ended, arena, survivors);
    struct value *kept = ARENA_ARRAY(arena, struct value, object->value_count);
    struct value *dropped = ARENA_ARRAY(arena, struct value, ended->count);
    struct object folded = *object;
    uint32_t dropped_count = 0;
    uint32_t next = 0;
    folded.values = kept;
    folded.value_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (next < ended->count && dot_equal(value->dot, ended->values[next].dot)) {
            value = NULL;
            for (uint32_t j = 0; j < survivor_count; j++) {
                value = dot_equal(survivors[j].dot, ended->values[next].dot) ? &survivors[j] : value;
            }
            next++;
        }
        if (value == NULL) {
            dropped[dropped_count++] = object->values[i];
            continue;
        }
        kept[folded.value_count++] = *value;
        if (value->time.value > folded.context.greatest.value) {
            folded.context.greatest = value->time;
        }
    }
    folded.context = counter_reset(&folded.context, dropped, dropped_count, arena);
    return folded;
}

bool counter_fold_apply(const struct object *object, const uint64_t *live_runs, struct counter_fold fold,
                        struct arena *arena, struct object *ret_folded) {
    const struct value *counter = object_counter_of(object, fold.actor);
    if (counter == NULL || !is_element_counter(counter)) {
        return false;
    }
    struct ended_counters ended = ended_counters_of(object, live_runs, counter, arena);
    bool has_later_time = object->context.greatest.value <= UINT64_MAX - ended.count;
    if (ended.count < COUNTER_FOLD_MIN || checksum_of(object, &ended) != fold.checksum || !has_later_time ||
        !expire_together(object, &ended)) {
        return false;
    }
    *ret_folded = folded_object(object, &ended, arena);
    return true;
}

/* ---- copies and contexts from before a fold ---- */

/* Only a fold gives a counter a later time under the same dot. */
static bool has_survived_fold(const struct object *held, const struct value *counter) {
    const struct value *same = object_find(held, counter->dot);
    return same != NULL && same->time.value > counter->time.value;
}

struct object counter_fold_filter_backup(const struct object *held, const struct object *backup, struct arena *arena) {
    struct name_index folded = name_index_new(backup->value_count, backup->context.greatest.value, arena);
    for (uint32_t i = 0; i < backup->value_count; i++) {
        if (is_element_counter(&backup->values[i]) && has_survived_fold(held, &backup->values[i])) {
            (void)name_index_add(&folded, element_name(&backup->values[i]));
        }
    }
    if (folded.count == 0) {
        return *backup;
    }
    struct value *kept = ARENA_ARRAY(arena, struct value, backup->value_count);
    struct value *dropped = ARENA_ARRAY(arena, struct value, backup->value_count);
    struct object filtered = *backup;
    uint32_t dropped_count = 0;
    filtered.values = kept;
    filtered.value_count = 0;
    for (uint32_t i = 0; i < backup->value_count; i++) {
        const struct value *value = &backup->values[i];
        /* A counter that is still held must stay in the backup, or the merge would take it for removed. */
        if (is_element_counter(value) && name_index_find(&folded, element_name(value)) < folded.count &&
            object_counter_of(held, value->dot.actor) == NULL) {
            dropped[dropped_count++] = *value;
        } else {
            kept[filtered.value_count++] = *value;
        }
    }
    filtered.context = counter_reset(&backup->context, dropped, dropped_count, arena);
    return filtered;
}

bool counter_fold_outdates(const struct object *object, const struct context *context) {
    for (uint32_t i = 0; i < context->reset_count; i++) {
        const struct reset *seen = &context->resets[i];
        const struct value *held = object_find(object, seen->dot);
        if (held != NULL && is_element_counter(held) &&
            (counter_sum(held) != seen->sum || held->time.value > context->greatest.value)) {
            return true;
        }
    }
    return false;
}
