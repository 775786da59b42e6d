/* The temporary backup that an export reads. The export holds it by a lease, so the cluster deletes it soon after the
 * export has been killed. The cluster also deletes it when a disk runs low (tables/space.h). */
#ifndef GRAMME_CLI_DYNAMODB_EXPORT_SNAPSHOT_H
#define GRAMME_CLI_DYNAMODB_EXPORT_SNAPSHOT_H

#include "cli/dynamodb/requests.h"

/* Set the first three members, and leave the rest zero. */
struct export_snapshot {
    struct remote *remote;
    struct view table;
    uint64_t time_s; /* 0: the present */
    struct view arn; /* empty: there is none */
    uint32_t attempts;
    int64_t began_ms;
    int64_t renews_ms;
    struct arena arena;
};

/* Waits until a new backup is available. If the cluster cannot keep one, this warns and leaves `arn` empty. Returns
 * false if the job has failed. */
bool export_snapshot_take(struct export_snapshot *snapshot);
/* Call it between reads. It renews the lease, and fails the job if the process has been asked to stop. */
void export_snapshot_hold(struct export_snapshot *snapshot);
/* Deletes the backup, even if the job has failed. */
void export_snapshot_release(struct export_snapshot *snapshot);

#endif
