/* What a node says while it opens its store, which may take minutes when there is a long log to be replayed: a thread
 * answers clients meanwhile, as Redis does.
 *
 *      PING              -LOADING ...: libraries know that word, and try again
 *      INFO              loading:1
 *      other commands    wait in the client's socket, and are told -LOADING when LOADING_COMMANDS_WAIT_MS are over
 *      a peer            connection refused: who dials learns at once that nobody is there, and asks another node
 *
 * A store that is open within LOADING_PATIENCE_MS is not worth an error: until then everybody waits in the listening
 * sockets. Most stores are open soon after, and few programs expect a GET to fail for that. Clients that are between
 * two commands when the store is open stay connected, unless they were answered by TLS: they connect again. */
#ifndef GRAMME_SERVER_STORAGE_LOADING_H
#define GRAMME_SERVER_STORAGE_LOADING_H

#include "server/network/acceptor.h"

enum { LOADING_PATIENCE_MS = 1000, LOADING_COMMANDS_WAIT_MS = 5000 };

struct loading;

/* The sockets are the thread's until loading_end(). */
struct loading *loading_begin(struct listening *listening, const struct node *node);
/* Appends the clients that stay. False, with the reason logged, when the peers' port can't be listened at again. */
bool loading_end(struct loading *loading, struct list *ret_early);

#endif
