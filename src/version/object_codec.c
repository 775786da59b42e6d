#include "version/object_codec.h"

#include "base/ensure.h"
#include "base/limits.h"
#include "version/bit_history.h"
#include "version/counter.h"
#include "version/element.h"

/* object  = u8 format, varint mark, context, [lifetime], varint values, [u64 floor], value*
 * lifetime = varint (greatest - born), varint (greatest - after)    if the format has HAS_LIFETIME; both wrap around
 * context = u64 greatest, varint vector, varint detached, dot*, dot*, [varint resets, reset*]
 * dot     = u64 actor, varint n
 * reset   = varint place, varint behind, u64 sum, [varint fraction]
 * value   = varint place, [varint behind], varint older, u8 type, u8 format, [varint expiry, varint stamp],
 *           digest hash, varint bytes, byte*
 * part    = u64 fingerprint, private, u32 size of private          follows the values in format 2
 * private = u8 form, u8 flags, u8 kind, varint (greatest - added), varint (greatest - oldest), varint expires at,
 *           varint generation, [varint first field expiry, varint (last - first)], byte*
 * record  = u8 format, u8 coordinated, [u64 run, u64 actor, varint n], object
 *
 * A value's dot is written as its place in the context, which must contain it: an entry of the vector and how far
 * behind that entry's n it is, or, counting on, a detached dot. Its time is written as how much older than the greatest
 * it is. For the usual object, one value that is the last event, all three are zero. Resets follow where the count of
 * the vector has a high bit set; a reset's dot is written like a value's. The next bit is set if any reset has a
 * fraction, and then each is written with one. A high bit of the count of values says that the object is split, the
 * next that it has a floor: builds that know nothing of pages, or of floors, refuse such a count. */
enum {
    OBJECT_FORMAT = 1,
    OBJECT_WITH_COLLECTION_FORMAT = 2,
    HAS_LIFETIME = 0x80, /* beside either format */
    RECORD_FORMAT = 1,
    RESETS_FOLLOW = 1 << 20, /* beside the count of the vector */
    RESETS_HAVE_FRACTIONS = 1 << 21,
    RESET_BYTES_LEAST = 9,
    RESET_BYTES_MOST = 3 * VARINT_BYTES_MOST + 8,
    TYPE_EXPIRES = 0x80, /* beside the type: an expiry register follows */
    DOT_BYTES_LEAST = 9,
    DOT_BYTES_MOST = 8 + VARINT_BYTES_MOST,
    VALUE_BYTES_LEAST = 21,
    VALUE_BYTES_MOST = 6 * VARINT_BYTES_MOST + 18, /* without its bytes */
    CONTEXT_HEAD_BYTES_MOST = 8 + 3 * VARINT_BYTES_MOST,
};

#define OBJECT_IS_SPLIT  (UINT64_C(1) << 40) /* beside the count of values */
#define OBJECT_HAS_FLOOR (UINT64_C(1) << 41)

static_assert((int)LIMIT_CONTEXT_ENTRIES < (int)RESETS_FOLLOW, "the bit stands beside any count");

bool context_fits(const struct context *context) {
    return context->vector_count <= LIMIT_CONTEXT_ENTRIES && context->detached_count <= LIMIT_CONTEXT_ENTRIES;
}

size_t context_encoded_most(const struct context *context) {
    return CONTEXT_HEAD_BYTES_MOST + ((size_t)context->vector_count + context->detached_count) * DOT_BYTES_MOST +
           (size_t)context->reset_count * RESET_BYTES_MOST;
}

static void write_dots(struct buffer *buffer, const struct dot *dots, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        write_u64(buffer, dots[i].actor);
        write_varint(buffer, dots[i].n);
    }
}

/* `to` has room for two varints. Returns one past the last byte written. */
static inline uint8_t *store_dot_of_context(uint8_t *to, const struct context *context, struct dot dot) {
    for (uint32_t i = 0; i < context->vector_count && context->vector[i].actor <= dot.actor; i++) {
        if (context->vector[i].actor == dot.actor && context->vector[i].n >= dot.n) {
            return varint_store(varint_store(to, i), context->vector[i].n - dot.n);
        }
    }
    uint32_t place = 0;
    while (place < context->detached_count && !dot_equal(context->detached[place], dot)) {
        place++;
    }
    ENSURE(place < context->detached_count);
    return varint_store(to, (uint64_t)context->vector_count + place);
}

