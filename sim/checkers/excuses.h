/* Excuses: the reasons for which a checker may accept a result that breaks a promise.
 *
 * A checker always runs its check. Only if the check fails does it look for an excuse, and it calls excuse_grant() with
 * the one it found, so the counts say how many wrong results were accepted, and why.
 *
 * Most excuses hold for one key and for a limited time, a *window*. A fault opens the window, and
 * sim/checkers/convergence.h closes it when the key's replicas agree again. */
#ifndef GRAMME_SIM_CHECKERS_EXCUSES_H
#define GRAMME_SIM_CHECKERS_EXCUSES_H

#include "sim/world/world.h"

struct history;
struct key_record;
struct op_record;

enum excuse {
    EXCUSE_NONE,

    /* Windows. */
    EXCUSE_IN_DOUBT,      /* a write in doubt may be on some replicas only, or still on its way */
    EXCUSE_SLOPPY_QUORUM, /* a request has gone on without a leader, or R is 1 and a hint has counted for W */
    EXCUSE_STALE_REPLICA, /* a replica that lost data may count for a quorum */
    EXCUSE_FLUSH,         /* a flush is under way */
    EXCUSE_UNREAD,        /* a write went ahead without a read quorum */
    EXCUSE_TYPE_CONFLICT, /* the key holds a string and elements as siblings */
    EXCUSE_LOST_DATA,     /* a disk or a record was lost, and has not been repaired yet */
    EXCUSE_OTHER_REGION,  /* a region uses the key, and may lack the writes of another */

    /* Single events. */
    EXCUSE_PAUSED_NODE, /* no reply came from a paused node */
    EXCUSE_KEY_BY_KEY,  /* part of a transaction shows, because of repair, low memory or a commit outside the log */
    EXCUSE_PURGE_WAITS, /* a tombstone is still there because clocks disagree, or a scrub has just found a loss */
    EXCUSE_STALE_USERS, /* a node has not heard of a change of users yet */

    EXCUSE_LAG_UNKNOWN,   /* the lag leaves out a write, because W nodes have failed or a failure is unnoticed */
    EXCUSE_BACKLOG_STUCK, /* a backlog is not shipped, while a partition may lack a majority */
    EXCUSE_REGION_LOST,   /* a region was destroyed, and the write was younger than its reported lag */

    EXCUSE_LATE_EXPIRY,     /* one of the last reads repairs a replica, because an earlier one has recorded an expiry */
    EXCUSE_PURGE_UNDER_WAY, /* one of the last reads repairs a replica, while tombstones are being purged */
    EXCUSE_SILENT_NODE,     /* a live node is marked dead, just after a pause or a fault of the observer's link to it */
    EXCUSE_EXPIRY_FAILOVER, /* `expired` is lost or repeated just before a crash */
    EXCUSE_MISSED_RENEWAL,  /* `expired` comes from a node that has missed the end of the TTL */
    EXCUSE_EVICTING_DELETE, /* a command on a cache's key meets the delete that evicts the key */
    EXCUSE_CLOCKS_JUMPED,   /* a token or a stream iterator of DynamoDB has expired, because clocks were hours off */
    EXCUSE_RUN_QUEUE,       /* a reply is late by no more than its command may have waited for a turn */
    EXCUSE_SLOW_CLOCK,      /* a restored time is before a loss, but not by a slow clock that a node went by */
    EXCUSE_REMOTE_LOCK,     /* a write waits for a lock that a client of another region has just taken here */
    EXCUSE_BACKUP_GAP,      /* a backup has a bucket's tally, but lacks an earlier write that the tally counts */
    EXCUSE_KINDS,
};

/* A set of excuses has a bit for each. */
#define EXCUSE_BIT(name) (UINT32_C(1) << EXCUSE_##name)
/* The windows in which a read may miss an acknowledged write. */
#define EXCUSES_OF_READS                                                                                               \
    (EXCUSE_BIT(SLOPPY_QUORUM) | EXCUSE_BIT(STALE_REPLICA) | EXCUSE_BIT(OTHER_REGION) | EXCUSE_BIT(FLUSH))
/* The windows in which a key's only writer cannot know what the key holds. */
#define EXCUSES_OF_SOLO_KEYS (EXCUSES_OF_READS | EXCUSE_BIT(IN_DOUBT) | EXCUSE_BIT(TYPE_CONFLICT))

#define WINDOW_STILL_OPEN    ((struct instant){UINT64_MAX})

struct excuse_window {
    enum excuse kind;
    struct instant from;
    struct instant to;
    uint32_t sole_writer; /* OTHER_REGION: the bit of the only region that wrote, which misses nothing; or 0 */
};

/* The windows of one key. */
struct excuse_windows {
    struct excuse_window *items;
    size_t count;
    uint32_t open; /* the set of kinds that are open now */
};

struct excuse_counts {
    uint64_t granted[EXCUSE_KINDS];
    uint64_t excused_operations; /* operations that were granted at least one excuse */
    uint64_t exposed_operations; /* operations that ran in a window of one of their keys, whatever their result */
};

const char *excuse_name(enum excuse excuse);

/* Opens a window of that kind. If one is open already, it now starts at `from` at the latest. */
void excuse_open(struct key_record *key, enum excuse kind, struct instant from);
/* Opens or widens the window for what the key's `recent_regions` and `writing_regions` may have missed. */
void excuse_open_between_regions(struct key_record *key, struct instant now);
void excuse_close(struct key_record *key, uint32_t kinds, struct instant now);

/* The kind of the earliest window among `kinds` that overlaps the interval, or EXCUSE_NONE. */
enum excuse excuse_between(const struct key_record *key, uint32_t kinds, struct instant from, struct instant to);
/* Like excuse_between(), for the time and the regions in which the operation ran or has been running. */
enum excuse excuse_on_key(const struct key_record *key, const struct op_record *operation, uint32_t kinds);
/* Like excuse_on_key(), for all keys of the operation. */
enum excuse excuse_during(const struct history *history, const struct op_record *operation, uint32_t kinds);
/* The last moment at which the operation can have changed the key: its end or, if it is in doubt, its window's. */
struct instant excuse_lands_by(const struct key_record *key, const struct op_record *operation);

/* The excuse for a transaction that stays written on only some of its keys. */
enum excuse excuse_for_half_done(const struct history *history, const struct op_record *operation);

/* Counts the excuse and returns true; `operation` is NULL if the check was not about an operation. Returns false for
 * EXCUSE_NONE: the caller must then report a violation. */
bool excuse_grant(struct history *history, enum excuse excuse, struct op_record *operation);

/* The counts of a run that is over. */
struct excuse_counts excuse_counts_of(const struct history *history);
void excuse_counts_add(struct excuse_counts *sum, const struct excuse_counts *counts);
void excuse_counts_print(const struct excuse_counts *counts, uint64_t operations);

#endif
