/* A shard's metrics, and its description of the members. */
#include "core/api.h"

#include "admin/backup_age.h"
#include "admin/ailments.h"
#include "consensus/logs.h"
#include "coordinator/coordinator.h"
#include "eviction/eviction.h"
#include "expiry/expiry_announcer.h"
#include "members/leaders/preferred_leader.h"
#include "routing/router.h"
#include "core/shard.h"
#include "transactions/commit/prepared.h"
#include "wire/resp/text.h"
#include "links/addresses.h"
#include "links/member_space.h"
#include "links/detection.h"
#include "links/lane.h"
#include "links/notifications.h"
#include "members/membership/cluster_version.h"
#include "members/settings/keyspaces.h"
#include "members/gossip/member_records.h"
#include "members/rate_limits.h"
#include "members/gossip/region_reports.h"
#include "members/membership/roster.h"
#include "members/tables/users.h"
#include "regions/shipping.h"
#include "transactions/commit/redo.h"
#include "queries/publish.h"
#include "repair/exchange.h"
#include "repair/farewell.h"
#include "repair/purge/fence.h"
#include "repair/filling.h"
#include "repair/hints.h"
#include "repair/moves.h"
#include "repair/purge/reaper.h"
#include "replica/collections/catch_ups.h"
#include "replica/due.h"
#include "replica/hints/hint_count.h"
#include "replica/sync/informed.h"
#include "replica/label.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"
#include "tracking/tracking.h"
#include "transactions/transactions.h"

static uint64_t count_switching(const struct keyspace_table *table) {
    uint64_t count = 0;
    for (size_t index = 0; index < table->count; index++) {
        count += table->keyspaces[index].is_switching ? 1 : 0;
    }
    return count;
}

void core_list_metrics(const struct shard *shard, const struct figure_list *list) {
    static void (*const modules[])(const struct shard *shard, const struct figure_list *list) = {
        cluster_version_figures,
        backup_age_figures,
        roster_figures,
        lanes_figures,
        keyspaces_figures,
        coordinator_figures,
        router_figures,
        replica_figures,
        catch_ups_figures,
        hint_count_figures,
        hints_figures,
        trees_figures,
        informed_figures,
        exchange_figures,
        moves_figures,
        filling_figures,
        shipping_figures,
        farewell_figures,
        due_figures,
        reaper_figures,
        label_figures,
        fence_figures,
        load_figures,
        floor_figures,
        publish_figures,
        notifications_figures,
        expiry_announcer_figures,
        tracking_figures,
        records_figures,
        transactions_figures,
        users_figures,
        redos_figures,
        eviction_figures,
        logs_figures,
        preferred_leader_figures,
        prepared_figures,
        rate_limits_figures,
    };
    for (size_t index = 0; index < sizeof(modules) / sizeof(modules[0]); index++) {
        modules[index](shard, list);
    }
    ailments_figures(shard, list);
    figure_most(list, VIEW("gramme_keyspaces_switching"), count_switching(shard->options.keyspaces));
    figure_most(list, VIEW("gramme_shards"), shard->options.shard_count);
    figure_least(list, VIEW("gramme_started_clean"), shard->options.was_clean ? 1 : 0);
}

/* ---- INFO ---- */

static void describe_cluster(const struct shard *shard, struct buffer *text) {
    struct member_index waits_for;
    if (fence_waits_for(shard, &waits_for)) {
        buffer_append_view(text, VIEW("gramme_fence_waits_for:"));
        buffer_append_view(text, view_of_string(addresses_client(shard, waits_for)));
        buffer_append_view(text, VIEW("\r\n"));
    }
    if (ring_replica_count(shard->ring) < ring_configured_replica_count(shard->ring)) {
        buffer_append_view(text, VIEW("gramme_warning:fewer members than replicas are configured\r\n"));
    }
}

/* A member is remote unless this node's reads go to its region. */
static void describe_region(const struct ring *ring, struct member_index member, struct buffer *text) {
    struct region region = ring_region_of(ring, member);
    struct region serving = ring_region_of(ring, ring_preference(ring, (struct partition){0})[0]);
    if (ring_has_regions(ring)) {
        buffer_append_view(text, VIEW(",region="));
        buffer_append_view(text, view_of_string(ring_region_name(ring, region)));
        buffer_append_view(text, region.value == serving.value ? VIEW(",remote=0") : VIEW(",remote=1"));
    }
}

