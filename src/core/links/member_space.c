#include "links/member_space.h"

/* The report that ends a level is sent only once, and may be lost with its connection. */
enum { UNREPEATED_TICKS_MAX = 10 };

static void include_in_greatest(struct shard *shard, enum space_level level) {
    shard->load.peers_space_level = level > shard->load.peers_space_level ? level : shard->load.peers_space_level;
}

void member_space_note(struct shard *shard, struct peer *peer, enum space_level level) {
    peer->space_level = level;
    peer->space_level_ticks = 0;
    include_in_greatest(shard, level);
}

void member_space_tick(struct shard *shard) {
    if (shard->load.peers_space_level == SPACE_AMPLE) {
        return;
    }
    shard->load.peers_space_level = SPACE_AMPLE;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        struct peer *peer = peer_of(shard, member);
        if (peer->space_level != SPACE_AMPLE &&
            (!ring_is_present(shard->ring, member) ||
             (peer_is_alive(shard, member) && ++peer->space_level_ticks > UNREPEATED_TICKS_MAX))) {
            peer->space_level = SPACE_AMPLE;
        }
        include_in_greatest(shard, peer->space_level);
    }
}

enum space_level member_space_level(const struct shard *shard, struct member_index member) {
    return member_index_equal(member, shard->self) ? shard->load.disk.level : shard->peers[member.value].space_level;
}

uint32_t member_space_count(const struct shard *shard, const struct member_index *members, size_t count,
                            enum space_level level) {
    uint32_t reached = 0;
    for (size_t i = 0; i < count; i++) {
        reached += member_space_level(shard, members[i]) >= level ? 1 : 0;
    }
    return reached;
}
