/* Decides whether a node may start without data. A node cannot tell an unmounted disk from a lost one, so a node that
 * is known to have had data waits for its operator, who mounts the disk or creates the file `new-node`.
 *
 * The node's own marker knows before the start (server/storage/store_marker.h). Without a marker the node starts as a
 * new one, and the first member that remembers an earlier store of it makes it stop (members/gossip/witness.h). */
#ifndef GRAMME_SERVER_STORAGE_EMPTY_FOLDER_H
#define GRAMME_SERVER_STORAGE_EMPTY_FOLDER_H

#include "server/config/config.h"

enum empty_folder_verdict {
    EMPTY_FOLDER_START,        /* the folder has data, or the operator allows a start without */
    EMPTY_FOLDER_START_IF_NEW, /* the node must stop if a member remembers it */
    EMPTY_FOLDER_STOP,         /* the reason has been logged */
};

/* Call it before anything is written to the data folder. */
enum empty_folder_verdict empty_folder_check(const struct config *config);
/* Whether the node will start without data, and its operator has said or its marker shows that it is not new. */
bool empty_folder_is_refilled(const struct config *config);
/* The node runs on a store. Removes `new-node`, which allows only one start without data. */
void empty_folder_end_permission(const struct config *config);
/* A member remembers the node after EMPTY_FOLDER_START_IF_NEW. Sets the new store aside, which must be closed, and logs
 * why. Later starts stop at once. */
void empty_folder_reject_store(const struct config *config);

#endif
