#include "store/packed_page.h"

#include "version/element.h"
#include "version/object_codec.h"

/* page  = u8 AS_IT_IS, record
 *       | u8 PACKED or LENDS, varint n, [u64 run, u64 actor], varint mark, u64 greatest, varint floor,
 *         varint vector, dot*, varint values, entry*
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
enum { ENTRY_BYTES_MOST = 2 + 11 * VARINT_BYTES_MOST /* without the rest of its position, and its body */ };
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
static uint8_t *store_step(uint8_t *to, uint64_t near_ms, uint64_t time) {
    uint64_t step = (time >> COUNT_BITS) - near_ms;
    return varint_store(varint_store(to, step << 1 ^ (0 - (step >> 63))), (uint16_t)time);
}

static inline uint64_t read_step(struct reader *reader, uint64_t near_ms) {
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
    cursor->object.floor.value = read_varint(reader);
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
        cursor_open(cursor, above, &(struct context){.vector_count = 0}, arena);
    }
}

static void cursor_next(struct cursor *cursor) {
    struct reader copy = cursor->reader; /* which stays in registers */
    struct reader *reader = &copy;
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
    cursor->reader.position = copy.position;
    cursor->reader.failed = copy.failed;
}

/* Puts its bytes together, all but the body; that is where it belongs. */
static uint8_t *begin_item(const struct entry *entry, struct arena *arena, struct view *ret_bytes) {
    bool is_at_head = (entry->flags & ENTRY_AT_HEAD) != 0;
    uint64_t number = htobe64(is_at_head ? NUMBER_ZERO - entry->distance : NUMBER_ZERO + entry->distance);
    size_t name_bytes = NUMBER_BYTES + entry->rest.size;
    uint8_t *bytes = arena_take(arena, VARINT_BYTES_MOST + name_bytes + entry->body.size);
    uint8_t *name = varint_store(bytes, name_bytes);
    memcpy(name, &number, NUMBER_BYTES);
    memcpy(name + NUMBER_BYTES, entry->rest.data, entry->rest.size);
    *ret_bytes = view_of(bytes, (size_t)(name - bytes) + name_bytes + entry->body.size);
    return name + name_bytes;
}

/* What is borrowed lies far from the cache: bodies are copied when all have been asked for. */
struct body {
    struct view from;
    uint8_t *to; /* NULL: it is all of the value's bytes, and stays where it is */
};

static void take_entry(const struct cursor *cursor, struct view above, struct arena *arena, struct value *ret_value,
                       struct body *ret_body) {
    const struct entry *entry = &cursor->entry;
    struct view body = entry->body;
    if ((entry->flags & ENTRY_BORROWED) != 0) {
        ENSURE(cursor->borrowed_at + body.size <= above.size);
        body.data = above.data + cursor->borrowed_at;
        __builtin_prefetch(body.data);
        __builtin_prefetch(body.data + body.size);
    }
    ret_value->dot = (struct dot){entry->dot.actor, entry->dot.n};
    ret_value->time.value = entry->time;
    ret_value->expiry = entry->expiry;
    ret_value->type = entry->type;
    ret_value->format = VALUE_FORMAT;
    ret_value->bytes = body;
    ret_body->from = body;
    ret_body->to = (entry->flags & ENTRY_UNNAMED) != 0 ? NULL : begin_item(entry, arena, &ret_value->bytes);
}

struct view page_unpack(struct buffer *room, struct view packed, const struct page_lender *lender,
                        struct arena *arena) {
    struct cursor cursor;
    struct cursor above;
    struct view record;
    if (packed_page_shows(packed, &record)) {
        return record;
    }
    fetch(packed);
    cursor_open_above(&above, packed_page_lends(packed), lender, arena);
    cursor_open(&cursor, packed, &above.object.context, arena);
    struct value *values = ARENA_ARRAY(arena, struct value, cursor.left);
    struct body *bodies = ARENA_ARRAY(arena, struct body, cursor.left);
    for (uint32_t i = 0; cursor.left > 0; i++) {
        cursor_next(&cursor);
        take_entry(&cursor, above.reader.bytes, arena, &values[i], &bodies[i]);
        cursor.object.value_count++;
    }
    for (uint32_t i = 0; i < cursor.object.value_count; i++) {
        if (bodies[i].to != NULL) {
            memcpy(bodies[i].to, bodies[i].from.data, bodies[i].from.size);
        }
    }
    /* Not right behind the pieces that an item is put together of: reading across them waits until they are stored. */
    for (uint32_t i = 0; i < cursor.object.value_count; i++) {
        values[i].hash = hash128(values[i].bytes);
    }
    ENSURE(reader_finished(&cursor.reader));
    cursor.object.values = values;
    buffer_clear(room);
    record_encode(room, &cursor.local, &cursor.object);
    return buffer_view(room);
}

/* ---- writing ---- */

