/*
 * Client-side caching (docs/internals/tracking.md): one client, one key, two replicas.
 *
 * A read may be served by either replica. Replica 0 watches the key; with BCAST both report its changes. A stream may
 * lose any message, and a replica may forget it. Whenever nothing is in flight and a heartbeat would succeed, the
 * client's cache must be empty or current.
 */

#define WRITES 2
#define FAULTS 1

byte written = 1;
byte copy[2] = 1;
byte faults;

byte result;            /* the version of a read on its way to the client's node */
byte reply;             /* ... and there, waiting for earlier replies */
bool queued;            /* an invalidation or a flush */
byte cached;

byte tracked;           /* the version in the tracker's table */
byte watch_sent;        /* WATCH is in flight */
byte watched;
bool notice[2];         /* CHANGED or STORED is in flight */
bool gap[2];            /* the stream has lost a message, or its other end */
bool subscribed[2] = true;

#ifdef BCAST
#define NOTIFY(i) notice[i] = notice[i] || (subscribed[i] && REPORTS(i))
#define TRACK skip
#define LOSE_SUBSCRIPTION(i) subscribed[i] = false
#else
#define NOTIFY(i) if :: i == 0 && watched && watched != copy[0] -> watched = 0; notice[0] = true :: else fi
#define TRACK if :: tracked != reply -> tracked = reply; watch_sent = reply :: else fi
#define LOSE_SUBSCRIPTION(i) skip
#endif

#ifdef MUTANT_ONE_REPLICA_REPORTS
#define REPORTS(i) (i == 0)
#else
#define REPORTS(i) true
#endif

#ifdef MUTANT_WATCH_IS_UNCHECKED
#define CHECK skip
#else
#define CHECK NOTIFY(0)
#endif

#ifdef MUTANT_IGNORES_GAP
#define FLUSH_AFTER_GAP skip
#else
#define FLUSH_AFTER_GAP queued = true
#endif

#ifdef MUTANT_REJOINS_SILENTLY
#define FLUSH_AFTER_JOIN skip
#else
#define FLUSH_AFTER_JOIN queued = true
#endif

#ifdef MUTANT_OVERTAKES_REPLY
#define MAY_SEND true
#else
#define MAY_SEND (!result && !reply)
#endif

#define FORGET(i) if :: i == 0 -> watch_sent = 0; watched = 0 :: else fi
#define IS_QUIET(i) (copy[i] == written && !notice[i] && !gap[i] && subscribed[i])

#define REPLICA(i) \
    :: d_step { !cached && !result && !reply && !queued -> result = copy[i] } \
    :: d_step { copy[i] < written -> copy[i]++; NOTIFY(i) } \
    :: d_step { notice[i] -> notice[i] = false; tracked = 0; queued = true } \
    :: d_step { faults < FAULTS && notice[i] -> faults++; gap[i] = true; notice[i] = false } \
    :: d_step { faults < FAULTS -> faults++; gap[i] = true; FORGET(i) } \
    :: d_step { gap[i] -> gap[i] = false; tracked = 0; FORGET(i); LOSE_SUBSCRIPTION(i); FLUSH_AFTER_GAP } \
    :: d_step { !subscribed[i] -> subscribed[i] = true; FLUSH_AFTER_JOIN }

active proctype cluster() {
end:
    do
    REPLICA(0)
    REPLICA(1)
    :: d_step { written <= WRITES -> written++ }
    :: d_step { result -> reply = result; result = 0; TRACK }
    :: d_step { watch_sent -> watched = watch_sent; watch_sent = 0; CHECK }
    :: d_step { reply -> cached = reply; reply = 0 }
    :: d_step { queued && MAY_SEND -> queued = false; cached = 0 }
    :: d_step { IS_QUIET(0) && IS_QUIET(1) && !watch_sent && !queued -> assert(!cached || cached == written) }
    od
}
