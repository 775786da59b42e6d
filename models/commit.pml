/*
 * The commit of a transaction that changes two keys in different partitions, with a redo record.
 *
 * Three nodes are the replicas of both keys, and W=2. Node 0 runs the transaction. Node k has locked key k. A "driver"
 * is the transaction itself, or a keeper that replays the record: both store the record on W nodes, make each delta
 * durable on W nodes, and then drop the record.
 *
 * `protocol` has the steps that happen sooner or later. `chance` has faults, and messages that may be late or lost.
 * When `protocol` has nothing left to do, the transaction must be complete or absent.
 */

#ifndef CRASHES
#define CRASHES 1
#endif
#ifndef WIPES
#define WIPES 1
#endif
/* The keys that are locked at the start. */
#ifndef LOCKS
#define LOCKS 3
#endif
/* The keys that the transaction first sends in a SETTLE. Other deltas arrive only in a MERGE. */
#if defined(TRANSFER)
#define BATCH BIT(DESTINATION)
#else
#define BATCH 0
#endif
/* How many drivers may run at once. */
#ifndef DRIVERS
#define DRIVERS 2
#endif

#define NODES 3
#define ALL 7
#define W 2
#define NOBODY 3
#define BOTH_KEYS 3
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) >> (i)) & 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define WITHOUT(set, i) ((set) & ~BIT(i))

/* With TRANSFER, the transaction renames a large collection. The record has only the deletion of the source. */
#define SOURCE 0
#define DESTINATION 1

#define IDLE 0
#define RUNNING 1
#define STORING 2
#define APPLYING 3

/* On disk, as sets of nodes. A delta that W nodes have cannot be lost any more, so all such sets count as ALL. */
byte record;
byte delta[2];

/* Drivers, by node. */
byte phase[NODES];
byte stored[NODES];             /* the nodes that have acknowledged the record */
byte applied[NODES];            /* the keys whose delta is durable on W nodes */
bool is_original = true;        /* node 0's driver is the transaction, and not a replay */
byte unnoticed;                 /* keepers that would not replay; mutants only */

/* Lock holders, as sets of keys. */
byte locked = LOCKS;
byte settles;                   /* sent, and not delivered yet */
byte unanswered = BATCH;        /* the transaction has yet to hear what became of the SETTLE */
byte reusable;                  /* the holder's next write would take the transaction's dot */
byte reused;

bool drop_is_sent;
bool client_got_ok;
bool client_got_refusal;
bool is_staged = true;          /* TRANSFER: the destination's staged tree has not expired */

/* One copy of the record that is still in the network. */
byte late_to = NOBODY;
byte late_from = NOBODY;        /* its sender, whose process has ended */

/* A garbage-collection epoch that began after the transaction. */
byte drained;                   /* nodes that have ever reported so; mutants only */
byte seen_drained[NODES];       /* a report counts until the node that heard it restarts */
byte agreed;                    /* a report counts for ever */
#define PASSED (agreed == ALL)

byte crashes = CRASHES;
byte wipes = WIPES;

/* ---- the rules, and their mutants ---- */

#if defined(MUTANT_APPLIES_EARLY)
#define MAY_APPLY(n) (COUNT(stored[n]) >= ((n) == 0 && is_original -> W - 1 : W))
#elif defined(MUTANT_REPLAYS_ALONE)
#define MAY_APPLY(n) (COUNT(stored[n]) >= W || (n) != 0 || !is_original)
#else
#define MAY_APPLY(n) (COUNT(stored[n]) >= W)
#endif

/* The nodes that have the delta of key k when its MERGE is answered. */
#ifdef MUTANT_DROPS_EARLY
#define MERGED_AT(k) BIT(k)
#else
#define MERGED_AT(k) ALL
#endif

#if defined(MUTANT_TAKES_OLD)
#define IS_OBSOLETE false
#define TAKES_RECORD(n) true
#elif defined(MUTANT_REFUSES_WHEN_DRAINED)
#define IS_OBSOLETE PASSED
#define TAKES_RECORD(n) (!PASSED && (!HAS(drained, n) || HAS(record, n)))
#else
#define IS_OBSOLETE PASSED
#define TAKES_RECORD(n) (!PASSED)
#endif

