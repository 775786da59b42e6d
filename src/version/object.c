#include "version/object.h"

#include "base/ensure.h"
#include "base/mutant.h"
#include "base/numbers.h"
#include "version/counter.h"
#include "version/fold.h"
#include "version/freed.h"

static bool value_equal(const struct value *a, const struct value *b) {
    return dot_equal(a->dot, b->dot) && a->time.value == b->time.value && a->expiry.at.ms == b->expiry.at.ms &&
           a->expiry.stamp.value == b->expiry.stamp.value && a->type == b->type && a->format == b->format &&
           digest_equal(a->hash, b->hash) && view_equal(a->bytes, b->bytes);
}

/* By (time, dot): what a plain GET prefers, and what `lww` keeps. */
static bool value_wins(const struct value *a, const struct value *b) {
    if (a->time.value != b->time.value) {
        return a->time.value > b->time.value;
    }
    return dot_compare(a->dot, b->dot) > 0;
}

static struct expiry expiry_merge(struct expiry a, struct expiry b) {
    if (a.stamp.value != b.stamp.value) {
        return a.stamp.value > b.stamp.value ? a : b;
    }
    return a.at.ms >= b.at.ms ? a : b;
}

/* Two copies of one dot's value are equal, unless one is a folded counter, whose later timestamp wins (fold.h). Merges
 * must agree even on the values of a broken node, so the rest is ordered too. Comparing the bytes instead of their hash
 * and size would cost milliseconds for a large value. */
static int value_compare_contents(const struct value *a, const struct value *b) {
    int order = compare_u64(a->time.value, b->time.value);
    order = order != 0 ? order : compare_u64(a->type, b->type);
    order = order != 0 ? order : compare_u64(a->format, b->format);
    order = order != 0 ? order : compare_u64(a->hash.high, b->hash.high);
    order = order != 0 ? order : compare_u64(a->hash.low, b->hash.low);
    return order != 0 ? order : compare_u64(a->bytes.size, b->bytes.size);
}

/* A string outlives its freed copy only with a later TTL (version/freed.h). */
static bool is_renewal_of(const struct value *value, const struct value *freed) {
    const struct expiry merged = expiry_merge(value->expiry, freed->expiry);
    return value->type == VALUE_STRING && value_is_freed(freed) &&
           (merged.stamp.value != freed->expiry.stamp.value || merged.at.ms != freed->expiry.at.ms);
}

static struct value value_merge(const struct value *a, const struct value *b) {
    if (a->type != b->type && (is_renewal_of(a, b) || is_renewal_of(b, a))) {
        return a->type == VALUE_STRING ? *a : *b;
    }
    struct value merged = value_compare_contents(a, b) >= 0 ? *a : *b;
    if (!MUTANT(LOSE_EXPIRY_ON_MERGE)) {
        merged.expiry = expiry_merge(a->expiry, b->expiry);
    } else {
        merged.expiry = a->expiry.stamp.value < b->expiry.stamp.value ? a->expiry : b->expiry;
    }
    return merged;
}

bool object_has_element_counters(const struct object *object) {
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (value_is_element_counter(&object->values[i])) {
            return true;
        }
    }
    return false;
}

bool object_is_absent(const struct object *object) {
    return context_is_empty(&object->context) && object->collection == NULL && !lifetime_is_set(object->lifetime);
}

bool object_is_placeholder(const struct object *object) {
    return lifetime_is_set(object->lifetime) && context_is_empty(&object->context) && object->collection == NULL;
}

bool object_live_collection(const struct object *object, struct wall_time now, struct value *ret_value) {
    const struct collection_part *part = object->collection;
    if (part == NULL || part->kind == VALUE_TOMBSTONE ||
        expiry_is_due(expiry_sooner(part->expires_at, part_fields_end(part)), now)) {
        return false;
    }
    *ret_value = (struct value){
        .time = part->added,
        .expiry = {.at = part->expires_at},
        .type = part->kind,
        .format = VALUE_FORMAT,
        .hash = hash128((struct view){0}),
    };
    return true;
}

