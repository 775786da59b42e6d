#include "version/counter.h"

#include "base/codec.h"
#include "base/mutant.h"
#include "version/shown.h"

uint64_t counter_sum(const struct value *value) {
    struct reader reader = reader_of(value->bytes);
    uint64_t sum = read_u64(&reader);
    return reader.failed ? 0 : sum;
}

uint64_t counter_part(const struct object *object, const struct value *value) {
    const struct reset *reset = context_reset_of(&object->context, value->dot.actor);
    return counter_sum(value) - (reset == NULL || MUTANT(RESETS_FORGOTTEN) ? 0 : reset->sum);
}

struct context counter_reset(const struct context *context, const struct value *values, uint32_t count,
                             struct arena *arena) {
    struct reset *resets = NULL;
    uint32_t reset_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!value_is_counter(&values[i])) {
            continue;
        }
        resets = resets == NULL ? ARENA_ARRAY(arena, struct reset, count) : resets;
        bool is_same_actor = reset_count > 0 && resets[reset_count - 1].dot.actor == values[i].dot.actor;
        reset_count -= is_same_actor ? 1 : 0; /* of a broken node: nobody makes two */
        resets[reset_count++] = (struct reset){values[i].dot, counter_sum(&values[i])};
    }
    return context_reset(context, resets, reset_count, arena);
}

const struct value *object_counter_of(const struct object *object, uint64_t actor) {
    for (uint32_t i = object_find_place(object, (struct dot){actor, 0});
         i < object->value_count && object->values[i].dot.actor == actor; i++) {
        if (value_is_counter(&object->values[i])) {
            return &object->values[i];
        }
    }
    return NULL;
}

uint64_t counter_sum_so_far(const struct object *object, uint64_t actor) {
    const struct value *counter = object_counter_of(object, actor);
    if (counter != NULL) {
        return counter_sum(counter);
    }
    const struct reset *reset = context_reset_of(&object->context, actor);
    return reset == NULL ? 0 : reset->sum;
}

/* The actor's own counter goes on in the new one; if it has expired, from what is counted no more. */
static struct context past_of(const struct value *own, struct wall_time now, struct arena *arena) {
    if (own == NULL) {
        return context_empty();
    }
    struct context past = context_normalise(NULL, 0, &own->dot, 1, (struct hybrid_time){0}, arena);
    return value_is_live(own, now) ? past : counter_reset(&past, own, 1, arena);
}

/* For a planted bug: right, if nobody else adds at the same time. */
static uint64_t others_parts(const struct object *object, uint64_t actor) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        sum += value->type == VALUE_COUNTER && value->dot.actor != actor ? counter_part(object, value) : 0;
    }
    return sum;
}

struct object object_without(const struct object *object,
                             bool (*matches)(const struct value *value, const void *argument), const void *argument,
                             struct arena *arena) {
    struct value *kept = ARENA_ARRAY(arena, struct value, object->value_count);
    struct value *gone = ARENA_ARRAY(arena, struct value, object->value_count);
    struct object left = *object;
    uint32_t gone_count = 0;
    left.values = kept;
    left.value_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (matches(&object->values[i], argument)) {
            gone[gone_count++] = object->values[i];
        } else {
            kept[left.value_count++] = object->values[i];
        }
    }
    left.context = counter_reset(&object->context, gone, gone_count, arena);
    return left;
}

static bool passes_test(const struct value *value, const void *argument) {
    bool (*const *test)(const struct value *value) = argument;
    return (*test)(value);
}

struct object object_without_values(const struct object *object, bool (*matches)(const struct value *value),
                                    struct arena *arena) {
    return object_without(object, passes_test, &matches, arena);
}

struct object counter_add(const struct object *object, const struct stamp *stamp, int64_t addend, struct wall_time now,
                          enum conflict_rule rule, struct arena *arena) {
    const struct value *shown = object_shown(object, now, arena);
    struct context past = past_of(object_counter_of(object, stamp->dot.actor), now, arena);
    uint64_t sum = counter_sum_so_far(object, stamp->dot.actor) + (uint64_t)addend;
    if (MUTANT(COUNTERS_ADOPTED)) {
        sum += others_parts(object, stamp->dot.actor);
        past = object_past(object, arena);
    }
    struct buffer bytes = {.data = arena_take(arena, COUNTER_BYTES), .capacity = COUNTER_BYTES};
    write_u64(&bytes, sum);
    struct value value = {
        .type = VALUE_COUNTER,
        .format = VALUE_FORMAT,
        .expiry = shown == NULL ? (struct expiry){{0}, {0}} : shown->expiry,
        .hash = hash128(buffer_view(&bytes)),
        .bytes = buffer_view(&bytes),
    };
    return object_put(object, &past, stamp, &value, rule, arena);
}
