#include "members/membership/rules.h"

#include "members/membership/advance.h"
#include "members/membership/region_rules.h"
#include "members/membership/roster.h"
#include "shared/shard_state.h"
#include "ring/keyspace_name.h"

/* Of all W and R: so many owners have what was acknowledged, and so many answer a read. An owner that was declared dead
 * and lives must be no quorum of reads by itself. */
static uint8_t least_quorum(const struct shard *shard) {
    const struct keyspace_table *table = shard->options.keyspaces;
    uint8_t quorum = UINT8_MAX;
    for (size_t index = 0; index < table->count; index++) {
        const struct keyspace *keyspace = &table->keyspaces[index];
        quorum = keyspace->write_quorum < quorum ? keyspace->write_quorum : quorum;
        quorum = keyspace->read_quorum < quorum ? keyspace->read_quorum : quorum;
    }
    return quorum;
}

static uint32_t excused_owners(const struct ring *ring, const struct member_index *owners, uint32_t count,
                               struct node_id also) {
    uint32_t excused = 0;
    for (uint32_t place = 0; place < count; place++) {
        bool is_it = node_id_equal(ring_member(ring, owners[place])->id, also);
        excused += is_it || ring_is_excused(ring, owners[place]) ? 1 : 0;
    }
    return excused;
}

/* Whether the dead replicas of some partition, together with `id`, are a quorum. They may then have the only copies of
 * a write, or answer a read with data that has long been replaced. */
static bool dead_are_a_quorum_in(const struct ring *ring, uint8_t quorum, struct node_id id) {
    for (uint32_t index = 0; index < ring_partition_count(ring); index++) {
        struct partition partition = {(uint16_t)index};
        uint32_t count;
        uint32_t owners = ring_replica_count(ring);
        const struct member_index *others = ring_other_owners(ring, partition, &count);
        uint32_t w = quorum < owners ? quorum : owners;
        uint32_t other_w = quorum < count ? quorum : count;
        if (excused_owners(ring, ring_preference(ring, partition), owners, id) >= w ||
            (count > 0 && excused_owners(ring, others, count, id) >= other_w)) {
            return true;
        }
    }
    return false;
}

static bool dead_are_a_quorum(const struct shard *shard, struct member_index member) {
    struct ring *ring = ring_seen_from(shard->ring, ring_region_of(shard->ring, member));
    bool are_a_quorum = dead_are_a_quorum_in(ring, least_quorum(shard), ring_member(ring, member)->id);
    ring_free(ring);
    return are_a_quorum;
}

static const char *excuse_problem(const struct shard *shard, struct node_id id) {
    struct member_index member;
    if (!ring_find_member(shard->ring, id, &member)) {
        return "no such member";
    }
    if (ring_is_excused(shard->ring, member)) {
        return "that member has already been declared dead";
    }
    if (dead_are_a_quorum(shard, member)) {
        return "too many replicas of one partition would be declared dead: they form a quorum of some keyspace, so "
               "acknowledged writes could be lost. If they are gone for good, run 'gramme cluster remove-lost'";
    }
    return NULL;
}

static bool takes_out(const struct membership *asked, struct node_id id) {
    for (size_t index = 0; index < asked->count; index++) {
        const struct membership_event *event = &asked->events[index];
        if ((event->kind == MEMBERSHIP_LEAVE && node_id_equal(event->member.id, id)) ||
            (membership_replaces(event) && node_id_equal(event->replaces, id))) {
            return true;
        }
    }
    return false;
}

/* After a forced removal so many members can be dead that a move could assign a partition to dead members only. */
static bool keeps_too_many_dead(const struct shard *shard, const struct membership *asked) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        struct node_id id = ring_member(shard->ring, member)->id;
        if (ring_is_excused(shard->ring, member) && !takes_out(asked, id) && dead_are_a_quorum(shard, member)) {
            return true;
        }
    }
    return false;
}

void rules_complete_event(const struct shard *shard, struct membership_event *event) {
    struct member_index member;
    if (membership_changes_zone(event) && ring_find_member(shard->ring, event->member.id, &member)) {
        struct member record = *ring_member(shard->ring, member);
        memcpy(record.zone, event->member.zone, sizeof(record.zone));
        event->member = record;
    }
}

static const char *change_problem(const struct shard *shard, const struct membership_event *event) {
    struct member_index member;
    bool is_there = ring_find_member(shard->ring, event->member.id, &member);
    switch (event->kind) {
    case MEMBERSHIP_JOIN:
        if (membership_changes_zone(event)) {
            return is_there ? NULL : "no such member";
        }
        if (membership_replaces(event) && !ring_find_member(shard->ring, event->replaces, &member)) {
            return "the node to be replaced is not a member";
        }
        return is_there ? "a node with that id is already a member"
               : membership_find_join(&shard->roster->log, event->member.id) != NULL
                   ? "a node with that id was a member before, and ids cannot be reused: give the node a new node-id "
                     "and an empty data folder"
                   : NULL;
    case MEMBERSHIP_LEAVE:
    case MEMBERSHIP_WEIGHT:
        return is_there ? NULL : "no such member";
    case MEMBERSHIP_MOVE:
    case MEMBERSHIP_REGION:
        return NULL;
    case MEMBERSHIP_REPLICAS:
        return event->replica_count != ring_configured_replica_count(shard->ring)
                   ? NULL
                   : "the cluster already has that number of replicas";
    case MEMBERSHIP_COMMIT:
    case MEMBERSHIP_DONE:
    case MEMBERSHIP_ABORT:
    case MEMBERSHIP_JOINT:
    case MEMBERSHIP_SETTLED:
    case MEMBERSHIP_EXCUSE:
        return "declaring a member dead, or aborting, cannot be combined with other membership changes";
    }
    return "the membership change is malformed, or this version does not support it";
}

