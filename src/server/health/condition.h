/* What troubles this node, as it finds itself: looked at by the first loop, which tells its shard
 * (members/gossip/troubles.h), INFO and the log. A trouble is told once it lasts, and over once it is: a disk that
 * hesitates for a moment is none.
 */
#ifndef GRAMME_SERVER_HEALTH_CONDITION_H
#define GRAMME_SERVER_HEALTH_CONDITION_H

#include "base/identity.h"
#include "shared/readiness_state.h"

struct loop;

enum {
    CONDITION_SLOW_SYNC_MS = 200, /* an fsync, at the least */
    CONDITION_SLOW_LOOKS = 20,    /* in a row: two seconds */
    CONDITION_FULL_MS = 5000,     /* after the last client that found no room */
    CONDITION_COMPARE_LOOKS = 10, /* between two at the other members */
    CONDITION_START_LOOKS = 20,   /* a node that catches up within these does not log that it had to */
    CONDITION_LOSS_LOOKS = 6000,  /* between two log lines about an unacknowledged loss: ten minutes */
};

struct condition {
    uint32_t slow_looks;
    struct instant full_until; /* of clients */
    uint32_t looks;
    bool has_told_of_empty_folder;
    enum readiness_state told_readiness; /* STARTING: nothing was logged yet */
    uint64_t logged_majority_loss_ms;
    uint32_t loss_looks; /* since the open loss was first seen; 0: there is none */
};

/* Each HOUSEKEEPING_MS, on the first loop's thread. */
void condition_look(struct loop *loop);

#endif
