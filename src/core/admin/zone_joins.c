#include "admin/zone_joins.h"

#include "links/member_space.h"
#include "shared/shard_state.h"

enum { GAIN_DIVISOR = 3 };

/* This node's data stands for that of the others. */
static bool is_space_short(const struct shard *shard) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        const struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (member_space_level(shard, member) > SPACE_AMPLE ||
            member_space_room(shard, member) < shard->load.disk.data_bytes / GAIN_DIVISOR) {
            return true;
        }
    }
    return false;
}

static bool is_one_of_several_zones(const struct ring *ring, struct view zone) {
    size_t members = 0;
    for (size_t nth = 0; nth < ring_present_count(ring); nth++) {
        members += view_equal(view_of_string(ring_member(ring, ring_nth_by_id(ring, nth))->zone), zone) ? 1 : 0;
    }
    return members > 0 && members < ring_present_count(ring);
}

void zone_joins_mark(const struct shard *shard, struct membership_event *events, size_t count) {
    const bool applies = is_space_short(shard);
    for (size_t i = 0; i < count; i++) {
        struct membership_event *event = &events[i];
        event->is_within_zone = applies && event->kind == MEMBERSHIP_JOIN && !membership_changes_zone(event) &&
                                is_one_of_several_zones(shard->ring, view_of_string(event->member.zone));
    }
}
