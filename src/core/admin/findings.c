#include "admin/findings.h"

#include "admin/backup_age.h"
#include "members/gossip/majorities.h"
#include "wire/resp/text.h"
#include "links/addresses.h"
#include "links/detection.h"
#include "members/gossip/data_loss.h"
#include "members/settings/keyspace_switch.h"
#include "members/gossip/member_records.h"
#include "members/gossip/region_reports.h"
#include "members/membership/rules.h"
#include "members/gossip/troubles.h"
#include "shared/shard_state.h"

enum { LAG_MS_MAX = 10000, LAG_UNKNOWN_MS_MAX = 60000 };

struct survey {
    const struct shard *shard;
    void (*visit)(void *context, const struct finding *finding);
    void *context;
    struct member_set reachable; /* by this node, which is included */
    struct member_set running;   /* the reachable members, and those that only other members can reach */
    struct member_set slow;
    struct region serving; /* the region that this node reads from */
    struct region_members regions[LIMIT_REGIONS];
    uint32_t running_in[LIMIT_REGIONS];
    struct buffer detail; /* of the next finding */
};

static struct view address_of(const struct survey *survey, struct member_index member) {
    return view_of_string(addresses_client(survey->shard, member));
}

static void emit(struct survey *survey, enum finding_kind kind, struct view member, struct view peer) {
    survey->visit(survey->context, &(struct finding){kind, member, peer, buffer_view(&survey->detail)});
    buffer_clear(&survey->detail);
}

static void append_fraction(struct buffer *text, uint64_t part, uint64_t whole) {
    text_append_number(text, part);
    buffer_append_view(text, VIEW(" of "));
    text_append_number(text, whole);
}

static bool has_entry(const struct health_report *report, enum finding_kind kind, struct node_id peer) {
    struct reader entries = health_report_entries(report);
    struct health_entry entry;
    while (health_report_next(&entries, &entry)) {
        if (entry.kind == kind && node_id_equal(entry.peer, peer)) {
            return true;
        }
    }
    return false;
}

static bool reports_link_down(const struct shard *shard, struct member_index reporter, struct member_index other) {
    struct health_report report = records_health_of(shard, reporter);
    return has_entry(&report, FINDING_LINK_DOWN, ring_member(shard->ring, other)->id);
}

static void classify(struct survey *survey, struct member_index member) {
    const struct shard *shard = survey->shard;
    struct health_report report = records_health_of(shard, member);
    bool is_reachable = member_index_equal(member, shard->self) || peer_is_alive(shard, member);
    /* The verdict alone is not enough, because it stays "alive" for a moment after a crash. */
    bool is_cut_off = detection_verdict(shard, member).verdict == VERDICT_ALIVE &&
                      reports_link_down(shard, member, shard->self) && reports_link_down(shard, shard->self, member);
    if (is_reachable) {
        member_set_add(&survey->reachable, member);
    }
    if (is_reachable || is_cut_off) {
        member_set_add(&survey->running, member);
        survey->running_in[ring_region_of(shard->ring, member).value]++;
    }
    if (has_entry(&report, FINDING_NODE_SLOW, (struct node_id){{0}})) {
        member_set_add(&survey->slow, member);
    }
}

/* ---- regions ---- */

struct region_subject {
    char text[sizeof("region ") + REGION_NAME_SIZE];
};

/* Empty, which stands for the whole cluster, if there are no regions. */
static struct region_subject subject_of(const struct survey *survey, struct region region) {
    struct region_subject subject = {"region "};
    const char *name = ring_region_name(survey->shard->ring, region);
    memcpy(subject.text + (name[0] != '\0' ? strlen(subject.text) : 0), name, strlen(name) + 1);
    return subject;
}

static bool is_unreachable_region(const struct survey *survey, struct region region) {
    return region.value != ring_home(survey->shard->ring).value && survey->regions[region.value].awaited > 0 &&
           survey->running_in[region.value] == 0;
}

