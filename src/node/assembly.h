/* One shard of a node, assembled: a core (core/shard.h) and its front ends. The server and the simulator create shards
 * here, and bring a client's events here. They bring all other events to the core directly.
 *
 * Each function that takes a `struct moment` is one step of the shard. */
#ifndef GRAMME_NODE_ASSEMBLY_H
#define GRAMME_NODE_ASSEMBLY_H

#include "core/shard.h"
#include "dynamodb/transport/transport.h"
#include "front/binding/binding.h"
#include "node/gateway.h"
#include "node/outage.h"
#include "node/table_metrics.h"

struct http_session;

struct assembly {
    struct shard *core;
    struct binding redis;
    struct service *dynamodb;
    struct transport transport; /* of the DynamoDB API; the driver opens its sessions */
    struct gateway gateway;
    struct table_metrics table_metrics;
    struct outage_watch outage;
};

struct dynamodb_options {
    bool serves; /* the node has a DynamoDB port */
    struct transport_driver driver;
    bool has_encrypted_disks; /* as the operator has declared */
    bool new_tables_grow;
    bool limits_stored_bytes; /* of a transaction */
};

/* The front's options need nothing that the core's have too. The assembly must not move afterwards. */
void assembly_init(struct assembly *assembly, const struct shard_options *core, struct front_options redis,
                   const struct front_driver *driver, const struct dynamodb_options *dynamodb, struct moment moment);
void assembly_release(struct assembly *assembly);

/* ---- Redis clients; front/front.h describes the functions that these call ---- */

struct session *assembly_open(struct assembly *assembly, void *handle, const struct client_ends *ends,
                              struct moment moment);
bool assembly_enter(struct assembly *assembly, struct session *session, struct view user, struct moment moment);
/* The client has proved by a certificate that it is that node. If that is a member, it gets an operator's rights,
 * because whoever holds a member's key could send the other members anything. */
void assembly_enter_as_node(struct assembly *assembly, struct session *session, struct node_id node);
void assembly_input(struct assembly *assembly, struct session *session, struct view bytes, struct moment moment);
void assembly_resume(struct assembly *assembly, struct session *session, struct moment moment);
void assembly_close(struct assembly *assembly, struct session *session, struct moment moment);
/* The result of a `backup` or an `ask_password` of the front's driver. */
void assembly_complete(struct assembly *assembly, uint64_t token, const struct result *result, struct moment moment);

/* ---- DynamoDB clients; dynamodb/transport/session.h describes the functions that these call ---- */

void assembly_http_input(struct assembly *assembly, struct http_session *session, struct view bytes,
                         struct moment moment);
void assembly_http_resume(struct assembly *assembly, struct http_session *session, struct moment moment);
void assembly_http_close(struct assembly *assembly, struct http_session *session, struct moment moment);

/* Appends a sized report for front/usage/ranking.h. */
void assembly_write_usage(struct assembly *assembly, struct buffer *reports);
/* Appends the sized reports of buckets and of replicas (dynamodb/service.h), the usage, and what core/snapshot.h reads.
 */
void assembly_write_snapshot(struct assembly *assembly, struct buffer *text);

#endif
