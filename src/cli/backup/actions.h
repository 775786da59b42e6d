/* What `gramme backup` can do. Each action reports to the user, and leaves its exit code in the job. */
#ifndef GRAMME_CLI_BACKUP_ACTIONS_H
#define GRAMME_CLI_BACKUP_ACTIONS_H

#include "cli/address.h"
#include "cli/backup/source.h"
#include "cli/information.h"
#include "cli/remote/job.h"
#include "cli/restore/report.h"

struct backup_options {
    struct address address;
    const char *folder;
    uint32_t keep;                         /* 0: all */
    const struct archive_address *archive; /* may be NULL */
    uint32_t archive_days;                 /* 0: no archived backup is removed */
    enum member_scope scope;
    bool is_full;
    bool is_of_cluster;
    bool json;
};

/* Copies all members into a repository on this machine. */
void backup_collect(struct job *job, const struct backup_options *options);
struct temporary_backup {
    enum member_scope scope;
    bool lacks_access;  /* a node is down, refuses this user a snapshot, or has none */
    char problem[1024]; /* why a node was not copied; may be empty */
};

/* Copies the records of all members into `folder`, which is no repository. Returns false if the job has failed. */
bool backup_collect_temporary(struct job *job, const struct address *address, const char *folder,
                              struct restore_report *report, struct temporary_backup *ret_backup);
/* Has each node write a checkpoint on its own machine. */
void backup_on_nodes(struct job *job, const struct backup_options *options);
void backup_list(struct job *job, const char *folder, bool json);
void backup_list_archive(struct job *job, const struct source_options *options, bool json);
void backup_verify(struct job *job, const struct source_options *options, bool json);

static inline double mebibytes(uint64_t bytes) {
    return (double)bytes / (1024 * 1024);
}

#endif
