#include "cli/dynamodb/files/json_stream.h"

#include "base/heap.h"
#include "base/text/utf8.h"
#include "dynamodb/request/json_surrogates.h"
#include "items/text.h"

#include <yajl/yajl_parse.h>

enum {
    DEPTH_MAX = 100,         /* each level of an item takes two */
    TYPE_NAME_BYTES_MAX = 2, /* of the types that have a list: L, SS, NS and BS. A table's name is longer. */
    LONG_LINE_BYTES = 1024 * 1024,
    TOKEN_BYTES_MAX = 16 * 1024 * 1024, /* escapes make the 400 KB of an item at most six times as long */
    TREE_BYTES_MAX = 128 * 1024 * 1024, /* two images of an item that has only the smallest values */
};

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define TOO_LARGE       "this value is far larger than the 400 KB that an item can have"

struct open_value {
    struct json_value *value;
    struct json_value *last; /* of its children */
};

struct piece_builder {
    struct json_piece piece;
    struct arena arena;
};

struct json_stream {
    json_piece_taker *take;
    void *self;
    yajl_handle parser;

    struct buffer pending; /* text that the parser has not got yet */
    size_t searched;       /* the bytes at the start of `pending` that have no place to cut */
    struct view chunk;     /* that the parser is reading */
    uint64_t chunk_offset;
    uint64_t token_offset; /* of the chunk in which the last name or value has ended */
    size_t counted;        /* the bytes at the start of `chunk` whose line feeds have been counted */
    uint64_t line;
    uint64_t line_offset;

    struct open_value open[DEPTH_MAX];
    uint32_t depth;
    uint32_t outer_depth; /* the number of open lists around the outer pieces */
    uint32_t inner_depth; /* of the inner pieces; 0 unless their list is open */
    struct piece_builder outer;
    struct piece_builder inner;
    struct view name; /* of the next value */

    struct view problem;
    struct text_place problem_place;
    struct arena scratch;
};

/* ---- places ---- */

static void count_lines(struct json_stream *stream, size_t end) {
    while (stream->counted < end) {
        stream->counted += view_find(view_slice(stream->chunk, stream->counted, end - stream->counted), '\n');
        if (stream->counted < end) {
            stream->line++;
            stream->line_offset = stream->chunk_offset + ++stream->counted;
        }
    }
}

/* The place of the last byte that the parser has read. */
static struct text_place current_place(struct json_stream *stream) {
    const size_t read = view_truncated(stream->chunk, yajl_get_bytes_consumed(stream->parser)).size;
    const size_t last = read > 0 ? read - 1 : 0;
    count_lines(stream, last);
    return (struct text_place){stream->line, stream->chunk_offset + last - stream->line_offset + 1};
}

/* Between two chunks, the problem's place is the end of the last one. */
static bool stop(struct json_stream *stream, struct view problem) {
    stream->problem = problem;
    return false;
}

static bool fail(struct json_stream *stream, struct view problem) {
    stream->problem_place = current_place(stream);
    return stop(stream, problem);
}

/* ---- trees ---- */

static struct piece_builder *current_builder(struct json_stream *stream) {
    return stream->inner_depth > 0 ? &stream->inner : &stream->outer;
}

static bool is_between_pieces(const struct json_stream *stream) {
    return stream->depth == (stream->inner_depth > 0 ? stream->inner_depth : stream->outer_depth);
}

static bool pass_piece_on(struct json_stream *stream) {
    struct piece_builder *builder = current_builder(stream);
    const bool goes_on = stream->take(stream->self, &builder->piece);
    arena_reset(&builder->arena);
    return goes_on;
}

static bool keep_text(struct json_stream *stream, struct view text, struct view *ret_copy) {
    stream->token_offset = stream->chunk_offset;
    *ret_copy = text.size > 0 ? arena_copy(&current_builder(stream)->arena, text) : VIEW("");
    return utf8_is_valid(text) ||
           fail(stream,
                VIEW("the text is not valid UTF-8; save the file as UTF-8, or as UTF-16 with a byte order mark"));
}

/* Whether the elements of the list that has just been opened are inner pieces. */
static bool is_split(const struct json_stream *stream, const struct json_value *list) {
    const uint32_t level = stream->depth - 1 - stream->outer_depth;
    return stream->inner_depth == 0 &&
           (level == 1 || (level == 2 && list->name.size > TYPE_NAME_BYTES_MAX &&
                           view_equal(stream->open[stream->depth - 2].value->name, VIEW("RequestItems"))));
}

