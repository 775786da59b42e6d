/* Reads a collection that release 0.2.0 stored in pages (migration/page_walk.h). Memory is bounded by one path through
 * the pages and one update. */
#ifndef GRAMME_CLI_RESTORE_PAGES_H
#define GRAMME_CLI_RESTORE_PAGES_H

#include "cli/backup/reader.h"
#include "migration/page_walk.h"

struct page_places {
    const struct page_place *items;
    size_t count;
};

struct restore_pages {
    struct backup_reader *reader;
    const struct backup_key *root;
    struct page_places orphans; /* their ancestors count as split */
    struct page_walk *walk;     /* NULL unless a walk is under way */
    struct arena arena;
};

/* Whether the key has elements that only restore_pages_next() can supply. */
bool restore_pages_are_needed(const struct backup_key *key);
/* Whether the page has elements that a walk from its root does not reach. Such an orphan was written during a
 * flush, or the split of its parent was lost. Release 0.2.0 would have recreated the parent and shown the page. */
bool restore_pages_is_orphan(struct backup_reader *reader, const struct backup_key *page, struct arena *arena);

/* Starts or continues the walk, and returns false with its last update. An update is valid until the next call. */
bool restore_pages_next(struct restore_pages *pages, struct wall_time now, size_t update_bytes,
                        struct update *ret_update);
/* The next call of restore_pages_next() starts again. */
void restore_pages_release(struct restore_pages *pages);

#endif