size_t object_value_bytes(const struct object *object) {
    size_t bytes = 0;
    for (uint32_t index = 0; index < object->value_count; index++) {
        bytes += object->values[index].bytes.size;
    }
    return bytes;
}

bool object_equal(const struct object *a, const struct object *b) {
    if (a->collection != b->collection &&
        (a->collection == NULL || b->collection == NULL || !view_equal(a->collection->bytes, b->collection->bytes))) {
        return false;
    }
    if (a->mark != b->mark || a->is_split != b->is_split || a->floor.value != b->floor.value ||
        a->lifetime.born.value != b->lifetime.born.value || a->lifetime.after.value != b->lifetime.after.value ||
        a->value_count != b->value_count || a->context.greatest.value != b->context.greatest.value ||
        !context_equal(&a->context, &b->context)) {
        return false;
    }
    for (uint32_t i = 0; i < a->value_count; i++) {
        if (!value_equal(&a->values[i], &b->values[i])) {
            return false;
        }
    }
    return true;
}

static const struct value *object_winner(const struct object *object, bool prefers_oldest) {
    const struct value *winner = NULL;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        bool competes = !value_is_counter(value) && !value_is_element(value);
        if (competes && (winner == NULL || value_wins(value, winner) != prefers_oldest)) {
            winner = value;
        }
    }
    return winner;
}

const struct value *object_latest(const struct object *object) {
    return object_winner(object, false);
}

/* What the rule leaves of an object. Under `lww` a dropped value's event stays in the context, so it is superseded
 * everywhere. No order of merges can disagree about the winner: a write that supersedes has a greater time than all it
 * replaces, so the greatest (time, dot) among the events seen is never a superseded one. Counters and elements do not
 * compete, and go only when they are replaced: a removed element leaves no value whose time could say that it won. */
static struct object object_ruled(struct object object, enum conflict_rule rule, struct arena *arena) {
    if (rule != CONFLICT_LWW || object.value_count <= 1) {
        return object;
    }
    const struct value *winner = object_winner(&object, MUTANT(LWW_KEEPS_OLDEST));
    struct value *values = ARENA_ARRAY(arena, struct value, object.value_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < object.value_count; i++) {
        const struct value *value = &object.values[i];
        if (value == winner || value_is_counter(value) || value_is_element(value)) {
            values[count++] = *value;
        }
    }
    object.values = values;
    object.value_count = count;
    return object;
}

/* Whether a value that only one side holds outlives the merge: not if the other side saw it and holds it no more. */
static bool value_survives(const struct value *value, const struct object *other) {
    return !context_contains(&other->context, value->dot) || MUTANT(MERGE_WITHOUT_DOTS);
}

/* Walks both lists, in dot order, once. */
static void merge_values(const struct object *a, const struct object *b, struct object *merged, struct arena *arena) {
    struct value *values = ARENA_ARRAY(arena, struct value, (size_t)a->value_count + b->value_count);
    uint32_t i = 0;
    uint32_t j = 0;
    uint32_t count = 0;
    while (i < a->value_count || j < b->value_count) {
        int order = i == a->value_count   ? 1
                    : j == b->value_count ? -1
                                          : dot_compare(a->values[i].dot, b->values[j].dot);
        if (order == 0) {
            values[count++] = value_merge(&a->values[i++], &b->values[j++]);
        } else if (order < 0) {
            const struct value *value = &a->values[i++];
            if (value_survives(value, b)) {
                values[count++] = *value;
            }
        } else {
            const struct value *value = &b->values[j++];
            if (value_survives(value, a)) {
                values[count++] = *value;
            }
        }
    }
    merged->values = values;
    merged->value_count = count;
}

static bool is_value_until(const struct value *value, const void *time) {
    return value->time.value <= ((const struct hybrid_time *)time)->value;
}

static bool is_element_until(const struct value *value, const void *time) {
    return value_is_element(value) && is_value_until(value, time);
}

bool object_has_elements_until(const struct object *object, struct hybrid_time time) {
    bool has_any = false;
    for (uint32_t i = 0; i < object->value_count && !has_any; i++) {
        has_any = is_element_until(&object->values[i], &time);
    }
    return has_any;
}

