/* Reads the large sources of SINTER, SDIFF, SUNION, SINTERCARD and their forms for sorted sets, in batches. The memory
 * that such a command needs then follows the size of its reply, and not the size of its sources.
 *
 * A source of more than SOURCE_WHOLE_BYTES_MAX arrives as the header of its collection part. A union scans each of
 * those. An intersection or a difference takes candidates from one source, the *driver*, and looks them up in each
 * large source. Only the members that matter are kept, and the command then runs on sources that are reduced to them.
 *
 * The kept members are the pending command's pieces. Those of the current batch come last. */
#ifndef GRAMME_FRONT_COMMANDS_COLLECTIONS_SOURCE_BATCHES_H
#define GRAMME_FRONT_COMMANDS_COLLECTIONS_SOURCE_BATCHES_H

#include "front/pending/pending.h"
#include "types/type_call.h"

enum { SOURCE_WHOLE_BYTES_MAX = 256 * 1024 };

enum set_operation { SET_UNION, SET_INTERSECTION, SET_DIFFERENCE };

struct source_batches {
    enum set_operation operation;
    /* Each of these is an offset into the list of large sources, which is the pending command's key. */
    size_t scanned; /* the source that is being scanned; the end of the list if the driver is small */
    size_t asked;   /* the source of the request in flight */
    uint32_t driver;
    uint64_t cursor;
    size_t batch_start; /* in the pieces */
    size_t kept_count;
    bool only_counts; /* no member is kept, and `kept_count` is the reply */
    uint64_t limit;   /* of that count */
};

/* `call` has the sources, and has run on them without an error. `keys` has their stored names, each sized. Returns
 * false if no request is needed. */
bool source_batches_begin(struct source_batches *batches, struct answer *answer, const struct type_call *call,
                          struct view keys, struct operation *ret_operation);
/* Takes the answer to a request. Returns false when all is read, or after counting a failure. */
bool source_batches_continue(struct source_batches *batches, struct answer *answer, struct operation *ret_operation);
/* Replaces the driver and the large sources with what was kept of them, and removes the pieces. Returns the
 * call's `stored_sources`, which spare the command a search of all values for each key's type. */
struct element_source **source_batches_reduce(const struct source_batches *batches, struct answer *answer,
                                              struct object *sources, uint32_t count);

#endif
