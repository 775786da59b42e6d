/* The rules that a membership change must follow in a cluster with regions (ring/regions.h). */
#ifndef GRAMME_CORE_MEMBERS_MEMBERSHIP_REGION_RULES_H
#define GRAMME_CORE_MEMBERS_MEMBERSHIP_REGION_RULES_H

#include "ring/regions.h"

/* Returns NULL, or the reason why `event` cannot be part of the change `asked`. */
const char *region_rules_problem(const struct ring *ring, const struct membership *asked,
                                 const struct membership_event *event);

#endif
