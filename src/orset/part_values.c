#include "orset/part_values.h"

#include "base/sort.h"
#include "orset/client_context.h"
#include "orset/part.h"
#include "orset/read.h"
#include "version/element.h"

/* Counters have too many actors for one context, so migration/elements.h converts them separately. */
static bool is_tree_value(const struct value *value) {
    return value_is_element(value) && !value_is_counter(value);
}

struct object object_without_tree_values(const struct object *object, struct arena *arena) {
    struct value *values = ARENA_ARRAY(arena, struct value, object->value_count);
    struct object rest = *object;
    rest.values = values;
    rest.value_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (!is_tree_value(&object->values[i])) {
            values[rest.value_count++] = object->values[i];
        }
    }
    return rest;
}

/* ---- values to cells ---- */

static int compare_entries(const void *a, const void *b) {
    return view_compare(((const struct piece_entry *)a)->key, ((const struct piece_entry *)b)->key);
}

/* Values do not say when they were born, only whether the object's expiry time applies to them. */
struct version version_of_value(const struct value *value, struct expiry ttl) {
    struct wall_time born = hybrid_time_wall(value->time);
    bool expires = value_expiry(value, ttl).at.ms != 0;
    return (struct version){
        .dot = value->dot,
        .time = value->time,
        .born = {expires && born.ms >= ttl.at.ms && ttl.at.ms != 0 ? ttl.at.ms - 1 : born.ms},
        .role = VERSION_VALUE,
        .bytes = element_bytes(value),
    };
}

static struct piece_entry entry_of_value(const struct value *value, struct expiry ttl, struct arena *arena) {
    struct version *version = ARENA_ARRAY(arena, struct version, 1);
    *version = version_of_value(value, ttl);
    return (struct piece_entry){element_key(value->type, element_name(value), arena), {version, 1}};
}

/* A value whose own expiry time had passed before the latest one was set stays expired. */
static bool is_converted(const struct value *value, struct expiry hour) {
    uint64_t expires_ms = value_expiry(value, hour).at.ms;
    return is_tree_value(value) && (expires_ms == 0 || expires_ms == hour.at.ms) && value->dot.n < DOT_NUMBER_MAX;
}

/* A replica that has missed the TTL takes each value's timestamp for its birth, and a fast clock can have put that
 * after the deadline. The cutoff covers such values too, but none that the TTL spares. */
static struct wall_time cutoff_of_values(const struct object *object, struct expiry ttl) {
    uint64_t cutoff_ms = ttl.at.ms;
    uint64_t spared_ms = UINT64_MAX;
    for (uint32_t i = 0; ttl.at.ms != 0 && i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        const uint64_t written_ms = hybrid_time_wall(value->time).ms;
        if (!is_converted(value, ttl) || written_ms < ttl.at.ms) {
            continue;
        }
        if (value_expiry(value, ttl).at.ms == 0) {
            spared_ms = written_ms < spared_ms ? written_ms : spared_ms;
        } else if (value->time.value <= ttl.stamp.value && written_ms >= cutoff_ms) {
            cutoff_ms = written_ms + 1;
        }
    }
    return (struct wall_time){cutoff_ms < spared_ms ? cutoff_ms : spared_ms};
}

static struct piece piece_of_values(const struct object *object, struct registers *registers, struct arena *arena) {
    struct piece_entry *entries = ARENA_ARRAY(arena, struct piece_entry, object->value_count);
    struct expiry hour = object_hour(object);
    size_t count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (is_converted(value, hour)) {
            const struct registers added = {.added = value->time, .added_kind = value->type};
            *registers = registers_merge(registers, &added, arena);
            entries[count++] = entry_of_value(value, hour, arena);
        }
    }
    if (hour.stamp.value != 0) {
        registers->ttl = (struct ttl){hour.stamp, hour.at, cutoff_of_values(object, hour)};
    } else if (object_latest(object) != NULL) {
        /* A DEL or SET has ended the TTL, which a replica that missed it still has. */
        registers->ttl = (struct ttl){.stamp = object_latest(object)->time};
    }
    entries = sort_stable(entries, count, sizeof(*entries), compare_entries, arena);
    struct piece piece = {.range = ALL_KEYS, .form = PIECE_CELLS, .entries = entries};
    for (size_t i = 0; i < count; i++) {
        struct piece_entry *last = piece.count > 0 ? &entries[piece.count - 1] : NULL;
        if (last != NULL && view_equal(last->key, entries[i].key)) {
            last->cell = cell_with(last->cell, entries[i].cell.versions, arena);
        } else {
            entries[piece.count++] = entries[i];
        }
    }
    return piece;
}

/* An actor of a string's counter writes other values too. One whose counter was removed cannot be told from that. */
static bool is_actor_of_element_counter(const struct object *object, struct dot_run run) {
    const struct value *latest = object_find(object, (struct dot){run.actor, run.last});
    return latest != NULL && value_is_element_counter(latest);
}

