/* The facts by which a backup is chosen or removed, whether it is in a folder or in an archive. These functions do no
 * I/O. */
#ifndef GRAMME_CLI_BACKUP_SUMMARY_H
#define GRAMME_CLI_BACKUP_SUMMARY_H

#include "base/arena.h"
#include "base/text/time_text.h"

struct manifest_values {
    struct view *items;
    size_t count;
};

struct backup_summary {
    int64_t time_s; /* the backup's name */
    int64_t cut_ms; /* the backup has no write from after this time */
    struct manifest_values stores;
    bool is_complete;
    bool has_lost_data;
    /* The texts of cli/backup/deletions.h. Both are empty in the backups of releases up to 0.6.0. */
    struct view flushes;
    struct view tables;
    int64_t series_end_s; /* in a folder, a backup shares it with its repeats (cli/backup/retention.h); or 0 */
};

bool manifest_values_have(struct manifest_values values, struct view wanted);
/* A cluster that was created again can have its old ids, but every data folder gets a random store id. Adds a backup's
 * stores to those of the later backups. Returns false instead if they have none in common. */
bool history_extend(struct manifest_values *later, struct manifest_values stores, struct arena *arena);

/* In all functions below, `backups` are those of one cluster, oldest first. */

/* Whether the time is the name of the backup, as a list shows it. */
bool summary_is_named(const struct backup_summary *backup, const struct written_time *time);
/* The index of the complete backup that `at` names, or else of the newest one up to that time, or `count` if there is
 * none. A time without a fraction covers its whole second. NULL chooses the newest complete backup. */
size_t summaries_choose(const struct backup_summary *backups, size_t count, const struct written_time *at);
/* The index of the newest complete backup before `chosen` since which every node has got a new data folder, or
 * `chosen` if there is none. */
size_t summaries_find_rebuild(const struct backup_summary *backups, size_t chosen, struct arena *arena);

#endif
