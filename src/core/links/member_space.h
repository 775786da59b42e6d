/* The space on each member's disk (base/load/disk_space.h). A coordinator refuses a write while the replicas still have
 * their reserves, and a copy stays within the room of its replicas.
 *
 * A member reports on each connection when it comes up and after every notable change, and repeats the report a few
 * times in case it was lost. Its level stays while it is unreachable, because a restart frees no space. No safety rule
 * relies on a report's being up to date. */
#ifndef GRAMME_CORE_LINKS_MEMBER_SPACE_H
#define GRAMME_CORE_LINKS_MEMBER_SPACE_H

#include "links/lane.h"
#include "shared/shard_state.h"

/* Call it when a link has come up. */
void member_space_greet(struct shard *shard, struct link *link);
void member_space_tick(struct shard *shard);
void member_space_receive(struct shard *shard, const struct source *source, struct view body);

/* The member may be this node. */
enum space_level member_space_level(const struct shard *shard, struct member_index member);
/* How many of the members have reached the level. */
uint32_t member_space_count(const struct shard *shard, const struct member_index *members, size_t count,
                            enum space_level level);
/* The bytes until SPACE_LOW, or UINT64_MAX if the member is unreachable or has no disk. */
uint64_t member_space_room(const struct shard *shard, struct member_index member);
/* How many more bytes copies may store on the member (base/load/copy_space.h), or UINT64_MAX if its disk does not
 * count. */
uint64_t member_space_copy_room(const struct shard *shard, struct member_index member);
/* Whether the partition's linearizable writes can go on while this replica refuses them. */
bool member_space_others_suffice(const struct shard *shard, struct partition partition);
/* How much a majority of the partition's replicas has for what deletions must keep; UINT64_MAX unless they are full. */
uint64_t member_space_deletion_room(const struct shard *shard, struct partition partition);

/* False if no member has reached the level, which spares most requests a closer look. */
static inline bool member_space_any_is(const struct shard *shard, enum space_level level) {
    return shard->load.disk.level >= level || shard->load.peers_space_level >= level;
}

#endif
