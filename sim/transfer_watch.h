/* G19 limits the time that a request may go without progress. A command that copies a collection takes a round trip for
 * each chunk, so the clients' timeout has to know whether the copy advances.
 *
 * The disks show that. A replica stores the copy as tree nodes that no header refers to yet (replica/staging.h). The
 * tree nodes of a deleted collection have no header either, but only a copy grows. */
#ifndef GRAMME_SIM_TRANSFER_WATCH_H
#define GRAMME_SIM_TRANSFER_WATCH_H

#include "sim/history.h"
#include "sim/cluster.h"

/* One for each client. It starts out zeroed. */
struct transfer_watch {
    struct buffer trees; /* those without a header, at the previous look */
};

void transfer_watch_release(struct transfer_watch *watch);
/* Forgets the previous look, for a new command. */
void transfer_watch_clear(struct transfer_watch *watch);
/* Whether a tree without a header has grown since the previous look, in the partition of one of the operation's keys.
 */
bool transfer_watch_look(struct transfer_watch *watch, struct cluster *cluster, const struct history *history,
                         const struct op_record *operation);

#endif
