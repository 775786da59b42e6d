/* Transactions run as if one after the other, unless their keys have sloppy requests. A client whose reply breaks
 * isolation marks its operation as suspect (sim/clients/client_transactions.c). At the end of the run a suspect is a
 * violation, unless it or an operation that overlapped it ran in a window (sim/checkers/excuses.h). */
#ifndef GRAMME_SIM_CHECKERS_ISOLATION_H
#define GRAMME_SIM_CHECKERS_ISOLATION_H

#include "sim/checkers/history.h"

/* The excuse for a breach of isolation that involves the operation's keys from `since` to the operation's end. */
enum excuse isolation_excuse(const struct history *history, const struct op_record *operation, struct instant since);
/* Grants the suspects their excuses. Returns the first suspect that has none, or NULL. */
const struct op_record *isolation_find_breach(struct history *history);

#endif
