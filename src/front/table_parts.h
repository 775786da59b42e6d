/* The tables of the commands that the front runs itself. A table is in front/tables/, or at the end of the file that
 * has its handlers. Names, arities, flags, key positions and tips are those that Redis reports. */
#ifndef GRAMME_FRONT_TABLE_PARTS_H
#define GRAMME_FRONT_TABLE_PARTS_H

#include "front/commands/commands.h"
#include "types/notes.h"
#include "wire/resp/command_rows.h"

struct command_part {
    const struct command *commands;
    size_t count;
};

#define PART_OF_ROWS(rows) {(rows), sizeof(rows) / sizeof((rows)[0])}

#define NOTE_OF_REGION     "Covers [the whole region](../guide/compatibility.md#commands-for-the-whole-server)."

#define HELP_OF(parent, flags)                                                                                         \
    {"help",         run_help, 2,       ANY_FLAGS | (flags),     GROUP_SERVER,                                         \
     NO_KEYS,        NULL,     "5.0.0", "Lists the subcommands", UNDOCUMENTED,                                         \
     PART_OF(parent)}

#define COST_KEYS       "O(N) for N keys"
#define COST_BYTES      "O(N) for a value of N bytes"
#define COST_PARTITIONS "O(N) for N partitions"
#define COST_MEMBERS    "O(N) for N members"
#define COST_ENTRIES    "O(N) for N entries"

/* A new table must also be listed in table.c. */
extern const struct command_part connection_command_part;
extern const struct command_part string_command_part;
extern const struct command_part key_command_part;
extern const struct command_part gramme_command_part;
extern const struct command_part pubsub_command_part;
extern const struct command_part script_call_command_part;
extern const struct command_part transaction_command_part;
extern const struct command_part administration_command_part;
extern const struct command_part script_management_command_part;
extern const struct command_part inspection_command_part;
extern const struct command_part sentinel_command_part;
extern const struct command_part queue_command_part;
extern const struct command_part stream_command_part;
extern const struct command_part hyperloglog_command_part;

#endif
