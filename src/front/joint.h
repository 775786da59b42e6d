/* Commands that write one key based on other keys, such as RENAME, LMOVE, MSETNX and SUNIONSTORE. Each is submitted as
 * a transaction of one command (core/transactions/transactions.h), and its handler runs when the keys are locked. */
#ifndef GRAMME_FRONT_JOINT_H
#define GRAMME_FRONT_JOINT_H

#include "front/call.h"

/* Returns false if the caller must run the handler: the command lacks COMMAND_JOINT, is in a transaction already, or
 * has only one key argument. Otherwise it has begun, failed, or has to wait. Keys have the client's names. */
bool joint_run(struct call *call);
/* For the handler of a command on one key: runs the command again in a transaction at that key's coordinator. */
void joint_run_on_key(struct call *call);

#endif
