/* Names of hosts, looked up where nobody has to wait for a name server that is silent: each name on a thread of its
 * own, which cannot be interrupted, but can be left behind. libuv's pool has four threads for all, backups among them,
 * and a loop does not end before what it asked of the pool has. Who asks for a name that is being looked up shares the
 * answer.
 */
#ifndef GRAMME_SERVER_NETWORK_LOOKUP_H
#define GRAMME_SERVER_NETWORK_LOOKUP_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

struct lookup;

/* False for an IP address, and for "*", which stands for the wildcard addresses of IPv4 and IPv6. */
bool lookup_is_name(const char *host);

/* What is an address, and no name, is done at once. `wake`, unless NULL, is called on another thread when the answer is
 * there; not any more once lookup_end() has returned. It must not call this module. */
struct lookup *lookup_begin(const char *host, void (*wake)(void *self), void *self);
/* At any time. */
void lookup_end(struct lookup *lookup);

/* False: there is no answer yet. *ret_problem: NULL, or a sentence. */
bool lookup_is_done(const struct lookup *lookup, const char **ret_problem);
/* The same, and waits for it. */
bool lookup_wait(const struct lookup *lookup, int timeout_ms, const char **ret_problem);

enum { LOOKUP_ADDRESSES_MOST = 16 };

struct lookup_address {
    struct sockaddr_storage address;
    socklen_t size;
};
/* The n-th address, from 0 on, with that port; false when there are fewer. */
bool lookup_address(const struct lookup *lookup, size_t nth, uint16_t port, struct lookup_address *ret_address);

#endif
