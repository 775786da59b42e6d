/* The errors that report one of Gramme's own limits, as opposed to a mistake in the command. Redis would have run the
 * command, so a script cannot be expected to handle them: a script that ends with one writes nothing. */
#ifndef GRAMME_WIRE_LIMIT_ERRORS_H
#define GRAMME_WIRE_LIMIT_ERRORS_H

#include "base/view.h"

#define LIMIT_ERROR_REPLY                                                                                              \
    "ERR the reply would be longer than 64 MiB or a quarter of memory-limit; nothing was written. Ask for less at a "  \
    "time"
#define LIMIT_ERROR_VALUES "ERR the values together are longer than 64 MiB"
#define LIMIT_ERROR_WHOLE_COLLECTION                                                                                   \
    "ERR the collection is larger than 64 MiB or than memory-limit allows: read it by HSCAN, SSCAN, ZSCAN or LRANGE"
#define LIMIT_ERROR_ELEMENTS                                                                                           \
    "ERR the command needs more memory than memory-limit allows for one; nothing was written. Use a shorter range or " \
    "a smaller count"
#define LIMIT_ERROR_TRANSACTION_MEMORY                                                                                 \
    "ERR the script or transaction needs more memory than memory-limit allows for one; nothing was written. Use "      \
    "fewer or smaller keys at a time"
#define LIMIT_ERROR_TRANSACTION_WORK "ERR the script's commands read and write more than 2 GiB; nothing was written"
#define LIMIT_ERROR_TRANSACTION_TIME                                                                                   \
    "ERR the transaction takes too long; nothing was written. Send fewer commands at a time"
#define LIMIT_ERROR_SLOT_WRITES                                                                                        \
    "ERR the transaction's writes to one slot together are larger than 95 MiB; nothing was written"
#define LIMIT_ERROR_TRANSACTION_KEYS "ERR more than 4096 keys; nothing was written"
#define LIMIT_ERROR_SCRIPT_KEYS                                                                                        \
    "ERR the script uses more than 4096 keys, or asks for them one by one too often; nothing was written"
#define LIMIT_ERROR_LONG_RUN "ERR the script ran for too long to change keys of several partitions; nothing was written"

/* Whether the text reports a limit. A script may have wrapped the error in words of its own. */
bool limit_error_in(struct view text);

#endif
