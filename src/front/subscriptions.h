/* Who listens to what. Channels are here while somebody listens to them:
 *
 *     front --map by kind and name--> channel --list--> subscription <--list-- session
 *     front --list--> channels that are patterns
 */
#ifndef GRAMME_FRONT_SUBSCRIPTIONS_H
#define GRAMME_FRONT_SUBSCRIPTIONS_H

#include "base/blobs.h"
#include "base/codec.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"

struct front;
struct session;

enum channel_kind {
    CHANNEL_PLAIN,
    CHANNEL_PATTERN,
    CHANNEL_SHARDED,
    CHANNEL_MONITOR, /* without a name: lines for MONITOR (monitors.h) */
    CHANNEL_KINDS
};

struct channel {
    struct map_node node;
    struct list_node pattern; /* CHANNEL_PATTERN: among the patterns */
    enum channel_kind kind;
    struct blob name;
    struct list subscriptions; /* in the order in which they began */
    uint32_t count;
};

struct subscription {
    struct list_node of_channel;
    struct list_node of_session;
    struct channel *channel;
    struct session *session;
    bool is_tentative; /* subscription_prepare() */
};

struct subscriptions {
    struct map channels;
    struct list patterns;
    uint32_t counts[CHANNEL_KINDS]; /* channels */
    struct pool channel_pool;
    struct pool pool;
};

/* A session's part. */
struct subscribed {
    struct list subscriptions;
    uint32_t counts[CHANNEL_KINDS];
};

/* Without monitors. */
static inline uint32_t listening_count(const struct subscribed *listening) {
    const uint32_t *counts = listening->counts;
    return counts[CHANNEL_PLAIN] + counts[CHANNEL_PATTERN] + counts[CHANNEL_SHARDED];
}

void subscriptions_init(struct subscriptions *subscriptions);
void subscriptions_release(struct subscriptions *subscriptions);
/* NULL: nobody listens to it. */
struct channel *channel_find(const struct subscriptions *subscriptions, enum channel_kind kind, struct view name);
/* Nothing when it listens already, or not. */
void subscription_begin(struct front *front, struct session *session, enum channel_kind kind, struct view name);
void subscription_end(struct front *front, struct session *session, enum channel_kind kind, struct view name);
/* Collects the channel's messages while an EXEC runs, so that none is lost between its reads and its SUBSCRIBE. The
 * session does not count the subscription until subscription_begin() confirms it. */
struct subscription *subscription_prepare(struct front *front, struct session *session, enum channel_kind kind,
                                          struct view name);
void subscriptions_end_tentative(struct front *front, struct session *session);
void subscriptions_end_all(struct front *front, struct session *session);
/* The first that the session listens to, of that kind; NULL: none. */
const struct channel *subscription_first(const struct session *session, enum channel_kind kind);

/* A message takes its place behind the replies to all that its listener sent before, as if each command were done the
 * moment it comes. While some of those commands still wait to begin, it is kept in session.told:
 *
 *     { u64 session.received_bytes when it came, u8 kind, sized pattern, channel, payload } ...
 */

/* Delivers a keyspace event (notifications.h). */
void subscriptions_notify(struct front *front, struct view channel, struct view payload, bool is_own_slot);
/* How many listeners a message would reach. */
uint32_t subscriptions_count(const struct subscriptions *subscriptions, bool is_sharded, struct view channel);

static inline bool subscriptions_exist(const struct subscriptions *subscriptions) {
    const uint32_t *counts = subscriptions->counts;
    return counts[CHANNEL_PLAIN] + counts[CHANNEL_PATTERN] + counts[CHANNEL_SHARDED] > 0;
}

/* A whole reply, to all monitors of this front; how many there are. */
uint32_t subscriptions_show(struct front *front, struct view line);

/* Before the command begins that ends behind so many bytes of the session: tells what came before that was sent. */
void subscriptions_tell_due(struct front *front, struct session *session, uint64_t end_bytes);

/* What a question wants to know: u8 kind, u8 whether by name, then sized names, or one sized pattern, or nothing for
 * all. { sized name, u32 listeners } of each channel that somebody listens to. */
void subscriptions_tell(const struct front *front, struct reader *question, struct buffer *text);

#endif
