/* Commands on the bits of a value, as in Redis 7.0. What writes is done where the key is held
 * (wire/operations/edit.h). */
#include "base/values/bits.h"
#include "front/pending/answer.h"
#include "front/transactions/call_apply.h"
#include "front/commands/commands.h"
#include "front/commands/strings/string_parts.h"
#include "types/type_call.h"
#include "wire/operations/edit.h"
#include "wire/limit_errors.h"

#include <stdckdint.h>

/* Redis' longest value has 512 MiB, ours fewer: what lies between is clear when it is read, and refused when written.
 */
#define OFFSET_LIMIT (UINT64_C(1) << 32)

static const char offset_problem[] = "ERR bit offset is not an integer or out of range";

static bool read_offset(struct call *call, struct view text, uint8_t scale, uint64_t *ret) {
    int64_t number = 0;
    int64_t offset = 0;
    if (!view_to_int64(text, &number) || ckd_mul(&offset, number, (int64_t)scale) || offset < 0 ||
        (uint64_t)offset >= OFFSET_LIMIT) {
        call_error(call, view_of_string(offset_problem));
        return false;
    }
    *ret = (uint64_t)offset;
    return true;
}

/* ---- GETBIT, SETBIT ---- */

static void finish_getbit(struct answer *answer) {
    struct string_part part;
    if (string_part_of(answer, &part)) {
        resp_write_integer(answer->reply, bits_load(part.bytes, (struct bit_field){.offset = part.option, .width = 1}));
    }
}

static const struct pending_kind getbit_kind = {.finish = finish_getbit};

void run_getbit(struct call *call) {
    uint64_t offset;
    if (read_offset(call, call->arguments[2], 1, &offset)) {
        const int64_t byte = (int64_t)(offset / 8);
        string_part_submit(call, &getbit_kind, offset % 8, (struct string_range){byte, byte});
    }
}

enum { EDIT_FLAGS = OPERATION_RETURN_OLD | OPERATION_KEEP_EXPIRY };

static void finish_setbit(struct answer *answer) {
    if (answer_is_good(answer)) {
        struct reader told = reader_of(answer->result->object);
        int64_t before;
        (void)edit_read_told(&told, &before);
        resp_write_integer(answer->reply, before);
    }
}

static const struct pending_kind setbit_kind = {.finish = finish_setbit};

void run_setbit(struct call *call) {
    struct field_step step = {.verb = FIELD_SET, .field = {.width = 1}};
    struct buffer *edit = &call->front->encoding;
    if (!read_offset(call, call->arguments[2], 1, &step.field.offset)) {
        return;
    }
    if (!view_to_int64(call->arguments[3], &step.number) || (step.number != 0 && step.number != 1)) {
        call_error(call, VIEW("ERR bit is not an integer or out of range"));
        return;
    }
    buffer_clear(edit);
    edit_write_fields(edit);
    edit_write_step(edit, &step);
    call_submit(
        call, &setbit_kind, 0,
        &(struct operation){
            .kind = OPERATION_EDIT, .flags = EDIT_FLAGS, .key = call->arguments[1], .value = buffer_view(edit)});
}

/* ---- BITCOUNT, BITPOS ---- */

/* The part of a value that is looked at. */
struct part_asked {
    int64_t first;
    int64_t last;
    bool in_bits;
    bool has_last;
    bool wanted; /* BITPOS */
};

static bool read_unit(struct call *call, size_t argument, struct part_asked *part) {
    part->in_bits = call_is(call, argument, VIEW("bit"));
    if (!part->in_bits && !call_is(call, argument, VIEW("byte"))) {
        call_syntax_error(call);
        return false;
    }
    return true;
}

static struct part_asked part_of(struct answer *answer) {
    struct part_asked part;
    memcpy(&part, answer->pending->extra.data, sizeof(part));
    return part;
}

