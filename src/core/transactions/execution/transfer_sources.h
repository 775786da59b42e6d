/* The computing half of a transfer (transfer.h): it takes slices of the sources, and follows the recipe on them.
 *
 * Sets and sorted sets keep their members in the order of one hash function. A union, intersection or difference is
 * therefore a merge join: the command runs on the names up to the last one that every source has reached. ZRANGESTORE
 * gets only the slices of its range. SORT and GEOSEARCHSTORE run once, when all of their source has been read. */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_TRANSFER_SOURCES_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_TRANSFER_SOURCES_H

#include "types/recipe.h"

struct shard;

struct transfer_source {
    uint32_t lock;        /* its place among the transfer's locks */
    enum value_type kind; /* TOMBSTONE: the key does not exist */
    uint64_t version;     /* coordinator/locks/transfer_steps.h */
    uint64_t count;       /* an estimate */
    uint64_t rank;        /* of the next element to read */
    uint32_t slice_cost;
    bool is_read;
    struct buffer unused; /* elements that the recipe has not had yet */
};

struct transfer_sources {
    struct recipe recipe;
    struct wall_time now;
    struct transfer_source *items; /* one for each source of the recipe */
    bool is_finished;              /* `output` will get no more elements */
    enum value_type kind;          /* of the output; TOMBSTONE until there is some */
    struct buffer output;          /* a list of elements, which the caller consumes */
    struct buffer error;           /* the command's reply, if it has failed */
};

/* False if the recipe needs all of its first source at once, and that has too many elements of a usual size. */
bool transfer_sources_seem_readable(const struct shard *shard, const struct recipe *recipe, uint64_t first_count);

/* The caller has set the recipe, the time, and the `kind` and `count` of each source. */
void transfer_sources_begin(struct shard *shard, struct transfer_sources *sources);
void transfer_sources_release(struct transfer_sources *sources);

bool transfer_sources_want_slice(const struct shard *shard, const struct transfer_sources *sources, uint32_t place);
/* Returns false if the slice is malformed. */
bool transfer_sources_take_slice(struct transfer_sources *sources, uint32_t place, struct view elements);
/* Moves what it can to the output. Returns false if a source must be read in full, and is too large for that. */
bool transfer_sources_advance(struct shard *shard, struct transfer_sources *sources);

#endif
