/* `gramme import --follow`. See docs/internals/import.md.
 *
 *      ATTACHING -> COPYING -> FOLLOWING --the operator--> DRAINING --no more writes--> COMPARING --equal--> DONE
 *                                                             ^                            |
 *                                                             +--a write or a difference---+
 *
 * A gap in the changes leads from any state back to ATTACHING. DONE means that one whole pass, which began after all
 * writes in doubt had settled, found no difference, and that neither the source nor its primary took a write during
 * that pass. */
#ifndef GRAMME_CLI_FOLLOW_FOLLOW_H
#define GRAMME_CLI_FOLLOW_FOLLOW_H

#include "cli/import/from_server.h"

void follow_until_cut_over(struct server_import *server);

#endif
