#include "rocksdb/space/table_deletion.h"

#include "rocksdb/internal.h"

#include <inttypes.h>
#include <stdio.h>

/* RocksDB runs the compaction of a given table on the calling thread, so no other compaction sees this. */
static thread_local const struct store_file *compacted_table;

bool table_deletion_is_supported(void) {
#if defined(GRAMME_ROCKSDB_DELETE_FILE) || defined(GRAMME_ROCKSDB_COMPACTS_FILES)
    return true;
#else
    return false;
#endif
}

/* Except in level 0, RocksDB also compacts a neighbour that shares the table's first or last key. */
static bool is_compacted_alone(const struct rocksdb_leaf *leaf, enum leaf_family family,
                               const struct store_file *table) {
    struct store_files files;
    bool is_alone = true;
    store_files_init(&files, leaf, family);
    for (size_t i = 0; i < files.table_count && table->level > 0 && is_alone; i++) {
        const struct store_file *other = &files.items[i];
        is_alone = other->level != table->level || other->id.number == table->id.number ||
                   !store_file_overlaps(other, buffer_view(&table->first_key), buffer_view(&table->last_key));
    }
    store_files_release(&files);
    return is_alone;
}

void table_deletion_run(struct rocksdb_leaf *leaf, enum leaf_family family, const struct store_file *table) {
    char name[sizeof("/18446744073709551615.sst")];
    (void)snprintf(name, sizeof(name), "/%06" PRIu64 ".sst", table->id.number);
    (void)leaf, (void)family;
#if defined(GRAMME_ROCKSDB_DELETE_FILE)
    GRAMME_ROCKSDB_DELETE_FILE(leaf->database, name);
#elif defined(GRAMME_ROCKSDB_COMPACTS_FILES)
    if (is_compacted_alone(leaf, family, table)) {
        const char *const names[] = {name};
        char *error = NULL;
        compacted_table = table;
        rocksdb_compact_files_cf(leaf->database, leaf->families[family], NULL, names, 1, (int)table->level, 0, NULL,
                                 NULL, NULL, &error);
        compacted_table = NULL;
        rocksdb_free(error);
    }
#endif
}

static unsigned char drop_record(void *self, int level, const char *key, size_t key_size, const char *value,
                                 size_t value_size, char **new_value, size_t *new_size, unsigned char *is_changed) {
    (void)self, (void)level, (void)key, (void)key_size, (void)value, (void)value_size;
    (void)new_value, (void)new_size, (void)is_changed;
    return true;
}

static const char *filter_name(void *self) {
    (void)self;
    return "GrammeTableDeletion";
}

static void free_nothing(void *self) {
    (void)self;
}

/* A neighbour may have appeared since table_deletion_run() looked. By now the compaction's input is fixed. */
rocksdb_compactionfilter_t *table_deletion_make_filter(const struct rocksdb_leaf *leaf, enum leaf_family family) {
    return compacted_table != NULL && is_compacted_alone(leaf, family, compacted_table)
               ? rocksdb_compactionfilter_create(NULL, free_nothing, drop_record, filter_name)
               : NULL;
}
