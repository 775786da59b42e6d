/* The command table: what COMMAND tells of each command, and the function that runs it. One table serves dispatch,
 * arity errors and COMMAND, so that they cannot disagree. Source: Redis command reference, COMMAND and key
 * specifications. */
#ifndef GRAMME_FRONT_COMMAND_H
#define GRAMME_FRONT_COMMAND_H

#include "base/view.h"
#include "wire/resp/command_info.h"

/* A command or subcommand that is known only by its full name, and why it does not run. */
struct refusal {
    const char *name;
    const char *reason;
};

/* Every command, in the order of COMMAND; NULL behind the last. */
const struct command *command_at(size_t place);
size_t command_count(void);
/* The function that runs the command, or NULL if only its subcommands run. */
command_handler *command_handler_of(const struct command *command);
/* What Redis has and Gramme refuses, each with a reason that goes behind "'name' is not supported". */
const struct refusal *refusal_table(size_t *ret_count);

/* NULL if there is none; case does not matter. */
const struct refusal *refusal_of_subcommand(const struct command *parent, struct view name);

enum { COMMAND_INDEX_SLOTS = 1024 };

/* Names to commands and refusals, built once per front. */
struct command_index {
    uint16_t slots[COMMAND_INDEX_SLOTS]; /* places, 1-based, refusals behind the commands; 0: empty */
    const struct command *commands[COMMAND_INDEX_SLOTS / 2];
    size_t count; /* of the commands */
};

void command_index_init(struct command_index *index);
/* NULL for both when the name is unknown; case does not matter. */
const struct command *command_find(const struct command_index *index, struct view name,
                                   const struct refusal **ret_refusal);
const struct command *command_find_subcommand(const struct command *command, struct view name);
bool command_accepts(const struct command *command, size_t count);
static inline bool command_counts_as_write(const struct command *command) {
    return (command->flags & (COMMAND_WRITE | COMMAND_MAY_REPLICATE)) != 0;
}
/* EVAL, EVALSHA and their read-only forms. */
static inline bool command_runs_script(const struct command *command) {
    return command->group == GROUP_SCRIPTING && command->keys.first != 0;
}
/* The place of the next key among the arguments, behind `after`, 0 to begin with; 0: there is none. */
size_t command_next_key(const struct command *command, const struct view *arguments, size_t count, size_t after);

static inline bool command_sorts(const struct command *command) {
    return (command->flags & COMMAND_ACL_SORTABLE) != 0;
}
/* Like command_next_key(), for the BY and GET arguments of SORT that have a star. */
size_t command_next_pattern(const struct view *arguments, size_t count, size_t after);

/* What the command does to the key at that place: of enum key_flag, as its options have it. */
uint32_t command_key_flags(const struct command *command, const struct view *arguments, size_t count, size_t key);

enum { COMMAND_NAME_BYTES = 48 };
/* "get", "client|setname"; without a terminating zero. Returns the size. */
size_t command_full_name(const struct command *command, char name[COMMAND_NAME_BYTES]);

#endif
