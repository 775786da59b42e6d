/*
 * The staged tree of a transfer that commits through a log.
 *
 * Three nodes are the replicas of the destination. The transaction locks the key, stages the tree durably at some of
 * them, and commits an entry that names it, or aborts. It may lose its lock and take it again. Leases end at any time,
 * and garbage-collection epochs pass unless a lock or the entry holds them back. Any node may lead, and then searches
 * for a tree that it lacks, one answer at a time.
 */

#ifndef WIPES
#define WIPES 1
#endif
#ifdef MUTANT_ONE_EPOCH
#define MARGIN 1
#else
#define MARGIN 2
#endif
#ifdef MUTANT_STAGED_AT_ONE
#define NEEDED 1
#else
#define NEEDED 2
#endif

#define ALL 7
#define NOBODY 3
#define LAST_EPOCH 5
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) >> (i)) & 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define WITHOUT(set, i) ((set) & ~BIT(i))

#define UNLOCKED 0
#define LOCKED 1
#define LOGGED 2
#define RETIRED 3              /* no log has the entry any more */

byte stage = UNLOCKED;
byte held_epoch;        /* by the lock, and then by the entry */
byte confirmed;         /* the replicas that have answered the last append */

byte staged;            /* on disk, as sets of nodes */
byte installed;
byte wipes;

byte begun = 1;
byte passed = 1;
byte heard[3] = 1;
byte last_epoch[3];     /* 0: the lease has not ended */

byte searcher = NOBODY;
byte absent;            /* the answers of the search */

inline answer(i) {
    if
    :: HAS(staged | installed, i) -> searcher = NOBODY; absent = 0
    :: else -> absent = absent | BIT(i)
    fi
}

active [3] proctype replica() {
end:
    do
    :: atomic { stage == UNLOCKED -> stage = LOCKED; held_epoch = heard[_pid] }
    /* The last append, which also renews the lease. */
    :: atomic {
        stage == LOCKED && !HAS(confirmed, _pid) ->
        staged = staged | BIT(_pid);
        confirmed = confirmed | BIT(_pid);
        last_epoch[_pid] = 0
    }
    /* The lease ends, or the replica loads the tree after a restart. */
    :: atomic { HAS(staged, _pid) -> last_epoch[_pid] = heard[_pid] + MARGIN }
    :: atomic {
        last_epoch[_pid] != 0 && last_epoch[_pid] <= passed ->
        staged = WITHOUT(staged, _pid);
        last_epoch[_pid] = 0
    }
    :: atomic { heard[_pid] < begun -> heard[_pid] = begun }
    /* A merge of the entry, or a catch-up from another replica. */
    :: atomic {
        (stage == LOGGED && HAS(staged, _pid)) || installed != 0 ->
        installed = installed | BIT(_pid);
        staged = WITHOUT(staged, _pid);
        last_epoch[_pid] = 0
    }
    :: atomic { stage == LOGGED && searcher == NOBODY -> searcher = _pid }
    :: atomic { searcher != NOBODY && !HAS(absent, _pid) -> answer(_pid) }
#ifdef MUTANT_SILENCE_IS_ABSENCE
    :: atomic { searcher != NOBODY -> absent = absent | BIT(_pid) }
#endif
    :: atomic {
        wipes < WIPES ->
        wipes++;
        staged = WITHOUT(staged, _pid);
        installed = WITHOUT(installed, _pid);
        last_epoch[_pid] = 0;
        if
        :: searcher == _pid -> searcher = NOBODY; absent = 0
        :: else
        fi
    }
    od
}

active proctype cluster() {
end:
    do
    :: atomic {
        stage == LOCKED ->
        stage = UNLOCKED;
#ifndef MUTANT_NO_APPEND_AFTER_RELOCK
        confirmed = 0;
#endif
        held_epoch = 0
    }
    :: atomic { stage == LOCKED && COUNT(confirmed) >= NEEDED -> stage = LOGGED }
    :: atomic { stage == LOGGED && COUNT(installed) >= 2 -> stage = RETIRED; held_epoch = 0 }
    :: atomic { begun == passed && begun < LAST_EPOCH -> begun++ }
    :: atomic {
        begun > passed && heard[0] == begun && heard[1] == begun && heard[2] == begun &&
        (held_epoch == 0 || held_epoch >= begun) ->
        passed = begun
    }
    /* P1 */
    :: assert(stage < LOGGED || COUNT(staged | installed) + wipes >= 2)
    /* P2. A search can outlast the entry, and its result counts only in a merge of that entry. */
    :: assert(absent != ALL || stage == RETIRED)
    od
}