static inline struct dot read_dot_of_context(struct reader *reader, const struct context *context) {
    uint64_t place = read_varint(reader);
    if (place < context->vector_count) {
        struct dot entry = context->vector[place];
        uint64_t behind = read_varint(reader);
        if (behind < entry.n) {
            return (struct dot){entry.actor, entry.n - behind};
        }
    } else if (place - context->vector_count < context->detached_count) {
        return context->detached[place - context->vector_count];
    }
    reader->failed = true;
    return (struct dot){0, 0};
}

static uint32_t reset_flags(const struct context *context) {
    uint32_t flags = 0;
    for (uint32_t i = 0; i < context->reset_count; i++) {
        flags |= RESETS_FOLLOW | (context->resets[i].sum.parts != 0 ? RESETS_HAVE_FRACTIONS : 0);
    }
    return flags;
}

void context_encode(struct buffer *buffer, const struct context *context) {
    const uint32_t flags = reset_flags(context);
    write_u64(buffer, context->greatest.value);
    write_varint(buffer, context->vector_count | flags);
    write_varint(buffer, context->detached_count);
    write_dots(buffer, context->vector, context->vector_count);
    write_dots(buffer, context->detached, context->detached_count);
    if (context->reset_count > 0) {
        write_varint(buffer, context->reset_count);
    }
    for (uint32_t i = 0; i < context->reset_count; i++) {
        uint8_t *to = buffer_reserve(buffer, RESET_BYTES_MOST);
        buffer->end += (size_t)(store_dot_of_context(to, context, context->resets[i].dot) - to);
        write_u64(buffer, (uint64_t)context->resets[i].sum.whole);
        if ((flags & RESETS_HAVE_FRACTIONS) != 0) {
            write_varint(buffer, (uint64_t)context->resets[i].sum.parts);
        }
    }
}

/* Memory follows bytes that have arrived: each dot takes DOT_BYTES_LEAST of them. */
static const struct dot *read_dots(struct reader *reader, uint64_t count, struct arena *arena) {
    if (count == 0 || reader->failed) {
        return NULL;
    }
    struct dot *dots = ARENA_ARRAY(arena, struct dot, (size_t)count);
    for (uint64_t i = 0; i < count; i++) {
        dots[i].actor = read_u64(reader);
        dots[i].n = read_varint(reader);
    }
    return dots;
}

/* None is no way to write them. */
static void read_resets(struct reader *reader, uint64_t flags, struct arena *arena, struct context *context) {
    uint64_t count = read_varint(reader);
    if (count == 0 || count > context->vector_count + context->detached_count ||
        count > reader_left(reader) / RESET_BYTES_LEAST) {
        reader->failed = true;
        return;
    }
    struct reset *resets = ARENA_ARRAY(arena, struct reset, (size_t)count);
    for (uint64_t i = 0; i < count; i++) {
        resets[i].dot = read_dot_of_context(reader, context);
        resets[i].sum.whole = (int64_t)read_u64(reader);
        const uint64_t parts = (flags & RESETS_HAVE_FRACTIONS) != 0 ? read_varint(reader) : 0;
        reader_require(reader, parts < FIXED_PARTS);
        resets[i].sum.parts = (int64_t)parts;
    }
    context->resets = resets;
    context->reset_count = (uint32_t)count;
    reader_require(reader, reset_flags(context) == flags);
}

bool context_decode(struct reader *reader, struct arena *arena, struct context *ret_context) {
    struct context context = {.greatest = {read_u64(reader)}};
    uint64_t vector_count = read_varint(reader);
    uint64_t detached_count = read_varint(reader);
    const uint64_t flags = vector_count & (RESETS_FOLLOW | RESETS_HAVE_FRACTIONS);
    vector_count -= flags;
    if (vector_count > LIMIT_CONTEXT_ENTRIES || detached_count > LIMIT_CONTEXT_ENTRIES ||
        vector_count + detached_count > reader_left(reader) / DOT_BYTES_LEAST) {
        reader->failed = true;
        return false;
    }
    context.vector_count = (uint32_t)vector_count;
    context.detached_count = (uint32_t)detached_count;
    context.vector = read_dots(reader, vector_count, arena);
    context.detached = read_dots(reader, detached_count, arena);
    if (flags != 0 && !reader->failed) {
        read_resets(reader, flags, arena, &context);
    }
    if (reader->failed || !context_is_valid(&context)) {
        reader->failed = true;
        return false;
    }
    *ret_context = context;
    return true;
}