#define IS_LOCKED_AT(n) ((n) < 2 && HAS(locked, n))
#if defined(MUTANT_EPOCH_IGNORES_RECORDS)
#define REPORTS_DRAINED(n) (!((n) == 0 && is_original) && !IS_LOCKED_AT(n))
#elif defined(MUTANT_STAYS_DRAINED) || defined(MUTANT_REFUSES_WHEN_DRAINED)
#define REPORTS_DRAINED(n) (HAS(drained, n) || (!HAS(record, n) && phase[n] == IDLE && !IS_LOCKED_AT(n)))
#define REMEMBERS_DRAINED
#else
#define REPORTS_DRAINED(n) (!HAS(record, n) && phase[n] == IDLE && !IS_LOCKED_AT(n))
#endif

/* ---- what steps do ---- */

inline write_delta(k, nodes) {
    assert(!PASSED);            /* P3 */
    assert(!HAS(reused, k));    /* P2 */
    delta[k] = delta[k] | (nodes);
    delta[k] = (COUNT(delta[k]) >= W -> ALL : delta[k])
}

inline unlock(keys, retires) {
    reusable = reusable | (retires -> 0 : (keys) & locked);
    locked = locked & ~(keys);
    settles = settles & locked
}

inline count_keeper(n, m) {
    stored[n] = stored[n] | BIT(m);
    if
    :: MAY_APPLY(n) -> phase[n] = APPLYING; stored[n] = 0
    :: else
    fi
}

inline stop(n) {
    phase[n] = IDLE;
    stored[n] = 0;
    applied[n] = 0;
    if
    :: n == 0 -> is_original = false; unanswered = 0
    :: else
    fi
}

inline finish(n) {
    client_got_ok = client_got_ok || (n == 0 && is_original);
    record = WITHOUT(record, n);
    drop_is_sent = true;
    stop(n)
}

/* A new process has a new actor, and knows nothing of the epoch. */
inline restart(n, late) {
    if
    :: late != NOBODY -> late_to = late; late_from = n
    :: else
    fi;
    stop(n);
    unlock(BIT(n), true);
    reusable = WITHOUT(reusable, n);
#ifdef MUTANT_FORGETS_AT_RESTART
    unnoticed = unnoticed | (record & BIT(n));
#endif
    drained = WITHOUT(drained, n);
    seen_drained[n] = 0
}

/* A handshake with a new process closes the connections of the one before. */
inline handshake(n, m) {
#ifndef MUTANT_HEARS_ENDED_PROCESS
    if
    :: (late_to == n && late_from == m) || (late_to == m && late_from == n) -> late_to = NOBODY; late_from = NOBODY
    :: else
    fi
#else
    skip
#endif
}

/* ---- steps ---- */

#define EACH_NODE(STEP) STEP(0) STEP(1) STEP(2)
#define EACH_KEY(STEP) STEP(0) STEP(1)
#define WITH_EACH_NODE(STEP, a) STEP(a, 0) STEP(a, 1) STEP(a, 2)
#define EACH_PAIR(STEP) WITH_EACH_NODE(STEP, 0) WITH_EACH_NODE(STEP, 1) WITH_EACH_NODE(STEP, 2)

#define STORE(n, m) \
    :: d_step { \
        phase[n] == STORING && !HAS(stored[n], m) && TAKES_RECORD(m) -> \
        record = record | BIT(m); \
        count_keeper(n, m) \
    }

#define IS_SETTLING (phase[0] == APPLYING && is_original)
#ifdef TRANSFER
#define IS_DUE(n, k) ((k) == DESTINATION || HAS(applied[n], DESTINATION))
#define CAN_SETTLE(k) (HAS(locked, k) && is_staged)
#define IS_IN_RECORD(k) ((k) == SOURCE)
#else
#define IS_DUE(n, k) true
#define CAN_SETTLE(k) HAS(locked, k)
#define IS_IN_RECORD(k) true
#endif
#define AWAITS(k) (IS_SETTLING && IS_DUE(0, k) && HAS(unanswered, k))

