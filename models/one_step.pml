/*
 * The commit of two keys in one step. Each replica stores the redo record and merges its deltas at once, before it
 * knows that W nodes have the record. commit.pml has the locks and the epoch, which work in the same way here.
 *
 * Three nodes are the replicas of both keys, and W=2. Each key belongs to another shard, so a node can get one delta
 * without the other. Node 0 runs the transaction.
 *
 * `protocol` has the steps that happen sooner or later, and `chance` has faults and repair. When `protocol` has nothing
 * left to do, the transaction must be complete or absent.
 */

#ifndef CRASHES
#define CRASHES 1
#endif
/* The nodes that the record can reach directly. The others get only replays and repairs. */
#ifndef RECEIVERS
#define RECEIVERS 3
#endif

#define W 2
#define ALL 7
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) >> (i)) & 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define WITHOUT(set, i) ((set) & ~BIT(i))

/* Sets of nodes. The index is a key, or the shard that has it. */
byte in_flight[2] = RECEIVERS;
byte record[2];
byte delta[2];
byte withheld[2];               /* the key must not leave the node */
byte answered[2];
byte decided;                   /* a replay there has stored the record on W nodes */

bool is_waiting = true;         /* the transaction's process is alive */
bool client_got_ok;
bool drop_is_sent;
byte crashes = CRASHES;
byte wipes = 1;

#define KEEPERS (record[0] | record[1])

#ifdef MUTANT_WITHHOLDS_NOTHING
#define MAY_LEAVE(k, n) true
#else
#define MAY_LEAVE(k, n) (!HAS(withheld[k], n))
#endif

#if defined(MUTANT_COUNTS_NODES)
#define IS_WRITTEN (COUNT(answered[0] | answered[1]) >= W)
#else
#define IS_WRITTEN (COUNT(answered[0]) >= W && COUNT(answered[1]) >= W)
#endif

#ifdef MUTANT_FORGETS_AT_RESTART
#define FOUND_AT_START(n) 0
#else
#define FOUND_AT_START(n) (KEEPERS & BIT(n))
#endif

#ifdef MUTANT_RELEASES_ALONE
#define MAY_KEEP(n, m) true
#else
#define MAY_KEEP(n, m) ((n) != (m))
#endif

inline restart(n) {
    is_waiting = is_waiting && n != 0;
    decided = WITHOUT(decided, n);
    withheld[0] = WITHOUT(withheld[0], n) | FOUND_AT_START(n);
    withheld[1] = WITHOUT(withheld[1], n) | FOUND_AT_START(n)
}

#define EACH_NODE(STEP) STEP(0) STEP(1) STEP(2)
#define WITH_EACH_NODE(STEP, a) STEP(a, 0) STEP(a, 1) STEP(a, 2)
#define EACH_SHARD(STEP) WITH_EACH_NODE(STEP, 0) WITH_EACH_NODE(STEP, 1)

/* The record comes before the delta in one WAL, so no crash leaves the delta alone. */
#define RECEIVE(k, n) \
    :: d_step { \
        HAS(in_flight[k], n) -> \
        in_flight[k] = WITHOUT(in_flight[k], n); \
        record[k] = record[k] | BIT(n); \
        withheld[k] = withheld[k] | BIT(n); \
        delta[k] = delta[k] | BIT(n); \
        answered[k] = answered[k] | BIT(n) \
    }
#define LOSE(k, n) :: d_step { HAS(in_flight[k], n) -> in_flight[k] = WITHOUT(in_flight[k], n) }

#define REPLAY(n, m) \
    :: d_step { \
        HAS(KEEPERS, n) && !HAS(decided, n) && MAY_KEEP(n, m) -> \
        record[0] = record[0] | BIT(n) | BIT(m); \
        decided = decided | BIT(n); \
        withheld[0] = WITHOUT(withheld[0], n); \
        withheld[1] = WITHOUT(withheld[1], n) \
    }
#define DROP(k, n) \
    :: d_step { \
        drop_is_sent && HAS(record[k] | withheld[k], n) -> \
        record[k] = WITHOUT(record[k], n); \
        withheld[k] = WITHOUT(withheld[k], n) \
    }
#define REPAIR(k, n) :: d_step { HAS(delta[k], n) && delta[k] != ALL && MAY_LEAVE(k, n) -> delta[k] = ALL }

#define CRASH(n) :: d_step { crashes > 0 -> crashes--; restart(n) }
#define WIPE(n) \
    :: d_step { \
        wipes > 0 -> \
        wipes--; \
        record[0] = WITHOUT(record[0], n); \
        record[1] = WITHOUT(record[1], n); \
        delta[0] = WITHOUT(delta[0], n); \
        delta[1] = WITHOUT(delta[1], n); \
        restart(n) \
    }

proctype protocol() {
    do
    EACH_SHARD(RECEIVE)
    EACH_SHARD(DROP)
    WITH_EACH_NODE(REPLAY, 0)
    WITH_EACH_NODE(REPLAY, 1)
    WITH_EACH_NODE(REPLAY, 2)
    :: d_step { is_waiting && IS_WRITTEN -> is_waiting = false; client_got_ok = true; drop_is_sent = true }
    :: d_step { decided != 0 && !drop_is_sent -> delta[0] = ALL; delta[1] = ALL; drop_is_sent = true }
    :: atomic {
        else ->
        assert((delta[0] == 0) == (delta[1] == 0));
        assert(!client_got_ok || delta[0] != 0);
        assert((withheld[0] | withheld[1] | KEEPERS) == 0)
    }
    od
}

proctype chance() {
end:
    do
    EACH_SHARD(LOSE)
    EACH_SHARD(REPAIR)
    EACH_NODE(CRASH)
    EACH_NODE(WIPE)
    od
}

init {
    atomic {
        run protocol();
        run chance()
    }
}