static bool is_evicted_for(const struct object *copy, const struct object *pinned, const struct value *value) {
    return !lifetime_is_pinned(copy->lifetime) && copy->context.greatest.value <= pinned->lifetime.after.value &&
           !context_contains(&pinned->context, value->dot);
}

/* A pinned object cannot be evicted when it meets an evicted copy, so it drops that copy's values instead. If they have
 * become its siblings before it learned of the eviction, they are recognised by their TTL and their age. */
static void drop_evicted_values(const struct object *a, const struct object *b, struct object *merged,
                                struct arena *arena) {
    const uint64_t after = merged->lifetime.after.value;
    const struct value *latest = object_latest(merged);
    struct value *kept = ARENA_ARRAY(arena, struct value, merged->value_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < merged->value_count; i++) {
        const struct value *value = &merged->values[i];
        bool is_old_sibling = value->type == VALUE_STRING && value->expiry.at.ms != 0 && value->time.value <= after &&
                              latest->time.value > after;
        if (is_old_sibling || is_evicted_for(a, b, value) || is_evicted_for(b, a, value)) {
            merged->context = counter_reset(&merged->context, value, 1, arena);
        } else {
            kept[count++] = *value;
        }
    }
    merged->values = kept;
    merged->value_count = count;
}

struct object object_merge(const struct object *a, const struct object *b, enum conflict_rule rule,
                           struct arena *arena) {
    if (object_is_absent(a)) {
        struct object values = object_is_absent(b) ? object_empty() : object_ruled(*b, rule, arena);
        values.collection = NULL;
        return values;
    }
    if (object_is_absent(b)) {
        return object_ruled(*a, rule, arena);
    }
    struct object merged = {
        .context = context_join(&a->context, &b->context, arena),
        .mark = a->mark < b->mark ? a->mark : b->mark,
        .is_split = a->is_split || b->is_split,
        .floor = a->floor.value > b->floor.value ? a->floor : b->floor,
        .collection = a->collection,
        .lifetime = {a->lifetime.born.value < b->lifetime.born.value ? a->lifetime.born : b->lifetime.born,
                     hybrid_time_max(a->lifetime.after, b->lifetime.after)},
    };
    merge_values(a, b, &merged, arena);
    if (merged.lifetime.after.value != 0 && lifetime_is_pinned(merged.lifetime)) {
        drop_evicted_values(a, b, &merged, arena);
    }
    if (merged.floor.value != 0 && object_has_elements_until(&merged, merged.floor)) {
        merged = object_without(&merged, is_element_until, &merged.floor, arena);
    }
    return object_ruled(merged, rule, arena);
}

static struct context context_after_put(const struct context *held, const struct context *past,
                                        const struct stamp *stamp, struct arena *arena) {
    struct context known = context_join(held, past, arena);
    struct context context = context_add(&known, stamp->dot, arena);
    if (stamp->time.value > context.greatest.value) {
        context.greatest = stamp->time;
    }
    return context;
}

struct object object_put(const struct object *object, const struct context *past, const struct stamp *stamp,
                         const struct value *value, enum conflict_rule rule, struct arena *arena) {
    ENSURE(value_format_is_known(value));
    bool is_fresh = !context_contains(&object->context, stamp->dot) && !context_contains(past, stamp->dot);
    ENSURE(is_fresh || MUTANT(REUSE_DOT));

    struct value fresh = *value;
    fresh.dot = stamp->dot;
    fresh.time = stamp->time;

    struct value *values = ARENA_ARRAY(arena, struct value, (size_t)object->value_count + 1);
    uint32_t count = 0;
    bool placed = false;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *kept = &object->values[i];
        if (context_contains(past, kept->dot)) {
            continue;
        }
        if (!placed && dot_compare(fresh.dot, kept->dot) < 0) {
            values[count++] = fresh;
            placed = true;
        }
        values[count++] = *kept;
    }
    if (!placed) {
        values[count++] = fresh;
    }

    bool lowers_mark = object_is_absent(object) || stamp->mark < object->mark;
    struct object written = {
        .context = context_after_put(&object->context, past, stamp, arena),
        .values = values,
        .value_count = count,
        .mark = lowers_mark ? stamp->mark : object->mark,
        .is_split = object->is_split,
        .floor = object->floor,
        .collection = object->collection,
        .lifetime = object->lifetime,
    };
    return object_ruled(written, rule, arena);
}

