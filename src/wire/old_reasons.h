/* Derives a reason from the text of an error, for senders that give nothing else: a member that runs release 0.3.0 or
 * earlier, and a server that the command line talks to in RESP. */
#ifndef GRAMME_WIRE_OLD_REASONS_H
#define GRAMME_WIRE_OLD_REASONS_H

#include "base/view.h"
#include "wire/operation.h"
#include "wire/reason.h"

enum reason reason_of_error_text(struct view text);
/* A command on a collection reports its error as its reply, in a result that has succeeded. */
enum reason reason_of_old_result(const struct result *result);

#endif
