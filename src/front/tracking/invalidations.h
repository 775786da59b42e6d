/* Queues a client's invalidations, and sends them in the right place among its replies.
 *
 * An invalidation that overtook the reply to a read would leave that reply in the cache for ever. So invalidations wait
 * until the connection has no reply outstanding, and the connection begins no new command meanwhile. */
#ifndef GRAMME_FRONT_TRACKING_INVALIDATIONS_H
#define GRAMME_FRONT_TRACKING_INVALIDATIONS_H

#include "front/tracking/state.h"

/* Names are those that the client uses, without a database. A queue that grows too long turns into a flush. */
void invalidations_add_key(struct front *front, struct cache_client *client, struct view name);
void invalidations_add_to_prefix(struct front *front, struct client_prefix *prefix, struct view name);
void invalidations_add_flush(struct front *front, struct cache_client *client);
void invalidations_add_redirected(struct front *front, struct cache_client *client, struct view keys);
void invalidations_break_redirect(struct front *front, struct cache_client *client);

/* For NOLOOP. It may leave the key in a long queue. */
void invalidations_withdraw(struct cache_client *client, struct view name);
void invalidations_discard_own(struct cache_client *client);

/* Does nothing if they must still wait. */
void invalidations_send(struct front *front, struct session *session);

#endif
