/* A commit poll asks every shard of every reachable member whether a transaction is committing, and can pause new
 * commits (transactions/commit/commit_pause.h). Each shard answers with a report. The node that asked sums up the
 * reports for its client, which is a backup (store/backup_cut.h) or a restore. */
#ifndef GRAMME_WIRE_TRANSACTIONS_COMMIT_POLL_H
#define GRAMME_WIRE_TRANSACTIONS_COMMIT_POLL_H

#include "base/codec.h"
#include "base/identity.h"

/* The values are sent. */
enum poll_verb { POLL_PEEK = 0, POLL_PAUSE = 1, POLL_RESUME = 2, POLL_VERB_COUNT };

/* The verb as an argument of GRAMME.BACKUP and GRAMME.SNAPSHOT. */
struct view poll_verb_name(enum poll_verb verb);

/* One byte for each member. */
struct commit_poll {
    enum poll_verb verb;
    uint8_t region; /* that serves the client */
};

/* The activity of several shards is the sum of theirs. */
struct commit_activity {
    uint64_t fingerprint; /* changes whenever a shard takes part in a commit, or restarts */
    bool is_committing;
};

struct commit_report {
    struct node_id node;
    uint8_t shard_count;
    struct commit_activity activity;
    uint32_t lag_ms;     /* the age of the oldest write that the shard has not shipped to the poll's region */
    bool owes_hints;     /* to a reachable replica */
    uint64_t neighbours; /* a digest of the members of its region that the shard hears, itself included */
};

struct commit_summary {
    struct commit_activity local;  /* of the region that serves the client */
    struct commit_activity remote; /* of all other regions */
    uint32_t lag_ms;               /* UINT32_MAX if it is unknown */
    uint32_t pause_ms;             /* for how long transactions wait at most */
    bool owes_hints;
    bool has_other_regions;
    /* So many members of one region have not answered that they could acknowledge writes on their own. */
    bool lacks_local_quorum;
    bool lacks_remote_quorum;
    struct view nodes; /* the ids of the members that have answered */
};

bool commit_poll_decode(struct view bytes, struct commit_poll *ret_poll);
void commit_report_encode(struct buffer *buffer, const struct commit_report *report);
bool commit_report_decode(struct view bytes, struct commit_report *ret_report);
void commit_summary_encode(struct buffer *buffer, const struct commit_summary *summary);
/* Borrows from the bytes. */
bool commit_summary_decode(struct view bytes, struct commit_summary *ret_summary);

void commit_activity_add(struct commit_activity *sum, struct commit_activity activity);
/* Combines the summaries from the two sides of a network partition, except for their `nodes`. */
void commit_summary_add(struct commit_summary *sum, const struct commit_summary *summary);
bool commit_summary_covers(const struct commit_summary *summary, struct node_id node);

#endif
