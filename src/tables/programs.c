#include "tables/programs.h"

#include "base/mutant.h"
#include "items/text.h"
#include "ring/slot.h"
#include "tables/deletion_space.h"
#include "tables/growth/split.h"

struct operation program_operation(enum table_program program, struct view text, const struct view *keys,
                                   size_t key_count, struct arena *arena) {
    struct buffer message = {0};
    script_message_encode(&message,
                          &(struct script_message){
                              .kind = (enum script_kind)program, .text = text, .keys = keys, .key_count = key_count});
    /* A transaction on several slots runs at this node, so that the failure of another cannot leave it in doubt. */
    return (struct operation){.kind = OPERATION_PROGRAM,
                              .key = keys[0],
                              .value = arena_adopt(arena, &message),
                              .transaction = {.on_keys = key_count > 1, .in_steps = keys_span_slots(keys, key_count)}};
}

/* ---- the target of a copy ---- */

struct operation copy_operation(struct view target_key, enum copy_pass pass, enum copy_command command,
                                struct view rows, struct arena *arena) {
    const uint8_t head[] = {(uint8_t)pass, (uint8_t)command};
    return program_operation(PROGRAM_COPY, FORMAT(arena, "%%", view_of(head, sizeof(head)), rows), &target_key, 1,
                             arena);
}

static struct view marker_of(struct view name, struct arena *arena) {
    const uint8_t kind = ROW_MARKER;
    return FORMAT(arena, "%%", view_of(&kind, 1), name);
}

/* The last of COPY_OPEN and COPY_CLOSE that has taken effect, plus twice its pass; or 0. */
static uint8_t copy_phase_of(struct row_page copy_row) {
    struct reader value = reader_of(row_page_value(copy_row));
    return read_u8(&value);
}

/* The rows are sorted, so the changes of one item are neighbours. */
static void undo_changes(const struct row *rows, const struct row_page *markers, size_t count, struct buffer *changes,
                         struct arena *arena) {
    struct view earliest = {0};
    for (size_t i = 0; i < count; i++) {
        struct reader value = reader_of(rows[i].value);
        const struct view time = read_bytes(&value, sizeof(uint64_t));
        if (i == 0 || !view_equal(rows[i].name, rows[i - 1].name)) {
            earliest = row_page_value(markers[i]);
        }
        if (earliest.size == 0 || view_compare(time, earliest) < 0) {
            earliest = time;
            rows_add_change(changes, rows[i].name, read_bytes(&value, reader_left(&value)));
            rows_add_change(changes, marker_of(rows[i].name, arena), time);
        }
    }
}

/* Existing rows are only counted, because they can be large. An empty value removes a merged piece. */
static void add_rows(const struct program_call *call, enum copy_pass pass, struct reader reader,
                     struct buffer *changes) {
    struct row *rows = NULL;
    size_t count = 0;
    for (; reader_left(&reader) > 0; count++) {
        rows = arena_grow(call->memory, rows, count, sizeof(*rows));
        rows[count].name = read_sized(&reader);
        rows[count].value = read_sized(&reader);
    }
    struct row_range *ranges = ARENA_ARRAY(call->memory, struct row_range, 2 * count);
    struct row_page *pages = ARENA_ARRAY(call->memory, struct row_page, 2 * count);
    for (size_t i = 0; i < count; i++) {
        ranges[i] = (struct row_range){.first = rows[i].name, .end = row_after(rows[i].name, call->memory)};
        ranges[count + i] = row_named(marker_of(rows[i].name, call->memory));
    }
    if (reader.failed || program_read_rows(call, call->operation->key, ranges, pages, 2 * count) != BUCKET_DONE) {
        program_refuse_malformed(call);
        return;
    }
    if (pass == COPY_PASS_UNDO) {
        undo_changes(rows, pages + count, count, changes, call->memory);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if ((pages[i].total == 0 || rows[i].value.size == 0) && pages[count + i].total == 0) {
            rows_add_change(changes, rows[i].name, rows[i].value);
        }
    }
}

