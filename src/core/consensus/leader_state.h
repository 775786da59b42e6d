/* The state of a partition's leader, for the files of this folder (leader.h). */
#ifndef GRAMME_CORE_CONSENSUS_LEADER_STATE_H
#define GRAMME_CORE_CONSENSUS_LEADER_STATE_H

#include "base/buffer.h"
#include "base/list.h"
#include "consensus/round.h"
#include "shared/alarm.h"

enum leader_role {
    LEADER_FOLLOWS,
    LEADER_PRE_VOTES,
    LEADER_ELECTS,
    LEADER_OPENS,    /* it has the inherited list accepted under its own term */
    LEADER_RECOVERS, /* it merges the inherited writes */
    LEADER_SERVES,
    LEADER_RESIGNS, /* it waits for its last round */
    LEADER_ENDS,    /* the term is over, and its requests end in the next step */
};

/* What the next round must do, in ascending order. */
enum round_need { NEEDS_NOTHING, NEEDS_CONFIRM, NEEDS_ACCEPT };

struct leader {
    struct partition partition;
    enum leader_role role;
    struct instant rests_until; /* it starts no election before then */
    uint64_t greatest_counter;  /* of the terms that it has heard of */

    struct intent_list list; /* its `intents` are not used */
    struct list intents;     /* struct listed_intent */
    size_t intent_bytes;

    struct round round;
    struct alarm round_alarm;
    enum round_need need;
    bool asks_all;       /* in the next round */
    struct list waiting; /* struct round_waiter: for the term to begin, or for the next round */
    struct list covered; /* by the round in progress */
    struct list_node ready;
    struct alarm refresh; /* sends the list to all replicas, so that none keeps old intents */

    bool is_current;
    uint8_t equal_places; /* the replicas that have shown this one's Merkle root in this term and ring */
    struct instant compares_at;
    bool has_successor; /* it resigns in favour of `successor` */
    struct member_index successor;
};

struct leaders {
    const struct leader_host *host;
    struct leader **of; /* by partition; NULL until this shard's first election */
    struct list ready;  /* those that have something to do in the next step */
    struct alarm next_step;
    struct buffer encoded;
    uint32_t serving;
    uint32_t current;
    uint64_t elections, failed_elections, accepts, confirms;
};

#endif
