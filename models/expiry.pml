/*
 * The time of a linearizable partition (src/core/consensus/expiry_time.h), with one key that clients use.
 *
 * leader.pml shows that the log is a register, so this model has one leader at a time. A term can end between any two
 * steps, and its last changes are then chosen or not. The leader's clock can jump anywhere at any moment, which
 * also stands for a new leader with another clock. A write's timestamp is the least that the rules allow, or the clock.
 *
 * P1: once an answer has relied on a value's expiry, or a replica has purged the value, no answer shows it again.
 * P2: a relative TTL ends only when the leader's time has advanced by its duration since the write.
 * P3: a request begins at most STANDSTILL ahead of the leader's clock, unless the log has no room for a rewind.
 */

#ifndef TIMES
#define TIMES 4 /* a clock reads 0 to TIMES */
#endif
#ifndef WRITES
#define WRITES 2
#endif
#ifndef REWINDS
#define REWINDS 3 /* in a run */
#endif
#ifndef MUTANT
#define MUTANT NONE
#endif

mtype = { NONE, OWN_CLOCK, TIME_UNSAVED, TTL_FROM_SENDER, NO_REWIND, NO_UPKEEP, LAST_REWIND, DROPS_REWIND,
          STAMP_BEFORE_REWIND, LATEST_UNSAVED, PURGE_BY_CLOCK };

#define STANDSTILL 1
#define REWINDS_MAX 2
#define DURATION 1
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* The log, together with the key as its entries leave it. */
typedef Register {
    byte time, latest;
    byte rewind_count, from[REWINDS_MAX], written_until[REWINDS_MAX];
    byte value; /* the number of its write; 0 if there is none, or if its expiry is stored in the key */
    byte expiry, stamp;
    byte due; /* for P2: the time that the leader has yet to reach, or 0 */
};
Register chosen, own;

byte clock, writes, rewinds;
bool needs_commit;
byte relied; /* the answer that waits for its confirmation has found this value expired */
byte dead;   /* the latest value that is known to have expired */

hidden byte i;

#define NOW (MUTANT == OWN_CLOCK -> clock : MAX(clock, own.time))
#define NEEDS_REWIND (own.time > clock + STANDSTILL && own.rewind_count < REWINDS_MAX)
#define SERVES (!relied && (!NEEDS_REWIND || MUTANT == NO_REWIND))
#define FLOOR (own.rewind_count && MUTANT != STAMP_BEFORE_REWIND -> own.written_until[own.rewind_count - 1] : own.time)
#define PRECEDES(r) (r < own.rewind_count && own.stamp <= own.written_until[r])
#define REWOUND_FROM (PRECEDES(0) && !(MUTANT == LAST_REWIND && PRECEDES(1)) -> own.from[0] : \
                      (PRECEDES(1) -> own.from[1] : 0))
#define NEEDS_UPKEEP (own.value && own.expiry > own.time && own.expiry <= REWOUND_FROM && MUTANT != NO_UPKEEP)

inline copy(to, source) {
    for (i : 0 .. REWINDS_MAX - 1) {
        to.from[i] = source.from[i]; to.written_until[i] = source.written_until[i]
    };
    to.time = source.time; to.latest = source.latest; to.rewind_count = source.rewind_count;
    to.value = source.value; to.expiry = source.expiry; to.stamp = source.stamp; to.due = source.due
}

inline raise_time(to) {
    if
    :: to > own.time ->
        own.time = to;
        do
        :: own.rewind_count && (own.from[own.rewind_count - 1] <= to || MUTANT == DROPS_REWIND) ->
            own.rewind_count--; own.from[own.rewind_count] = 0; own.written_until[own.rewind_count] = 0
        :: else -> break
        od;
        needs_commit = needs_commit || MUTANT != TIME_UNSAVED
    :: else
    fi
}

inline rewind() {
    rewinds++;
    own.latest = MAX(own.latest, FLOOR) + 1; /* leaves a timestamp for the upkeep write */
    own.from[own.rewind_count] = own.time; own.written_until[own.rewind_count] = own.latest; own.rewind_count++;
    own.time = clock
}

/* A majority stores the log before the leader serves. */
inline new_term() {
    copy(own, chosen); needs_commit = false; relied = 0;
    if
    :: NEEDS_REWIND && MUTANT != NO_REWIND && rewinds < REWINDS -> rewind(); copy(chosen, own)
    :: else
    fi
}

inline remove_value(state) {
    assert(!state.due);
    state.value = 0; state.expiry = 0
}

inline get() {
    assert(!NEEDS_REWIND);
    if
    :: own.expiry <= NOW -> assert(!own.due); raise_time(own.expiry); relied = own.value
    :: else -> assert(own.value > dead)
    fi
}

/* The client's node has the slowest clock. */
inline set(hybrid_clock) {
    writes++; own.value = writes;
    own.due = NOW + DURATION;
    own.expiry = (MUTANT == TTL_FROM_SENDER -> 0 : NOW) + DURATION;
    own.stamp = MAX(MAX(own.stamp, FLOOR) + 1, hybrid_clock);
    own.latest = (MUTANT == LATEST_UNSAVED -> own.latest : MAX(own.latest, own.stamp));
    needs_commit = true
}

inline set_clock(to) {
    clock = to;
    own.due = (own.due <= clock -> 0 : own.due); chosen.due = (chosen.due <= clock -> 0 : chosen.due)
}

active proctype partition() {
    do
    :: d_step { clock < TIMES -> set_clock(clock + 1) }
    :: d_step { clock > 0 -> set_clock(clock - 1) }
    :: d_step { new_term() }
    :: d_step { SERVES && NEEDS_UPKEEP -> remove_value(own); own.stamp++; needs_commit = true }
    :: d_step { SERVES && !NEEDS_UPKEEP && own.value -> get() }
    :: d_step { SERVES && !NEEDS_UPKEEP && writes < WRITES -> set(clock) }
    :: d_step { SERVES && !NEEDS_UPKEEP && writes < WRITES -> set(0) }
    :: d_step { SERVES -> raise_time(clock) } /* another key expires */
    :: d_step { needs_commit -> copy(chosen, own); needs_commit = false }
    :: d_step { relied && !needs_commit -> dead = MAX(dead, relied); relied = 0 } /* the answer leaves */
    /* One replica purges the value, and the others still have it. */
    :: d_step { chosen.value && chosen.expiry <= (MUTANT == PURGE_BY_CLOCK -> clock : chosen.time) ->
                dead = MAX(dead, chosen.value) }
    od
}
