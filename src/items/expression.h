/* The one form into which conditions, filters, key conditions, updates and projections are compiled, whether they come
 * as expressions, as legacy parameters or as PartiQL. It has no placeholders any more. All memory is in an arena. */
#ifndef GRAMME_ITEMS_EXPRESSION_H
#define GRAMME_ITEMS_EXPRESSION_H

#include "items/attribute.h"

/* The parsers refuse anything deeper, so that every function on an expression may recurse. */
enum { EXPRESSION_DEPTH_MAX = 600 };

struct path_step {
    struct view name; /* empty: the step is an index of a list */
    uint32_t index;
};

struct path {
    struct path_step *steps;
    uint32_t count;
};

/* The values are sent between nodes. */
enum expression_kind {
    /* Operands. */
    EXPRESSION_PATH,
    EXPRESSION_VALUE,
    EXPRESSION_SIZE,
    EXPRESSION_IF_NOT_EXISTS,
    EXPRESSION_LIST_APPEND,
    EXPRESSION_PLUS,
    EXPRESSION_MINUS,
    /* Conditions. */
    EXPRESSION_EQUAL,
    EXPRESSION_NOT_EQUAL,
    EXPRESSION_LESS,
    EXPRESSION_LESS_OR_EQUAL,
    EXPRESSION_GREATER,
    EXPRESSION_GREATER_OR_EQUAL,
    EXPRESSION_BETWEEN,
    EXPRESSION_IN,
    EXPRESSION_EXISTS,
    EXPRESSION_NOT_EXISTS,
    EXPRESSION_HAS_TYPE,
    EXPRESSION_BEGINS_WITH,
    EXPRESSION_CONTAINS,
    EXPRESSION_AND,
    EXPRESSION_OR,
    EXPRESSION_NOT,
    /* Actions. The first operand is the path that they change. */
    EXPRESSION_SET,
    EXPRESSION_REMOVE,
    EXPRESSION_ADD,
    EXPRESSION_DELETE,
    EXPRESSION_ADD_OR_APPEND, /* the ADD of AttributeUpdates, which also takes a list */
    /* The actions of an update, or the paths of a projection. */
    EXPRESSION_SERIES,
    EXPRESSION_KINDS
};

struct expression {
    enum expression_kind kind;
    struct path path;       /* EXPRESSION_PATH */
    struct attribute value; /* EXPRESSION_VALUE */
    struct expression **operands;
    uint32_t count;
    bool has_parentheses; /* only for the parser */
};

static inline bool expression_is_condition(const struct expression *expression) {
    return expression->kind >= EXPRESSION_EQUAL && expression->kind <= EXPRESSION_NOT;
}

/* The operator or function as an expression writes it, such as <= or begins_with. */
struct view expression_kind_name(enum expression_kind kind);
bool expression_kind_takes(enum expression_kind kind, size_t operands);

/* `first` and `second` may be NULL. */
struct expression *expression_new(enum expression_kind kind, struct expression *first, struct expression *second,
                                  struct arena *arena);
void expression_add(struct expression *expression, struct expression *operand, struct arena *arena);
struct expression *expression_of_name(struct view name, struct arena *arena);
struct expression *expression_of_value(struct attribute value, struct arena *arena);
/* AND or OR of two conditions, either of which may be NULL. It adds to `first` if that has the same kind. */
struct expression *expression_join(enum expression_kind kind, struct expression *first, struct expression *second,
                                   struct arena *arena);

/* The path of an element of a series. */
static inline struct path expression_target(const struct expression *element) {
    return element->kind == EXPRESSION_PATH ? element->path : element->operands[0]->path;
}

/* Whether any path in it begins with the name. `expression` may be NULL. */
bool expression_mentions(const struct expression *expression, struct view name);

/* Orders paths step by step. A path comes just before those that it contains. */
int path_compare(struct path a, struct path b);
/* Sorts a series by its paths, as updating and projecting require. Returns DynamoDB's message if two of them overlap or
 * conflict, or else an empty text. */
struct view expression_sort_series(struct expression *series, struct arena *arena);
/* As DynamoDB's messages write it: [a, [0], b]. */
struct view path_text(struct path path, struct arena *arena);

/* `expression` may be NULL. */
void expression_write(struct buffer *buffer, const struct expression *expression);
/* Borrows from the reader's bytes. The reader fails if they are malformed. */
struct expression *expression_read(struct reader *reader, struct arena *arena);

#endif
