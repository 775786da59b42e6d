/*
 * The leader protocol (src/core/consensus/leader.h): one key of one partition, on three replicas. Each process is one
 * term, which any replica may begin at any time, so the model allows whatever pre-votes and handovers could choose.
 *
 * A write reads the key and adds a delta, which is one bit. Stores, intent lists and answers are sets of such bits.
 * A replica grants a ballot in one step, and the leader counts the votes in a later one, so votes can be very late.
 * With -DLATE, an ACCEPT can also arrive after its round. With -DYIELDS, a leader can resign or give up at any time.
 *
 * P1: an answer has every write that an answer had shown before its request began.
 * P2: the writes that answers show form one sequence, in which each write has read exactly the earlier ones.
 * P3: no answer shows a write whose request was routed again.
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
#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, KEEPS_OWN_LIST, NO_OPENING, SKIPS_RECOVERY, UNCONFIRMED, JOINS_ROUND, STORES_UNCHOSEN, RETIRES_EARLY,
          TRUSTS_STORE, CURRENT_EARLY, YIELD_ANSWERS_ALL, YIELD_REPEATS, VOTES_UNSYNCED, WIPED_VOTES, LIST_NOT_COPIED,
          PROMISE_NOT_COPIED, COPIES_ONE, LEADS_AFTER_LOSS, ONE_PLACEMENT, FILLS_UNDRAINED };
mtype = { FOLLOWS, ELECTS, OPENS, SERVES, RESIGNS, ENDED };
mtype = { ELECT, ACCEPT, CONFIRM };
mtype = { WAITING, COVERED };

#define NODES (3 + MOVES)
#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define INCLUDES(set, part) (((set) & (part)) == (part))
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* ---- placements, as in move.pml ---- */

#define JOINT 1
#define COMMITTED 2
#define MOVED 3
#define READ_SET(p) ((p) < COMMITTED -> 7 : 14)
#define OTHER_SET(p) ((p) == JOINT -> 14 : ((p) == COMMITTED -> 7 : READ_SET(p)))
#define TWO_OF(set) (((set) & ((set) - 1)) != 0)
#define IS_QUORUM(in_sync, all, p) \
    (TWO_OF((in_sync) & READ_SET(p)) && (TWO_OF((all) & OTHER_SET(p)) || MUTANT == ONE_PLACEMENT))

byte phase;
byte drained; /* a leader may still use this phase, which is the present or the previous one */
byte view;    /* which of those two the next step uses */
bool is_filled;

/* ---- replicas ---- */

typedef Record {
    byte promise;
    byte version; /* of the list: 16 * term + round */
    byte intents
};
Record memory[NODES], disk[NODES];
byte store[NODES];

byte crashes, wipes;
byte wiped;              /* the replica that is catching up, if `unsynced` is not empty */
byte uncopied, unsynced; /* the peers whose votes and whose stores it still needs */

#define IN_SYNC(n) (!unsynced || (n) != wiped)

/* ---- terms ---- */

typedef Term {
    mtype role = FOLLOWS;
    byte node;
    byte intents;
    bool is_current;

    mtype round; /* 0 between rounds */
    byte round_phase, votes, in_sync_votes;
    byte sent_version, sent_intents; /* the last ACCEPT, which can arrive at any later time */

    mtype request; /* 0 if there is none; the key's lock allows one at a time */
    byte delta, answer;
    bool is_stale /* the answer lacks a write that had been shown before */
};
Term terms[TERMS];

/* ---- the clients' view ---- */

byte writes, shown, repeated;
bool second_read_first;

hidden byte i, scratch;

inline copy_record(to, from) {
    to.promise = from.promise; to.version = from.version; to.intents = from.intents
}

/* The disk matters only while a crash can still come. */
inline fsync(n) {
    if
    :: crashes < CRASHES -> copy_record(disk[n], memory[n])
    :: else
    fi
}

inline merge_list(target, other_version, other_intents) {
    if
    :: other_version > memory[target].version ->
        memory[target].version = other_version; memory[target].intents = other_intents
    :: else
    fi
}

inline end_round(term) {
    term.round = 0; term.round_phase = 0; term.votes = 0; term.in_sync_votes = 0
}

inline end_request(term) {
    term.request = 0; term.delta = 0; term.answer = 0; term.is_stale = false
}

/* A write that no round has sent is routed again. Any other write is in doubt. */
inline end_term(term) {
    repeated = repeated | (term.request == WAITING || (MUTANT == YIELD_REPEATS && term.role == RESIGNS) ->
                           term.delta : 0);
    end_round(term); end_request(term);
    term.role = ENDED; term.node = 0; term.intents = 0; term.is_current = false
}

inline end_terms_before(n, limit) {
    for (i : 0 .. TERMS - 1) {
        if
        :: terms[i].role != FOLLOWS && terms[i].node == n && i + 1 < limit -> end_term(terms[i])
        :: else
        fi
    }
}

inline raise_promise(n, number) {
    memory[n].promise = MAX(memory[n].promise, number); end_terms_before(n, number)
}