/* `to` has room for VALUE_BYTES_MOST and the value's bytes. Returns one past the last byte written. */
static uint8_t *store_value(uint8_t *to, const struct context *context, const struct value *value) {
    bool expires = value->expiry.at.ms != 0 || value->expiry.stamp.value != 0;
    const uint64_t hash[2] = {htole64(value->hash.low), htole64(value->hash.high)};
    const struct view bytes = value->bytes;
    to = store_dot_of_context(to, context, value->dot);
    to = varint_store(to, context->greatest.value - value->time.value);
    *to++ = (uint8_t)(value->type | (expires ? TYPE_EXPIRES : 0));
    *to++ = value->format;
    if (expires) {
        to = varint_store(varint_store(to, value->expiry.at.ms), value->expiry.stamp.value);
    }
    memcpy(to, hash, sizeof(hash));
    to = varint_store(to + sizeof(hash), bytes.size);
    view_store(to, bytes);
    return to + bytes.size;
}

/* All but its bytes. */
__attribute__((always_inline)) static inline void read_value_head(struct reader *reader, const struct context *context,
                                                                  struct value *ret) {
    ret->dot = read_dot_of_context(reader, context);
    uint64_t older = read_varint(reader);
    uint8_t type = read_u8(reader);
    ret->format = read_u8(reader);
    ret->expiry = (struct expiry){{0}, {0}};
    if ((type & TYPE_EXPIRES) != 0) {
        ret->expiry.at.ms = read_varint(reader);
        ret->expiry.stamp.value = read_varint(reader);
        reader->failed |= ret->expiry.at.ms == 0 && ret->expiry.stamp.value == 0;
    }
    type &= (uint8_t)~TYPE_EXPIRES;
    ret->type = type <= VALUE_TYPE_LAST ? (enum value_type)type : VALUE_STRING;
    ret->time.value = context->greatest.value - older;
    ret->hash = read_digest(reader);
    reader->failed |= older > context->greatest.value || type != (uint8_t)ret->type || !value_format_is_known(ret);
}

/* Reader and context are copies, which stay in registers. */
static struct reader read_values(struct reader reader, struct context context, struct value *values, size_t count) {
    for (size_t i = 0; i < count && !reader.failed; i++) {
        read_value_head(&reader, &context, &values[i]);
        values[i].bytes = read_sized(&reader);
        reader.failed |= i > 0 && dot_compare(values[i - 1].dot, values[i].dot) >= 0;
    }
    return reader;
}

static void write_part(struct buffer *buffer, const struct collection_part *part, struct hybrid_time greatest) {
    write_u64(buffer, part->fingerprint);
    size_t before = buffer_size(buffer);
    write_u8(buffer, (uint8_t)part->form);
    write_u8(buffer, part->flags);
    write_u8(buffer, (uint8_t)part->kind);
    write_varint(buffer, greatest.value - part->added.value);
    write_varint(buffer, greatest.value - part->oldest.value);
    write_varint(buffer, part->expires_at.ms);
    write_varint(buffer, part->generation);
    if ((part->flags & PART_HAS_FIELD_TTLS) != 0) {
        write_varint(buffer, part->field_expiries.first.ms);
        write_varint(buffer, part->field_expiries.last.ms - part->field_expiries.first.ms);
    }
    write_bytes(buffer, part->bytes);
    write_u32(buffer, (uint32_t)(buffer_size(buffer) - before));
}

static const struct collection_part *read_part(struct reader *reader, struct hybrid_time greatest,
                                               struct arena *arena) {
    struct collection_part *part = ARENA_ARRAY(arena, struct collection_part, 1);
    *part = (struct collection_part){.fingerprint = read_u64(reader)};
    size_t begin = reader->position;
    uint8_t form = read_u8(reader);
    part->flags = read_u8(reader);
    uint8_t kind = read_u8(reader);
    part->added.value = greatest.value - read_varint(reader);
    part->oldest.value = greatest.value - read_varint(reader);
    part->expires_at.ms = read_varint(reader);
    part->generation = read_varint(reader);
    if ((part->flags & PART_HAS_FIELD_TTLS) != 0) {
        part->field_expiries.first.ms = read_varint(reader);
        part->field_expiries.last.ms = part->field_expiries.first.ms + read_varint(reader);
    }
    part->bytes = read_bytes(reader, reader_left(reader) - sizeof(uint32_t));
    size_t private_bytes = reader->position - begin;
    bool is_valid = read_u32(reader) == private_bytes && (form == PART_HEADER || form == PART_UPDATE) &&
                    (kind == VALUE_TOMBSTONE || (kind >= VALUE_FIELD && kind <= VALUE_ENTRY)) && part->bytes.size > 0;
    reader->failed = reader->failed || !is_valid;
    part->form = is_valid ? (enum part_form)form : PART_HEADER;
    part->kind = is_valid ? (enum value_type)kind : VALUE_TOMBSTONE;
    return part;
}

