/* Downloads an archived backup into a private, temporary folder. */
#ifndef GRAMME_CLI_ARCHIVE_DOWNLOAD_H
#define GRAMME_CLI_ARCHIVE_DOWNLOAD_H

#include "cli/archive/restic.h"
#include "cli/backup/manifest.h"

/* Starts as zero. */
struct download {
    struct backup_path path; /* empty if there is no folder */
    int lock;
};

/* $TMPDIR, or else /var/tmp, which unlike /tmp is seldom kept in memory. */
const char *temporary_folder(void);

/* Creates the folder in `parent`, or with NULL in $TMPDIR or /var/tmp, and removes the downloads that earlier runs
 * have left there. Fails the job on an error. */
bool download_run(struct download *download, struct archive *archive, const struct archived_backup *backup,
                  const char *parent);
/* Lets a later run find the finished download, should this one not remove it. */
void download_offer(struct download *download, const struct archived_backup *backup, const char *parent);
/* Takes what an earlier run has offered, instead of download_run(). Returns false if there is nothing. */
bool download_reuse(struct download *download, struct job *job, const struct archived_backup *backup,
                    const char *parent);
void download_release(struct download *download, bool keeps_folder);

#endif
