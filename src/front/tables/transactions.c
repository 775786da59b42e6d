/* The rows of the commands for transactions. */
#include "front/table_parts.h"

static const struct command transaction_rows[] = {
    {"multi", run_multi, 1, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY | COMMAND_AT_ONCE, GROUP_TRANSACTIONS,
     NO_KEYS, NULL, "1.2.0", "Starts queueing commands for a transaction", COST_CONSTANT, NOTE_NONE, LEAF},
    {"exec", run_exec, 1, SETUP_FLAGS | COMMAND_SKIP_SLOWLOG | COMMAND_AT_ONCE, GROUP_TRANSACTIONS, NO_KEYS, NULL,
     "1.2.0", "Runs the queued commands", "The sum of the queued commands",
     "Runs the commands on keys as one transaction, even if the keys are on different nodes. A command on the whole "
     "database, such as `KEYS` or `FLUSHDB`, must come [before or after "
     "them](../guide/transactions.md#pipelines-in-multi).",
     LEAF},
    {"discard", run_discard, 1, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY | COMMAND_AT_ONCE, GROUP_TRANSACTIONS,
     NO_KEYS, NULL, "2.0.0", "Discards the queued commands", COST_CONSTANT, NOTE_NONE, LEAF},
    {"watch", run_watch, -2, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY | COMMAND_AT_ONCE, GROUP_TRANSACTIONS,
     ALL_KEYS(KEY_RO), NULL, "2.2.0", "Makes the next EXEC fail if any of the keys changes", COST_KEYS,
     "The keys can be on different nodes.", LEAF},
    {"unwatch", run_unwatch, 1, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY, GROUP_TRANSACTIONS, NO_KEYS, NULL,
     "2.2.0", "Stops watching all keys", COST_CONSTANT, NOTE_NONE, LEAF},
};

const struct command_part transaction_command_part = PART_OF_ROWS(transaction_rows);
