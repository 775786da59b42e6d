/* A JSON document as a tree in an arena. */
#ifndef GRAMME_DYNAMODB_REQUEST_JSON_VALUE_H
#define GRAMME_DYNAMODB_REQUEST_JSON_VALUE_H

#include "base/arena.h"

enum json_kind { JSON_IS_NULL, JSON_IS_BOOL, JSON_IS_NUMBER, JSON_IS_STRING, JSON_IS_LIST, JSON_IS_OBJECT };

struct json_value {
    enum json_kind kind;
    uint32_t count;   /* of a list or an object */
    struct view name; /* within an object */
    struct view text; /* of a string without its escapes, or a number or a boolean as written */
    const struct json_value *first;
    const struct json_value *next;
};

/* The texts may borrow from the document. The tree may take about `bytes_max`. Returns what is wrong with the
 * document, or NULL. */
const char *json_value_parse(struct view document, size_t bytes_max, struct arena *arena,
                             const struct json_value **ret_value);

/* The last field of that name. Returns NULL if it is missing or null, or if `object` is NULL. */
const struct json_value *json_value_field(const struct json_value *object, struct view name);

#endif
