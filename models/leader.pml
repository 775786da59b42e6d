/*
 * The log of one linearizable partition (docs/internals/consensus.md), on three replicas. Each process is one term,
 * which any replica may begin at any time, so the model allows whatever pre-votes and handovers could choose.
 *
 * A write has one delta, which is one bit. Logs and stores are sets of such bits, and a log has the lower bit first.
 * A replica can hear at any time of any position that a leader has had, even after that term has ended. That stands for
 * APPENDs that are lost, late, repeated or reordered. A leader records a vote or an ACK in one step, and counts it in a
 * later one, so those can be late too. A crash loses the changes and merges that were not synced.
 *
 * P1: of two committed logs, one is a prefix of the other.
 * P2: a store has only committed deltas.
 * P3: a leader that a majority would still confirm reads every committed write.
 */

#ifndef TERMS
#define TERMS 2
#endif
#ifndef WRITES
#define WRITES 1 /* at most 2 */
#endif
#ifndef CRASHES
#define CRASHES 0
#endif
#ifndef WIPES
#define WIPES 0
#endif
#ifndef WIPED
#define WIPED 7 /* the replicas that may be wiped */
#endif
#ifndef MOVES
#define MOVES 0 /* 1: the replicas 0, 1 and 2 become 1, 2 and 3 */
#endif
#ifndef MOVE_LEADERS
#define MOVE_LEADERS 3 /* in a move, the replica of the first term times 10, plus that of the second */
#endif
#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, KEEPS_OWN_LOG, TAKES_LONGEST_LOG, NO_OPENING, SKIPS_RECOVERY, IGNORES_PROMISE, GAP_BY_INDEX,
          MERGES_ACROSS_TERMS, TAKES_SHORTER_LOG, STORES_UNCOMMITTED, RETIRES_EARLY, ANNOUNCES_UNMERGED, TRUSTS_STORE,
          CURRENT_EARLY, VOTES_UNSYNCED, ACKS_UNSYNCED_LOG, ACKS_UNSYNCED_MERGE, WIPED_VOTES,
          COUNTS_ACK_LATER, LOG_NOT_COPIED, PROMISE_NOT_COPIED, COPIES_ONE, LEADS_AFTER_LOSS, ONE_PLACEMENT,
          KEEPS_PLACEMENT, FILLS_UNDRAINED };
mtype = { FOLLOWS, ELECTS, OPENS, SERVES, ENDED };

#define NODES (3 + MOVES)
#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define INCLUDES(set, part) (((set) & (part)) == (part))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define THOSE(test) (test(0) | test(1) << 1 | test(2) << 2 | test(NODES - 1) << (NODES - 1))

#define INDEX(entries) (((entries) + 1) / 2)
#define PREFIX(entries, index) ((index) == 0 -> 0 : ((index) == 1 && (entries) == 3 -> 1 : (entries)))

/* ---- placements, as in move.pml ---- */

#define JOINT 1
#define COMMITTED 2
#define MOVED 3
#define READ_SET(p) ((p) < COMMITTED -> 7 : 14)
#define OTHER_SET(p) ((p) == JOINT -> 14 : ((p) == COMMITTED -> 7 : READ_SET(p)))
#define VOTERS(p) (READ_SET(p) | OTHER_SET(p))
#define TWO_OF(set) HAS(65256, set) /* that number has bit i if the set i has at least two members */
#if MOVES
#define IS_QUORUM(set, p) (TWO_OF((set) & READ_SET(p)) && (TWO_OF((set) & OTHER_SET(p)) || MUTANT == ONE_PLACEMENT))
#else
#define IS_QUORUM(set, p) TWO_OF(set)
#endif

byte phase;
byte drained; /* a leader may still use this phase, which is the present or the previous one */
byte view;    /* which of those two the next step uses */
bool is_filled;

/* ---- replicas ---- */

typedef Replica {
    byte promise;
    byte term, entries, retired; /* the log, whose entries up to the retired index have lost their deltas */
    byte store
};
Replica memory[NODES], disk[NODES];

