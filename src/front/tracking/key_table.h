/* The keys that this front's clients have read and may be caching. Each key has one version and one watch, however many
 * clients have read it. When the table is full, its oldest keys are invalidated. All keys here are stored names. */
#ifndef GRAMME_FRONT_TRACKING_KEY_TABLE_H
#define GRAMME_FRONT_TRACKING_KEY_TABLE_H

#include "front/tracking/state.h"

void key_table_init(struct key_table *table);
void key_table_release(struct key_table *table);

/* Records the read, or invalidates it at once if it cannot be watched. */
void key_table_add(struct front *front, struct cache_client *client, const struct key_access *read,
                   struct wall_time wall);
/* Invalidates the key for all clients that have read it. */
void key_table_invalidate(struct front *front, struct view key);
bool key_table_has_client(const struct cache_client *client);
/* Forgets the client's keys without invalidating them. */
void key_table_forget_client(struct front *front, struct cache_client *client);

#endif
