/* Finds the subscribers of all prefixes that a key starts with. That takes at most one lookup for each byte of the key,
 * however many prefixes there are and however much they have in common. */
#ifndef GRAMME_BASE_PREFIX_TABLE_H
#define GRAMME_BASE_PREFIX_TABLE_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"

/* A prefix is hashed block by block, so that a key's longer prefixes reuse the work for its shorter ones. */
enum { PREFIX_BLOCK_BYTES = 128 };

struct prefix {
    struct map_node node;
    struct list subscriptions;
    struct blob memory; /* of this struct and its text */
    struct view text;
    uint64_t blocks_hash; /* of its complete blocks */
};

/* The caller embeds it. */
struct prefix_subscription {
    struct list_node link;
    struct prefix *prefix;
};

struct prefix_table {
    struct map prefixes;
    struct blobs blobs;
    uint32_t counts[PREFIX_BLOCK_BYTES]; /* by length, modulo the size of a block */
    size_t longest;                      /* since the table was last empty */
};

void prefix_table_init(struct prefix_table *table);
void prefix_table_release(struct prefix_table *table);
struct prefix *prefix_table_find(const struct prefix_table *table, struct view text);
void prefix_table_add(struct prefix_table *table, struct prefix_subscription *subscription, struct view text);
/* The prefix is freed with its last subscription. */
void prefix_table_remove(struct prefix_table *table, struct prefix_subscription *subscription);
bool prefix_subscription_is_alone(const struct prefix_subscription *subscription);
/* The next subscription that matches the key, or NULL. Start with `previous` NULL. */
struct prefix_subscription *prefix_table_match(const struct prefix_table *table, struct view key,
                                               const struct prefix_subscription *previous);

#endif
