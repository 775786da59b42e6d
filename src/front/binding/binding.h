/* Connects a front (front/front.h) to the core of its shard (core/api.h). */
#ifndef GRAMME_FRONT_BINDING_BINDING_H
#define GRAMME_FRONT_BINDING_BINDING_H

#include "base/pool.h"
#include "front/binding/read_prediction.h"
#include "front/front.h"

struct binding {
    struct shard *core;
    struct front *front;
    struct core_client client;
    struct program program;
    struct pool program_states;
    struct script_history script_history;
    struct cache_listener caches;
    bool enforces_table_limits; /* the current value of that setting, for the DynamoDB API */
};

/* The core supplies those options that are among its `struct core_facts`. The binding must not move afterwards. */
void binding_init(struct binding *binding, struct shard *core, struct front_options options,
                  const struct front_driver *driver);
/* The core must have been stopped. */
void binding_release(struct binding *binding);
/* Delivers the result of an operation, or of a request to the driver. `self` is the binding. */
void binding_complete(void *self, uint64_t token, const struct result *result);

/* ---- between the files of this folder ---- */

struct front_port binding_port(struct binding *binding, const struct front_driver *driver);

#endif