struct context object_past(const struct object *object, struct arena *arena) {
    return counter_reset(&object->context, object->values, object->value_count, arena);
}

struct object object_above(const struct object *object, struct hybrid_time floor, struct arena *arena) {
    return object_without(object, is_value_until, &floor, arena);
}

bool object_is_key(const struct object *object) {
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (object->values[i].type != VALUE_TOMBSTONE) {
            return true;
        }
    }
    return object->collection != NULL && object->collection->kind != VALUE_TOMBSTONE;
}

struct expiry object_hour(const struct object *object) {
    struct expiry hour = {0};
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (value_is_element(&object->values[i])) {
            hour = expiry_merge(hour, object->values[i].expiry);
        }
    }
    return hour;
}

struct expiry value_expiry(const struct value *value, struct expiry hour) {
    if (hour.stamp.value == 0 || !value_is_element(value)) {
        return value->expiry;
    }
    uint64_t own_end_ms = value->expiry.at.ms;
    bool had_expired = own_end_ms != 0 && value->expiry.stamp.value < hour.stamp.value &&
                       own_end_ms <= hybrid_time_wall(hour.stamp).ms;
    bool bears_it = value->expiry.stamp.value == hour.stamp.value; /* by a clock that was behind the stamps */
    bool is_younger =
        !bears_it && value->time.value > hour.stamp.value && hybrid_time_wall(value->time).ms >= hour.at.ms;
    return had_expired ? value->expiry : is_younger ? (struct expiry){{0}, {0}} : hour;
}

struct value value_in_time(const struct value *value, struct expiry hour) {
    struct value in_time = *value;
    in_time.expiry = value_expiry(value, hour);
    return in_time;
}

struct key_life object_life(const struct object *object) {
    struct key_life life = {.is_key = false};
    if (object->collection != NULL && object->collection->kind != VALUE_TOMBSTONE) {
        life = (struct key_life){.is_key = true, .expires_at_ms = part_end(object->collection).ms};
    } else if (object->value_count == 1) { /* the usual one */
        bool is_key = object->values[0].type != VALUE_TOMBSTONE;
        return (struct key_life){.is_key = is_key, .expires_at_ms = is_key ? object->values[0].expiry.at.ms : 0};
    }
    struct expiry hour = object_hour(object);
    for (uint32_t i = 0; i < object->value_count; i++) {
        uint64_t at_ms = value_expiry(&object->values[i], hour).at.ms;
        bool lasts = at_ms == 0 || (life.is_key && life.expires_at_ms == 0);
        uint64_t later_ms = at_ms > life.expires_at_ms ? at_ms : life.expires_at_ms;
        if (object->values[i].type != VALUE_TOMBSTONE) {
            life = (struct key_life){.is_key = true, .expires_at_ms = lasts ? 0 : later_ms};
        }
    }
    return life;
}

bool value_is_live(const struct value *value, struct wall_time now) {
    return value->type != VALUE_TOMBSTONE && (value->expiry.at.ms == 0 || now.ms < value->expiry.at.ms);
}

bool object_has_live(const struct object *object, struct wall_time now) {
    struct expiry hour = object_hour(object);
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (value_is_live_in(&object->values[i], hour, now)) {
            return true;
        }
    }
    struct value collection;
    return object_live_collection(object, now, &collection);
}

struct hybrid_time object_greatest_time(const struct object *object) {
    struct hybrid_time greatest = object->context.greatest;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        greatest = value->time.value > greatest.value ? value->time : greatest;
        greatest = value->expiry.stamp.value > greatest.value ? value->expiry.stamp : greatest;
    }
    return greatest;
}