#define SETTLE(k) \
    :: d_step { \
        AWAITS(k) && CAN_SETTLE(k) -> \
        write_delta(k, ALL); \
        unlock(BIT(k), true); \
        unanswered = WITHOUT(unanswered, k); \
        applied[0] = applied[0] | BIT(k) \
    }

/* A SETTLE that is not answered in time may still arrive. */
#define SETTLE_FAILS(k) \
    :: d_step { AWAITS(k) -> unanswered = WITHOUT(unanswered, k); settles = settles | (locked & BIT(k)) }

#define LATE_SETTLE(k) :: d_step { HAS(settles, k) && CAN_SETTLE(k) -> write_delta(k, BIT(k)); unlock(BIT(k), true) }

#define MAY_MERGE(n, k) \
    (phase[n] == APPLYING && IS_DUE(n, k) && !HAS(applied[n], k) && ((n) != 0 || !is_original || !HAS(unanswered, k)))
#define CAN_MERGE(n, k) (IS_IN_RECORD(k) && MAY_MERGE(n, k) && !IS_OBSOLETE)
#define MERGE(k, n) :: d_step { CAN_MERGE(n, k) -> write_delta(k, MERGED_AT(k)); applied[n] = applied[n] | BIT(k) }

/* A MERGE that reaches one node only, and is not answered. */
#define MERGE_AT_ONE(k, m) \
    :: d_step { delta[k] == 0 && (CAN_MERGE(0, k) || CAN_MERGE(1, k) || CAN_MERGE(2, k)) -> write_delta(k, BIT(m)) }

/* The destination is read from all replicas. The record's condition is that one of them has its dot. */
#ifdef MUTANT_READS_BEFORE_EXPIRY
#define MAY_READ(n) MAY_MERGE(n, DESTINATION)
#else
#define MAY_READ(n) (MAY_MERGE(n, DESTINATION) && !is_staged)
#endif
#ifdef MUTANT_LEAVES_ONE_COPY
#define COPIES 0
#else
#define COPIES ALL
#endif
#define FIND_DESTINATION(n) \
    :: d_step { \
        MAY_READ(n) && delta[DESTINATION] != 0 -> \
        delta[DESTINATION] = delta[DESTINATION] | COPIES; \
        applied[n] = BIT(DESTINATION) \
    }
#define MISS_DESTINATION(n) \
    :: d_step { \
        MAY_READ(n) && delta[DESTINATION] == 0 -> \
        assert(!HAS(reused, DESTINATION)); /* P2: the dot of another write would delete the source */ \
        stop(n); \
        finish(n) \
    }

#define FINISH(n) :: d_step { applied[n] == BOTH_KEYS -> finish(n) }
#define DROP(n) :: d_step { drop_is_sent && HAS(record, n) && phase[n] == IDLE -> record = WITHOUT(record, n) }

/* A keeper cannot tell a slow transaction from a lost one, so it may replay at any time. */
#ifdef MUTANT_NEVER_REPLAYS
#define REPLAYS(n) ((n) == 0)
#else
#define REPLAYS(n) (!HAS(unnoticed, n))
#endif
#define DRIVER_COUNT ((phase[0] != IDLE) + (phase[1] != IDLE) + (phase[2] != IDLE))
#define REPLAY(n) \
    :: d_step { \
        HAS(record, n) && phase[n] == IDLE && REPLAYS(n) && DRIVER_COUNT < DRIVERS -> \
        phase[n] = STORING; \
        count_keeper(n, n) \
    }
#define DISCARD(n) \
    :: d_step { IS_OBSOLETE && (HAS(record, n) || phase[n] != IDLE) -> record = WITHOUT(record, n); stop(n) }

#ifdef MUTANT_KEEPS_ACTOR
#define RETIRES false
#else
#define RETIRES true
#endif
#define EXPIRE_LOCK(k) :: d_step { HAS(locked, k) -> unlock(BIT(k), RETIRES) }

/* The transaction releases a lock after it has sent the record, as at its client's deadline. */
#ifdef MUTANT_UNLOCKS_UNDECIDED
#define RELEASE_LOCK(k) :: d_step { is_original && phase[0] >= STORING && HAS(locked, k) -> unlock(BIT(k), false) }
#else
#define RELEASE_LOCK(k) :: d_step { is_original && phase[0] >= STORING && HAS(locked, k) -> unlock(BIT(k), true) }
#endif

