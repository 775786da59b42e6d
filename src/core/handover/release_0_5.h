/* Hands partitions to and from members that run release 0.5.0. Delete this file together with protocol 12.
 *
 * Such a member makes no claims. It coordinates whenever it is the first reachable replica, and has a handover only for
 * a move or an impairment, which all members learn of. The former coordinator then refuses forwarded writes, and sends
 * HANDED_OVER when its own have ended. The new one waits for that, but only for half of `deadline-ms`. Every change
 * that involves such a member therefore breaks the partition's locks. */
#ifndef GRAMME_CORE_HANDOVER_RELEASE_0_5_H
#define GRAMME_CORE_HANDOVER_RELEASE_0_5_H

#include "handover/handover_state.h"

enum change_kind { CHANGE_UNANNOUNCED, CHANGE_ANNOUNCED };

bool release_0_5_runs_at(const struct shard *shard, struct member_index member);
bool release_0_5_coordinates(const struct shard *shard, struct partition partition);
/* Looks for partitions whose first replica has changed, and ends this node's claims on them with `yield`. */
void release_0_5_follow(struct shard *shard, enum change_kind kind,
                        void (*yield)(struct shard *shard, struct claim *claim));
/* Sends HANDED_OVER if it is due. */
void release_0_5_send(struct shard *shard, const struct claim *claim);
void release_0_5_receive(struct shard *shard, struct partition partition, struct member_index from);
bool release_0_5_is_awaited(const struct shard *shard, struct partition partition);
/* Whether a forwarded write must be refused, so that its sender tries the new coordinator. */
bool release_0_5_refuses(const struct shard *shard, struct partition partition);

#endif