/* ---- one term ---- */

#define NUMBER (_pid + 1)
#define T terms[_pid]
#define MAY_LEAD(n) (HAS(READ_SET(view), n) && (IN_SYNC(n) || (MUTANT == LEADS_AFTER_LOSS && T.role == SERVES)))
#define CHOSEN (T.intents & ~T.delta)

inline count_vote(voter) {
    T.votes = T.votes | BIT(voter);
    T.in_sync_votes = T.in_sync_votes | (IN_SYNC(voter) || MUTANT == WIPED_VOTES -> BIT(voter) : 0)
}

/* The leader's own acceptor gets the ballot first, but its vote counts only after an fsync. */
inline begin_round(kind) {
    T.round = kind; T.round_phase = view;
    if
    :: T.round == ACCEPT ->
        T.sent_version = MAX(T.sent_version + 1, 16 * NUMBER); T.sent_intents = T.intents;
        merge_list(T.node, T.sent_version, T.intents)
    :: else
    fi;
    if
    :: crashes == CRASHES || T.round == CONFIRM -> count_vote(T.node)
    :: else
    fi
}

inline stand(n) {
    raise_promise(n, NUMBER); T.role = ELECTS; T.node = n; begin_round(ELECT);
    T.is_current = MUTANT == CURRENT_EARLY && store[n] == store[(n + 1) % 3]
}

/* Equal Merkle roots show that the leader has all that the voter had. */
inline grant(n) {
    if
    :: T.round == ELECT && MUTANT != KEEPS_OWN_LIST -> merge_list(T.node, memory[n].version, memory[n].intents)
    :: T.round == ACCEPT -> merge_list(n, T.sent_version, T.sent_intents)
    :: else
    fi;
    if
    :: T.round != CONFIRM ->
        raise_promise(n, NUMBER);
        if
        :: MUTANT != VOTES_UNSYNCED -> fsync(n)
        :: else
        fi
    :: else
    fi;
    count_vote(n);
    T.is_current = T.is_current || (T.round != ELECT && n != T.node && IN_SYNC(n) &&
                                    HAS(READ_SET(T.round_phase), n) && INCLUDES(store[T.node], store[n]))
}

inline accept_late(n) {
    raise_promise(n, NUMBER); merge_list(n, T.sent_version, T.sent_intents); fsync(n)
}

inline serve() {
    T.role = SERVES; store[T.node] = store[T.node] | (MUTANT == SKIPS_RECOVERY -> 0 : T.intents)
}

inline open_term() {
    T.intents = memory[T.node].intents;
    if
    :: MUTANT == NO_OPENING -> serve()
    :: else -> begin_round(ACCEPT)
    fi
}

inline reply() {
    shown = shown | T.answer;
    assert(!T.is_stale);
    assert(!HAS(shown, 1) || HAS(shown, 0) == second_read_first);
    assert(!(shown & repeated));
    store[T.node] = store[T.node] | T.delta;
    end_request(T)
}

inline win_round() {
    end_round(T);
    if
    :: T.request == COVERED || (T.request && T.role == RESIGNS && MUTANT == YIELD_ANSWERS_ALL) -> reply()
    :: else
    fi;
    if
    :: T.role == ELECTS -> T.role = OPENS
    :: T.role == OPENS -> serve()
    :: T.role == RESIGNS -> end_term(T)
    :: else
    fi
}

inline read_with(n) {
    store[T.node] = store[T.node] | store[n];
    T.answer = store[T.node]; T.is_stale = !INCLUDES(T.answer, shown);
    T.request = (MUTANT == JOINS_ROUND && T.round -> COVERED : WAITING)
}

inline add_write() {
    second_read_first = HAS(T.answer, 0);
    T.delta = BIT(writes); writes++;
    T.answer = T.answer | T.delta; T.intents = T.intents | T.delta;
    store[T.node] = store[T.node] | (MUTANT == STORES_UNCHOSEN -> T.delta : 0)
}

inline next_round() {
    begin_round((T.request && !T.delta -> CONFIRM : ACCEPT)); T.request = (T.request -> COVERED : 0)
}

#define HOLDS(n) (INCLUDES(store[n], CHOSEN) << (n))
#define HOLDERS (HOLDS(0) | HOLDS(1) | HOLDS(2) | HOLDS(NODES - 1))

/* Without a move the replicas are alike, so the first term needs only the first replica, and so on. In a move, the
 * replica that leaves has the first term, and the new one the second. */
#define CANDIDATES (MOVES -> (NUMBER == 1 -> BIT(0) : BIT(3)) : BIT(NUMBER) - 1)
#define MAY_STAND(n) (T.role == FOLLOWS && HAS(CANDIDATES, n) && memory[n].promise < NUMBER && MAY_LEAD(n))
#define MAY_GRANT(n) (T.round && HAS((READ_SET(T.round_phase) | OTHER_SET(T.round_phase)) & ~T.votes, n) && \
                      memory[n].promise <= NUMBER)
