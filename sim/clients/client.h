/* The simulator's clients: each speaks RESP to a node through the shipped sessions, one operation after the other, with
 * thinking in between; after a lost connection or a time-out it goes to another node. */
#ifndef GRAMME_SIM_CLIENTS_CLIENT_H
#define GRAMME_SIM_CLIENTS_CLIENT_H

#include "sim/clients/bank.h"
#include "sim/clients/groups.h"
#include "sim/world/cluster.h"
#include "sim/checkers/history.h"
#include "sim/checkers/transfer_watch.h"
#include "sim/clients/scenarios.h"
#include "wire/resp/resp_reader.h"

enum {
    CLIENT_SHOWN_MOST = 64,
    CLIENT_TIMEOUT_MS = 3000,
    TRANSACTING_CLIENTS = 4,
    SCENARIO_CLIENTS = 4,
    BANK_CLIENTS = 4
};

/* Each role has keys of its own. */
enum client_role {
    CLIENT_USUAL,
    CLIENT_TRANSACTING,
    CLIENT_OF_SCENARIOS,
    CLIENT_OF_BANK,
    CLIENT_OF_GROUPS,
    CLIENT_ROLES
};

/* What a client knows of a key: the context it was last given, and the ids it was shown with it. */
struct client_context {
    struct blob token;
    uint32_t ids[CLIENT_SHOWN_MOST];
    uint32_t count;
    struct instant asked; /* when the reading of them began */
};

struct client {
    struct workload *workload;
    uint32_t index;
    struct rng rng;
    struct sim_session session;
    struct buffer input;
    struct resp_reader reader;
    struct world_event next;    /* the next operation */
    struct world_event timeout; /* of the one under way */
    uint32_t region;            /* of the nodes that it connects to */
    struct instant sent;        /* its last command */
    struct instant progressed;  /* when that command was sent, or last seen to advance */
    struct transfer_watch transfers;
    size_t first_operation; /* of its connection */
    bool is_busy;
    size_t operation;
    uint8_t database;       /* of the session */
    bool is_selecting;      /* the next reply is to SELECT */
    uint32_t ahead;         /* replies before the one that counts, to commands of the same operation */
    bool ahead_failed;      /* one of them was an error */
    uint32_t mget_position; /* if the operation was sent as an MGET, its key's position from 1; otherwise 0 */
    enum client_role role;
    struct scenario_client scenario;
    struct group_client consumer;
    struct blob moved_item; /* the last item that it moved, and has not removed yet */
    uint32_t moved_to;
    bool is_watching;                /* between the two halves of COUNT_UP */
    bool must_move;                  /* its session watches a key for nothing */
    uint32_t lock;                   /* the key that it may have locked, and one more; 0: none */
    struct client_context *contexts; /* per key */
    bool is_listing;                 /* between two parts of a scan */
    uint64_t cursor;                 /* where the next one begins */
    bool *listed;                    /* per key: the scan has told of it */
    bool stopped;
};

struct workload {
    struct world *world;
    struct cluster *cluster;
    struct history *history;
    struct client *clients;
    uint32_t client_count;
    uint32_t usual_key_count;    /* the keys of the clients that transact come next, ... */
    uint32_t first_scenario_key; /* ... and then those of the scenarios */
    uint32_t scenario_keys_end;
    struct bank *bank;
    struct groups *groups;
    bool has_all_commands;     /* see struct run_plan */
    uint64_t fastest_clock_ms; /* the greatest that any node's clock has shown */
    uint64_t think_ns;         /* mean, of one client */
    uint32_t large_per_million;
    uint32_t flush_per_million;
    uint32_t keyspace_per_million;
    uint32_t wait_per_million;
    bool is_quiet; /* all has healed: half of the hashes are only read any more, and stay as the faults left them */
    /* A write of a value was acknowledged. */
    void (*acknowledged)(void *self, const struct key_record *key, uint32_t value_id);
    /* FLUSHALL was answered OK. */
    void (*flushed)(void *self, const struct op_record *flush);
    /* A value was gone, by an answered FLUSHALL, before that time. */
    bool (*is_flushed)(void *self, const struct key_record *key, uint32_t value_id, struct instant time);
    /* A field was read, with strict quorums, as that id (of a set 1; 0: not there). See element_account_judge_field().
     */
    const char *(*problem_of_field)(void *self, const struct op_record *read, uint32_t field, uint32_t id);
    void *self;
    /* Optional: a command is about to be sent; its reply has been taken. */
    void (*on_sending)(void *observer, struct client *client);
    void (*on_answered)(void *observer, struct client *client, const struct resp_reply *reply);
    void *observer;
    char violation[512];
};

/* Only the usual clients draw from `rng`, so that the others leave its later draws as they are. */
void workload_init(struct workload *workload, struct world *world, struct cluster *cluster, struct history *history,
                   const uint32_t clients[CLIENT_ROLES], uint64_t think_ns, struct rng *rng);
void workload_release(struct workload *workload);
/* Lets operations under way end, begins no more. */
void workload_stop(struct workload *workload);
/* Closes the connections of stopped clients that have left a WATCH open, which may delay purging by a minute. */
void workload_end_watches(struct workload *workload);
bool workload_is_idle(const struct workload *workload);

/* After the workload has stopped, client 0 sends an operation to the node, and simulated time passes until it has
 * succeeded or was tried `tries` times. OP_READ reads with R=N. Returns the index of the last try in the history. */
size_t workload_insist(struct workload *workload, uint32_t node, uint32_t key, enum operation_name name,
                       uint32_t tries);

#endif
