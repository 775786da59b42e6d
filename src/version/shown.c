#include "version/shown.h"

#include "base/values/hyperloglog.h"
#include "version/bit_history.h"
#include "version/counter.h"

/* The live counters of an object, as one value without bytes: the dot and time of the latest, the expiry of the one
 * that stays longest, and so does the key. */
struct count {
    bool is_there;
    struct fixed sum;
    struct value value;
};

static bool expires_later(struct expiry a, struct expiry b) {
    if (a.at.ms != b.at.ms) {
        return a.at.ms == 0 || (b.at.ms != 0 && a.at.ms > b.at.ms);
    }
    return a.stamp.value > b.stamp.value;
}

static void take_latest(struct value *value, const struct value *other) {
    bool is_first = value->time.value == 0;
    if (is_first || other->time.value > value->time.value) {
        value->dot = other->dot;
        value->time = other->time;
    }
    if (is_first || expires_later(other->expiry, value->expiry)) {
        value->expiry = other->expiry;
    }
}

static struct count count_of(const struct object *object, struct wall_time now) {
    struct count count = {.value = {.type = VALUE_STRING, .format = VALUE_FORMAT}};
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value->type == VALUE_COUNTER && value_is_live(value, now)) {
            count.is_there = true;
            count.sum = fixed_wrapping_add(count.sum, counter_part(object, value));
            take_latest(&count.value, value);
        }
    }
    return count;
}

/* The count on top of a live number, or alone. */
static struct value counted(const struct count *count, const struct value *base, struct fixed number,
                            struct arena *arena) {
    struct value value = count->value;
    uint8_t *text = arena_take(arena, FIXED_TEXT_BYTES_MOST);
    const uint8_t *end = fixed_store(text, fixed_wrapping_add(count->sum, number));
    if (base != NULL) {
        take_latest(&value, base);
    }
    value.bytes = view_of(text, (size_t)(end - text));
    value.hash = hash128(value.bytes);
    return value;
}

/* The live HyperLogLogs as one: of each register the greatest. NULL where none is. */
static const struct value *joined_logs(const struct object *object, struct wall_time now, struct arena *arena) {
    struct hyperloglog *log = NULL;
    struct value *joined = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value->type != VALUE_STRING || value_has_bit_history(value) || !value_is_live(value, now) ||
            !hyperloglog_is(value->bytes)) {
            continue;
        }
        struct hyperloglog *own = ARENA_ARRAY(arena, struct hyperloglog, 1);
        if (hyperloglog_read(value->bytes, own) != HYPERLOGLOG_READ) {
            continue;
        }
        if (count++ == 0) {
            log = own;
            joined = ARENA_ARRAY(arena, struct value, 1);
            *joined = *value;
        } else {
            hyperloglog_merge(log, own);
            take_latest(joined, value);
        }
    }
    if (count > 1) {
        uint8_t *bytes = arena_take(arena, HYPERLOGLOG_BYTES);
        hyperloglog_write(log, bytes);
        joined->bytes = view_of(bytes, HYPERLOGLOG_BYTES);
        joined->hash = hash128(joined->bytes);
    }
    return joined;
}

static struct value with_string(const struct value *value, struct view string) {
    struct value plain = *value;
    plain.format = VALUE_FORMAT;
    plain.bytes = string;
    return plain;
}

/* The latest string, if it is live. Of HyperLogLogs, which only ever grow, none is lost to a later one beside it, nor
 * to a tombstone that had not seen it. */
static const struct value *shown_base(const struct object *object, struct wall_time now, struct arena *arena) {
    const struct value *latest = object_latest(object);
    const struct value *base = latest != NULL && value_is_live(latest, now) ? latest : NULL;
    const struct value *leader = base != NULL && value_has_bit_history(base) ? bit_history_leader(object, now) : NULL;
    if (leader != NULL) {
        struct value *joined = ARENA_ARRAY(arena, struct value, 1);
        *joined = with_string(leader, bit_history_join(object, leader, now, arena));
        return joined;
    }
    if (latest == NULL || (base != NULL && !hyperloglog_is(base->bytes))) {
        return base;
    }
    const struct value *joined = joined_logs(object, now, arena);
    return joined != NULL ? joined : base;
}

