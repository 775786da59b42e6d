/* Joins a pipeline's consecutive RPUSHes or LPUSHes on one list into one command. Each write of a collection opens its
 * tree and copies a path, which costs far more than adding an item. Other additions cannot be joined, because their
 * separate replies do not follow from the joint one. */
#ifndef GRAMME_FRONT_ORDERING_PUSH_SERIES_H
#define GRAMME_FRONT_ORDERING_PUSH_SERIES_H

#include "wire/transactions/script_message.h"

/* All zeros is none. */
struct push_series {
    size_t *item_counts; /* of each command behind the first */
    size_t count;        /* of those */
    size_t items;        /* their sum */
};

/* If the entry is a push, reads the entries that go on with it, and adds their items to it. */
struct push_series push_series_join(struct batch_entry *entry, struct reader *entries, struct arena *arena);
/* Replaces the joint reply, which begins at `start`, with one for each command. */
void push_series_split(const struct push_series *series, struct buffer *replies, size_t start, struct arena *arena);

#endif