static bool is_object_format(uint8_t format) {
    format &= (uint8_t)~HAS_LIFETIME;
    return format == OBJECT_FORMAT || format == OBJECT_WITH_COLLECTION_FORMAT;
}

bool object_bytes_have_collection(struct view bytes) {
    return bytes.size > 0 && (bytes.data[0] & ~HAS_LIFETIME) == OBJECT_WITH_COLLECTION_FORMAT;
}

bool object_bytes_have_lifetime(struct view bytes) {
    return bytes.size > 0 && (bytes.data[0] & HAS_LIFETIME) != 0;
}

static struct lifetime read_lifetime(struct reader *reader, struct hybrid_time greatest) {
    struct lifetime lifetime = {.born = {greatest.value - read_varint(reader)}};
    lifetime.after.value = greatest.value - read_varint(reader);
    reader->failed |= !lifetime_is_set(lifetime) || lifetime.born.value > greatest.value;
    return lifetime;
}

struct view object_bytes_shared(struct view bytes) {
    if (!object_bytes_have_collection(bytes) || bytes.size < sizeof(uint32_t)) {
        return bytes;
    }
    struct reader size = reader_of(view_slice(bytes, bytes.size - sizeof(uint32_t), sizeof(uint32_t)));
    size_t private_bytes = read_u32(&size) + sizeof(uint32_t);
    return private_bytes < bytes.size ? view_slice(bytes, 0, bytes.size - private_bytes) : bytes;
}

void object_encode(struct buffer *buffer, const struct object *object) {
    size_t most = 1 + 4 * VARINT_BYTES_MOST + sizeof(object->floor) + context_encoded_most(&object->context);
    for (uint32_t i = 0; i < object->value_count; i++) {
        most += VALUE_BYTES_MOST + object->values[i].bytes.size;
    }
    (void)buffer_reserve(buffer, most);
    bool has_lifetime = lifetime_is_set(object->lifetime);
    uint8_t format = object->collection != NULL ? OBJECT_WITH_COLLECTION_FORMAT : OBJECT_FORMAT;
    write_u8(buffer, has_lifetime ? format | HAS_LIFETIME : format);
    write_varint(buffer, object->mark);
    context_encode(buffer, &object->context);
    if (has_lifetime) {
        write_varint(buffer, object->context.greatest.value - object->lifetime.born.value);
        write_varint(buffer, object->context.greatest.value - object->lifetime.after.value);
    }
    write_varint(buffer, object->value_count | (object->is_split ? OBJECT_IS_SPLIT : 0) |
                             (object->floor.value != 0 ? OBJECT_HAS_FLOOR : 0));
    if (object->floor.value != 0) {
        write_u64(buffer, object->floor.value);
    }
    const struct context context = object->context; /* a copy, which no byte that is stored can change */
    uint8_t *first = buffer->data + buffer->end;
    uint8_t *to = first;
    for (uint32_t i = 0; i < object->value_count; i++) {
        to = store_value(to, &context, &object->values[i]);
    }
    buffer->end += (size_t)(to - first);
    if (object->collection != NULL) {
        write_part(buffer, object->collection, context.greatest);
    }
}

/* Of the values; what stands beside it goes into the object. */
static inline uint64_t read_count(struct reader *reader, struct object *object) {
    uint64_t count = read_varint(reader);
    object->is_split = (count & OBJECT_IS_SPLIT) != 0;
    if ((count & OBJECT_HAS_FLOOR) != 0) {
        object->floor.value = read_u64(reader);
        reader->failed |= object->floor.value == 0;
    }
    return count & ~(OBJECT_IS_SPLIT | OBJECT_HAS_FLOOR);
}

uint64_t object_bytes_mark(struct view bytes) {
    struct reader reader = reader_of(bytes);
    uint8_t format = read_u8(&reader);
    uint64_t mark = read_varint(&reader);
    return reader.failed || !is_object_format(format) ? 0 : mark;
}

struct hybrid_time object_bytes_greatest(struct view bytes) {
    struct reader reader = reader_of(bytes);
    uint8_t format = read_u8(&reader);
    (void)read_varint(&reader);
    struct hybrid_time greatest = {read_u64(&reader)};
    return reader.failed || !is_object_format(format) ? (struct hybrid_time){0} : greatest;
}

