/*
 * The proof that no renewal of an expired collection was acknowledged (src/core/repair/purge/expired_values.h).
 *
 * Nodes 0 to 2 are the replicas, and the others are fallback nodes. The collection exists from the start, so every
 * incident is later than its first write. A renewal is stored, with W=1 or W=2, while hints are handed off and one node
 * loses its data. Once the grace period has ended, each node votes or stays silent.
 *
 * P1: the proof never holds for a renewal that is acknowledged and still has a copy.
 */

#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, ANY_ORDER, SHARED_REPLICA, FORGETS_LOSS, LOWERS_W_ALONE, ACKNOWLEDGES_LATE, TWO_SILENT };

#define REPLICAS 3
#define NODES 5
#define ALL 31
#define FALLBACKS 24
#define HAS(set, n) ((set >> n & 1) == 1)
#define ADD(set, n) set = set | 1 << n
#define REMOVE(set, n) set = set & ~(1 << n)

byte writers, holders, incidents, asked, counted; /* sets of nodes */
byte stands_for[NODES];
byte copies, vouched, w = 2;
bool has_lost, is_acknowledged;

#define IS_IN_TIME (asked == 0 || MUTANT == ACKNOWLEDGES_LATE)
#define IS_ITS_TURN(n) (n >= REPLICAS || (asked & FALLBACKS) == FALLBACKS || MUTANT == ANY_ORDER)
#define CAN_STORE(n, replica) (IS_IN_TIME && copies < w && !HAS(writers, n) && (n >= REPLICAS || n == replica) && \
                               (!HAS(counted, replica) || (MUTANT == SHARED_REPLICA && n >= REPLICAS)))

inline store(replica) {
    ADD(writers, _pid); ADD(holders, _pid); ADD(counted, replica);
    stands_for[_pid] = replica; copies++; is_acknowledged = copies >= w
}

active [NODES] proctype node() {
end:
    do
    :: d_step { CAN_STORE(_pid, 0) -> store(0) }
    :: d_step { CAN_STORE(_pid, 1) -> store(1) }
    :: d_step { CAN_STORE(_pid, 2) -> store(2) }
    :: d_step { w == 2 && asked == 0 -> w = 1; incidents = incidents | (MUTANT == LOWERS_W_ALONE -> 1 << _pid : ALL) }
    :: d_step { _pid >= REPLICAS && HAS(holders, _pid) -> ADD(holders, stands_for[_pid]); REMOVE(holders, _pid) }
    :: d_step { !has_lost -> has_lost = true; ADD(incidents, _pid); REMOVE(holders, _pid) }
    :: d_step { MUTANT == FORGETS_LOSS && w == 2 && HAS(incidents, _pid) -> REMOVE(incidents, _pid) }
    :: d_step { !HAS(asked, _pid) && IS_ITS_TURN(_pid) && !HAS(holders, _pid) && !HAS(incidents, _pid) ->
                ADD(asked, _pid); vouched++ }
    :: d_step { !HAS(asked, _pid) -> ADD(asked, _pid) } /* it is silent */
    :: d_step { is_acknowledged && holders != 0 && NODES - vouched <= (MUTANT == TWO_SILENT -> 2 : 1) -> assert(false) }
    od
}
