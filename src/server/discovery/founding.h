/* Decides when a node with `discovery` may create the cluster.
 *
 *      WAITING --a seed sends the membership log-------------------------> MEMBER, or waits to be admitted
 *         +-----it is a founder, and all other nodes say WAITING too-----> MEMBER, with the founders' log
 *
 * A node is WAITING while it has no membership log and has met no cluster. A founder asks it on the HTTP port, with a
 * challenge. The answer is a proof (version/proof.h) of the challenge and of a fingerprint of all that the first log
 * depends on. "All other nodes" are the founders, and the nodes after them up to the first name that DNS lacks, or
 * knows only through a wildcard record.
 *
 * Invariant: a cluster is created only if no founder belongs to one. Silence never counts as consent, so a node with
 * a new disk cannot start a second cluster during a network partition. Founders that decide at the same time have equal
 * settings, and therefore create the same log. */
#ifndef GRAMME_SERVER_DISCOVERY_FOUNDING_H
#define GRAMME_SERVER_DISCOVERY_FOUNDING_H

#include "server/network/client.h"
#include "server/config/config.h"

#define FOUNDING_WAITING "The node has no data and is waiting for its cluster"

enum { FOUNDING_SENTENCE_SIZE = 128 };

/* The fingerprint that the node with this number has if its settings match. Never 0. */
uint64_t founding_fingerprint(const struct config *config, uint32_t number);
/* Returns false unless the HTTP path is a founder's question. `fingerprint` is this node's, or 0 if it is not waiting.
 */
bool founding_answer(const struct config *config, uint64_t fingerprint, struct view path,
                     char ret_text[FOUNDING_SENTENCE_SIZE]);

/* Asks the other nodes, which can take seconds. Returns false with the reason if one of them is not waiting. */
bool founding_is_agreed(const struct config *config, char ret_problem[CLIENT_ERROR_SIZE]);
/* Adds the founders to an empty log. */
void founding_write_log(const struct config *config, struct membership *log);

#endif
