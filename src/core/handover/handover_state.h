/* The state of a shard's handovers. claims.h describes the protocol. */
#ifndef GRAMME_CORE_HANDOVER_HANDOVER_STATE_H
#define GRAMME_CORE_HANDOVER_HANDOVER_STATE_H

#include "shared/shard_state.h"
#include "wire/claim_message.h"

/* Another replica of the partition, in either placement. Its reports are forgotten when its connection changes. */
struct rival {
    struct member_index member;
    struct instant expected_since; /* when this node returned, if the rival has not answered since; otherwise 0 */
    uint64_t run;                  /* its incarnation */
    bool is_connected;             /* it answers */
    bool is_overdue;               /* it has left a claim unanswered, so nothing waits for it */

    /* Its latest report. */
    uint64_t number; /* 0: none has arrived */
    uint64_t seen;
    uint64_t ticket;
    enum claim_state state;
    struct blob busy_keys;
    struct instant claimed_at; /* when its ticket arrived */

    /* This node's reports to it. */
    uint64_t must_see; /* they are repeated until `seen` has reached this number */
    bool awaits_answer;
    struct instant repeat_at;
    uint32_t repeats;
};

/* One partition at one of its replicas. */
struct claim {
    /* These are derived from the rest, so that a request usually needs only one of them. */
    bool is_open;         /* SERVING, and no request waits */
    bool is_calm;         /* no read needs to wait */
    bool misses_rival;    /* this node has returned, and only some of its rivals have connected again */
    bool has_coordinator; /* exactly one node claims the partition, and reads can ask it */
    struct member_index coordinator;
    struct instant disputed_until; /* all reads wait until then; 0 while it is clear who coordinates */

    struct partition partition;
    bool is_held; /* this node is still a replica */
    enum claim_state state;
    uint64_t ticket;
    uint64_t greatest_ticket;   /* of any node */
    uint64_t asked;             /* the number of the first report of this claim */
    uint64_t stopped;           /* the number of the first report since this node last served */
    struct instant since;       /* of the state */
    struct instant rests_until; /* after it has used up its turn, only routing makes this node claim again */

    bool may_be_busy;      /* writes that this node has begun may be in progress */
    struct blob busy_keys; /* their keys, as last reported */
    uint8_t *found_keys;   /* during a survey, in scratch memory */
    bool must_wake;        /* the clients that are blocked here, because another node may take the pushes */

    struct list queue; /* of requests (coordinator/admission.h) */
    struct alarm alarm;
    struct list_node due;
    struct rival *rivals;
    uint32_t rival_count;
    uint32_t rival_capacity;
};

struct handovers {
    struct claim **claims; /* by partition; NULL if this shard has never held it */
    struct list due;       /* the claims whose alarms have rung */
    struct alarm alarm;
    bool must_wake; /* of any claim */
    uint64_t next_number;
    struct instant paused_after; /* if no tick comes before then */

    /* lock_breaks.h */
    uint64_t breaks;
    uint64_t last_pause;
    uint64_t *last_of_partition;
    uint64_t *last_of_member;
};

static inline struct claim *claim_of(const struct shard *shard, struct partition partition) {
    return shard->handovers->claims[partition.value];
}

static inline bool claim_state_serves(enum claim_state state) {
    return state >= CLAIM_DRAINING;
}

/* Whether this shard has stood still for so long that other nodes may have gone ahead without it. */
static inline bool handovers_were_paused(const struct shard *shard) {
    return shard_now(shard).ns > shard->handovers->paused_after.ns;
}

/* NOLINTBEGIN(bugprone-macro-parentheses): `item` is the name in a declaration */
#define RIVALS_FOR_EACH(item, claim)                                                                                   \
    for (struct rival *item = (claim)->rivals; item < (claim)->rivals + (claim)->rival_count; item++)
/* NOLINTEND(bugprone-macro-parentheses) */

#endif
