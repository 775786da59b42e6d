#include "wire/operations/edit.h"

#include "base/text/float_text.h"
#include "base/limits.h"
#include "wire/limit_errors.h"

enum edit_kind { EDIT_FIELDS = 1, EDIT_FLOAT = 2, EDIT_ELEMENTS = 3, EDIT_LOG = 4 };

enum { OVERFLOW_SHIFT = 2, SIGN_BIT = 0x80, FIELD_BITS_MOST = 64, WRITING_STEP_BYTES_MIN = 11 };

static const char unreadable[] = "ERR internal error: the request to modify the value is malformed";

/* ---- fields ---- */

void edit_write_fields(struct buffer *edit) {
    write_u8(edit, EDIT_FIELDS);
}

void edit_write_step(struct buffer *edit, const struct field_step *step) {
    write_u8(edit, (uint8_t)(step->verb | step->overflow << OVERFLOW_SHIFT));
    write_u8(edit, (uint8_t)(step->field.width | (step->field.is_signed ? SIGN_BIT : 0)));
    write_varint(edit, step->field.offset);
    if (step->verb != FIELD_GET) {
        write_u64(edit, (uint64_t)step->number);
    }
}

/* False at the end, and when the reader has failed: the bytes are another node's. */
static bool read_step(struct reader *reader, struct field_step *ret_step) {
    if (reader->failed || reader_left(reader) == 0) {
        return false;
    }
    uint8_t verb = read_u8(reader);
    uint8_t type = read_u8(reader);
    struct field_step step = {
        .verb = (enum field_verb)(verb & 3),
        .overflow = (enum bit_overflow)(verb >> OVERFLOW_SHIFT),
        .field = {.offset = read_varint(reader), .width = type & (SIGN_BIT - 1), .is_signed = (type & SIGN_BIT) != 0},
    };
    step.number = step.verb == FIELD_GET ? 0 : (int64_t)read_u64(reader);
    bool is_known = step.verb < FIELD_VERB_COUNT && step.overflow < OVERFLOW_COUNT && step.field.width > 0 &&
                    step.field.width <= FIELD_BITS_MOST && step.field.offset <= UINT64_MAX - FIELD_BITS_MOST;
    reader->failed = reader->failed || !is_known;
    *ret_step = step;
    return !reader->failed;
}

/* How many bytes the steps write into, from the value's beginning on. */
static bool fields_end(struct reader steps, uint64_t *ret_end) {
    struct field_step step;
    uint64_t end = 0;
    while (read_step(&steps, &step)) {
        uint64_t own = (step.field.offset + step.field.width + 7) / 8;
        end = step.verb != FIELD_GET && own > end ? own : end;
    }
    *ret_end = end;
    return !steps.failed;
}

static void tell(struct buffer *told, bool is_there, int64_t number) {
    write_u8(told, is_there ? 1 : 0);
    write_u64(told, (uint64_t)number);
}

static void run_step(const struct field_step *step, uint8_t *bytes, struct view value, struct buffer *told) {
    int64_t before = bits_load(value, step->field);
    int64_t after = before;
    bool fits = true;
    if (step->verb == FIELD_SET) {
        fits = bits_fit(step->field, step->number, step->overflow, &after);
    } else if (step->verb == FIELD_ADD) {
        fits = bits_add(step->field, before, step->number, step->overflow, &after);
    }
    if (step->verb != FIELD_GET && fits) {
        bits_store(bytes, step->field, after);
    }
    tell(told, fits, step->verb == FIELD_ADD ? after : before);
}

const char edit_too_long[] = LIMIT_ERROR_STRING;

static const char *apply_fields(struct reader steps, struct view before, struct blobs *blobs, struct blob *ret_value,
                                struct buffer *told) {
    struct field_step step;
    uint64_t end;
    if (!fields_end(steps, &end)) {
        return unreadable;
    }
    if (end > LIMIT_VALUE_BYTES) {
        return edit_too_long;
    }
    size_t size = end > before.size ? end : before.size;
    *ret_value = blob_take(blobs, size);
    view_store(ret_value->data, before);
    if (size > before.size) {
        memset(ret_value->data + before.size, 0, size - before.size);
    }
    while (read_step(&steps, &step)) {
        run_step(&step, ret_value->data, blob_view(ret_value), told);
    }
    return NULL;
}

struct bit_range *edit_written_ranges(struct view edit, struct arena *arena, size_t *ret_count) {
    struct reader steps = reader_of(view_slice(edit, 1, edit.size - 1));
    struct bit_range *ranges = ARENA_ARRAY(arena, struct bit_range, edit.size / WRITING_STEP_BYTES_MIN);
    struct field_step step;
    *ret_count = 0;
    while (read_step(&steps, &step)) {
        if (step.verb != FIELD_GET) {
            ranges[(*ret_count)++] = (struct bit_range){step.field.offset, step.field.width};
        }
    }
    return ranges;
}

void edit_tell(struct view edit, struct view value, struct buffer *told) {
    struct reader steps = reader_of(edit);
    struct field_step step;
    uint8_t kind = read_u8(&steps);
    ENSURE(kind == EDIT_FIELDS);
    while (read_step(&steps, &step)) {
        ENSURE(step.verb == FIELD_GET);
        run_step(&step, NULL, value, told);
    }
}

