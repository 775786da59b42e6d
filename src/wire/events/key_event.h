/* The events of keyspace notifications, and the flags of `notify-keyspace-events` that select them. Names, classes and
 * letters are those of Redis. */
#ifndef GRAMME_WIRE_EVENTS_KEY_EVENT_H
#define GRAMME_WIRE_EVENTS_KEY_EVENT_H

#include "base/view.h"

#include <stdint.h>

/* In the order in which CONFIG GET lists their letters. */
enum notify_flag {
    NOTIFY_GENERIC = 1 << 0,
    NOTIFY_STRING = 1 << 1,
    NOTIFY_LIST = 1 << 2,
    NOTIFY_SET = 1 << 3,
    NOTIFY_HASH = 1 << 4,
    NOTIFY_SORTED_SET = 1 << 5,
    NOTIFY_EXPIRED = 1 << 6,
    NOTIFY_EVICTED = 1 << 7,
    NOTIFY_STREAM = 1 << 8,
    NOTIFY_MODULE = 1 << 9, /* accepted, but no event has this class */
    NOTIFY_NEW = 1 << 10,
    NOTIFY_KEYSPACE = 1 << 11,
    NOTIFY_KEYEVENT = 1 << 12,
    NOTIFY_KEY_MISS = 1 << 13,
    NOTIFY_ALL = NOTIFY_NEW - 1, /* the letter A */
    NOTIFY_CHANNELS = NOTIFY_KEYSPACE | NOTIFY_KEYEVENT,
};

