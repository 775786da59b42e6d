/* Counts the answers to one phase of a request, and decides whether the phase is over. These are pure functions: they
 * know no shard, clock or network (Dynamo, sections 4.5 and 4.6).
 *
 * The participants of a phase are the key's replicas, followed by fallback nodes. A fallback stands in for one replica
 * that is unreachable or has failed, which makes the quorum sloppy. PR and PW say how many of the R and W answers must
 * come from replicas. Two quorums with fallbacks need not overlap, so a phase waits for the replicas that can still
 * answer, even if fallbacks have answered first. Once the phase is *overdue*, any R or W answers are enough.
 *
 * A partition that is moving has two placements (ring/membership.h). Reads use one of them. A write needs its W and PW
 * in both: a replica that is in both counts in both, and a fallback counts where its replica would.
 *
 * A participant that falls silent is late. Others are asked in its place, but it may still answer, so it does not make
 * a write fail before the deadline. */
#ifndef GRAMME_CORE_COORDINATOR_QUORUMS_QUORUM_H
#define GRAMME_CORE_COORDINATOR_QUORUMS_QUORUM_H

#include "base/hashing/hash.h"
#include "base/limits.h"
#include "ring/keyspace.h"
#include "ring/ring.h"
#include "wire/operation.h"

enum { PARTICIPANTS_MAX = 4 * LIMIT_REPLICAS };

enum placement_kind { PLACEMENT_READ, PLACEMENT_OTHER, PLACEMENT_KINDS };

enum participant_state {
    PARTICIPANT_IDLE, /* not asked in this phase */
    PARTICIPANT_ASKED,
    PARTICIPANT_ANSWERED, /* its copy is merged here (read), or the write is durable there */
    PARTICIPANT_FAILED,   /* it refused, failed or became unreachable */
};

/* Whether a read asks a participant for the bytes of its values. */
enum fetch_state : uint8_t {
    FETCH_NONE,
    FETCH_AFTER_OTHER, /* it has sent an outline, and another participant is being asked for the bytes */
    FETCH_IF_SMALL,
    FETCH_AWAITS_ROOM, /* reads/fetches.h */
    FETCH_HAS_ROOM,
};

struct participant {
    struct member_index member;
    enum participant_state state;
    uint8_t placements;  /* one bit for each placement in which it counts */
    uint8_t stands_for;  /* the index of its replica; a replica has its own index here */
    bool is_replaced;    /* the coordinator has looked for a fallback to stand in for it */
    bool is_late;        /* it fell silent after it was asked */
    bool is_catching_up; /* read: it has answered as a replica that is not in sync */
    enum fetch_state fetch;
    struct digest digest; /* read: of its object */
    struct instant asked;
    uint32_t took_us;
};

struct placement_quorum {
    uint8_t replica_count; /* N; 0 if there is no such placement */
    uint8_t write_quorum;
    uint8_t primary_write_quorum;
};

struct quorum {
    struct placement_quorum placements[PLACEMENT_KINDS];
    uint8_t read_quorum;
    uint8_t primary_read_quorum;
    uint8_t count;            /* of participants */
    uint8_t replica_count;    /* the first so many participants are replicas */
    uint8_t self;             /* the coordinator's index */
    uint8_t copies;           /* copies that count towards R */
    uint8_t primary_copies;   /* copies that count towards PR */
    uint8_t preferred_copies; /* from replicas in sync; at least R, and 0 outside a read */
    bool is_overdue;
    struct participant participants[PARTICIPANTS_MAX]; /* last, because only the first `count` are initialised */
};

static inline uint8_t operation_read_quorum(const struct operation *operation, const struct keyspace *keyspace) {
    return operation->read_quorum != 0 ? operation->read_quorum : keyspace->read_quorum;
}

static inline uint8_t operation_write_quorum(const struct operation *operation, const struct keyspace *keyspace) {
    return operation->write_quorum != 0 ? operation->write_quorum : keyspace->write_quorum;
}