static bool add_value(struct json_stream *stream, enum json_kind kind, struct view text) {
    struct piece_builder *builder = current_builder(stream);
    if (kind >= JSON_IS_LIST && stream->depth == DEPTH_MAX) {
        return fail(stream, VIEW("the JSON is nested more deeply than the 32 levels that an item can have"));
    }
    if (kind == JSON_IS_LIST && stream->depth == stream->outer_depth) {
        stream->outer_depth = ++stream->depth;
        return true;
    }
    if (arena_bytes(&builder->arena) > TREE_BYTES_MAX) {
        return fail(stream, VIEW(TOO_LARGE));
    }
    struct json_value *value = ARENA_ARRAY(&builder->arena, struct json_value, 1);
    *value = (struct json_value){.kind = kind, .name = stream->name};
    stream->name = VIEW("");
    if (!keep_text(stream, text, &value->text)) {
        return false;
    }
    if (is_between_pieces(stream)) {
        builder->piece.value = value;
        builder->piece.place = current_place(stream);
    } else {
        struct open_value *parent = &stream->open[stream->depth - 1];
        *(parent->value->count++ == 0 ? &parent->value->first : &parent->last->next) = value;
        parent->last = value;
    }
    if (kind < JSON_IS_LIST) {
        return !is_between_pieces(stream) || pass_piece_on(stream);
    }
    stream->open[stream->depth++] = (struct open_value){.value = value};
    if (kind == JSON_IS_LIST && is_split(stream, value)) {
        stream->inner_depth = stream->depth;
        stream->inner.piece.list = value;
    }
    return true;
}

static int on_end(void *self) {
    struct json_stream *stream = self;
    if (stream->depth == stream->outer_depth) {
        stream->outer_depth = --stream->depth;
        return true;
    }
    if (stream->depth == stream->inner_depth) {
        stream->inner_depth = 0;
    }
    stream->depth--;
    return !is_between_pieces(stream) || pass_piece_on(stream);
}

static int on_null(void *self) {
    return add_value(self, JSON_IS_NULL, VIEW("null"));
}

static int on_boolean(void *self, int value) {
    return add_value(self, JSON_IS_BOOL, value != 0 ? VIEW("true") : VIEW("false"));
}

static int on_number(void *self, const char *text, size_t size) {
    return add_value(self, JSON_IS_NUMBER, view_of(text, size));
}

static int on_string(void *self, const unsigned char *text, size_t size) {
    return add_value(self, JSON_IS_STRING, view_of(text, size));
}

static int on_name(void *self, const unsigned char *text, size_t size) {
    struct json_stream *stream = self;
    return keep_text(stream, view_of(text, size), &stream->name);
}

static int on_object(void *self) {
    return add_value(self, JSON_IS_OBJECT, VIEW(""));
}

static int on_list(void *self) {
    return add_value(self, JSON_IS_LIST, VIEW(""));
}

/* ---- text ---- */

/* Files that were joined with cat have a mark at the start of a line, where it cannot belong to a string. */
static void blank_byte_order_marks(uint8_t *text, size_t size) {
    const struct view mark = VIEW(BYTE_ORDER_MARK);
    const struct view all = view_of(text, size);
    for (size_t at = view_find(all, mark.data[0]); at < size;
         at += 1 + view_find(view_from(all, at + 1), mark.data[0])) {
        if (at > 0 && text[at - 1] == '\n' && view_starts_with(view_from(all, at), mark)) {
            memset(text + at, ' ', mark.size);
        }
    }
}

/* YAJL's message reads "parse error: CAUSE\n", and some causes end with a full stop. */
static bool fail_with_syntax_error(struct json_stream *stream) {
    unsigned char *message = yajl_get_error(stream->parser, 0, NULL, 0);
    struct view cause = view_of_string((const char *)message);
    (void)view_take_until(&cause, ':');
    cause = view_trimmed(view_take_until(&cause, '\n'));
    cause.size -= view_ends_with(cause, VIEW(".")) ? 1 : 0;
    if (view_find(stream->chunk, '\0') < stream->chunk.size) {
        cause = VIEW("it has zero bytes; UTF-16 needs a byte order mark");
    }
    (void)fail(stream, FORMAT(&stream->scratch, "not valid JSON (%)", cause));
    yajl_free_error(stream->parser, message);
    return false;
}

