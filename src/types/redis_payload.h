/* Converts between a key's value and the payload of DUMP and RESTORE (rdb/payload.h). */
#ifndef GRAMME_TYPES_REDIS_PAYLOAD_H
#define GRAMME_TYPES_REDIS_PAYLOAD_H

#include "base/buffer.h"
#include "base/rng.h"
#include "rdb/visitor.h"
#include "types/collection.h"

struct redis_value {
    struct view string;
    struct collection *collection; /* NULL for a string */
    bool has_groups;               /* set by redis_payload_read() */
    bool exceeds_limit;            /* why redis_payload_read() has failed */
    bool keeps_statistics;         /* redis_payload_write() includes those of a stream, which needs Redis 7 */
};

struct payload_context {
    struct wall_time now; /* with `rng`, for the positions of a list's items */
    struct rng *rng;
    struct arena *arena;
    size_t command_bytes; /* the memory that one command may use; a collection of 16 MiB is accepted in any case */
};

/* Returns NULL, or the error for the client. */
const char *redis_payload_read(struct view payload, const struct payload_context *context,
                               struct redis_value *ret_value);
/* The buffer must be empty. A stream with groups must have no pending changes. */
void redis_payload_write(struct buffer *payload, const struct redis_value *value);
/* Passes an element to the visitor, unless it is a stream's and no entry. Both return false if the visitor has stopped.
 */
bool redis_item_visit(enum value_type kind, const struct item *item, struct rdb_visitor visitor);
/* A stream has its groups and statistics. */
bool redis_value_visit(struct collection *collection, struct rdb_visitor visitor);

#endif
