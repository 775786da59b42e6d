/*
 * The membership Paxos (src/core/members/membership/council.h): three voters choose one entry for each version, and lose disks.
 *
 * Each ballot has its own entry and its own proposer, a member that stores nothing and can give up at any time. Ballots
 * start in any order. A request can arrive long after its proposer has given up, but not after a restart of its
 * receiver. A vote may be counted much later, even after its voter was wiped.
 *
 * A wiped voter has a handshake with each member, one at a time, and then asks the other voters to promise a barrier
 * (vote_barrier.h). Proposer p has the ballot 2p + 2, and barriers have the odd ones.
 */

#ifndef VERSIONS
#define VERSIONS 1
#endif
#ifndef PROPOSERS
#define PROPOSERS 3
#endif
#ifndef WIPES
#define WIPES 0
#endif
/* The set of voters that can be wiped. Voters are alike, so one can stand for all. */
#ifndef WIPED
#define WIPED 1
#endif
#ifndef CRASHES
#define CRASHES 0
#endif

#define VOTERS 3
#define ALL_VOTERS 7
#define ALL_MEMBERS ((1 << (VOTERS + PROPOSERS)) - 1)
#define HAS(set, i) (((set) >> (i)) & 1)
#define ADD(set, i) set = set | (1 << (i))
#define REMOVE(set, i) set = set & ~(1 << (i))
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define RAISE(x, y) x = ((y) > x -> (y) : x)
#define BALLOT(p) (2 * (p) + 2)

mtype = { UNUSED, PREPARING, ACCEPTING, ENDED };

/* The proposers. With two versions, all compete for the second, and the voters learn the first entry at any time. */
#define CONTESTED (VERSIONS - 1)
mtype phase[PROPOSERS] = UNUSED;
byte agreed[PROPOSERS];
byte adopted[PROPOSERS];        /* the greatest ballot that a promise carried */
byte entry[PROPOSERS];
byte in_flight[PROPOSERS];      /* the voters that its ACCEPT can still reach */
byte chosen;

/* The voters. Ballots and entries are those of the contested version. */
byte version[VOTERS];
byte promised[VOTERS];          /* in memory */
byte stored_promise[VOTERS];
byte accepted[VOTERS];
byte abstain_below[VOTERS];

/* The voter that is wiped. The next disk is lost only when all other voters vote again. */
#define NOBODY 255
byte wiped = NOBODY;
byte greeted;
bit is_being_chosen;
byte barrier = 1;
byte barrier_promised;
bit has_found_entry;

byte wipes = WIPES;
byte crashes = CRASHES;

#define REMEMBERS(i) (wiped != (i) && abstain_below[i] <= CONTESTED)
#define VOTES(i) (REMEMBERS(i) && version[i] == CONTESTED)
#define IS_PROPOSING(p) (phase[p] == PREPARING || phase[p] == ACCEPTING)

inline reset_barrier() {
    barrier = 1;
    barrier_promised = 0;
    has_found_entry = 0
}

inline learn(learner) {
    version[learner]++;
    if
    :: wiped == learner -> is_being_chosen = 0; reset_barrier()
    :: else
    fi
}

inline greet(member, its_version, is_agreeing) {
    if
    :: its_version > version[wiped] -> learn(wiped)
    :: else
    fi;
#ifndef MUTANT_IGNORES_HANDSHAKES
    is_being_chosen = is_being_chosen || ((is_agreeing) && its_version == version[wiped]);
#endif
    ADD(greeted, member)
}

/* ---- proposers ---- */

#ifdef MUTANT_MINORITY
#define PROMISES 1
#else
#define PROMISES 2
#endif

proctype proposer(byte p) {
end:
    do
    :: d_step {
        phase[p] == PREPARING && COUNT(agreed[p]) >= PROMISES ->
#ifdef MUTANT_PROPOSES_OWN
        adopted[p] = 0;
#endif
        entry[p] = (adopted[p] > 0 -> entry[adopted[p] / 2 - 1] : p + 1);
        phase[p] = ACCEPTING;
        in_flight[p] = ALL_VOTERS;
        agreed[p] = 0;
        adopted[p] = 0
    }
    :: d_step {
        phase[p] == ACCEPTING && COUNT(agreed[p]) >= 2 ->
        assert(chosen == 0 || chosen == entry[p]);
        chosen = entry[p];
        phase[p] = ENDED;
        agreed[p] = 0
    }
    :: d_step { IS_PROPOSING(p) -> phase[p] = ENDED; agreed[p] = 0; adopted[p] = 0 }
#ifdef MUTANT_USES_AGAIN
    :: d_step { phase[p] == ENDED && entry[p] == p + 1 -> phase[p] = ACCEPTING; entry[p] = PROPOSERS + 1 }
#endif
    /* A proposer that has ended may have crashed, and forgotten which entries it knew. */
    :: d_step {
        wiped != NOBODY && !HAS(greeted, VOTERS + p) ->
        greet(VOTERS + p, IS_PROPOSING(p) * CONTESTED, IS_PROPOSING(p))
    }
    od
}

