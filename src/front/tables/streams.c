/* The rows of the stream commands that do not have exactly one key as their first argument. Their handlers at the key's
 * coordinator are in types/streams/stream_reads.c, stream_xgroup.c and stream_xinfo.c. */
#include "front/commands/commands.h"
#include "front/table_parts.h"

#define CREATES    (COMMAND_WRITE | COMMAND_DENYOOM)
#define READS_MANY (COMMAND_BLOCKING | COMMAND_MOVABLE_KEYS)

static const struct command xgroup_rows[] = {
    {"create", run_on_type, -5, CREATES, GROUP_STREAM, SECOND_KEY(KEY_RW | KEY_INSERT), NULL, "5.0.0",
     "Creates a consumer group", COST_LOOKUP,
     "`$` skips the entries that the stream has now, and not those that arrive late.", PART_OF("xgroup")},
    {"setid", run_on_type, -5, COMMAND_WRITE, GROUP_STREAM, SECOND_KEY(KEY_RW | KEY_UPDATE), NULL, "5.0.0",
     "Sets the ID after which a group continues", COST_LOOKUP,
     "If the group is also used on the other side of a network partition, it continues at the earlier position.",
     PART_OF("xgroup")},
    {"destroy", run_on_type, 4, COMMAND_WRITE, GROUP_STREAM, SECOND_KEY(KEY_RW | KEY_DELETE), NULL, "5.0.0",
     "Removes a consumer group", COST_LOOKUP, "A read on the other side of a network partition keeps the group.",
     PART_OF("xgroup")},
    {"createconsumer", run_on_type, 5, CREATES, GROUP_STREAM, SECOND_KEY(KEY_RW | KEY_INSERT), NULL, "6.2.0",
     "Adds a consumer to a group", COST_LOOKUP, NOTE_NONE, PART_OF("xgroup")},
    {"delconsumer", run_on_type, 5, COMMAND_WRITE, GROUP_STREAM, SECOND_KEY(KEY_RW | KEY_DELETE), NULL, "5.0.0",
     "Removes a consumer and its pending entries", "O(M log N)", NOTE_NONE, PART_OF("xgroup")},
    {"help", run_help, 2, ANY_FLAGS, GROUP_STREAM, NO_KEYS, NULL, "5.0.0", "Lists the subcommands", UNDOCUMENTED,
     PART_OF("xgroup")},
};

static const struct command xinfo_rows[] = {
    {"stream", run_on_type, -3, COMMAND_READONLY, GROUP_STREAM, SECOND_KEY(KEY_RO | KEY_ACCESS), NULL, "5.0.0",
     "Describes a stream", "O(M log N)",
     "The `radix-tree` fields are estimates of what Redis would report. `entries-added` can miss entries that were "
     "removed during a network partition.",
     PART_OF("xinfo")},
    {"groups", run_on_type, 3, COMMAND_READONLY, GROUP_STREAM, SECOND_KEY(KEY_RO | KEY_ACCESS), NULL, "5.0.0",
     "Lists a stream's consumer groups", "O(M log N)",
     "The group has delivered every entry up to `last-delivered-id`, so that ID goes back when an entry arrives late.",
     PART_OF("xinfo")},
    {"consumers", run_on_type, 4, COMMAND_READONLY, GROUP_STREAM, SECOND_KEY(KEY_RO | KEY_ACCESS), TIP_RANDOM_OUTPUT,
     "5.0.0", "Lists a group's consumers", "O(M log N)",
     "`idle` can be up to a second too long, because a read that makes no entry pending is recorded at most once a "
     "second.",
     PART_OF("xinfo")},
    {"help", run_help, 2, ANY_FLAGS, GROUP_STREAM, NO_KEYS, NULL, "5.0.0", "Lists the subcommands", UNDOCUMENTED,
     PART_OF("xinfo")},
};

static const struct command rows[] = {
    {"xread", run_xread, -4, COMMAND_READONLY | READS_MANY, GROUP_STREAM, STREAM_KEYS(1, KEY_RO | KEY_ACCESS), NULL,
     "5.0.0", "Returns the entries after a given ID from one or more streams", "O(log N + M) for each stream",
     "With `BLOCK`, a new entry wakes all waiting readers. When a network partition heals, entries can appear before "
     "an ID that a reader has already passed, and that reader misses them. A consumer group does not.",
     LEAF},
    {"xreadgroup", run_xread, -7, COMMAND_WRITE | READS_MANY, GROUP_STREAM, STREAM_KEYS(4, KEY_RO | KEY_ACCESS), NULL,
     "5.0.0", "Delivers new entries to a consumer of a group, or repeats its pending entries", "O(M log N)",
     "A group also delivers entries that arrive late, with a smaller ID. After a failure, an entry can be delivered "
     "twice. One call stops after 10,000 entries or 4 MiB from each stream. `CLAIM` examines up to 10,000 "
     "pending entries.",
     LEAF},
    {"xgroup", NULL, -2, 0, GROUP_STREAM, NO_KEYS, NULL, "5.0.0", "Manages consumer groups", UNDOCUMENTED,
     PARENT_OF(xgroup_rows)},
    {"xinfo", NULL, -2, 0, GROUP_STREAM, NO_KEYS, NULL, "5.0.0", "Describes streams and their consumer groups",
     UNDOCUMENTED, PARENT_OF(xinfo_rows)},
};

const struct command_part stream_command_part = PART_OF_ROWS(rows);
