#include "version/element.h"

#include "base/codec.h"
#include "base/ensure.h"
#include "base/mutant.h"
#include "base/name_index.h"
#include "version/counter.h"

/* The whole numbers and the fractions that are added to an element have separate counters. */
enum element_part { ELEMENT_PART_WHOLE, ELEMENT_PART_FRACTION, ELEMENT_PART_COUNT };

enum { COUNTER_HEAD_BYTES = COUNTER_BYTES + 1 };

/* ---- one value ---- */

struct view element_name(const struct value *value) {
    struct reader reader = reader_of(value->bytes);
    if (!value_is_counter(value)) {
        return read_sized(&reader);
    }
    (void)read_take(&reader, COUNTER_HEAD_BYTES);
    return read_bytes(&reader, reader_left(&reader));
}

struct view element_bytes(const struct value *value) {
    struct reader reader = reader_of(value->bytes);
    if (value_is_counter(value)) {
        return (struct view){0};
    }
    (void)read_sized(&reader);
    return read_bytes(&reader, reader_left(&reader));
}

static enum element_part element_counter_part(const struct value *value) {
    return value->bytes.size > COUNTER_BYTES ? (enum element_part)value->bytes.data[COUNTER_BYTES] : ELEMENT_PART_WHOLE;
}

static struct view element_counter_bytes(struct view name, enum element_part part, uint64_t sum, struct arena *arena) {
    size_t size = COUNTER_HEAD_BYTES + name.size;
    struct buffer bytes = {.data = arena_take(arena, size), .capacity = size};
    write_u64(&bytes, sum);
    write_u8(&bytes, (uint8_t)part);
    write_bytes(&bytes, name);
    return buffer_view(&bytes);
}

void element_sum_take(struct element_sum *sum, const struct object *object, const struct value *counter) {
    uint64_t part = counter_part(object, counter);
    if (element_counter_part(counter) == ELEMENT_PART_WHOLE) {
        sum->whole += part;
    } else {
        sum->parts += (int64_t)part;
    }
}

struct fixed element_sum_on(const struct element_sum *sum, struct fixed base) {
    __extension__ __int128 parts = sum->parts + base.parts;
    __extension__ __int128 carry = parts / FIXED_PARTS - (parts % FIXED_PARTS < 0 ? 1 : 0);
    uint64_t whole = sum->whole + (uint64_t)base.whole + (uint64_t)carry;
    return (struct fixed){(int64_t)whole, (int64_t)(parts - carry * FIXED_PARTS)};
}

bool element_is_whole(const struct value *value) {
    struct reader reader = reader_of(value->bytes);
    if (!value_is_element(value)) {
        return true;
    }
    if (value_is_counter(value)) {
        return value->bytes.size >= COUNTER_HEAD_BYTES && value->bytes.data[COUNTER_BYTES] < ELEMENT_PART_COUNT;
    }
    (void)read_sized(&reader);
    return !reader.failed && (value->type != VALUE_SCORE || reader_left(&reader) == SCORE_BYTES);
}

struct context element_context(const struct value *values, uint32_t count, struct arena *arena) {
    struct dot *vector = ARENA_ARRAY(arena, struct dot, count);
    struct dot *detached = ARENA_ARRAY(arena, struct dot, count);
    struct hybrid_time greatest = {0};
    uint32_t counters = 0;
    for (uint32_t i = 0; i < count; i++) {
        greatest = values[i].time.value > greatest.value ? values[i].time : greatest;
        if (value_is_counter(&values[i])) {
            vector[counters++] = values[i].dot;
        } else {
            detached[i - counters] = values[i].dot;
        }
    }
    struct context context = context_normalise(vector, counters, detached, count - counters, greatest, arena);
    return counter_reset(&context, values, count, arena);
}

/* ---- new values ---- */

/* What a write does to an object: values go, others come. */
struct rewriting {
    const struct object *object;
    const struct stamp *stamp;
    struct element_write *write;
    struct wall_time now;
    struct expiry hour;
    struct arena *arena;
    struct value *fresh; /* in the order of dots */
    struct value *gone;  /* likewise */
    struct value *kept;  /* likewise */
    uint32_t fresh_count;
    uint32_t gone_count;
    uint32_t kept_count;
};

