/* The Redis front end's program (core/api.h): a Lua script, a function, the commands of an EXEC, or one command on
 * several keys. Each command runs through the same handler as a client's, in a front of its own whose port applies
 * operations to the transaction's copies. */
#ifndef GRAMME_FRONT_BINDING_PROGRAM_H
#define GRAMME_FRONT_BINDING_PROGRAM_H

#include "front/binding/binding.h"

/* Registers it with the core. */
void redis_program_init(struct binding *binding);

/* These two belong to the front's port, so `self` is the binding. */
bool redis_program_kill(void *self, bool of_functions);
const struct script_message *redis_program_long_function(void *self, uint64_t *ret_ran_ms);

#endif
