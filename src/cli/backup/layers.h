/* Bounds the layers of tables in a node's mirror (rocksdb/backup/mirror.h), without rewriting the whole mirror.
 *
 * Each backup adds a layer with its changes, and every read must consult all layers. The lower layers are the *base*.
 * The 24th backup above the base starts from the base again, so its one layer replaces the 23 before it, and becomes a
 * part of the base. Only a mirror with 48 layers, or with more replaced than live bytes, is compacted.
 *
 * A node's folder that has layers above its base keeps the base's RocksDB manifest in `base/`. The tables of the base
 * are among its own, so no backup depends on another. */
#ifndef GRAMME_CLI_BACKUP_LAYERS_H
#define GRAMME_CLI_BACKUP_LAYERS_H

#include "cli/backup/family_sync.h"

struct layer_counts {
    uint64_t increments; /* layers above the last full copy */
    uint64_t replaced_bytes;
};

/* Zero for a full copy. */
struct layers {
    struct layer_counts own;
    struct layer_counts base;
    uint64_t base_last_table; /* 0: all layers belong to the base */
};

/* Opens the mirror in the node's folder, with the tables that it inherits from `previous`. */
struct mirror *layers_inherit(struct layers *layers, const char *folder, const char *previous);
/* Call it when the mirror is complete. Compacts the mirror if that is due, and appends lines to the manifest. */
void layers_finish(struct layers *layers, struct mirror *mirror, const struct sync_totals *totals, const char *folder,
                   struct buffer *manifest);

#endif
