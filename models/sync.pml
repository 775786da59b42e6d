/*
 * The one-way sync (docs/internals/repair.md): one key on three replicas, with W = 2. Replica 0 is the target, and
 * requests syncs from the other two at any time. Writes, repairs, evictions, purges and lost disks come between any two
 * steps of a sync. Nothing here ever compares two copies for equality in order to call the target in sync.
 *
 * Write n has the time n. A copy is the set of writes that it has seen, and the last of them is its value.
 *
 * P1: W replicas cover each acknowledged write or are catching up, unless a source has lost its disk too.
 * P2: a replica that counts as complete (repair/recovery.h) covers the first write, which all replicas had.
 * P3: after a purge, no replica has a value that the tombstone deleted.
 */

#ifndef WIPES
#define WIPES 1
#endif
#ifndef WRITES
#define WRITES 2 /* at most 3 */
#endif

#define T 0
#define SENT 3
#define BIT(n) (1 << (n))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LATEST(i) (seen[i] >= BIT(3) -> 3 : (seen[i] >= BIT(2) -> 2 : 1))

mtype = { IDLE, REQUESTED, BEGUN, LISTED, SHIPPED, SCANNED, ENDED };

byte seen[4] = BIT(1);
byte born[4] = 1, after[4], horizon[3]; /* as in evict.pml */
byte writes = 1, acknowledged = BIT(1), wipes, evictions;
bool is_complete[3] = true, has_lost_source;
byte met = BIT(1) | BIT(2); /* the sources whose syncs have counted since the target's loss */

byte tombstone;  /* the write that deleted the key */
bool is_purging; /* every replica has confirmed the tombstone */

mtype state = IDLE;
byte source, listed, listed_born, sent_horizon;
byte adopted_from; /* the source whose sync has not counted, but has left its horizon */
byte adopted;      /* that horizon */
bool is_second;    /* this sync follows that one */
bool is_named;          /* the list names the key, and does not just have its hash */
bool is_outdated;       /* the target has lost data since its request */
bool is_sent_too_old;   /* the epoch of the object in flight has passed */
bool has_failed, was_complete, has_other_key, has_gained_key;

#define IN_SYNC(i) (i != T || met == (BIT(1) | BIT(2)))
#define COVERS(i, n) ((seen[i] & BIT(n)) || (seen[i] -> after[i] : horizon[i]) >= n || (is_purging && n <= tombstone))
#define HOLDS(i, n) (COVERS(i, n) || !IN_SYNC(i))
#define IS_KEPT(n) (!(acknowledged & BIT(n)) || HOLDS(0, n) + HOLDS(1, n) + HOLDS(2, n) >= 2)
#define IS_DELETED(i) (!seen[i] || seen[i] >= BIT(tombstone))

inline clear(i) {
    seen[i] = 0; born[i] = 0; after[i] = 0
}

inline evict(i) {
    horizon[i] = MAX(horizon[i], MAX(LATEST(i), after[i])); clear(i)
}

inline join(to, from) {
    if
    :: !seen[to] ->
        born[to] = born[from]; after[to] = horizon[to];
        has_gained_key = has_gained_key || (to == T && state != IDLE)
    :: else
    fi;
    seen[to] = seen[to] | seen[from]; born[to] = MIN(born[to], born[from]); after[to] = MAX(after[to], after[from]);
    if :: born[to] <= after[to] -> evict(to) :: else fi
}

inline write(c) {
    writes++;
    if
    :: !seen[c] ->
        born[c] = writes; after[c] = horizon[c];
        has_gained_key = has_gained_key || (c == T && state != IDLE)
    :: else
    fi;
    seen[c] = seen[c] | BIT(writes)
}

inline wipe(i) {
    wipes++; clear(i); horizon[i] = 0; is_complete[i] = false
}

inline end_sync() {
    state = IDLE; source = 0; listed = 0; sent_horizon = 0; clear(SENT);
    is_outdated = false; is_sent_too_old = false; has_failed = false; was_complete = false;
    has_other_key = false; has_gained_key = false; is_second = false
}

#ifdef MUTANT_OUTLIVES_LOSS
#define IS_CURRENT true
#else
#define IS_CURRENT (!is_outdated)
#endif

#ifdef MUTANT_ONE_SOURCE
#define MET (BIT(1) | BIT(2))
#else
#define MET BIT(source)
#endif

#ifdef MUTANT_IGNORES_REFUSAL
#define REFUSE skip
#else
#define REFUSE has_failed = true
#endif

#ifdef MUTANT_SOURCE_MAY_CHANGE
#define SOURCE_IS_UNCHANGED true
#else
#define SOURCE_IS_UNCHANGED (was_complete == is_complete[source])
#endif

/* A horizon stands only for the keys that a replica lacks, so the target must have no key that the source lacked.
 * Otherwise it needs a second sync. */
#if defined(MUTANT_IGNORES_OTHER_KEY)
#define MAY_ADOPT (!has_gained_key)
#elif defined(MUTANT_IGNORES_GAINED_KEY)
#define MAY_ADOPT (!has_other_key)
#else
#define MAY_ADOPT (!has_other_key && !has_gained_key)
#endif

