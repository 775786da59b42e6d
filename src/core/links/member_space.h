/* The level of each member's disk (base/disk_space.h). A coordinator refuses a write while the replicas still have
 * their reserves, and a move does not wait for a replica that has none. The levels come with the reports of
 * copy_room.h.
 *
 * A member repeats its level in every tick unless it is SPACE_AMPLE. It keeps the level while it is unreachable,
 * because a restart frees no space. A member on release 0.5.0 counts as SPACE_AMPLE. No safety rule relies on a level's
 * being up to date. */
#ifndef GRAMME_CORE_LINKS_MEMBER_SPACE_H
#define GRAMME_CORE_LINKS_MEMBER_SPACE_H

#include "links/lane.h"
#include "shared/shard_state.h"

void member_space_note(struct shard *shard, struct peer *peer, enum space_level level);
void member_space_tick(struct shard *shard);
/* The member may be this node. */
enum space_level member_space_level(const struct shard *shard, struct member_index member);
/* How many of the members have reached the level. */
uint32_t member_space_count(const struct shard *shard, const struct member_index *members, size_t count,
                            enum space_level level);

/* False if no member has reached the level, which spares most requests a closer look. */
static inline bool member_space_any_is(const struct shard *shard, enum space_level level) {
    return shard->load.disk.level >= level || shard->load.peers_space_level >= level;
}

#endif
