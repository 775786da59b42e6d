#include "server/network/connection.h"

#include "base/ensure.h"
#include "server/security/encryption.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    /* What is left when a socket takes no more is copied piece by piece, so that the core's limits see the rest. */
    PIECE_BYTES = 256 * 1024,
    KEEPALIVE_S = 60,
    ENDING_LIMIT_MS = 10000,  /* without the client taking any of the output */
    PARTING_LIMIT_MS = 30000, /* for the rest of a value of hundreds of megabytes; 1 to 2 s when nothing comes */
    DRAIN_READ_MS = 250,
    PARTING_WHILE_STOPPING_MS = 100,
};

static struct buffer *connection_output(const struct connection *connection) {
    return connection->session != NULL ? connection->protocol->output(connection->session)
                                       : link_output(connection->link);
}

/* ---- beginning ---- */

struct connection *connection_new(struct loop *loop) {
    struct connection *connection = pool_take(&loop->connection_pool);
    int status = uv_tcp_init(&loop->uv, &connection->socket);
    ENSURE(status == 0);
    connection->loop = loop;
    connection->began = loop_now(loop);
    connection->socket.data = connection;
    connection->connect.data = connection;
    connection->write.data = connection;
    list_push_back(&loop->connections, &connection->all);
    return connection;
}

static void connection_configure(struct connection *connection) {
    /* Neither is worth losing a connection for. */
    (void)uv_tcp_nodelay(&connection->socket, 1);
    (void)uv_tcp_keepalive(&connection->socket, 1, KEEPALIVE_S);
}

static void give_read_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *ret_buffer) {
    (void)suggested;
    const struct connection *connection = handle->data;
    const struct memory_budget *budget = &connection->loop->node->memory_budget;
    const bool reads_little = connection->session != NULL && memory_budget_has_many_senders(budget);
    *ret_buffer =
        uv_buf_init((char *)connection->loop->read_buffer, reads_little ? MEMORY_TINY_BYTES : READ_BUFFER_BYTES);
}

static void session_end(struct connection *connection) {
    if (!connection->ending) {
        connection->ending = true;
        connection->ending_since = loop_now(connection->loop);
        connection->loop->has_work = true;
        connection_mark_dirty(connection);
    }
}

/* The socket has failed. Returns false if that ends the connection, as it does for a link. */
static bool connection_break(struct connection *connection) {
    if (connection->session == NULL) {
        connection_lose(connection);
        return false;
    }
    connection->is_broken = true;
    connection->protocol->notify(connection, CLIENT_SOCKET_FAILED);
    connection->loop->has_work = true;
    connection_mark_dirty(connection);
    return true;
}

static void session_take(struct connection *connection, struct view bytes) {
    connection->protocol->input(connection, bytes);
    if (client_is(connection, CLIENT_WANTS_CLOSE)) {
        connection_mark_dirty(connection);
    }
    if (!client_is(connection, CLIENT_WANTS_INPUT)) {
        connection_stop_reading(connection);
        /* What there was to answer may be answered already: then nobody else would look whether to go on. */
        connection_mark_dirty(connection);
    }
}

void connection_end_input(struct connection *connection) {
    if (connection->session == NULL) {
        connection_lose(connection);
        return;
    }
    if (!connection->hears_nothing) {
        connection->hears_nothing = true;
        connection_stop_reading(connection);
        if (!connection->draining) {
            shard_begin_step(connection->loop->shard, loop_step(connection->loop));
            connection->protocol->notify(connection, CLIENT_INPUT_ENDED);
        }
    }
    session_end(connection);
}

void connection_refuse(struct connection *connection, enum client_refusal refusal) {
    connection->speech = SPEECH_IGNORED;
    connection->protocol->write_refusal(connection->loop, refusal, connection_output(connection));
    session_end(connection);
}

void connection_take(struct connection *connection, struct view bytes) {
    if (connection->session != NULL) {
        session_take(connection, bytes);
    } else if (connection->link != NULL) {
        shard_link_input(connection->loop->shard, connection->link, bytes, loop_step(connection->loop));
    }
}

/* libuv reads 2 MiB from a socket in one turn. A replica that lags can need seconds to merge that much, and would send
 * no heartbeat meanwhile. So each link reads for a limited time in a turn. Clients are limited by the run queue. */