static void describe_remote_members(const struct shard *shard, struct buffer *text) {
    uint32_t missing = 0;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        struct region_members members = region_members_of(shard, region);
        missing += region.value == ring_home(shard->ring).value ? 0 : members.awaited - members.reachable;
    }
    text_append_line(text, VIEW("gramme_health_remote_members_missing"), missing);
}

/* `share_ppm` is the part of all keys of which the member has a replica. */
static void describe_room(const struct shard *shard, struct member_index member, struct buffer *text) {
    const uint64_t room = member_space_copy_room(shard, member);
    if (room == UINT64_MAX) {
        return;
    }
    const struct ring *ring = shard->ring;
    buffer_append_view(text, VIEW(",copy_room="));
    text_append_number(text, room);
    buffer_append_view(text, VIEW(",share_ppm="));
    text_append_number(text, UINT64_C(1000000) * ring_replica_owned_count(ring, member) / ring_partition_count(ring));
}

/* member0:id=...,address=...,state=alive,incarnation=...,since_ms=...,heard_ms=...,protocol=...,requests=...,version=...
 * heard_ms is -1 for never; protocol is that of the member's links; requests are those that it has under way, or 0 if
 * it does not report them; version is its release. */
static void describe_members(struct shard *shard, struct buffer *text) {
    static const char *const states[] = {"alive", "suspect", "dead"};
    uint64_t now = shard_now(shard).ns;
    char id[NODE_ID_TEXT_SIZE];
    text_append_line(text, VIEW("local_health"), detection_health(shard));
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct member_index member = {index};
        if (!ring_is_present(shard->ring, member)) {
            continue;
        }
        struct member_verdict verdict = detection_verdict(shard, member);
        bool is_self = member_index_equal(member, shard->self);
        node_id_to_text(ring_member(shard->ring, member)->id, id);
        buffer_append_view(text, VIEW("member"));
        text_append_number(text, index);
        buffer_append_view(text, VIEW(":id="));
        buffer_append_view(text, view_of_string(id));
        buffer_append_view(text, VIEW(",address="));
        buffer_append_view(text, view_of_string(addresses_client(shard, member)));
        buffer_append_view(text, VIEW(",state="));
        buffer_append_view(text, view_of_string(states[verdict.verdict]));
        buffer_append_view(text, VIEW(",incarnation="));
        text_append_number(text, verdict.incarnation);
        buffer_append_view(text, VIEW(",since_ms="));
        text_append_number(text, now > verdict.since.ns ? (now - verdict.since.ns) / NS_PER_MS : 0);
        buffer_append_view(text, VIEW(",heard_ms="));
        if (verdict.heard.ns == 0 && !is_self) {
            buffer_append_view(text, VIEW("-1"));
        } else {
            text_append_number(text, is_self || now < verdict.heard.ns ? 0 : (now - verdict.heard.ns) / NS_PER_MS);
        }
        buffer_append_view(text, VIEW(",protocol="));
        text_append_number(text, is_self ? shard_protocol(shard) : shard->peers[index].version);
        buffer_append_view(text, VIEW(",requests="));
        text_append_number(text, is_self ? shard_requests_under_way(shard) : shard->peers[index].requests);
        struct release release = peer_release(shard, member);
        buffer_append_view(text, VIEW(",version="));
        buffer_append_view(text, view_of_string(release_name(&release)));
        describe_region(shard->ring, member, text);
        describe_room(shard, member, text);
        buffer_append_view(text, VIEW("\r\n"));
    }
}

void core_describe(struct shard *shard, struct view section, struct buffer *text) {
    if (view_equal_ignoring_case(section, VIEW("cluster"))) {
        describe_cluster(shard, text);
    } else if (view_equal_ignoring_case(section, VIEW("members"))) {
        describe_members(shard, text);
    } else if (view_equal_ignoring_case(section, VIEW("health")) && ring_has_regions(shard->ring)) {
        describe_remote_members(shard, text);
    }
}