/* The bits from `ret_first` to `ret_last`; false when there are none. */
static bool bits_of_part(const struct part_asked *part, struct view bytes, uint64_t *ret_first, uint64_t *ret_last) {
    int64_t total = (int64_t)bytes.size * (part->in_bits ? 8 : 1);
    int64_t first = part->first < 0 ? part->first + total : part->first;
    int64_t last = part->last < 0 ? part->last + total : part->last;
    first = first < 0 ? 0 : first;
    last = last < 0 ? 0 : last;
    last = last >= total ? total - 1 : last;
    if (first > last) {
        return false;
    }
    *ret_first = (uint64_t)first * (part->in_bits ? 1 : 8);
    *ret_last = (uint64_t)last * (part->in_bits ? 1 : 8) + (part->in_bits ? 0 : 7);
    return true;
}

static void finish_bitcount(struct answer *answer) {
    const struct part_asked part = part_of(answer);
    const struct value *value;
    uint64_t first;
    uint64_t last;
    if (!answer_is_good(answer) || !answer_string(answer, &value)) {
        return;
    }
    answer_count_hit(answer, value != NULL);
    bool has_bits = value != NULL && bits_of_part(&part, value->bytes, &first, &last);
    resp_write_integer(answer->reply, has_bits ? (int64_t)bits_count(value->bytes, first, last) : 0);
}

static const struct pending_kind bitcount_kind = {.finish = finish_bitcount};

/* BITCOUNT key [start end [BYTE | BIT]] */
void run_bitcount(struct call *call) {
    struct part_asked part = {.last = -1};
    if (call->count == 3 || call->count > 5) {
        call_syntax_error(call);
        return;
    }
    if ((call->count > 2 && (!call_integer(call, 2, &part.first) || !call_integer(call, 3, &part.last))) ||
        (call->count == 5 && !read_unit(call, 4, &part))) {
        return;
    }
    if (part.first < 0 && part.last < 0 && part.first > part.last) {
        part.first = INT64_MAX; /* nothing, whatever the value's size */
    }
    call_submit_with(call, &bitcount_kind, view_of(&part, sizeof(part)),
                     &(struct operation){.kind = OPERATION_READ, .key = call->arguments[1]});
}

static int64_t position_in(const struct part_asked *part, struct view bytes) {
    uint64_t first;
    uint64_t last;
    if (!bits_of_part(part, bytes, &first, &last)) {
        return -1;
    }
    int64_t found = bits_find(bytes, part->wanted, first, last);
    /* Behind the value all bits are clear, but that is no answer about a part that ends somewhere. */
    return found < 0 && !part->wanted && !part->has_last ? (int64_t)bytes.size * 8 : found;
}

static void finish_bitpos(struct answer *answer) {
    const struct part_asked part = part_of(answer);
    const struct value *value;
    if (!answer_is_good(answer) || !answer_string(answer, &value)) {
        return;
    }
    answer_count_hit(answer, value != NULL);
    if (value == NULL) {
        resp_write_integer(answer->reply, part.wanted ? -1 : 0);
    } else {
        resp_write_integer(answer->reply, position_in(&part, value->bytes));
    }
}

static const struct pending_kind bitpos_kind = {.finish = finish_bitpos};

/* BITPOS key bit [start [end [BYTE | BIT]]] */
void run_bitpos(struct call *call) {
    struct part_asked part = {.last = -1, .has_last = call->count > 4};
    int64_t bit;
    if (!call_integer(call, 2, &bit)) {
        return;
    }
    if (bit != 0 && bit != 1) {
        call_error(call, VIEW("ERR The bit argument must be 1 or 0."));
        return;
    }
    part.wanted = bit == 1;
    if (call->count > 6) {
        call_syntax_error(call);
        return;
    }
    if ((call->count > 3 && !call_integer(call, 3, &part.first)) || (call->count == 6 && !read_unit(call, 5, &part)) ||
        (call->count > 4 && !call_integer(call, 4, &part.last))) {
        return;
    }
    call_submit_with(call, &bitpos_kind, view_of(&part, sizeof(part)),
                     &(struct operation){.kind = OPERATION_READ, .key = call->arguments[1]});
}

