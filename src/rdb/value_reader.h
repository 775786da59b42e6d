/* Parses one value, in any encoding of Redis up to 8.8 or Valkey up to 9.1. It holds one element or one packed node at
 * a time, and a stream's consumer groups. It does not look for duplicate members, which would take more memory. */
#ifndef GRAMME_RDB_VALUE_READER_H
#define GRAMME_RDB_VALUE_READER_H

#include "rdb/reader.h"

/* The visitor may have seen some elements by the time that the value turns out to be damaged or unsupported. */
void rdb_read_value(struct rdb_reader *reader, uint8_t type, struct rdb_visitor visitor);
/* Fails the reader and returns false if the type does not exist in the input's version. */
bool rdb_expect_type(struct rdb_reader *reader, uint8_t type);
/* Skips the tagged fields that a module has written. */
void rdb_skip_module_fields(struct rdb_reader *reader);

#endif
