/* Decides whether the garbage of a family is worth collecting, by one rule: a collection may write `price` bytes for
 * each byte that it frees. */
#ifndef GRAMME_ROCKSDB_SPACE_PLAN_H
#define GRAMME_ROCKSDB_SPACE_PLAN_H

#include "rocksdb/space/store_files.h"

struct collection_terms {
    uint32_t price;
    uint64_t gain_min_bytes;
    bool is_forced; /* all tables are merged, whatever that gains */
};

/* A collection removes its *victims*: the files that have at most `price` live bytes for each byte of garbage. It
 * compacts all tables in [first_key, last_key]. The keys point into the list of files. */
struct collection_plan {
    uint32_t price;
    struct view first_key;
    struct view last_key;
};

bool collection_plan_make(const struct store_files *files, struct collection_terms terms,
                          struct collection_plan *ret_plan);
bool collection_plan_has_victim(const struct collection_plan *plan, const struct store_file *file);
/* Whether the collection may write the file's live records again. */
bool collection_plan_touches(const struct collection_plan *plan, const struct store_file *file);

#endif
