/*
 * Eviction without tombstones (docs/internals/eviction.md). One client uses one key on three replicas, with R = W = 2.
 * Between any two of its steps, a replica may evict the key or merge another replica's copy. Eviction notices are left
 * out, because any of them may be lost, and one that arrives is just another eviction.
 *
 * A copy is a set of writes: those that it has seen, and those that are still live. ADD stands for HSET and INCR.
 * Clocks are arbitrary: a write is later only than the copy that it is applied to.
 *
 * Property: a read returns exactly what the client's writes have left, or nothing. It may not return nothing if the
 * last write was a SET that the policy protects.
 */

#ifndef WRITES
#define WRITES 3
#endif
#ifndef EVICTIONS
#define EVICTIONS 2
#endif
#ifndef REPAIRS
#define REPAIRS 1
#endif
#ifndef WIPES
#define WIPES 0
#endif

/* Copies 0 to 2 are the replicas'. */
#define SENT 3
#define NOBODY 3
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define EXISTS(i) (latest[i] != 0)
#define IS_EVICTED(i) (born[i] != 0 && born[i] <= after[i])
#define EQUAL(i, j) (seen[i] == seen[j] && live[i] == live[j] && born[i] == born[j] && after[i] == after[j])

byte seen[4], live[4], latest[4];
byte born[4];    /* 0: the copy is pinned, or absent */
byte after[4];
byte horizon[3];

byte expected, writes, evictions, repairs, wipes;
bool is_protected, is_busy, is_over;
byte wiped = NOBODY, met; /* the replica that is catching up, and the others that it has been equal to */
byte reported_seen, reported_after, reported_latest;
bool reported_pin, has_report;
byte ttl_time[2 * WRITES]; /* by dot: the time of a value that has a TTL */
hidden byte theirs, nth;

inline clear(i) {
    seen[i] = 0; live[i] = 0; latest[i] = 0; born[i] = 0; after[i] = 0
}

inline evict(i) {
#ifndef MUTANT_NO_HORIZON
    horizon[i] = MAX(horizon[i], MAX(latest[i], after[i]));
#endif
    clear(i)
}

inline evict_if_due(i) {
    if
    :: IS_EVICTED(i) -> evict(i)
    :: else
    fi
}

/* An absent replica acts like a copy whose `after` is its horizon. */
inline join(to, from) {
    theirs = live[from];
    if
    :: !EXISTS(to) -> born[to] = born[from]; after[to] = horizon[to]
    :: EXISTS(to) && born[to] == 0 && born[from] != 0 && latest[from] <= after[to] -> theirs = theirs & seen[to]
    :: EXISTS(to) && born[to] != 0 && born[from] == 0 && latest[to] <= after[from] -> live[to] = live[to] & seen[from]
    :: else
    fi;
    live[to] = (live[to] & theirs) | (live[to] & ~seen[from]) | (theirs & ~seen[to]);
    seen[to] = seen[to] | seen[from];
    latest[to] = MAX(latest[to], latest[from]);
#ifdef MUTANT_LATER_BIRTH_WINS
    born[to] = MAX(born[to], born[from]);
#else
    born[to] = MIN(born[to], born[from]);
#endif
    after[to] = MAX(after[to], after[from]);
#if defined(VOLATILE) && !defined(MUTANT_PIN_KEEPS_EVICTED)
    /* A pinned copy drops the siblings with a TTL that the horizon covers, if it has a later write. */
    for (nth : 0 .. 2 * WRITES - 1) {
        if
        :: born[to] == 0 && ttl_time[nth] != 0 && ttl_time[nth] <= after[to] && latest[to] > after[to] ->
            live[to] = live[to] & ~(1 << nth)
        :: else
        fi
    };
#endif
    skip
}

/* What a coordinator does with its copy before it writes, given the horizon that other replicas have reported. */
inline prepare(c, reported) {
    if
    :: EXISTS(c) -> after[c] = MAX(after[c], reported); evict_if_due(c)
    :: else
    fi;
    if
    :: !EXISTS(c) -> after[c] = MAX(horizon[c], reported); born[c] = after[c] + 1 + skew; latest[c] = born[c]
    :: else
    fi
}

inline send(c) {
    seen[SENT] = seen[c]; live[SENT] = live[c]; latest[SENT] = latest[c]; born[SENT] = born[c]; after[SENT] = after[c]
}

inline read(c, p) {
    if
    :: EXISTS(p) -> join(c, p); evict_if_due(c)
#ifndef MUTANT_READ_IGNORES_HORIZON
    :: !EXISTS(p) -> reported_after = horizon[p]
#endif
    :: else
    fi;
    prepare(c, reported_after);
    assert(live[c] == expected || (live[c] == 0 && !is_protected))
}