static void take_apart(const struct value *value, const struct entry *before, struct entry *entry) {
    struct view name = value->type == VALUE_ITEM ? element_name(value) : (struct view){0};
    uint8_t flags = ENTRY_UNNAMED;
    entry->type = value->type;
    entry->dot = value->dot;
    entry->expiry = value->expiry;
    entry->distance = value->time.value;
    entry->time = value->time.value;
    entry->rest = before->rest;
    entry->body = value->bytes;
    if (name.size > NUMBER_BYTES) {
        size_t named_bytes = (size_t)(name.data + name.size - value->bytes.data);
        uint64_t number;
        memcpy(&number, name.data, NUMBER_BYTES);
        number = be64toh(number);
        flags = number < NUMBER_ZERO ? ENTRY_AT_HEAD : 0;
        entry->distance = number < NUMBER_ZERO ? NUMBER_ZERO - number : number - NUMBER_ZERO;
        entry->rest = view_slice(name, NUMBER_BYTES, name.size - NUMBER_BYTES);
        entry->body = view_slice(value->bytes, named_bytes, value->bytes.size - named_bytes);
    }
    bool expires_alike =
        value->expiry.at.ms == before->expiry.at.ms && value->expiry.stamp.value == before->expiry.stamp.value;
    flags |= dot_equal(value->dot, (struct dot){before->dot.actor, before->dot.n + 1}) ? 0 : ENTRY_OTHER_DOT;
    flags |= expires_alike ? 0 : ENTRY_OTHER_EXPIRY;
    flags |= view_equal(entry->rest, before->rest) ? 0 : ENTRY_OTHER_REST;
    flags |= entry->body.size == before->body.size ? 0 : ENTRY_OTHER_SIZE;
    entry->flags = flags;
}

static uint8_t *store_bytes(uint8_t *to, struct view bytes) {
    if (bytes.size > 0) {
        memcpy(to, bytes.data, bytes.size);
    }
    return to + bytes.size;
}

/* All but its body. Returns one past the last byte written. */
static uint8_t *store_entry(uint8_t *to, const struct entry *entry, const struct entry *before, uint32_t place) {
    const uint8_t flags = entry->flags;
    *to++ = flags;
    if ((flags & ENTRY_OTHER_DOT) != 0) {
        to = varint_store(varint_store(to, place), entry->dot.n);
    }
    if ((flags & ENTRY_UNNAMED) != 0) {
        *to++ = (uint8_t)entry->type;
    }
    if ((flags & ENTRY_OTHER_EXPIRY) != 0) {
        to = varint_store(varint_store(to, entry->expiry.at.ms), entry->expiry.stamp.value);
    }
    if ((flags & ENTRY_OTHER_REST) != 0) {
        to = store_bytes(varint_store(to, entry->rest.size), entry->rest);
    }
    if ((flags & ENTRY_OTHER_SIZE) != 0) {
        to = varint_store(to, entry->body.size);
    }
    to = store_step(to, before->distance >> COUNT_BITS, entry->distance);
    return store_step(to, (entry->distance >> COUNT_BITS) + lag_ms(before), entry->time);
}

/* What tells where the page above has an entry: the page as it was packed before, which was just read and has few; or,
 * if there is none, that page itself. */
struct loans {
    struct cursor cursor;
    struct view above;
    const struct context *context; /* of the page above */
    bool is_by_before;
};

/* Pages are sorted by dot, so the cursor only moves on. 0: it is not there. */
static size_t loan_of(struct loans *loans, const struct entry *entry) {
    struct cursor *cursor = &loans->cursor;
    while (cursor->left > 0 && dot_compare(cursor->entry.dot, entry->dot) < 0) {
        cursor_next(cursor);
    }
    if (!dot_equal(cursor->entry.dot, entry->dot) ||
        (loans->is_by_before && (cursor->entry.flags & ENTRY_BORROWED) == 0)) {
        return 0;
    }
    size_t at = loans->is_by_before ? cursor->borrowed_at : (size_t)(cursor->entry.body.data - loans->above.data);
    return view_equal(view_slice(loans->above, at, cursor->entry.body.size), entry->body) ? at : 0;
}

static void write_entries(struct buffer *packed, const struct object *object, struct loans *loans) {
    struct entry entries[2] = {entry_before_all(&object->context)}; /* one and the one before, in turns */
    uint32_t place = 0;
    bool may_borrow = false; /* of this actor */
    write_varint(packed, object->value_count);
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        const struct entry *before = &entries[i % 2];
        struct entry *entry = &entries[1 - i % 2];
        take_apart(value, before, entry);
        while (object->context.vector[place].actor != value->dot.actor) {
            place++;
        }
        if (may_borrow || i == 0 || value->dot.actor != before->dot.actor) {
            may_borrow = context_contains(loans->context, value->dot);
        }
        size_t borrowed_at = may_borrow ? loan_of(loans, entry) : 0;
        entry->flags |= borrowed_at != 0 ? ENTRY_BORROWED : 0;
        uint8_t *first = buffer_reserve(packed, ENTRY_BYTES_MOST + value->bytes.size);
        uint8_t *to = store_entry(first, entry, before, place);
        to = borrowed_at != 0 ? varint_store(to, borrowed_at) : store_bytes(to, entry->body);
        buffer_commit(packed, (size_t)(to - first));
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

void page_pack(struct buffer *packed, struct view bytes, struct view before, const struct page_lender *lender,
               struct arena *arena) {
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
    write_varint(packed, object.floor.value);
    write_vector(packed, &object.context, &above.object.context);
    struct loans loans = {.cursor = above, .above = above.reader.bytes, .context = &above.object.context};
    loans.is_by_before = loans.above.size > 0 && before.size > 0 && before.data[0] == FORM_PACKED;
    if (loans.is_by_before) {
        cursor_open(&loans.cursor, before, loans.context, arena);
    } else {
        fetch(loans.above);
    }
    write_entries(packed, &object, &loans);
}