#define DELTAS(replica) (replica.entries & ~PREFIX(replica.entries, replica.retired))
#define DURABLE(n, field) (crashes < CRASHES -> disk[n].field : memory[n].field)

byte crashes, wipes;
byte wiped;              /* the replica that is catching up, if `unsynced` is not empty */
byte uncopied, unsynced; /* the peers whose votes and whose stores it still needs */

#define IN_SYNC(n) (!unsynced || (n) != wiped)

/* ---- terms ---- */

typedef Term {
    mtype role = FOLLOWS;
    byte node, election_phase, votes;
    bool is_current;
    byte durable[NODES]; /* one more than the index in the replica's ACK; 0 if the leader has no use for it */
    byte merged[NODES];

    /* What APPENDs may carry. It outlives the term. */
    bool has_log;
    byte entries, first_index, first_retired, commit, retired
};
Term terms[TERMS];

byte writes, committed;

hidden byte i, j, scratch;

inline copy_replica(to, from) {
    to.promise = from.promise; to.term = from.term; to.entries = from.entries; to.retired = from.retired;
    to.store = from.store
}

inline clear_replica(replica) {
    replica.promise = 0; replica.term = 0; replica.entries = 0; replica.retired = 0; replica.store = 0
}

/* The disk matters only while a crash can still come. */
inline fsync(n) {
    if
    :: crashes < CRASHES -> copy_replica(disk[n], memory[n])
    :: else
    fi
}

/* Changes a store, and checks P2. */
#define MERGE(n, deltas) memory[n].store = memory[n].store | (deltas); assert(INCLUDES(committed, memory[n].store))

#define RANK(n) ((MUTANT == TAKES_LONGEST_LOG -> 0 : 4 * memory[n].term) + INDEX(memory[n].entries))

inline take_greater_log(target, source) {
    if
    :: RANK(source) > RANK(target) ->
        memory[target].term = memory[source].term; memory[target].entries = memory[source].entries;
        memory[target].retired = memory[source].retired
    :: else
    fi
}

inline end_term(ended) {
    ended.role = ENDED; ended.node = 0; ended.election_phase = 0; ended.votes = 0; ended.is_current = false;
    for (j : 0 .. NODES - 1) {
        ended.durable[j] = 0; ended.merged[j] = 0
    };
    skip
}

inline end_terms_before(n, limit) {
    for (i : 0 .. TERMS - 1) {
        if
        :: terms[i].role != FOLLOWS && terms[i].node == n && i + 1 < limit -> end_term(terms[i])
        :: else
        fi
    };
    skip
}

inline raise_promise(n, number) {
    memory[n].promise = MAX(memory[n].promise, number); end_terms_before(n, number)
}

/* ---- the leader of one term ---- */

#define NUMBER (_pid + 1)
#define T terms[_pid]
#define OWN memory[T.node]
#define VIEW (MUTANT == KEEPS_PLACEMENT -> T.election_phase : view)
#define COUNTS(n) (IN_SYNC(n) || MUTANT == WIPED_VOTES)
#define MAY_LEAD(n) (HAS(READ_SET(VIEW), n) && (IN_SYNC(n) || (MUTANT == LEADS_AFTER_LOSS && T.role == SERVES)))
#define LEADS ((T.role == OPENS || T.role == SERVES) && MAY_LEAD(T.node))

/* Without a move the replicas are alike, so the first term needs only the first replica, and so on. */
#define CANDIDATES (MOVES -> BIT((NUMBER == 1 -> MOVE_LEADERS / 10 : MOVE_LEADERS % 10)) : BIT(NUMBER) - 1)
#define MAY_STAND(n) (T.role == FOLLOWS && HAS(CANDIDATES & READ_SET(view), n) && memory[n].promise < NUMBER && \
                      IN_SYNC(n))

inline stand(n) {
    raise_promise(n, NUMBER); fsync(n);
    T.role = ELECTS; T.node = n; T.election_phase = view; T.votes = BIT(n);
    T.is_current = MUTANT == CURRENT_EARLY && memory[n].store == memory[(n + 1) % 3].store
}

