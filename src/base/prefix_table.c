#include "base/prefix_table.h"

#include "base/hashing/hash.h"

void prefix_table_init(struct prefix_table *table) {
    *table = (struct prefix_table){0};
    map_init(&table->prefixes, 0);
    blobs_init(&table->blobs);
}

void prefix_table_release(struct prefix_table *table) {
    map_release(&table->prefixes);
    blobs_release(&table->blobs);
}

/* Hashes ever longer prefixes of one text. */
struct hasher {
    struct view text;
    size_t blocks;
    uint64_t blocks_hash;
};

static uint64_t hash_up_to(struct hasher *hasher, size_t length) {
    for (; hasher->blocks < length / PREFIX_BLOCK_BYTES; hasher->blocks++) {
        const struct view block = view_slice(hasher->text, hasher->blocks * PREFIX_BLOCK_BYTES, PREFIX_BLOCK_BYTES);
        hasher->blocks_hash = hash64(block, hasher->blocks_hash);
    }
    const size_t rest = length % PREFIX_BLOCK_BYTES;
    return rest > 0 ? hash64(view_slice(hasher->text, length - rest, rest), hasher->blocks_hash) : hasher->blocks_hash;
}

static struct prefix *prefix_of(struct map_node *node) {
    return CONTAINER_OF(node, struct prefix, node);
}

struct prefix *prefix_table_find(const struct prefix_table *table, struct view text) {
    struct map_node *node = map_first(&table->prefixes, hash_up_to(&(struct hasher){.text = text}, text.size));
    while (node != NULL && !view_equal(prefix_of(node)->text, text)) {
        node = map_next(node);
    }
    return node != NULL ? prefix_of(node) : NULL;
}

static struct prefix *prefix_new(struct prefix_table *table, struct view text) {
    struct blob memory = blob_take(&table->blobs, sizeof(struct prefix) + text.size);
    struct prefix *prefix = (void *)memory.data;
    *prefix = (struct prefix){.memory = memory, .text = view_of(prefix + 1, text.size)};
    view_store(prefix + 1, text);
    list_init(&prefix->subscriptions);
    struct hasher hasher = {.text = text};
    map_insert(&table->prefixes, &prefix->node, hash_up_to(&hasher, text.size));
    prefix->blocks_hash = hasher.blocks_hash;
    table->counts[text.size % PREFIX_BLOCK_BYTES]++;
    table->longest = table->prefixes.size == 1 || text.size > table->longest ? text.size : table->longest;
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
        table->counts[prefix->text.size % PREFIX_BLOCK_BYTES]--;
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
        if (prefix_of(node)->text.size == length && view_starts_with(key, prefix_of(node)->text)) {
            return list_first(&prefix_of(node)->subscriptions);
        }
    }
    return NULL;
}

struct prefix_subscription *prefix_table_match(const struct prefix_table *table, struct view key,
                                               const struct prefix_subscription *previous) {
    struct list_node *found = NULL;
    struct hasher hasher = {.text = key};
    size_t length = 0;
    if (previous != NULL) {
        length = previous->prefix->text.size;
        hasher = (struct hasher){key, length / PREFIX_BLOCK_BYTES, previous->prefix->blocks_hash};
        found = list_next(&previous->prefix->subscriptions, &previous->link);
        length++;
    }
    for (; found == NULL && length <= key.size && length <= table->longest; length++) {
        if (table->counts[length % PREFIX_BLOCK_BYTES] > 0) {
            found = first_match(map_first(&table->prefixes, hash_up_to(&hasher, length)), key, length);
        }
    }
    return found != NULL ? CONTAINER_OF(found, struct prefix_subscription, link) : NULL;
}
