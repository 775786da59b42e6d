/* Macros for the rows of command tables (command_info.h). */
#ifndef GRAMME_WIRE_RESP_COMMAND_ROWS_H
#define GRAMME_WIRE_RESP_COMMAND_ROWS_H

#include "wire/resp/command_info.h"

#define TIP_RANDOM_ORDER  "nondeterministic_output_order"
#define TIP_RANDOM_OUTPUT "nondeterministic_output"

/* Flags that often go together. */
#define SETUP_FLAGS             (COMMAND_NOSCRIPT | COMMAND_LOADING | COMMAND_STALE)
#define ACCESS_FLAGS            (SETUP_FLAGS | COMMAND_FAST | COMMAND_NO_AUTH | COMMAND_ALLOW_BUSY)
#define ANY_FLAGS               (COMMAND_LOADING | COMMAND_STALE)
#define ADD_FLAGS               (COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_FAST)
#define READ_FLAGS              (COMMAND_READONLY | COMMAND_FAST)
#define LISTEN_FLAGS            (COMMAND_PUBSUB | SETUP_FLAGS | COMMAND_LISTENER)
#define TELL_FLAGS              (COMMAND_PUBSUB | ANY_FLAGS)
#define ADMIN_FLAGS             (COMMAND_ADMIN | SETUP_FLAGS)

#define NO_KEYS                 {0, 0, 0, 0, 0}
#define ONE_KEY(flags)          {1, 1, 1, (flags), 0}
#define SECOND_KEY(flags)       {2, 2, 1, (flags), 0}
#define TWO_KEYS(flags)         {1, 2, 1, (flags), 0}
#define KEYS_FROM_SECOND(flags) {2, -1, 1, (flags), 0}
#define ALL_KEYS(flags)         {1, -1, 1, (flags), 0}
#define KEYS_BEFORE_LAST(flags) {1, -2, 1, (flags), 0}
/* The argument before the first key gives the number of keys. */
#define COUNTED_KEYS(counted_by, flags) {(counted_by) + 1, 0, 1, (flags), (counted_by)}
/* COMMAND tells clients to look for the word STREAMS from the argument `first` on. */
#define STREAM_KEYS(first, flags) {(first), -1, 1, (flags), KEYS_BEHIND_STREAMS}
#define STORE_OPTION(first)       {(first), (first), 1, KEY_OW | KEY_UPDATE, KEY_AFTER_STORE}
#define ALL_PAIRS(flags)          {1, -1, 2, (flags), 0}

/* The cost and the note of a command that the reference does not list. */
#define UNDOCUMENTED NULL, NULL

/* The last four columns of a row: parent, subcommands, their number, and later keys. */
#define LEAF             NULL, NULL, 0, NO_KEYS
#define PART_OF(parent)  (parent), NULL, 0, NO_KEYS
#define PARENT_OF(parts) NULL, (parts), sizeof(parts) / sizeof((parts)[0]), NO_KEYS
/* The second key, or the sources of BITOP, have flags of their own. */
#define TARGET(flags)  NULL, NULL, 0, SECOND_KEY(flags)
#define SOURCES(flags) NULL, NULL, 0, {3, -1, 1, (flags), 0}
/* All keys after the first have flags of their own. */
#define SOURCES_BEHIND_FIRST(flags) NULL, NULL, 0, KEYS_FROM_SECOND(flags)

#endif