uint32_t object_find_place(const struct object *object, struct dot dot) {
    uint32_t low = 0;
    uint32_t high = object->value_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        bool is_below = dot_compare(object->values[middle].dot, dot) < 0;
        low = is_below ? middle + 1 : low;
        high = is_below ? high : middle;
    }
    return low;
}

const struct value *object_find(const struct object *object, struct dot dot) {
    uint32_t place = object->value_count <= 1 ? 0 : object_find_place(object, dot);
    bool is_there = place < object->value_count && dot_equal(object->values[place].dot, dot);
    return is_there ? &object->values[place] : NULL;
}

struct object object_expire(const struct object *object, struct expiry expiry, struct wall_time now,
                            struct arena *arena) {
    struct object changed = *object;
    struct value *values = ARENA_ARRAY(arena, struct value, object->value_count);
    struct expiry hour = object_hour(object);
    for (uint32_t i = 0; i < object->value_count; i++) {
        values[i] = object->values[i];
        if (value_is_live_in(&values[i], hour, now)) {
            values[i].expiry = expiry_merge(values[i].expiry, expiry);
        } else { /* an element without an expiry of its own would otherwise follow the new one, and return */
            values[i].expiry = value_expiry(&values[i], hour);
        }
    }
    changed.values = values;
    return changed;
}

struct object object_outline(const struct object *object, struct arena *arena) {
    struct object outline = *object;
    struct value *values = ARENA_ARRAY(arena, struct value, object->value_count);
    for (uint32_t i = 0; i < object->value_count; i++) {
        values[i] = object->values[i];
        values[i].bytes = (struct view){0};
    }
    outline.values = values;
    return outline;
}

bool object_fill(const struct object *outline, const struct object *held, struct arena *arena,
                 struct object *ret_object) {
    const struct digest hash_of_nothing = hash128((struct view){0});
    struct value *values = ARENA_ARRAY(arena, struct value, outline->value_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < outline->value_count; i++) {
        struct value value = outline->values[i];
        const struct value *same = object_find(held, value.dot);
        bool is_whole = digest_equal(value.hash, hash_of_nothing);
        if (same != NULL && digest_equal(same->hash, value.hash)) {
            value.bytes = same->bytes;
            is_whole = true;
        }
        /* An element that `held` covers may have moved into its part, and leaving it out would remove it there. */
        bool may_be_in_part = held->collection != NULL && value_is_element(&value);
        if (is_whole) {
            values[count++] = value;
        } else if (same != NULL || may_be_in_part || !context_contains(&held->context, value.dot)) {
            return false;
        }
    }
    *ret_object = *outline;
    ret_object->values = values;
    ret_object->value_count = count;
    return true;
}

bool object_may_prune(const struct object *object, struct dot entry) {
    const struct context *context = &object->context;
    bool is_there = false;
    if (object->value_count == 0 && !object_is_key(object)) {
        return false; /* all of it goes at once, as a tombstone does */
    }
    if (entry.actor == FOLD_ACTOR) {
        return false;
    }
    for (uint32_t i = 0; !is_there && i < context->vector_count; i++) {
        is_there = dot_equal(context->vector[i], entry);
    }
    for (uint32_t i = 0; is_there && i < context->detached_count; i++) {
        is_there = context->detached[i].actor != entry.actor;
    }
    for (uint32_t i = 0; is_there && i < object->value_count; i++) {
        is_there = object->values[i].dot.actor != entry.actor;
    }
    return is_there;
}

struct object object_prune(const struct object *object, struct dot entry, struct arena *arena) {
    struct object pruned = *object;
    pruned.context = context_forget(&object->context, entry.actor, arena);
    return pruned;
}

bool object_counters_are_valid(const struct object *object) {
    uint64_t last_actor = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (!value_is_counter(value)) {
            continue;
        }
        const struct reset *reset = context_reset_of(&object->context, value->dot.actor);
        if (value->dot.actor == last_actor || !context_vector_covers(&object->context, value->dot) ||
            (reset != NULL && reset->dot.n >= value->dot.n)) {
            return false;
        }
        last_actor = value->dot.actor;
    }
    return true;
}
