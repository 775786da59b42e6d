/* The formats of client-side caching (docs/internals/tracking.md). */
#ifndef GRAMME_WIRE_EVENTS_TRACKING_MESSAGE_H
#define GRAMME_WIRE_EVENTS_TRACKING_MESSAGE_H

#include "base/codec.h"
#include "base/limits.h"

enum { MESSAGE_TRACKING = 180 };

/* ---- addresses ---- */

/* Names one shard in the cluster, by its member's number (ring/member_number.h) and its index. */
struct shard_address {
    uint16_t value;
};

static_assert(LIMIT_MEMBERS <= (UINT16_MAX + 1) / LIMIT_SHARDS, "an address has 16 bits");

static inline struct shard_address shard_address_of(uint32_t member, uint32_t shard) {
    return (struct shard_address){(uint16_t)(member * LIMIT_SHARDS + shard)};
}

/* A client id is its shard's address and a counter. It has 53 bits, so that JavaScript can represent it. */
enum { CLIENT_COUNTER_BITS = 37 };

static inline struct shard_address client_id_address(uint64_t id) {
    return (struct shard_address){(uint16_t)(id >> CLIENT_COUNTER_BITS)};
}

/* ---- what an operation did for a tracking client ---- */

enum key_access_flag {
    ACCESS_READ = 1 << 0,
    ACCESS_WRITTEN = 1 << 1,
    ACCESS_UNCACHEABLE = 1 << 2, /* no stored version describes what was read */
};

struct key_access {
    uint8_t flags;
    uint64_t version;        /* replica/key_version.h */
    uint64_t last_expiry_ms; /* the expiry times in the key just before and after the read; 0: none */
    uint64_t next_expiry_ms;
    struct view key; /* its stored name; empty in the result of a READ */
};

void key_access_encode(struct buffer *buffer, const struct key_access *access);
bool key_access_decode(struct reader *reader, struct key_access *ret_access);

/* A script's accesses come before its reply and its report. */
void key_accesses_prepend(struct buffer *reply, struct view accesses);
/* Removes them from the reply. False if it has none. */
bool key_accesses_take(struct view *reply, struct view *ret_accesses);

/* ---- streams ---- */

/* The comments give the meaning of `id`, `value` and `bytes`. */
enum tracking_verb {
    /* From the tracker: */
    TRACKING_WATCH,       /* watch, version, key */
    TRACKING_UNWATCH,     /* watch, hash of the key */
    TRACKING_SUBSCRIBE,   /* -, -, prefix */
    TRACKING_UNSUBSCRIBE, /* -, -, prefix */
    TRACKING_FIND,        /* client */
    TRACKING_DELIVER,     /* client, -, sized keys or nothing for all */
    TRACKING_PING,        /* ticket */
    TRACKING_CLOSE,       /* -, 1 if the stream has failed */
    /* To the tracker: */
    TRACKING_CHANGED, /* watch, hash of the key */
    TRACKING_STORED,  /* the client that wrote or 0, version, key */
    TRACKING_EXPIRED, /* -, -, key */
    TRACKING_GONE,    /* client */
    TRACKING_PONG,    /* ticket */
    TRACKING_RESET,
};

struct message_tracking {
    enum tracking_verb verb;
    struct shard_address from;
    struct shard_address to;
    uint64_t stream;
    uint64_t number; /* counts the stream's messages in this direction, from 0 */
    uint64_t id;
    uint64_t value;
    struct view bytes;
};

static inline bool tracking_is_for_tracker(enum tracking_verb verb) {
    return verb >= TRACKING_CHANGED;
}

void message_encode_tracking(struct buffer *buffer, const struct message_tracking *message);
bool message_decode_tracking(struct view body, struct message_tracking *ret_message);
/* The body alone. */
void tracking_message_write(struct buffer *buffer, const struct message_tracking *message);
bool tracking_message_read(struct reader *reader, struct message_tracking *ret_message);

#endif
