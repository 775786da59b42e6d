/* XREAD and XREADGROUP. The client's node parses the options, and then sends each key an internal command:
 *
 *      gramme.news key shown after count                           XREAD
 *      gramme.undelivered key group after was_blocked              0 if gramme.deliver has nothing to do
 *      gramme.deliver key group after was_blocked consumer count noack [min_idle]
 *
 * gramme.news and gramme.deliver reply with the key's part of the client's reply, or with 0 if there is nothing new.
 * If `after` is $, gramme.news replies with the last id as a simple string. `shown` is the client's name for the key.
 * gramme.deliver replies 1 if it must be sent again, because its search for late entries has paused.
 * With `min_idle` (CLAIM), it replies -N instead of 0 if a pending entry may be idle enough in N milliseconds. */
#ifndef GRAMME_TYPES_STREAMS_STREAM_READS_H
#define GRAMME_TYPES_STREAMS_STREAM_READS_H

#include "types/type_call.h"

struct stream_read {
    size_t first_key; /* its argument; the ids follow the last key */
    size_t key_count;
    size_t group;  /* its argument, or 0; the consumer follows it */
    int64_t limit; /* entries from each stream; 0 or less: all */
    int64_t timeout_ms;
    int64_t idle_min_ms; /* of the pending entries that it claims */
    bool claims;
    bool blocks;
    bool skips_pending; /* NOACK */
};

/* Writes the error and returns false if the options are wrong. It does not check the ids, because Redis reports a
 * wrong type first. */
bool stream_read_parse(struct type_call *call, struct stream_read *ret);

#endif
