/* Compiles a statement in DynamoDB's subset of PartiQL.
 *
 *     SELECT * | path, ... FROM table[.index] [WHERE condition] [ORDER BY name [ASC | DESC], ...]
 *     INSERT INTO table VALUE {'name': value, ...}
 *     UPDATE table {SET path = value, ... | REMOVE path, ...}... WHERE condition [RETURNING ALL | MODIFIED OLD | NEW *]
 *     FROM table WHERE condition {SET ... | REMOVE ...}... [RETURNING ...]
 *     DELETE FROM table WHERE condition [RETURNING ALL OLD *]
 *     EXISTS(SELECT ...) */
#ifndef GRAMME_ITEMS_STATEMENT_H
#define GRAMME_ITEMS_STATEMENT_H

#include "items/expression.h"

enum statement_kind { STATEMENT_SELECT, STATEMENT_INSERT, STATEMENT_UPDATE, STATEMENT_DELETE, STATEMENT_EXISTS };

/* What a write returns. The order is that of DynamoDB's ReturnValues. */
enum returned { RETURNS_NONE, RETURNS_ALL_OLD, RETURNS_UPDATED_OLD, RETURNS_ALL_NEW, RETURNS_UPDATED_NEW };

struct order_term {
    struct view name;
    bool is_descending;
};

struct statement {
    enum statement_kind kind;
    struct view table;
    struct view index;
    struct expression *series; /* SELECT: its paths as written, or NULL for all. UPDATE: its actions, sorted */
    struct expression *where;  /* may be NULL for a SELECT */
    struct attribute item;     /* INSERT */
    struct order_term *order;
    size_t order_count;
    enum returned returned;
};

/* `parameters` is a list with a value for each ?. Returns the message of an error, or an empty text. */
struct view statement_parse(struct view text, struct attribute parameters, struct arena *arena,
                            struct statement *ret_statement);

#endif