#define MAY_VOTE(n) (T.role == ELECTS && HAS(VOTERS(T.election_phase) & ~T.votes, n) && memory[n].promise <= NUMBER)

inline vote(n) {
    raise_promise(n, NUMBER);
    if
    :: MUTANT != VOTES_UNSYNCED -> fsync(n)
    :: else
    fi;
    if
    :: MUTANT != KEEPS_OWN_LOG -> take_greater_log(T.node, n)
    :: else
    fi;
    T.votes = T.votes | COUNTS(n) << n
}

#define NEXT_COMMIT (T.role == OPENS -> T.first_index : T.commit + 1)

inline commit_next() {
    T.commit = NEXT_COMMIT; scratch = PREFIX(T.entries, T.commit);
    assert(PREFIX(committed, T.commit) == scratch || PREFIX(scratch, INDEX(committed)) == committed);
    committed = committed | scratch;
    if
    :: (MUTANT == SKIPS_RECOVERY && T.role == OPENS) || (MUTANT == ANNOUNCES_UNMERGED && T.role == SERVES)
    :: else -> MERGE(T.node, scratch & DELTAS(OWN))
    fi;
    T.role = SERVES;
    for (j : 0 .. NODES - 1) {
        T.durable[j] = (T.durable[j] > T.commit + 1 -> T.durable[j] : 0)
    };
    skip
}

inline open_term() {
    T.role = OPENS; T.votes = 0; T.election_phase = (MUTANT == KEEPS_PLACEMENT -> T.election_phase : 0);
    OWN.term = NUMBER;
    T.has_log = true; T.entries = OWN.entries; T.first_index = INDEX(T.entries);
    T.first_retired = OWN.retired; T.retired = OWN.retired;
    if
    :: MUTANT == NO_OPENING -> commit_next()
    :: else
    fi
}

inline append() {
    T.entries = T.entries | BIT(writes); OWN.entries = T.entries; writes++;
    MERGE(T.node, (MUTANT == STORES_UNCOMMITTED -> T.entries : 0))
}

#define HAS_NEXT_COMMIT(n) ((T.durable[n] > NEXT_COMMIT && (IN_SYNC(n) || MUTANT != COUNTS_ACK_LATER)) || \
                            (n == T.node && crashes == CRASHES && INDEX(T.entries) >= NEXT_COMMIT))
#define HAS_MERGED(n, index) (index <= T.commit && INCLUDES(memory[n].store, PREFIX(T.entries, index) & DELTAS(OWN)))
#define HAS_NEXT_RETIRED(n) (T.merged[n] > T.retired || (n == T.node && crashes == CRASHES))
#define MAY_RETIRE (T.role == SERVES && HAS_MERGED(T.node, T.retired + 1) && \
                    (IS_QUORUM(THOSE(HAS_NEXT_RETIRED), VIEW) || MUTANT == RETIRES_EARLY))

inline retire() {
    T.retired++; OWN.retired = T.retired;
    for (j : 0 .. NODES - 1) {
        T.merged[j] = (T.merged[j] > T.retired -> T.merged[j] : 0)
    };
    skip
}

/* Equal Merkle roots show that the leader has all that the peer has. */
#define IS_READ_PEER(n) (T.role == SERVES && LEADS && n != T.node && IN_SYNC(n) && HAS(READ_SET(VIEW), n))
#define SHOWS_ROOT(n) (IS_READ_PEER(n) && !T.is_current && INCLUDES(OWN.store, memory[n].store))

/* A key stays locked from its append until the leader has merged its delta. */
#define LOCKED (DELTAS(OWN) & ~(MUTANT == ANNOUNCES_UNMERGED -> OWN.store : PREFIX(T.entries, T.commit)))
#define WOULD_CONFIRM(n) (memory[n].promise <= NUMBER && COUNTS(n))
#define MISSES_WRITE(n) (IS_READ_PEER(n) && !INCLUDES(OWN.store | LOCKED | \
                         (T.is_current || MUTANT == TRUSTS_STORE -> 0 : memory[n].store), committed))

/* ---- its followers ---- */

