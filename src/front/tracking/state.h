/* What a front knows about its clients' caches. It is allocated on first use.
 *
 *     session --> cache_client --> key_set --list--> interest <--list-- tracked_key <--map-- front
 *                      +----------list--> client_prefix <--list-- prefix <--table-- front
 *
 * Invariant: for every tracked read, the client has an interest in the version that it read, or an invalidation of the
 * key follows the read's reply. */
#ifndef GRAMME_FRONT_TRACKING_STATE_H
#define GRAMME_FRONT_TRACKING_STATE_H

#include "base/timers.h"
#include "front/state.h"
#include "front/tracking/port.h"

enum tracking_mode { TRACK_OFF, TRACK_READS, TRACK_OPTIN, TRACK_OPTOUT, TRACK_BCAST };

enum redirect_state {
    REDIRECT_WORKS,
    REDIRECT_BROKEN_UNREPORTED,
    REDIRECT_BROKEN,
};

/* Sized messages, each of which is a series of sized keys. A flush replaces them all. */
struct invalidation_queue {
    struct buffer messages;
    bool has_flush;
};

struct client_prefix {
    struct prefix_subscription subscription;
    struct list_node of_client;
    struct list_node changed; /* while it has keys */
    struct cache_client *client;
    struct buffer keys; /* of its next message */
};

/* A connection that has used CLIENT TRACKING, or has been the target of a REDIRECT. */
struct cache_client {
    struct map_node node; /* by the session's id */
    struct list_node queued;
    struct session *session;
    enum tracking_mode mode;
    bool is_noloop;
    bool has_exception; /* CLIENT CACHING applies to the next command or transaction */
    bool is_target;
    uint64_t redirect; /* 0: none */
    enum redirect_state redirect_state;
    uint64_t wanted_redirect; /* is being looked for; becomes 0 if it is not found */
    struct key_set *keys;     /* or NULL */
    struct list prefixes;
    struct list changed_prefixes;
    size_t changed_bytes;
    struct invalidation_queue own;
    struct invalidation_queue redirected; /* from other connections */
};

struct key_table {
    struct map keys;
    struct map interests;
    struct map streams; /* those that work, each with the keys that it watches */
    struct list oldest_first;
    struct list lost;       /* keys whose stream has failed */
    struct list abandoned;  /* key sets that are freed a little at a time */
    struct timers expiries; /* in wall-clock milliseconds */
    struct pool key_pool;
    struct pool interest_pool;
    struct pool set_pool;
    struct pool stream_pool;
    size_t name_bytes;
    uint64_t last_id; /* of a watch or a key set */
};

struct client_caches {
    struct map clients;
    struct list queued; /* clients with new invalidations */
    struct pool client_pool;
    struct pool prefix_pool;
    struct prefix_table prefixes;
    struct key_table table;
    struct buffer encoded;
};

/* The next client, or NULL. Start with a zeroed cursor. */
static inline struct cache_client *cache_clients_each(const struct front *front, struct map_cursor *cursor) {
    struct map_node *node = front->caches != NULL ? map_each(&front->caches->clients, cursor) : NULL;
    return node != NULL ? CONTAINER_OF(node, struct cache_client, node) : NULL;
}

#endif
