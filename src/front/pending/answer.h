/* Turns the results of a pending command into its reply, or into an error. */
#ifndef GRAMME_FRONT_PENDING_ANSWER_H
#define GRAMME_FRONT_PENDING_ANSWER_H

#include "front/pending/pending.h"

#define ERROR_UNREADABLE_KEY "IOERR the data stored under this key cannot be read"

/* A command that runs on copies reads all of its keys in one step, and the arena is not freed in between. Limiting the
 * arena's growth bounds both the memory and the time of that step. */
enum { ARENA_GROWTH_BYTES_MAX = 256 * 1024 * 1024 };
#define ERROR_ARENA_GROWTH                                                                                             \
    "ERR the values together are larger than the 256 MiB that one command may read atomically; use fewer keys at a "   \
    "time"

/* The error for any other outcome. */
struct view outcome_text(enum outcome outcome, struct view detail);

void answer_error(struct answer *answer, struct view text);
/* Like answer_error() and answer_count_failure(), for one of Gramme's own limits (wire/limit_errors.h). */
void answer_limit_error(struct answer *answer, struct view text);
void answer_count_limit(struct answer *answer, struct view text);
/* A reply as it stands, which the owner of a key has written. */
void answer_relay(struct answer *answer, struct view reply);
/* False, with the error written, unless the operation was done or its condition did not hold. */
bool answer_is_good(struct answer *answer);
/* Common `finish` functions for a command of one operation. Each replies with the error if the operation failed. */
void finish_with_ok(struct answer *answer);
void finish_with_done(struct answer *answer);  /* 1, or 0 if its condition did not hold */
void finish_with_bulk(struct answer *answer);  /* the result as a string */
void finish_with_reply(struct answer *answer); /* the result is a whole reply */
/* The result is an integer reply. Anything else becomes an error, so that the client still gets exactly one reply. */
void finish_with_integer(struct answer *answer);
/* For gather(): counts a part's result by its outcome and keeps the worst. */
void answer_count(struct answer *answer);
void answer_count_failure(struct answer *answer, enum outcome outcome, struct view detail);
/* For INFO: whether a read found a value. */
static inline void answer_count_hit(struct answer *answer, bool is_hit) {
    answer->front->statistics.keyspace_hits += is_hit ? 1 : 0;
    answer->front->statistics.keyspace_misses += is_hit ? 0 : 1;
}
/* answer_count(), and what a plain GET shows of the part's object, or NULL. */
const struct value *answer_count_shown(struct answer *answer);
/* As answer_is_good() for all parts: the worst outcome wins, and a write that was done in part is in doubt as a whole.
 */
bool answer_all_good(struct answer *answer);
/* For finish(): the object of the result; false, with an error written, when it cannot be read. */
bool answer_object(struct answer *answer, struct object *ret_object);
/* What is shown of it, or NULL: of a collection a value of its kind without bytes. False as above. */
bool answer_shown(struct answer *answer, const struct value **ret_value);
/* The same for a command on strings: false, with the error written, when it is a collection. */
bool answer_string(struct answer *answer, const struct value **ret_value);

#endif
