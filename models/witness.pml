/*
 * Attempts on an eventually consistent key, and the inquiries that settle them.
 *
 * One coordinator gets two attempts, which come from two origins, or from one with -DONE_ORIGIN. Both name the
 * witnesses 0 and 1, unless -DOTHER_WITNESSES makes attempt 1 name 1 and 2. Any step can be late or never happen, which
 * covers lost messages and a dead coordinator. An origin may begin an inquiry at any time.
 *
 * -DRESTART, -DFREE, -DSECOND_ROUND and -DEPOCH each add their steps. -DBAD=n checks progress: only node n can stop,
 * or be suspected. With -DBAD_ORIGIN, attempt 1 comes from that node.
 *
 * P1: a void attempt is never applied, and no attempt is applied twice.
 * P2: an answered attempt is durable on a quorum.
 * P3: no second round is applied that was computed after the answer, when it could have seen the client's next write.
 * P4: with one bad node, each attempt of a healthy origin ends as answered or void.
 */

#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, STORES_FIRST, NO_FENCE, VOID_BY_ONE, FOUND_BY_ONE, FOUND_UNFENCED, FOUND_UNMERGED, NEW_PROCESS_ACCEPTS,
          NEW_PROCESS_ANSWERS, MIXES_WITNESSES, CHECKS_ONE_FENCE, WITHDRAWS_EARLY, NEVER_WITHDRAWS, PROPOSES_AGAIN,
          REFUSES_AFTER_PROPOSAL, SECOND_UNPROPOSED, SECOND_WITHDRAWN, EPOCH_NOT_HELD, COORDINATORS_EPOCH,
          FREES_UNSENT, DROPS_FENCE, HORIZON_PASSES_OPEN, HORIZON_SAYS_NONE };

#define COORDINATOR 3
#define BOTH 3
#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) >> (n) & 1) == 1)
#define ADD(set, more) set = set | (more)
#define REMOVE(set, less) set = set & ~(less)
#define FIRST(attempts) (HAS(attempts, 0) -> 0 : 1)

#ifdef OTHER_WITNESSES
#define WITNESSES 3
#define NAMED(a) (3 << (a))
#else
#define WITNESSES 2
#define NAMED(a) 3
#endif

/* The attempt, and the lower ids of its origin. */
#ifdef ONE_ORIGIN
#define UP_TO(a) (BIT(a + 1) - 1)
#else
#define UP_TO(a) BIT(a)
#endif

#ifdef BAD_ORIGIN
#define HEALTHY 1
#else
#define HEALTHY BOTH
#endif

#ifdef BAD
bool has_stopped;
#define IS_UP(n) (n != BAD || !has_stopped)
#define HEARS(nodes) ((nodes & ~(has_stopped << BAD)) != 0)
#define MAY_INQUIRE(a) (BAD == COORDINATOR || (!HAS(HEALTHY, a) && !has_stopped))
#else
#define IS_UP(n) true
#define HEARS(nodes) (nodes != 0)
#define MAY_INQUIRE(a) true
#endif

/* The origins. `heard` has sets of witnesses, and the others are sets of attempts. */
byte sent, closed, reported_closed, found, answered, voided, heard[2];
/* The coordinator. The last three are sets of witnesses. */
byte queued, batch, round, in_flight, accepted, refused;
/* The witnesses. `late` is a proposal that the coordinator no longer waits for. */
byte receipts[WITNESSES], fences[WITNESSES], below_horizon[WITNESSES], late[WITNESSES], restarted;
/* For the properties. A round is stale if it was computed after an answer. */
byte applied, durable, stale_late;
bool is_stale;
/* The origins are in epoch 1, and the coordinator is still in epoch 0. */
byte passed_epoch;

#define IS_OPEN(a) HAS(sent & ~closed, a)
#define BARRED(w) (fences[w] | below_horizon[w])
#define ACCEPTS(w, attempts) ((!HAS(restarted, w) || MUTANT == NEW_PROCESS_ACCEPTS) && \
                              (BARRED(w) & (MUTANT == CHECKS_ONE_FENCE -> BIT(FIRST(attempts)) : attempts)) == 0)
#define KNOWS(w, a) ((!HAS(restarted, w) || MUTANT == NEW_PROCESS_ANSWERS) && \
                     (!HAS(below_horizon[w], a) || MUTANT == HORIZON_SAYS_NONE))