/* The expiry of what is written now: the hour that holds, if any. */
static struct expiry present_expiry(const struct rewriting *rewriting) {
    if (rewriting->write->replaces_all) {
        return (struct expiry){{rewriting->write->expires_at_ms}, rewriting->stamp->time};
    }
    const struct expiry *hour = &rewriting->hour;
    bool holds = (hour->at.ms == 0 || rewriting->now.ms < hour->at.ms) && !MUTANT(FIELD_WITHOUT_HOUR);
    return holds ? *hour : (struct expiry){{0}, {0}};
}

static void add_fresh(struct rewriting *rewriting, enum value_type type, struct dot dot, struct view bytes) {
    uint32_t place = rewriting->fresh_count++;
    for (; place > 0 && dot_compare(dot, rewriting->fresh[place - 1].dot) < 0; place--) {
        rewriting->fresh[place] = rewriting->fresh[place - 1];
    }
    rewriting->fresh[place] = (struct value){
        .dot = dot,
        .time = rewriting->stamp->time,
        .expiry = present_expiry(rewriting),
        .type = type,
        .format = VALUE_FORMAT,
        .hash = hash128(bytes),
        .bytes = bytes,
    };
}

static void set_element(struct rewriting *rewriting, const struct element_change *change) {
    size_t most = VARINT_BYTES_MOST + change->name.size + change->bytes.size;
    struct buffer bytes = {.data = arena_take(rewriting->arena, most), .capacity = most};
    write_sized(&bytes, change->name);
    write_bytes(&bytes, change->bytes);
    add_fresh(rewriting, rewriting->write->kind, change->dot, buffer_view(&bytes));
}

/* The actor with which the key's `actor` increments that part of that element. The seed is itself a hash, because XXH3
 * only XORs a seed into a short input: similar names with similar seeds would get the same actor. */
static uint64_t adding_actor(uint64_t actor, enum value_type type, enum element_part part, struct view name) {
    const uint64_t words[] = {actor, type, part};
    uint64_t seed = hash64(view_of(words, sizeof(words)), 0);
    uint64_t own = actor_of_run(actor_run_tag(actor), hash64(name, seed));
    return own == 0 || own == actor ? own + 1 : own;
}

static uint64_t last_event_of(const struct context *context, uint64_t actor) {
    uint32_t low = 0;
    uint32_t high = context->vector_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        bool is_below = context->vector[middle].actor < actor;
        low = is_below ? middle + 1 : low;
        high = is_below ? high : middle;
    }
    bool is_there = low < context->vector_count && context->vector[low].actor == actor;
    return is_there ? context->vector[low].n : 0;
}

static enum value_type counter_type_of(const struct element_write *write) {
    return write->kind == VALUE_SCORE ? VALUE_SCORE_COUNTER : VALUE_FIELD_COUNTER;
}

static uint64_t counter_actor(const struct rewriting *rewriting, enum element_part part, struct view name) {
    return adding_actor(rewriting->stamp->dot.actor, counter_type_of(rewriting->write), part, name);
}

bool counter_belongs_to(const struct value *counter, uint64_t key_actor) {
    uint64_t actor = counter->dot.actor;
    if (!value_is_element(counter)) {
        return actor == key_actor;
    }
    return actor == adding_actor(key_actor, counter->type, element_counter_part(counter), element_name(counter));
}

static void add_part(struct rewriting *rewriting, struct element_change *change, enum element_part part,
                     int64_t addend) {
    const struct object *object = rewriting->object;
    uint64_t actor = counter_actor(rewriting, part, change->name);
    uint64_t sum = counter_sum_so_far(object, actor) + (uint64_t)addend;
    change->dot = (struct dot){actor, last_event_of(&object->context, actor) + 1};
    add_fresh(rewriting, counter_type_of(rewriting->write), change->dot,
              element_counter_bytes(change->name, part, sum, rewriting->arena));
}

/* The sum of fractions stays below one whole. */
static void add_to_element(struct rewriting *rewriting, struct element_change *change) {
    struct fixed addend = change->addend;
    if (addend.parts != 0) {
        uint64_t actor = counter_actor(rewriting, ELEMENT_PART_FRACTION, change->name);
        bool is_whole = (int64_t)counter_sum_so_far(rewriting->object, actor) + addend.parts >= FIXED_PARTS;
        add_part(rewriting, change, ELEMENT_PART_FRACTION, addend.parts - (is_whole ? FIXED_PARTS : 0));
        addend.whole += is_whole ? 1 : 0;
    }
    if (change->addend.parts == 0 || addend.whole != 0) {
        add_part(rewriting, change, ELEMENT_PART_WHOLE, addend.whole);
    }
}

