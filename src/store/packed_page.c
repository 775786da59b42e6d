#include "store/packed_page.h"

#include "version/element.h"
#include "version/object_codec.h"

/* page  = u8 AS_IT_IS, record
 *       | u8 PACKED or LENDS, varint n, [u64 run, u64 actor], varint mark, u64 greatest, varint vector, dot*,
 *         varint values, entry*
 * dot   = varint 0, u64 actor, varint n | varint 1 + its place in the vector of the page above
 * entry = u8 flags, [varint actor's place, varint n], [u8 type], [varint expiry, varint stamp], [sized rest],
 *         [varint size], step to the distance, step to the time, body or varint where it lies in the page above
 *
 * A position begins with a number that is about the time of its push, negative at the head of the list. */
enum form { FORM_AS_IT_IS, FORM_PACKED, FORM_LENDS };

enum {
    ENTRY_OTHER_DOT = 1 << 0, /* than the next of the actor before */
    ENTRY_OTHER_EXPIRY = 1 << 1,
    ENTRY_OTHER_REST = 1 << 2,
    ENTRY_OTHER_SIZE = 1 << 3,
    ENTRY_AT_HEAD = 1 << 4,
    ENTRY_UNNAMED = 1 << 5, /* a tombstone, say: its body is all of its bytes */
    ENTRY_BORROWED = 1 << 6,
};

enum { NUMBER_BYTES = 8, COUNT_BITS = 16 /* of a time, below its milliseconds */ };
enum { LINE_BYTES = 64, FETCHED_BYTES_MOST = 4096 };

#define NUMBER_ZERO (UINT64_C(1) << 63)

/* A value, taken apart. */
struct entry {
    uint8_t flags;
    enum value_type type;
    struct dot dot;
    struct expiry expiry;
    uint64_t distance; /* of the position's number, from zero */
    uint64_t time;
    struct view rest; /* of the position */
    struct view body;
};

bool packed_page_shows(struct view packed, struct view *ret_record) {
    if (packed.data[0] == FORM_AS_IT_IS) {
        *ret_record = view_slice(packed, 1, packed.size - 1);
    }
    return packed.data[0] == FORM_AS_IT_IS;
}

bool packed_page_lends(struct view packed) {
    return packed.size > 0 && packed.data[0] == FORM_LENDS;
}

/* What the first entry is told by. */
static struct entry entry_before_all(const struct context *context) {
    return (struct entry){.distance = context->greatest.value, .time = context->greatest.value};
}

/* Milliseconds from a time that is near, with the sign in the lowest bit; then the count within the millisecond. */
static void write_step(struct buffer *packed, uint64_t near_ms, uint64_t time) {
    uint64_t step = (time >> COUNT_BITS) - near_ms;
    write_varint(packed, step << 1 ^ (0 - (step >> 63)));
    write_varint(packed, (uint16_t)time);
}

static uint64_t read_step(struct reader *reader, uint64_t near_ms) {
    uint64_t step = read_varint(reader);
    return (near_ms + (step >> 1 ^ (0 - (step & 1)))) << COUNT_BITS | read_varint(reader);
}

/* How much later than its position says it was stamped: much the same for all items. */
static uint64_t lag_ms(const struct entry *entry) {
    return (entry->time >> COUNT_BITS) - (entry->distance >> COUNT_BITS);
}

/* ---- reading ---- */

struct cursor {
    struct reader reader;
    struct local_actor local;
    struct object object; /* without values */
    uint32_t left;
    struct entry entry;
    size_t borrowed_at; /* of an entry that is; its body has a size alone */
};

static void read_vector(struct reader *reader, struct context *context, const struct context *above,
                        struct arena *arena) {
    context->vector_count = (uint32_t)read_varint(reader);
    struct dot *vector = ARENA_ARRAY(arena, struct dot, context->vector_count);
    for (uint32_t i = 0; i < context->vector_count; i++) {
        uint64_t place = read_varint(reader);
        ENSURE(place <= above->vector_count);
        vector[i].actor = place > 0 ? above->vector[place - 1].actor : read_u64(reader);
        vector[i].n = place > 0 ? above->vector[place - 1].n : read_varint(reader);
    }
    context->vector = vector;
}