#define COUNTS (sent_horizon == 0 || MAY_ADOPT || (is_second && !has_other_key))

#ifdef MUTANT_SECOND_WITHOUT_HORIZON
#define EARLY_HORIZON 0
#else
#define EARLY_HORIZON sent_horizon
#endif

#ifdef MUTANT_ADOPTS_FIRST_HORIZON
#define HORIZON_AT_END sent_horizon
#define HORIZON_AT_BEGINNING horizon[source]
#else
#define HORIZON_AT_END horizon[source]
#define HORIZON_AT_BEGINNING 0
#endif

#ifdef MUTANT_RESENDS_IN_NEW_EPOCH
#define IS_ACCEPTABLE true
#else
#define IS_ACCEPTABLE (!is_sent_too_old)
#endif

#define PAIR(i, j) \
    :: d_step { writes < WRITES && !tombstone && IN_SYNC(i) -> \
                write(i); \
                if :: seen[i] -> join(j, i) :: else fi; \
                acknowledged = acknowledged | BIT(writes) } \
    :: d_step { seen[j] -> join(i, j) }

#ifdef CACHE
#define FORGET(i) :: d_step { evictions < 2 && seen[i] -> evictions++; evict(i) }
#else
#define FORGET(i) :: d_step { is_purging && seen[i] >= BIT(tombstone) -> clear(i) }
#endif

#define REPLICA(i, j, k) \
    PAIR(i, j) \
    PAIR(i, k) \
    FORGET(i) \
    :: d_step { writes < WRITES && !tombstone -> write(i) } /* it ends in doubt */

active proctype cluster() {
    clear(SENT);
end:
    do
    REPLICA(0, 1, 2)
    REPLICA(1, 2, 0)
    REPLICA(2, 0, 1)
#ifndef CACHE
    :: d_step { writes > 1 && !tombstone -> tombstone = writes }
    :: d_step { tombstone && !is_purging && IN_SYNC(T) && seen[0] >= BIT(tombstone) && seen[0] == seen[1] &&
                seen[0] == seen[2] -> is_purging = true; is_sent_too_old = state == SHIPPED }
    :: d_step { wipes < WIPES && WIPES > 1 -> wipe(1); has_lost_source = true;
                has_failed = has_failed || (source == 1 && state != REQUESTED) }
    :: d_step { !is_complete[1] && seen[2] -> join(1, 2); is_complete[1] = true }
#endif
#ifdef CACHE
    :: d_step { state == ENDED && !has_gained_key -> has_gained_key = true } /* another key */
#endif
    :: d_step { wipes < WIPES -> wipe(T); met = 0; adopted_from = 0; is_outdated = state != IDLE }

    :: d_step { state == IDLE -> state = REQUESTED; source = 1; is_second = adopted_from == 1; adopted_from = 0 }
    :: d_step { state == IDLE -> state = REQUESTED; source = 2; is_second = adopted_from == 2; adopted_from = 0 }
    :: d_step { state == REQUESTED ->
                state = BEGUN; was_complete = is_complete[source]; sent_horizon = HORIZON_AT_BEGINNING }
    :: d_step { state == BEGUN -> state = LISTED; listed = seen[T] | after[T] << 4; listed_born = born[T];
                is_named = seen[T] && !(is_second && after[T] >= adopted) }
    :: d_step { state == LISTED ->
                state = SCANNED;
                if
                :: seen[source] && listed != (seen[source] | after[source] << 4) ->
                    state = SHIPPED; seen[SENT] = seen[source]; born[SENT] = born[source]; after[SENT] = after[source]
                :: !seen[source] && is_named && listed_born <= horizon[source] -> /* a placeholder */
                    state = SHIPPED; born[SENT] = listed_born; after[SENT] = horizon[source]
                :: !seen[source] && is_named && listed_born > horizon[source] -> has_other_key = true
                :: else
                fi;
                listed = 0; listed_born = 0; is_named = false }
    :: d_step { state == SHIPPED && IS_ACCEPTABLE -> join(T, SENT); clear(SENT); state = SCANNED }
    :: d_step { state == SHIPPED -> REFUSE; clear(SENT); state = SCANNED } /* or it is still fetching elements */
    :: d_step { state == SCANNED ->
                state = ENDED; has_failed = has_failed || !SOURCE_IS_UNCHANGED;
                was_complete = is_complete[source]; sent_horizon = HORIZON_AT_END }
    :: d_step { state == ENDED ->
                if
                :: !has_failed && IS_CURRENT && COUNTS ->
                    horizon[T] = MAX(horizon[T], sent_horizon);
                    met = met | MET;
                    is_complete[T] = is_complete[T] || was_complete
                :: !has_failed && IS_CURRENT && !COUNTS && !is_second ->
                    horizon[T] = MAX(horizon[T], EARLY_HORIZON); adopted = sent_horizon; adopted_from = source
                :: else
                fi;
                end_sync() }

    :: d_step { assert(has_lost_source || (IS_KEPT(1) && IS_KEPT(2) && IS_KEPT(3)));
                assert(!is_complete[T] || COVERS(T, 1));
                assert(!is_purging || (IS_DELETED(0) && IS_DELETED(1) && IS_DELETED(2))) }
    od
}
