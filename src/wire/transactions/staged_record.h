/* The record with the durable staged trees of one partition at one replica (replica/collections/staging.h).
 *
 *      record = u8 1, (u64 id, u64 generation, u64 actor, varint n, varint elements, sized key, sized header)* */
#ifndef GRAMME_WIRE_TRANSACTIONS_STAGED_RECORD_H
#define GRAMME_WIRE_TRANSACTIONS_STAGED_RECORD_H

#include "base/codec.h"
#include "version/object.h"

struct staged_item {
    uint64_t id;
    uint64_t generation;
    struct dot first; /* of its elements */
    uint64_t count;
    struct view key;
    struct view header;
};

/* The first item also begins the record. */
void staged_record_add(struct buffer *record, const struct staged_item *item);
/* Returns false after the last item, or if the record is malformed. The item borrows from the record. */
bool staged_record_next(struct reader *record, struct staged_item *ret_item);

#endif
