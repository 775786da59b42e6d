/* Members report their *room* to each other: how many more bytes their disks take before SPACE_LOW (base/disk_space.h).
 * A backup, a restore or a backfill fills the disks of all its replicas, and any node may be running it.
 *
 * A report belongs to its connection, so none outlives the process that sent it. */
#ifndef GRAMME_CORE_LINKS_COPY_ROOM_H
#define GRAMME_CORE_LINKS_COPY_ROOM_H

#include "links/lane.h"

/* Call it when a link has come up. */
void copy_room_greet(struct shard *shard, struct link *link);
void copy_room_tick(struct shard *shard);
void copy_room_receive(struct shard *shard, const struct source *source, struct view body);
/* UINT64_MAX if the member has no disk, is unreachable or runs release 0.5.0. The member may be this node. */
uint64_t copy_room_of(const struct shard *shard, struct member_index member);

#endif