/* ---- BITFIELD ---- */

static void write_fields(struct answer *answer, struct view bytes) {
    struct reader told = reader_of(bytes);
    resp_write_array(answer->reply, bytes.size / EDIT_TOLD_BYTES);
    while (reader_left(&told) >= EDIT_TOLD_BYTES) {
        int64_t number;
        if (edit_read_told(&told, &number)) {
            resp_write_integer(answer->reply, number);
        } else {
            resp_write_null(answer->reply, answer->pending->protocol);
        }
    }
}

static void finish_bitfield(struct answer *answer) {
    if (answer_is_good(answer)) {
        write_fields(answer, answer->result->object);
    }
}

static void finish_bitfield_read(struct answer *answer) {
    const struct value *value;
    struct buffer *told = &answer->front->encoding;
    if (answer_is_good(answer) && answer_string(answer, &value)) {
        answer_count_hit(answer, value != NULL);
        buffer_clear(told);
        edit_tell(blob_view(&answer->pending->extra), value == NULL ? (struct view){0} : value->bytes, told);
        write_fields(answer, buffer_view(told));
    }
}

static const struct pending_kind bitfield_kind = {.finish = finish_bitfield};
static const struct pending_kind bitfield_read_kind = {.finish = finish_bitfield_read};

/* u1 to u63, i1 to i64. */
static bool read_field_type(struct call *call, struct view text, struct bit_field *ret_field) {
    int64_t width = 0;
    bool is_signed = text.size > 0 && text.data[0] == 'i';
    struct view digits = text.size > 0 ? view_slice(text, 1, text.size - 1) : text;
    if ((!is_signed && (text.size == 0 || text.data[0] != 'u')) ||
        !view_to_int64(view_slice(digits, 0, view_find(digits, '\0')), &width) || width < 1 ||
        width > (is_signed ? 64 : 63)) {
        call_error(call,
                   VIEW("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
                        "i64 is."));
        return false;
    }
    ret_field->width = (uint8_t)width;
    ret_field->is_signed = is_signed;
    return true;
}

/* OVERFLOW WRAP | SAT | FAIL: for the steps behind it. */
static bool read_overflow(struct call *call, size_t argument, enum bit_overflow *ret) {
    if (call_is(call, argument, VIEW("wrap"))) {
        *ret = OVERFLOW_WRAP;
    } else if (call_is(call, argument, VIEW("sat"))) {
        *ret = OVERFLOW_SATURATE;
    } else if (call_is(call, argument, VIEW("fail"))) {
        *ret = OVERFLOW_FAIL;
    } else {
        call_error(call, VIEW("ERR Invalid OVERFLOW type specified"));
        return false;
    }
    return true;
}

/* GET type offset | SET type offset number | INCRBY type offset number, the verb known; an offset with # before it
 * counts fields. */
static bool read_step(struct call *call, size_t argument, struct field_step *step) {
    struct view offset = call->arguments[argument + 2];
    bool counts_fields = offset.size > 0 && offset.data[0] == '#';
    return read_field_type(call, call->arguments[argument + 1], &step->field) &&
           read_offset(call, counts_fields ? view_slice(offset, 1, offset.size - 1) : offset,
                       counts_fields ? step->field.width : 1, &step->field.offset) &&
           (step->verb == FIELD_GET || call_integer(call, argument + 3, &step->number));
}