#define WRITE_AGAIN(k) \
    :: d_step { \
        HAS(reusable, k) && !HAS(delta[k], k) -> \
        assert(delta[k] == 0); /* P2 */ \
        reusable = WITHOUT(reusable, k); \
        reused = reused | BIT(k) \
    }

/* The process that ends may leave a copy of the record on its way to `late`. Only an epoch can tell that from a copy
 * that arrived just before. */
#ifdef EPOCH
#define MAY_LEAVE(n, late) ((late) == (n) || (phase[n] == STORING && late_to == NOBODY))
#else
#define MAY_LEAVE(n, late) ((late) == (n))
#endif
#define LEFT(n, late) ((late) == (n) -> NOBODY : (late))
#define CRASH(n, late) :: d_step { crashes > 0 && MAY_LEAVE(n, late) -> crashes--; restart(n, LEFT(n, late)) }
#define WIPE(n, late) \
    :: d_step { \
        wipes > 0 && MAY_LEAVE(n, late) -> \
        wipes--; \
        record = WITHOUT(record, n); \
        delta[0] = (delta[0] == ALL -> ALL : WITHOUT(delta[0], n)); \
        delta[1] = (delta[1] == ALL -> ALL : WITHOUT(delta[1], n)); \
        restart(n, LEFT(n, late)) \
    }

#ifdef REMEMBERS_DRAINED
#define NOTE_DRAINED(m) drained = drained | BIT(m)
#else
#define NOTE_DRAINED(m) skip
#endif
#define HEAR_DRAINED(n, m) \
    :: d_step { \
        n != m && !HAS(agreed, n) && !HAS(seen_drained[n], m) && REPORTS_DRAINED(m) -> \
        handshake(n, m); \
        NOTE_DRAINED(m); \
        seen_drained[n] = seen_drained[n] | BIT(m) \
    }
#define AGREE(n) \
    :: d_step { \
        seen_drained[n] == WITHOUT(ALL, n) && REPORTS_DRAINED(n) -> agreed = agreed | BIT(n); seen_drained[n] = 0 \
    }

proctype protocol() {
    do
    :: d_step { phase[0] == RUNNING -> phase[0] = STORING }
    EACH_PAIR(STORE)
    EACH_KEY(SETTLE)
    EACH_KEY(SETTLE_FAILS)
    WITH_EACH_NODE(MERGE, 0)
    WITH_EACH_NODE(MERGE, 1)
    EACH_NODE(FINISH)
    EACH_NODE(REPLAY)
    EACH_KEY(EXPIRE_LOCK)
#ifdef TRANSFER
    :: d_step { is_staged -> is_staged = false }
    EACH_NODE(FIND_DESTINATION)
    EACH_NODE(MISS_DESTINATION)
#endif
#ifdef EPOCH
    EACH_NODE(DISCARD)
#endif
    :: atomic {
        else ->
        assert((delta[0] == 0) == (delta[1] == 0));     /* P1 */
        assert(!client_got_ok || delta[0] != 0);
        assert(!client_got_refusal || delta[0] == 0);
        assert(record == 0)                             /* P4 */
    }
    od
}

proctype chance() {
end:
    do
    :: d_step { phase[0] == RUNNING -> unlock(BOTH_KEYS, false); client_got_refusal = true; stop(0) }
    :: d_step {
        late_to != NOBODY && TAKES_RECORD(late_to) ->
        record = record | BIT(late_to);
        late_to = NOBODY;
        late_from = NOBODY
    }
    EACH_KEY(LATE_SETTLE)
    WITH_EACH_NODE(MERGE_AT_ONE, 0)
    WITH_EACH_NODE(MERGE_AT_ONE, 1)
    EACH_NODE(DROP)
    EACH_KEY(RELEASE_LOCK)
    EACH_KEY(WRITE_AGAIN)
    EACH_PAIR(CRASH)
    EACH_PAIR(WIPE)
#ifdef EPOCH
    EACH_PAIR(HEAR_DRAINED)
    EACH_NODE(AGREE)
#endif
    od
}

init {
    atomic {
        phase[0] = RUNNING;
        run protocol();
        run chance()
    }
}
