#include "server/network/dial.h"

#include "server/network/connection.h"
#include "server/network/lookup.h"
#include "base/heap.h"

#include <stdio.h>

enum dial_state { DIAL_WANTED, DIAL_RESOLVING, DIAL_CONNECTING };

struct dial {
    struct list_node node; /* of the loop, while the shard wants it */
    struct loop *loop;
    struct link *link;
    char peer[MEMBER_ADDRESS_SIZE];
    enum dial_state state;
    struct instant since;
    struct lookup *lookup;
    uint16_t port;
    size_t next_address;
    struct connection *connection; /* CONNECTING */
};

void dial_want(struct loop *loop, struct link *link, const char *address) {
    struct dial *dial = heap_take_zeroed(sizeof(*dial));
    dial->loop = loop;
    dial->link = link;
    (void)snprintf(dial->peer, sizeof(dial->peer), "%s", config_route_to(loop->node->config, address));
    list_push_back(&loop->dials, &dial->node);
    loop->has_work = true;
}

/* The shard wants it no longer, or was answered. */
static void dial_end(struct dial *dial) {
    list_remove(&dial->node);
    dial->link = NULL;
    if (dial->connection != NULL) {
        struct connection *connection = dial->connection;
        dial->connection = NULL;
        connection->dial = NULL;
        connection_close(connection);
    }
    lookup_end(dial->lookup);
    heap_give(dial);
}

static void dial_fail(struct dial *dial, int status) {
    struct loop *loop = dial->loop;
    struct link *link = dial->link;
    log_repeated(CONFIG_LOG_DEBUG, "dial-failed",
                 (struct log_subject){.kind = "dial", .name = dial->peer, .variant = uv_strerror(status)},
                 "address=%s why=\"%s\"", dial->peer, uv_strerror(status));
    dial_end(dial);
    shard_link_closed(loop->shard, link, loop_step(loop));
}

static int dial_connect(struct dial *dial, const struct sockaddr *address);

static void dial_try_next(struct dial *dial, int status) {
    struct lookup_address found;
    while (lookup_address(dial->lookup, dial->next_address, dial->port, &found)) {
        dial->next_address++;
        status = dial_connect(dial, (const struct sockaddr *)&found.address);
        if (status == 0) {
            return;
        }
    }
    dial_fail(dial, status);
}

static void on_connected(uv_connect_t *request, int status) {
    struct connection *connection = request->data;
    struct dial *dial = connection->dial;
    if (dial == NULL) {
        return; /* closed by us in the meantime */
    }
    connection->dial = NULL;
    dial->connection = NULL;
    if (status < 0) {
        connection_close(connection);
        dial_try_next(dial, status);
        return;
    }
    struct link *link = dial->link;
    dial_end(dial);
    connection_established(connection, link);
}

static int dial_connect(struct dial *dial, const struct sockaddr *address) {
    struct connection *connection = connection_new(dial->loop);
    int status = uv_tcp_connect(&connection->connect, &connection->socket, address, on_connected);
    if (status != 0) {
        connection_close(connection);
        return status;
    }
    dial->state = DIAL_CONNECTING;
    dial->connection = connection;
    connection->dial = dial;
    return 0;
}

/* On another thread. */
static void on_resolved(void *self) {
    loop_wake(self);
}

static void dial_start(struct dial *dial) {
    char host[MEMBER_ADDRESS_SIZE];
    dial->since = loop_now(dial->loop);
    if (!config_split_address(dial->peer, host, &dial->port)) {
        dial_fail(dial, UV_EINVAL);
        return;
    }
    dial->state = DIAL_RESOLVING;
    dial->lookup = lookup_begin(host, on_resolved, dial->loop);
}

static struct dial *dial_of(const struct list_node *node) {
    return CONTAINER_OF(node, struct dial, node);
}

void dial_cancel(struct loop *loop, struct link *link) {
    for (struct list_node *node = list_first(&loop->dials); node != NULL; node = list_next(&loop->dials, node)) {
        if (dial_of(node)->link == link) {
            dial_end(dial_of(node));
            return;
        }
    }
}

/* One that `fits`, or NULL. Each is looked for anew, since the shard may take others back while one is dealt with. */
static struct dial *dial_find(struct loop *loop, bool (*fits)(const struct dial *dial)) {
    for (struct list_node *node = list_first(&loop->dials); node != NULL; node = list_next(&loop->dials, node)) {
        if (fits(dial_of(node))) {
            return dial_of(node);
        }
    }
    return NULL;
}

static bool is_wanted(const struct dial *dial) {
    return dial->state == DIAL_WANTED;
}

static bool is_resolved(const struct dial *dial) {
    const char *problem;
    return dial->state == DIAL_RESOLVING && lookup_is_done(dial->lookup, &problem);
}

static bool is_overdue(const struct dial *dial) {
    return dial->state != DIAL_WANTED && loop_now(dial->loop).ns - dial->since.ns > DIAL_LIMIT_MS * NS_PER_MS;
}

void dials_start(struct loop *loop) {
    struct dial *dial;
    while ((dial = dial_find(loop, is_wanted)) != NULL) {
        dial_start(dial);
    }
    while ((dial = dial_find(loop, is_resolved)) != NULL) {
        dial_try_next(dial, UV_EAI_NONAME);
    }
}

void dials_expire(struct loop *loop) {
    struct dial *dial;
    while ((dial = dial_find(loop, is_overdue)) != NULL) {
        dial_fail(dial, UV_ETIMEDOUT);
    }
}

void dials_cancel_all(struct loop *loop) {
    struct list_node *node;
    while ((node = list_first(&loop->dials)) != NULL) {
        dial_end(dial_of(node));
    }
}
