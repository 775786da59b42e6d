/* What the HTTP sessions of one shard share: the way to the service, the users, a memory account and metrics. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_TRANSPORT_H
#define GRAMME_DYNAMODB_TRANSPORT_TRANSPORT_H

#include "base/list.h"
#include "base/load/memory_budget.h"
#include "dynamodb/service.h"
#include "dynamodb/transport/authenticator.h"

/* What only the server or the simulator can do. */
struct transport_driver {
    void *self;
    /* The session with this handle has new output, and perhaps input to go on with. */
    void (*wake)(void *self, void *handle);
    /* Whether the value of a Host header names this node. NULL: every value does. */
    bool (*is_own_host)(void *self, struct view host);
    audit_logger *audit;                     /* may be NULL */
    const struct cryptography *cryptography; /* NULL if the node has no `dynamodb-secret` */
    struct secret secret;
    struct view cors_origins; /* of the web pages that may send requests, separated by commas */
};

/* The functions of dynamodb/service.h, or a test's. */
struct transport_service {
    struct service *service;
    struct api_call *(*call)(struct service *service, const struct api_request *request,
                             const struct api_caller *caller);
    void (*abandon)(struct api_call *call);
    void (*hang_up)(struct api_call *call);
};

struct transport_options {
    struct transport_driver driver;
    struct transport_service service;
    struct memory_budget *memory; /* of the node; NULL: no limit */
    uint64_t seed;                /* distinguishes this shard's request ids from all others */
};

struct transport {
    struct transport_options options;
    struct authenticator authenticator;
    struct buffer scratch;
    struct list sessions;
    size_t held_bytes; /* by all sessions */
    struct memory_account account;
    uint64_t replies;
    uint64_t sessions_open;
    uint64_t sessions_opened;
    uint64_t rejections[REJECTION_COUNT];
};

/* The transport must not move afterwards. */
void transport_init(struct transport *transport, const struct transport_options *options);
/* All sessions must have been closed. */
void transport_release(struct transport *transport);
void transport_set_users(struct transport *transport, struct view table);
void transport_list_metrics(const struct transport *transport, const struct figure_list *list);

/* Appends the only reply for a client that may not use its connection. */
void transport_reject_client(struct transport *transport, enum rejection rejection, uint64_t now_s,
                             struct buffer *output);

/* A session held `before` bytes, and now holds `after`. */
void transport_account(struct transport *transport, size_t before, size_t after);
/* A larger body could never be accepted. */
size_t transport_body_bytes_max(const struct transport *transport);
/* Whether a body of which `received` bytes have been counted may take `more`. */
bool transport_has_room(struct transport *transport, size_t received, size_t more);

#endif
