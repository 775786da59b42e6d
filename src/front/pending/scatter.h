/* A *scatter* is a pending command with one operation for each key, of which at most SCATTER_WINDOW are in flight. */
#ifndef GRAMME_FRONT_PENDING_SCATTER_H
#define GRAMME_FRONT_PENDING_SCATTER_H

#include "front/pending/pending.h"

/* `arguments` without the command's name. What does not fit the window is copied, and the session's scatter set. */
void scatter_begin(struct front *front, struct pending *pending, const struct view *arguments);
/* For next(), once all parts of a command that is alone are answered: adds reads, as sized pairs of key and value. The
 * session submits them. On copies, the handler must call scatter_continue() instead. */
void scatter_extend(struct answer *answer, struct view pairs, uint32_t count);
bool scatter_has_room(const struct pending *pending);
void scatter_continue(struct front *front, struct session *session);

#endif
