#include "server/client.h"

#include "server/clock.h"
#include "server/lookup.h"
#include "server/operator_socket.h"
#include "wire/resp_writer.h"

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

static bool receive_plain(struct client *client, struct buffer *to, int64_t deadline_ms) {
    for (;;) {
        ssize_t got = recv(client->descriptor, buffer_reserve(to, 65536), 65536, 0);
        if (got > 0) {
            buffer_commit(to, (size_t)got);
            return true;
        }
        if (got == 0) {
            return fail(client, "the connection was closed before the reply arrived");
        }
        if (errno != EINTR && (errno != EAGAIN || !wait_for(client->descriptor, POLLIN, deadline_ms))) {
            return fail(client, "no answer: %s", strerror(errno));
        }
    }
}

/* ---- TLS ---- */

/* A server that wants a certificate says so after the client has begun to send, and closes: what it said is still
 * there to be read. */
static bool take_last_words(struct client *client) {
    uint8_t bytes[1024];
    ssize_t got = recv(client->descriptor, bytes, sizeof(bytes), MSG_DONTWAIT);
    if (got <= 0) {
        return false;
    }
    client_tls_give_input(client->tls, view_of(bytes, (size_t)got));
    return client_tls_read(client->tls, &client->input) == CLIENT_TLS_FAILED;
}

static bool flush_tls(struct client *client, int64_t deadline_ms) {
    struct buffer output = {0};
    client_tls_take_output(client->tls, &output);
    int error = send_bytes(client, buffer_view(&output), deadline_ms);
    buffer_release(&output);
    if (error == 0) {
        return true;
    }
    return take_last_words(client) ? fail(client, "%s %s", client->name, client_tls_problem(client->tls))
                                   : fail(client, "cannot send: %s", strerror(error));
}

/* Sends what there is, and waits for more. */
static bool exchange_more(struct client *client, int64_t deadline_ms) {
    struct buffer input = {0};
    bool has_more = flush_tls(client, deadline_ms) && receive_plain(client, &input, deadline_ms);
    if (has_more) {
        client_tls_give_input(client->tls, buffer_view(&input));
    }
    buffer_release(&input);
    return has_more;
}

static bool fail_tls(struct client *client) {
    struct buffer alert = {0};
    client_tls_take_output(client->tls, &alert);
    (void)send_bytes(client, buffer_view(&alert), clock_now_ms()); /* so that its log says why, too */
    buffer_release(&alert);
    return fail(client, "%s %s", client->name, client_tls_problem(client->tls));
}

static bool greet(struct client *client, const char *host, int64_t deadline_ms) {
    enum client_tls_status status;
    client->tls = client_tls_new(client->login->trust, host);
    while ((status = client_tls_greet(client->tls)) == CLIENT_TLS_MORE) {
        if (!exchange_more(client, deadline_ms)) {
            size_t size = strlen(client->error);
            (void)snprintf(client->error + size, sizeof(client->error) - size, "; check that %s has TLS enabled",
                           client->name);
            return false;
        }
    }
    return status == CLIENT_TLS_DONE ? flush_tls(client, deadline_ms) : fail_tls(client);
}

static bool send_all(struct client *client, struct view bytes, int64_t deadline_ms) {
    if (client->tls == NULL) {
        int error = send_bytes(client, bytes, deadline_ms);
        return error == 0 || fail(client, "cannot send: %s", strerror(error));
    }
    return client_tls_write(client->tls, bytes) == CLIENT_TLS_DONE ? flush_tls(client, deadline_ms) : fail_tls(client);
}

static bool receive_some(struct client *client, int64_t deadline_ms) {
    if (client->tls == NULL) {
        return receive_plain(client, &client->input, deadline_ms);
    }
    for (;;) {
        switch (client_tls_read(client->tls, &client->input)) {
        case CLIENT_TLS_DONE:
            return true;
        case CLIENT_TLS_ENDED:
            return fail(client, "the connection was closed before the reply arrived");
        case CLIENT_TLS_FAILED:
            return fail_tls(client);
        case CLIENT_TLS_MORE:
            break;
        }
        if (!exchange_more(client, deadline_ms)) {
            return false;
        }
    }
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
    uint8_t bytes[65536];
    buffer_consume(&client->input, client->consumed);
    client->consumed = 0;
    ssize_t got = recv(client->descriptor, bytes, sizeof(bytes), MSG_DONTWAIT);
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
        return fail(client, "the connection was closed");
    }
    struct view received = view_of(bytes, got < 0 ? 0 : (size_t)got);
    if (client->tls == NULL) {
        buffer_append_view(&client->input, received);
        return true;
    }
    if (received.size > 0) {
        client_tls_give_input(client->tls, received);
    }
    enum client_tls_status status;
    do {
        status = client_tls_read(client->tls, &client->input);
    } while (status == CLIENT_TLS_DONE);
    return status == CLIENT_TLS_MORE || fail(client, "the connection was closed");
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
           (login == NULL || login->trust == NULL || greet(client, host, deadline_ms)) &&
           (login == NULL || login->password == NULL || log_in(client, timeout_ms));
}
