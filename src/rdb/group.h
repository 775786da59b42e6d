/* Builds a consumer group (visitor.h) in an arena. */
#ifndef GRAMME_RDB_GROUP_H
#define GRAMME_RDB_GROUP_H

#include "base/name_index.h"
#include "rdb/visitor.h"

/* Returns the new consumer's index. Borrows the name. */
size_t rdb_group_add_consumer(struct rdb_group *group, struct view name, struct arena *arena);
/* Returns the consumer's index, and adds it with a copy of the name if it is new. `names` has all consumers so far. */
size_t rdb_group_consumer(struct rdb_group *group, struct name_index *names, struct view name);
void rdb_group_add_pending(struct rdb_group *group, struct rdb_pending pending, struct arena *arena);

#endif