static void pause_if_costly(struct connection *connection, uint64_t began_ns) {
    if (connection->reads_since_ns < loop_now(connection->loop).ns) {
        connection->reads_since_ns = began_ns;
    }
    if (connection->link != NULL && connection->reading && !connection->closing &&
        uv_hrtime() - connection->reads_since_ns > TURN_PART_NS) {
        connection->loop->turn_meter.has_unread_input = true;
        connection->loop->turn_meter.has_backlog |= shard_link_has_requests(connection->link);
        connection->is_paused = true;
        connection_stop_reading(connection);
        connection_mark_dirty(connection);
        connection->loop->has_work = true;
    }
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer) {
    struct connection *connection = stream->data;
    if (connection->closing || count == 0) {
        return;
    }
    if (count < 0) {
        encryption_lose(connection);
        if (count == UV_EOF || connection_break(connection)) {
            connection_end_input(connection);
        }
        return;
    }
    connection->used = true;
    struct view bytes = view_of(buffer->base, (size_t)count);
    const bool may_have_more = count == READ_BUFFER_BYTES;
    const uint64_t began_ns = may_have_more ? uv_hrtime() : 0;
    if (connection->speech != SPEECH_PLAIN) {
        encryption_take(connection, bytes);
    } else {
        connection_take(connection, bytes);
    }
    if (may_have_more) {
        pause_if_costly(connection, began_ns);
    }
}

void connection_stop_reading(struct connection *connection) {
    connection->reading = false;
    (void)uv_read_stop((uv_stream_t *)&connection->socket);
}

void connection_start_reading(struct connection *connection) {
    if (connection->reading || connection->closing || connection->hears_nothing) {
        return;
    }
    connection->reading = true;
    if (uv_read_start((uv_stream_t *)&connection->socket, give_read_buffer, on_read) != 0) {
        connection_lose(connection);
    }
}

void connection_established(struct connection *connection, struct link *link) {
    connection_configure(connection);
    connection->link = link;
    encryption_begin_dialed(connection);
    shard_link_connected(connection->loop->shard, link, connection, loop_step(connection->loop));
    if (connection->link != NULL) {
        connection_start_reading(connection);
    }
}

static void connection_drain(struct connection *connection) {
    connection->draining = true;
    connection->draining_since = loop_now(connection->loop);
    connection->protocol->notify(connection, CLIENT_DRAINING);
    connection_mark_dirty(connection);
}

static void session_begin(struct connection *connection, const struct arrival *arrival) {
    connection->protocol = arrival_protocol(arrival);
    connection->is_surplus = arrival->is_surplus;
    connection->protocol->open(connection, arrival);
    if (!arrival->is_operator && !arrival->is_by_http) {
        encryption_expect(connection);
    }
}

void connection_adopt(struct loop *loop, struct arrival *arrival) {
    struct connection *connection = connection_new(loop);
    connection->is_client = !arrival->is_link;
    if (uv_tcp_open(&connection->socket, arrival->descriptor) != 0) {
        close(arrival->descriptor);
        connection_close(connection);
    } else if (arrival->is_link) {
        connection_configure(connection);
        connection->link = shard_link_accept(loop->shard, connection, loop_step(loop));
        encryption_begin_peer(connection, buffer_view(&arrival->first_bytes));
        connection_start_reading(connection);
    } else {
        connection_configure(connection);
        session_begin(connection, arrival);
        connection_start_reading(connection);
        if (loop->phase != NODE_RUNNING) {
            connection_drain(connection);
        }
    }
    arrival_free(arrival);
}

/* ---- end ---- */

static void on_closed(uv_handle_t *handle) {
    struct connection *connection = handle->data;
    struct loop *loop = connection->loop;
    if (connection->is_client) {
        atomic_fetch_sub(&loop->node->clients, 1);
    }
    list_remove(&connection->all);
    buffer_release(&connection->under_way);
    pool_give(&loop->connection_pool, connection);
}

static void connection_unmark_dirty(struct connection *connection) {
    list_remove_if_linked(&connection->dirty);
}

void connection_close(struct connection *connection) {
    if (connection->closing) {
        return;
    }
    encryption_end(connection);
    connection->closing = true;
    connection->session = NULL;
    connection->link = NULL;
    connection->parting = false;
    connection_unmark_dirty(connection);
    uv_close((uv_handle_t *)&connection->socket, on_closed);
}

void connection_lose(struct connection *connection) {
    struct loop *loop = connection->loop;
    void *session = connection->session;
    struct link *link = connection->link;
    connection_close(connection);
    if (session != NULL) {
        connection->protocol->close(loop, session);
    } else if (link != NULL) {
        shard_link_closed(loop->shard, link, loop_step(loop));
    }
}

/* ---- output ---- */

void connection_mark_dirty(struct connection *connection) {
    if (!connection->closing && !connection->parting && !list_node_linked(&connection->dirty)) {
        list_push_back(&connection->loop->dirty, &connection->dirty);
    }
}

static void on_written(uv_write_t *write, int status) {
    struct connection *connection = write->data;
    connection->writing = false;
    buffer_clear(&connection->under_way);
    if (connection->closing) {
        return;
    }
    if (status < 0 && !connection_break(connection)) {
        return;
    }
    connection->used = true;
    connection->ending_since = loop_now(connection->loop);
    connection->loop->has_work = true;
    connection_mark_dirty(connection);
}

