/* What a driver asks of a session beside front/front.h. */
#ifndef GRAMME_FRONT_SESSION_H
#define GRAMME_FRONT_SESSION_H

#include "front/front.h"

/* It keeps commands that wait, for others in flight or for the client to read: call front_resume() when it was woken
 * and once output was sent. It may want input all the same, since many clients write all before they read. What comes
 * for a session that wants to be closed is thrown away. */
bool session_has_more(const struct session *session);

/* It listens to channels while commands of it are under way: a message takes its place behind all that has come, so
 * what its client wrote before should come soon. */
bool session_listens_meanwhile(const struct session *session);

/* No reply can reach the client any more. The commands that it sent still run, except those that only read. */
void session_skip_reads(struct session *session);

/* The client has closed its end of the connection. It may have given up on a command that waits for its turn. */
void session_abandon(struct session *session);
/* The node is stopping, so the commands that have arrived must not wait long for their turn. */
void session_hurry(struct session *session);

/* Of one that wants to be closed: the protocol that the client speaks instead of RESP, "HTTP"; or NULL. */
const char *session_foreign_protocol(const struct session *session);
struct view session_address(const struct session *session);

#endif
