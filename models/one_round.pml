/*
 * A transaction that commits in one round (docs/internals/consensus.md, "Transactions"). It begins with one key locked
 * in each partition, and is committed when all its prepared entries have been.
 *
 * leader.pml shows that a log is a register. A leader changes its own copy, a commit makes that copy the chosen one,
 * and a new term starts from the chosen log. Each partition also has a deposed leader that never had the transaction.
 * Any leader can be asked at any time, and answers are kept for ever, so they can arrive late, twice or never. The
 * transaction's node may stop, and horizons rise at any time.
 *
 * P1: a leader merges, and the client hears of a commit, only if the transaction is committed.
 * P2: a committed transaction is not aborted in any chosen log, and is not started again.
 * P3: no other command uses a key between a committed transaction's read and its write.
 * P4: in the end no prepared entry and no pinned receipt is left.
 */

#ifndef PARTITIONS
#define PARTITIONS 2 /* at most 3 */
#endif
#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, LOCK_UNCHECKED, REFUSAL_UNCHECKED, HORIZON_UNCHECKED, NOT_LOCKED_AGAIN, PREPARES_TWICE,
          REFUSES_AT_TERM_END, ABORTS_AT_TIMEOUT, PREPARED_UNCOMMITTED, REFUSAL_UNLOGGED, OUTCOME_UNCOMMITTED,
          HORIZON_UNCOMMITTED, ACKS_NOTHING, FIRST_DECIDES_EARLY, ASKS_ONE, ABORT_UNLOCKS, FIRST_UNPINNED,
          OTHERS_UNPINNED, DROPS_WITHOUT_HORIZON, UNKNOWN_IS_ABORT, CLOSES_AT_REPLY, CLOSES_WHILE_PINNED,
          NEVER_UNPINS };

/* What a log has of the transaction, which is also its leader's answer. The last two are only answers. */
#define NOTHING 0
#define PREPARED 1
#define PINNED 2    /* the receipt of a commit */
#define COMMITTED 4 /* that receipt, once it is no longer pinned */
#define ABORTED 8   /* the receipt of an abort, or one that refuses the id */
#define UNKNOWN 16
#define REFUSED 32 /* the PREPARE has left no entry */

#define FIRST 0
#define LAST (PARTITIONS - 1)

typedef Log {
    byte has;
    bool is_past_horizon, is_written, is_rolled_back
};
Log own[PARTITIONS], chosen[PARTITIONS];

byte said[PARTITIONS];
bool is_locked[PARTITIONS] = true;
bool has_arrived[PARTITIONS];  /* the PREPARE */
bool was_prepared[PARTITIONS]; /* in the chosen log */

byte outcome; /* that the node has sent: COMMITTED or ABORTED */
bool is_closed, has_stopped, was_overtaken;

#define SAID(p, answers) ((said[p] & (answers)) != 0)
#define OTHERS_SAID(answers) (SAID(1, answers) && SAID(LAST, answers))
#define ANOTHER_SAID(answers) (SAID(1, answers) || SAID(LAST, answers))
#define DONE (PINNED | COMMITTED | UNKNOWN) /* the partition will not ask again */
#define IS_COMMITTED (was_prepared[0] && was_prepared[1] && was_prepared[LAST])

inline copy_log(to, from) {
    to.has = from.has; to.is_past_horizon = from.is_past_horizon; to.is_written = from.is_written;
    to.is_rolled_back = from.is_rolled_back
}

/* ---- one partition ---- */

#define OWN own[_pid]
#define CHOSEN chosen[_pid]
#define IS_FIRST (_pid == FIRST)
#define ANSWER(log) (log.has == NOTHING && log.is_past_horizon -> UNKNOWN : log.has)
#define HAS_CHANGES (OWN.has != CHOSEN.has || OWN.is_past_horizon != CHOSEN.is_past_horizon || \
                     OWN.is_written != CHOSEN.is_written || OWN.is_rolled_back != CHOSEN.is_rolled_back)

#define MAY_ARRIVE (!has_arrived[_pid] || (MUTANT == PREPARES_TWICE && !SAID(_pid, REFUSED)))
#define MAY_PREPARE ((is_locked[_pid] || MUTANT == LOCK_UNCHECKED) && \
                     (OWN.has == NOTHING || (OWN.has == ABORTED && MUTANT == REFUSAL_UNCHECKED)) && \
                     (!OWN.is_past_horizon || MUTANT == HORIZON_UNCHECKED))

#define ALL_ARE_PREPARED ((CHOSEN.has == PREPARED || MUTANT == FIRST_DECIDES_EARLY) && \
                          (MUTANT == ASKS_ONE -> ANOTHER_SAID(PREPARED) : OTHERS_SAID(PREPARED)))
#define HEARS_COMMIT (outcome == COMMITTED || (IS_FIRST -> ALL_ARE_PREPARED || ANOTHER_SAID(PINNED | COMMITTED) : \
                                                           SAID(FIRST, PINNED | COMMITTED)))
#define HEARS_ABORT (outcome == ABORTED || (IS_FIRST -> ANOTHER_SAID(ABORTED | UNKNOWN) : \
                                                        SAID(FIRST, ABORTED | UNKNOWN)))
#define PINS (MUTANT != (IS_FIRST -> FIRST_UNPINNED : OTHERS_UNPINNED))
#define MAY_UNPIN (is_closed || (MUTANT != NEVER_UNPINS && (IS_FIRST -> OTHERS_SAID(DONE) : SAID(FIRST, DONE))))

