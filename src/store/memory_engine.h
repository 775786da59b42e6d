/* The storage engine of `storage memory`. It answers at once, and nothing in it outlives the process. Each shard has an
 * engine of its own, which no other thread uses. */
#ifndef GRAMME_STORE_MEMORY_ENGINE_H
#define GRAMME_STORE_MEMORY_ENGINE_H

#include "store/leaf.h"
#include "store/memory_table.h"

struct memory_engine {
    struct leaf_port port;
    struct memory_table tables[LEAF_FAMILY_COUNT];
};

void memory_engine_init(struct memory_engine *engine);
void memory_engine_release(struct memory_engine *engine);
void memory_engine_apply(struct memory_engine *engine, const struct leaf_entry *entry);
size_t memory_engine_bytes(const struct memory_engine *engine);

#endif