/* Leaves them in the front's buffer. */
static bool read_steps(struct call *call, bool *ret_writes) {
    struct buffer *edit = &call->front->encoding;
    enum bit_overflow overflow = OVERFLOW_WRAP;
    *ret_writes = false;
    buffer_clear(edit);
    edit_write_fields(edit);
    for (size_t i = 2; i < call->count;) {
        size_t left = call->count - i - 1;
        struct field_step step = {.overflow = overflow};
        if (call_is(call, i, VIEW("overflow")) && left >= 1) {
            if (!read_overflow(call, i + 1, &overflow)) {
                return false;
            }
            i += 2;
            continue;
        }
        if (call_is(call, i, VIEW("get")) && left >= 2) {
            step.verb = FIELD_GET;
        } else if (call_is(call, i, VIEW("set")) && left >= 3) {
            step.verb = FIELD_SET;
        } else if (call_is(call, i, VIEW("incrby")) && left >= 3) {
            step.verb = FIELD_ADD;
        } else {
            call_syntax_error(call);
            return false;
        }
        if (!read_step(call, i, &step)) {
            return false;
        }
        edit_write_step(edit, &step);
        *ret_writes = *ret_writes || step.verb != FIELD_GET;
        i += step.verb == FIELD_GET ? 3 : 4;
    }
    return true;
}

static void submit_fields(struct call *call, bool writes) {
    struct operation operation = {.kind = OPERATION_READ, .key = call->arguments[1]};
    struct view edit = buffer_view(&call->front->encoding);
    if (writes) {
        operation.kind = OPERATION_EDIT;
        operation.flags = EDIT_FLAGS;
        operation.value = edit;
        call_submit(call, &bitfield_kind, 0, &operation);
    } else {
        call_submit_with(call, &bitfield_read_kind, edit, &operation);
    }
}

void run_bitfield(struct call *call) {
    bool writes;
    if (read_steps(call, &writes)) {
        submit_fields(call, writes);
    }
}

void run_bitfield_ro(struct call *call) {
    bool writes;
    if (!read_steps(call, &writes)) {
        return;
    }
    if (writes) {
        call_error(call, VIEW("ERR BITFIELD_RO only supports the GET subcommand"));
    } else {
        submit_fields(call, writes);
    }
}

/* ---- BITOP ---- */

/* An absent key counts as empty. The keys after one of the wrong type are still read, and raise their keyspace events.
 * Returns false if the call has failed. */
static bool read_operands(struct call *call, const struct view *keys, size_t count, struct view *ret_values) {
    size_t total_bytes = 0;
    size_t arena_start = 0;
    for (size_t i = 0; i < count; i++) {
        const struct value *value = key_read(call, keys[i], NULL);
        arena_start = i == 0 ? arena_bytes(call->turn->arena) : arena_start;
        if (i + 1 < count && arena_bytes(call->turn->arena) > arena_start + ARENA_GROWTH_BYTES_MAX) {
            call_fail_limit(call, VIEW(ERROR_ARENA_GROWTH));
            break;
        }
        const bool is_string = value != NULL && !value_is_element(value);
        if (value != NULL && !is_string) {
            call_fail(call, VIEW(TYPE_WRONG));
        }
        ret_values[i] = is_string ? value->bytes : (struct view){0};
        total_bytes += ret_values[i].size;
        if (total_bytes > call->front->options.reply_bytes) {
            call_fail_limit(call,
                            total_bytes > LIMIT_OUTPUT_BYTES ? VIEW(LIMIT_ERROR_VALUES) : VIEW(LIMIT_ERROR_REPLY));
            break;
        }
    }
    return !call->has_failed;
}

/* The first four have the values of enum bit_operation. */
enum bitop {
    BITOP_AND = BITS_AND,
    BITOP_OR = BITS_OR,
    BITOP_XOR = BITS_XOR,
    BITOP_NOT = BITS_NOT,
    BITOP_DIFF,  /* set in the first source, and in no other */
    BITOP_DIFF1, /* set in another source, and not in the first */
    BITOP_ANDOR, /* set in the first source, and in another */
    BITOP_ONE,   /* set in exactly one source */
};

