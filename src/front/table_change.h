/* Commands that change a cluster table (members/cluster_table.h). */
#ifndef GRAMME_FRONT_TABLE_CHANGE_H
#define GRAMME_FRONT_TABLE_CHANGE_H

#include "front/call.h"
#include "wire/table_id.h"

/* The client gets `reply`, which is RESP, once every reachable node has the change. Both views are copied. */
void table_change_submit(struct call *call, enum table_id id, struct view change, struct view reply);

#endif
