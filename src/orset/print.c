#include "orset/print.h"

#include "version/counter.h"

static uint64_t state_hash(const struct orset_state *state) {
    struct orset_state without_repeat = *state;
    struct buffer bytes = {0};
    without_repeat.registers.repeat = (struct repeat){0};
    orset_state_write(&bytes, &without_repeat);
    uint64_t hash = hash64(buffer_view(&bytes), 0) | 1;
    buffer_release(&bytes);
    return hash;
}

static uint64_t state_print(const struct orset_state *state) {
    uint64_t hash = state_hash(state);
    return hash == state->registers.repeat.state_hash ? state->registers.repeat.print : hash;
}

void print_carry_over(const struct orset_state *before, struct orset_state *after) {
    after->registers.repeat = (struct repeat){.state_hash = state_hash(after), .print = state_print(before)};
}

static uint64_t part_print(const struct collection_part *part) {
    struct arena arena = {0};
    struct orset_header header;
    uint64_t print = orset_header_decode(part->bytes, &arena, &header) ? state_print(&header.state) : part->fingerprint;
    arena_release(&arena);
    return print;
}

static bool is_counter_until(const struct value *value, struct wall_time expires_at) {
    return value->type == VALUE_COUNTER && value->expiry.at.ms == expires_at.ms;
}

/* The sum of all counters with the expiry time of this one, if it is the first of them, and otherwise 0. */
static struct fixed sum_at_first(const struct object *object, const struct value *counter) {
    struct fixed sum = {0};
    for (const struct value *value = object->values; value < object->values + object->value_count; value++) {
        if (is_counter_until(value, counter->expiry.at)) {
            if (value < counter) {
                break;
            }
            sum = fixed_wrapping_add(sum, counter_part(object, value));
        }
    }
    return sum;
}

/* The sum stays the same when counters with one expiry time are folded, and so does the latest counter's dot. */
static uint64_t counters_print(const struct object *object, struct wall_time now) {
    const struct value *latest = NULL;
    uint64_t sum = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value->type == VALUE_COUNTER) {
            const uint64_t expiry[] = {value->expiry.at.ms, value_is_live(value, now) ? 1 : 0};
            sum += fixed_digest(sum_at_first(object, value)) * (hash64(view_of(expiry, sizeof(expiry)), 0) | 1);
            latest = latest == NULL || value->time.value >= latest->time.value ? value : latest;
        }
    }
    if (latest == NULL) {
        return 0;
    }
    const uint64_t parts[] = {latest->dot.actor, latest->dot.n, latest->expiry.at.ms, sum};
    return hash64(view_of(parts, sizeof(parts)), 0);
}

static uint64_t print_of(const struct object *object, struct wall_time now, bool sums_counters) {
    struct expiry hour = object_hour(object);
    uint64_t print = sums_counters ? counters_print(object, now) : 0;
    bool has_live = false;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        bool is_live = value_is_live_in(value, hour, now);
        const uint64_t parts[] = {value->dot.actor, value->dot.n, value_expiry(value, hour).at.ms, is_live ? 1 : 0};
        print = sums_counters && value->type == VALUE_COUNTER ? print : hash64(view_of(parts, sizeof(parts)), print);
        has_live = has_live || is_live;
    }
    struct value collection;
    if (object_live_collection(object, now, &collection)) {
        /* A dead value hides no elements, and any write to the collection may drop it. */
        uint64_t of_part = part_print(object->collection);
        return hash64(view_of(&of_part, sizeof(of_part)), has_live ? print : 0) | 1;
    }
    return has_live ? print : 0;
}

uint64_t object_print(const struct object *object, struct wall_time now) {
    return print_of(object, now, false);
}

uint64_t object_exact_print(const struct object *object, struct wall_time now) {
    const struct expiry hour = object_hour(object);
    uint64_t parts[] = {print_of(object, now, true), 0};
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        const bool counts = value_is_live_in(value, hour, now) && value->expiry.stamp.value > parts[1];
        parts[1] = counts ? value->expiry.stamp.value : parts[1];
    }
    return parts[0] != 0 ? hash64(view_of(parts, sizeof(parts)), 0) | 1 : 0;
}

struct hybrid_time object_last_write(const struct object *object) {
    struct hybrid_time last = object->collection != NULL ? object->collection->added : (struct hybrid_time){0};
    for (uint32_t i = 0; i < object->value_count; i++) {
        last = hybrid_time_max(last, object->values[i].time);
    }
    return last;
}
