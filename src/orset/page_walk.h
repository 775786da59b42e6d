/* Turns a paged collection of release 0.2.0 into updates for a collection part. It does no I/O, so a node can feed it
 * quorum reads, and `gramme restore` the records of a backup.
 *
 * A paged collection is a hash trie (ring/page.h). A page holds its own record merged with the matching elements of its
 * ancestors. The walk visits the leaves in the order of their hashes, and gives each element a dot whose number comes
 * from the hash of its name. The dots therefore do not depend on who converts, or on where an earlier attempt stopped,
 * and merging an update twice changes nothing. The pages must no longer be written. */
#ifndef GRAMME_ORSET_PAGE_WALK_H
#define GRAMME_ORSET_PAGE_WALK_H

#include "orset/update.h"
#include "ring/page.h"

/* The last update has this dot. A part whose context includes it has PART_HAS_PAGES. */
#define PAGE_WALK_END ((struct dot){UINT64_C(0x7061676573000001), 1})

struct page_walk;

/* `root` is split, and must outlive the walk. If it has a part, the walk continues after what that contains. Elements
 * that have expired by `now` are left out. */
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
/* Whether that copy of the root has merged all updates before the last one. */
bool page_walk_is_merged_into(const struct page_walk *walk, const struct object *root, struct arena *arena);
/* The root without its elements. Merging it with the root removes them there. */
struct object page_walk_bare_root(const struct page_walk *walk, struct arena *arena);

/* The key of the record directly above a page. */
struct view page_parent(struct view page, struct arena *arena);
/* The record, which may be absent, marked as split because it has a page below it that was written at that time. */
struct object page_as_split(const struct object *record, struct hybrid_time written, struct arena *arena);

#endif
