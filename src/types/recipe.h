/* A recipe says where a key's new collection comes from, without holding a copy of any stored collection. It is the
 * value of an OPERATION_STORE or OPERATION_COMBINE, which never leaves its shard. The core follows it in one step if
 * that costs little (transactions/execution/recipes.h), and otherwise in many (transactions/execution/transfer.h).
 *
 * The operation's answer is a reply: that of the command, or else 1. With OPERATION_IF_ABSENT, a key that exists stays
 * as it is and the reply is 0. */
#ifndef GRAMME_TYPES_RECIPE_H
#define GRAMME_TYPES_RECIPE_H

#include "types/type_call.h"
#include "wire/operation.h"

enum recipe_kind {
    RECIPE_COPY,     /* the elements of the only source */
    RECIPE_COMMAND,  /* the result of a command on the sources; one that only reads stores nothing */
    RECIPE_ELEMENTS, /* the elements in the recipe */
};

struct recipe {
    enum recipe_kind kind;
    const struct view *sources; /* stored names */
    size_t source_count;
    uint64_t expires_at_ms;          /* of the new collection; 0: never */
    struct hybrid_time backdated_to; /* or 0 (wire/operations/restore_message.h) */
    const struct view *arguments;    /* COMMAND */
    size_t argument_count;
    int protocol;
    enum value_type element_kind; /* ELEMENTS */
    struct view elements;         /* a list of wire/transactions/transfer_message.h */
};

void recipe_encode(struct buffer *buffer, const struct recipe *recipe);
/* Borrows `bytes`, which recipe_encode() wrote. */
struct recipe recipe_decode(struct view bytes, struct arena *arena);

/* Whether the result for a range of names depends only on the sources' elements in that range. */
bool recipe_works_on_slices(const struct recipe *recipe);
/* Whether the result is the elements of the only source, or some of them that `recipe_selected_span()` can find. */
bool recipe_copies(const struct recipe *recipe);
/* Encodes which elements such a recipe copies; nothing if it copies all. */
void recipe_write_selection(const struct recipe *recipe, struct buffer *selection);
/* The ranks in ORDER_BY_SCORE that a selection names. Its bytes may come from anywhere. */
struct span recipe_selected_span(struct view selection, struct element_source *source, struct arena *arena);

/* The commit of one key takes one step. More elements would keep its shard from other clients for too long. */
enum { RECIPE_ONE_STEP_ELEMENTS_MAX = 131072 };

struct recipe_size {
    uint64_t reads;
    uint64_t results;
};

/* How many elements it reads and yields at least, if its sources have that many. */
struct recipe_size recipe_least_size(const struct recipe *recipe, const uint64_t *counts, struct arena *arena);

/* Runs a COMMAND on the call's sources, and writes its reply. If it stores something, this appends the elements to the
 * list and returns their kind. Otherwise it returns VALUE_TOMBSTONE, and `call->has_failed` says whether it failed. */
enum value_type recipe_run_command(const struct recipe *recipe, struct type_call *call, struct buffer *elements);
/* Appends all of a collection to a list of elements. */
void recipe_list_elements(const struct collection *collection, struct buffer *elements);
/* The changes that set the listed elements. */
struct element_write recipe_changes(enum value_type kind, struct view elements, struct arena *arena);
/* The single operation that replaces the key with the listed elements. Its value is written to the buffer. */
struct operation recipe_write(struct view key, enum value_type kind, struct view elements, uint64_t expires_at_ms,
                              struct buffer *value, struct arena *arena);

#endif
