/* Pages: where the elements of a large collection rest. A page is a key that clients cannot see, and an ordinary small
 * collection of its own: it has a dot for each write, hints, exchange and repair like any key. Its name says which
 * elements it is for, by the first digits of their hash, and then the name of the collection, its *root*, whose slot
 * and keyspace it shares.
 *
 *      visits                      the root, as long as the collection is small
 *      MARK 1 3 visits             elements whose hash begins with 3
 *      MARK 2 3f visits            with 3f, once that page was full too
 *
 * So the pages of a root form a tree, of which each node may hold elements (replica/forebears.h).
 *
 * Items that are pushed one after the other are popped so too, and one write can do for all that share a page. They
 * form a *run*: names of 8 bytes of their own, MARK, and 8 bytes of the run. The first five digits of their hash are
 * the run's: no list has more pages than those tell apart, and items that were made large must part at some depth. */
#ifndef GRAMME_RING_PAGE_H
#define GRAMME_RING_PAGE_H

#include "base/arena.h"
#include "base/view.h"

enum {
    PAGE_MARK_BYTES = 7,
    PAGE_DIGITS_MOST = 16,
    PAGE_NAME_BYTES_MOST = PAGE_MARK_BYTES + 1 + PAGE_DIGITS_MOST / 2, /* in front of the root's name */
    PAGE_CHILDREN = 16,
    PAGE_RUN_AT = 8,                      /* in a name: where the mark stands, ... */
    PAGE_RUN_BYTES = PAGE_MARK_BYTES + 8, /* ... and how much follows from there */
};

/* Where in the tree: the first `digits` hexadecimal digits of a hash, the rest of which is zero. The root has none. */
struct page_place {
    uint64_t hash;
    uint32_t digits;
};

uint64_t page_hash(struct view element);
struct view page_mark(void);
/* The place so deep on the way to that hash. */
struct page_place page_place_at(uint64_t hash, uint32_t digits);
struct page_place page_place_below(struct page_place place, uint64_t digit);
bool page_place_contains(struct page_place place, uint64_t hash);
/* The first hash behind the place; 0: there is none. */
uint64_t page_place_end(struct page_place place);

/* A thing that belongs to a place. */
struct page_placed {
    struct page_place place;
    uint32_t tag; /* of those of one place, first the lesser tag, then the lesser index */
    uint32_t index;
};
/* By hash, and of one hash the place higher up first. */
int page_placed_compare(const struct page_placed *a, const struct page_placed *b);
void page_placed_sort(struct page_placed *items, size_t count, struct arena *arena);

/* The stored name of the page there; of the root's own place the root's. */
struct view page_name(struct view root, struct page_place place, struct arena *arena);
/* An element of that name says that the key exists, where its root has no other; no client is shown it. */
struct view page_presence(void);

/* The key of which that is a page; the key itself, at the root's place, when it is none. */
struct view page_root(struct view key, struct page_place *ret_place);
bool page_is(struct view key);
/* No client may use a name that begins so, be it a page's or not. */
bool page_has_mark(struct view key);
static inline struct view page_owner(struct view key) {
    struct page_place place;
    return page_is(key) ? page_root(key, &place) : key;
}

#endif
