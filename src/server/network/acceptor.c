#include "server/network/acceptor.h"

#include "base/ensure.h"
#include "server/security/certificates.h"
#include "server/network/connection.h"
#include "server/information.h"
#include "server/network/lookup.h"
#include "server/network/operator_socket.h"
#include "tls/tls.h"
#include "wire/message.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BACKLOG = 1024, ACCEPTS_PER_CALLBACK = 64, REFUSALS_PER_TIDY = 2 };

struct listener {
    uv_poll_t poll;
    struct acceptor *acceptor;
    int descriptor;
    enum listens_for listens_for;
    bool is_peer;
    bool paused; /* clients: not welcome yet; or no descriptor was left: tried again later */
};

struct greeting {
    struct list_node node;
    uv_poll_t poll;
    struct acceptor *acceptor;
    struct arrival *arrival;
    struct instant since;
};

struct acceptor {
    struct loop *loop;
    struct listener *listeners[LISTENERS_MOST];
    size_t listener_count;
    struct list early;     /* clients, until they are let in */
    struct list greetings; /* oldest first */
    uint32_t greeting_count;
    uint32_t next_shard;
    uint32_t refusals_left; /* until acceptor_tidy(): see accept_surplus() */
    bool is_welcoming;
    bool is_last_call; /* who comes now stays with the acceptor's own loop */
    struct instant since;
};

/* ---- listening ---- */

static int listen_on(const struct lookup_address *at) {
    int yes = 1;
    int descriptor = socket(at->address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0) {
        return -1;
    }
    (void)setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    if (at->address.ss_family == AF_INET6) {
        (void)setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof(yes));
    }
    if (bind(descriptor, (const struct sockaddr *)&at->address, at->size) != 0 || listen(descriptor, BACKLOG) != 0) {
        int error = errno;
        close(descriptor);
        errno = error;
        return -1;
    }
    return descriptor;
}

/* 0, or what went wrong. */
static int listen_on_all(struct listening *listening, const struct lookup *lookup, uint16_t port,
                         enum listens_for listens_for) {
    struct lookup_address address;
    size_t before = listening->count;
    int error = 0;
    int absent = EADDRNOTAVAIL;
    for (size_t nth = 0; listening->count < LISTENERS_MOST && lookup_address(lookup, nth, port, &address); nth++) {
        int descriptor = listen_on(&address);
        if (descriptor >= 0) {
            listening->sockets[listening->count].descriptor = descriptor;
            listening->sockets[listening->count].listens_for = listens_for;
            listening->count++;
        } else if (errno != EAFNOSUPPORT && errno != EADDRNOTAVAIL) {
            error = errno;
        } else {
            absent = errno; /* that one is not this machine's */
        }
    }
    return error == 0 && listening->count == before ? absent : error;
}

/* Signals are blocked, and the name server may be silent. NULL: found. */
static const char *wait_for_name(const struct lookup *lookup) {
    enum { LOOK_EACH_MS = 50 };
    const char *problem = NULL;
    while (!lookup_wait(lookup, LOOK_EACH_MS, &problem)) {
        if (listening_is_unwanted()) {
            return "the node was stopped while it was resolving the host name";
        }
    }
    return problem;
}

