/* Connections: the sockets of sessions and links, on a loop.
 *
 *      accepted ------------------------> OPEN ---> CLOSING --> gone
 *      dialed --> connecting (dial.h) -----^ |         ^
 *                                            +-> PARTING: a client whose session is over
 *
 * A client may still be sending when its session ends: after an error that leaves no command to go on with, after QUIT,
 * when the node stops. To close the socket then would answer those bytes with a reset, which takes the last reply away
 * from under the client's eyes. So its stream ends behind that reply, and what it still sends is thrown away, until it
 * closes its end too or has had time to.
 *
 * A client may also leave before its commands have run. Neither the end of its stream nor a reset ends the session: the
 * rest of the input is read and run, and replies that cannot be sent are discarded.
 *
 * What holds: at most one write is under way on a connection, so bytes leave in order; what the core appends meanwhile
 * stays in its buffer, where its limits count it; no event of a connection reaches the core after the core or this
 * layer gave it up, however late libuv's callbacks come. */
#ifndef GRAMME_SERVER_NETWORK_CONNECTION_H
#define GRAMME_SERVER_NETWORK_CONNECTION_H

#include "server/network/client_protocol.h"

struct dial;
struct encryption;

enum { KEEP_OUTPUT_BYTES = 256 * 1024 }; /* of memory, for the next output */

/* How what comes is to be read (server/security/encryption.h). */
enum speech {
    SPEECH_PLAIN,
    SPEECH_UNKNOWN, /* a client that may speak TLS, as its first byte will tell */
    SPEECH_TLS,
    SPEECH_IGNORED, /* it was refused */
};

struct connection {
    uv_tcp_t socket;
    struct loop *loop;
    struct list_node all;
    struct list_node dirty;
    const struct client_protocol *protocol; /* of the session */
    void *session;                          /* one of the two, until the connection is given up */
    struct link *link;
    struct dial *dial; /* while it connects for one */
    enum speech speech;
    struct encryption *encryption; /* of one that speaks TLS */
    uv_connect_t connect;
    uv_write_t write;
    struct buffer under_way; /* what `write` sends */
    bool is_client;
    uint64_t reads_since_ns; /* when it first filled the read buffer in this turn */
    bool is_surplus;         /* one client too many: all that it is told is that */
    bool writing;
    bool reading;
    bool is_paused;     /* a link that reads again in the next turn */
    bool hears_nothing; /* the client's stream ended, or the node takes no more of it */
    bool ending;        /* that, or the session wants to be closed: parted with once it is answered */
    bool draining;      /* of a node that stops: is parted with at the next moment between two commands */
    bool parting;       /* no session any more: it was told the end, and what it still sends is thrown away */
    bool is_broken;     /* a client's socket has failed, so output is discarded */
    bool closing;
    bool used;                   /* since the last housekeeping */
    struct instant ending_since; /* or since the client last took some of the output; parting: since it began */
    struct instant draining_since;
    struct instant began;
};

/* Only for a connection that has a session. */
static inline bool client_is(const struct connection *connection, enum client_condition condition) {
    return connection->protocol->is(connection->session, condition);
}

/* A connection whose socket is not open yet. */
struct connection *connection_new(struct loop *loop);
/* Takes the arrival, opens a session or link for it. */
void connection_adopt(struct loop *loop, struct arrival *arrival);
/* The dialed connection is there: the link lives on it from now on. */
void connection_established(struct connection *connection, struct link *link);

/* Has output, or wants to be closed: looked at by the end of the turn. */
void connection_mark_dirty(struct connection *connection);
void connection_flush(struct connection *connection);

/* Input of the session or link, as it was written. May end the connection. */
void connection_take(struct connection *connection, struct view bytes);
void connection_start_reading(struct connection *connection);
void connection_stop_reading(struct connection *connection);
/* The other end will send no more. */
void connection_end_input(struct connection *connection);
/* Asks the kernel, because the end of the stream may be behind input that has not been read. */
enum client_presence connection_presence(struct connection *connection);
/* Sends what it can at once and the rest when the socket takes it; only while nothing is under way. False when the
 * connection is lost. */
bool connection_send(struct connection *connection, struct buffer *output);
/* Sends the client an error, whatever it has sent, and then ends the connection. */
void connection_refuse(struct connection *connection, enum client_refusal refusal);
/* Tells the core that it is gone, and the other end that nothing more comes. */
void connection_part(struct connection *connection);

/* Gives the socket up; tells the core nothing. */
void connection_close(struct connection *connection);
/* The same, and tells the core that it is gone. */
void connection_lose(struct connection *connection);

/* Every so often: closes clients that take too long to end, gives unused memory back. */
void connections_tidy(struct loop *loop);
/* The node stops. A client whose commands are all answered, and that has sent no part of another, is told so by the end
 * of the stream: what it sends from then on was surely not done, and asking another node is what clients do when a
 * connection closes between two commands. One that never pauses is read from for DRAIN_READ_MS more, and parted with
 * once it is answered. The connection is kept for a moment after that, since closing it over bytes that were not read
 * would tear up replies on their way. */
void connections_drain_clients(struct loop *loop);
/* Every so often, meanwhile. */
void connections_drain_on(struct loop *loop);
bool connections_have_clients(const struct loop *loop);
/* Links have nothing left to send. */
bool connections_are_sent(const struct loop *loop);
void connections_lose_all(struct loop *loop);

#endif
