/* Commands that change a key by what other keys hold: RENAME, LMOVE, MSETNX, SUNIONSTORE and their like. They run as a
 * transaction of one command (core/transactions/transactions.h), so nobody comes between. Inside that transaction they
 * run step by step, as their files in commands/ say; so do those that wait for something to move. */
#ifndef GRAMME_FRONT_JOINT_H
#define GRAMME_FRONT_JOINT_H

#include "front/call.h"

/* True: it is one of them, and was begun, or has to wait. The arguments are as they were typed. */
bool joint_run(struct call *call);
/* For the handler of a command on one key: runs the command again in a transaction at that key's coordinator. */
void joint_run_on_key(struct call *call);

/* Whether a transaction on these keys runs in its client's shard. In one slot it is cheaper at the coordinator. Across
 * slots it is not, and if it were forwarded, the death of that node would leave it in doubt. */
bool joint_runs_here(const struct view *keys, size_t count);

#endif
