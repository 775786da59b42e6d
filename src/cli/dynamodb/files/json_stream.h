/* Parses a series of JSON values in bounded memory, by splitting the lists that can be as long as a table. It passes
 * on two kinds of pieces:
 *
 *     outer    a value at the top of the text, or in a list there       [OUTER, OUTER]   OUTER OUTER
 *     inner    an element of a list that is a field of an outer one     {"Items": [INNER, INNER], "Count": 2}
 *              or of its field RequestItems                             {"RequestItems": {"Orders": [INNER]}}
 *
 * An outer piece comes after its inner pieces, and has empty lists in their place. No item is ever split, because in
 * DynamoDB JSON each attribute is an object. This module does no I/O. */
#ifndef GRAMME_CLI_DYNAMODB_FILES_JSON_STREAM_H
#define GRAMME_CLI_DYNAMODB_FILES_JSON_STREAM_H

#include "dynamodb/request/json_value.h"

/* Both count from 1. The column counts bytes of UTF-8. */
struct text_place {
    uint64_t line;
    uint64_t column;
};

struct json_piece {
    const struct json_value *value;
    const struct json_value *list; /* that an inner piece belongs to; NULL for an outer piece */
    struct text_place place;       /* of its start */
};

/* The piece is valid only during the call. Returns false to stop the stream. */
typedef bool json_piece_taker(void *self, const struct json_piece *piece);

struct json_stream *json_stream_new(json_piece_taker *take, void *self);
void json_stream_free(struct json_stream *stream);

/* The text may end anywhere. Both return false once the stream has stopped, and must not be called after that. */
bool json_stream_feed(struct json_stream *stream, struct view text);
bool json_stream_finish(struct json_stream *stream);

/* What is wrong with the text. It is empty if nothing is, or if the taker has stopped the stream. */
struct view json_stream_problem(const struct json_stream *stream, struct text_place *ret_place);

#endif
