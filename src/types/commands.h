/* The commands on collections. A file of handlers ends with a table that has one row for each of its commands.
 * The front takes a command's arity, keys and documentation from that row, and the key's coordinator finds the same row
 * by name and runs its handler. So a new command needs one handler and one row, and its arguments in
 * front/tables/syntax.c. */
#ifndef GRAMME_TYPES_COMMANDS_H
#define GRAMME_TYPES_COMMANDS_H

#include "types/notes.h"
#include "types/type_call.h"
#include "wire/resp/command_rows.h"

/* A command on one key. The columns from `arity` to `note` are those of `struct command`. */
/* clang-format off */
#define ON_KEY(name, handler, use, arity, flags, group, keys, tips, since, summary, cost, note) \
    {{name, NULL, arity, (flags) | COMMAND_ON_COLLECTION, group, keys, tips, since, summary, cost, note, LEAF}, \
     handler, use, ROUTE_KEY}

/* A command that removes a range of members by name, which can take several writes. */
#define REMOVAL(name, handler, arity, flags, group, keys, tips, since, summary, cost, note) \
    {{name, NULL, arity, (flags) | COMMAND_ON_COLLECTION, group, keys, tips, since, summary, cost, note, LEAF}, \
     handler, TYPE_WRITES, ROUTE_REMOVAL}

/* A command that can have several keys. */
#define ON_KEYS(name, handler, use, route, arity, flags, group, keys, later, tips, since, summary, cost, note) \
    {{name, NULL, arity, (flags) | COMMAND_ON_COLLECTION, group, keys, tips, since, summary, cost, note, \
      NULL, NULL, 0, later}, handler, use, route}

/* A command that only nodes send. These rows come last in their table. */
#define INTERNAL(full_name, handler, use) {{.name = (full_name)}, handler, use, ROUTE_INTERNAL}
/* Likewise for a write that stands for a client's command on a stream. `command_flags` may have COMMAND_DENYOOM. */
#define INTERNAL_ON_STREAM(full_name, handler, command_flags) \
    {{.name = (full_name), .flags = (command_flags), .group = GROUP_STREAM}, handler, TYPE_WRITES, ROUTE_INTERNAL}
/* clang-format on */

struct type_table {
    const struct type_command *rows;
    size_t count;
};

#define TYPE_TABLE(rows) {(rows), sizeof(rows) / sizeof((rows)[0])}

/* A new table must be listed in commands.c, and also in front/table.c if clients can send its commands. */
extern const struct type_table hash_commands;
extern const struct type_table hash_expiry_commands;
extern const struct type_table set_commands;
extern const struct type_table set_operation_commands;
extern const struct type_table sorted_set_commands;
extern const struct type_table sorted_set_range_commands;
extern const struct type_table sorted_set_operation_commands;
extern const struct type_table list_commands;
extern const struct type_table stream_commands;
extern const struct type_table stream_pending_commands;
extern const struct type_table stream_read_commands;
extern const struct type_table stream_xgroup_commands;
extern const struct type_table stream_xinfo_commands;
extern const struct type_table geo_commands;
extern const struct type_table sort_commands;
extern const struct type_table queue_commands;
extern const struct type_table fill_commands;
extern const struct type_table row_commands;
extern const struct type_table encoding_commands;
extern const struct type_table whole_value_commands;

/* All commands, including the internal ones. Returns NULL after the last. */
const struct type_command *type_command_at(size_t place);

#endif
