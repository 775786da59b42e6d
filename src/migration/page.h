/* The names of pages, a storage format of release 0.2.0. Only a migration and a restore read pages
 * (migration/page_walk.h).
 *
 * Release 0.2.0 split a collection of more than 128 KiB into a hash trie. Each node of the trie is a page: a hidden key
 * that holds an ordinary small collection. A page's name consists of a mark, the leading digits that the hashes of its
 * elements share, and the name of the collection's key, its root. A page has the slot and keyspace of its root.
 *
 *      visits                      the root
 *      MARK 1 3 visits             elements whose hash begins with 3
 *      MARK 2 3f visits            elements whose hash begins with 3f
 *
 * A split moved no data, so a page can still hold elements that belong to the pages below it.
 *
 * List items that were pushed one after another form a run. Their names are 8 bytes of their own, the mark, and 8 bytes
 * that identify the run. The first five digits of their hashes depend only on the run, so that they share a page. */
#ifndef GRAMME_MIGRATION_PAGE_H
#define GRAMME_MIGRATION_PAGE_H

#include "base/arena.h"
#include "base/view.h"
#include "ring/database.h"

enum { PAGE_MARK_BYTES = RETIRED_MARK_BYTES, PAGE_DIGITS_MOST = 16, PAGE_CHILDREN = 16 };

/* A node of the trie: the first `digits` hexadecimal digits of a hash, followed by zeros. The root has no digits. */
struct page_place {
    uint64_t hash;
    uint32_t digits;
};

/* The hash that places an element in the trie. */
uint64_t page_hash(struct view element);
/* The place at depth `digits` on the path to that hash. */
struct page_place page_place_at(uint64_t hash, uint32_t digits);
struct page_place page_place_below(struct page_place place, uint64_t digit);
bool page_place_contains(struct page_place place, uint64_t hash);
/* The first hash after the place, or 0 if there is none. */
uint64_t page_place_end(struct page_place place);

/* The stored key of the page at that place. At depth 0 this is the root's own key. */
struct view page_name(struct view root, struct page_place place, struct arena *arena);
/* The name of a hidden element that kept a root alive while all real elements were in its pages. */
struct view page_presence(void);

/* Splits a page's key into its root and its place. Any other key is its own root, at depth 0. */
struct view page_root(struct view key, struct page_place *ret_place);
bool page_is(struct view key);
/* page_root() without the place. */
static inline struct view page_owner(struct view key) {
    struct page_place place;
    return page_is(key) ? page_root(key, &place) : key;
}

#endif
