#include "tables/programs.h"

#include "base/mutant.h"
#include "items/text.h"

struct operation program_operation(enum table_program program, struct view text, const struct view *keys,
                                   size_t key_count, struct arena *arena) {
    struct buffer message = {0};
    script_message_encode(&message,
                          &(struct script_message){
                              .kind = (enum script_kind)program, .text = text, .keys = keys, .key_count = key_count});
    return (struct operation){.kind = OPERATION_PROGRAM,
                              .key = keys[0],
                              .value = arena_adopt(arena, &message),
                              .transaction.on_keys = key_count > 1};
}

/* ---- delivery ---- */

void delivery_add(struct buffer *changes, uint64_t sequence, struct view row, struct view value) {
    write_varint(changes, sequence);
    rows_add_change(changes, row, value);
}

struct operation delivery_operation(struct view target_key, uint32_t source_bucket, struct view changes,
                                    struct arena *arena) {
    struct buffer text = {0};
    write_varint(&text, source_bucket);
    write_bytes(&text, changes);
    return program_operation(PROGRAM_DELIVERY, arena_adopt(arena, &text), &target_key, 1, arena);
}

static void run_delivery(const struct program_call *call) {
    struct reader reader = reader_of(call->message->text);
    const struct row_range mark = row_named(row_numbered(ROW_DELIVERED, read_varint(&reader), VIEW(""), call->memory));
    struct row_page page;
    const enum bucket_status status = program_read_rows(call, call->operation->key, &mark, &page, 1);
    write_u8(call->reply, (uint8_t)status);
    if (status != BUCKET_DONE) {
        return;
    }
    struct reader stored = reader_of(row_page_value(page));
    const uint64_t first_new = read_u64(&stored);
    uint64_t next = first_new;
    struct buffer changes = {0};
    while (reader_left(&reader) > 0) {
        const uint64_t sequence = read_varint(&reader);
        const struct view row = read_sized(&reader);
        const struct view value = read_sized(&reader);
        if (sequence >= first_new || MUTANT(DELIVERY_REPEATED)) {
            rows_add_change(&changes, row, value);
            next = sequence + 1;
        }
    }
    if (next != first_new) {
        next = htole64(next);
        rows_add_change(&changes, mark.first, view_of(&next, sizeof(next)));
    }
    program_write_rows(call, call->operation->key, &changes);
}

/* ---- swap ---- */

struct operation swap_operation(struct view key, struct view row, struct view expected, struct view value,
                                struct arena *arena) {
    struct buffer text = {0};
    write_sized(&text, row);
    write_sized(&text, expected);
    write_sized(&text, value);
    return program_operation(PROGRAM_SWAP, arena_adopt(arena, &text), &key, 1, arena);
}

static void run_swap(const struct program_call *call) {
    struct reader reader = reader_of(call->message->text);
    const struct row_range row = row_named(read_sized(&reader));
    const struct view expected = read_sized(&reader);
    const struct view value = read_sized(&reader);
    struct row_page page;
    if (!reader_finished(&reader) || program_read_rows(call, call->operation->key, &row, &page, 1) != BUCKET_DONE) {
        program_refuse_malformed(call);
        return;
    }
    const bool is_expected = view_equal(row_page_value(page), expected);
    struct buffer changes = {0};
    if (is_expected) {
        rows_add_change(&changes, row.first, value);
    }
    program_write_rows(call, call->operation->key, &changes);
    write_u8(call->reply, is_expected ? BUCKET_DONE : BUCKET_REJECTED);
}

/* ---- all of them ---- */

static void run(void *marks, const struct program_call *call) {
    switch ((enum table_program)call->message->kind) {
    case PROGRAM_ACTIONS:
        actions_run(call, marks);
        break;
    case PROGRAM_UPKEEP:
        upkeep_run(call, marks);
        break;
    case PROGRAM_DELIVERY:
        run_delivery(call);
        break;
    case PROGRAM_SWAP:
        run_swap(call);
        break;
    }
}

struct program table_programs(struct delivered_marks *marks) {
    const uint32_t numbers = 1U << PROGRAM_ACTIONS | 1U << PROGRAM_UPKEEP | 1U << PROGRAM_DELIVERY | 1U << PROGRAM_SWAP;
    return (struct program){.numbers = numbers, .self = marks, .run = run};
}