static void run_copy(const struct program_call *call) {
    enum { STEP_MARKERS = 256 };
    struct reader reader = reader_of(call->message->text);
    const uint8_t pass = read_u8(&reader);
    const uint8_t command = read_u8(&reader);
    const struct row_range ranges[] = {row_named(COPY_ROW), rows_of_kind(ROW_MARKER, STEP_MARKERS, call->memory)};
    struct row_page pages[2] = {0};
    if (pass > COPY_PASS_LAST || command > COPY_CLOSE) {
        program_refuse_malformed(call);
        return;
    }
    enum bucket_status status =
        program_read_rows(call, call->operation->key, ranges, pages, command == COPY_CLOSE ? 2 : 1);
    if (status != BUCKET_DONE) {
        write_u8(call->reply, (uint8_t)status);
        return;
    }
    const int phase = copy_phase_of(pages[0]) - 2 * pass;
    const uint8_t stored = (uint8_t)(2 * pass + command);
    struct buffer changes = {0};
    if (command == COPY_ROWS && phase < COPY_OPEN) {
        status = BUCKET_REJECTED;
    } else if (command > phase) {
        rows_add_change(&changes, COPY_ROW, view_of(&stored, 1));
    } else if (command == COPY_ROWS && phase == COPY_OPEN) {
        add_rows(call, (enum copy_pass)pass, reader, &changes);
    } else if (phase > COPY_CLOSE) {
        pages[1] = (struct row_page){0}; /* the markers are those of a later pass */
    }
    for (uint32_t i = 0; i < pages[1].count; i++) {
        rows_add_change(&changes, pages[1].rows[i].name, VIEW(""));
    }
    program_write_rows(call, call->operation->key, &changes);
    write_u8(call->reply, (uint8_t)status);
    write_u8(call->reply, pages[1].count < pages[1].total ? 1 : 0);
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

/* Returns whether it had anything new. */
static bool run_delivery(const struct program_call *call, struct copy_pace *pace) {
    struct reader reader = reader_of(call->message->text);
    const struct row_range mark = row_named(row_numbered(ROW_DELIVERED, read_varint(&reader), VIEW(""), call->memory));
    const struct row_range ranges[] = {mark, row_named(COPY_ROW)};
    struct row_page pages[2] = {0};
    struct bucket bucket;
    enum bucket_status status = bucket_open(&bucket, call, NULL, call->operation->key, ranges, pages, 2);
    struct reader stored = reader_of(row_page_value(pages[0]));
    const uint64_t first_new = read_u64(&stored);
    uint64_t next = first_new;
    struct deletion_size size = {0}; /* removals free the index, and were paced when their items were deleted */
    while (status == BUCKET_DONE && reader_left(&reader) > 0) {
        const uint64_t sequence = read_varint(&reader);
        const struct view row = read_sized(&reader);
        const struct view value = read_sized(&reader);
        if (hash_has_moved(&bucket.state, row_hash(row))) {
            status = BUCKET_OLD_SCHEMA;
        } else if (sequence >= first_new) {
            rows_add_change(&bucket.changes, row, value);
            if (value.size == 0 && copy_phase_of(pages[1]) == COPY_OPEN) {
                rows_add_change(&bucket.changes, marker_of(row, call->memory), ROW_PRESENT);
            }
            size.added_bytes += value.size;
            next = sequence + 1;
        }
    }
    if (status == BUCKET_DONE && !deletion_space_take(&bucket, pace, size)) {
        deletion_space_refuse(call);
        status = BUCKET_BROKEN;
    }
    const bool is_new = next != first_new;
    if (is_new) {
        next = htole64(next);
        rows_add_change(&bucket.changes, mark.first, view_of(&next, sizeof(next)));
    }
    if (status == BUCKET_DONE && !MUTANT(TALLY_SKIPS_INDEXES)) {
        tally_note_changes(&bucket);
    }
    bucket_close(&bucket, status == BUCKET_DONE);
    write_u8(call->reply, (uint8_t)status);
    return is_new;
}

/* ---- counting ---- */

/* A step changes only the state row, and a full disk must not keep a table from recovering after a loss. */
struct operation count_operation(struct view key, struct count_request request, struct arena *arena) {
    struct buffer text = {0};
    write_varint(&text, request.range_end);
    write_u8(&text, request.needs_digest ? 1 : 0);
    struct operation operation = program_operation(PROGRAM_COUNT, arena_adopt(arena, &text), &key, 1, arena);
    operation.flags |= OPERATION_ALLOWS_OOM;
    return operation;
}

static void run_count(const struct program_call *call) {
    struct reader reader = reader_of(call->message->text);
    struct count_request request = {.range_end = read_varint(&reader)};
    request.needs_digest = read_u8(&reader) != 0;
    if (!reader_finished(&reader)) {
        program_refuse_malformed(call);
        return;
    }
    struct bucket bucket;
    const enum bucket_status status = bucket_open(&bucket, call, NULL, call->operation->key, NULL, NULL, 0);
    const bool has_more = status == BUCKET_DONE && !tally_count_some(&bucket, request);
    bucket_close(&bucket, status == BUCKET_DONE);
    write_u8(call->reply, (uint8_t)status);
    write_u8(call->reply, has_more ? 1 : 0);
}

/* ---- swap ---- */

struct operation swap_operation(struct view key, const struct row_swap *swaps, size_t count, struct arena *arena) {
    struct buffer text = {0};
    for (size_t i = 0; i < count; i++) {
        write_sized(&text, swaps[i].name);
        write_sized(&text, swaps[i].expected);
        write_sized(&text, swaps[i].value);
    }
    return program_operation(PROGRAM_SWAP, arena_adopt(arena, &text), &key, 1, arena);
}

enum bucket_status program_swap_rows(const struct program_call *call, struct view key, const struct row_swap *swaps,
                                     size_t count) {
    for (size_t i = 0; i < count; i++) {
        const struct row_range row = row_named(swaps[i].name);
        struct row_page page;
        if (program_read_rows(call, key, &row, &page, 1) != BUCKET_DONE) {
            program_refuse_malformed(call);
            return BUCKET_BROKEN;
        }
        if (!view_equal(row_page_value(page), swaps[i].expected)) {
            return BUCKET_REJECTED;
        }
    }
    struct buffer changes = {0};
    for (size_t i = 0; i < count; i++) {
        rows_add_change(&changes, swaps[i].name, swaps[i].value);
    }
    program_write_rows(call, key, &changes);
    return BUCKET_DONE;
}

static void run_swap(const struct program_call *call) {
    enum { SWAPS_MAX = 2 };
    struct reader reader = reader_of(call->message->text);
    struct row_swap swaps[SWAPS_MAX];
    size_t count = 0;
    for (; count < SWAPS_MAX && reader_left(&reader) > 0; count++) {
        swaps[count].name = read_sized(&reader);
        swaps[count].expected = read_sized(&reader);
        swaps[count].value = read_sized(&reader);
    }
    if (count == 0 || !reader_finished(&reader)) {
        program_refuse_malformed(call);
        return;
    }
    write_u8(call->reply, (uint8_t)program_swap_rows(call, call->operation->key, swaps, count));
}

/* ---- all of them ---- */

/* Only requests and their index rows count as load. A split would make the other programs more frequent. */
static void run(void *self, const struct program_call *call) {
    struct program_notes *notes = self;
    uint32_t *runs = &notes->runs[load_slot(call->operation->key)];
    switch ((enum table_program)call->message->kind) {
    case PROGRAM_ACTIONS:
        ++*runs;
        actions_run(call, notes);
        break;
    case PROGRAM_UPKEEP:
        upkeep_run(call, notes);
        break;
    case PROGRAM_DELIVERY:
        *runs += run_delivery(call, &notes->deletion_pace) ? 1 : 0;
        break;
    case PROGRAM_COPY:
        run_copy(call);
        break;
    case PROGRAM_SPLIT:
        split_run(call);
        break;
    case PROGRAM_COUNT:
        run_count(call);
        break;
    case PROGRAM_SWAP:
        run_swap(call);
        break;
    case PROGRAM_EXCHANGE:
        break;
    }
}

struct program table_programs(struct program_notes *notes) {
    const uint32_t numbers = 1U << PROGRAM_ACTIONS | 1U << PROGRAM_UPKEEP | 1U << PROGRAM_DELIVERY |
                             1U << PROGRAM_SWAP | 1U << PROGRAM_COPY | 1U << PROGRAM_SPLIT | 1U << PROGRAM_COUNT;
    return (struct program){.numbers = numbers, .self = notes, .run = run};
}