bool listening_is_unwanted(void) {
    sigset_t pending;
    return sigpending(&pending) == 0 && (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

/* A container can start before its name is in DNS, or while DNS still has its previous address, so the node waits for
 * the name. It does not wait for the optional HTTP port. Returns why the name was not found, or NULL. */
static const char *listen_on_host(struct listening *listening, const char *host, uint16_t port,
                                  enum listens_for listens_for, int *ret_error) {
    enum { RETRY_MS = 250 };
    for (;;) {
        struct lookup *lookup = lookup_begin(host, NULL, NULL);
        const char *problem = wait_for_name(lookup);
        *ret_error = problem == NULL ? listen_on_all(listening, lookup, port, listens_for) : 0;
        lookup_end(lookup);
        bool may_come = lookup_is_name(host) && (problem != NULL || *ret_error == EADDRNOTAVAIL);
        if (!may_come || listens_for == LISTENS_FOR_HTTP || listening_is_unwanted()) {
            return problem;
        }
        log_repeated(CONFIG_LOG_WARNING, "waiting-for-name", (struct log_subject){.kind = "name", .name = host},
                     "host=%s why=\"%s\" do=\"if this lasts, correct the name in the configuration or in DNS\"", host,
                     problem != NULL ? problem : "the name has no address of this machine");
        uv_sleep(RETRY_MS);
    }
}

static const struct {
    const char *name;
    const char *advice; /* where another program has the port */
} purposes[] = {
    [LISTENS_FOR_CLIENTS] = {"clients",
                             "another program is using this port, perhaps the 'http-port' of another node on this "
                             "machine; change that port, or the client address in this node's 'member' line"},
    [LISTENS_FOR_CLUSTER_CLIENTS] =
        {"cluster clients", "another program is using the port for Redis Cluster clients, which is 'moved-port-offset' "
                            "above the client port; stop it, or set another offset on all nodes"},
    [LISTENS_FOR_DYNAMODB] = {"dynamodb", "another program is using this port; stop it, or change 'dynamodb-port'"},
    [LISTENS_FOR_PEERS] =
        {"peers",
         "another program is using this port; stop it, or change the peer address in this node's 'member' line"},
    [LISTENS_FOR_HTTP] = {"http", "another program is using this port, perhaps another node on this machine; give this "
                                  "node a different 'http-port'"},
};

bool listening_add(struct listening *listening, const char *address, uint32_t port_offset,
                   enum listens_for listens_for) {
    enum config_log_level failure = listens_for == LISTENS_FOR_HTTP ? CONFIG_LOG_WARNING : CONFIG_LOG_ERROR;
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port;
    if (!config_split_address(address, host, &port)) {
        log_event(failure, "listen-failed", "address=%s why=\"the address is not of the form HOST:PORT\"", address);
        return false;
    }
    port = (uint16_t)(port + port_offset);
    int error;
    const char *problem = listen_on_host(listening, host, port, listens_for, &error);
    if (error == EADDRINUSE) {
        log_event(failure, "listen-failed", "address=%s port=%u for=\"%s\" why=\"%s\" do=\"%s\"", address, port,
                  purposes[listens_for].name, uv_strerror(-error), purposes[listens_for].advice);
        return false;
    }
    problem = error != 0 ? uv_strerror(-error) : problem;
    if (problem != NULL) {
        log_event(failure, "listen-failed", "address=%s port=%u why=\"%s\"", address, port, problem);
        return false;
    }
    log_event(CONFIG_LOG_INFO, "listening", "address=%s port=%u for=\"%s\"", address, port, purposes[listens_for].name);
    return true;
}

void listening_add_operator(struct listening *listening, const char *path) {
    int descriptor = listening->count < LISTENERS_MOST ? operator_socket_listen(path, BACKLOG) : -1;
    if (descriptor < 0) {
        log_event(CONFIG_LOG_WARNING, "listen-failed", "unix_socket=\"%s\" why=\"%s\"", path, uv_strerror(-errno));
        return;
    }
    listening->sockets[listening->count].descriptor = descriptor;
    listening->sockets[listening->count].listens_for = LISTENS_FOR_OPERATOR;
    listening->count++;
    log_event(CONFIG_LOG_INFO, "listening", "unix_socket=\"%s\" for=\"the operator\"", path);
}

bool listening_resume(int descriptor) {
    if (listen(descriptor, BACKLOG) == 0) {
        return true;
    }
    log_event(CONFIG_LOG_ERROR, "listen-failed", "why=\"%s\"", uv_strerror(-errno));
    return false;
}

void listening_close(struct listening *listening) {
    for (size_t index = 0; index < listening->count; index++) {
        close(listening->sockets[index].descriptor);
    }
    listening->count = 0;
}

void address_name(char text[PEER_TEXT_SIZE], const struct sockaddr_storage *end) {
    char host[INET6_ADDRSTRLEN] = "?";
    if (end->ss_family == AF_INET) {
        const struct sockaddr_in *four = (const void *)end;
        (void)inet_ntop(AF_INET, &four->sin_addr, host, sizeof(host));
        (void)snprintf(text, PEER_TEXT_SIZE, "%s:%u", host, ntohs(four->sin_port));
    } else if (end->ss_family == AF_INET6) {
        const struct sockaddr_in6 *six = (const void *)end;
        (void)inet_ntop(AF_INET6, &six->sin6_addr, host, sizeof(host));
        (void)snprintf(text, PEER_TEXT_SIZE, "[%s]:%u", host, ntohs(six->sin6_port));
    } else if (end->ss_family == AF_UNIX) {
        (void)snprintf(text, PEER_TEXT_SIZE, "%s", OPERATOR_ADDRESS);
    }
}

struct arrival *listening_accept(int listener, enum listens_for listens_for) {
    struct sockaddr_storage from = {0};
    socklen_t size = sizeof(from);
    int descriptor = accept4(listener, (struct sockaddr *)&from, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (descriptor < 0) {
        return NULL;
    }
    struct arrival *arrival = arrival_new(descriptor, listens_for == LISTENS_FOR_PEERS);
    arrival->redirects = listens_for == LISTENS_FOR_CLUSTER_CLIENTS;
    arrival->is_dynamodb = listens_for == LISTENS_FOR_DYNAMODB;
    arrival->is_operator = listens_for == LISTENS_FOR_OPERATOR;
    address_name(arrival->address, &from);
    size = sizeof(from);
    if (getsockname(descriptor, (struct sockaddr *)&from, &size) == 0) {
        address_name(arrival->local_address, &from);
    }
    return arrival;
}

/* ---- arrivals ---- */

void acceptor_turn_away(struct node *node, struct arrival *arrival) {
    if (!arrival->is_link) {
        atomic_fetch_sub(&node->clients, 1);
    }
    close(arrival->descriptor);
    arrival_free(arrival);
}

/* Of clients that were never counted. */
void arrivals_turn_away(struct list *arrivals) {
    LIST_DRAIN (struct arrival, arrival, node, arrivals) {
        close(arrival->descriptor);
        arrival_free(arrival);
    }
}

static void acceptor_give(struct acceptor *acceptor, uint32_t shard, struct arrival *arrival) {
    struct loop *loop = &acceptor->loop->node->loops[shard];
    if (loop == acceptor->loop) {
        connection_adopt(loop, arrival);
    } else {
        loop_hand_over(loop, arrival);
    }
}

/* One client too many. Who speaks TLS would take a plain word for a broken port, so some are let in to be told so
 * (server/security/encryption.h); false for those beyond. */
static bool accept_surplus(struct acceptor *acceptor, struct arrival *arrival) {
    struct node *node = acceptor->loop->node;
    front_counters(acceptor->loop->assembly.redis.front)->connections_refused++;
    log_repeated(CONFIG_LOG_WARNING, "client-refused", (struct log_subject){.kind = "client-refused"},
                 "address=%s max_clients=%u", arrival->address, node->max_clients);
    arrival->is_surplus = acceptor->refusals_left > 0 && node->config->tls.clients != CONFIG_DEMAND_NO;
    acceptor->refusals_left -= arrival->is_surplus ? 1 : 0;
    return arrival->is_surplus;
}

static void accept_client(struct acceptor *acceptor, struct arrival *arrival) {
    struct node *node = acceptor->loop->node;
    bool is_surplus = atomic_fetch_add(&node->clients, 1) >= node->max_clients && !arrival->is_operator;
    if (is_surplus && !accept_surplus(acceptor, arrival)) {
        struct buffer refusal = {0};
        arrival_protocol(arrival)->write_refusal(acceptor->loop, REFUSE_TOO_MANY_CLIENTS, &refusal);
        ssize_t sent = send(arrival->descriptor, refusal.data, buffer_size(&refusal), MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)sent;
        buffer_release(&refusal);
        acceptor_turn_away(node, arrival);
        return;
    }
    uint32_t shard = acceptor->is_last_call ? acceptor->loop->index : acceptor->next_shard + 1;
    acceptor->next_shard = shard % node->shard_count;
    acceptor_give(acceptor, acceptor->next_shard, arrival);
}

/* ---- greetings ---- */

static void on_greeting_closed(uv_handle_t *handle) {
    free(handle->data);
}

/* The place is free again; the arrival goes on by itself. */
static struct arrival *greeting_end(struct greeting *greeting) {
    struct arrival *arrival = greeting->arrival;
    greeting->arrival = NULL;
    greeting->acceptor->greeting_count--;
    list_remove(&greeting->node);
    (void)uv_poll_stop(&greeting->poll);
    uv_close((uv_handle_t *)&greeting->poll, on_greeting_closed);
    return arrival;
}

static void greeting_drop(struct greeting *greeting, const char *why) {
    struct acceptor *acceptor = greeting->acceptor;
    log_repeated(CONFIG_LOG_WARNING, "greeting-refused", (struct log_subject){.kind = "greeting", .name = why},
                 "address=%s why=\"%s\"", greeting->arrival->address, why);
    acceptor_turn_away(acceptor->loop->node, greeting_end(greeting));
}

/* NULL, or why it is refused. */
static const char *way_refusal(const struct node *node, bool speaks_tls) {
    enum config_peers peers = node->config->tls.peers;
    if (speaks_tls && peers == CONFIG_PEERS_PLAIN) {
        return "the peer uses TLS, but this node has 'tls-peers no'";
    }
    return !speaks_tls && peers == CONFIG_PEERS_REQUIRE
               ? "the peer does not use TLS, but this node has 'tls-peers require'"
               : NULL;
}

static enum hello_status tls_target(const struct node *node, struct view bytes, uint32_t *ret_shard) {
    static const enum hello_status statuses[] = {
        [TLS_GREETING_READY] = HELLO_READY, [TLS_GREETING_MORE] = HELLO_MORE, [TLS_GREETING_CORRUPT] = HELLO_CORRUPT};
    struct tls_credentials *credentials = certificates_now(node->certificates);
    enum tls_greeting greeting = tls_greeting_shard(credentials, bytes, ret_shard);
    tls_credentials_release(credentials);
    return statuses[greeting];
}

static void greeting_look(struct greeting *greeting) {
    struct acceptor *acceptor = greeting->acceptor;
    struct node *node = acceptor->loop->node;
    struct view bytes = buffer_view(&greeting->arrival->first_bytes);
    bool speaks_tls = bytes.data[0] == TLS_FIRST_BYTE;
    const char *refusal = way_refusal(node, speaks_tls);
    uint32_t shard = 0;
    if (refusal != NULL) {
        greeting_drop(greeting, refusal);
        return;
    }
    switch (speaks_tls ? tls_target(node, bytes, &shard) : hello_target(bytes, &shard)) {
    case HELLO_READY:
        acceptor_give(acceptor, shard % node->shard_count, greeting_end(greeting));
        break;
    case HELLO_MORE:
        if (bytes.size == (speaks_tls ? TLS_GREETING_BYTES_MOST : GREETING_BYTES_MOST)) {
            greeting_drop(greeting, "the connection did not start with a handshake");
        }
        break;
    case HELLO_CORRUPT:
        greeting_drop(greeting, "not a Gramme handshake; this port is for other nodes, not for clients");
        break;
    }
}

static void on_greeting(uv_poll_t *poll, int status, int events) {
    struct greeting *greeting = poll->data;
    struct buffer *bytes = &greeting->arrival->first_bytes;
    (void)events;
    bool speaks_tls = buffer_size(bytes) > 0 && buffer_view(bytes).data[0] == TLS_FIRST_BYTE;
    size_t room = (speaks_tls ? TLS_GREETING_BYTES_MOST : GREETING_BYTES_MOST) - buffer_size(bytes);
    ssize_t count = status < 0 ? 0 : recv(greeting->arrival->descriptor, buffer_reserve(bytes, room), room, 0);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (count <= 0) {
        /* A port that is looked at and left again is nothing to write home about. */
        acceptor_turn_away(greeting->acceptor->loop->node, greeting_end(greeting));
        return;
    }
    buffer_commit(bytes, (size_t)count);
    greeting_look(greeting);
}

static void accept_peer(struct acceptor *acceptor, struct arrival *arrival) {
    if (acceptor->greeting_count == GREETINGS_MOST) {
        greeting_drop(CONTAINER_OF(list_first(&acceptor->greetings), struct greeting, node),
                      "too many connections are waiting to complete their handshake");
    }
    struct greeting *greeting = calloc(1, sizeof(*greeting));
    ENSURE(greeting != NULL);
    greeting->acceptor = acceptor;
    greeting->arrival = arrival;
    greeting->since = loop_now(acceptor->loop);
    greeting->poll.data = greeting;
    if (uv_poll_init(&acceptor->loop->uv, &greeting->poll, arrival->descriptor) != 0) {
        free(greeting);
        acceptor_turn_away(acceptor->loop->node, arrival);
        return;
    }
    list_push_back(&acceptor->greetings, &greeting->node);
    acceptor->greeting_count++;
    if (uv_poll_start(&greeting->poll, UV_READABLE, on_greeting) != 0) {
        greeting_drop(greeting, "cannot poll the socket");
    }
}

/* ---- accepting ---- */

static void listener_pause(struct listener *listener, int error) {
    listener->paused = true;
    (void)uv_poll_stop(&listener->poll);
    log_repeated(CONFIG_LOG_ERROR, "accept-failed", (struct log_subject){.kind = "accept"}, "why=\"%s\"",
                 uv_strerror(-error));
}

static void on_listener(uv_poll_t *poll, int status, int events) {
    struct listener *listener = poll->data;
    (void)status;
    (void)events;
    if (!listener->is_peer && !shard_lets_clients_in(listener->acceptor->loop->shard)) {
        listener->paused = true; /* it has just learned that there are users */
        (void)uv_poll_stop(poll);
        return;
    }
    for (int index = 0; index < ACCEPTS_PER_CALLBACK; index++) {
        struct arrival *arrival = listening_accept(listener->descriptor, listener->listens_for);
        if (arrival == NULL) {
            if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS) {
                listener_pause(listener, errno);
            }
            return; /* none left, or one that broke before it was accepted: poll will tell of others */
        }
        if (listener->is_peer) {
            accept_peer(listener->acceptor, arrival);
        } else {
            accept_client(listener->acceptor, arrival);
        }
    }
}

static void listeners_resume(struct acceptor *acceptor) {
    bool lets_in = acceptor->is_welcoming && shard_lets_clients_in(acceptor->loop->shard);
    atomic_store_explicit(&acceptor->loop->node->lets_clients_in, lets_in, memory_order_release);
    for (size_t index = 0; index < acceptor->listener_count; index++) {
        struct listener *listener = acceptor->listeners[index];
        bool is_wanted = listener->is_peer || lets_in;
        if (listener->paused && is_wanted && uv_poll_start(&listener->poll, UV_READABLE, on_listener) == 0) {
            listener->paused = false;
        }
    }
}

void acceptor_tidy(struct acceptor *acceptor, struct instant now) {
    struct list_node *node;
    acceptor->refusals_left = REFUSALS_PER_TIDY;
    while ((node = list_first(&acceptor->greetings)) != NULL) {
        struct greeting *greeting = CONTAINER_OF(node, struct greeting, node);
        if (now.ns - greeting->since.ns <= GREETING_LIMIT_MS * NS_PER_MS) {
            break;
        }
        greeting_drop(greeting, "the handshake timed out");
    }
    if (now.ns - acceptor->since.ns > WELCOME_AFTER_MS * NS_PER_MS) {
        acceptor_welcome(acceptor);
    }
    listeners_resume(acceptor);
}

void acceptor_welcome(struct acceptor *acceptor) {
    struct list_node *node;
    if (acceptor->is_welcoming || !shard_lets_clients_in(acceptor->loop->shard)) {
        return;
    }
    acceptor->is_welcoming = true;
    information_publish(acceptor->loop); /* so that the readiness probe does not answer from older figures */
    while ((node = list_take_first(&acceptor->early)) != NULL) {
        accept_client(acceptor, CONTAINER_OF(node, struct arrival, node));
    }
    listeners_resume(acceptor);
}

/* ---- life ---- */

struct acceptor *acceptor_new(struct loop *loop, struct listening *listening, struct list *early) {
    struct acceptor *acceptor = calloc(1, sizeof(*acceptor));
    ENSURE(acceptor != NULL);
    acceptor->loop = loop;
    list_init(&acceptor->greetings);
    list_init(&acceptor->early);
    list_append(&acceptor->early, early);
    for (size_t index = 0; index < listening->count; index++) {
        struct listener *listener = calloc(1, sizeof(*listener));
        ENSURE(listener != NULL);
        listener->acceptor = acceptor;
        listener->descriptor = listening->sockets[index].descriptor;
        listener->listens_for = listening->sockets[index].listens_for;
        listener->is_peer = listener->listens_for == LISTENS_FOR_PEERS;
        listener->poll.data = listener;
        listener->paused = true;
        int status = uv_poll_init(&loop->uv, &listener->poll, listener->descriptor);
        ENSURE(status == 0);
        acceptor->listeners[acceptor->listener_count++] = listener;
    }
    listening->count = 0;
    acceptor->refusals_left = REFUSALS_PER_TIDY;
    acceptor->since.ns = uv_hrtime(); /* the node may have begun long ago, and read its data since */
    listeners_resume(acceptor);
    return acceptor;
}

static void on_listener_closed(uv_handle_t *handle) {
    free(handle->data);
}

void acceptor_take_waiting(struct acceptor *acceptor) {
    acceptor->is_last_call = true;
    for (size_t index = 0; acceptor->is_welcoming && index < acceptor->listener_count; index++) {
        struct listener *listener = acceptor->listeners[index];
        for (int calls = 0; !listener->is_peer && calls < BACKLOG / ACCEPTS_PER_CALLBACK; calls++) {
            on_listener(&listener->poll, 0, UV_READABLE);
        }
    }
}

void acceptor_free(struct acceptor *acceptor) {
    struct list_node *node;
    while ((node = list_first(&acceptor->greetings)) != NULL) {
        acceptor_turn_away(acceptor->loop->node, greeting_end(CONTAINER_OF(node, struct greeting, node)));
    }
    for (size_t index = 0; index < acceptor->listener_count; index++) {
        struct listener *listener = acceptor->listeners[index];
        (void)uv_poll_stop(&listener->poll);
        close(listener->descriptor);
        uv_close((uv_handle_t *)&listener->poll, on_listener_closed);
    }
    arrivals_turn_away(&acceptor->early);
    free(acceptor);
}
