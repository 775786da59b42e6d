/*
 * One attempt on a linearizable key, and the inquiry that settles it.
 *
 * The attempt names term 2 of four. The intent list is a register, as leader.pml shows: a proposed intent is chosen in
 * its own term, or the next term either inherits it or ends it for good. A deposed leader can still send the PUT of an
 * intent that it knew to be chosen. The replicas are 0, 1 and 2, until a move replaces 0 by 3. Any replica may restart
 * or give up its receipt for a horizon. With -DBAD, the only fault is that replica 0 stops.
 *
 * P1: a void attempt is never committed.
 * P2: an answered attempt is committed.
 * P3: with -DBAD, the attempt ends as answered or void.
 */

#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, ANY_TERM, BARRIER_KEEPS_TERM, BARRIER_IN_EARLIER_TERM, BARRIER_SKIPS_INTENTS, ASKS_BEFORE_BARRIER,
          RECEIPT_WITH_ACCEPT, INHERITS_NO_RECEIPT, RETIRES_EARLY, VOID_BY_MINORITY, COUNTS_NEW_PROCESS, IGNORES_MOVE,
          HORIZON_SAYS_NONE, NEEDS_ALL };
mtype = { SENT, PROPOSED, CHOSEN, RETIRED, LOST };

#define NAMED_TERM 2
#define LAST_TERM 4
#define OLD_REPLICAS 7
#define NEW_REPLICAS 14
#define HAS(set, n) (((set) >> n & 1) == 1)
#define ADD(set, n) set = set | 1 << n
#define REMOVE(set, n) set = set & ~(1 << n)
#define IS_MAJORITY(set) (((set) & ((set) - 1)) != 0)

mtype intent = SENT;
byte term = 1;
byte replicas = OLD_REPLICAS, stored, receipts, restarted, past_horizon, stopped, said_none; /* sets of nodes */
bool intent_has_receipt, passed_barrier, is_answered, is_void;

#define IS_COMMITTED (intent == CHOSEN || intent == RETIRED)
#define IS_OPEN (!is_answered && !is_void)
#define TERM_HAS_ENDED (term > NAMED_TERM || (MUTANT == BARRIER_KEEPS_TERM && term == NAMED_TERM) || \
                        (MUTANT == BARRIER_IN_EARLIER_TERM && term < NAMED_TERM))
#define IS_ASKED(n) (IS_OPEN && HAS(OLD_REPLICAS & ~stopped & ~said_none, n) && \
                     (passed_barrier || MUTANT == ASKS_BEFORE_BARRIER))
#define KNOWS(n) ((!HAS(restarted, n) || MUTANT == COUNTS_NEW_PROCESS) && \
                  (!HAS(past_horizon, n) || MUTANT == HORIZON_SAYS_NONE))
#define ENOUGH_SAID_NONE (MUTANT == NEEDS_ALL -> said_none == OLD_REPLICAS : \
                          (MUTANT == VOID_BY_MINORITY -> said_none != 0 : IS_MAJORITY(said_none)))

active [4] proctype replica() {
end:
    do
    :: d_step { intent == PROPOSED && MUTANT == RECEIPT_WITH_ACCEPT -> ADD(receipts, _pid) }
    :: d_step { IS_COMMITTED && HAS(replicas & ~stopped & ~stored, _pid) -> /* the PUT arrives */
                ADD(stored, _pid); receipts = receipts | intent_has_receipt << _pid }
    :: d_step { IS_ASKED(_pid) && HAS(receipts, _pid) -> is_answered = true }
    :: d_step { IS_ASKED(_pid) && !HAS(receipts, _pid) && KNOWS(_pid) -> ADD(said_none, _pid) }
#ifndef BAD
    :: d_step { HAS(OLD_REPLICAS, _pid) -> ADD(restarted, _pid); REMOVE(receipts, _pid); REMOVE(past_horizon, _pid) }
    :: d_step { HAS(OLD_REPLICAS & receipts, _pid) -> ADD(past_horizon, _pid); REMOVE(receipts, _pid) }
#endif
    od
}

active proctype leaders() {
end:
    do
    :: d_step { intent == SENT && (term == NAMED_TERM || MUTANT == ANY_TERM) ->
                intent = PROPOSED; intent_has_receipt = true }
    :: d_step { intent == PROPOSED -> intent = CHOSEN }
    :: d_step { intent == CHOSEN && (IS_MAJORITY(stored & replicas) || MUTANT == RETIRES_EARLY) -> intent = RETIRED }
    :: d_step { term < LAST_TERM && intent == PROPOSED -> term++; intent = LOST }
    :: d_step { term < LAST_TERM ->
                term++; stored = 0; intent = (intent == PROPOSED -> CHOSEN : intent);
                intent_has_receipt = intent_has_receipt && MUTANT != INHERITS_NO_RECEIPT }
    :: d_step { !passed_barrier && TERM_HAS_ENDED && (replicas == OLD_REPLICAS || MUTANT == IGNORES_MOVE) &&
                ((intent != PROPOSED && intent != CHOSEN) || MUTANT == BARRIER_SKIPS_INTENTS) -> passed_barrier = true }
#ifdef BAD
    :: d_step { stopped == 0 -> ADD(stopped, 0) }
#else
    :: replicas = NEW_REPLICAS
#endif
    od
}

active proctype origin() {
end:
    do
    :: d_step { IS_OPEN && passed_barrier && ENOUGH_SAID_NONE -> is_void = true }
    :: d_step { (IS_COMMITTED -> is_void : is_answered) -> assert(false) }
#ifdef BAD
    :: timeout -> assert(!IS_OPEN); break
#endif
    od
}