/* The actors of counters are left out. There can be thousands, and none of them has written a version. */
static struct dot_set context_of_tree_values(const struct object *object, struct arena *arena) {
    struct dot_set all = dot_set_of_context(&object->context, arena);
    struct dot_run *runs = ARENA_ARRAY(arena, struct dot_run, all.count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < all.count; i++) {
        if (!is_actor_of_element_counter(object, all.runs[i])) {
            runs[count++] = all.runs[i];
        }
    }
    return (struct dot_set){runs, count};
}

struct update update_of_values(const struct object *object, struct arena *arena) {
    struct update update = {.state = {.context = context_of_tree_values(object, arena)}};
    struct registers *registers = &update.state.registers;
    registers->greatest = object_greatest_time(object);
    update_add_piece(&update, piece_of_values(object, registers, arena), arena);
    return update;
}

void update_claim_deletion(struct update *update, const struct object *object, struct arena *arena) {
    struct registers *registers = &update->state.registers;
    ENSURE(object->collection == NULL);
    if (registers->ttl.stamp.value == 0 || object_hour(object).stamp.value != 0) {
        return;
    }
    const struct value *deletion = object_latest(object);
    const struct ttl_claim claim = {.actor = deletion->dot.actor,
                                    .stamp = deletion->time,
                                    .kind = TTL_DELETED,
                                    .began = hybrid_time_wall(deletion->time),
                                    .own = {registers->ttl, deletion->time}};
    registers->claims = ttl_claims_with(registers->claims, &claim, arena);
    registers->ttl = (struct ttl){0};
}

/* ---- cells to values ---- */

/* A value takes about this much memory besides its bytes, in all the forms that it goes through. */
enum { VALUE_OVERHEAD_BYTES = 256, EXPANDED_AT_ONCE = 1024 };

static int compare_dots(const void *a, const void *b) {
    return dot_compare(((const struct value *)a)->dot, ((const struct value *)b)->dot);
}

static struct value value_of_element(const struct named_element *element, enum value_type kind, struct expiry expiry,
                                     struct arena *arena) {
    size_t capacity = VARINT_BYTES_MOST + element->name.size + element->shown.bytes.size;
    struct buffer bytes = {.data = arena_take(arena, capacity), .capacity = capacity};
    write_sized(&bytes, element->name);
    write_bytes(&bytes, element->shown.bytes);
    return (struct value){
        .dot = element->shown.dot,
        .time = element->shown.time,
        .expiry = expiry,
        .type = kind,
        .format = VALUE_FORMAT,
        .hash = hash128(buffer_view(&bytes)),
        .bytes = buffer_view(&bytes),
    };
}

/* The values get new dots, in the order of their own, so that the context is one entry. */
static struct object object_of_values(struct value *values, uint32_t count, struct hybrid_time greatest,
                                      struct arena *arena) {
    struct dot *last = ARENA_ARRAY(arena, struct dot, 1);
    *last = (struct dot){1, count};
    values = sort_stable(values, count, sizeof(*values), compare_dots, arena);
    for (uint32_t i = 0; i < count; i++) {
        values[i].dot = (struct dot){1, i + 1};
    }
    const struct object object = {
        .context = {.vector = last, .vector_count = 1, .greatest = greatest}, .values = values, .value_count = count};
    return count > 0 ? object : object_empty();
}

/* Returns NULL if they would take more than `bytes_max`. */
static struct value *read_values(struct orset *set, struct wall_time now, size_t bytes_max, uint32_t *ret_count) {
    const struct registers *registers = &set->header.state.registers;
    enum value_type kind = orset_header_kind(&set->header);
    uint64_t total = orset_live_count(set);
    if (total > bytes_max / VALUE_OVERHEAD_BYTES) {
        return NULL;
    }
    struct wall_time expires_at = orset_expires_at(set, now);
    struct expiry expiry = {expires_at,
                            expires_at.ms != 0 ? registers_ttl(registers).next.ttl.stamp : (struct hybrid_time){0}};
    struct value *values = ARENA_ARRAY(set->arena, struct value, total + 1);
    struct named_element *elements = ARENA_ARRAY(set->arena, struct named_element, EXPANDED_AT_ONCE);
    size_t bytes = total * VALUE_OVERHEAD_BYTES;
    uint32_t count = 0;
    for (uint64_t rank = 0; rank < total && bytes <= bytes_max; rank += EXPANDED_AT_ONCE) {
        uint64_t read = orset_read(set, kind, ORDER_OF_LIVE, rank, EXPANDED_AT_ONCE, elements);
        for (uint64_t i = 0; i < read && bytes <= bytes_max; i++) {
            values[count] = value_of_element(&elements[i], kind, expiry, set->arena);
            bytes += 3 * values[count++].bytes.size;
        }
    }
    *ret_count = count;
    return bytes <= bytes_max ? values : NULL;
}

bool part_expand(struct orset *set, struct wall_time now, size_t bytes_max, struct object *ret_object) {
    uint32_t count;
    struct value *values = read_values(set, now, bytes_max, &count);
    if (values != NULL) {
        *ret_object = object_of_values(values, count, set->header.state.registers.greatest, set->arena);
    }
    return values != NULL;
}
