/* Parses a stream: its nodes, its counters and its consumer groups. Source: t_stream.c and rdb.c in Redis.
 *
 * A node is a base id and a listpack:
 *
 *      live entries, deleted entries, N, N shared field names, 0
 *      for each entry: flags, ms and sequence relative to the base, its content, the number of these items
 *
 * The content is N values if the entry uses the shared names, and otherwise a count and that many names and values. */
#ifndef GRAMME_RDB_STREAM_READER_H
#define GRAMME_RDB_STREAM_READER_H

#include "rdb/reader.h"

void rdb_read_stream(struct rdb_reader *reader, uint8_t type);

#endif
