#include "server/security/encryption.h"

#include "base/ensure.h"
#include "server/network/acceptor.h"
#include "server/security/certificates.h"
#include "tls/tls.h"
#include "wire/message.h"

#include <stdlib.h>

enum {
    GREETING_MS = 10000,     /* from the first byte */
    SURPLUS_MS = 2000,       /* one client too many says nothing */
    SEAL_BYTES = 128 * 1024, /* at once */
};

struct encryption {
    struct connection *connection;
    struct tls *tls;
    struct list_node waiting; /* of the loop's greetings */
    struct buffer came;       /* meanwhile */
    struct instant since;
    bool is_dialed;
    bool has_greeted; /* a dialed one */
    bool is_open;
};

static const struct config_tls *settings_of(const struct connection *connection) {
    return &connection->loop->node->config->tls;
}

static void begin(struct connection *connection, enum tls_role role) {
    struct encryption *encryption = calloc(1, sizeof(*encryption));
    ENSURE(encryption != NULL);
    encryption->connection = connection;
    encryption->tls = certificates_new_tls(connection->loop->node->certificates, role);
    encryption->since = loop_now(connection->loop);
    encryption->is_dialed = role == TLS_TO_PEER;
    connection->encryption = encryption;
    connection->speech = SPEECH_TLS;
}

/* ---- refusals ---- */

static void log_refusal(const struct connection *connection, const char *why) {
    if (connection->session != NULL) {
        struct view address = connection->protocol->address(connection->session);
        log_repeated(CONFIG_LOG_WARNING, "client-refused", (struct log_subject){.kind = "tls-client", .name = why},
                     "address=%.*s why=\"TLS: %s\"", (int)address.size, (const char *)address.data, why);
        return;
    }
    char address[PEER_TEXT_SIZE] = "?"; /* of a link that is lost already */
    struct sockaddr_storage end;
    int size = sizeof(end);
    if (uv_tcp_getpeername(&connection->socket, (struct sockaddr *)&end, &size) == 0) {
        address_name(address, &end);
    }
    log_repeated(CONFIG_LOG_WARNING, "peer-refused", (struct log_subject){.kind = "tls-peer", .name = why},
                 "address=%s why=\"TLS: %s\"", address, why);
}

/* The other end is told why by TLS itself, so the connection is not torn down over that word. */
static void fail(struct connection *connection, const char *why) {
    struct buffer *sealed = tls_output(connection->encryption->tls);
    certificates_count_failure(connection->loop->node->certificates);
    log_refusal(connection, why);
    if (connection->writing || (buffer_size(sealed) > 0 && !connection_send(connection, sealed))) {
        connection_lose(connection);
        return;
    }
    connection_part(connection);
}

void encryption_lose(struct connection *connection) {
    const struct encryption *encryption = connection->encryption;
    if (encryption != NULL && !encryption->is_open) {
        certificates_count_failure(connection->loop->node->certificates);
        log_refusal(
            connection,
            encryption->is_dialed
                ? "the peer closed the connection during the handshake; check that its tls-peers setting accepts TLS"
                : "the other end closed the connection during the handshake");
    }
}

/* ---- input ---- */

struct tls *encryption_tls(const struct connection *connection) {
    return connection->encryption->tls;
}

static void on_open(struct connection *connection) {
    struct encryption *encryption = connection->encryption;
    encryption->is_open = true;
    certificates_count(connection->loop->node->certificates, 1);
    if (connection->link != NULL) {
        shard_link_proved(connection->link, tls_peer(encryption->tls));
    } else if (connection->is_surplus) {
        connection_refuse(connection, REFUSE_TOO_MANY_CLIENTS);
    } else {
        connection->protocol->notify(connection, CLIENT_TLS_OPENED);
    }
    connection_mark_dirty(connection);
}

static void take(struct connection *connection, struct view bytes) {
    struct encryption *encryption = connection->encryption;
    struct buffer *plain = &connection->loop->plain;
    buffer_clear(plain);
    enum tls_status status = tls_take(encryption->tls, bytes, plain);
    if (status == TLS_HAS_FAILED) {
        fail(connection, tls_problem(encryption->tls));
        return;
    }
    if (!encryption->is_open && tls_is_open(encryption->tls)) {
        on_open(connection);
    }
    if (buffer_size(tls_output(encryption->tls)) > 0) {
        connection_mark_dirty(connection);
        connection->loop->has_work = true;
    }
    if (buffer_size(plain) > 0 && connection->speech == SPEECH_TLS) {
        connection_take(connection, buffer_view(plain));
    }
    if (status == TLS_IS_OVER && connection->speech == SPEECH_TLS) {
        connection_end_input(connection);
    }
}

/* Nothing is read meanwhile: a client may send all that it has right behind its greeting. */
static void wait_for_greeting(struct connection *connection, struct view bytes) {
    struct encryption *encryption = connection->encryption;
    buffer_append_view(&encryption->came, bytes);
    if (!list_node_linked(&encryption->waiting)) {
        list_push_front(&connection->loop->greetings, &encryption->waiting);
    }
    connection_stop_reading(connection);
}

