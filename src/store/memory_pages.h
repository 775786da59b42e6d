/* The pages of large collections above a synchronous leaf. They rest there packed (store/packed_page.h), and may move
 * with any write (store/shelves.h): whoever reads one gets a copy, which lasts until the step ends. Keys are those of
 * OBJECTS of which leaf_key_is_page() is true.
 *
 * What holds: a page borrows from the one above it as that rests now. So when one that lends is written or removed,
 * those below it are packed anew, in the same batch. */
#ifndef GRAMME_STORE_MEMORY_PAGES_H
#define GRAMME_STORE_MEMORY_PAGES_H

#include "base/arena.h"
#include "store/leaf.h"

enum { RECENT_PAGES = 128, RECENT_PAGE_BYTES_MOST = 8192 };

/* A request looks at its page in several steps: it is unpacked in the first. */
struct recent_page {
    struct buffer key; /* empty: none */
    struct buffer record;
};

struct memory_pages {
    struct leaf_port *port;
    uint64_t hash_seed;
    struct arena copies;  /* of this step */
    struct arena scratch; /* of one call */
    struct buffer packed;
    struct buffer unpacked;
    struct recent_page recent[RECENT_PAGES]; /* by the hash of the key */
};

void memory_pages_init(struct memory_pages *pages, struct leaf_port *port, uint64_t hash_seed);
void memory_pages_release(struct memory_pages *pages);
void memory_pages_end_step(struct memory_pages *pages);

/* The record of what the leaf has under that key: valid until the next call or write; or a copy. */
struct view memory_pages_look(struct memory_pages *pages, struct view key, struct view packed);
struct view memory_pages_copy(struct memory_pages *pages, struct view key, struct view packed);
/* Adds to the batch what writes the record; NULL: what removes it. */
void memory_pages_change(struct memory_pages *pages, struct leaf_batch *batch, struct view key,
                         const struct view *record);

#endif
