/* The shared settings (front/shared_settings.h) and the function libraries (script/function_table.h) as cluster tables
 * (cluster_table.h). Unlike the users, they delay neither a handshake nor the start of a node. */
#ifndef GRAMME_CORE_MEMBERS_SHARED_TABLES_H
#define GRAMME_CORE_MEMBERS_SHARED_TABLES_H

#include <stdbool.h>

struct shard;

/* The shard's front must be open. */
void shared_tables_init(struct shard *shard);

#endif
