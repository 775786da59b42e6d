/* A Redis server, a Redis Cluster or a Gramme cluster, as one place to send requests to. It follows redirections,
 * reconnects, moves on to another member of Gramme, and retries after temporary errors. topology.h opens one. */
#ifndef GRAMME_CLI_REMOTE_REMOTE_H
#define GRAMME_CLI_REMOTE_REMOTE_H

#include "cli/address.h"
#include "cli/remote/job.h"
#include "cli/remote/pipeline.h"
#include "cli/remote/reply.h"
#include "server/network/client.h"

enum { REMOTE_CONNECT_MS = 5000, REMOTE_REPLY_MS = 30000 };

enum remote_kind { REMOTE_REDIS, REMOTE_REDIS_CLUSTER, REMOTE_GRAMME };

struct remote_node {
    struct remote_node *next;
    struct address address;
    struct client client;
    uint32_t database; /* that the connection has selected */
    uint64_t run_id;   /* a hash; changes when a Redis server restarts */
    bool is_shard;     /* it has a part of the keys, so a scan must ask it; false if any node lists all keys */
};

struct remote {
    struct job *job;
    const struct client_login *login;
    struct aws_client *http;       /* instead of nodes, for a source that takes only cli/dynamodb/requests.h */
    struct read_limit *read_limit; /* may be NULL; for cli/dynamodb/item_reads.h */
    enum remote_kind kind;
    const char *role;            /* of Redis: "source" or "target", as in the names of options */
    struct remote_node *nodes;   /* the first is the one that the user named */
    struct remote_node *current; /* gets the requests that any node can serve */
    struct remote_node **slots;  /* of a Redis Cluster */
    struct buffer members;       /* of Gramme, as INFO lists them; a node that knows none is of another cluster */
    uint64_t deadline_ms;        /* Gramme's settings */
    uint64_t exchange_period_ms;
    bool lists_all_keys;   /* Gramme with `answers-for cluster` */
    bool has_expiry_times; /* PEXPIRETIME exists */
    uint32_t rdb_version;  /* the latest that Redis reads */
    bool omits_listpack_padding;
    uint64_t generation; /* counts restarts and changes of primaries in Redis, which invalidate scans */
    uint64_t writes_in_doubt;
    char problem[1024];   /* why the last attempt failed */
    struct pipeline last; /* of remote_ask() */
};

/* Returns when every request is answered or abandoned. Returns false if the job has failed. */
bool remote_run(struct remote *remote, struct pipeline *pipeline);
/* Runs one command that may be repeated. `node` may be NULL. The reply lasts until the next call; it is a null if there
 * is none. */
const struct resp_reply *remote_ask(struct remote *remote, struct remote_node *node, uint32_t database,
                                    const struct view *words, size_t count);
/* The same, on the node that has the key in `words[1]`. */
const struct resp_reply *remote_ask_key(struct remote *remote, uint32_t database, const struct view *words,
                                        size_t count);
/* Fails the job if the reply to that command is an error. Returns job_ok(). */
bool remote_expect(struct remote *remote, const struct resp_reply *reply, const char *command);

#endif
