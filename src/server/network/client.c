#include "server/network/client.h"

#include "server/system/clock.h"
#include "server/network/lookup.h"
#include "server/network/operator_socket.h"
#include "wire/resp/resp_writer.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

void client_init(struct client *client) {
    memset(client, 0, sizeof(*client));
    client->descriptor = -1;
}

static void hang_up(struct client *client) {
    if (client->descriptor >= 0) {
        close(client->descriptor);
        client->descriptor = -1;
    }
    client_tls_free(client->tls);
    client->tls = NULL;
    buffer_clear(&client->input);
    client->reader = (struct resp_reader){0};
    client->consumed = 0;
}

void client_release(struct client *client) {
    hang_up(client);
    buffer_release(&client->input);
    arena_release(&client->arena);
}

__attribute__((format(printf, 2, 3))) static bool fail(struct client *client, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(client->error, sizeof(client->error), format, arguments);
    va_end(arguments);
    for (char *at = client->error; *at != '\0'; at++) {
        *at = (char)(*at > 0 && *at < ' ' ? '?' : *at); /* what a server says must not drive a terminal */
    }
    hang_up(client);
    return false;
}

/* False when the deadline comes first, with errno ETIMEDOUT. */
static bool wait_for(int descriptor, short events, int64_t deadline_ms) {
    for (;;) {
        int64_t left = deadline_ms - clock_now_ms();
        struct pollfd waiting = {.fd = descriptor, .events = events};
        int ready = left <= 0 ? 0 : poll(&waiting, 1, (int)left);
        if (ready > 0) {
            return true;
        }
        if (ready == 0) {
            errno = ETIMEDOUT;
            return false;
        }
        if (errno != EINTR) {
            return false;
        }
    }
}

/* A connected descriptor, or -1 with errno. */
static int connect_to(const struct lookup_address *to, int64_t deadline_ms) {
    int descriptor = socket(to->address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0) {
        return -1;
    }
    int error = 0;
    socklen_t size = sizeof(error);
    if (connect(descriptor, (const struct sockaddr *)&to->address, to->size) == 0) {
        return descriptor;
    }
    if (errno != EINPROGRESS || !wait_for(descriptor, POLLOUT, deadline_ms)) {
        error = errno;
    } else if (getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size) != 0) {
        error = errno;
    }
    if (error == 0) {
        return descriptor;
    }
    close(descriptor);
    errno = error;
    return -1;
}

static bool connect_to_host(struct client *client, const char *host, uint16_t port, int timeout_ms) {
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    const char *problem = NULL;
    struct lookup_address address;
    int error = EADDRNOTAVAIL;
    struct lookup *lookup = lookup_begin(host, NULL, NULL);
    if (!lookup_wait(lookup, timeout_ms, &problem)) {
        problem = "the DNS lookup timed out";
    }
    for (size_t nth = 0; problem == NULL && client->descriptor < 0 && lookup_address(lookup, nth, port, &address);
         nth++) {
        client->descriptor = connect_to(&address, deadline_ms);
        error = errno;
    }
    lookup_end(lookup);
    if (problem != NULL) {
        return fail(client, "cannot find host '%s': %s", host, problem);
    }
    if (client->descriptor < 0) {
        return fail(client, "cannot connect to %s:%u: %s", host, port, strerror(error));
    }
    return true;
}

static bool connect_to_socket(struct client *client, const char *path) {
    client->descriptor = operator_socket_connect(path);
    return client->descriptor >= 0 ||
           fail(client, "cannot connect to the socket %s: %s%s", path, strerror(errno),
                errno == ECONNREFUSED ? "; the node is not running, or is still waiting to join" : "");
}

/* ---- the wire ---- */

/* 0, or what went wrong. */
static int send_bytes(const struct client *client, struct view bytes, int64_t deadline_ms) {
    while (bytes.size > 0) {
        ssize_t sent = send(client->descriptor, bytes.data, bytes.size, MSG_NOSIGNAL);
        if (sent > 0) {
            bytes = view_slice(bytes, (size_t)sent, bytes.size - (size_t)sent);
        } else if (errno != EINTR && (errno != EAGAIN || !wait_for(client->descriptor, POLLOUT, deadline_ms))) {
            return errno;
        }
    }
    return 0;
}

/* Appends what has arrived to the input, without waiting. Returns what recv() does, or 0 once TLS has ended. */
static ssize_t receive_now(struct client *client) {
    enum { READ_BYTES = 65536 };
    if (client->tls != NULL && client_tls_state(client->tls) >= CLIENT_TLS_ENDED) {
        return 0;
    }
    uint8_t *bytes = buffer_reserve(&client->input, READ_BYTES);
    ssize_t got = recv(client->descriptor, bytes, READ_BYTES, MSG_DONTWAIT);
    if (got > 0 && client->tls != NULL) {
        client_tls_decrypt(client->tls, view_of(bytes, (size_t)got), &client->input);
    } else if (got > 0) {
        buffer_commit(&client->input, (size_t)got);
    }
    return got;
}