#define HEARS(n) (T.has_log && HAS(VOTERS(phase) | VOTERS(drained), n) && \
                  (memory[n].promise <= NUMBER || (MUTANT == IGNORES_PROMISE && memory[n].term == NUMBER)))
#define IS_FOLLOWER(n) (HEARS(n) && (T.role == ENDED || n != T.node))

/* The whole log, as it is now or as it was when the term opened. */
#define MAY_TAKE_LOG(n) (IS_FOLLOWER(n) && (memory[n].term < NUMBER || MUTANT == TAKES_SHORTER_LOG))

inline take_log(n, is_latest) {
    raise_promise(n, NUMBER);
    memory[n].term = NUMBER;
    memory[n].entries = (is_latest -> T.entries : PREFIX(T.entries, T.first_index));
    memory[n].retired = (is_latest -> T.retired : T.first_retired)
}

#define MAY_TAKE_CHANGE(n) (IS_FOLLOWER(n) && (memory[n].term == NUMBER -> \
                            INDEX(memory[n].entries) < INDEX(T.entries) : MUTANT == GAP_BY_INDEX))

inline take_change(n) {
    raise_promise(n, NUMBER); scratch = INDEX(memory[n].entries); memory[n].term = NUMBER;
    memory[n].entries = memory[n].entries | (PREFIX(T.entries, scratch + 1) & ~PREFIX(T.entries, scratch))
}

#define UNMERGED(n) (PREFIX(memory[n].entries, T.commit) & DELTAS(memory[n]) & ~memory[n].store)
#define MAY_MERGE(n) ((IS_FOLLOWER(n) || (MUTANT == ANNOUNCES_UNMERGED && HEARS(n))) && \
                      (memory[n].term == NUMBER || MUTANT == MERGES_ACROSS_TERMS) && UNMERGED(n))
#define MAY_DROP(n) (IS_FOLLOWER(n) && memory[n].term == NUMBER && \
                     memory[n].retired < MIN(T.retired, INDEX(memory[n].entries)))

/* While a crash can still come, the leader's own positions count only after an fsync, like a follower's. */
#define MAY_ACK(n) (LEADS && HEARS(n) && memory[n].term == NUMBER && (n != T.node || crashes < CRASHES))

inline ack(n) {
    scratch = (MUTANT == ACKS_UNSYNCED_LOG -> INDEX(memory[n].entries) + 1 :
               (DURABLE(n, term) == NUMBER -> INDEX(DURABLE(n, entries)) + 1 : 0));
    scratch = (scratch > NEXT_COMMIT && (COUNTS(n) || MUTANT == COUNTS_ACK_LATER) -> scratch : 0);
    T.durable[n] = MAX(T.durable[n], scratch);

    /* A merge counts even if the replica is catching up. The replica skips the deltas that have been retired. */
    scratch = DELTAS(memory[n]) & ~(MUTANT == ACKS_UNSYNCED_MERGE -> memory[n].store : DURABLE(n, store));
    j = MIN(T.commit, INDEX(memory[n].entries));
    do
    :: PREFIX(memory[n].entries, j) & scratch -> j--
    :: else -> break
    od;
    T.merged[n] = (j > T.retired -> MAX(T.merged[n], j) : T.merged[n])
}

/* One step, with any `peer` that meets the condition. */
#if MOVES
#define FOURTH(condition) :: condition(3) -> peer = 3
#else
#define FOURTH(condition)
#endif
#define WITH_PEER(condition, action) atomic { \
    if \
    :: condition(0) -> peer = 0 \
    :: condition(1) -> peer = 1 \
    :: condition(2) -> peer = 2 \
    FOURTH(condition) \
    fi; \
    d_step { action; peer = 0 } }

