#include "base/prefix_table.h"

#include "base/hash.h"

#include <string.h>

void prefix_table_init(struct prefix_table *table) {
    *table = (struct prefix_table){0};
    map_init(&table->prefixes, 0);
    blobs_init(&table->blobs);
}

void prefix_table_release(struct prefix_table *table) {
    map_release(&table->prefixes);
    blobs_release(&table->blobs);
}

static size_t hashed_length(struct view text) {
    return text.size < PREFIX_HASHED_BYTES_MAX ? text.size : PREFIX_HASHED_BYTES_MAX;
}

static uint64_t hash_of(struct view text, size_t length) {
    return hash64(view_of(text.data, length), 0);
}

static struct prefix *prefix_of(struct map_node *node) {
    return CONTAINER_OF(node, struct prefix, node);
}

struct prefix *prefix_table_find(const struct prefix_table *table, struct view text) {
    struct map_node *node = map_first(&table->prefixes, hash_of(text, hashed_length(text)));
    while (node != NULL && !view_equal(prefix_of(node)->text, text)) {
        node = map_next(node);
    }
    return node != NULL ? prefix_of(node) : NULL;
}

static struct prefix *prefix_new(struct prefix_table *table, struct view text) {
    struct blob memory = blob_take(&table->blobs, sizeof(struct prefix) + text.size);
    struct prefix *prefix = (void *)memory.data;
    *prefix = (struct prefix){.memory = memory, .text = view_of(prefix + 1, text.size)};
    if (text.size > 0) {
        memcpy(prefix + 1, text.data, text.size);
    }
    list_init(&prefix->subscriptions);
    map_insert(&table->prefixes, &prefix->node, hash_of(text, hashed_length(text)));
    table->counts[hashed_length(text)]++;
    return prefix;
}

void prefix_table_add(struct prefix_table *table, struct prefix_subscription *subscription, struct view text) {
    struct prefix *prefix = prefix_table_find(table, text);
    *subscription = (struct prefix_subscription){.prefix = prefix != NULL ? prefix : prefix_new(table, text)};
    list_push_back(&subscription->prefix->subscriptions, &subscription->link);
}

void prefix_table_remove(struct prefix_table *table, struct prefix_subscription *subscription) {
    struct prefix *prefix = subscription->prefix;
    list_remove(&subscription->link);
    if (list_empty(&prefix->subscriptions)) {
        struct blob memory = prefix->memory;
        table->counts[hashed_length(prefix->text)]--;
        map_remove(&table->prefixes, &prefix->node);
        blob_give(&table->blobs, &memory);
    }
}

bool prefix_subscription_is_alone(const struct prefix_subscription *subscription) {
    return subscription->link.next == subscription->link.previous;
}

/* The first subscription of the first matching prefix from `node` on. */
static struct list_node *first_match(struct map_node *node, struct view key, size_t length) {
    for (; node != NULL; node = map_next(node)) {
        if (hashed_length(prefix_of(node)->text) == length && view_starts_with(key, prefix_of(node)->text)) {
            return list_first(&prefix_of(node)->subscriptions);
        }
    }
    return NULL;
}

struct prefix_subscription *prefix_table_match(const struct prefix_table *table, struct view key,
                                               const struct prefix_subscription *previous) {
    struct list_node *found = NULL;
    size_t length = 0;
    if (previous != NULL) {
        length = hashed_length(previous->prefix->text);
        found = list_next(&previous->prefix->subscriptions, &previous->link);
        found = found != NULL ? found : first_match(map_next(&previous->prefix->node), key, length);
        length++;
    }
    for (; found == NULL && length <= hashed_length(key); length++) {
        if (table->counts[length] > 0) {
            found = first_match(map_first(&table->prefixes, hash_of(key, length)), key, length);
        }
    }
    return found != NULL ? CONTAINER_OF(found, struct prefix_subscription, link) : NULL;
}
