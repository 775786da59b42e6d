/* Functions that the commands on sorted sets share. */
#ifndef GRAMME_TYPES_SORTED_SETS_SORTED_SET_H
#define GRAMME_TYPES_SORTED_SETS_SORTED_SET_H

#include "types/type_call.h"

/* Begins a reply of `count` members. In RESP3 each member and its score form an array; in RESP2 the reply is flat. */
void scored_write_header(struct type_call *call, uint32_t count, bool with_scores);
void scored_write_member(struct type_call *call, const struct item *item, bool with_scores);

/* The ranks of the source that a ZRANGESTORE with the call's arguments copies. Empty if they are invalid. */
struct span zrangestore_span(struct type_call *call, const struct collection *source);

/* The whole of ZADD, which GEOADD also runs. */
void type_zadd(struct type_call *call);

#endif