static const struct value *shown_string(const struct object *object, struct wall_time now, struct arena *arena) {
    const struct value *base = shown_base(object, now, arena);
    struct count count = count_of(object, now);
    struct fixed number = {0};
    if (!count.is_there || (base != NULL && !fixed_of_text(base->bytes, &number))) {
        return base;
    }
    struct value *shown = ARENA_ARRAY(arena, struct value, 1);
    *shown = counted(&count, base, number, arena);
    return shown;
}

/* The live elements, as one value without bytes; NULL where none is. */
static const struct value *shown_elements(const struct object *object, struct wall_time now, struct arena *arena) {
    struct value *shown = NULL;
    struct expiry hour = {{0}, {0}};
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (!value_is_element(&object->values[i])) {
            continue;
        }
        if (shown == NULL) {
            hour = object_hour(object);
            shown = ARENA_ARRAY(arena, struct value, 1);
            *shown = (struct value){.format = VALUE_FORMAT, .hash = hash128((struct view){0})};
        }
        struct value value = value_in_time(&object->values[i], hour);
        if (value_is_live(&value, now)) {
            take_latest(shown, &value);
            shown->type = dot_equal(shown->dot, value.dot) ? value_kind(&value) : shown->type;
        }
    }
    struct value collection;
    if (object_live_collection(object, now, &collection) &&
        (shown == NULL || collection.time.value > shown->time.value)) {
        shown = ARENA_ARRAY(arena, struct value, 1);
        *shown = collection;
    }
    return shown == NULL || shown->time.value == 0 ? NULL : shown;
}

const struct value *object_shown(const struct object *object, struct wall_time now, struct arena *arena) {
    if (object->value_count == 1 && object->values[0].type <= VALUE_TOMBSTONE &&
        object->values[0].format == VALUE_FORMAT && object->collection == NULL) {
        return value_is_live(&object->values[0], now) ? &object->values[0] : NULL;
    }
    const struct value *string = shown_string(object, now, arena);
    const struct value *elements = shown_elements(object, now, arena);
    if (string == NULL || elements == NULL) {
        return string != NULL ? string : elements;
    }
    bool is_later = elements->time.value != string->time.value ? elements->time.value > string->time.value
                                                               : dot_compare(elements->dot, string->dot) > 0;
    return is_later ? elements : string;
}

struct object object_siblings(const struct object *object, struct wall_time now, struct arena *arena) {
    struct value *values = ARENA_ARRAY(arena, struct value, (size_t)object->value_count + 1);
    struct count count = count_of(object, now);
    const struct value *leader = bit_history_leader(object, now);
    bool is_told = !count.is_there;
    struct object siblings = *object;
    siblings.values = values;
    siblings.value_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        struct fixed number;
        struct value plain;
        if (value->type == VALUE_COUNTER || value_is_element(value) || !value_is_live(value, now) ||
            (leader != NULL && bit_history_joins(leader, value, now))) {
            continue;
        }
        if (value_has_bit_history(value)) {
            plain = with_string(value, value == leader ? bit_history_join(object, value, now, arena)
                                                       : bit_history_strip(value));
            plain.hash = hash128(plain.bytes);
            value = &plain;
        }
        bool is_base = count.is_there && fixed_of_text(value->bytes, &number);
        values[siblings.value_count++] = is_base ? counted(&count, value, number, arena) : *value;
        is_told = is_told || is_base;
    }
    if (!is_told) {
        values[siblings.value_count++] = counted(&count, NULL, (struct fixed){0}, arena);
    }
    return siblings;
}
