/* The writers and subscribers of sim/features/events.c, all in the first region. They record what happens for
 * sim/checkers/event_check.h. */
#ifndef GRAMME_SIM_CLIENTS_EVENT_CLIENTS_H
#define GRAMME_SIM_CLIENTS_EVENT_CLIENTS_H

#include "sim/world/cluster.h"
#include "sim/checkers/event_check.h"

enum { EVENT_CLIENTS = EVENT_SUBSCRIBERS + 24, EVENT_KEYS_MAX = 16384, EVENT_TTL_MS_MAX = 2500 };

/* The first ones subscribe, and the others write. */
struct event_client {
    struct event_clients *all;
    struct sim_session session;
    struct world_event next;
    struct buffer input;
    struct event_key *key; /* NULL: it begins a new one */
    uint32_t replies_left;
    uint64_t subscribed_ms; /* UINT64_MAX while it is not */
};

struct event_clients {
    struct cluster *cluster;
    struct rng rng;
    struct event_client clients[EVENT_CLIENTS];
    enum event_demand demand; /* for new keys */
    bool are_writing;
    bool shares_cluster; /* with clients whose keys are not numbers */
    bool has_strange_message;
    uint64_t started_ns[SIM_NODES_MOST]; /* of each node's process; 0: it is down */
    uint64_t process_ended_ms;           /* the last time that one of those changed */
    uint64_t results[WRITE_NOT_APPLIED + 1];
    uint32_t key_count;
    struct event_key keys[EVENT_KEYS_MAX];
};

/* `all` must be zeroed. The subscribers connect to the first nodes that are up. */
void event_clients_start(struct event_clients *all, struct cluster *cluster, struct rng rng);
void event_clients_stop(struct event_clients *all);
uint64_t event_clients_now_ms(const struct event_clients *all);

#endif
