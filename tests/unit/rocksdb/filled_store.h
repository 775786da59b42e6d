/* A store with numbered keys, which remembers what each key should hold. */
#ifndef GRAMME_TESTS_UNIT_ROCKSDB_FILLED_STORE_H
#define GRAMME_TESTS_UNIT_ROCKSDB_FILLED_STORE_H

#include "folder.h"
#include "rocksdb/internal.h"

enum { KIB = 1024, MIB = 1024 * KIB, FILLED_KEYS_MAX = 8192, FILLED_DELETED = 0 };

struct filled_store {
    struct folder folder;
    enum leaf_family family;
    size_t segment_bytes;
    bool is_compressible; /* half of each value is zeros */
    struct rocksdb_leaf *leaf;
    struct leaf_port *port;
    uint32_t sizes[FILLED_KEYS_MAX];
    uint32_t versions[FILLED_KEYS_MAX];
};

/* The keys first, first + step and so on, below `end`. */
struct key_series {
    uint32_t first;
    uint32_t end;
    uint32_t step;
};

void filled_store_open(struct filled_store *store);
void filled_store_close(struct filled_store *store);
void filled_store_write(struct filled_store *store, struct key_series keys, uint32_t value_bytes);
void filled_store_flush(struct filled_store *store);
/* Moves all records to the last level. */
void filled_store_compact(struct filled_store *store);
/* Samples all files, and lists them with their garbage. The store must not have ticked. */
void filled_store_survey(struct filled_store *store, struct store_files *files);
/* Does what the server does every second. */
void filled_store_tick(struct filled_store *store);
/* Ticks until the tables, the blob files and the WAL take at most so much. */
void filled_store_await_size(struct filled_store *store, uint64_t bytes);
/* Reads all keys. */
void filled_store_check(struct filled_store *store);

#endif
