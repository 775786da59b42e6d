#include "members/gossip/troubles.h"

#include "links/lane.h"
#include "members/gossip/member_records.h"
#include "members/gossip/witness.h"
#include "shared/shard_state.h"

/* ---- clocks ---- */

/* Of all clocks that are heard, ours among them, half are over CLOCK_SKEW_LIMIT_MS from ours, or more. That is told
 * sooner than anything is done about it (lanes_clock_is_off()): of two that differ both are named. */
static bool clock_differs(const struct shard *shard) {
    uint32_t heard = 1;
    uint32_t off = 0;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        const struct peer *peer = &shard->peers[index];
        if (index != shard->self.value && peer->has_wall_offset && peer_is_alive(shard, peer->member)) {
            heard++;
            off += peer->wall_offset_ms > CLOCK_SKEW_LIMIT_MS || peer->wall_offset_ms < -CLOCK_SKEW_LIMIT_MS ? 1 : 0;
        }
    }
    return off > 0 && off * 2 >= heard;
}

/* ---- the whole ---- */

void troubles_tell(struct shard *shard, uint64_t found) {
    struct member_condition *own = &shard->records->of[shard->self.value].condition;
    own->troubles = found;
    own->troubles |= clock_differs(shard) ? TROUBLE_CLOCK_OFF : 0;
    own->troubles |= shard->witness->began_empty ? TROUBLE_BEGAN_EMPTY : 0;
}

void troubles_tell_hints(struct shard *shard, uint64_t hints) {
    shard->records->of[shard->self.value].condition.hints = hints < UINT32_MAX ? hints : UINT32_MAX;
}

void troubles_set_behind(struct shard *shard, bool is_behind) {
    shard->records->of[shard->self.value].condition.is_behind = is_behind;
}

uint64_t troubles_of(const struct shard *shard, struct member_index member) {
    if (!member_index_equal(member, shard->self) && !peer_is_alive(shard, member)) {
        /* What the member told last may be long over. */
        return peer_recent_refusal(shard, member) == REFUSAL_OTHER_SECRET ? TROUBLE_OTHER_SECRET : 0;
    }
    return troubles_reported(shard, member);
}

uint64_t troubles_reported(const struct shard *shard, struct member_index member) {
    const struct member_condition *condition = &shard->records->of[member.value].condition;
    bool reports_loss = member_index_equal(member, shard->self) && loss_report_is_open(condition->loss);
    return condition->troubles | (reports_loss ? TROUBLE_DATA_LOST : 0);
}

uint64_t troubles_own(const struct shard *shard) {
    return troubles_of(shard, shard->self);
}