/* Whether it is right whatever the key holds: a SET without a condition, or a transaction of such writes. */
static inline bool operation_may_skip_read(const struct operation *operation) {
    enum { CONDITIONS = OPERATION_IF_ABSENT | OPERATION_IF_PRESENT | OPERATION_RETURN_OLD | OPERATION_KEEP_EXPIRY };
    return (operation->flags & OPERATION_MAY_SKIP_READ) != 0 ||
           (operation->kind == OPERATION_PUT && (operation->flags & (CONDITIONS | OPERATION_LINEARIZABLE)) == 0 &&
            operation_reads_first(operation));
}

/* Sets N, R, W, PR and PW. The operation may change the keyspace's R and W, but can only raise its PR and PW.
 * For a linearizable key they are all majorities. */
void quorum_set_sizes(struct quorum *quorum, const struct operation *operation, const struct keyspace *keyspace,
                      uint32_t read_replicas, uint32_t other_replicas);

/* ---- participants ---- */

/* Removes the participants and their answers. The sizes stay. */
void quorum_clear(struct quorum *quorum);
/* Replicas must be added before fallbacks. A node that is added for both placements takes part once. */
void quorum_add_replica(struct quorum *quorum, struct member_index member, enum placement_kind placement);
/* Adds a fallback in place of the participant at `index`, which may be a fallback itself. */
struct participant *quorum_add_fallback(struct quorum *quorum, struct member_index member, uint32_t index);
/* NULL if the node takes no part. */
struct participant *quorum_find(struct quorum *quorum, struct member_index member);

static inline struct participant *quorum_self(struct quorum *quorum) {
    return &quorum->participants[quorum->self];
}

static inline bool quorum_is_replica(const struct quorum *quorum, const struct participant *participant) {
    return participant < quorum->participants + quorum->replica_count;
}

/* Whether another node should be asked in its place. */
static inline bool participant_is_missing(const struct participant *participant) {
    return participant->state == PARTICIPANT_FAILED ||
           (participant->state == PARTICIPANT_ASKED && participant->is_late);
}

/* ---- reads ---- */

/* Counts a copy towards R. A replica that is catching up may have lost writes, so it does not count towards PR. */
void quorum_count_copy(struct quorum *quorum, const struct participant *participant, bool is_in_sync);
/* Whether R and PR are met. */
bool quorum_has_read(const struct quorum *quorum);
/* Whether the read is not overdue, and lacks some of its preferred copies. */
bool quorum_prefers_more(const struct quorum *quorum);
/* How many copies a read wants: enough for R, PR and the preferred copies that it can still get, or with `asks_all` one
 * from every replica that is not missing. */
uint32_t quorum_copies_wanted(const struct quorum *quorum, bool asks_all);
/* Whether the read has the copies that it wants, or every replica has answered. With `awaits_fallbacks` it also waits
 * for the fallbacks that were asked, because a recent write may exist only as their hints. */
bool quorum_read_is_over(const struct quorum *quorum, bool asks_all, bool awaits_fallbacks);

/* The participants that were asked and have not answered. */
struct outstanding {
    uint32_t replicas;  /* that are not late */
    uint32_t fallbacks; /* that are not late */
    uint32_t late;
};
struct outstanding quorum_outstanding(const struct quorum *quorum);

/* ---- writes ---- */

enum quorum_verdict {
    QUORUM_PENDING,
    QUORUM_SUCCEEDED,
    QUORUM_IN_DOUBT,
};

/* Whether a SET promises to replace every earlier write of its key. */
static inline bool quorum_is_strict_for_writes(const struct quorum *quorum) {
    const struct placement_quorum *read = &quorum->placements[PLACEMENT_READ];
    return read->primary_write_quorum >= read->write_quorum;
}

enum quorum_verdict quorum_judge_write(const struct quorum *quorum);

#endif
