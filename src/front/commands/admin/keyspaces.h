/* What CONFIG SET shares with GRAMME.KEYSPACE SET. */
#ifndef GRAMME_FRONT_COMMANDS_ADMIN_KEYSPACES_H
#define GRAMME_FRONT_COMMANDS_ADMIN_KEYSPACES_H

#include "front/call.h"
#include "ring/keyspace.h"

/* Whether the name is maxmemory or maxmemory-policy. */
bool is_budget_setting(struct view name);
/* Sets one of those two in the keyspace. Returns NULL, or what is wrong with the value. */
const char *read_budget_setting(struct view name, struct view value, struct keyspace *keyspace);
/* Replies once every member has the change. */
void submit_keyspace_change(struct call *call, const struct keyspace_change *change);

#endif
