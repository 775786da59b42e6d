/* What the loops of one node share. Laid out before their threads start and read-only from then on, but for the
 * atomics. */
#ifndef GRAMME_SERVER_NODE_H
#define GRAMME_SERVER_NODE_H

#include "base/identity.h"
#include "base/load/memory_budget.h"
#include "server/config/config.h"
#include "server/loop/mail.h"

#include <stdatomic.h>

struct certificates;
struct loop;
struct node_leaf;
struct password_thread;
struct self_check;
struct watch;

/* To the operator of a node whose data is older than other nodes remember (members/gossip/witness.h). */
#define ROLLED_BACK_ADVICE                                                                                             \
    "move the data folder aside and create the file " CONFIG_NEW_NODE_FILE " in a new one, so that the node copies "   \
    "its data from the other replicas; or, to use the older data anyway, set 'accept-older-data yes-i-know' for one "  \
    "start, which can bring deleted keys back"

/* To the operator of a node whose folder was empty, though others remember data of it. */
#define BEGAN_EMPTY_ADVICE                                                                                             \
    "if its disk is not mounted or 'data' names the wrong folder, stop this node, fix that, and start it once with "   \
    "'accept-older-data yes-i-know' to merge the original folder with the newer writes; if the folder was lost or "    \
    "emptied on purpose, no action is needed"

/* A shard stops its node with this signal. A SIGTERM could merge with that of an operator, or count as a second one. */
#define NODE_STOP_SIGNAL SIGRTMIN

/* A node stops in two steps: it takes no more requests and answers those it has; when all its loops have, they end. */
enum node_phase { NODE_RUNNING, NODE_QUIETENING, NODE_ENDING };

/* For the thread that tells others of the node: its configuration is read anew when it joins a cluster. */
struct node_name {
    struct node_id id;
    char address[MEMBER_ADDRESS_SIZE]; /* for clients */
    char http_address[MEMBER_ADDRESS_SIZE];
    bool certificates_name_users;
};

struct node {
    const struct config *config;
    struct node_leaf *leaf;
    uint64_t store_id;                 /* drawn when the data folder was created */
    struct certificates *certificates; /* NULL: this node speaks no TLS */
    struct mail *mail;
    struct password_thread *passwords;
    struct self_check *self_check;
    struct node_name name;
    struct watch *watch;        /* NULL: nobody watches */
    struct loop *_Atomic loops; /* shard_count of them; NULL before they are made and after they are gone */
    uint32_t shard_count;
    struct instant started;
    int64_t started_at;      /* the same in civil time, in seconds */
    int64_t clock_offset_ms; /* added to the civil time: tests let nodes disagree about it */
    uint64_t run;
    uint32_t max_clients; /* as configured, or as many as the limit on descriptors allows */

    _Atomic uint32_t phase;        /* enum node_phase */
    _Atomic uint32_t clients;      /* connections of clients, in all loops */
    _Atomic uint32_t ready_shards; /* said once by each */
    _Atomic bool lets_clients_in;  /* the first loop's word */
    _Atomic uint32_t quiet_loops;  /* in phase QUIETENING: have nothing under way */
    _Atomic uint32_t ended_loops;
    _Atomic bool failed;                   /* a loop saw its store fail */
    bool must_be_new;                      /* EMPTY_FOLDER_START_IF_NEW */
    _Atomic bool is_rolled_back;           /* a loop heard so of the data: the node stops */
    _Atomic uint64_t founding_fingerprint; /* 0 unless the node waits for a cluster (discovery/founding.h) */
    _Atomic bool is_backing_up;
    _Atomic uint32_t backups;   /* that were begun */
    _Atomic uint32_t standing;  /* enum shard_standing, as the first loop's shard has found it */
    _Atomic int64_t cache_room; /* as the first loop last saw it (server/storage/cache_budget.h) */
    struct memory_budget memory_budget;
    _Atomic bool memory_is_short; /* the first loop saw it at its limit */
    _Atomic uint64_t troubles;    /* wire/health/troubles.h, as the first loop knows them */
};

static inline enum node_phase node_phase(const struct node *node) {
    return (enum node_phase)atomic_load_explicit(&node->phase, memory_order_acquire);
}

#endif
