/* Closes connections that are of no more use to their clients, so that the clients notice and connect again.
 *
 * A dismissed session takes no more input and no more messages. The commands that have arrived still run, and the
 * connection closes after their replies, or when one of them blocks. */
#ifndef GRAMME_FRONT_DISMISSAL_H
#define GRAMME_FRONT_DISMISSAL_H

#include "base/identity.h"
#include "wire/events/publish_message.h"

struct front;

/* Dismisses the sessions that were open at `lost_at`, and have a subscription that the feed may have served. */
void front_dismiss_subscribers(struct front *front, enum feed_kind feed, struct instant lost_at);
/* Dismisses the sessions that were open at `opened_by`, except those that seem to examine or repair the node, and
 * those that had just connected. A later call dismisses those too, if they have gone on to other commands. */
void front_dismiss_clients(struct front *front, struct instant opened_by);

#endif
