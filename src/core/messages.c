/* Which module takes each kind of message. */
#include "coordinator/coordinator.h"
#include "consensus/election.h"
#include "consensus/follower.h"
#include "consensus/leader.h"
#include "consensus/lease.h"
#include "eviction/eviction.h"
#include "expiry/expiry_announcer.h"
#include "members/leaders/preferred_leader.h"
#include "queues/waits.h"
#include "routing/read_batch.h"
#include "routing/router.h"
#include "core/steps.h"
#include "links/member_space.h"
#include "links/detection.h"
#include "links/lane.h"
#include "links/notifications.h"
#include "links/room_claims.h"
#include "members/membership/cluster_version.h"
#include "members/membership/advance.h"
#include "members/tables/cluster_table.h"
#include "members/membership/council.h"
#include "members/leaders/entry_node.h"
#include "members/settings/everyone.h"
#include "admin/forced_removal.h"
#include "members/settings/keyspaces.h"
#include "members/gossip/member_records.h"
#include "members/rate_limits.h"
#include "members/gossip/region_reports.h"
#include "members/membership/roster.h"
#include "admin/stage.h"
#include "members/gossip/witness.h"
#include "queries/publish.h"
#include "regions/shipping.h"
#include "repair/copy_estimate.h"
#include "repair/exchange.h"
#include "repair/purge/fence.h"
#include "repair/filling.h"
#include "repair/hints.h"
#include "repair/purge/purge_protocol.h"
#include "repair/recovery.h"
#include "repair/sync_requests.h"
#include "repair/sync_source.h"
#include "replica/cache/cache_usage.h"
#include "replica/collections/catch_ups.h"
#include "replica/sync/missed_writes.h"
#include "replica/replica_answers.h"
#include "shared/shard_state.h"
#include "tracking/tracking.h"
#include "wire/log/lease_message.h"
#include "wire/operations/abandoned_message.h"
#include "wire/repair/catch_up_message.h"
#include "wire/links/space_message.h"
#include "wire/repair/eviction_message.h"
#include "wire/repair/fence_message.h"
#include "wire/partition_message.h"
#include "wire/links/impaired_message.h"
#include "wire/events/publish_message.h"
#include "wire/members/removal_message.h"
#include "wire/links/room_message.h"
#include "wire/members/stage_message.h"
#include "wire/members/witness_message.h"
#include "links/impairment.h"

/* The answer belongs to a shipment, a sync, a hint that was handed off, or a request. */
static void take_put_answer(struct shard *shard, const struct source *source, struct view body) {
    struct message_put_answer answer;
    if (source->lane == NULL || !message_decode_put_answer(body, &answer)) {
        return;
    }
    if ((answer.request & SHIPPING_WIRE_ID_BIT) != 0) {
        shipping_on_put_answer(shard, source->lane->peer->member, answer.request, answer.status);
    } else if ((answer.request & SYNC_WIRE_ID_BIT) != 0) {
        sync_sources_on_put_answer(shard, source->lane->peer->member, &answer);
    } else if (wire_id_is_delivery(answer.request)) {
        hints_on_answer(shard, source, &answer);
    } else {
        coordinator_on_put_answer(shard, source, &answer);
    }
}

/* Syncs within a region and between regions use the same questions and answers. */
static void take_sync(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    if (source->lane == NULL || !ring_is_local(shard->ring, source->lane->peer->member)) {
        shipping_receive(shard, source, kind, body);
    } else if (kind == MESSAGE_SYNC) {
        sync_requests_receive(shard, source, kind, body);
    } else {
        sync_sources_on_answer(shard, source->lane->peer->member, body);
    }
}