#define MAY_ACCEPT_LATE(n) (T.sent_version > memory[n].version && memory[n].promise <= NUMBER)
#define MAY_READ_WITH(n) (T.role == SERVES && !T.request && (T.is_current || MUTANT == TRUSTS_STORE -> n == T.node : \
                          n != T.node && IN_SYNC(n) && HAS(READ_SET(view), n)))

/* One step, with any `peer` that meets the condition. */
#define WITH_PEER(condition, action) atomic { \
    if \
    :: condition(0) -> peer = 0 \
    :: condition(1) -> peer = 1 \
    :: condition(2) -> peer = 2 \
    :: MOVES && condition(3 % NODES) -> peer = 3 \
    fi; \
    d_step { action; peer = 0 } }

active [TERMS] proctype leader() {
    byte peer;
end:
    do
    :: WITH_PEER(MAY_STAND, stand(peer))
    :: WITH_PEER(MAY_GRANT, grant(peer))
    :: d_step { T.round && IS_QUORUM(T.in_sync_votes, T.votes, T.round_phase) -> win_round() }
    :: d_step { T.role == OPENS && !T.round && MAY_LEAD(T.node) -> open_term() }
    :: WITH_PEER(MAY_READ_WITH, read_with(peer))
    :: d_step { T.role == SERVES && T.request == WAITING && !T.delta && writes < WRITES -> add_write() }
    :: d_step { MUTANT == UNCONFIRMED && T.request && !T.delta -> reply() }
    :: d_step { T.role == SERVES && !T.round && (T.request || T.intents != T.sent_intents) && MAY_LEAD(T.node) ->
                next_round() }
    :: d_step { T.role == SERVES && CHOSEN && (IS_QUORUM(HOLDERS, HOLDERS, view) || MUTANT == RETIRES_EARLY) ->
                T.intents = T.delta }
#ifdef LATE
    :: WITH_PEER(MAY_ACCEPT_LATE, accept_late(peer))
#endif
#ifdef YIELDS
    :: d_step { T.role == SERVES && T.round && T.request -> T.role = RESIGNS }
    :: d_step { T.role != FOLLOWS && T.role != ENDED -> end_term(T) }
#endif
    od
}

/* ---- repair, faults and the move ---- */

inline copy_vote(n, from) {
    scratch = (MUTANT == PROMISE_NOT_COPIED -> 0 : memory[from].promise);
    raise_promise(n, scratch);
    merge_list(n, (MUTANT == LIST_NOT_COPIED -> 0 : memory[from].version), memory[from].intents);
    fsync(n)
}

inline clear_record(record) {
    record.promise = 0; record.version = 0; record.intents = 0
}

inline crash(n) {
    crashes++; end_terms_before(n, 255); copy_record(memory[n], disk[n]);
    for (i : 0 .. (crashes == CRASHES -> NODES - 1 : -1)) {
        clear_record(disk[i])
    };
    skip
}

inline wipe(n) {
    wipes++; end_terms_before(n, (MUTANT == LEADS_AFTER_LOSS -> 0 : 255));
    clear_record(memory[n]); clear_record(disk[n]); store[n] = 0;
    wiped = n; uncopied = 7 & ~BIT(n); unsynced = uncopied
}

inline drain() {
    for (i : 0 .. TERMS - 1) {
        if
        :: terms[i].round && terms[i].round_phase < phase -> end_term(terms[i]) /* its round times out */
        :: else
        fi
    };
    drained = phase; view = phase
}

#define STORED (store[0] | store[1] | store[2] | store[NODES - 1])

inline fill(n) {
    copy_vote(n, 0); copy_vote(n, 1); copy_vote(n, 2); store[n] = STORED
}

#define LACKS_FIRST(n) HAS(STORED & ~store[n], 0)
#define LACKS_SECOND(n) HAS(STORED & ~store[n], 1)
#define MAY_CRASH(n) (crashes < CRASHES)
#define MAY_WIPE(n) (wipes < WIPES && !unsynced && HAS(WIPED, n))
#define MAY_COPY(n) HAS(uncopied, n)
#define MAY_SYNC(n) (HAS(unsynced & ~uncopied, n) && INCLUDES(store[wiped], store[n]))

active proctype environment() {
    byte peer;
end:
    do
    /* A leader's PUT and anti-entropy have the same effect. */
    :: WITH_PEER(LACKS_FIRST, store[peer] = store[peer] | BIT(0))
    :: WITH_PEER(LACKS_SECOND, store[peer] = store[peer] | BIT(1))
#if CRASHES
    :: WITH_PEER(MAY_CRASH, crash(peer))
#endif
#if WIPES
    :: WITH_PEER(MAY_WIPE, wipe(peer))
    :: WITH_PEER(MAY_COPY, copy_vote(wiped, peer); uncopied = uncopied & ~BIT(peer))
    :: WITH_PEER(MAY_SYNC, unsynced = (MUTANT == COPIES_ONE -> 0 : unsynced & ~BIT(peer)))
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