static void cursor_open(struct cursor *cursor, struct view packed, const struct context *above, struct arena *arena) {
    struct reader *reader = &cursor->reader;
    *cursor = (struct cursor){.reader = reader_of(packed)};
    cursor->object.is_split = read_u8(reader) == FORM_LENDS;
    cursor->local.n = read_varint(reader);
    if (cursor->local.n > 0) {
        cursor->local.run = read_u64(reader);
        cursor->local.actor = read_u64(reader);
    }
    cursor->object.mark = read_varint(reader);
    cursor->object.context.greatest.value = read_u64(reader);
    read_vector(reader, &cursor->object.context, above, arena);
    cursor->left = (uint32_t)read_varint(reader);
    cursor->entry = entry_before_all(&cursor->object.context);
}

/* Each entry tells where the next one is: reading would wait for one line of the cache after the other. */
static void fetch(struct view packed) {
    for (size_t at = 0; at < packed.size && at < FETCHED_BYTES_MOST; at += LINE_BYTES) {
        __builtin_prefetch(packed.data + at);
    }
}

/* On nothing, where there is nothing to borrow. */
static void cursor_open_above(struct cursor *cursor, bool is_split, const struct page_lender *lender,
                              struct arena *arena) {
    struct view above = is_split ? (struct view){0} : lender->find(lender->self);
    *cursor = (struct cursor){.left = 0};
    if (packed_page_lends(above)) {
        fetch(above);
        cursor_open(cursor, above, &(struct context){.vector_count = 0}, arena);
    }
}

static void cursor_next(struct cursor *cursor) {
    struct reader *reader = &cursor->reader;
    struct entry *entry = &cursor->entry;
    uint64_t lag = lag_ms(entry);
    uint8_t flags = read_u8(reader);
    cursor->left--;
    entry->flags = flags;
    entry->dot.n++;
    if ((flags & ENTRY_OTHER_DOT) != 0) {
        entry->dot.actor = cursor->object.context.vector[read_varint(reader)].actor;
        entry->dot.n = read_varint(reader);
    }
    entry->type = (flags & ENTRY_UNNAMED) != 0 ? (enum value_type)read_u8(reader) : VALUE_ITEM;
    if ((flags & ENTRY_OTHER_EXPIRY) != 0) {
        entry->expiry.at.ms = read_varint(reader);
        entry->expiry.stamp.value = read_varint(reader);
    }
    entry->rest = (flags & ENTRY_OTHER_REST) != 0 ? read_sized(reader) : entry->rest;
    entry->body.size = (flags & ENTRY_OTHER_SIZE) != 0 ? read_varint(reader) : entry->body.size;
    entry->distance = read_step(reader, entry->distance >> COUNT_BITS);
    entry->time = read_step(reader, (entry->distance >> COUNT_BITS) + lag);
    if ((flags & ENTRY_BORROWED) != 0) {
        cursor->borrowed_at = read_varint(reader);
    } else {
        entry->body.data = read_take(reader, entry->body.size);
    }
}

static struct view item_bytes(const struct entry *entry, struct arena *arena) {
    bool is_at_head = (entry->flags & ENTRY_AT_HEAD) != 0;
    uint64_t number = htobe64(is_at_head ? NUMBER_ZERO - entry->distance : NUMBER_ZERO + entry->distance);
    size_t name_bytes = NUMBER_BYTES + entry->rest.size;
    uint8_t *bytes = arena_take(arena, VARINT_BYTES_MOST + name_bytes + entry->body.size);
    uint8_t *name = varint_store(bytes, name_bytes);
    memcpy(name, &number, NUMBER_BYTES);
    memcpy(name + NUMBER_BYTES, entry->rest.data, entry->rest.size);
    memcpy(name + name_bytes, entry->body.data, entry->body.size);
    return view_of(bytes, (size_t)(name - bytes) + name_bytes + entry->body.size);
}

