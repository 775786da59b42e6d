/* Commands that change a cluster table (members/tables/cluster_table.h). */
#ifndef GRAMME_FRONT_TABLE_CHANGE_H
#define GRAMME_FRONT_TABLE_CHANGE_H

#include "front/access/audit.h"
#include "wire/members/table_id.h"

#define ERROR_NO_MAJORITY "NOQUORUM a majority of the members is not reachable; nothing was changed"

/* The client gets `reply`, which is RESP, once every reachable node has the change. Both views are copied. The note
 * is NULL if the change is not for the audit trail. */
void table_change_submit(struct call *call, enum table_id id, const struct audit_note *note, struct view change,
                         struct view reply);

#endif
