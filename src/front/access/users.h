/* Which user a session is, and what becomes of sessions when the table of users changes (front_take_users()).
 *
 *     nobody --AUTH, HELLO AUTH--> a user --RESET--> default, if that needs no password; else nobody
 *
 * A session remembers by which password it came. It ends when it could not come in again as it did: its user is gone or
 * off, or the password was taken away. */
#ifndef GRAMME_FRONT_ACCESS_USERS_H
#define GRAMME_FRONT_ACCESS_USERS_H

#include "front/call.h"
#include "front/access/rights.h"
#include "users/table.h"
#include "users/words.h"

void front_users_init(struct front *front);
void front_users_release(struct front *front);

/* As every connection begins: `default`, if that needs no password; or whoever runs the node. */
void session_begin_as_default(struct front *front, struct session *session);
/* `password`: the word of the table that let it in, "#scrypt:..."; empty: none was needed. */
void session_become(struct front *front, struct session *session, struct view name, struct view password);
/* It is closed: nobody's, and no stranger. */
void session_leave_user(struct front *front, struct session *session);

/* What one may have that has not logged in, beside what the parser allows of a command (wire/resp/resp.h). */
enum { STRANGER_INPUT_BYTES = 64 * 1024, STRANGER_OUTPUT_BYTES = 16 * 1024, STRANGER_MS = 30 * 1000 };

/* After each step of a stranger: ends it when it has too much. */
void stranger_look(struct front *front, struct session *session);
/* Now and then: ends those who take too long. */
void strangers_look(struct front *front);

static inline struct view session_user_name(const struct session *session) {
    return session->user == NULL ? VIEW("default") : buffer_view(&session->user->name);
}

/* A session that runs a script or a transaction acts for a client that another node has admitted. */
static inline bool session_awaits_users(const struct session *session) {
    return session->front->users_standing != USERS_KNOWN && !session->is_operators && !session->is_on_copies;
}

/* What its user may do, for whoever runs a script of his (wire/transactions/script_message.h). */
struct view session_rights(const struct session *session, struct arena *arena);
/* A session for scripts is of a user with those rights from now on; empty: he may do all. */
void session_take_rights(struct front *front, struct session *session, struct view rules);

/* False, with an error written: the session's user may not run this command. Ask only if it is restricted. */
bool call_is_allowed(struct call *call);

#endif