struct view page_unpack(struct buffer *room, struct view packed, const struct page_lender *lender,
                        struct arena *arena) {
    struct cursor cursor;
    struct cursor above;
    struct entry *entry = &cursor.entry;
    struct view record;
    if (packed_page_shows(packed, &record)) {
        return record;
    }
    fetch(packed);
    cursor_open_above(&above, packed_page_lends(packed), lender, arena);
    cursor_open(&cursor, packed, &above.object.context, arena);
    struct value *values = ARENA_ARRAY(arena, struct value, cursor.left);
    while (cursor.left > 0) {
        cursor_next(&cursor);
        if ((entry->flags & ENTRY_BORROWED) != 0) {
            ENSURE(cursor.borrowed_at + entry->body.size <= above.reader.bytes.size);
            entry->body.data = above.reader.bytes.data + cursor.borrowed_at;
        }
        struct view bytes = (entry->flags & ENTRY_UNNAMED) != 0 ? entry->body : item_bytes(entry, arena);
        values[cursor.object.value_count++] = (struct value){
            .dot = entry->dot,
            .time = {entry->time},
            .expiry = entry->expiry,
            .type = entry->type,
            .format = VALUE_FORMAT,
            .hash = hash128(bytes),
            .bytes = bytes,
        };
    }
    ENSURE(reader_finished(&cursor.reader));
    cursor.object.values = values;
    buffer_clear(room);
    record_encode(room, &cursor.local, &cursor.object);
    return buffer_view(room);
}

/* ---- writing ---- */

static struct entry entry_of(const struct value *value, const struct entry *before) {
    struct entry entry = {
        .flags = ENTRY_UNNAMED,
        .type = value->type,
        .dot = value->dot,
        .expiry = value->expiry,
        .distance = value->time.value,
        .time = value->time.value,
        .rest = before->rest,
        .body = value->bytes,
    };
    struct view name = value->type == VALUE_ITEM ? element_name(value) : (struct view){0};
    if (name.size > NUMBER_BYTES) {
        uint64_t number;
        memcpy(&number, name.data, NUMBER_BYTES);
        number = be64toh(number);
        entry.flags = number < NUMBER_ZERO ? ENTRY_AT_HEAD : 0;
        entry.distance = number < NUMBER_ZERO ? NUMBER_ZERO - number : number - NUMBER_ZERO;
        entry.rest = view_slice(name, NUMBER_BYTES, name.size - NUMBER_BYTES);
        entry.body = element_bytes(value);
    }
    bool expires_alike =
        entry.expiry.at.ms == before->expiry.at.ms && entry.expiry.stamp.value == before->expiry.stamp.value;
    entry.flags |= dot_equal(entry.dot, (struct dot){before->dot.actor, before->dot.n + 1}) ? 0 : ENTRY_OTHER_DOT;
    entry.flags |= expires_alike ? 0 : ENTRY_OTHER_EXPIRY;
    entry.flags |= view_equal(entry.rest, before->rest) ? 0 : ENTRY_OTHER_REST;
    entry.flags |= entry.body.size == before->body.size ? 0 : ENTRY_OTHER_SIZE;
    return entry;
}