/* ---- voters ---- */

#ifdef MUTANT_ACCEPTS_OLDER
#define ACCEPTABLE(p) true
#else
#define ACCEPTABLE(p) (promised[i] <= BALLOT(p))
#endif

#define VOTE(p) \
    :: d_step { \
        VOTES(i) && promised[i] < BALLOT(p) -> \
        promised[i] = BALLOT(p); \
        stored_promise[i] = BALLOT(p); \
        if \
        :: phase[p] == UNUSED || phase[p] == PREPARING -> \
            phase[p] = PREPARING; ADD(agreed[p], i); RAISE(adopted[p], accepted[i]) \
        :: else \
        fi \
    } \
    :: d_step { \
        VOTES(i) && HAS(in_flight[p], i) && ACCEPTABLE(p) -> \
        promised[i] = BALLOT(p); \
        stored_promise[i] = BALLOT(p); \
        accepted[i] = BALLOT(p); \
        if \
        :: phase[p] == ACCEPTING -> ADD(agreed[p], i) \
        :: else \
        fi \
    }

/* A vote can be on disk before the log that it follows. */
inline restart() {
    REMOVE(in_flight[0], i);
    REMOVE(in_flight[1], i);
    REMOVE(in_flight[PROPOSERS - 1], i);
    promised[i] = stored_promise[i];
    version[i] = 0;
    if
    :: wiped == i -> greeted = 1 << i; is_being_chosen = 0; reset_barrier()
    :: else
    fi
}

#ifdef MUTANT_BARRIER_TOO_EARLY
#define SENDS_BARRIER (wiped != NOBODY)
#else
#define SENDS_BARRIER (wiped != NOBODY && greeted == ALL_MEMBERS)
#endif

#if defined(MUTANT_NO_BARRIER)
#define BARRIER_IS_COMPLETE true
#elif defined(MUTANT_NO_BARRIER_TO_ABSTAIN)
#define BARRIER_IS_COMPLETE (COUNT(barrier_promised) == VOTERS - 1 || is_being_chosen)
#else
#define BARRIER_IS_COMPLETE (COUNT(barrier_promised) == VOTERS - 1)
#endif

#ifdef MUTANT_HIDES_LATER_VOTE
#define HAS_LATER_VOTE false
#else
#define HAS_LATER_VOTE (version[i] < CONTESTED && stored_promise[i] > 0)
#endif

/* Before the contested version, every voter counts as having accepted the entry. */
#define HAS_ACCEPTED (version[i] < CONTESTED || accepted[i] > 0)

inline answer_barrier() {
    if
    :: version[i] == CONTESTED && promised[i] > barrier ->
        barrier = promised[i] | 1;
#ifndef MUTANT_KEEPS_LOWER_PROMISES
        barrier_promised = 0
#endif
    :: else ->
#ifndef MUTANT_BARRIER_ONLY_ASKS
        promised[i] = (version[i] == CONTESTED -> barrier : promised[i]);
#endif
#ifndef MUTANT_IGNORES_FOUND_ENTRY
        has_found_entry = has_found_entry || HAS_ACCEPTED;
#endif
        ADD(barrier_promised, i)
    fi
}

proctype voter(byte i) {
end:
    do
    VOTE(0)
    VOTE(1)
#if PROPOSERS > 2
    VOTE(2)
#endif
    :: d_step { version[i] < CONTESTED -> learn(i) }
    :: d_step { crashes > 0 -> crashes--; restart() }
    :: d_step {
        wipes > 0 && HAS(WIPED, i) && REMEMBERS((i + 1) % VOTERS) && REMEMBERS((i + 2) % VOTERS) ->
        wipes--;
        stored_promise[i] = 0;
        accepted[i] = 0;
        abstain_below[i] = 0;
#ifndef MUTANT_VOTES_AT_ONCE
        wiped = i;
#endif
        restart()
    }
    :: d_step { wiped != NOBODY && !HAS(greeted, i) -> greet(i, version[i], HAS_ACCEPTED) }
    :: d_step {
        SENDS_BARRIER && wiped != i && !HAS(barrier_promised, i) && version[i] == version[wiped] && !HAS_LATER_VOTE ->
        answer_barrier()
    }
    :: d_step {
        wiped == i && greeted == ALL_MEMBERS && BARRIER_IS_COMPLETE ->
        abstain_below[i] = version[i] + (is_being_chosen || has_found_entry);
        wiped = NOBODY;
        greeted = 0;
        is_being_chosen = 0;
        reset_barrier()
    }
    od
}

init {
    atomic {
        run proposer(0);
        run proposer(1);
#if PROPOSERS > 2
        run proposer(2);
#endif
        run voter(0);
        run voter(1);
        run voter(2)
    }
}