void encryption_greet_some(struct loop *loop) {
    struct list_node *node;
    const uint64_t began_ns = uv_hrtime();
    while (uv_hrtime() - began_ns < TURN_PART_NS / 2 && (node = list_take_first(&loop->greetings)) != NULL) {
        struct encryption *encryption = CONTAINER_OF(node, struct encryption, waiting);
        struct connection *connection = encryption->connection;
        struct buffer came = encryption->came;
        encryption->came = (struct buffer){0};
        take(connection, buffer_view(&came));
        buffer_release(&came);
        if (!connection->closing && !connection->parting && client_is(connection, CLIENT_WANTS_INPUT)) {
            connection_start_reading(connection);
        }
    }
    if (!list_empty(&loop->greetings)) {
        loop_wake(loop);
    }
}

static void decide(struct connection *connection, struct view bytes) {
    if (bytes.data[0] == TLS_FIRST_BYTE) {
        begin(connection, TLS_FOR_CLIENT);
        wait_for_greeting(connection, bytes);
    } else if (connection->is_surplus) {
        connection_refuse(connection, REFUSE_TOO_MANY_CLIENTS);
    } else if (settings_of(connection)->clients == CONFIG_DEMAND_YES) {
        log_refusal(connection, "the client did not use TLS, but this node has 'tls-clients yes'");
        connection_refuse(connection, REFUSE_WITHOUT_TLS);
    } else {
        connection->speech = SPEECH_PLAIN;
        connection_take(connection, bytes);
    }
}

void encryption_take(struct connection *connection, struct view bytes) {
    const struct encryption *encryption = connection->encryption;
    if (connection->speech == SPEECH_UNKNOWN) {
        decide(connection, bytes);
    } else if (connection->speech == SPEECH_TLS && (encryption->is_open || connection->link != NULL)) {
        take(connection, bytes);
    } else if (connection->speech == SPEECH_TLS) {
        wait_for_greeting(connection, bytes);
    }
}

/* ---- beginnings ---- */

void encryption_expect(struct connection *connection) {
    if (settings_of(connection)->clients != CONFIG_DEMAND_NO) {
        connection->speech = SPEECH_UNKNOWN;
    }
}

void encryption_begin_peer(struct connection *connection, struct view first_bytes) {
    if (first_bytes.data[0] == TLS_FIRST_BYTE) {
        begin(connection, TLS_FOR_PEER);
        take(connection, first_bytes);
    } else {
        connection_take(connection, first_bytes);
    }
}

void encryption_begin_dialed(struct connection *connection) {
    if (settings_of(connection)->peers >= CONFIG_PEERS_PREFER) {
        begin(connection, TLS_TO_PEER);
    }
}

/* ---- output ---- */

/* The link's own greeting names the shard that it looks for. It stays where it is until TLS is there. */
static void greet(struct encryption *encryption, const struct buffer *output) {
    uint32_t shard;
    if (!encryption->has_greeted && hello_target(buffer_view(output), &shard) == HELLO_READY) {
        encryption->has_greeted = true;
        tls_greet(encryption->tls, shard);
    }
}

bool encryption_send(struct connection *connection, struct buffer *output) {
    struct encryption *encryption = connection->encryption;
    struct buffer *sealed = tls_output(encryption->tls);
    if (encryption->is_dialed) {
        greet(encryption, output);
    }
    do {
        size_t size = !encryption->is_open ? 0 : buffer_size(output) < SEAL_BYTES ? buffer_size(output) : SEAL_BYTES;
        if (size > 0 && !tls_seal(encryption->tls, view_slice(buffer_view(output), 0, size))) {
            connection_lose(connection);
            return false;
        }
        buffer_consume(output, size);
        if (buffer_size(sealed) > 0 && !connection_send(connection, sealed)) {
            return false;
        }
    } while (encryption->is_open && !connection->writing && buffer_size(output) > 0);
    if (buffer_size(output) == 0) {
        buffer_shrink(output, KEEP_OUTPUT_BYTES);
    }
    return true;
}

/* ---- ends ---- */

void encryption_end(struct connection *connection) {
    struct encryption *encryption = connection->encryption;
    if (encryption == NULL) {
        return;
    }
    struct buffer *sealed = tls_output(encryption->tls);
    tls_end(encryption->tls);
    if (!connection->writing && buffer_size(sealed) > 0) {
        struct view bytes = buffer_view(sealed);
        uv_buf_t piece = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
        /* A client that does not take this much hears the end of the stream. */
        (void)uv_try_write((uv_stream_t *)&connection->socket, &piece, 1);
    }
    if (encryption->is_open) {
        certificates_count(connection->loop->node->certificates, -1);
    }
    list_remove_if_linked(&encryption->waiting);
    tls_free(encryption->tls);
    buffer_release(&encryption->came);
    free(encryption);
    connection->encryption = NULL;
    connection->speech = SPEECH_IGNORED;
}

bool encryption_takes_too_long(const struct connection *connection) {
    uint64_t now = loop_now(connection->loop).ns;
    const struct encryption *encryption = connection->encryption;
    if (connection->speech == SPEECH_UNKNOWN) {
        return connection->is_surplus && now - connection->began.ns > SURPLUS_MS * NS_PER_MS;
    }
    return connection->session != NULL && encryption != NULL && !encryption->is_open &&
           now - encryption->since.ns > GREETING_MS * NS_PER_MS;
}

void encryption_tidy(struct connection *connection) {
    if (connection->encryption != NULL) {
        buffer_shrink(tls_output(connection->encryption->tls), 0);
    }
}