bool connection_send(struct connection *connection, struct buffer *output) {
    uv_stream_t *stream = (uv_stream_t *)&connection->socket;
    struct view bytes = buffer_view(output);
    ENSURE(bytes.data != NULL);
    uv_buf_t piece = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
    int sent = connection->is_broken ? UV_EPIPE : uv_try_write(stream, &piece, 1);
    if (sent > 0) {
        buffer_consume(output, (size_t)sent);
    } else if (sent < 0 && sent != UV_EAGAIN) {
        buffer_clear(output);
        return connection_break(connection);
    }
    if (buffer_size(output) == 0) {
        buffer_shrink(output, KEEP_OUTPUT_BYTES);
        return true;
    }
    size_t size = buffer_size(output) < PIECE_BYTES ? buffer_size(output) : PIECE_BYTES;
    bytes = buffer_view(output);
    ENSURE(bytes.data != NULL);
    buffer_append(&connection->under_way, bytes.data, size);
    buffer_consume(output, size);
    bytes = buffer_view(&connection->under_way);
    piece = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
    connection->writing = true;
    if (uv_write(&connection->write, stream, &piece, 1, on_written) != 0) {
        connection->writing = false;
        return connection_break(connection);
    }
    return true;
}

/* Nothing came since it was last read from, as far as this machine knows. */
static bool is_drained(struct connection *connection) {
    int descriptor;
    int waiting = 0;
    bool is_known = uv_fileno((const uv_handle_t *)&connection->socket, &descriptor) == 0 &&
                    ioctl(descriptor, FIONREAD, &waiting) == 0;
    return !is_known || waiting == 0;
}

enum client_presence connection_presence(struct connection *connection) {
    struct pollfd state = {.events = POLLRDHUP};
    if (uv_fileno((const uv_handle_t *)&connection->socket, &state.fd) == 0) {
        (void)poll(&state, 1, 0);
    }
    if (connection->is_broken || (state.revents & (POLLHUP | POLLERR)) != 0) {
        return is_drained(connection) ? CLIENT_GONE : CLIENT_HUNG_UP;
    }
    return connection->hears_nothing || state.revents != 0 ? CLIENT_HUNG_UP : CLIENT_CONNECTED;
}

/* The end of our stream leaves after all that was written. The session is over. */
void connection_part(struct connection *connection) {
    struct loop *loop = connection->loop;
    int descriptor;
    encryption_end(connection);
    bool is_told =
        uv_fileno((const uv_handle_t *)&connection->socket, &descriptor) == 0 && shutdown(descriptor, SHUT_WR) == 0;
    if (!is_told) {
        connection_lose(connection);
        return;
    }
    if (connection->session != NULL) {
        connection->protocol->close(loop, connection->session);
    } else {
        shard_link_closed(loop->shard, connection->link, loop_step(loop));
    }
    connection_unmark_dirty(connection);
    connection->session = NULL;
    connection->link = NULL;
    connection->ending = false;
    connection->hears_nothing = false;
    connection->used = true;
    connection->parting = true;
    connection->ending_since = loop_now(loop);
    connection_start_reading(connection);
}

/* True when the client was parted with. Whoever waits for a key (BLPOP) is told the end as well, and may wait
 * elsewhere. */
static bool session_drain(struct connection *connection) {
    if (!connection->draining || connection->writing || buffer_size(connection_output(connection)) > 0) {
        return false;
    }
    bool is_over = connection->ending ? client_is(connection, CLIENT_IS_IDLE)
                                      : client_is(connection, CLIENT_IS_BETWEEN_REQUESTS) && is_drained(connection);
    bool may_part = is_over || client_is(connection, CLIENT_IS_BLOCKED);
    if (may_part) {
        connection_part(connection);
    }
    return may_part;
}

/* All is answered and sent: whoever closed his end first is closed, others are told the end. Nothing is taken from a
 * key for somebody who went away while he waited for it. */
static void session_end_answered(struct connection *connection) {
    bool is_answered = client_is(connection, CLIENT_WANTS_CLOSE) || client_is(connection, CLIENT_IS_IDLE) ||
                       client_is(connection, CLIENT_IS_BLOCKED);
    if (!is_answered || connection->writing || buffer_size(connection_output(connection)) > 0) {
        return;
    }
    if (connection->hears_nothing) {
        connection_lose(connection);
    } else {
        connection_part(connection);
    }
}

