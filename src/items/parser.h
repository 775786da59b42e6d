/* Compiles the text of DynamoDB's expressions. */
#ifndef GRAMME_ITEMS_PARSER_H
#define GRAMME_ITEMS_PARSER_H

#include "items/expression.h"

enum { EXPRESSION_BYTES_MAX = 4096 };

enum expression_use { USE_CONDITION, USE_UPDATE, USE_PROJECTION };

/* An entry of ExpressionAttributeNames, whose value is a string, or of ExpressionAttributeValues. */
struct placeholder {
    struct view key; /* with its # or : */
    struct attribute value;
    bool is_used;
};

struct placeholders {
    struct placeholder *all;
    size_t count;
    size_t used_bytes; /* counted for each use */
};

/* Returns DynamoDB's message without its "Invalid ...Expression: ", or an empty text. A series comes back sorted. */
struct view expression_parse(struct view text, enum expression_use use, struct placeholders *placeholders,
                             struct arena *arena, struct expression **ret_expression);

#endif
