/* How a node becomes a member of a cluster that is there: it asks one of its seeds after the other, each second, until
 * the membership log has it.
 *
 *      this node, its store empty                        a seed, any member
 *      GRAMME.MEMBERS SEEK                          --->
 *                                                   <--- a challenge
 *      SEEK: who I am, my challenge, and a proof    --->
 *                                                   <--- a proof; shape, settings, log, addresses
 *      not in the log: logs what the operator is to do, asks again
 *      in the log: starts with it, as one that had it in its store
 *
 * Each proof (version/proof.h) covers the other side's challenge and the whole message. So the seed lists no node, and
 * the node believes no log, that does not come from a holder of the cluster's secret. */
#ifndef GRAMME_SERVER_DISCOVERY_JOINING_H
#define GRAMME_SERVER_DISCOVERY_JOINING_H

#include "server/network/client.h"
#include "server/cluster_settings/start.h"

#include <signal.h>

/* Asks a member for the node `self`, and returns false as client_ask() does. The answer is valid until the client is
 * used again. A bulk answer is a proved `members_found`; one whose proof is wrong becomes the error
 * MEMBERS_OTHER_SECRET. */
bool joining_seek(struct client *client, const struct token_secrets *secrets, const struct member *self,
                  struct resp_reply *ret_answer);

enum joining_end {
    JOINING_IS_MEMBER,    /* the log is a log that has this node, and the configuration has the cluster's shape */
    JOINING_NEEDS_NEW_ID, /* the configuration has the generation to restart with (discovery/identity.h) */
    JOINING_STOPPED,      /* by a signal */
    JOINING_REFUSED,      /* for good, and the log (of events) says why */
};

/* Waits; `signals` are blocked, and one of them ends it. `fingerprint` is set for as long as the node would agree to
 * create a new cluster (discovery/founding.h), and is 0 otherwise. `addresses` receives the members' present
 * addresses, if the seed sends them. */
enum joining_end joining_wait(struct config *config, struct start_settings *start, const sigset_t *signals,
                              _Atomic uint64_t *fingerprint, struct membership *log, struct buffer *addresses);

#endif
