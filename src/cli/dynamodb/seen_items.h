/* Remembers the items that a live import has read from its source, so that it can tell an outdated copy from what a
 * client has written. It is a Bloom filter of 32 MiB, and recognises every item that was added. It also takes other
 * items for added ones: fewer than 1% while it holds 10 million, and about a third when it holds 100 million. */
#ifndef GRAMME_CLI_DYNAMODB_SEEN_ITEMS_H
#define GRAMME_CLI_DYNAMODB_SEEN_ITEMS_H

#include "items/attribute.h"

/* Starts as zero. */
struct seen_items {
    uint64_t *words;
};

void seen_items_add(struct seen_items *seen, struct attribute item);
bool seen_items_may_have(const struct seen_items *seen, struct attribute item);
void seen_items_release(struct seen_items *seen);

#endif
