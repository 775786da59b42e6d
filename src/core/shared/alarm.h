/* A timer that says whose it is, so that a shard's tick can tell what is due. */
#ifndef GRAMME_CORE_SHARED_ALARM_H
#define GRAMME_CORE_SHARED_ALARM_H

#include "base/timers.h"

enum alarm_kind {
    ALARM_HEARTBEAT,
    ALARM_REDIAL,
    ALARM_RELAY,
    ALARM_REQUEST_DEADLINE,
    ALARM_REQUEST_HEDGE,
    ALARM_DEFERRED_REQUESTS,
    ALARM_READ_BATCH,
    ALARM_EVERYONE,
    ALARM_FILLING,
    ALARM_FILLING_SERVED,
    ALARM_FAREWELL,
    ALARM_REAPER,
    ALARM_EVICTION,
    ALARM_LISTING,
    ALARM_WAIT,
    ALARM_HELD_REPLIES,
    ALARM_TRACKING,
    ALARM_TRANSACTION,
    ALARM_REDO,
    ALARM_LOCK_LEASES,
    ALARM_LATER,
    ALARM_CONVERSION,
    ALARM_CATCH_UP,
    ALARM_COLLECTION_STEP,
    ALARM_LONG_TASK,
    ALARM_SHIPPING,
    ALARM_SCOPED_REPLY,
    ALARM_REMOTE_COPIES,
};

struct alarm {
    struct timer timer;
    enum alarm_kind kind;
};

#endif
