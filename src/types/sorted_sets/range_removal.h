/* The reply of a ZREMRANGEBY command that has removed only the start of its range. It can only be given to a command
 * with one more argument than clients may send: the most members to remove.
 *
 *      u8 0, varint removed, the encoded command that removes the rest */
#ifndef GRAMME_TYPES_SORTED_SETS_RANGE_REMOVAL_H
#define GRAMME_TYPES_SORTED_SETS_RANGE_REMOVAL_H

#include "base/codec.h"
#include "base/limits.h"
#include "types/type_call.h"

/* One write removes no more members than one ZREM can name, and no more bytes than are free of the memory budget. */
enum { RANGE_REMOVAL_MEMBERS_MAX = 1024 * 1024, RANGE_REMOVAL_BYTES_MAX = LIMIT_RESTORED_BYTES };

struct range_removal {
    uint32_t removed;
    struct view rest;
};

/* False for any other reply. */
static inline bool range_removal_decode(struct view reply, struct range_removal *ret_removal) {
    struct reader reader = reader_of(reply);
    bool is_partial = read_u8(&reader) == 0;
    ret_removal->removed = (uint32_t)read_varint(&reader);
    ret_removal->rest = read_bytes(&reader, reader_left(&reader));
    return is_partial && !reader.failed;
}

#endif