active [TERMS] proctype leader() {
    byte peer;
end:
    do
    :: WITH_PEER(MAY_STAND, stand(peer))
    :: WITH_PEER(MAY_VOTE, vote(peer))
    :: d_step { T.role == ELECTS && IS_QUORUM(T.votes, T.election_phase) -> open_term() }
    :: d_step { T.role == SERVES && LEADS && writes < WRITES -> append() }
    :: d_step { LEADS && IS_QUORUM(THOSE(HAS_NEXT_COMMIT), VIEW) -> commit_next() }
    :: d_step { LEADS && MAY_RETIRE -> retire() }
    :: WITH_PEER(SHOWS_ROOT, T.is_current = true)
    :: d_step { THOSE(MISSES_WRITE) && IS_QUORUM(THOSE(WOULD_CONFIRM), VIEW) -> assert(false) }

    :: WITH_PEER(MAY_TAKE_LOG, take_log(peer, false))
    :: WITH_PEER(MAY_TAKE_LOG, take_log(peer, true))
    :: WITH_PEER(MAY_TAKE_CHANGE, take_change(peer))
    :: WITH_PEER(MAY_MERGE, MERGE(peer, UNMERGED(peer)))
    :: WITH_PEER(MAY_DROP, memory[peer].retired++)
    :: WITH_PEER(MAY_ACK, ack(peer))
    od
}

/* ---- repair, faults and the move ---- */

inline copy_vote(n, from) {
    scratch = (MUTANT == PROMISE_NOT_COPIED -> 0 : memory[from].promise);
    raise_promise(n, scratch);
    if
    :: MUTANT != LOG_NOT_COPIED -> take_greater_log(n, from)
    :: else
    fi;
    fsync(n)
}

inline crash(n) {
    crashes++; end_terms_before(n, 255); copy_replica(memory[n], disk[n]);
    for (i : 0 .. (crashes == CRASHES -> NODES - 1 : -1)) {
        clear_replica(disk[i])
    };
    skip
}

inline wipe(n) {
    wipes++; end_terms_before(n, (MUTANT == LEADS_AFTER_LOSS -> 0 : 255));
    clear_replica(memory[n]); clear_replica(disk[n]);
    wiped = n; uncopied = 7 & ~BIT(n); unsynced = uncopied
}

inline sync_with(n) {
    MERGE(wiped, memory[n].store); fsync(wiped);
    unsynced = (MUTANT == COPIES_ONE -> 0 : unsynced & ~BIT(n));
    uncopied = (unsynced -> uncopied : 0); wiped = (unsynced -> wiped : 0)
}

inline drain() {
    for (i : 0 .. TERMS - 1) {
        if
        :: terms[i].role == ELECTS && terms[i].election_phase < phase -> end_term(terms[i]) /* it times out */
        :: else
        fi
    };
    drained = phase; view = phase
}

#define STORED (memory[0].store | memory[1].store | memory[2].store | memory[NODES - 1].store)

inline fill(n) {
    copy_vote(n, 0); copy_vote(n, 1); copy_vote(n, 2); MERGE(n, STORED)
}

#define LACKS_DELTA(n) (STORED & ~memory[n].store)
#define MAY_CRASH(n) (crashes < CRASHES)
#define MAY_WIPE(n) (wipes < WIPES && !unsynced && HAS(WIPED, n))
#define MAY_COPY(n) HAS(uncopied, n)
#define MAY_SYNC(n) (HAS(unsynced & ~uncopied, n))

active proctype environment() {
    byte peer;
end:
    do
    :: WITH_PEER(LACKS_DELTA, MERGE(peer, STORED)) /* anti-entropy, or a read at a majority */
#if CRASHES
    :: WITH_PEER(MAY_CRASH, fsync(peer))
    :: WITH_PEER(MAY_CRASH, crash(peer))
#endif
#if WIPES
    :: WITH_PEER(MAY_WIPE, wipe(peer))
    :: WITH_PEER(MAY_COPY, copy_vote(wiped, peer); uncopied = uncopied & ~BIT(peer))
    :: WITH_PEER(MAY_SYNC, sync_with(peer))
#endif
#if MOVES
    :: d_step { drained == phase && phase < MOVED && (phase != JOINT || is_filled) -> phase++ }
    :: d_step { drained < phase -> view = (view == phase -> drained : phase) }
    :: d_step { drained < phase -> drain() }
    :: d_step { phase == JOINT && !is_filled && (drained == JOINT || MUTANT == FILLS_UNDRAINED) ->
                fill(1); fill(2); fill(3); is_filled = true }
#endif
    od
}
