/* Parses the records of an RDB file:
 *
 *      struct rdb_record record = {0};
 *      if (rdb_read_header(&reader)) {
 *          while (rdb_read_record(&reader, &record)) {
 *              ... copy record.name; for a key or for module data, call rdb_read_value() with record.type ...
 *          }
 *      }
 *
 * If the reader has not failed by then, rdb_read_checksum() comes next. */
#ifndef GRAMME_RDB_FILE_READER_H
#define GRAMME_RDB_FILE_READER_H

#include "rdb/reader.h"

enum rdb_record_kind {
    RDB_RECORD_KEY,
    RDB_RECORD_PROPERTY,    /* such as "redis-ver" */
    RDB_RECORD_FUNCTIONS,   /* the name is the code of the library */
    RDB_RECORD_MODULE_DATA, /* that belongs to no key, such as a search index */
    RDB_RECORD_SLOT_IMPORT, /* the file has an incomplete copy of some of another node's keys */
};

struct rdb_record {
    enum rdb_record_kind kind;
    struct view name; /* valid until the next read */
    struct view property_value;
    uint64_t database;      /* carries over to the next record */
    uint64_t expires_at_ms; /* 0: never */
    uint8_t type;
    bool has_module_metadata;
};

/* Sets the input's version. Returns false if this is not an RDB file. */
bool rdb_read_header(struct rdb_reader *reader);
/* Returns false after the last record, or if the reader has failed. */
bool rdb_read_record(struct rdb_reader *reader, struct rdb_record *record);
/* Returns the stored CRC-64 of all bytes before it, or 0 if the server did not compute one. */
uint64_t rdb_read_checksum(struct rdb_reader *reader);

#endif