static bool empties_region(const struct shard *shard, const struct membership *asked, struct region region) {
    struct region joined;
    for (size_t index = 0; index < asked->count; index++) {
        const struct membership_event *event = &asked->events[index];
        if (event->kind == MEMBERSHIP_JOIN && ring_region_of_zone(shard->ring, event->member.zone, &joined) &&
            joined.value == region.value) {
            return false;
        }
    }
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        const struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_region_of(shard->ring, member).value == region.value &&
            !takes_out(asked, ring_member(shard->ring, member)->id)) {
            return false;
        }
    }
    return true;
}

#define SET_HOME_OF_TABLES "run GRAMME.KEYSPACE SET " TABLES_KEYSPACE_NAME " home-region NAME"

/* Replacing a member of a region that was declared dead makes that region serve again. */
static bool makes_region_serve(const struct ring *ring, const struct membership_event *event) {
    struct region region;
    if (event->kind == MEMBERSHIP_JOIN && ring_region_of_zone(ring, event->member.zone, &region)) {
        return ring_region_state(ring, region) != REGION_SERVING;
    }
    return event->kind == MEMBERSHIP_REGION && !ring_has_serving_region(ring, view_of_string(event->member.zone));
}

/* Only a switch may move the leaders of a linearizable keyspace to another region (keyspace_switch.h). That also holds
 * for a region that stands in for a lost home. */
static const char *homes_problem(const struct shard *shard, const struct membership *asked) {
    const struct keyspace_table *table = shard->options.keyspaces;
    bool adds_region = false;
    for (const struct membership_event *event = asked->events; event < asked->events + asked->count; event++) {
        adds_region = adds_region || makes_region_serve(shard->ring, event);
    }
    for (size_t index = 0; index < table->count && ring_has_regions(shard->ring); index++) {
        const struct view name = view_of_string(table->keyspaces[index].regions.home);
        struct region home;
        if (!keyspace_is_linearizable(&table->keyspaces[index])) {
            continue;
        }
        const bool has_tables = key_is_internal(keyspace_prefix(&table->keyspaces[index]));
        if (!ring_has_serving_region(shard->ring, name) && adds_region) {
            return has_tables
                       ? "the DynamoDB tables need a home before there are several regions; " SET_HOME_OF_TABLES
                       : "a linearizable keyspace needs a home-region before there are several regions; set one with "
                         "GRAMME.KEYSPACE SET";
        }
        if (ring_find_home(shard->ring, name, &home) && empties_region(shard, asked, home)) {
            return has_tables
                       ? "the region is the home of the DynamoDB tables; first " SET_HOME_OF_TABLES
                       : "the region is the home of a linearizable keyspace; first give that another home-region with "
                         "GRAMME.KEYSPACE SET";
        }
    }
    return NULL;
}

static const char *move_problem(const struct shard *shard, const struct membership *asked) {
    const char *problem = NULL;
    if (ring_phase(shard->ring) == RING_SETTLING) {
        return "the last membership change is still cleaning up; wait for it to finish";
    }
    if (!advance_is_over(shard)) {
        return "a membership change is in progress; wait for it to finish, or run 'gramme cluster abort'";
    }
    if (keeps_too_many_dead(shard, asked)) {
        return "the dead members must leave the ring first: run 'gramme cluster remove-lost'";
    }
    for (size_t index = 0; problem == NULL && index < asked->count; index++) {
        problem = region_rules_problem(shard->ring, asked, &asked->events[index]);
        problem = problem != NULL ? problem : change_problem(shard, &asked->events[index]);
        if (membership_changes_zone(&asked->events[index]) && takes_out(asked, asked->events[index].member.id)) {
            problem = "a member cannot change its zone while it is removed or replaced";
        }
    }
    return problem != NULL ? problem : homes_problem(shard, asked);
}

const char *rules_problem(const struct shard *shard, const struct membership *asked) {
    for (size_t index = 0; index < asked->count; index++) {
        if (asked->events[index].kind == MEMBERSHIP_MOVE) {
            return move_problem(shard, asked);
        }
    }
    if (asked->count == 1 && asked->events[0].kind == MEMBERSHIP_EXCUSE) {
        return excuse_problem(shard, asked->events[0].member.id);
    }
    if (asked->count == 1 && asked->events[0].kind == MEMBERSHIP_ABORT) {
        return ring_phase(shard->ring) == RING_JOINT || ring_phase(shard->ring) == RING_GATHERING
                   ? NULL
                   : "there is nothing to abort: no membership change is in progress, or reads already use the new "
                     "placement";
    }
    return "the membership change is malformed, or this version does not support it";
}
