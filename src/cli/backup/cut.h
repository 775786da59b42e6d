/* Opens the snapshots of several nodes as a consistent cut (store/backup_cut.h). */
#ifndef GRAMME_CLI_BACKUP_CUT_H
#define GRAMME_CLI_BACKUP_CUT_H

#include "cli/remote/job.h"
#include "cli/restore/report.h"
#include "server/network/client.h"
#include "store/backup_cut.h"

/* A node that fails is left out from then on. */
enum cut_node_state { CUT_NODE_DISCONNECTED, CUT_NODE_REFUSED, CUT_NODE_READY };

/* The caller sets `state` to READY once it has set the first three members, and releases the buffers. */
struct cut_node {
    struct client *client;
    struct node_id id;     /* zero if it is not known */
    struct buffer request; /* the command that opens the node's snapshot, or opens it again */
    enum cut_node_state state;
    struct buffer reply; /* to the last such command; an error if the state is REFUSED */
    bool is_polled;
};

struct cut_plan {
    struct job *job;
    struct cut_node **nodes;
    size_t count;
    struct view command; /* that carries the polls; a backup's user may run only one of the two */
    bool copies_all_regions;
};

enum cut_verdict cut_take(const struct cut_plan *plan);

/* For the manifests (server/storage/backup_format.h). */
unsigned cut_marks(enum cut_verdict verdict, bool copies_all_regions);
/* Adds a note unless the cut is consistent. */
void cut_explain(struct restore_report *report, enum cut_verdict verdict);

#endif
