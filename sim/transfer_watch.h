/* G19 limits the time that a request may go without progress. A command that copies a collection takes a round trip for
 * each chunk, so the clients' timeout has to know whether the copy advances. */
#ifndef GRAMME_SIM_TRANSFER_WATCH_H
#define GRAMME_SIM_TRANSFER_WATCH_H

#include "sim/cluster.h"

/* A number that changes whenever a transfer into the key makes progress; 0 if there is none. */
uint64_t transfer_watch_progress(const struct cluster *cluster, struct view key);

#endif