static void check_regions(struct survey *survey) {
    const struct ring *ring = survey->shard->ring;
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        if (is_unreachable_region(survey, region)) {
            const struct region_subject subject = subject_of(survey, region);
            buffer_append_view(&survey->detail, view_of_string(ring_region_name(ring, region)));
            emit(survey, FINDING_REGION_UNREACHABLE, view_of_string(subject.text), VIEW(""));
        }
    }
    const struct region_links links = region_links_of(survey->shard);
    for (const struct region_link *link = links.items; link < links.items + links.count; link++) {
        bool is_known = link->lag_ms != REGION_FIGURE_UNKNOWN;
        bool is_behind = is_known ? link->lag_ms > LAG_MS_MAX : link->lag_unknown_ms > LAG_UNKNOWN_MS_MAX;
        if (is_behind && ring_region_state(ring, link->to) == REGION_SERVING) {
            const struct region_subject to = subject_of(survey, link->to);
            const struct region_subject from = subject_of(survey, link->from);
            buffer_append_view(&survey->detail, is_known ? VIEW("by over 10 seconds") : VIEW("by an unknown amount"));
            emit(survey, FINDING_REGION_BEHIND, view_of_string(to.text), view_of_string(from.text));
        }
    }
}

static bool has_quorum(const struct survey *survey, struct region region, uint32_t quorum) {
    const struct ring *ring = survey->shard->ring;
    uint32_t reachable = survey->regions[region.value].reachable;
    return ring_region_state(ring, region) == REGION_SERVING &&
           (reachable >= quorum || reachable >= ring_region_configured_replicas(ring, region) ||
            reachable == survey->regions[region.value].present);
}

static uint32_t larger_quorum(const struct keyspace *keyspace) {
    return keyspace->read_quorum > keyspace->write_quorum ? keyspace->read_quorum : keyspace->write_quorum;
}

static bool is_home(const struct ring *ring, struct region region, const char *name) {
    struct region home;
    return name[0] != '\0' && ring_find_home(ring, view_of_string(name), &home) && home.value == region.value;
}

static bool fails_without(const struct survey *survey, const struct keyspace *keyspace, struct region region) {
    const struct region_options *options = &keyspace->regions;
    if (options->outage == HOME_OUTAGE_REFUSE && is_home(survey->shard->ring, region, options->home)) {
        return !has_quorum(survey, region, larger_quorum(keyspace));
    }
    return options->scope == WRITE_SCOPE_ALL_REGIONS && !has_quorum(survey, region, keyspace->write_quorum);
}

static void check_required_regions(struct survey *survey) {
    const struct ring *ring = survey->shard->ring;
    const struct keyspace_table *table = survey->shard->options.keyspaces;
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        bool is_other = region.value != survey->serving.value && ring_region_state(ring, region) == REGION_SERVING;
        for (size_t i = 0; is_other && i < table->count; i++) {
            if (fails_without(survey, &table->keyspaces[i], region)) {
                const struct region_subject subject = subject_of(survey, region);
                emit(survey, FINDING_REGION_REQUIRED, view_of_string(subject.text), VIEW(""));
                break;
            }
        }
    }
}

static bool relies_on_other_region(const struct survey *survey, const struct keyspace *keyspace) {
    uint32_t quorum = larger_quorum(keyspace);
    for (struct region region = {0}; region.value < ring_region_count(survey->shard->ring); region.value++) {
        if (has_quorum(survey, region, quorum)) {
            return !has_quorum(survey, survey->serving, quorum);
        }
    }
    return false;
}

/* ---- quorums and placement ---- */

static uint32_t effective(const struct survey *survey, uint32_t quorum) {
    uint32_t replicas = ring_replica_count(survey->shard->ring);
    return quorum < replicas ? quorum : replicas;
}

static bool check_quorum(struct survey *survey, enum finding_kind kind, uint32_t quorum) {
    uint32_t reachable = survey->regions[survey->serving.value].reachable;
    if (reachable >= effective(survey, quorum)) {
        return true;
    }
    append_fraction(&survey->detail, reachable, survey->regions[survey->serving.value].present);
    buffer_append_view(&survey->detail, VIEW(" members, including itself, but needs "));
    text_append_number(&survey->detail, effective(survey, quorum));
    emit(survey, kind, address_of(survey, survey->shard->self), VIEW(""));
    return false;
}

