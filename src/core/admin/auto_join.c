#include "admin/auto_join.h"

#include "admin/zone_joins.h"
#include "links/addresses.h"
#include "links/lane.h"
#include "members/membership/advance.h"
#include "members/membership/council.h"
#include "members/membership/region_rules.h"
#include "members/membership/roster.h"
#include "admin/stage.h"
#include "shared/shard_state.h"

enum {
    /* A node that finds its settings in conflict with the cluster's asks once and exits. */
    ASKED_FOR_MS = 1000,
    SILENT_FOR_MS = 2000,
    /* Nodes that start together join in one change, so that data moves once. */
    GATHER_MS = 3000,
    GATHER_MS_PER_RANK = 500,
    JOINS_MAX = 16,
};

static bool reaches_every_member(const struct shard *shard) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        if (!peer_is_alive(shard, ring_nth_by_id(shard->ring, nth))) {
            return false;
        }
    }
    return true;
}

static bool can_join(const struct shard *shard, const struct seeker *seeker) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        const char *taken = addresses_peer(shard, ring_nth_by_id(shard->ring, nth));
        if (view_equal(view_of_string(taken), view_of_string(seeker->member.peer_address))) {
            return false;
        }
    }
    struct membership_event join = {.kind = MEMBERSHIP_JOIN, .member = seeker->member};
    return region_rules_problem(shard->ring, &(struct membership){&join, 1, 1}, &join) == NULL &&
           seeker->heard.ns >= instant_after_ms(seeker->first_heard, ASKED_FOR_MS).ns &&
           shard_now(shard).ns < instant_after_ms(seeker->heard, SILENT_FOR_MS).ns &&
           membership_find_join(&shard->roster->log, seeker->member.id) == NULL;
}

/* Another member's entry may have been chosen for that version instead. */
static void trace_joins(struct shard *shard, uint64_t version) {
    const struct membership *log = &shard->roster->log;
    for (size_t i = 0; i < log->count; i++) {
        const struct membership_event *event = &log->events[i];
        struct member_index member;
        if (event->lamport == version && event->kind == MEMBERSHIP_JOIN &&
            node_id_equal(event->issuer, ring_member(shard->ring, shard->self)->id) &&
            ring_find_member(shard->ring, event->member.id, &member)) {
            char id[NODE_ID_TEXT_SIZE];
            node_id_to_text(event->member.id, id);
            shard_trace_peer(shard, TRACE_AUTO_JOINED, member, id);
        }
    }
}

void auto_join_tick(struct shard *shard) {
    struct stage *stage = shard->stage;
    if (!shard->options.auto_join || !shard_is_first(shard)) {
        return;
    }
    if (stage->auto_join_version != 0 && roster_version(shard) >= stage->auto_join_version) {
        trace_joins(shard, stage->auto_join_version);
        stage->auto_join_version = 0;
    }
    if (stage->seeker_count == 0 || stage->list.count > 0 || ring_phase(shard->ring) != RING_REST ||
        !advance_is_over(shard) || !reaches_every_member(shard)) {
        return;
    }
    uint64_t gather_ms = GATHER_MS + (uint64_t)ring_rank(shard->ring, shard->self) * GATHER_MS_PER_RANK;
    struct membership_event entry[JOINS_MAX + 1];
    size_t count = 0;
    bool is_due = false;
    for (uint32_t i = 0; i < stage->seeker_count && count < JOINS_MAX; i++) {
        const struct seeker *seeker = &stage->seekers[i];
        if (can_join(shard, seeker)) {
            entry[count++] = (struct membership_event){.kind = MEMBERSHIP_JOIN, .member = seeker->member};
            is_due = is_due || shard_now(shard).ns >= instant_after_ms(seeker->first_heard, gather_ms).ns;
        }
    }
    if (is_due) {
        zone_joins_mark(shard, entry, count);
        entry[count++] = (struct membership_event){.kind = MEMBERSHIP_MOVE};
        const uint64_t version = roster_version(shard) + 1;
        if (council_propose(shard, entry, count)) { /* otherwise a later tick tries again */
            stage->auto_join_version = version;
        }
    }
}
