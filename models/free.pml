/*
 * The proof that no renewal of an expired collection was acknowledged (src/core/repair/expired_values.h).
 *
 * Nodes 0 to 2 are the replicas, and the others are fallback nodes. A renewal has been acknowledged by any W of them.
 * Each node then votes or stays silent, while hints are handed off and one node loses its disk.
 *
 * P1: the proof fails.
 */

#ifndef W
#define W 2
#endif
#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, ANY_ORDER, SHARED_REPLICA, WIPED_VOUCHES, W_SILENT };

#define REPLICAS 3
#define NODES 5

bool has_renewal[NODES], is_wiped[NODES], was_asked[NODES], is_counted[REPLICAS], has_wiped;
byte stands_for[NODES];
byte vouched;

#define IS_ITS_TURN(n) (n >= REPLICAS || (was_asked[3] && was_asked[4]) || MUTANT == ANY_ORDER)
#define CAN_VOUCH(n) (!has_renewal[n] && (!is_wiped[n] || MUTANT == WIPED_VOUCHES))

active proctype cluster() {
    byte node, replica, copies;
    do
    :: copies < W ->
        select(node : 0 .. NODES - 1);
        select(replica : 0 .. REPLICAS - 1);
        if
        :: !has_renewal[node] && (node >= REPLICAS || node == replica) &&
           (!is_counted[replica] || (MUTANT == SHARED_REPLICA && node >= REPLICAS)) ->
            has_renewal[node] = true; stands_for[node] = replica; is_counted[replica] = true; copies++
        :: else
        fi
    :: else -> replica = 0; break
    od;
    do
    :: select(node : 0 .. NODES - 1);
        if
        :: d_step { node >= REPLICAS && has_renewal[node] ->
                    has_renewal[stands_for[node]] = true; has_renewal[node] = false }
        :: d_step { !has_wiped -> has_wiped = true; is_wiped[node] = true; has_renewal[node] = false }
        :: d_step { !was_asked[node] && IS_ITS_TURN(node) && CAN_VOUCH(node) -> was_asked[node] = true; vouched++ }
        :: was_asked[node] = true /* it is silent */
        fi;
        assert(NODES - vouched >= (MUTANT == W_SILENT -> W + 1 : W))
    od
}
