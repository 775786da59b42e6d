/* The rows of the commands for scripts and functions. */
#include "front/commands/transactions/functions.h"
#include "front/table_parts.h"

#define COST_SCRIPT "The script's work, plus reading its keys"

#define RUNS_SCRIPT                                                                                                    \
    "Locks each key at its coordinator, so the script is isolated from all other commands. In two regions, or with a " \
    "quorum of 1, two scripts can run on one key at once."
#define EVAL_FLAGS (COMMAND_NOSCRIPT | COMMAND_STALE | COMMAND_MOVABLE_KEYS)

static const struct command script_call_rows[] = {
    {"eval", run_eval, -3, EVAL_FLAGS | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING,
     COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "2.6.0", "Runs a Lua script", COST_SCRIPT, RUNS_SCRIPT,
     LEAF},
    {"evalsha", run_evalsha, -3, EVAL_FLAGS | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING,
     COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "2.6.0", "Runs a cached script by its SHA-1 digest",
     COST_SCRIPT, RUNS_SCRIPT, LEAF},
    {"eval_ro", run_eval_ro, -3, EVAL_FLAGS | COMMAND_READONLY, GROUP_SCRIPTING, COUNTED_KEYS(2, KEY_RO | KEY_ACCESS),
     NULL, "7.0.0", "Runs a read-only Lua script", COST_SCRIPT, RUNS_SCRIPT, LEAF},
    {"evalsha_ro", run_evalsha_ro, -3, EVAL_FLAGS | COMMAND_READONLY, GROUP_SCRIPTING,
     COUNTED_KEYS(2, KEY_RO | KEY_ACCESS), NULL, "7.0.0", "Runs a cached read-only script by its SHA-1 digest",
     COST_SCRIPT, RUNS_SCRIPT, LEAF},
    {"fcall", run_fcall, -3, EVAL_FLAGS | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING,
     COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "7.0.0", "Calls a function of a library", COST_SCRIPT,
     RUNS_SCRIPT, LEAF},
    {"fcall_ro", run_fcall, -3, EVAL_FLAGS | COMMAND_READONLY, GROUP_SCRIPTING, COUNTED_KEYS(2, KEY_RO | KEY_ACCESS),
     NULL, "7.0.0", "Calls a function that has the no-writes flag", COST_SCRIPT, RUNS_SCRIPT, LEAF},
};

const struct command_part script_call_command_part = PART_OF_ROWS(script_call_rows);

#define COST_LIBRARIES    "O(N) for N bytes of libraries"
#define CHANGES_LIBRARIES "Needs a majority of the members, and replies once every reachable node has the change."

static const struct command function_table[] = {
    {"load", run_function_load, -3, COMMAND_NOSCRIPT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_SCRIPTING, NO_KEYS, NULL,
     "7.0.0", "Adds or replaces a library", COST_LIBRARIES, CHANGES_LIBRARIES, PART_OF("function")},
    {"delete", run_function_delete, 3, COMMAND_NOSCRIPT | COMMAND_WRITE, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Deletes a library", COST_LIBRARIES, CHANGES_LIBRARIES, PART_OF("function")},
    {"flush", run_function_flush, -2, COMMAND_NOSCRIPT | COMMAND_WRITE, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Deletes all libraries", COST_LIBRARIES, CHANGES_LIBRARIES, PART_OF("function")},
    {"list", run_function_list, -2, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Lists the libraries and their functions", COST_LIBRARIES, NOTE_NONE, PART_OF("function")},
    {"dump", run_function_dump, 2, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Serializes all libraries in Redis' format", COST_LIBRARIES, NOTE_NONE, PART_OF("function")},
    {"restore", run_function_restore, -3, COMMAND_NOSCRIPT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_SCRIPTING, NO_KEYS,
     NULL, "7.0.0", "Loads the libraries from a dump", COST_LIBRARIES, CHANGES_LIBRARIES, PART_OF("function")},
    {"stats", run_function_stats, 2, COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Counts the libraries, and shows a long-running function", COST_CONSTANT,
     "Shows one function that has run for at least 10 ms, on any reachable node of the region.", PART_OF("function")},
    {"kill", run_function_kill, 2, COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Stops the functions that have been running for long", COST_CONSTANT,
     "Stops every function that has run for at least 10 ms, on the region's reachable nodes. It writes nothing.",
     PART_OF("function")},
    HELP_OF("function", COMMAND_ACL_SCRIPTING),
};

static const struct command script_table[] = {
    {"flush", run_script_flush, -2, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Empties the script cache", "O(N) for N cached scripts",
     "Empties the caches of all reachable nodes. An unreachable node keeps its scripts.", PART_OF("script")},
    {"exists", run_script_exists, -3, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Checks whether scripts are cached", "O(N) for N digests",
     "Finds a script that is cached on any reachable node of the region, as `EVALSHA` does.", PART_OF("script")},
    {"kill", run_script_kill, 2, COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Stops the scripts that have been running for long", COST_CONSTANT,
     "Stops every script that has run for at least 10 ms, on the region's reachable nodes. A stopped script writes "
     "nothing.",
     PART_OF("script")},
    {"load", run_script_load, 3, COMMAND_NOSCRIPT | COMMAND_STALE, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Caches a script and returns its SHA-1 digest for EVALSHA", "O(N) for a script of N bytes",
     "Sends the script to all reachable nodes, which keep it until `SCRIPT FLUSH`. Once a thread's loaded scripts fill "
     "its share of 1/16 of `memory-limit`, from 2 to 64 MiB, further ones can be evicted like those of `EVAL`.",
     PART_OF("script")},
    {"debug", run_no_scripting, 3, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "3.2.0",
     "Not supported: Gramme does not have a Lua debugger", COST_CONSTANT, NOTE_NONE, PART_OF("script")},
    HELP_OF("script", COMMAND_ACL_SCRIPTING),
};

static const struct command script_management_rows[] = {
    {"function", NULL, -2, 0, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0", "Commands for managing function libraries",
     UNDOCUMENTED, PARENT_OF(function_table)},
    {"script", NULL, -2, 0, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0", "Commands for managing the script cache",
     UNDOCUMENTED, PARENT_OF(script_table)},
};

const struct command_part script_management_command_part = PART_OF_ROWS(script_management_rows);
