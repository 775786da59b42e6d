/* Turns a paged collection of release 0.2.0 into updates for a collection part. It does no I/O: the caller supplies the
 * merged copies of each page.
 *
 * A paged collection is a hash trie (migration/page.h). A page holds its own record merged with the matching elements
 * of its ancestors. The walk visits the leaves in the order of their hashes, and gives each element a dot whose number
 * comes from the hash of its name. Releases 0.3.0 to 0.6.0 chose the same dots, so the updates also merge with a
 * conversion that they left unfinished, and merging an update twice changes nothing. */
#ifndef GRAMME_MIGRATION_PAGE_WALK_H
#define GRAMME_MIGRATION_PAGE_WALK_H

#include "migration/page.h"
#include "orset/update.h"

struct page_walk;

/* `root` is split, and must outlive the walk. Its part is ignored. Elements that have expired by `now` are left out. */
struct page_walk *page_walk_begin(const struct object *root, struct wall_time now, size_t update_bytes);
void page_walk_free(struct page_walk *walk);

enum page_walk_state {
    PAGE_WALK_READS,       /* pass the children of page_walk_place() to page_walk_take() */
    PAGE_WALK_UPDATE,      /* merge page_walk_update() */
    PAGE_WALK_LAST_UPDATE, /* merge page_walk_update(), which has no elements and only ends the walk */
};

/* Invalidates the last update. */
enum page_walk_state page_walk_advance(struct page_walk *walk);
struct page_place page_walk_place(const struct page_walk *walk);
/* Memory that lasts until the walk has left the present place. */
struct arena *page_walk_arena(struct page_walk *walk);
/* The child must be stored in page_walk_arena(), or outlive the walk. One that has no record needs no call. */
void page_walk_take(struct page_walk *walk, uint32_t digit, const struct object *child);
const struct update *page_walk_update(const struct page_walk *walk);
/* Whether the part has merged the last update of a walk, after which the pages no longer count. */
bool page_walk_has_ended(const struct collection_part *part);

/* The key of the record directly above a page. */
struct view page_parent(struct view page, struct arena *arena);
/* The record, which may be absent, marked as split because it has a page below it. */
struct object page_as_split(const struct object *record, struct arena *arena);

#endif