#define CAN_ASK(w, a) (IS_UP(w) && IS_OPEN(a) && MAY_INQUIRE(a) && HAS(NAMED(a) & ~heard[a], w) && KNOWS(w, a))
#define HAS_HEARD_ALL(a, mutant) (heard[a] == NAMED(a) || (MUTANT == mutant && heard[a] != 0))
#define CAN_FREE_FENCE(w, a) (HAS(fences[w] & reported_closed, a) && \
                              ((UP_TO(a) & ~reported_closed) == 0 || MUTANT == HORIZON_PASSES_OPEN))
#define CAN_BEGIN(attempts) (IS_UP(COORDINATOR) && batch == 0 && (queued & attempts) == attempts)
#define IS_IN_ROUND(n) (IS_UP(COORDINATOR) && round == n)

inline close(attempts) {
    ADD(closed, attempts); REMOVE(found, closed);
    heard[0] = (HAS(closed, 0) -> 0 : heard[0]); heard[1] = (HAS(closed, 1) -> 0 : heard[1])
}

active [2] proctype origin() {
end:
    do
    :: d_step { (UP_TO(_pid) & ~sent) == BIT(_pid) && passed_epoch == 0 ->
                ADD(sent, BIT(_pid)); ADD(queued, BIT(_pid)) }
    :: d_step { IS_OPEN(_pid) && HAS(durable & ~batch, _pid) && IS_UP(COORDINATOR) -> /* the result arrives */
                ADD(answered, BIT(_pid)); close(BIT(_pid)) }
    :: d_step { !HAS(found, _pid) && HAS_HEARD_ALL(_pid, VOID_BY_ONE) -> ADD(voided, BIT(_pid)); close(BIT(_pid)) }
    :: d_step { HAS(found, _pid) && HAS_HEARD_ALL(_pid, FOUND_BY_ONE) ->
                if /* a merge from before an epoch that has passed succeeds without writing */
                :: MUTANT == FOUND_UNMERGED || passed_epoch > (MUTANT == COORDINATORS_EPOCH -> 0 : 1)
                :: else -> ADD(durable, BIT(_pid))
                fi;
                ADD(answered, BIT(_pid)); close(BIT(_pid)) }
#ifndef BAD
    :: d_step { IS_OPEN(_pid) -> close(BIT(_pid)) } /* INDOUBT, or the origin's process ends */
#endif
    od
}

inline answer_inquiry(w, a) {
    ADD(heard[a], BIT(w)); ADD(found, receipts[w] & BIT(a));
    ADD(fences[w], (MUTANT == NO_FENCE || (MUTANT == FOUND_UNFENCED && HAS(receipts[w], a)) -> 0 : BIT(a)))
}

inline raise_horizon(w, a) {
    ADD(below_horizon[w], (MUTANT == DROPS_FENCE -> 0 : UP_TO(a)));
    REMOVE(fences[w], UP_TO(a)); REMOVE(receipts[w], UP_TO(a))
}

#define SELF (_pid - 2)

active [WITNESSES] proctype witness() {
end:
    do
    :: d_step { IS_UP(COORDINATOR) && batch != 0 && HAS(NAMED(FIRST(batch)) & ~in_flight & ~refused, SELF) &&
                (!HAS(accepted, SELF) || MUTANT == PROPOSES_AGAIN) -> /* the coordinator asks this witness */
                ADD(in_flight, BIT(SELF)); REMOVE(accepted, BIT(SELF)) }
    :: d_step { IS_UP(SELF) && HAS(in_flight, SELF) ->
                REMOVE(in_flight, BIT(SELF));
                if
                :: ACCEPTS(SELF, batch) ->
                   assert(!is_stale); ADD(receipts[SELF], batch); ADD(applied, batch); ADD(accepted, BIT(SELF))
                :: else -> ADD(refused, BIT(SELF))
                fi }
    :: d_step { IS_UP(SELF) && late[SELF] != 0 && ACCEPTS(SELF, late[SELF]) ->
                assert(!HAS(stale_late, SELF));
                ADD(receipts[SELF], late[SELF]); ADD(applied, late[SELF]); late[SELF] = 0 }
    :: d_step { CAN_ASK(SELF, 0) -> answer_inquiry(SELF, 0) }
    :: d_step { CAN_ASK(SELF, 1) -> answer_inquiry(SELF, 1) }
#ifdef RESTART
    :: d_step { restarted == 0 -> restarted = BIT(SELF); receipts[SELF] = 0; fences[SELF] = 0; below_horizon[SELF] = 0 }
#endif
#ifdef FREE
    :: d_step { (receipts[SELF] & reported_closed) != 0 -> REMOVE(receipts[SELF], reported_closed) }
    :: d_step { CAN_FREE_FENCE(SELF, 0) -> raise_horizon(SELF, 0) }
    :: d_step { CAN_FREE_FENCE(SELF, 1) -> raise_horizon(SELF, 1) }
#ifndef BAD
    :: d_step { HAS(receipts[SELF] | fences[SELF], 0) -> raise_horizon(SELF, 0) } /* the origin is silent */
    :: d_step { HAS(receipts[SELF] | fences[SELF], 1) -> raise_horizon(SELF, 1) }
#endif
#endif
    od
}

