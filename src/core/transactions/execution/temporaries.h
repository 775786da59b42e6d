/* Applications store a union or an intersection, read a page of it and delete it, all in one transaction. Such a
 * *temporary* needs no versions and no trees. So when a program stores a large set or sorted set, the key's copy gets
 * only the first element, and the whole result stays beside it as a plain array:
 *
 *     kept --a command of its type reads it, or a recipe does--> kept
 *       +--the key is deleted or replaced--> dropped
 *       +--any other operation on the key, or the end of the program--> written to the copy
 *
 * That one element gives the key its keyspace events, and leaves a tombstone for WATCH.
 *
 * Invariant: no temporary outlasts its program, so a commit never has only the first element. */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_TEMPORARIES_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_TEMPORARIES_H

#include "transactions/execution/execution.h"
#include "types/element_source.h"

/* `elements` is a list of wire/transactions/transfer_message.h with `count` entries. */
struct stored_result {
    enum value_type kind;
    struct view elements;
    uint64_t count;
    bool is_too_large; /* to be written */
};

bool temporary_suits(const struct execution *execution, const struct stored_result *result);
/* The key's copy must have been replaced with the result's first element. */
void temporary_keep(struct execution *execution, struct execution_key *key, const struct stored_result *result);
/* The elements to read in place of the copy's, or NULL if the key has no temporary. */
struct element_source *temporary_source(const struct execution_key *key);
void temporary_drop(struct execution *execution, struct execution_key *key);
/* Drops or writes the key's temporary, unless the operation can read it. This can end the run. */
void temporary_prepare_for(struct execution *execution, struct execution_key *key, const struct operation *operation);
/* Writes those that are left, or drops them if the run has ended. */
void temporaries_finish(struct execution *execution);

#endif
