/* The first line of a backup's manifest, and the lines that only some backups have. */
#ifndef GRAMME_SERVER_STORAGE_BACKUP_FORMAT_H
#define GRAMME_SERVER_STORAGE_BACKUP_FORMAT_H

#include "base/buffer.h"

/* The data format follows (store/leaf.h). */
#define BACKUP_FORMAT_PREFIX "gramme-backup "

/* The values are sent in GRAMME.BACKUP, whose argument is their sum. */
enum backup_mark {
    BACKUP_MARK_ALL_REGIONS = 1,  /* the backup is complete only with the folders of every region */
    BACKUP_MARK_INCONSISTENT = 2, /* it may have a part of a transaction */
};

#define BACKUP_LINE_ALL_REGIONS  "all-regions"
#define BACKUP_LINE_INCONSISTENT "inconsistent"

/* This line and this field of INFO are equal if the nodes have the same `dynamodb-secret`. */
#define BACKUP_LINE_DYNAMODB_FINGERPRINT "dynamodb-fingerprint"
#define INFO_DYNAMODB_FINGERPRINT        "gramme_dynamodb_fingerprint"

/* Adds a line for each mark. */
void backup_manifest_mark(struct buffer *manifest, unsigned marks);

#endif