static void make_fresh(struct rewriting *rewriting) {
    struct element_write *write = rewriting->write;
    struct dot next = rewriting->stamp->dot;
    for (uint32_t i = 0; i < write->count; i++) {
        struct element_change *change = &write->changes[i];
        if (change->verb == ELEMENT_ADD) {
            add_to_element(rewriting, change);
            continue;
        }
        change->dot = next;
        next.n++;
        if (change->verb == ELEMENT_SET) {
            set_element(rewriting, change);
        }
    }
    write->events = (uint32_t)(next.n - rewriting->stamp->dot.n);
}

/* ---- what becomes of those before ---- */

enum fate { FATE_KEPT, FATE_GONE, FATE_GOES_ON };

/* Of no use to anybody; unless somebody is about to stamp over it. */
static bool is_left_over(const struct rewriting *rewriting, const struct value *value) {
    if (value_is_live_in(value, rewriting->hour, rewriting->now)) {
        return value_kind(value) != rewriting->write->kind;
    }
    uint64_t since_ms =
        value_is_element(value) ? value_expiry(value, rewriting->hour).at.ms : hybrid_time_wall(value->time).ms;
    return since_ms + ELEMENT_PATIENCE_MS <= rewriting->now.ms;
}

struct object elements_replace_values(const struct object *object, bool replaces_all, struct wall_time now,
                                      struct arena *arena) {
    struct element_write write = {.kind = VALUE_TOMBSTONE};
    const struct rewriting rewriting = {.write = &write, .now = now, .hour = object_hour(object)};
    struct value *kept = ARENA_ARRAY(arena, struct value, object->value_count);
    struct value *gone = ARENA_ARRAY(arena, struct value, object->value_count);
    struct object left = *object;
    uint32_t gone_count = 0;
    left.values = kept;
    left.value_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (replaces_all || (!value_is_element_counter(value) && is_left_over(&rewriting, value))) {
            gone[gone_count++] = object->values[i];
        } else {
            kept[left.value_count++] = object->values[i];
        }
    }
    left.context = counter_reset(&object->context, gone, gone_count, arena);
    return left;
}

struct object elements_remove_counters(const struct object *object, const struct element_write *write,
                                       struct arena *arena) {
    struct name_index replaced = name_index_new(write->count, object->context.greatest.value, arena);
    struct value *kept = ARENA_ARRAY(arena, struct value, object->value_count);
    struct value *gone = ARENA_ARRAY(arena, struct value, object->value_count);
    struct object left = *object;
    uint32_t gone_count = 0;
    for (uint32_t i = 0; i < write->count; i++) {
        if (write->changes[i].verb == ELEMENT_SET || write->changes[i].verb == ELEMENT_REMOVE) {
            (void)name_index_add(&replaced, write->changes[i].name);
        }
    }
    left.values = kept;
    left.value_count = 0;
    for (size_t index = 0; index < object->value_count; index++) {
        const struct value *value = &object->values[index];
        if (value_is_element_counter(value) &&
            (value_kind(value) != write->kind || name_index_find(&replaced, element_name(value)) < replaced.count)) {
            gone[gone_count++] = *value;
        } else {
            kept[left.value_count++] = *value;
        }
    }
    left.context = counter_reset(&object->context, gone, gone_count, arena);
    return left;
}

/* Its actor counts on in a new value; if it has expired, from what is counted no more. */
static enum fate fate_of_counter(const struct rewriting *rewriting, const struct value *value) {
    for (uint32_t i = 0; i < rewriting->fresh_count; i++) {
        if (rewriting->fresh[i].dot.actor == value->dot.actor) {
            return value_is_live_in(value, rewriting->hour, rewriting->now) ? FATE_GOES_ON : FATE_GONE;
        }
    }
    return is_left_over(rewriting, value) ? FATE_GONE : FATE_KEPT;
}

static bool is_replaced(const struct element_change *change, const struct value *value) {
    return change->verb != ELEMENT_ADD && (change->follows == NULL || context_contains(change->follows, value->dot));
}