struct message_route {
    message_handler *of_one;
    void (*with_fields)(struct shard *shard, const struct source *source, struct view body, struct view tagged);
    void (*of_several)(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
};

static const struct message_route routes[UINT8_MAX + 1] = {
    [MESSAGE_CATCH_UP] = {.of_several = catch_ups_receive},
    [MESSAGE_CATCH_UP_ANSWER] = {.of_several = catch_ups_receive},
    [MESSAGE_FILL] = {.of_one = filling_on_fill},
    [MESSAGE_PARCEL] = {.of_one = filling_on_parcel},
    [MESSAGE_MEASURE] = {.of_one = copy_estimate_on_measure},
    [MESSAGE_RANGE_SIZE] = {.of_one = copy_estimate_on_size},
    [MESSAGE_REPLICA_STATES] = {.of_several = recovery_receive},
    [MESSAGE_PARTITIONS_LOST] = {.of_several = recovery_receive},
    [MESSAGE_MAJORITY_NEWS] = {.of_several = recovery_receive},
    [MESSAGE_REFILL] = {.of_several = recovery_receive},
    [MESSAGE_REFILLED] = {.of_several = recovery_receive},
    [MESSAGE_CLUSTER_VERSION] = {.of_one = cluster_version_receive},
    [MESSAGE_MEMBERSHIP] = {.of_one = roster_receive},
    [MESSAGE_KEYSPACES] = {.of_one = keyspaces_receive},
    [MESSAGE_REPORT] = {.of_one = advance_receive},
    [MESSAGE_GOSSIP_SUMMARY] = {.of_several = records_receive},
    [MESSAGE_GOSSIP_DIGEST] = {.of_several = records_receive},
    [MESSAGE_GOSSIP_RECORDS] = {.of_several = records_receive},
    [MESSAGE_GOSSIP_WANT] = {.of_several = records_receive},
    [MESSAGE_ADDRESSES] = {.of_several = records_receive},
    [MESSAGE_EXCLUSION] = {.of_one = forced_removal_receive},
    [MESSAGE_STAGE] = {.of_several = stage_receive},
    [MESSAGE_SEEKER] = {.of_several = stage_receive},
    [MESSAGE_CONSENSUS_PREPARE] = {.of_several = council_receive},
    [MESSAGE_CONSENSUS_PROMISE] = {.of_several = council_receive},
    [MESSAGE_CONSENSUS_ACCEPT] = {.of_several = council_receive},
    [MESSAGE_CONSENSUS_ACCEPTED] = {.of_several = council_receive},
    [MESSAGE_CONSENSUS_REFUSED] = {.of_several = council_receive},
    [MESSAGE_CONSENSUS_ABSTAINS] = {.of_several = council_receive},
    [MESSAGE_CONSENSUS_BEHIND] = {.of_several = council_receive},
    [MESSAGE_CONSENSUS_PREPARE + CONSENSUS_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_CONSENSUS_PROMISE + CONSENSUS_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_CONSENSUS_ACCEPT + CONSENSUS_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_CONSENSUS_ACCEPTED + CONSENSUS_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_CONSENSUS_REFUSED + CONSENSUS_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_CONSENSUS_ABSTAINS + CONSENSUS_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_CONSENSUS_BEHIND + CONSENSUS_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_TABLE_PROGRESS] = {.of_several = cluster_tables_receive},
    [MESSAGE_OF_TABLE] = {.of_several = cluster_tables_receive},
    [MESSAGE_DEMAND] = {.of_one = rate_limits_receive},
    [MESSAGE_TO_GATEWAY] = {.of_one = publish_on_remote},
    [MESSAGE_FEED_RECEIPT] = {.of_one = publish_on_receipt},
    [MESSAGE_TO_SEQUENCE] = {.of_one = publish_on_sequencing},
    [MESSAGE_PUBLICATION] = {.of_one = publish_on_publication},
    [MESSAGE_SUBSCRIBERS] = {.of_one = publish_on_subscribers},
    [MESSAGE_SHOWN] = {.of_one = publish_on_note},
    [MESSAGE_BOUND] = {.of_several = witness_receive},
    [MESSAGE_STORES_BEFORE] = {.of_several = witness_receive},
    [MESSAGE_EVICTED] = {.of_one = eviction_on_notice},
    [MESSAGE_SHIPMENT] = {.of_several = shipping_receive},
    [MESSAGE_RECEIPT] = {.of_several = shipping_receive},
    [MESSAGE_SYNC] = {.of_several = take_sync},
    [MESSAGE_SYNC_ANSWER] = {.of_several = take_sync},
    [MESSAGE_UNSHIPPED] = {.of_several = shipping_receive},
    [MESSAGE_PIECES] = {.of_several = shipping_receive},
    [MESSAGE_SHIPPED_RESULT] = {.of_several = shipping_receive},
    [MESSAGE_REGION_REPORT] = {.of_one = region_reports_receive},
    [MESSAGE_TRACKING] = {.of_one = tracking_receive},
    [MESSAGE_EVENTS] = {.of_one = notifications_receive},
    [MESSAGE_EXPIRY_PROGRESS] = {.of_one = expiry_announcer_on_progress},
    [MESSAGE_USED] = {.of_one = cache_usage_on_message},
    [MESSAGE_DIAL] = {.of_one = lanes_on_dial},
    [MESSAGE_IMPAIRED] = {.of_one = impairment_receive},
    [MESSAGE_SPEED] = {.of_one = speed_receive},
    [MESSAGE_SPACE] = {.of_one = member_space_receive},
    [MESSAGE_ROOM] = {.of_one = room_claims_receive},
    [MESSAGE_BALLOT] = {.of_one = election_on_ballot},
    [MESSAGE_VOTE] = {.of_one = election_on_vote},
    [MESSAGE_APPEND] = {.of_one = follower_on_append},
    [MESSAGE_ACK] = {.of_one = leaders_on_ack},
    [MESSAGE_LEASE_REQUEST] = {.of_one = leases_on_request},
    [MESSAGE_LEASE_GRANT] = {.of_one = leases_on_grant},
    [MESSAGE_PUT] = {.of_one = replica_on_put},
    [MESSAGE_GROUP] = {.of_one = replica_on_group},
    [MESSAGE_PUT_ANSWER] = {.of_one = take_put_answer},
    [MESSAGE_MISSED] = {.of_one = missed_writes_on_notice},
    [MESSAGE_READ] = {.of_one = replica_on_read},
    [MESSAGE_READ_ANSWER] = {.of_one = coordinator_on_read_answer},
    [MESSAGE_COMPARE] = {.of_one = replica_compare},
    [MESSAGE_COMPARED] = {.of_one = read_batches_on_answer},
    [MESSAGE_OPERATION] = {.with_fields = router_on_operation},
    [MESSAGE_RESULT] = {.with_fields = router_on_result},
    [MESSAGE_ABANDONED] = {.of_one = router_on_abandoned},
    [MESSAGE_PROGRESS] = {.of_one = router_on_progress},
    [MESSAGE_SUMMARY] = {.of_several = exchange_on_message},
    [MESSAGE_SUMMARY_ANSWER] = {.of_several = exchange_on_message},
    [MESSAGE_ALL_SAME] = {.of_several = exchange_on_message},
    [MESSAGE_ROOTS] = {.of_several = exchange_on_message},
    [MESSAGE_SAME] = {.of_several = exchange_on_message},
    [MESSAGE_SYNC_OFFER] = {.of_several = sync_requests_receive},
    [MESSAGE_SYNC_REQUEST] = {.of_several = sync_requests_receive},
    [MESSAGE_SYNC_END] = {.of_several = sync_requests_receive},
    [MESSAGE_PROBE] = {.of_several = detection_receive},
    [MESSAGE_PROBE_ACK] = {.of_several = detection_receive},
    [MESSAGE_PROBE_ASK] = {.of_several = detection_receive},
    [MESSAGE_PROBE_NACK] = {.of_several = detection_receive},
    [MESSAGE_VERDICTS] = {.of_several = detection_receive},
    [MESSAGE_ENTRY_VOTE] = {.of_several = entry_node_receive},
    [MESSAGE_ENTRY_CHOICE] = {.of_several = entry_node_receive},
    [MESSAGE_REQUESTS] = {.of_one = preferred_leader_on_requests},
    [MESSAGE_CLAIM] = {.of_one = preferred_leader_on_claim},
    [MESSAGE_WAITS] = {.of_one = waits_on_handover},
    [MESSAGE_FENCE] = {.of_one = fence_receive},
    [MESSAGE_PROVE] = {.of_several = purge_receive},
    [MESSAGE_PROVEN] = {.of_several = purge_receive},
    [MESSAGE_CONFIRM] = {.of_several = purge_receive},
    [MESSAGE_CONFIRMED] = {.of_several = purge_receive},
    [MESSAGE_REAP] = {.of_several = purge_receive},
    [MESSAGE_EXPIRED_ASK] = {.of_several = expired_values_receive},
    [MESSAGE_EXPIRED_VOTES] = {.of_several = expired_values_receive},
    [MESSAGE_EXPIRED_FREE] = {.of_several = expired_values_receive},
    [MESSAGE_QUESTION] = {.of_several = everyone_receive},
    [MESSAGE_REPLY] = {.of_several = everyone_receive},
};

/* A kind without a route belongs to a later protocol, whose sender does without an answer. */
void shard_receive(struct shard *shard, const struct source *source, const struct frame *frame) {
    const struct message_route *route = &routes[frame->kind];
    if (route->of_one != NULL) {
        route->of_one(shard, source, frame->body);
    } else if (route->with_fields != NULL) {
        route->with_fields(shard, source, frame->body, frame->tagged);
    } else if (route->of_several != NULL) {
        route->of_several(shard, source, frame->kind, frame->body);
    }
}
