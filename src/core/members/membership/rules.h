/* Which change of members an operator may ask for now. */
#ifndef GRAMME_CORE_MEMBERS_MEMBERSHIP_RULES_H
#define GRAMME_CORE_MEMBERS_MEMBERSHIP_RULES_H

#include "ring/membership.h"

struct shard;

/* Why these events may not be the next entry; NULL: they may. */
const char *rules_problem(const struct shard *shard, const struct membership *asked);

/* If the event changes a zone, fills in the rest of the member's current record. */
void rules_complete_event(const struct shard *shard, struct membership_event *event);

#endif
