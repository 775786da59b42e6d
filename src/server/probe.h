/* The readiness of the node as a whole, for /health/ready, INFO, the log and the service manager. */
#ifndef GRAMME_SERVER_PROBE_H
#define GRAMME_SERVER_PROBE_H

#include "shared/readiness_state.h"

#include <stdbool.h>

struct node;

/* The state of the shard that is furthest from ready. Any thread may call this. */
enum readiness_state probe_state(const struct node *node);
/* Whether a shard reaches too few members to serve most keys. Any thread may call this. */
bool probe_is_isolated(const struct node *node);
/* A clause that follows the node's name: "is joining the cluster and ...". */
const char *probe_explanation(enum readiness_state state);

#endif
