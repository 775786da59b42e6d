/*
 * Confirming an answer that has no entry (docs/internals/consensus.md, "Reads").
 *
 * Replica 0 leads the first term. The others can elect a second term, which then acknowledges a write. A client reads
 * twice at replica 0: directly, through a replica, or through a node that is no replica. A follower can hear any round
 * that was sent, and its ACKs can arrive at any later time, also twice. One follower can be wiped.
 *
 * P1: a read that began after the second term's write gets no answer from the first term.
 */

#ifndef N
#define N 3
#endif
#ifndef READS
#define READS 2
#endif
#ifndef WIPES
#define WIPES 1
#endif
#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, UNCONFIRMED, NO_ROUNDS, JOINS_ROUND, ECHOES_ANY_TERM, WIPED_ECHOES, LEADER_STAYS, FORWARDER_UNCHECKED,
          FORWARDER_WIPED, FORWARDER_IS_LEADER, FORWARDER_IS_NO_REPLICA, FORWARDER_OF_MANY };
mtype = { IDLE, SENT, WAITS_FOR_ROUND, ANSWERED };

#define LEADER 0
#define OUTSIDER N
#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define IS_MAJORITY(set) (2 * (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4)) > N)

/* Sets of replicas. */
byte promised;    /* those that know of the second term */
byte votes;       /* those that the second term has counted */
byte catching_up; /* those that were wiped, and have not copied the promises yet */
byte confirmers;  /* those whose ACKs the leader has counted for the present read */

bool is_deposed, is_overwritten;
byte wipes;
byte round;     /* the last one that the leader has sent */
byte echoed[N]; /* the greatest round in the replica's ACKs that said "in sync" */

mtype read = IDLE;
byte reads, forwarder, needed_round;
bool is_stale;

#define IN_SYNC(n, mutant) (!HAS(catching_up, n) || MUTANT == mutant)
#define FORWARDER_CONFIRMS ((N <= 3 || MUTANT == FORWARDER_OF_MANY) && \
                            (forwarder != LEADER || MUTANT == FORWARDER_IS_LEADER) && \
                            (forwarder != OUTSIDER || MUTANT == FORWARDER_IS_NO_REPLICA))

inline end_read() {
    read = IDLE; forwarder = 0; needed_round = 0; confirmers = 0; is_stale = false
}

inline reply() {
    assert(!is_stale); end_read()
}

inline promise(n) {
    promised = promised | BIT(n); is_deposed = is_deposed || (n == LEADER && MUTANT != LEADER_STAYS)
}

inline compute_answer() {
    if
    :: MUTANT == UNCONFIRMED -> reply()
    :: MUTANT != UNCONFIRMED && FORWARDER_CONFIRMS -> read = ANSWERED
    :: else ->
        read = WAITS_FOR_ROUND; confirmers = BIT(LEADER);
        needed_round = (MUTANT == NO_ROUNDS -> 1 : (MUTANT == JOINS_ROUND && round -> round : round + 1))
    fi
}

active [N + 1] proctype node() {
end:
    do
    :: d_step { read == IDLE && reads < READS -> reads++; read = SENT; forwarder = _pid; is_stale = is_overwritten }
    :: d_step { read == ANSWERED && forwarder == _pid ->
                if
                :: IN_SYNC(_pid, FORWARDER_WIPED) && (!HAS(promised, _pid) || MUTANT == FORWARDER_UNCHECKED) -> reply()
                :: else -> end_read()
                fi }
    :: d_step { _pid < N && !HAS(votes | catching_up, _pid) -> promise(_pid); votes = votes | BIT(_pid) }
    :: d_step { _pid < N && _pid != LEADER && echoed[_pid % N] < round && IN_SYNC(_pid, WIPED_ECHOES) &&
                (!HAS(promised, _pid) || MUTANT == ECHOES_ANY_TERM) -> echoed[_pid]++ }
    :: d_step { _pid < N && read == WAITS_FOR_ROUND && echoed[_pid % N] >= needed_round -> /* the ACK arrives */
                confirmers = confirmers | BIT(_pid) }
    :: d_step { _pid < N && _pid != LEADER && wipes < WIPES ->
                wipes++; catching_up = BIT(_pid); promised = promised & ~BIT(_pid) }
    /* The candidate is one of the other replicas, so the copy finds its promise. */
    :: d_step { HAS(catching_up, _pid) ->
                catching_up = 0;
                if
                :: promised -> promise(_pid)
                :: else -> votes = 0
                fi }
    od
}

active proctype leaders() {
end:
    do
    :: d_step { read == SENT && !is_deposed -> compute_answer() }
    :: d_step { read == WAITS_FOR_ROUND && round < needed_round && !is_deposed -> round++ }
    :: d_step { read == WAITS_FOR_ROUND && IS_MAJORITY(confirmers) -> reply() }
    :: d_step { read != IDLE -> end_read() } /* the client gives up */
    :: d_step { IS_MAJORITY(votes) -> is_overwritten = true }
    od
}