static enum fate fate_of(const struct rewriting *rewriting, const struct value *value, const struct name_index *index) {
    const struct element_write *write = rewriting->write;
    if (write->replaces_all || MUTANT(FIELD_COVERS_ALL)) {
        return FATE_GONE;
    }
    if (value_kind(value) == write->kind) {
        uint32_t place = name_index_find(index, element_name(value));
        if (place < index->count && is_replaced(&write->changes[place], value)) {
            return MUTANT(FIELD_BESIDE_ITSELF) ? FATE_KEPT : FATE_GONE;
        }
        if (place < index->count && value_is_counter(value)) {
            return fate_of_counter(rewriting, value);
        }
    }
    return is_left_over(rewriting, value) ? FATE_GONE : FATE_KEPT;
}

static void part_values(struct rewriting *rewriting, const struct name_index *index) {
    const struct object *object = rewriting->object;
    uint32_t next = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        for (; next < rewriting->fresh_count && dot_compare(rewriting->fresh[next].dot, value->dot) < 0; next++) {
            rewriting->kept[rewriting->kept_count++] = rewriting->fresh[next];
        }
        enum fate fate = fate_of(rewriting, value, index);
        if (fate == FATE_GONE) {
            rewriting->gone[rewriting->gone_count++] = *value;
        } else if (fate == FATE_KEPT) {
            rewriting->kept[rewriting->kept_count++] = *value;
        }
    }
    for (; next < rewriting->fresh_count; next++) {
        rewriting->kept[rewriting->kept_count++] = rewriting->fresh[next];
    }
}

/* The register of the key's hour lay with elements that are gone: the others take it over. True: some did. */
static bool hand_on_hour(struct rewriting *rewriting) {
    struct object left = {.values = rewriting->kept, .value_count = rewriting->kept_count};
    const struct expiry *hour = &rewriting->hour;
    bool is_handed_on = false;
    bool is_there = object_hour(&left).stamp.value >= hour->stamp.value || MUTANT(FIELD_WITHOUT_HOUR);
    if (rewriting->write->replaces_all || is_there) {
        return false;
    }
    for (uint32_t i = 0; i < rewriting->kept_count; i++) {
        struct value in_time = value_in_time(&rewriting->kept[i], *hour);
        if (value_is_element(&in_time) && in_time.expiry.stamp.value == hour->stamp.value) {
            rewriting->kept[i].expiry = *hour;
            is_handed_on = true;
        }
    }
    return is_handed_on;
}

static void leave_tombstone(struct rewriting *rewriting) {
    add_fresh(rewriting, VALUE_TOMBSTONE, rewriting->write->changes[rewriting->write->count - 1].dot, (struct view){0});
    rewriting->fresh[0].expiry = (struct expiry){{0}, {0}};
    rewriting->kept[rewriting->kept_count++] = rewriting->fresh[0];
}

/* ---- the object ---- */

/* Whatever a client says that the write follows, be it known here or not. */
static struct context join_followed(const struct rewriting *rewriting, const struct context *context) {
    struct context joined = *context;
    for (uint32_t i = 0; i < rewriting->write->count; i++) {
        const struct context *follows = rewriting->write->changes[i].follows;
        joined = follows == NULL ? joined : context_join(&joined, follows, rewriting->arena);
    }
    return joined;
}

/* The write's own events. Of an actor that counts, its last one says that all before it are known: each took the place
 * of the one before. */
static struct context events_of(const struct rewriting *rewriting, const struct value *more, uint32_t more_count) {
    const struct element_write *write = rewriting->write;
    uint32_t most = write->count + rewriting->fresh_count + more_count;
    struct dot *vector = ARENA_ARRAY(rewriting->arena, struct dot, most);
    struct dot *detached = ARENA_ARRAY(rewriting->arena, struct dot, most);
    uint32_t vector_count = 0;
    uint32_t detached_count = 0;
    for (uint32_t i = 0; i < write->count; i++) {
        if (write->changes[i].verb != ELEMENT_ADD) {
            detached[detached_count++] = write->changes[i].dot;
        }
    }
    for (uint32_t i = 0; i < rewriting->fresh_count + more_count; i++) {
        const struct value *value = i < more_count ? &more[i] : &rewriting->fresh[i - more_count];
        if (value_is_counter(value)) {
            vector[vector_count++] = value->dot;
        } else {
            detached[detached_count++] = value->dot;
        }
    }
    return context_normalise(vector, vector_count, detached, detached_count, rewriting->stamp->time, rewriting->arena);
}

