/*
 * A bucket splits (src/tables/growth/split.h) while clients write and a backup takes a snapshot (src/tables/recovery/snapshot.h).
 * Item 0 stays in the parent, and item 1 moves to the child. Each write stores its own number in item 1 or in both.
 * Writers and jobs act on definitions that they have read earlier, and each write's clock is arbitrary.
 *
 * P1: the bucket that the directory names has the last write of each item.
 * P2: the snapshot has every write from before it began, and none from after its time was fixed.
 * P3: the snapshot has each transaction whole or not at all.
 */

#define WRITES 3
#define PARENT 0
#define CHILD  1
#define ROW(bucket, item) rows[(bucket) + (item)]

/* The catalogue. Version 1 begins the snapshot, and with it the history. */
bit version, finished_version;
bool has_plan, has_child;

/* The buckets. */
byte rows[3];
bit bucket_version[2];
byte time[2];
bool is_copying, is_dirty, has_moved;

/* The history: the time of each write, or 0, and the old image of each item that it has changed. */
byte write_time[2 * WRITES], old_image[2 * WRITES];
bit history_bucket[2 * WRITES];

/* Only for the properties. */
byte writes, latest[2];
bool is_transaction[WRITES];

inline check_items() {
    assert(ROW(PARENT, 0) == latest[0] && ROW(has_child, 1) == latest[1])
}

inline change(bucket, item) {
    if
    :: schema == 1 ->
#ifdef MUTANT_TIME_UNSHARED
        at = time[bucket] + 1;
#endif
        time[bucket] = at;
        write_time[2 * writes + item] = at;
        old_image[2 * writes + item] = ROW(bucket, item);
        history_bucket[2 * writes + item] = bucket
    :: else
    fi;
    bucket_version[bucket] = bucket_version[bucket] | schema;
    ROW(bucket, item) = writes + 1;
    latest[item] = writes + 1
}

#ifdef MUTANT_TAKES_OLD_SCHEMA
#define TAKES_SCHEMA(bucket) true
#else
#define TAKES_SCHEMA(bucket) (schema >= bucket_version[bucket])
#endif
#ifdef MUTANT_WRITES_MOVED_ITEM
#define HAS_ITEM(bucket) true
#else
#define HAS_ITEM(bucket) (bucket == CHILD || !has_moved)
#endif

active proctype writer() {
    bit schema, route;
    byte at;
end:
    do
    :: atomic { writes < WRITES -> schema = version; route = has_child }
    :: atomic {
        writes < WRITES && TAKES_SCHEMA(route) && HAS_ITEM(route) ->
        if :: at = 1 :: at = 3 fi;
        at = (at > time[route] -> at : time[route] + 1);
        if
        :: TAKES_SCHEMA(PARENT) ->
            at = (at > time[PARENT] -> at : time[PARENT] + 1);
            is_transaction[writes] = true;
            change(PARENT, 0)
        :: true
        fi;
        change(route, 1);
#ifndef MUTANT_MARKS_NOTHING
        is_dirty = is_dirty || is_copying;
#endif
        writes++;
        at = 0;
        check_items()
    }
    od
}

inline copy_step() {
    if
    :: !is_copying || is_dirty -> ROW(CHILD, 1) = ROW(PARENT, 1)
    :: else
    fi;
    is_copying = true;
    is_dirty = false
}

/* Once a split is planned, its steps may be repeated or come late. */
active proctype splitter() {
    bit planned_version;
end_unplanned:
    atomic {
#ifdef MUTANT_PLANS_DURING_SNAPSHOT
        version == finished_version ->
#else
        version == 0 ->
#endif
        has_plan = true;
        planned_version = version
    }
end:
    do
    :: atomic {
#ifndef MUTANT_TAKES_LATE_COPY
        !has_moved ->
#endif
        copy_step();
        check_items()
    }
    :: atomic {
#ifdef MUTANT_HANDS_OVER_UNCHECKED
        !has_moved ->
#else
        !has_moved && has_plan && version == planned_version ->
#endif
        copy_step();
        bucket_version[CHILD] = bucket_version[PARENT];
        time[CHILD] = time[PARENT];
        has_moved = true;
        has_child = true;
        is_copying = false;
        check_items()
    }
    :: atomic { has_moved && has_plan -> ROW(PARENT, 1) = 0; has_plan = false; check_items() }
    :: atomic { !has_moved && has_plan && version > finished_version -> has_plan = false; is_copying = false }
    od
}

active proctype change_job() {
end:
    atomic { version > finished_version && !has_plan -> finished_version = version }
}

inline raise_time(bucket) {
    atomic { bucket_version[bucket] = 1; time[bucket] = (cut > time[bucket] -> cut : time[bucket]) }
}

/* The earliest change after the cut is undone last. */
inline rewind(bucket, item) {
    d_step {
        i = WRITES;
        do
        :: i == 0 -> break
        :: else ->
            i--;
            if
            :: write_time[2 * i + item] > cut && history_bucket[2 * i + item] == bucket ->
                copy[item] = old_image[2 * i + item]
            :: else
            fi
        od;
        skip
    }
}

active proctype snapshot() {
    bit upper; /* the bucket that had item 1 at the beginning */
    byte cut, i, copy[2], before[2], last_allowed;
    atomic { version = 1; upper = has_child; before[0] = latest[0]; before[1] = latest[1] }
    raise_time(PARENT);
    raise_time(upper);
    if :: cut = time[PARENT] :: time[PARENT] < 2 -> cut = 2 fi;
    cut = (cut > time[upper] -> cut : time[upper]);
#ifndef MUTANT_TIME_UNRAISED
    raise_time(PARENT);
    raise_time(upper);
#endif
    last_allowed = writes;
    copy[0] = ROW(PARENT, 0);
    copy[1] = ROW(upper, 1);
    rewind(PARENT, 0);
    rewind(upper, 1);
    atomic {
        assert(copy[0] >= before[0] && copy[1] >= before[1] && copy[0] <= last_allowed && copy[1] <= last_allowed);
        for (i : 0 .. WRITES - 1) {
            assert(!is_transaction[i] || (copy[0] > i) == (copy[1] > i))
        }
    }
}