/* What a mutant says before its log, or that of a deposed leader, has committed it. */
#define EARLY_ANSWER ((MUTANT == PREPARED_UNCOMMITTED -> OWN.has & PREPARED : 0) | \
                      (MUTANT == REFUSES_AT_TERM_END && OWN.has == PREPARED && !CHOSEN.has -> REFUSED : 0) | \
                      (MUTANT == OUTCOME_UNCOMMITTED -> OWN.has & PINNED : 0) | \
                      (MUTANT == REFUSAL_UNLOGGED -> ABORTED : 0) | (MUTANT == HORIZON_UNCOMMITTED -> UNKNOWN : 0) | \
                      (MUTANT == ACKS_NOTHING && outcome == COMMITTED -> PINNED : 0))

#define SAY(answer) said[_pid] = said[_pid] | (answer)

inline commit_log() {
    is_locked[_pid] = is_locked[_pid] && (CHOSEN.is_rolled_back || !OWN.is_rolled_back);
    copy_log(CHOSEN, OWN); SAY(ANSWER(CHOSEN));
    was_prepared[_pid] = was_prepared[_pid] || CHOSEN.has == PREPARED || CHOSEN.is_rolled_back
}

/* A new term has no locks but those of prepared entries. */
inline new_term() {
    copy_log(OWN, CHOSEN); is_locked[_pid] = OWN.has == PREPARED && MUTANT != NOT_LOCKED_AGAIN
}

active [PARTITIONS] proctype partition() {
end:
    do
    :: d_step { MAY_ARRIVE && MAY_PREPARE -> has_arrived[_pid] = true; OWN.has = PREPARED; is_locked[_pid] = true }
    :: d_step { MAY_ARRIVE -> has_arrived[_pid] = true; SAY(REFUSED) } /* by either leader */
    :: d_step { !has_arrived[_pid] -> has_arrived[_pid] = true }       /* the PREPARE is lost */
    :: d_step { ANSWER(OWN) == NOTHING -> OWN.has = ABORTED }          /* the leader is asked */
    :: d_step { EARLY_ANSWER & ~said[_pid] -> SAY(EARLY_ANSWER) }

    :: d_step { OWN.has == PREPARED && HEARS_COMMIT ->
                assert(IS_COMMITTED);
                OWN.has = (PINS -> PINNED : COMMITTED); OWN.is_written = true; is_locked[_pid] = false }
    :: d_step { OWN.has == PREPARED && HEARS_ABORT ->
                OWN.has = ABORTED; OWN.is_rolled_back = true;
                is_locked[_pid] = is_locked[_pid] && MUTANT != ABORT_UNLOCKS }

    :: d_step { OWN.has == PINNED && MAY_UNPIN -> OWN.has = COMMITTED }
    :: d_step { OWN.has == COMMITTED || OWN.has == ABORTED ->
                OWN.has = NOTHING; OWN.is_past_horizon = OWN.is_past_horizon || MUTANT != DROPS_WITHOUT_HORIZON }
    :: d_step { !OWN.is_past_horizon -> OWN.is_past_horizon = true } /* a later receipt goes */

    :: d_step { HAS_CHANGES -> commit_log() }
    :: d_step { HAS_CHANGES || (is_locked[_pid] && (OWN.has != PREPARED || MUTANT == NOT_LOCKED_AGAIN)) -> new_term() }
    :: d_step { !was_overtaken && !is_locked[_pid] && !OWN.is_written -> was_overtaken = true }
#ifdef CONFIRMS_FIRST
    /* A read was confirmed, and waits for the prepared entry at a leader that is then deposed. */
    :: d_step { !was_overtaken && was_prepared[_pid] && HEARS_ABORT && MUTANT == ABORT_UNLOCKS -> was_overtaken = true }
#endif
    od
}

/* ---- the transaction's node ---- */

#define ALL_SAID(answers) (SAID(FIRST, answers) && OTHERS_SAID(answers))
#define MAY_ABORT (SAID(FIRST, REFUSED | ABORTED) || ANOTHER_SAID(REFUSED) || MUTANT == ABORTS_AT_TIMEOUT || \
                   (MUTANT == UNKNOWN_IS_ABORT && SAID(FIRST, UNKNOWN)))
#define MAY_CLOSE (outcome == ABORTED || (outcome && ALL_SAID(DONE)) || SAID(FIRST, COMMITTED | ABORTED | UNKNOWN) || \
                   (MUTANT == CLOSES_AT_REPLY && outcome) || (MUTANT == CLOSES_WHILE_PINNED && SAID(FIRST, PINNED)))

active proctype node() {
end:
    do
    :: d_step { !has_stopped && !outcome && (ALL_SAID(PREPARED) || SAID(FIRST, PINNED | COMMITTED)) ->
                assert(IS_COMMITTED); outcome = COMMITTED }
    :: d_step { !has_stopped && !outcome && MAY_ABORT -> outcome = ABORTED }
    :: d_step { !has_stopped && MAY_CLOSE -> is_closed = true; has_stopped = true }
    :: d_step { !has_stopped -> has_stopped = true }
    od
}

#define IS_ROLLED_BACK (chosen[0].is_rolled_back || chosen[1].is_rolled_back || chosen[LAST].is_rolled_back)

active proctype checker() {
end:
    if
    :: d_step { IS_COMMITTED && (IS_ROLLED_BACK || outcome == ABORTED || was_overtaken) -> assert(false) }
    :: timeout -> assert(!((chosen[0].has | chosen[1].has | chosen[LAST].has) & (PREPARED | PINNED)))
    fi
}
