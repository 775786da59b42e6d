/* Finds the subscribers of all prefixes that a key starts with. It takes one lookup for each length of prefix in use.
 */
#ifndef GRAMME_BASE_PREFIX_TABLE_H
#define GRAMME_BASE_PREFIX_TABLE_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"

enum { PREFIX_HASHED_BYTES_MAX = 255 }; /* longer prefixes are hashed by their start */

struct prefix {
    struct map_node node;
    struct list subscriptions;
    struct blob memory; /* of this struct and its text */
    struct view text;
};

/* The caller embeds it. */
struct prefix_subscription {
    struct list_node link;
    struct prefix *prefix;
};

struct prefix_table {
    struct map prefixes;
    struct blobs blobs;
    uint32_t counts[PREFIX_HASHED_BYTES_MAX + 1]; /* by hashed length */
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