/* The replicas that the most demanding keyspace needs. Fallback nodes can stand in for a write, but they have nothing
 * to answer a read of an older key with. */
static uint32_t replicas_needed(const struct survey *survey) {
    const struct keyspace_table *table = survey->shard->options.keyspaces;
    uint32_t needed = 0;
    for (size_t i = 0; i < table->count; i++) {
        const struct keyspace *keyspace = &table->keyspaces[i];
        bool has_fallbacks = survey->regions[survey->serving.value].reachable >= keyspace->write_quorum;
        uint32_t for_writes = has_fallbacks ? keyspace->primary_write_quorum : keyspace->write_quorum;
        needed = keyspace->read_quorum > needed ? keyspace->read_quorum : needed;
        needed = for_writes > needed ? for_writes : needed;
    }
    return effective(survey, needed);
}

/* Returns false if it has found too few reachable members or replicas. */
static bool check_quorums(struct survey *survey) {
    const struct ring *ring = survey->shard->ring;
    const struct keyspace *standard = &survey->shard->options.keyspaces->keyspaces[0];
    if (standard->regions.failover == FAILOVER_TO_NEAREST && relies_on_other_region(survey, standard)) {
        emit(survey, FINDING_REGION_NO_QUORUM, address_of(survey, survey->shard->self), VIEW(""));
        return false;
    }
    bool can_write = check_quorum(survey, FINDING_NO_WRITE_QUORUM, standard->write_quorum);
    bool can_read = check_quorum(survey, FINDING_NO_READ_QUORUM, standard->read_quorum);
    if (!can_write || !can_read || member_set_count(&survey->reachable) == ring_present_count(ring)) {
        return can_write && can_read;
    }
    uint32_t needed = replicas_needed(survey);
    uint32_t unavailable = 0;
    for (uint32_t index = 0; index < ring_partition_count(ring); index++) {
        const struct member_index *replicas = ring_preference(ring, (struct partition){(uint16_t)index});
        uint32_t reachable = 0;
        for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
            reachable += member_set_has(&survey->reachable, replicas[place]) ? 1 : 0;
        }
        unavailable += reachable < needed ? 1 : 0;
    }
    if (unavailable > 0) {
        append_fraction(&survey->detail, unavailable, ring_partition_count(ring));
        emit(survey, FINDING_PARTITIONS_UNAVAILABLE, address_of(survey, survey->shard->self), VIEW(""));
    }
    return unavailable == 0;
}

/* Without quorums, another finding has said already that eventual keys fail. */
static void check_majorities(struct survey *survey, bool has_quorums) {
    const uint32_t unavailable = majorities_count_unavailable(survey->shard, &survey->reachable, has_quorums);
    if (unavailable > 0) {
        append_fraction(&survey->detail, unavailable, ring_partition_count(survey->shard->ring));
        emit(survey, FINDING_NO_MAJORITY, address_of(survey, survey->shard->self), VIEW(""));
    }
    if (data_loss_majority_is_open(survey->shard)) {
        emit(survey, FINDING_MAJORITY_LOST, VIEW(""), VIEW(""));
    }
}

static void check_switch(struct survey *survey) {
    const char *obstacle = keyspace_switch_obstacle(survey->shard);
    if (obstacle != NULL) {
        buffer_append_view(&survey->detail, view_of_string(obstacle));
        emit(survey, FINDING_KEYSPACE_SWITCHING, VIEW(""), VIEW(""));
    }
}

static void check_backups(struct survey *survey) {
    const char *problem = backup_age_problem(survey->shard);
    if (problem != NULL) {
        buffer_append_view(&survey->detail, view_of_string(problem));
        emit(survey, FINDING_BACKUP_OVERDUE, VIEW(""), VIEW(""));
    }
}

