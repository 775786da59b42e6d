/* Removes damaged tables from a database before the node serves. The repair reads and writes records through RocksDB's
 * own calls, so it does not depend on the format of a table.
 *
 *      what is damaged                   what happens                                     what this node loses
 *      a data block                      the rest is saved (rocksdb/salvage.h)            the keys of that block
 *      a large value                     its key is deleted                               that key
 *      a table that cannot be opened     its key range is deleted, old files are kept     the keys in that range
 *      a metadata table                  all are replaced (rocksdb/metadata_copy.h)       nothing
 *      ... and there is no copy          the folder is set aside for an empty one         everything
 *
 * Each step either changes no answer, or notes its loss on disk first (rocksdb/damage.h). So a repair can be
 * interrupted anywhere, and the next start finishes it. An I/O error ends the repair and is never taken for damage. */
#ifndef GRAMME_ROCKSDB_REPAIR_H
#define GRAMME_ROCKSDB_REPAIR_H

#include "rocksdb/internal.h"

enum repair_scope {
    REPAIR_NOTED,      /* the damage that the notes list */
    REPAIR_UNOPENABLE, /* also the tables that keep RocksDB from opening the database */
};

/* The database must be closed, and is closed afterwards. Returns NULL, or an error to be freed. */
char *repair_tables(struct rocksdb_leaf *leaf, enum repair_scope scope);

#endif
