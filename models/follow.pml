/*
 * `gramme import --follow` for one key (src/cli/follow). Clients increment the key in the source, and the importer
 * either copies its value or replays the increments. An increment is not idempotent, so one that is lost or repeated
 * shows in the value.
 *
 * P1: while following with nothing left to do, and with no write in doubt so far, both sides are equal.
 * P2: when the cut-over ends, both sides are equal, and no write can still take effect in the target.
 */

#define WRITES 3
#define FAULTS 2

mtype = { COPYING, FOLLOWING, SETTLED, COMPARED, DONE, CLEAN, DIRTY, LOGGED };

byte source;        /* the value, which is also the replication offset */
byte heard;         /* the offset that the feed has reached */
byte target;
bool has_expired;   /* the target has let the key expire, while a renewal of its TTL was in the stream */
byte late;          /* a write in doubt, which adds this to the target at any time, as a list's items would */
byte faults;
bool had_doubt;

mtype state = COPYING;
mtype key = CLEAN;
byte log_from;      /* the log holds the offsets above this, up to `heard` */
byte copied_at;
bool has_doubt;     /* since the importer last waited for the cluster */
byte quiet_at;      /* `heard` when the comparison began */
byte value;

active proctype world() {
end:
    do
    :: d_step { source < WRITES && state != DONE -> source++ }
    :: d_step { heard < source -> heard++; key = (key == LOGGED -> LOGGED : DIRTY) }
    :: d_step { heard < source -> heard++; key = DIRTY }    /* a command that cannot be replayed */
    :: d_step { late > 0 -> target = target + late; late = 0 }
    :: d_step { late > 0 -> late = 0 }
    :: d_step { faults < FAULTS && heard < source && copied_at < source -> faults++; target = 0; has_expired = true }
    od
}

inline doubt(amount) {
    faults++;
    late = late + amount;
    had_doubt = true;
    has_doubt = true
}

inline begin_copy() {
    atomic {
        if
        :: key = CLEAN
        :: key = LOGGED; log_from = heard
        fi
    }
}

inline copy() {
#ifndef MUTANT_CLEANS_AFTER_READ
    begin_copy();
#endif
    value = source;
#ifdef MUTANT_CLEANS_AFTER_READ
    begin_copy();
#endif
    if
    :: d_step { faults < FAULTS -> doubt(value) }
    :: skip
    fi;
    d_step { target = value; copied_at = value; has_expired = false; value = 0 }
}

inline replay() {
    log_from++;
    if
#ifndef MUTANT_REPLAYS_COPIED
    :: log_from <= copied_at
#endif
    :: else ->
        if
        :: target++
        :: faults < FAULTS -> doubt(1); key = DIRTY
        fi;
#ifndef MUTANT_IGNORES_EXPIRY
        key = (has_expired -> DIRTY : key)
#endif
    fi
}

#define IS_IDLE (heard == source && (key == CLEAN || (key == LOGGED && log_from == heard)))

active proctype importer() {
end:
    do
    :: state == COPYING -> copy(); state = FOLLOWING
    :: state == FOLLOWING && key == DIRTY -> copy()
    :: atomic { state == FOLLOWING && key == LOGGED && log_from < heard -> replay() }
    :: d_step { state == FOLLOWING && IS_IDLE && !had_doubt -> assert(target == source) }
    :: d_step {     /* the feed is lost */
        state != DONE && faults < FAULTS ->
        faults++; heard = source; key = CLEAN;
#ifndef MUTANT_IGNORES_GAP
        state = COPYING
#endif
    }
    :: d_step {     /* the importer is killed during a write, and finds its marker when it starts again */
        state != DONE && faults < FAULTS ->
        doubt(1); heard = source; key = CLEAN; state = COPYING;
#ifdef MUTANT_FORGETS_MARKER
        has_doubt = false
#endif
    }
    :: d_step {
#ifdef MUTANT_COMPARES_UNSETTLED
        state == FOLLOWING && IS_IDLE ->
#else
        state == FOLLOWING && IS_IDLE && (!has_doubt || late == 0) ->
#endif
        has_doubt = false; quiet_at = heard; state = SETTLED
    }
    :: d_step { state == SETTLED && target == source -> state = COMPARED }
    :: state == SETTLED && target != source ->
        copy();
#ifdef MUTANT_TRUSTS_REPAIR
        state = COMPARED
#else
        state = FOLLOWING
#endif
    :: d_step { state == COMPARED && heard != quiet_at -> state = FOLLOWING }
    :: d_step {
#ifdef MUTANT_ENDS_BEHIND
        state == COMPARED && heard == quiet_at ->
#else
        state == COMPARED && heard == quiet_at && heard == source ->
#endif
        assert(target == source && late == 0);
        state = DONE
    }
    od
}
