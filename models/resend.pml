/*
 * One write that its origin sends again by id (docs/internals/consensus.md, "Sending again").
 *
 * leader.pml shows that the log is a register. The leader changes its own copy, a commit makes that copy the chosen
 * one, and a new term starts from the chosen log. The write has a condition, like SET NX, which other clients can
 * change at any time. Copies of the write, and their answers, can be late, lost or reordered. A deposed leader can
 * refuse any copy. With -DTRANSACTION the receipt is in a prepared entry, whose transaction commits or aborts later.
 *
 * P1: the write takes effect at most once.
 * P2: the reply is true for good: the write has taken effect, or it never will.
 * P3: the chosen log refuses an open id only if it has given up a receipt or an origin.
 */

#ifndef COPIES
#define COPIES 2
#endif
#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, IGNORES_RECEIPT, CHECKS_ON_ARRIVAL, REPLIES_UNCOMMITTED, CLOSES_WITHOUT_HORIZON, CLOSES_OPEN_ID,
          EXPIRES_WITHOUT_HORIZON, FOLDS_WITHOUT_FLOOR, STARTS_BELOW_FLOOR, RENUMBERS_REPEATED, NO_EMPTY_RECEIPT,
          TAKES_UNLOGGED, TERM_END_UNMARKED, IGNORES_PREPARED, COUNTS_PREPARED };
mtype = { WROTE, DID_NOTHING, IN_DOUBT }; /* replies */
mtype = { SENT, ADMITTED, WAITS, LOGGED, UNLOGGED, REFUSED, TERM_ENDED }; /* a copy, or its answer */

#define IDS 2
#define MAX(a, b) ((a) > (b) -> (a) : (b))

typedef Log {
    mtype receipt[IDS + 1]; /* by id, from 1 */
    bool knows_origin;
    byte horizon, floor;
    byte prepared[IDS + 1]; /* by id: the undecided entries that have its receipt */
    byte effects
};
Log own, chosen;

typedef Copy {
    mtype state, reply;
    byte id;
    bool is_marked /* as sent again */
};
Copy copies[COPIES];

byte id = 1, sent;
bool is_repeated, must_send = true, has_given_up;
mtype reply;

hidden byte i;

#define HORIZON(log) (log.knows_origin -> log.horizon : log.floor)
#define LOWEST_OPEN (reply || MUTANT == CLOSES_OPEN_ID -> id + 1 : id)

inline copy_log(to, from) {
    for (i : 1 .. IDS) {
        to.receipt[i] = from.receipt[i]; to.prepared[i] = from.prepared[i]
    };
    to.knows_origin = from.knows_origin; to.horizon = from.horizon; to.floor = from.floor; to.effects = from.effects
}

inline add_origin() {
    own.horizon = (own.knows_origin || MUTANT != STARTS_BELOW_FLOOR -> HORIZON(own) : 0); own.knows_origin = true
}

inline drop_receipts(open_too, raises_horizon) {
    for (i : 1 .. IDS) {
        if
        :: own.receipt[i] && (open_too || i < LOWEST_OPEN) ->
            own.receipt[i] = 0; own.horizon = (raises_horizon -> MAX(own.horizon, i) : own.horizon)
        :: else
        fi
    };
    skip
}

inline add_receipt(number, result) {
    add_origin(); own.receipt[number] = result; own.effects = own.effects + (result == WROTE)
}

inline append(copy, result) {
    add_receipt(copy.id, result); copy.state = WAITS; copy.reply = result
}

inline end_copy(copy) {
    copy.state = 0; copy.reply = 0; copy.id = 0; copy.is_marked = false
}

/* ---- one copy ---- */

#define C copies[_pid]
#define HAS_RECEIPT (own.receipt[C.id] && MUTANT != IGNORES_RECEIPT)
#define IS_UNBLOCKED (!own.prepared[C.id] || MUTANT == IGNORES_PREPARED)
#define IS_NEW (!HAS_RECEIPT && C.id > HORIZON(own))
#define MAY_RUN (IS_UNBLOCKED && (MUTANT == CHECKS_ON_ARRIVAL -> C.state == ADMITTED : C.state == SENT && IS_NEW))
#define IS_AWAITED (!reply && C.id == id)

inline take_unlogged_answer() {
    if
    :: !IS_AWAITED
    :: IS_AWAITED && (!is_repeated || MUTANT == TAKES_UNLOGGED) -> reply = DID_NOTHING
    :: else -> must_send = true
    fi
}