static bool read_bitop(struct call *call, size_t source_count, enum bitop *ret) {
    static const char *const names[] = {
        [BITOP_AND] = "AND",   [BITOP_OR] = "OR",       [BITOP_XOR] = "XOR",     [BITOP_NOT] = "NOT",
        [BITOP_DIFF] = "DIFF", [BITOP_DIFF1] = "DIFF1", [BITOP_ANDOR] = "ANDOR", [BITOP_ONE] = "ONE",
    };
    enum bitop bitop = BITOP_AND;
    while (bitop < BITOP_ONE && !call_is(call, 1, view_of_string(names[bitop]))) {
        bitop++;
    }
    const struct view name = view_of_string(names[bitop]);
    if (!call_is(call, 1, name)) {
        call_syntax_error(call);
    } else if (bitop == BITOP_NOT && source_count != 1) {
        call_error(call, VIEW("ERR BITOP NOT must be called with a single source key."));
    } else if (bitop >= BITOP_DIFF && bitop <= BITOP_ANDOR && source_count < 2) {
        CALL_ERROR_OF(call, VIEW("ERR BITOP "), name, VIEW(" must be called with at least two source keys."));
    } else {
        *ret = bitop;
        return true;
    }
    return false;
}

static void keep_single_bits(const struct view *sources, size_t count, uint8_t *restrict to, uint8_t *restrict seen,
                             size_t size) {
    memset(to, 0, size);
    memset(seen, 0, size);
    for (const struct view *source = sources; source < sources + count; source++) {
        for (size_t i = 0; i < source->size; i++) {
            to[i] = (uint8_t)((to[i] & ~source->data[i]) | (source->data[i] & ~seen[i]));
            seen[i] |= source->data[i];
        }
    }
}

/* `size` is that of the longest source, and is not 0. */
static void combine_sources(enum bitop bitop, const struct view *sources, size_t count, uint8_t *to, size_t size,
                            struct arena *arena) {
    if (bitop <= BITOP_NOT) {
        bits_combine((enum bit_operation)bitop, sources, count, to, size);
        return;
    }
    if (bitop == BITOP_ONE) {
        keep_single_bits(sources, count, to, arena_take(arena, size), size);
        return;
    }
    const struct view first = sources[0];
    const uint8_t invert_first = bitop == BITOP_DIFF1 ? UINT8_MAX : 0;
    const uint8_t invert_others = bitop == BITOP_DIFF ? UINT8_MAX : 0;
    bits_combine(BITS_OR, sources + 1, count - 1, to, size);
    for (size_t i = 0; i < first.size; i++) {
        to[i] = (uint8_t)((first.data[i] ^ invert_first) & (to[i] ^ invert_others));
    }
    if (bitop != BITOP_DIFF1) {
        memset(to + first.size, 0, size - first.size);
    }
}

/* BITOP operation target source [source ...]. It always runs in a transaction (front/transactions/joint.h). An empty
 * result deletes the target. */
void run_bitop(struct call *call) {
    const size_t count = call->count - 3;
    enum bitop bitop;
    if (!read_bitop(call, count, &bitop)) {
        return;
    }
    for (size_t i = 2; i < call->count; i++) {
        if (!call_key_fits(call, call->arguments[i])) {
            return;
        }
    }
    struct view *values = ARENA_ARRAY(call->turn->arena, struct view, count);
    if (!read_operands(call, call->arguments + 3, count, values)) {
        return;
    }
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        size = values[i].size > size ? values[i].size : size;
    }
    uint8_t *combined = arena_take(call->turn->arena, size);
    if (size > 0) {
        combine_sources(bitop, values, count, combined, size, call->turn->arena);
    }
    const struct operation write = {
        .kind = OPERATION_PUT,
        .flags = OPERATION_PLAIN | (size > 0 ? 0 : OPERATION_TOMBSTONE | OPERATION_IF_PRESENT),
        .key = call->arguments[2],
        .value = view_of(combined, size),
    };
    if (key_write(call, &write)) {
        resp_write_integer(call->reply, (int64_t)size);
    }
}
