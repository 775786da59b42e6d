/* The operator's door to the membership: OPERATION_MEMBERS, which goes to the first shard of the node that was asked.
 * Its value says what is wanted:
 *
 *      STATUS                    JSON: version, phase, and of each member how far it is
 *      LOG version               the log's entries later than that (ring/membership.h), for a node that joins
 *      CHANGE events             the next entry (members/membership/council.h): its lamport times and issuers are put
 * in here STAGE events, UNSTAGE id  prepares changes, or drops what was prepared of a node (zero: all): admin/stage.h
 *      COMMIT [digest]           what is staged becomes entries, if the digest, where there is one, is still that of it
 *      FORCE events              starts to declare members dead without a majority (admin/forced_removal.h)
 *      ACKNOWLEDGE_LOSS          ends the report of lost data (members/gossip/data_loss.h)
 *      FINISH_UPGRADE            raises the cluster version (members/membership/cluster_version.h)
 *      SEEK address challenge    what a node that has yet to join needs to know, so that it can start as a member as
 *           request proof        soon as it finds itself in the log (server/discovery/joining.h)
 *
 * The answer's object carries the text. */
#ifndef GRAMME_CORE_ADMIN_OPERATOR_H
#define GRAMME_CORE_ADMIN_OPERATOR_H

#include "shared/origin.h"
#include "wire/members/members_message.h"

struct shard;

/* A SEEK with this id only checks its cluster id and secret, and is not listed as a node that waits to join. */
#define MEMBERS_INQUIRY_ID ((struct node_id){"only an inquiry"})

/* Appends what STATUS answers, but names no client, because any monitoring user may read it. First shard. */
void members_describe(const struct shard *shard, struct buffer *text);

void members_asked(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