struct view object_bytes_outline(struct view bytes, struct arena *arena) {
    struct reader head = reader_of(bytes);
    struct context context;
    uint8_t format = read_u8(&head);
    (void)read_varint(&head);
    if ((format & ~HAS_LIFETIME) != OBJECT_FORMAT || !context_decode(&head, arena, &context)) {
        return (struct view){0};
    }
    if ((format & HAS_LIFETIME) != 0) {
        (void)read_lifetime(&head, context.greatest);
    }
    uint64_t count = read_count(&head, &(struct object){0});
    struct reader reader = head;
    if (count > reader_left(&reader) / VALUE_BYTES_LEAST) {
        return (struct view){0};
    }
    uint8_t *outline = arena_take(arena, reader.position + (size_t)count * VALUE_BYTES_MOST);
    uint8_t *to = outline + reader.position;
    memcpy(outline, bytes.data, reader.position);
    for (uint64_t i = 0; i < count && !reader.failed; i++) {
        struct value value;
        size_t begin = reader.position;
        read_value_head(&reader, &context, &value);
        size_t size = reader.failed ? 0 : reader.position - begin;
        memcpy(to, bytes.data + begin, size);
        to = varint_store(to + size, 0);
        (void)read_sized(&reader);
    }
    return reader_finished(&reader) ? view_of(outline, (size_t)(to - outline)) : (struct view){0};
}

bool object_decode(struct view bytes, struct arena *arena, struct object *ret_object) {
    struct reader reader = reader_of(bytes);
    uint8_t format = read_u8(&reader);
    struct object object = {.mark = read_varint(&reader)};
    if (!is_object_format(format) || !context_decode(&reader, arena, &object.context)) {
        return false;
    }
    if ((format & HAS_LIFETIME) != 0) {
        object.lifetime = read_lifetime(&reader, object.context.greatest);
    }
    uint64_t count = read_count(&reader, &object);
    if (count > reader_left(&reader) / VALUE_BYTES_LEAST || object.floor.value > object.context.greatest.value) {
        return false;
    }
    if (format == OBJECT_FORMAT && object_is_absent(&object) &&
        (count != 0 || object.is_split || object.mark != 0 || object.context.greatest.value != 0)) {
        return false;
    }
    if (count > 0) {
        struct value *values = ARENA_ARRAY(arena, struct value, (size_t)count);
        reader = read_values(reader, object.context, values, (size_t)count);
        object.values = values;
        object.value_count = (uint32_t)count;
    }
    if (object_bytes_have_collection(bytes)) {
        object.collection = read_part(&reader, object.context.greatest, arena);
    }
    if (!reader_finished(&reader) || !object_counters_are_valid(&object)) {
        return false;
    }
    *ret_object = object;
    return true;
}

bool object_is_whole(const struct object *object) {
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (!digest_equal(hash128(value->bytes), value->hash) ||
            (value->type == VALUE_COUNTER && !counter_is_whole(value)) ||
            (value_has_bit_history(value) && !bit_history_is_whole(value)) || !element_is_whole(value)) {
            return false;
        }
    }
    return true;
}

void record_encode(struct buffer *buffer, const struct local_actor *local, const struct object *object) {
    write_u8(buffer, RECORD_FORMAT);
    if (local->run == 0) {
        ENSURE(local->actor == 0 && local->n == 0);
        write_u8(buffer, 0);
    } else {
        ENSURE(local->actor != 0);
        write_u8(buffer, 1);
        write_u64(buffer, local->run);
        write_u64(buffer, local->actor);
        write_varint(buffer, local->n);
    }
    object_encode(buffer, object);
}

bool record_decode(struct view bytes, struct record *ret_record) {
    struct reader reader = reader_of(bytes);
    uint8_t format = read_u8(&reader);
    uint8_t coordinated = read_u8(&reader);
    struct local_actor local = {0, 0, 0};
    if (coordinated == 1) {
        local.run = read_u64(&reader);
        local.actor = read_u64(&reader);
        local.n = read_varint(&reader);
        reader.failed |= local.run == 0 || local.actor == 0;
    }
    if (format != RECORD_FORMAT || coordinated > 1 || reader.failed || reader_left(&reader) == 0) {
        return false;
    }
    *ret_record = (struct record){local, read_bytes(&reader, reader_left(&reader))};
    return true;
}
