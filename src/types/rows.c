#include "types/rows.h"

#include "types/commands.h"

enum { ROWS_ARGUMENT = 2 };

/* ---- for the sender ---- */

static struct view command_of(struct view name, struct view argument, struct arena *arena) {
    struct buffer encoded = {0};
    type_arguments_encode(&encoded, (struct view[]){name, VIEW(""), argument}, 3, 2);
    return arena_adopt(arena, &encoded);
}

struct view rows_query(const struct row_range *ranges, size_t count, struct arena *arena) {
    struct buffer encoded = {0};
    for (const struct row_range *range = ranges; range < ranges + count; range++) {
        write_sized(&encoded, range->first);
        write_sized(&encoded, range->end);
        write_u8(&encoded, range->is_backwards ? 1 : 0);
        write_varint(&encoded, range->count_max);
        write_varint(&encoded, range->bytes_max);
    }
    const struct view command = command_of(VIEW("gramme.rows"), buffer_view(&encoded), arena);
    buffer_release(&encoded);
    return command;
}

bool rows_decode(struct view reply, struct arena *arena, struct row_page *ret_pages, size_t count) {
    struct reader reader = reader_of(reply);
    if (read_u8(&reader) != '+') {
        return false;
    }
    for (struct row_page *page = ret_pages; page < ret_pages + count; page++) {
        page->total = read_u32(&reader);
        page->count = read_u32(&reader);
        if (page->count > reader_left(&reader) || page->count > page->total) {
            return false;
        }
        struct row *rows = ARENA_ARRAY(arena, struct row, page->count);
        for (uint32_t i = 0; i < page->count; i++) {
            rows[i].name = read_sized(&reader);
            rows[i].value = read_sized(&reader);
        }
        page->rows = rows;
    }
    return reader_finished(&reader);
}

void rows_add_change(struct buffer *changes, struct view name, struct view value) {
    write_sized(changes, name);
    write_sized(changes, value);
}

void rows_add_removal(struct buffer *changes, struct view first, struct view end) {
    rows_add_change(changes, VIEW(""), first);
    rows_add_change(changes, VIEW(""), end);
}

struct view rows_update(struct view changes, struct arena *arena) {
    return command_of(VIEW("gramme.putrows"), changes, arena);
}

/* ---- the commands ---- */

static uint32_t rank_of(const struct collection *rows, struct view name) {
    return collection_rank(rows, ORDER_BY_NAME, (struct element_bound){.side = BOUND_BEFORE_NAME, .name = name});
}

static void write_one_row(struct type_call *call, const struct collection *rows, struct view name) {
    const struct item *row = collection_find(rows, name);
    write_u32(call->reply, row != NULL ? 1 : 0);
    write_u32(call->reply, row != NULL ? 1 : 0);
    if (row != NULL) {
        rows_add_change(call->reply, row->name, row->bytes);
    }
}

static void write_range(struct type_call *call, const struct collection *rows, const struct row_range *range) {
    struct span span = {rank_of(rows, range->first), rank_of(rows, range->end)};
    const uint32_t total = span_count(span);
    const uint32_t wanted = total < range->count_max ? total : range->count_max;
    span =
        range->is_backwards ? (struct span){span.to - wanted, span.to} : (struct span){span.from, span.from + wanted};
    write_u32(call->reply, total);
    write_u32(call->reply, 0);
    const size_t start = buffer_size(call->reply);
    struct collection_cursor cursor =
        collection_cursor(rows, ORDER_BY_NAME, span, range->is_backwards ? BACKWARDS : FORWARDS);
    const struct item *row;
    uint32_t count = 0;
    while (buffer_size(call->reply) - start < range->bytes_max && (row = collection_next(&cursor)) != NULL) {
        rows_add_change(call->reply, row->name, row->bytes);
        count++;
    }
    count = htole32(count);
    memcpy(call->reply->data + call->reply->begin + start - sizeof(count), &count, sizeof(count));
}

static void read_rows(struct type_call *call) {
    const struct collection *rows = type_open(call, VALUE_ITEM);
    if (rows == NULL) {
        return;
    }
    write_u8(call->reply, '+');
    for (struct reader reader = reader_of(call->arguments[ROWS_ARGUMENT]);
         reader_left(&reader) > 0 && buffer_size(call->reply) < LIMIT_OUTPUT_BYTES;) {
        struct row_range range;
        range.first = read_sized(&reader);
        range.end = read_sized(&reader);
        range.is_backwards = read_u8(&reader) != 0;
        range.count_max = (uint32_t)read_varint(&reader);
        range.bytes_max = (uint32_t)read_varint(&reader);
        if (range.end.size == 0) {
            write_one_row(call, rows, range.first);
        } else {
            write_range(call, rows, &range);
        }
    }
}

static void change_rows(struct type_call *call) {
    struct collection *rows = type_open(call, VALUE_ITEM);
    for (struct reader reader = reader_of(call->arguments[ROWS_ARGUMENT]); rows != NULL && reader_left(&reader) > 0;) {
        const struct view name = read_sized(&reader);
        const struct view value = read_sized(&reader);
        if (name.size == 0 && !rows->is_changed && read_sized(&reader).size == 0 && !reader.failed) {
            struct span span = {rank_of(rows, value), rank_of(rows, read_sized(&reader))};
            span.to = span_count(span) > ROWS_REMOVED_MAX ? span.from + ROWS_REMOVED_MAX : span.to;
            collection_remove_spans(rows, &span, span.from < span.to ? 1 : 0);
        } else if (reader.failed || name.size == 0) {
            type_syntax_error(call);
            return;
        } else if (value.size > 0) {
            (void)collection_set(rows, name, value);
        } else {
            (void)collection_remove_names(rows, &name, 1);
        }
    }
    if (rows != NULL) {
        write_u8(call->reply, '+');
    }
}

static const struct type_command commands[] = {
    INTERNAL("gramme.rows", read_rows, TYPE_READS),
    INTERNAL("gramme.putrows", change_rows, TYPE_WRITES),
};

const struct type_table row_commands = TYPE_TABLE(commands);
