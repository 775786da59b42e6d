/* Which commands can run on copies of their keys (front_call()). */
#ifndef GRAMME_FRONT_SCRIPTED_H
#define GRAMME_FRONT_SCRIPTED_H

#include "front/command.h"

struct front;

/* The command that the arguments name, with its subcommand; NULL: there is none. */
const struct command *command_named(const struct front *front, const struct view *arguments, size_t count);
bool command_runs_on_copies(const struct command *command);
/* BLPOP and its like run on copies too, without blocking, but not for a script. */
static inline bool command_blocks_on_keys(const struct command *command) {
    return (command->flags & COMMAND_BLOCKING) != 0 && command->keys.first != 0;
}

#endif
