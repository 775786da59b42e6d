/* The acceptor: listens for clients and peers on the first loop and hands connections to the loops. Clients go to the
 * shards in turn. A peer says in its first bytes which shard it wants; until it has, it holds one of GREETINGS_MOST
 * places, for GREETING_LIMIT_MS at most, and the oldest gives way to the newest: strangers who say nothing can't keep
 * peers out.
 *
 * Clients are let in when the node is ready, or WELCOME_AFTER_MS after its store was opened when a peer isn't there to
 * be ready with: until then they wait in the listening socket, instead of being told NOREPLICAS by a node that has not
 * greeted its peers yet; and longer where it is not known yet which users there are (members/tables/users.h). */
#ifndef GRAMME_SERVER_NETWORK_ACCEPTOR_H
#define GRAMME_SERVER_NETWORK_ACCEPTOR_H

#include "server/loop/loop.h"

enum {
    LISTENERS_MOST = 10,
    GREETINGS_MOST = 128,
    GREETING_LIMIT_MS = 2000,
    GREETING_BYTES_MOST = 512,
    TLS_GREETING_BYTES_MOST = 4096,
    WELCOME_AFTER_MS = 1000
};

enum listens_for {
    LISTENS_FOR_CLIENTS,
    LISTENS_FOR_CLUSTER_CLIENTS, /* who are told MOVED (front/front.h) */
    LISTENS_FOR_DYNAMODB,
    LISTENS_FOR_PEERS,
    LISTENS_FOR_OPERATOR,
    LISTENS_FOR_HTTP, /* server/monitor/monitor.h; the node serves without it too */
};

struct listening {
    struct {
        int descriptor;
        enum listens_for listens_for;
    } sockets[LISTENERS_MOST];
    size_t count;
};

/* Binds to all addresses that the name has, at a port so far above its own, adds their sockets. False, with a reason
 * logged, when one can't be had. */
bool listening_add(struct listening *listening, const char *address, uint32_t port_offset,
                   enum listens_for listens_for);
/* Adds the operator's socket. Without it the node serves all the same: a reason is logged. */
void listening_add_operator(struct listening *listening, const char *path);
/* A socket that was shut down listens again. False, with a reason logged. */
bool listening_resume(int descriptor);
void listening_close(struct listening *listening);
/* SIGTERM or SIGINT waits to be taken. */
bool listening_is_unwanted(void);

/* HOST:PORT */
void address_name(char text[PEER_TEXT_SIZE], const struct sockaddr_storage *end);

/* The next connection at a listening socket, or NULL with errno. */
struct arrival *listening_accept(int listener, enum listens_for listens_for);
/* Clients that no acceptor has seen. */
void arrivals_turn_away(struct list *arrivals);

/* Takes the sockets, and clients that came before there was an acceptor (server/storage/loading.h). Before the loop
 * starts, or on its thread. */
struct acceptor *acceptor_new(struct loop *loop, struct listening *listening, struct list *early);
/* Clients that have connected already: the loop takes them all, since closing the door on them would answer what they
 * have sent with a reset. On the loop's thread, before acceptor_free(). */
void acceptor_take_waiting(struct acceptor *acceptor);
/* Closes the sockets and the unfinished greetings. On the loop's thread. */
void acceptor_free(struct acceptor *acceptor);
void acceptor_tidy(struct acceptor *acceptor, struct instant now);
/* Lets clients in, if that is not so already, and it is known which users there are. */
void acceptor_welcome(struct acceptor *acceptor);

/* Closes a connection that came too late; takes the arrival. */
void acceptor_turn_away(struct node *node, struct arrival *arrival);

#endif
