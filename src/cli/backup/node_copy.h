/* Copies one node into a folder on this machine. Each node has a thread, which waits at `start` twice: when
 * it has prepared `cut`, and until the caller has opened all snapshots and has set `marks` and `cut_ms`.
 *
 * Invariant: the folder gets its manifest last, after everything else is durable. A failed copy leaves no folder. */
#ifndef GRAMME_CLI_BACKUP_NODE_COPY_H
#define GRAMME_CLI_BACKUP_NODE_COPY_H

#include "cli/address.h"
#include "cli/backup/cut.h"
#include "cli/backup/family_sync.h"
#include "cli/backup/manifest.h"
#include "cli/information.h"

#include <pthread.h>

struct node_copy {
    struct address address;
    struct address route; /* where to connect, which may be the node's Unix socket */
    struct member_text node;
    struct backup_path folder;
    struct backup_path previous; /* the node's folder in an earlier backup, or empty */
    uint32_t timeout_s;
    bool omits_attachments; /* the users and the settings */
    pthread_barrier_t *start;
    pthread_t thread;
    struct cut_node cut;
    unsigned marks;  /* server/storage/backup_format.h */
    uint64_t cut_ms; /* when all snapshots were open, by this machine's clock */

    _Atomic uint64_t copied_bytes; /* requests and replies */
    struct sync_totals totals;
    bool previous_is_damaged;          /* so everything was copied */
    char error[2 * CLIENT_ERROR_SIZE]; /* empty: it has succeeded */
};

/* The function of the thread, whose argument is the `struct node_copy`. */
void *node_copy_run(void *copy);

#endif