static void check_placement(struct survey *survey) {
    const struct ring *ring = survey->shard->ring;
    if (ring_replica_count(ring) < ring_configured_replica_count(ring)) {
        append_fraction(&survey->detail, ring_replica_count(ring), ring_configured_replica_count(ring));
        const struct region_subject subject = subject_of(survey, survey->serving);
        emit(survey, FINDING_TOO_FEW_MEMBERS, view_of_string(subject.text), VIEW(""));
    }
    if (ring_zone_violation_count(ring) > 0) {
        text_append_number(&survey->detail, ring_zone_violation_count(ring));
        emit(survey, FINDING_ZONES_SHARED, VIEW(""), VIEW(""));
    }
}

/* ---- members ---- */

/* Whether the cluster would agree to declare the member dead, and could then finish a membership change. */
static bool can_declare_dead(const struct survey *survey, struct member_index member) {
    const struct shard *shard = survey->shard;
    if (member_set_count(&survey->running) + 1 < lanes_awaited_members(shard)) {
        return false;
    }
    uint32_t voters = 0;
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        voters += ring_is_voter(shard->ring, ring_nth_by_id(shard->ring, nth)) ? 1 : 0;
    }
    bool has_majority = voters > 2 || !ring_is_voter(shard->ring, member);
    struct membership_event event = {.kind = MEMBERSHIP_EXCUSE, .member = *ring_member(shard->ring, member)};
    return has_majority && rules_problem(shard, &(struct membership){.events = &event, .count = 1}) == NULL;
}

/* Whether the member's region would have too few members for its replicas with only the running ones. */
static bool needs_replacement(const struct survey *survey, struct member_index member) {
    const struct region region = ring_region_of(survey->shard->ring, member);
    return survey->running_in[region.value] < ring_region_configured_replicas(survey->shard->ring, region);
}

static void advise_command(struct survey *survey, struct view before, struct member_index member, struct view after) {
    buffer_append_view(&survey->detail, before);
    buffer_append_view(&survey->detail, address_of(survey, member));
    buffer_append_view(&survey->detail, after);
}

static void advise_for_dead(struct survey *survey, struct member_index member) {
    if (needs_replacement(survey, member)) {
        advise_command(survey, VIEW("start a new node and run 'gramme cluster replace "), member, VIEW(" NEW --dead'"));
    } else {
        advise_command(survey, VIEW("run 'gramme cluster remove "), member, VIEW("'"));
    }
}

static void report_unreachable(struct survey *survey, struct member_index member) {
    if (!can_declare_dead(survey, member)) {
        buffer_append_view(&survey->detail, VIEW("run 'gramme cluster remove-lost'"));
        buffer_append_view(&survey->detail, needs_replacement(survey, member) ? VIEW(" and add a new node") : VIEW(""));
    } else if (ring_phase(survey->shard->ring) != RING_REST) {
        advise_command(survey, VIEW("run 'gramme cluster mark-down "), member, VIEW("'"));
    } else {
        advise_for_dead(survey, member);
    }
    emit(survey, FINDING_UNREACHABLE, address_of(survey, member), VIEW(""));
}

static void report_absent(struct survey *survey, struct member_index member) {
    const struct shard *shard = survey->shard;
    if (ring_is_excused(shard->ring, member)) {
        advise_for_dead(survey, member);
        emit(survey, FINDING_DECLARED_DEAD, address_of(survey, member), VIEW(""));
    } else if (peer_recent_refusal(shard, member) != REFUSAL_NONE) {
        const bool is_older = peer_recent_refusal(shard, member) == REFUSAL_OLDER_RELEASE;
        emit(survey, is_older ? FINDING_OLDER_RELEASE : FINDING_OTHER_SECRET, address_of(survey, member), VIEW(""));
    } else if (!is_unreachable_region(survey, ring_region_of(shard->ring, member))) {
        report_unreachable(survey, member);
    }
}

/* Every link of a stopped or slow node looks bad, and listing them would hide the cause. */
static bool is_side_effect(const struct survey *survey, enum finding_kind kind, struct member_index member,
                           struct member_index peer) {
    if (kind == FINDING_LINK_DOWN && !reports_link_down(survey->shard, peer, member)) {
        return true; /* a broken link is soon closed at both ends, so the peer has just restarted */
    }
    bool has_slow_end = member_set_has(&survey->slow, member) || member_set_has(&survey->slow, peer);
    return !member_set_has(&survey->running, peer) || (kind == FINDING_LINK_SLOW && has_slow_end);
}