/* Nodes send an event as its position in this list, so add new ones at the end. */
#define KEY_EVENT_LIST(X)                                                                                              \
    X(DEL, "del", NOTIFY_GENERIC)                                                                                      \
    X(EXPIRE, "expire", NOTIFY_GENERIC)                                                                                \
    X(PERSIST, "persist", NOTIFY_GENERIC)                                                                              \
    X(RENAME_FROM, "rename_from", NOTIFY_GENERIC)                                                                      \
    X(RENAME_TO, "rename_to", NOTIFY_GENERIC)                                                                          \
    X(MOVE_FROM, "move_from", NOTIFY_GENERIC)                                                                          \
    X(MOVE_TO, "move_to", NOTIFY_GENERIC)                                                                              \
    X(COPY_TO, "copy_to", NOTIFY_GENERIC)                                                                              \
    X(RESTORE, "restore", NOTIFY_GENERIC)                                                                              \
    X(SET, "set", NOTIFY_STRING)                                                                                       \
    X(SETRANGE, "setrange", NOTIFY_STRING)                                                                             \
    X(APPEND, "append", NOTIFY_STRING)                                                                                 \
    X(INCRBY, "incrby", NOTIFY_STRING)                                                                                 \
    X(INCRBYFLOAT, "incrbyfloat", NOTIFY_STRING)                                                                       \
    X(SETBIT, "setbit", NOTIFY_STRING)                                                                                 \
    X(PFADD, "pfadd", NOTIFY_STRING)                                                                                   \
    X(LPUSH, "lpush", NOTIFY_LIST)                                                                                     \
    X(RPUSH, "rpush", NOTIFY_LIST)                                                                                     \
    X(LPOP, "lpop", NOTIFY_LIST)                                                                                       \
    X(RPOP, "rpop", NOTIFY_LIST)                                                                                       \
    X(LINSERT, "linsert", NOTIFY_LIST)                                                                                 \
    X(LSET, "lset", NOTIFY_LIST)                                                                                       \
    X(LREM, "lrem", NOTIFY_LIST)                                                                                       \
    X(LTRIM, "ltrim", NOTIFY_LIST)                                                                                     \
    X(SORTSTORE, "sortstore", NOTIFY_LIST)                                                                             \
    X(SADD, "sadd", NOTIFY_SET)                                                                                        \
    X(SREM, "srem", NOTIFY_SET)                                                                                        \
    X(SPOP, "spop", NOTIFY_SET)                                                                                        \
    X(SINTERSTORE, "sinterstore", NOTIFY_SET)                                                                          \
    X(SUNIONSTORE, "sunionstore", NOTIFY_SET)                                                                          \
    X(SDIFFSTORE, "sdiffstore", NOTIFY_SET)                                                                            \
    X(HSET, "hset", NOTIFY_HASH)                                                                                       \
    X(HINCRBY, "hincrby", NOTIFY_HASH)                                                                                 \
    X(HINCRBYFLOAT, "hincrbyfloat", NOTIFY_HASH)                                                                       \
    X(HDEL, "hdel", NOTIFY_HASH)                                                                                       \
    X(HEXPIRE, "hexpire", NOTIFY_HASH)                                                                                 \
    X(HPERSIST, "hpersist", NOTIFY_HASH)                                                                               \
    X(HEXPIRED, "hexpired", NOTIFY_HASH)                                                                               \
    X(ZADD, "zadd", NOTIFY_SORTED_SET)                                                                                 \
    X(ZINCR, "zincr", NOTIFY_SORTED_SET)                                                                               \
    X(ZREM, "zrem", NOTIFY_SORTED_SET)                                                                                 \
    X(ZREMRANGEBYRANK, "zremrangebyrank", NOTIFY_SORTED_SET)                                                           \
    X(ZREMRANGEBYSCORE, "zremrangebyscore", NOTIFY_SORTED_SET)                                                         \
    X(ZREMRANGEBYLEX, "zremrangebylex", NOTIFY_SORTED_SET)                                                             \
    X(ZPOPMIN, "zpopmin", NOTIFY_SORTED_SET)                                                                           \
    X(ZPOPMAX, "zpopmax", NOTIFY_SORTED_SET)                                                                           \
    X(ZINTERSTORE, "zinterstore", NOTIFY_SORTED_SET)                                                                   \
    X(ZUNIONSTORE, "zunionstore", NOTIFY_SORTED_SET)                                                                   \
    X(ZDIFFSTORE, "zdiffstore", NOTIFY_SORTED_SET)                                                                     \
    X(ZRANGESTORE, "zrangestore", NOTIFY_SORTED_SET)                                                                   \
    X(GEOSEARCHSTORE, "geosearchstore", NOTIFY_SORTED_SET)                                                             \
    X(GEORADIUSSTORE, "georadiusstore", NOTIFY_SORTED_SET)                                                             \
    X(XADD, "xadd", NOTIFY_STREAM)                                                                                     \
    X(XTRIM, "xtrim", NOTIFY_STREAM)                                                                                   \
    X(XDEL, "xdel", NOTIFY_STREAM)                                                                                     \
    X(XSETID, "xsetid", NOTIFY_STREAM)                                                                                 \
    X(XGROUP_CREATE, "xgroup-create", NOTIFY_STREAM)                                                                   \
    X(XGROUP_SETID, "xgroup-setid", NOTIFY_STREAM)                                                                     \
    X(XGROUP_DESTROY, "xgroup-destroy", NOTIFY_STREAM)                                                                 \
    X(XGROUP_CREATECONSUMER, "xgroup-createconsumer", NOTIFY_STREAM)                                                   \
    X(XGROUP_DELCONSUMER, "xgroup-delconsumer", NOTIFY_STREAM)                                                         \
    X(EXPIRED, "expired", NOTIFY_EXPIRED)                                                                              \
    X(EVICTED, "evicted", NOTIFY_EVICTED)                                                                              \
    X(KEYMISS, "keymiss", NOTIFY_KEY_MISS)                                                                             \
    X(NEW, "new", NOTIFY_NEW)

/* clang-format off */
enum key_event {
    KEY_EVENT_NONE,
    KEY_EVENT_SILENT, /* only in an operation, which then raises no event */
#define KEY_EVENT_ENUM(name, text, class) KEY_EVENT_##name,
    KEY_EVENT_LIST(KEY_EVENT_ENUM)
#undef KEY_EVENT_ENUM
    KEY_EVENT_COUNT
};
/* clang-format on */

/* The events of one operation, in order. */
struct key_events {
    uint8_t count;
    uint8_t events[7];
};

/* A command may raise the same event for each of its elements; the list gets it once. */
static inline void key_events_add(struct key_events *list, enum key_event event) {
    if (list->count < sizeof(list->events) && (list->count == 0 || list->events[list->count - 1] != event)) {
        list->events[list->count++] = (uint8_t)event;
    }
}

/* 0 for a number that names no event, such as one from a later release. */
uint32_t key_event_class(unsigned event);
/* The event must have a class. */
struct view key_event_name(unsigned event);

enum { NOTIFY_FLAGS_TEXT_BYTES = 16 };

bool notify_flags_parse(struct view text, uint32_t *ret_flags);
struct view notify_flags_format(uint32_t flags, char text[NOTIFY_FLAGS_TEXT_BYTES]);

#endif
