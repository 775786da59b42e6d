#include "members/settings/absence.h"

#include "links/lane.h"
#include "shared/shard_state.h"

/* ---- at the asker ---- */

bool absence_is_tolerable(const struct shard *shard, struct member_index member) {
    const struct region region = ring_region_of(shard->ring, member);
    if (ring_phase(shard->ring) != RING_REST) {
        return false;
    }
    for (struct partition partition = {0}; partition.value < ring_partition_count(shard->ring); partition.value++) {
        if (ring_region_replicas(shard->ring, region, partition).current < 3) {
            return false;
        }
    }
    return true;
}

bool absence_leaves_quorum(const struct keyspace *keyspace) {
    return !keyspace_is_linearizable(keyspace) && (keyspace->read_quorum == 1 || keyspace->write_quorum == 1);
}

/* ---- at each shard ---- */

static bool find_absent(const struct shard *shard, const struct message_question *message,
                        struct member_index *ret_member) {
    return ring_find_member(shard->ring, message->absent, ret_member) && !member_index_equal(*ret_member, shard->self);
}

bool absence_is_confirmed(const struct shard *shard, const struct message_question *message) {
    struct member_index member;
    return find_absent(shard, message, &member) && !peer_first_is_reachable(shard, member);
}

/* A link that has not sent this shard's state yet will send the present one. */
static struct link *find_link(const struct shard *shard, const struct peer *peer) {
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (link->has_greeted &&
            (link->lane != NULL ? link->lane->peer == peer : node_id_equal(link->hello.node, peer->id))) {
            return link;
        }
    }
    return NULL;
}

/* Closing a link also ends the tunnels that it carries, so each search starts again. */
static void close_links(struct shard *shard) {
    const struct peer *peer = peer_of(shard, shard->absence->member);
    for (struct link *link; (link = find_link(shard, peer)) != NULL;) {
        link_abandon(shard, link, "a cluster-wide change goes ahead without the peer");
    }
    ENSURE(!peer_is_heard(shard, peer));
}

static void forget_askers(struct absence *absence) {
    member_set_clear(&absence->askers);
    absence->elects_until = (struct instant){0};
}

bool absence_cut_off(struct shard *shard, const struct message_question *message) {
    struct absence *absence = shard->absence;
    struct member_index member;
    struct member_index asker;
    if (!find_absent(shard, message, &member) || !ring_find_member(shard->ring, message->asker, &asker) ||
        ring_phase(shard->ring) != RING_REST) {
        return false;
    }
    if (!member_index_equal(member, absence->member)) {
        forget_askers(absence);
    }
    absence->has_member = true;
    absence->member = member;
    absence->elects_until = instant_after_ms(shard_now(shard), shard->options.deadline_ms);
    member_set_add(&absence->askers, asker);
    shard_trace_peer(shard, TRACE_CUT_OFF, member, NULL);
    close_links(shard);
    return true;
}

bool absence_advance(struct shard *shard) {
    struct absence *absence = shard->absence;
    if (shard_now(shard).ns >= absence->elects_until.ns || !shard->up.depose_member(shard, absence->member)) {
        return false;
    }
    absence->elects_until = (struct instant){0};
    return true;
}

bool absence_renew(struct shard *shard, const struct message_question *message) {
    const struct absence *absence = shard->absence;
    struct member_index member;
    struct member_index asker;
    if (!find_absent(shard, message, &member) || !member_index_equal(member, absence->member) ||
        !ring_find_member(shard->ring, message->asker, &asker) || !member_set_has(&absence->askers, asker)) {
        return false;
    }
    close_links(shard);
    return true;
}

bool absence_on_link_up(struct shard *shard, struct member_index member) {
    struct absence *absence = shard->absence;
    if (!absence->has_member || !member_index_equal(member, absence->member)) {
        return false;
    }
    forget_askers(absence);
    return true;
}
