#include "members/troubles.h"

#include "links/lane.h"
#include "members/member_records.h"
#include "members/witness.h"
#include "shared/shard_state.h"

/* ---- secrets ---- */

uint64_t troubles_secret_mark(const struct cluster_id *cluster, const struct secret *secret) {
    static const char purpose[] = "mark of a cluster-secret";
    uint8_t said[sizeof(purpose) + sizeof(cluster->bytes)];
    uint8_t tag[16];
    uint64_t mark;
    memcpy(said, purpose, sizeof(purpose));
    memcpy(said + sizeof(purpose), cluster->bytes, sizeof(cluster->bytes));
    siphash128(secret, view_of(said, sizeof(said)), tag);
    memcpy(&mark, tag, sizeof(mark));
    return mark | 1; /* 0: there is none */
}

/* One reads the contexts that the other gives. */
static bool reads(const struct member_condition *reader, const struct member_condition *giver) {
    return reader->secret == giver->secret || reader->secret_before == giver->secret;
}

/* Half of the members that tell of theirs, or more, don't read what this one gives, so the fault is its own. Of two
 * that differ nobody knows: both are named. */
static bool has_other_secret(const struct shard *shard, struct member_index member) {
    const struct member_facts *of = shard->records->of;
    uint32_t telling = 0;
    uint32_t reading = 0;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        if (of[index].condition.secret != 0 && ring_is_awaited(shard->ring, (struct member_index){index})) {
            telling++;
            reading += reads(&of[index].condition, &of[member.value].condition) ? 1 : 0;
        }
    }
    return of[member.value].condition.secret != 0 && reading * 2 <= telling;
}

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
        return 0; /* what it told last may be long over */
    }
    return troubles_reported(shard, member);
}

uint64_t troubles_reported(const struct shard *shard, struct member_index member) {
    const struct member_condition *condition = &shard->records->of[member.value].condition;
    bool reports_loss = member_index_equal(member, shard->self) && loss_report_is_open(condition->loss);
    return condition->troubles | (reports_loss ? TROUBLE_DATA_LOST : 0) |
           (has_other_secret(shard, member) ? TROUBLE_OTHER_SECRET : 0);
}

uint64_t troubles_own(const struct shard *shard) {
    return troubles_of(shard, shard->self);
}

/* The usual case, found without comparing each with each. */
static bool secrets_are_the_same(const struct shard *shard) {
    const struct member_facts *of = shard->records->of;
    bool are = true;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        are = are &&
              (of[index].condition.secret == 0 || of[index].condition.secret == of[shard->self.value].condition.secret);
    }
    return are;
}

bool troubles_find_other_secret(const struct shard *shard, struct member_index *ret_member) {
    bool are_the_same = secrets_are_the_same(shard);
    for (uint16_t index = 0; !are_the_same && index < ring_member_count(shard->ring); index++) {
        struct member_index member = {index};
        if (ring_is_awaited(shard->ring, member) && !member_index_equal(member, shard->self) &&
            has_other_secret(shard, member)) {
            *ret_member = member;
            return true;
        }
    }
    return false;
}
