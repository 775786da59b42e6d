/* MSET, DEL and UNLINK with several keys, as transactions of one command.
 *
 * Unlike EXEC, such a command does not stop its session: only later commands on the same keys wait for it. If it
 * exceeds a transaction's limits, it is written in smaller pieces, each of which is atomic. Inside MULTI it fails
 * instead. */
#ifndef GRAMME_FRONT_TRANSACTIONS_ATOMIC_WRITES_H
#define GRAMME_FRONT_TRANSACTIONS_ATOMIC_WRITES_H

#include "front/call.h"

enum atomic_write_kind { ATOMIC_MSET, ATOMIC_DEL };

/* Returns false if the caller must write key by key: there is only one, or the command is part of a transaction
 * already. Otherwise the command has begun, failed, or has to wait. */
bool atomic_write_run(struct call *call, enum atomic_write_kind kind);

#endif
