/* The tables of a database, and how to remove some of them without reading them.
 *
 * RocksDB has no call that drops an arbitrary table, and its compactions stop at the first damaged block. So a table is
 * removed the way RocksDB itself records a removal: by a version edit at the end of the MANIFEST. The two fields that
 * the edit uses are the same in every release of RocksDB (db/version_edit.h). */
#ifndef GRAMME_ROCKSDB_TABLES_H
#define GRAMME_ROCKSDB_TABLES_H

#include "rocksdb/damage.h"
#include "rocksdb/internal.h"

struct table {
    char name[DAMAGE_FILE_BYTES]; /* "000123.sst" */
    size_t family;                /* an index into rocksdb_family_names */
    uint32_t family_id;           /* RocksDB's number for that column family */
    uint32_t level;
    uint64_t bytes;
    uint64_t records;
    struct buffer from; /* all of its keys are in [from, to) */
    struct buffer to;
    bool is_selected; /* for tables_remove_selected() */
};

struct tables {
    struct table *items;
    size_t count;
};

/* Lists the tables of the open database, with none selected. */
void tables_init(struct tables *tables, const struct rocksdb_leaf *leaf);
void tables_release(struct tables *tables);

/* Reads the MANIFEST in the folder `source`, and writes it to `target` without the selected tables. The folders may be
 * the same. The MANIFEST must have been written since the last crash, and `target` must not be open. Returns 0 or an
 * errno. */
int tables_remove_selected(const struct tables *tables, const char *source, const char *target);

#endif