/* All but its body. */
static void write_entry(struct buffer *packed, const struct entry *entry, const struct entry *before, uint32_t place) {
    write_u8(packed, entry->flags);
    if ((entry->flags & ENTRY_OTHER_DOT) != 0) {
        write_varint(packed, place);
        write_varint(packed, entry->dot.n);
    }
    if ((entry->flags & ENTRY_UNNAMED) != 0) {
        write_u8(packed, (uint8_t)entry->type);
    }
    if ((entry->flags & ENTRY_OTHER_EXPIRY) != 0) {
        write_varint(packed, entry->expiry.at.ms);
        write_varint(packed, entry->expiry.stamp.value);
    }
    if ((entry->flags & ENTRY_OTHER_REST) != 0) {
        write_sized(packed, entry->rest);
    }
    if ((entry->flags & ENTRY_OTHER_SIZE) != 0) {
        write_varint(packed, entry->body.size);
    }
    write_step(packed, before->distance >> COUNT_BITS, entry->distance);
    write_step(packed, (entry->distance >> COUNT_BITS) + lag_ms(before), entry->time);
}

/* Both pages are sorted by dot, so the cursor only moves on. */
static bool cursor_finds(struct cursor *cursor, const struct entry *entry) {
    if (!context_contains(&cursor->object.context, entry->dot)) {
        return false;
    }
    while (cursor->left > 0 && dot_compare(cursor->entry.dot, entry->dot) < 0) {
        cursor_next(cursor);
    }
    return dot_equal(cursor->entry.dot, entry->dot) && view_equal(cursor->entry.body, entry->body);
}

static void write_entries(struct buffer *packed, const struct object *object, struct cursor *above) {
    struct entry before = entry_before_all(&object->context);
    uint32_t place = 0;
    write_varint(packed, object->value_count);
    for (uint32_t i = 0; i < object->value_count; i++) {
        struct entry entry = entry_of(&object->values[i], &before);
        while (object->context.vector[place].actor != entry.dot.actor) {
            place++;
        }
        entry.flags |= cursor_finds(above, &entry) ? ENTRY_BORROWED : 0;
        write_entry(packed, &entry, &before, place);
        if ((entry.flags & ENTRY_BORROWED) != 0) {
            write_varint(packed, (uint64_t)(above->entry.body.data - above->reader.bytes.data));
        } else {
            write_bytes(packed, entry.body);
        }
        before = entry;
    }
}

static void write_vector(struct buffer *packed, const struct context *context, const struct context *above) {
    uint32_t place = 0;
    write_varint(packed, context->vector_count);
    for (uint32_t i = 0; i < context->vector_count; i++) {
        struct dot dot = context->vector[i];
        while (place < above->vector_count && above->vector[place].actor < dot.actor) {
            place++;
        }
        bool is_above = place < above->vector_count && dot_equal(above->vector[place], dot);
        write_varint(packed, is_above ? place + 1 : 0);
        if (!is_above) {
            write_u64(packed, dot.actor);
            write_varint(packed, dot.n);
        }
    }
}

/* Items, and nothing that the packed form has no place for. */
static bool decode_usual(struct view bytes, struct arena *arena, struct record *record, struct object *object) {
    return record_decode(bytes, record) && (record->local.run == 0 || record->local.n > 0) &&
           object_bytes_kind(record->object_bytes, arena) == VALUE_ITEM &&
           object_decode(record->object_bytes, arena, object) && object->context.detached_count == 0 &&
           object->context.reset_count == 0 && object_is_whole(object);
}

void page_pack(struct buffer *packed, struct view bytes, const struct page_lender *lender, struct arena *arena) {
    struct record record;
    struct object object;
    struct cursor above;
    if (!decode_usual(bytes, arena, &record, &object)) {
        write_u8(packed, FORM_AS_IT_IS);
        write_bytes(packed, bytes);
        return;
    }
    cursor_open_above(&above, object.is_split, lender, arena);
    write_u8(packed, object.is_split ? FORM_LENDS : FORM_PACKED);
    write_varint(packed, record.local.n);
    if (record.local.n > 0) {
        write_u64(packed, record.local.run);
        write_u64(packed, record.local.actor);
    }
    write_varint(packed, object.mark);
    write_u64(packed, object.context.greatest.value);
    write_vector(packed, &object.context, &above.object.context);
    write_entries(packed, &object, &above);
}