bool edit_read_told(struct reader *told, int64_t *ret_number) {
    bool is_there = read_u8(told) != 0;
    *ret_number = (int64_t)read_u64(told);
    return is_there;
}

/* ---- a float ---- */

void edit_write_float(struct buffer *edit, struct view text) {
    write_u8(edit, EDIT_FLOAT);
    write_bytes(edit, text);
}

static const char *apply_float(struct view addend, const struct view *before, struct blobs *blobs,
                               struct blob *ret_value, struct buffer *told) {
    char text[FLOAT_TEXT_BYTES_MOST];
    long double number = 0;
    long double added;
    if ((before != NULL && !float_read(*before, &number)) || !float_read(addend, &added)) {
        return "ERR value is not a valid float";
    }
    number += added;
    if (__builtin_isnan(number) || __builtin_isinf(number)) {
        return "ERR increment would produce NaN or Infinity";
    }
    struct view sum = view_of(text, float_store(text, number));
    *ret_value = blob_copy(blobs, sum);
    write_bytes(told, sum);
    return NULL;
}

/* ---- a HyperLogLog ---- */

void edit_write_elements(struct buffer *edit, const struct view *elements, size_t count) {
    write_u8(edit, EDIT_ELEMENTS);
    for (size_t i = 0; i < count; i++) {
        write_sized(edit, elements[i]);
    }
}

void edit_write_log(struct buffer *edit, const struct hyperloglog *log) {
    uint8_t bytes[HYPERLOGLOG_BYTES];
    hyperloglog_write(log, bytes);
    write_u8(edit, EDIT_LOG);
    write_bytes(edit, view_of(bytes, sizeof(bytes)));
}

const char *edit_read_log(struct view value, struct hyperloglog *ret) {
    switch (hyperloglog_read(value, ret)) {
    case HYPERLOGLOG_OTHER:
        return "WRONGTYPE Key is not a valid HyperLogLog string value.";
    case HYPERLOGLOG_BROKEN:
        return "INVALIDOBJ Corrupted HLL object detected";
    case HYPERLOGLOG_READ:
        break;
    }
    return NULL;
}

/* True when any of them is new. */
static bool add_elements(struct reader *elements, struct hyperloglog *log) {
    bool has_new = false;
    while (!elements->failed && reader_left(elements) > 0) {
        struct view element = read_sized(elements);
        has_new = (!elements->failed && hyperloglog_add(log, element)) || has_new;
    }
    return has_new;
}

/* True when the other has seen something that this one has not. */
static bool merge_log(struct reader *bytes, struct hyperloglog *log) {
    const struct hyperloglog before = *log;
    struct hyperloglog other;
    if (hyperloglog_read(read_bytes(bytes, reader_left(bytes)), &other) != HYPERLOGLOG_READ) {
        bytes->failed = true;
        return false;
    }
    hyperloglog_merge(log, &other);
    return memcmp(&before, log, sizeof(before)) != 0;
}

static const char *apply_to_log(enum edit_kind kind, struct reader reader, const struct view *before,
                                struct blobs *blobs, struct blob *ret_value, struct buffer *told) {
    struct hyperloglog log = {{0}};
    const char *problem = before == NULL ? NULL : edit_read_log(*before, &log);
    if (problem != NULL) {
        return problem;
    }
    bool changes = kind == EDIT_ELEMENTS ? add_elements(&reader, &log) : merge_log(&reader, &log);
    if (reader.failed) {
        return unreadable;
    }
    changes = changes || before == NULL;
    write_u8(told, changes ? 1 : 0);
    *ret_value = (struct blob){0};
    if (changes) {
        *ret_value = blob_take(blobs, HYPERLOGLOG_BYTES);
        hyperloglog_write(&log, ret_value->data);
    }
    return NULL;
}

/* ---- all kinds ---- */

bool edit_is_of_bits(struct view edit) {
    return edit.size > 0 && edit.data[0] == EDIT_FIELDS;
}

bool edit_is_of_float(struct view edit) {
    return edit.size > 0 && edit.data[0] == EDIT_FLOAT;
}

bool edit_is_merge(struct view edit) {
    return edit.size > 0 && edit.data[0] == EDIT_LOG;
}

enum key_event edit_event(struct view edit) {
    if (edit_is_of_bits(edit)) {
        return KEY_EVENT_SETBIT;
    }
    return edit_is_of_float(edit) ? KEY_EVENT_INCRBYFLOAT : KEY_EVENT_PFADD;
}

const char *edit_apply(struct view edit, const struct view *before, struct blobs *blobs, struct blob *ret_value,
                       struct buffer *told) {
    struct reader reader = reader_of(edit);
    uint8_t kind = read_u8(&reader);
    if (kind == EDIT_FIELDS) {
        return apply_fields(reader, before == NULL ? (struct view){0} : *before, blobs, ret_value, told);
    }
    if (kind == EDIT_FLOAT) {
        return apply_float(read_bytes(&reader, reader_left(&reader)), before, blobs, ret_value, told);
    }
    if (kind == EDIT_ELEMENTS || kind == EDIT_LOG) {
        return apply_to_log((enum edit_kind)kind, reader, before, blobs, ret_value, told);
    }
    return "ERR the key's coordinator does not support this way of modifying a value: upgrade all nodes first";
}