/* Also sends TLS' own messages. A failure of TLS is reported after its alert, so that the server can log the reason. */
static bool send_all(struct client *client, struct view bytes, int64_t deadline_ms) {
    int error = send_bytes(client, client->tls != NULL ? client_tls_encrypt(client->tls, bytes) : bytes, deadline_ms);
    if (error != 0) {
        /* A server that requires a certificate sends its alert and closes after the client has begun to send. */
        (void)receive_now(client);
    }
    if (client->tls != NULL && client_tls_state(client->tls) == CLIENT_TLS_FAILED) {
        return fail(client, "%s %s", client->name, client_tls_problem(client->tls));
    }
    return error == 0 || fail(client, "cannot send: %s", strerror(error));
}

static bool receive_some(struct client *client, int64_t deadline_ms) {
    if (client->tls != NULL && !send_all(client, VIEW(""), deadline_ms)) {
        return false;
    }
    ssize_t got;
    while ((got = receive_now(client)) < 0) {
        if (errno != EINTR && (errno != EAGAIN || !wait_for(client->descriptor, POLLIN, deadline_ms))) {
            return fail(client, "no answer: %s", strerror(errno));
        }
    }
    return got > 0 || fail(client, "the connection was closed before the reply arrived");
}

static bool start_tls(struct client *client, const char *host, int64_t deadline_ms) {
    client->tls = client_tls_new(client->login->trust, host);
    while (client_tls_state(client->tls) == CLIENT_TLS_HANDSHAKE) {
        if (!receive_some(client, deadline_ms)) {
            size_t size = strlen(client->error);
            (void)snprintf(client->error + size, sizeof(client->error) - size, "; check that %s has TLS enabled",
                           client->name);
            return false;
        }
    }
    return send_all(client, VIEW(""), deadline_ms);
}

/* ---- requests ---- */

bool client_send(struct client *client, struct view requests, int timeout_ms) {
    return send_all(client, requests, clock_now_ms() + timeout_ms);
}

bool client_receive(struct client *client, int timeout_ms, const struct resp_reply **ret_reply) {
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    buffer_consume(&client->input, client->consumed);
    client->consumed = 0;
    arena_reset(&client->arena);
    for (;;) {
        switch (resp_read(&client->reader, buffer_view(&client->input), &client->arena, &client->consumed, ret_reply)) {
        case RESP_REPLY_READY:
            return true;
        case RESP_REPLY_CORRUPT:
            return fail(client, "the reply is not RESP; check that this is the client port of a Gramme node");
        case RESP_REPLY_MORE:
            client->consumed = 0;
            break;
        }
        if (!receive_some(client, deadline_ms)) {
            return false;
        }
        if (client->on_progress != NULL) {
            client->on_progress(client->observer);
            deadline_ms = clock_now_ms() + timeout_ms;
        }
    }
}

bool client_ask(struct client *client, const struct view *arguments, size_t count, int timeout_ms,
                const struct resp_reply **ret_reply) {
    struct buffer request = {0};
    resp_write_command(&request, arguments, count);
    bool is_sent = client_send(client, buffer_view(&request), timeout_ms);
    buffer_release(&request);
    return is_sent && client_receive(client, timeout_ms, ret_reply);
}

bool client_poll(struct client *client) {
    buffer_consume(&client->input, client->consumed);
    client->consumed = 0;
    ssize_t got = receive_now(client);
    bool is_open = got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
    return is_open || fail(client, "the connection was closed");
}

/* ---- connecting ---- */

static bool log_in(struct client *client, int timeout_ms) {
    bool has_user = client->login->user != NULL;
    const char *user = has_user ? client->login->user : "default";
    struct view password = view_of_string(client->login->password);
    const struct view request[] = {VIEW("AUTH"), has_user ? view_of_string(user) : password, password};
    const struct resp_reply *reply;
    if (!client_ask(client, request, has_user ? 3 : 2, timeout_ms, &reply)) {
        return false;
    }
    if (reply->kind != RESP_REPLY_ERROR) {
        return true;
    }
    bool is_wrong = view_starts_with(reply->text, VIEW("WRONGPASS"));
    /* This error repeats the command's arguments. */
    struct view said =
        view_starts_with(reply->text, VIEW("ERR unknown command")) ? VIEW("it has no AUTH") : reply->text;
    return is_wrong
               ? fail(client,
                      "%s rejected the user '%s': the password is wrong, or the user is disabled or does not exist",
                      client->name, user)
               : fail(client, "%s rejected the user '%s': %.*s", client->name, user,
                      said.size < 200 ? (int)said.size : 200, (const char *)said.data);
}

bool client_connect(struct client *client, const char *host, uint16_t port, int timeout_ms) {
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    const struct client_login *login = client->login;
    hang_up(client);
    if (port == 0) {
        return connect_to_socket(client, host);
    }
    (void)snprintf(client->name, sizeof(client->name), "%s:%u", host, port);
    return connect_to_host(client, host, port, timeout_ms) &&
           (login == NULL || login->trust == NULL || start_tls(client, host, deadline_ms)) &&
           (login == NULL || login->password == NULL || log_in(client, timeout_ms));
}
