/* One garbage collection of one family: it rewrites the live values of some blob files, and compacts the tables. If
 * those compactions do not fit on the disk, it frees space one table at a time instead. */
#ifndef GRAMME_ROCKSDB_SPACE_COLLECTION_H
#define GRAMME_ROCKSDB_SPACE_COLLECTION_H

#include "rocksdb/space/plan.h"

/* Takes as long as the compactions do. Returns whether it has removed a victim without an error. */
bool collection_run(struct rocksdb_leaf *leaf, enum leaf_family family, struct collection_terms terms);

#endif