/* After output was sent, or while it can't be: is there more to do, or to read, or is the session over? */
static void session_look_again(struct connection *connection) {
    if (client_is(connection, CLIENT_HAS_MORE)) {
        connection->protocol->resume(connection);
    }
    if (client_is(connection, CLIENT_WANTS_CLOSE) && !connection->ending) {
        connection->protocol->notify(connection, CLIENT_ENDED);
        session_end(connection);
    }
    if (session_drain(connection)) {
        return;
    }
    if (client_is(connection, CLIENT_WANTS_INPUT)) {
        connection_start_reading(connection);
    }
    if (!connection->closing && connection->ending) {
        session_end_answered(connection);
    }
}

/* False when the connection is lost. */
static bool connection_send_output(struct connection *connection) {
    struct buffer *output = connection_output(connection);
    size_t before = buffer_size(output);
    if (connection->writing || (before == 0 && connection->encryption == NULL)) {
        return true;
    }
    connection->used |= before > 0;
    bool is_there =
        connection->encryption == NULL ? connection_send(connection, output) : encryption_send(connection, output);
    if (is_there && connection->session != NULL) {
        connection->protocol->sent(connection, before - buffer_size(output));
    }
    return is_there;
}

void connection_flush(struct connection *connection) {
    if (!connection->closing && connection->session != NULL && client_is(connection, CLIENT_MUST_CLOSE)) {
        connection_lose(connection);
    }
    if (connection->closing || !connection_send_output(connection)) {
        return;
    }
    /* Also while a write waits for the client to read: it may be writing itself, and read when it is done. */
    if (connection->session != NULL) {
        session_look_again(connection);
    } else if (connection->is_paused) {
        connection->is_paused = false;
        connection_start_reading(connection);
    }
}

/* ---- all of a loop ---- */

/* To read its last replies; or, told the end of them, to close its own end. */
static bool takes_too_long(const struct connection *connection) {
    if (connection->speech != SPEECH_PLAIN && encryption_takes_too_long(connection)) {
        return true;
    }
    uint64_t since_ns = loop_now(connection->loop).ns - connection->ending_since.ns;
    if (connection->parting) {
        return !connection->used || since_ns > PARTING_LIMIT_MS * NS_PER_MS;
    }
    bool waits_for_reader =
        connection->writing || (connection->session != NULL && buffer_size(connection_output(connection)) > 0);
    return connection->ending && waits_for_reader && since_ns > ENDING_LIMIT_MS * NS_PER_MS;
}

void connections_tidy(struct loop *loop) {
    struct list_node *next;
    for (struct list_node *node = list_first(&loop->connections); node != NULL; node = next) {
        struct connection *connection = CONTAINER_OF(node, struct connection, all);
        if (connection->closing || connection->dial != NULL) {
            next = list_next(&loop->connections, node);
            continue;
        }
        if (!connection->used && !connection->writing) {
            buffer_shrink(&connection->under_way, 0);
            encryption_tidy(connection);
            if (connection->session != NULL) {
                buffer_shrink(connection_output(connection), 0);
            }
        }
        if (connection->session != NULL) {
            connection->protocol->notify(connection, CLIENT_TICK);
        }
        if (takes_too_long(connection)) {
            encryption_lose(connection);
            connection_lose(connection);
        } else if (connection->ending) {
            /* After CLIENT REPLY OFF, no output signals that the last command has ended. */
            connection_mark_dirty(connection);
            loop->has_work = true;
        }
        connection->used = false;
        /* Losing one closes no other at once: their nodes stay until their close callbacks. */
        next = list_next(&loop->connections, node);
    }
}

void connections_drain_clients(struct loop *loop) {
    LIST_FOR_EACH (struct connection, connection, all, &loop->connections) {
        if (connection->session != NULL) {
            connection_drain(connection);
        }
    }
    loop->has_work = true;
}

void connections_drain_on(struct loop *loop) {
    uint64_t now = loop_now(loop).ns;
    LIST_FOR_EACH_SAFE (struct connection, connection, all, &loop->connections) {
        if (connection->parting && now - connection->ending_since.ns > PARTING_WHILE_STOPPING_MS * NS_PER_MS) {
            connection_close(connection);
        } else if (connection->session != NULL && now - connection->draining_since.ns > DRAIN_READ_MS * NS_PER_MS) {
            connection_end_input(connection);
        } else if (connection->session != NULL) {
            connection_mark_dirty(connection);
        }
    }
    loop->has_work = true;
}

bool connections_are_sent(const struct loop *loop) {
    LIST_FOR_EACH (struct connection, connection, all, &loop->connections) {
        if (connection->writing) {
            return false;
        }
    }
    return true;
}

bool connections_have_clients(const struct loop *loop) {
    LIST_FOR_EACH (const struct connection, connection, all, &loop->connections) {
        if (connection->session != NULL || connection->parting) {
            return true;
        }
    }
    return false;
}

void connections_lose_all(struct loop *loop) {
    LIST_FOR_EACH (struct connection, connection, all, &loop->connections) {
        if (!connection->closing) {
            connection_lose(connection);
        }
    }
}
