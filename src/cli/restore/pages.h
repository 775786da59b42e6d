/* Reads the collections of release 0.2.0 that a cluster does not accept as they are: those in pages, and those with
 * counters (orset/page_walk.h). Memory is bounded by one path through the pages and one update. */
#ifndef GRAMME_CLI_RESTORE_PAGES_H
#define GRAMME_CLI_RESTORE_PAGES_H

#include "cli/backup/reader.h"
#include "orset/page_walk.h"

struct restore_pages {
    struct backup_reader *reader;
    const struct backup_key *root;
    struct page_place orphan; /* its ancestors count as split; 0 digits: there is none */
    struct page_walk *walk;   /* NULL unless a walk is under way */
    struct arena arena;
};

/* Whether the key has elements that only restore_pages_next() can supply. */
bool restore_pages_are_needed(const struct backup_key *key);
/* Whether the page has elements that a walk from its root does not reach (repair/old_pages.h). */
bool restore_pages_is_orphan(struct backup_reader *reader, const struct backup_key *page, struct arena *arena);

/* Starts or continues the walk, and returns false with its last update. An update is valid until the next call. */
bool restore_pages_next(struct restore_pages *pages, struct wall_time now, size_t update_bytes,
                        struct update *ret_update);
/* The next call of restore_pages_next() starts again. */
void restore_pages_release(struct restore_pages *pages);

#endif
