/* The payload of DUMP and RESTORE: a type, a value, the version of RDB, and a CRC-64 of all that. */
#ifndef GRAMME_RDB_PAYLOAD_H
#define GRAMME_RDB_PAYLOAD_H

#include "base/arena.h"
#include "rdb/reader.h"

/* Appends the version and the checksum to a buffer that holds a type and a value. */
void rdb_payload_finish(struct buffer *payload, uint32_t version);
/* Like rdb_payload_finish(), and paced by the arena (base/pacer.h). */
void rdb_payload_finish_paced(struct buffer *payload, uint32_t version, const struct arena *arena);
/* Returns false if the checksum is wrong. The input starts at the type. */
bool rdb_payload_open(struct view payload, struct rdb_input *ret_input);

#endif
