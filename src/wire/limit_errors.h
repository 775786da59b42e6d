/* The errors that report one of Gramme's own limits, as opposed to a mistake in the command. Redis would have run the
 * command, so a script cannot be expected to handle them: a script that ends with one writes nothing. Report them
 * with REASON_LIMIT (reason.h). */
#ifndef GRAMME_WIRE_LIMIT_ERRORS_H
#define GRAMME_WIRE_LIMIT_ERRORS_H

#define LIMIT_ERROR_REPLY                                                                                              \
    "ERR the reply would be longer than 64 MiB or a quarter of memory-limit; nothing was written. Request less data "  \
    "at a time"
#define LIMIT_ERROR_STRING "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
#define LIMIT_ERROR_VALUES "ERR the values together are longer than 64 MiB, the limit for one reply"
#define LIMIT_ERROR_WHOLE_COLLECTION                                                                                   \
    "ERR the collection is larger than one command can read (64 MiB, or less with a low memory-limit); read it in "    \
    "parts with HSCAN, SSCAN, ZSCAN, LRANGE or XRANGE"
#define LIMIT_ERROR_ELEMENTS                                                                                           \
    "ERR the command needs more memory than memory-limit allows for one command; nothing was written. Send or ask "    \
    "for fewer elements at a time"
#define LIMIT_ERROR_TRANSACTION_MEMORY                                                                                 \
    "ERR the script or transaction needs more memory than script-memory-limit allows; nothing was written. Use fewer " \
    "or smaller keys at a time, or raise that setting"
#define LIMIT_ERROR_TRANSACTION_TIME                                                                                   \
    "ERR the script or transaction ran for longer than busy-reply-threshold allows; nothing was written. Do less "     \
    "work per call, or raise that setting"
#define LIMIT_ERROR_LUA_VALUE                                                                                          \
    "ERR a Lua string or table would be larger than 64 MiB; nothing was written. Keep the data in smaller parts"
#define LIMIT_ERROR_SLOT_WRITES                                                                                        \
    "ERR the transaction's writes to one slot together are larger than 95 MiB; nothing was written. Split the "        \
    "transaction"
#define LIMIT_ERROR_TRANSFER_KEYS                                                                                      \
    "ERR the command combines more than 4096 keys into a large collection; nothing was written. Use fewer keys at a "  \
    "time"
#define LIMIT_ERROR_SORT_PATTERNS                                                                                      \
    "ERR SORT with patterns and STORE can read 131072 keys and store as many elements; nothing was written. Leave "    \
    "out STORE and push the result"
#define LIMIT_ERROR_ONE_STEP                                                                                           \
    "ERR collection is too large for this command in a script or transaction; nothing was written. Run the command "   \
    "on its own"
/* Clients do not see this one. Their node runs the command again with `in_steps`. */
#define LIMIT_ERROR_NEEDS_STEPS "ERR internal error: the command must run in several steps; nothing was written"
#define LIMIT_ERROR_HISTORY                                                                                            \
    "ERR the key's history is too long: its version vector would exceed 65536 entries; write the data to a new key"

#endif
