/* Compiles the expressions of a request, or the legacy parameters that came before them. */
#ifndef GRAMME_DYNAMODB_REQUEST_EXPRESSIONS_H
#define GRAMME_DYNAMODB_REQUEST_EXPRESSIONS_H

#include "dynamodb/request/fields.h"
#include "items/expression.h"

enum clause {
    CLAUSE_UPDATE,
    CLAUSE_CONDITION,
    CLAUSE_PROJECTION,
    CLAUSE_QUERY_FILTER,
    CLAUSE_SCAN_FILTER,
    CLAUSE_KEY_CONDITION,
    CLAUSES
};

#define WITH(clause) (1U << (clause))

/* NULL for a clause that the request does not have. */
struct expressions {
    struct expression *of[CLAUSES];
};

/* Reads the clauses that have a bit in `clauses`. Returns call_is_valid(). */
bool expressions_read(struct fields fields, unsigned clauses, struct expressions *ret_expressions);

/* ---- legacy.c ---- */

/* Returns NULL if the field is absent or empty. */
struct expression *legacy_read(struct fields fields, enum clause clause, const char *name);

#endif