inline begin(attempts) {
    assert((applied & attempts) == 0);
    batch = attempts; round = 1; REMOVE(queued, batch); ADD(applied, (MUTANT == STORES_FIRST -> batch : 0))
}

inline end_round() {
    do
    :: in_flight == 0 -> break
    :: else -> late[(in_flight & -in_flight) / 2] = batch;
               stale_late = (is_stale -> stale_late | in_flight : stale_late & ~in_flight);
               in_flight = in_flight & (in_flight - 1)
    od;
    accepted = 0; refused = 0; is_stale = false
}

inline end_batch() { end_round(); batch = 0; round = 0 }

/* A refusal names the attempts that the witness has barred. */
inline withdraw() {
    ADD(queued, (MUTANT == NEVER_WITHDRAWS -> 0 : batch & ~BARRED((refused & -refused) / 2))); end_batch()
}

active proctype coordinator() {
end:
    do
    :: d_step { CAN_BEGIN(1) -> begin(1) }
    :: d_step { CAN_BEGIN(2) -> begin(2) }
    :: d_step { CAN_BEGIN(BOTH) && (NAMED(0) == NAMED(1) || MUTANT == MIXES_WITNESSES) -> begin(BOTH) }
    :: d_step { IS_UP(COORDINATOR) && HEARS(accepted) -> ADD(durable, batch); end_batch() }
    :: d_step { IS_IN_ROUND(1) && refused != 0 && ((in_flight | accepted) == 0 || MUTANT == WITHDRAWS_EARLY) ->
                withdraw() }
#ifndef BAD
    :: d_step { IS_IN_ROUND(1) -> /* the deadline passes, or the store fails */
                ADD(voided, (MUTANT == REFUSES_AFTER_PROPOSAL -> batch & ~closed : 0)); end_batch() }
#endif
#ifdef SECOND_ROUND
    :: d_step { IS_IN_ROUND(1) && HEARS(accepted) ->
                ADD(durable, batch); end_round(); round = 2; is_stale = (answered & batch) != 0 }
    :: d_step { IS_IN_ROUND(2) && MUTANT == SECOND_UNPROPOSED -> assert(!is_stale); end_batch() }
    :: d_step { IS_IN_ROUND(2) && refused != 0 ->
                if :: MUTANT == SECOND_WITHDRAWN -> withdraw() :: else -> end_batch() fi }
#endif
    od
}

#define REPORT (closed | (MUTANT == FREES_UNSENT -> BOTH & ~sent : 0))

active proctype cluster() {
end:
    do
    :: d_step { (voided & applied) != 0 || (answered & ~durable) != 0 -> assert(false) }
#ifdef FREE
    :: d_step { reported_closed != REPORT -> reported_closed = REPORT }
#endif
#ifdef EPOCH
    :: d_step { passed_epoch == 0 && (queued | batch) == 0 -> passed_epoch = 1 }
    :: d_step { passed_epoch == 1 && (sent == closed || MUTANT == EPOCH_NOT_HELD) -> passed_epoch = 2 }
#endif
#ifdef BAD
    :: d_step { !has_stopped -> has_stopped = true }
    :: timeout -> assert((HEALTHY & ~closed) == 0); break
#endif
    od
}