inline write(c, dot, kept) {
    live[c] = kept | dot; seen[c] = seen[c] | dot; latest[c] = MAX(latest[c], after[c]) + 1;
#ifdef VOLATILE
    ttl_time[2 * writes + (dot != (1 << (2 * writes)))] = (is_protected -> 0 : latest[c]);
#endif
    expected = live[c]
}

#define FIRST_DOT (1 << (2 * writes))
#define SECOND_DOT (2 << (2 * writes))
#define CHOOSE_PEER if :: p = (c + 1) % 3 :: p = (c + 2) % 3 fi

active proctype client() {
    byte c, p, skew;
end:
    do
    :: atomic {
           if :: c = 0 :: writes > 0 -> c = 1 :: writes > 0 -> c = 2 fi;
           CHOOSE_PEER;
           if :: skew = 0 :: writes < WRITES -> skew = 3 fi;
           is_busy = true;
           if
           :: c == wiped || p == wiped -> goto done
           :: c != wiped && p != wiped ->
               if
               :: writes == WRITES -> d_step { read(c, p); is_over = true }; goto end_of_run
#ifndef VOLATILE
               :: writes < WRITES -> d_step { read(c, p); write(c, FIRST_DOT, live[c]); send(c) }; goto commit
#endif
               :: writes < WRITES -> /* DEL */
                   d_step { read(c, p); live[c] = 0; expected = 0; is_protected = false; send(c) };
#ifdef MUTANT_MISS_WRITES_NOTHING
                   if :: seen[c] == 0 -> clear(c); writes++; goto done :: else fi;
#endif
                   goto commit
               :: writes < WRITES -> /* SET */
#ifdef VOLATILE
                   if :: is_protected = true :: is_protected = false fi;
#endif
                   d_step { prepare(c, 0); write(c, FIRST_DOT, 0); born[c] = (is_protected -> 0 : born[c]); send(c) }
               fi
           fi
       };
       d_step {
           join(p, SENT);
           reported_seen = seen[p]; reported_latest = latest[p];
#ifndef MUTANT_HORIZON_UNREPORTED
           reported_after = (IS_EVICTED(p) -> MAX(after[p], latest[p]) : after[p]);
#endif
#ifndef MUTANT_PIN_UNREPORTED
           reported_pin = born[p] == 0 && born[SENT] != 0;
#endif
           has_report = (live[p] & ~seen[SENT]) != 0 || reported_after > after[SENT] || reported_pin;
           evict_if_due(p);
           clear(SENT)
       };
       atomic {
           if
           :: !has_report -> writes++; goto done
           :: has_report && !(seen[c] & FIRST_DOT) && !reported_pin -> /* the coordinator has evicted the value */
#ifdef MUTANT_EVICTED_SET_ENDS
               writes++; goto done
#else
               d_step {
                   reported_after = MAX(reported_after, MAX(reported_latest, latest[c]));
                   prepare(c, reported_after);
                   send(c)
               }
#endif
           :: has_report && !(seen[c] & FIRST_DOT) && reported_pin -> is_over = true; goto end_of_run /* in doubt */
           :: else ->
               d_step {
                   born[c] = (reported_pin -> 0 : born[c]);
                   prepare(c, reported_after);
                   seen[c] = seen[c] | reported_seen; latest[c] = MAX(latest[c], reported_latest);
                   write(c, SECOND_DOT, 0);
                   send(c)
               }
           fi
       };
commit:
       atomic {
           CHOOSE_PEER;
           d_step { join(p, SENT); evict_if_due(p); writes++ };
done:
           clear(SENT);
           reported_seen = 0; reported_after = 0; reported_latest = 0; reported_pin = false;
           has_report = false; is_busy = false; c = 0; p = 0; skew = 0
       }
    od;
end_of_run:
    false
}

#ifdef MUTANT_HORIZON_NOT_ADOPTED
#define ADOPTED(j) 0
#else
#define ADOPTED(j) horizon[j]
#endif

#define WITH_PEER(i, j) \
    :: d_step { repairs < REPAIRS && EXISTS(j) && !EQUAL(i, j) -> repairs++; join(i, j); evict_if_due(i) } \
    :: d_step { wiped == i && EQUAL(i, j) && !(met & (1 << j)) -> \
                horizon[i] = MAX(horizon[i], ADOPTED(j)); met = met | (1 << j); \
                wiped = ((met | (1 << i)) == 7 -> NOBODY : i) }

#define REPLICA(i, j, k) \
    :: d_step { evictions < EVICTIONS && born[i] != 0 -> evictions++; evict(i) } \
    :: d_step { wipes < WIPES && !is_busy -> wipes++; clear(i); horizon[i] = 0; wiped = i; met = 0 } \
    WITH_PEER(i, j) \
    WITH_PEER(i, k)

active proctype replicas() provided (!is_over) {
end:
    do
    REPLICA(0, 1, 2)
    REPLICA(1, 2, 0)
    REPLICA(2, 0, 1)
    od
}
