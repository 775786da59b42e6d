/* Announces a new entry node (core_entry_node()) as Redis Sentinel announces a new master, and the failure and return
 * of the region's other nodes as those of replicas.
 *
 * Every master name stands for the entry node. Most clients ignore an announcement that has another name than theirs,
 * so a thread announces the configured names, and those that clients have lately asked any node of the region for. */
#ifndef GRAMME_FRONT_SENTINEL_H
#define GRAMME_FRONT_SENTINEL_H

#include "base/buffer.h"
#include "core/api.h"
#include "ring/ring.h"

struct front;

enum sentinel_role { SENTINEL_UNLISTED, SENTINEL_MASTER, SENTINEL_REPLICA, SENTINEL_REPLICA_DOWN };

/* What this thread last announced about a node. */
struct announced_node {
    enum sentinel_role role;
    char address[MEMBER_ADDRESS_SIZE];
    struct instant announce_at; /* 0: nothing has changed since */
};

struct sentinel {
    struct buffer asked_names;  /* each with a comma after it, the latest last */
    struct buffer asking_hosts; /* a u64 hash of each, the latest first (sentinel_clients.h) */
    struct announced_node master;
    struct buffer members; /* a struct announced_node for each member */
};

enum sentinel_role sentinel_role_of(const struct shard *core, struct member_index member);
/* Whether names are configured, or a client has asked a node of the region for a master or its replicas. */
bool sentinel_is_in_use(const struct front *front);
bool sentinel_has_configured_names(const struct front *front);
/* The setting `sentinel-names`, or its default. */
struct view sentinel_configured_names(const struct front *front);
/* Takes the next name off a list with commas. Returns false after the last. */
bool sentinel_next_name(struct view *names, struct view *ret_name);
/* Whether the name is short enough to keep, and fits into a list and an announcement. */
bool sentinel_name_is_plain(struct view name);
void sentinel_remember_name(struct front *front, struct view name);
/* Whether Sentinel reports changes of its servers on this channel. Clients follow those reports, so a message that was
 * published there must reach nobody, just as a PUBLISH at Redis never reaches the subscribers of its Sentinels. */
bool sentinel_owns_channel(struct view channel);
void sentinel_tick(struct front *front, struct instant now);

#endif