inline take_refusal() {
    if
    :: !IS_AWAITED
    :: IS_AWAITED && id < IDS && (!is_repeated || MUTANT == RENUMBERS_REPEATED) ->
        id++; is_repeated = false; must_send = true
    :: else -> reply = IN_DOUBT
    fi
}

active [COPIES] proctype request() {
end:
    do
    /* At the leader. */
    :: d_step { MUTANT == CHECKS_ON_ARRIVAL && C.state == SENT && IS_NEW -> C.state = ADMITTED }
    :: d_step { C.state == SENT && HAS_RECEIPT ->
                C.state = (MUTANT == REPLIES_UNCOMMITTED -> LOGGED : WAITS); C.reply = own.receipt[C.id] }
    :: d_step { C.state == SENT -> C.state = REFUSED }
    :: d_step { C.state == SENT -> C.state = UNLOGGED } /* an error such as BUSY */
    :: d_step { MAY_RUN -> /* the condition fails */
                if
                :: C.is_marked && MUTANT != NO_EMPTY_RECEIPT -> append(C, DID_NOTHING)
                :: else -> C.state = (C.is_marked -> LOGGED : UNLOGGED); C.reply = DID_NOTHING
                fi }
#ifdef TRANSACTION
    :: d_step { MAY_RUN -> own.prepared[C.id]++; end_copy(C) } /* its reply is lost */
    :: d_step { C.state == SENT && own.prepared[C.id] && MUTANT == COUNTS_PREPARED ->
                C.state = WAITS; C.reply = WROTE }
#else
    :: d_step { MAY_RUN -> append(C, WROTE) }
#endif

    /* At the origin. */
    :: d_step { C.state == LOGGED -> reply = (IS_AWAITED -> C.reply : reply); end_copy(C) }
    :: d_step { C.state == UNLOGGED -> take_unlogged_answer(); end_copy(C) }
    :: d_step { C.state == REFUSED -> take_refusal(); end_copy(C) }
    :: d_step { C.state == TERM_ENDED ->
                must_send = must_send || IS_AWAITED;
                is_repeated = is_repeated || (IS_AWAITED && MUTANT != TERM_END_UNMARKED); end_copy(C) }
    od
}

/* ---- the log and the origin ---- */

inline end_waits(answer) {
    for (i : 0 .. COPIES - 1) {
        copies[i].state = (copies[i].state == WAITS -> answer : copies[i].state)
    };
    skip
}

inline fold_origin() {
    drop_receipts(true, true);
    own.floor = (MUTANT == FOLDS_WITHOUT_FLOOR -> own.floor : MAX(own.floor, own.horizon));
    own.knows_origin = false; own.horizon = 0
}

#define IS_DECIDABLE(n) (own.prepared[n] && chosen.prepared[n])

active proctype partition() {
end:
    do
    :: d_step { copy_log(chosen, own); end_waits(LOGGED) }
    :: d_step { copy_log(chosen, own); end_waits(TERM_ENDED) } /* a new term inherits the changes */
    :: d_step { copy_log(own, chosen); end_waits(TERM_ENDED) } /* a new term lacks them */
    :: d_step { add_origin(); drop_receipts(false, MUTANT != CLOSES_WITHOUT_HORIZON) } /* a later write */
    :: d_step { drop_receipts(true, MUTANT != EXPIRES_WITHOUT_HORIZON); has_given_up = true }
    :: d_step { fold_origin(); has_given_up = true }
    :: d_step { own.floor < IDS -> own.floor++; has_given_up = true } /* another origin is folded */
#ifdef TRANSACTION
    :: d_step { IS_DECIDABLE(1) -> own.prepared[1]--; add_receipt(1, WROTE) }
    :: d_step { IS_DECIDABLE(2) -> own.prepared[2]--; add_receipt(2, WROTE) }
    :: d_step { own.prepared[1] -> own.prepared[1]-- }
    :: d_step { own.prepared[2] -> own.prepared[2]-- }
#endif
    od
}

active proctype origin() {
end:
    do
    :: d_step { !reply && must_send && sent < COPIES ->
                copies[sent].state = SENT; copies[sent].id = id; copies[sent].is_marked = is_repeated;
                sent++; must_send = false }
    :: d_step { !reply && !must_send -> is_repeated = true; must_send = true } /* the answer is late */
    :: d_step { !reply -> reply = IN_DOUBT }                                   /* the deadline ends */
    :: d_step { assert(chosen.effects <= 1);
                assert(reply != WROTE || chosen.effects == 1);
                assert(reply != DID_NOTHING || chosen.effects == 0);
                assert(reply || has_given_up || id > HORIZON(chosen)) }
    od
}