/* Whoever misses a removal must not count what it took from a sum that goes on. */
static struct context with_own_resets(const struct rewriting *rewriting, const struct context *context) {
    struct reset *resets = ARENA_ARRAY(rewriting->arena, struct reset, rewriting->fresh_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < rewriting->fresh_count; i++) {
        const struct reset *reset = context_reset_of(&rewriting->object->context, rewriting->fresh[i].dot.actor);
        if (reset != NULL && value_is_counter(&rewriting->fresh[i])) {
            resets[count++] = *reset;
        }
    }
    return context_reset(context, resets, count, rewriting->arena);
}

/* Of a key's own counter, which a string left, the last event says nothing of the actor's others: the whole object must
 * be sent then. */
static bool is_apart(const struct rewriting *rewriting) {
    bool is_apart = true;
    for (uint32_t i = 0; i < rewriting->gone_count; i++) {
        is_apart = is_apart && rewriting->gone[i].type != VALUE_COUNTER;
    }
    return is_apart;
}

static struct object write_alone(const struct rewriting *rewriting) {
    if (MUTANT(ALONE_FORGETS)) {
        return (struct object){.context = events_of(rewriting, NULL, 0),
                               .values = rewriting->fresh,
                               .value_count = rewriting->fresh_count,
                               .mark = rewriting->stamp->mark};
    }
    struct context context = events_of(rewriting, rewriting->gone, rewriting->gone_count);
    for (uint32_t i = 0; i < rewriting->gone_count; i++) {
        bool is_later = rewriting->gone[i].time.value > context.greatest.value;
        context.greatest = is_later ? rewriting->gone[i].time : context.greatest;
    }
    context = join_followed(rewriting, &context);
    struct context known = with_own_resets(rewriting, &context);
    return (struct object){
        .context = counter_reset(&known, rewriting->gone, rewriting->gone_count, rewriting->arena),
        .values = rewriting->fresh,
        .value_count = rewriting->fresh_count,
        .mark = rewriting->stamp->mark,
        .is_split = rewriting->object->is_split,
    };
}

struct object elements_write(const struct object *object, const struct stamp *stamp, struct element_write *write,
                             struct wall_time now, struct arena *arena, struct object *ret_alone) {
    ENSURE(write->count > 0 && write->range_count == 0 && !context_contains(&object->context, stamp->dot));
    size_t fresh_most = (size_t)ELEMENT_PART_COUNT * write->count + 1;
    struct rewriting rewriting = {
        .object = object,
        .stamp = stamp,
        .write = write,
        .now = now,
        .hour = object_hour(object),
        .arena = arena,
        .fresh = ARENA_ARRAY(arena, struct value, fresh_most),
        .gone = ARENA_ARRAY(arena, struct value, object->value_count),
        .kept = ARENA_ARRAY(arena, struct value, object->value_count + fresh_most),
    };
    struct name_index index = name_index_new(write->count, object->context.greatest.value, arena);
    for (uint32_t i = 0; i < write->count; i++) {
        uint32_t place = name_index_add(&index, write->changes[i].name);
        ENSURE(place == i);
    }
    make_fresh(&rewriting);
    part_values(&rewriting, &index);
    bool changes_others = hand_on_hour(&rewriting);
    if (rewriting.kept_count == 0) {
        leave_tombstone(&rewriting);
    }
    struct context events = events_of(&rewriting, NULL, 0);
    events = join_followed(&rewriting, &events);
    struct context context = counter_reset(&object->context, rewriting.gone, rewriting.gone_count, arena);
    bool lowers_mark = object_is_absent(object) || stamp->mark < object->mark;
    write->is_apart = !changes_others && is_apart(&rewriting);
    if (write->is_apart) {
        *ret_alone = write_alone(&rewriting);
        ret_alone->lifetime = object->lifetime;
    }
    return (struct object){
        .context = context_join(&context, &events, arena),
        .values = rewriting.kept,
        .value_count = rewriting.kept_count,
        .mark = lowers_mark ? stamp->mark : object->mark,
        .is_split = object->is_split,
        .floor = object->floor,
        .collection = object->collection,
        .lifetime = object->lifetime,
    };
}