static void report_running(struct survey *survey, struct member_index member) {
    uint64_t troubles = troubles_reported(survey->shard, member);
    for (uint32_t bit = 0; bit < TROUBLE_COUNT; bit++) {
        if ((troubles >> bit & 1) != 0) {
            emit(survey, bit, bit == FINDING_DATA_LOST ? VIEW("") : address_of(survey, member), VIEW(""));
        }
    }
    struct health_report report = records_health_of(survey->shard, member);
    struct reader entries = health_report_entries(&report);
    struct health_entry entry;
    while (health_report_next(&entries, &entry)) {
        struct member_index peer;
        bool has_peer = ring_find_member(survey->shard->ring, entry.peer, &peer);
        bool is_link = entry.kind == FINDING_LINK_DOWN || entry.kind == FINDING_LINK_SLOW;
        if (!is_link || (has_peer && !is_side_effect(survey, entry.kind, member, peer))) {
            buffer_append_view(&survey->detail, entry.detail);
            emit(survey, entry.kind, address_of(survey, member), has_peer ? address_of(survey, peer) : VIEW(""));
        }
    }
}

/* Members are compared with the one that has the lowest id, so that every node names the same pairs. */
static void compare_settings(struct survey *survey, enum finding_kind kind) {
    const struct ring *ring = survey->shard->ring;
    struct member_index first = {0};
    uint64_t first_hash = 0;
    for (size_t nth = 0; nth < ring_present_count(ring); nth++) {
        struct member_index member = ring_nth_by_id(ring, nth);
        struct health_report report = records_health_of(survey->shard, member);
        uint64_t hash = kind == FINDING_USERS_DIFFER ? report.users_hash : report.settings_hash;
        if (hash == 0 || !member_set_has(&survey->running, member)) {
            continue;
        }
        if (first_hash == 0) {
            first = member;
            first_hash = hash;
        } else if (hash != first_hash) {
            emit(survey, kind, address_of(survey, member), address_of(survey, first));
        }
    }
}

static void compare_releases(struct survey *survey) {
    struct release own = release_of_this_build();
    for (struct member_index member = {0}; member_set_next(&survey->reachable, &member); member.value++) {
        struct release other = peer_release(survey->shard, member);
        if (!view_equal(view_of_string(own.text), view_of_string(other.text))) {
            emit(survey, FINDING_VERSIONS_DIFFER, VIEW(""), VIEW(""));
            return;
        }
    }
}

void findings_each(const struct shard *shard, void (*visit)(void *context, const struct finding *finding),
                   void *context) {
    struct survey survey = {.shard = shard, .visit = visit, .context = context};
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        if (ring_is_awaited(shard->ring, ring_nth_by_id(shard->ring, nth))) {
            classify(&survey, ring_nth_by_id(shard->ring, nth));
        }
    }
    survey.serving = ring_region_of(shard->ring, ring_preference(shard->ring, (struct partition){0})[0]);
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        survey.regions[region.value] = region_members_of(shard, region);
    }
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        if (!member_set_has(&survey.running, ring_nth_by_id(shard->ring, nth))) {
            report_absent(&survey, ring_nth_by_id(shard->ring, nth));
        }
    }
    check_regions(&survey);
    check_majorities(&survey, check_quorums(&survey));
    check_switch(&survey);
    check_required_regions(&survey);
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        if (member_set_has(&survey.running, ring_nth_by_id(shard->ring, nth))) {
            report_running(&survey, ring_nth_by_id(shard->ring, nth));
        }
    }
    check_placement(&survey);
    check_backups(&survey);
    compare_settings(&survey, FINDING_SETTINGS_DIFFER);
    compare_settings(&survey, FINDING_USERS_DIFFER);
    compare_releases(&survey);
    buffer_release(&survey.detail);
}