/* Gives the parser the first bytes of `pending`. */
static bool parse(struct json_stream *stream, size_t size) {
    uint8_t *text = stream->pending.data + stream->pending.begin;
    blank_byte_order_marks(text, size);
    arena_reset(&stream->scratch);
    stream->chunk_offset += stream->chunk.size;
    stream->chunk = json_without_lone_surrogates(view_of(text, size), &stream->scratch);
    stream->counted = 0;
    const yajl_status status = yajl_parse(stream->parser, stream->chunk.data, size);
    if (status != yajl_status_ok) {
        return status == yajl_status_error && fail_with_syntax_error(stream);
    }
    stream->problem_place = current_place(stream);
    count_lines(stream, size);
    buffer_consume(&stream->pending, size);
    return true;
}

/* A chunk must not end within an escape, or a pair of surrogates would be taken for two lone ones. It should not end
 * within a string either, because YAJL would read that string again, and slowly. Returns 0 to wait for more text. */
static size_t find_chunk_end(struct json_stream *stream) {
    const struct view text = buffer_view(&stream->pending);
    const struct view fresh = view_from(text, stream->searched);
    const uint8_t *end = memrchr(fresh.data, '\n', fresh.size);
    if ((end == NULL || end == text.data) && text.size > LONG_LINE_BYTES) {
        end = memrchr(fresh.data, ',', fresh.size);
        end = end != NULL ? end : memrchr(fresh.data, '}', fresh.size);
    }
    const size_t size = end != NULL ? (size_t)(end - text.data) : 0;
    stream->searched = text.size - size;
    return size;
}

bool json_stream_feed(struct json_stream *stream, struct view text) {
    if (text.size == 0) {
        return true;
    }
    buffer_append_view(&stream->pending, text);
    const size_t size = find_chunk_end(stream);
    if (size > 0 && !parse(stream, size)) {
        return false;
    }
    if (stream->chunk_offset - stream->token_offset + buffer_size(&stream->pending) <= TOKEN_BYTES_MAX) {
        return true;
    }
    /* The text may be no JSON at all, which the parser explains better. */
    return parse(stream, buffer_size(&stream->pending)) && stop(stream, VIEW(TOO_LARGE));
}

bool json_stream_finish(struct json_stream *stream) {
    if (buffer_size(&stream->pending) > 0 && !parse(stream, buffer_size(&stream->pending))) {
        return false;
    }
    if (stream->depth > 0) {
        return stop(stream, VIEW("the file ends in the middle of its JSON, so it is truncated; save or copy it again"));
    }
    /* This ends a number, and is an error within a string. yajl_complete_parse() would overlook an open string. */
    buffer_append_byte(&stream->pending, '\n');
    return parse(stream, 1);
}

struct view json_stream_problem(const struct json_stream *stream, struct text_place *ret_place) {
    *ret_place = stream->problem_place;
    return stream->problem;
}

struct json_stream *json_stream_new(json_piece_taker *take, void *self) {
    static const yajl_callbacks callbacks = {.yajl_null = on_null,
                                             .yajl_boolean = on_boolean,
                                             .yajl_number = on_number,
                                             .yajl_string = on_string,
                                             .yajl_start_map = on_object,
                                             .yajl_map_key = on_name,
                                             .yajl_end_map = on_end,
                                             .yajl_start_array = on_list,
                                             .yajl_end_array = on_end};
    struct json_stream *stream = heap_take(sizeof(*stream));
    *stream = (struct json_stream){
        .take = take, .self = self, .parser = yajl_alloc(&callbacks, NULL, stream), .line = 1, .name = VIEW("")};
    (void)yajl_config(stream->parser, yajl_allow_multiple_values, 1);
    (void)yajl_config(stream->parser, yajl_dont_validate_strings, 1); /* it would accept overlong forms */
    return stream;
}

void json_stream_free(struct json_stream *stream) {
    yajl_free(stream->parser);
    buffer_release(&stream->pending);
    arena_release(&stream->outer.arena);
    arena_release(&stream->inner.arena);
    arena_release(&stream->scratch);
    heap_give(stream);
}
