#include "admin/forced_removal.h"

#include "members/gossip/majorities.h"
#include "links/detection.h"
#include "members/membership/council.h"
#include "members/gossip/data_loss.h"
#include "members/membership/roster.h"
#include "shared/shard_state.h"
#include "wire/members/removal_message.h"

enum { RECORD_FORMAT = 1 };

static bool survives(const struct ring *ring, const struct member_set *lost, struct member_index member) {
    return ring_is_awaited(ring, member) && !member_set_has(lost, member);
}

static bool any_survives(const struct ring *ring, const struct member_set *lost, const struct member_index *members,
                         uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (survives(ring, lost, members[i])) {
            return true;
        }
    }
    return false;
}

static bool replica_survives(const struct ring *ring, const struct member_set *lost, struct partition partition) {
    struct member_index replicas[ALL_REPLICAS_MAX];
    uint32_t count = ring_all_replicas(ring, partition, replicas);
    return any_survives(ring, lost, replicas, count);
}

/* Also counts the replicas that a move is filling or emptying. */
static bool copy_survives(const struct ring *ring, const struct member_set *lost, struct partition partition) {
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        const struct region_replicas replicas = ring_region_replicas(ring, region, partition);
        if (any_survives(ring, lost, replicas.members, replicas.count)) {
            return true;
        }
    }
    return false;
}

/* ---- the log entry, which is also the form in which an exclusion is sent and stored ---- */

/* The entry aborts a change that can still be aborted, so that no data is moved to the lost members. */
static void encode_entry(const struct shard *shard, struct buffer *bytes) {
    const struct node_id issuer = ring_member(shard->ring, ring_nth_by_id(shard->ring, 0))->id;
    struct membership_event event = {
        .lamport = roster_version(shard) + 1, .issuer = issuer, .kind = MEMBERSHIP_ABORT, .member.id = issuer};
    struct membership entry = {0};
    if (ring_phase(shard->ring) == RING_GATHERING || ring_phase(shard->ring) == RING_JOINT) {
        (void)membership_add(&entry, &event);
    }
    event.kind = MEMBERSHIP_EXCUSE;
    for (struct member_index member = {0}; member_set_next(&shard->forced_removal->excluded, &member); member.value++) {
        event.member.id = ring_member(shard->ring, member)->id;
        (void)membership_add(&entry, &event);
    }
    membership_encode(bytes, &entry, 0);
    membership_release(&entry);
}

/* Returns the version that the events are for, or 0 unless they declare other current members dead. */
static uint64_t decode_entry(const struct shard *shard, struct view events, struct member_set *ret_lost) {
    struct membership entry = {0};
    member_set_clear(ret_lost);
    bool is_valid = membership_decode(events, &entry);
    for (size_t i = 0; is_valid && i < entry.count; i++) {
        const struct membership_event *event = &entry.events[i];
        struct member_index member;
        if (event->kind == MEMBERSHIP_EXCUSE && ring_find_member(shard->ring, event->member.id, &member) &&
            ring_is_awaited(shard->ring, member) && !member_index_equal(member, shard->self)) {
            member_set_add(ret_lost, member);
        } else {
            is_valid = event->kind == MEMBERSHIP_ABORT;
        }
    }
    uint64_t version = is_valid && member_set_count(ret_lost) > 0 ? membership_lamport(&entry) : 0;
    membership_release(&entry);
    return version;
}

static void send_exclusion(const struct shard *shard, struct buffer *output) {
    size_t frame = frame_begin(output, MESSAGE_EXCLUSION);
    encode_entry(shard, output);
    frame_end(output, frame);
}

/* ---- excluding ---- */

static void exclude(struct shard *shard, const struct member_set *lost) {
    struct forced_removal *removal = shard->forced_removal;
    for (struct member_index member = {0}; member_set_next(lost, &member); member.value++) {
        member_set_add(&removal->excluded, member);
    }
    if (member_set_count(&removal->excluded) > removal->count) {
        removal->count = member_set_count(&removal->excluded);
        removal->is_writing = false;
        member_set_clear(&removal->agreed);
        council_suspend(shard);
    }
}

void forced_removal_init(struct shard *shard) {
    struct reader reader = reader_of(shard->options.exclusion);
    struct member_set lost;
    if (read_u8(&reader) == RECORD_FORMAT &&
        decode_entry(shard, read_bytes(&reader, reader_left(&reader)), &lost) == roster_version(shard) + 1) {
        exclude(shard, &lost);
    }
    shard->options.exclusion = (struct view){0};
}

void forced_removal_adopt(struct shard *shard) {
    struct forced_removal *removal = shard->forced_removal;
    *removal = (struct forced_removal){.is_expelled = removal->is_expelled, .write_number = removal->write_number};
}

bool forced_removal_is_pending(const struct shard *shard) {
    return shard->forced_removal->count > 0;
}

bool forced_removal_excludes(const struct shard *shard, struct node_id node) {
    struct member_index member;
    return forced_removal_is_pending(shard) && (!ring_find_member(shard->ring, node, &member) ||
                                                !survives(shard->ring, &shard->forced_removal->excluded, member));
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    struct forced_removal *removal = shard->forced_removal;
    if (removal->is_writing && id == removal->write_number) {
        removal->is_writing = false;
        removal->durable_count = is_durable ? removal->count : 0;
    }
}

static void store_exclusion(struct shard *shard) {
    struct storage *storage = &shard->options.storage;
    const uint64_t token = write_token(shard, on_durable, ++shard->forced_removal->write_number);
    shard->forced_removal->is_writing = true;
    buffer_clear(&shard->encoded);
    write_u8(&shard->encoded, RECORD_FORMAT);
    encode_entry(shard, &shard->encoded);
    enum storage_status status =
        storage->remember_membership(storage->self, STORAGE_MEMBERSHIP_EXCLUSION, buffer_view(&shard->encoded), token);
    if (status != STORAGE_PENDING) {
        on_durable(shard, shard->forced_removal->write_number, status == STORAGE_FOUND);
    }
}

/* Returns whether all shards apply the exclusion, and will after a restart. That needs its version of the log too. */
static bool prepare(struct shard *shard) {
    const struct forced_removal *removal = shard->forced_removal;
    if (removal->durable_count != removal->count && !removal->is_writing) {
        store_exclusion(shard);
    }
    bool is_prepared = removal->durable_count == removal->count && roster_durable(shard) == roster_version(shard);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        if (removal->shard_counts[index] != removal->count) {
            send_exclusion(shard, mail_output(shard, index));
            is_prepared = false;
        }
    }
    return is_prepared;
}

/* ---- agreeing ---- */

/* Returns whether all other survivors have announced the same exclusion. */
static bool announce(struct shard *shard) {
    const struct forced_removal *removal = shard->forced_removal;
    bool all_agree = true;
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        const struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (member_index_equal(member, shard->self) || !survives(shard->ring, &removal->excluded, member)) {
            continue;
        }
        struct buffer *output = lane_first_output(shard, member);
        if (output != NULL) {
            send_exclusion(shard, output);
        }
        all_agree = all_agree && member_set_has(&removal->agreed, member);
    }
    return all_agree;
}

/* The loss is recorded before the entry, so that a crash cannot leave it unreported. */
static void append_entry(struct shard *shard) {
    uint32_t lost_partitions = 0;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        const struct partition partition = {(uint16_t)index};
        lost_partitions += replica_survives(shard->ring, &shard->forced_removal->excluded, partition) ? 0 : 1;
    }
    if (lost_partitions > 0) {
        data_loss_found(shard, lost_partitions);
    }
    const enum loss_extent extent = majorities_lost_with(shard, &shard->forced_removal->excluded);
    if (extent != LOSS_NONE) {
        data_loss_majority_found(shard, extent);
    }
    data_loss_found_in_regions(shard, majorities_regions_lost_with(shard, &shard->forced_removal->excluded), true);
    struct buffer entry = {0};
    encode_entry(shard, &entry);
    bool is_appended = roster_chosen(shard, buffer_view(&entry));
    ENSURE(is_appended);
    buffer_release(&entry);
}

void forced_removal_tick(struct shard *shard) {
    if (shard_is_first(shard) && forced_removal_is_pending(shard) && prepare(shard) && announce(shard)) {
        append_entry(shard);
    }
}

void forced_removal_receive(struct shard *shard, const struct source *source, struct view body) {
    struct forced_removal *removal = shard->forced_removal;
    struct member_set lost;
    if (decode_entry(shard, body, &lost) != roster_version(shard) + 1) {
        return;
    }
    exclude(shard, &lost);
    if (!shard_is_first(shard)) {
        send_exclusion(shard, mail_output(shard, 0));
    } else if (source->lane == NULL) {
        removal->shard_counts[source->shard] = member_set_count(&lost);
    } else if (member_set_count(&lost) == removal->count) {
        member_set_add(&removal->agreed, source->lane->peer->member);
    }
}

/* ---- the operator's request ---- */

/* The failure detector asks other members too, so its verdict rules out a member that only this node cannot reach. */
static const char *member_problem(struct shard *shard, const struct member_set *lost, struct member_index member) {
    if (member_index_equal(member, shard->self) || !survives(shard->ring, &shard->forced_removal->excluded, member)) {
        return NULL;
    }
    if (member_set_has(lost, member)) {
        return !peer_is_alive(shard, member) && detection_verdict(shard, member).verdict == VERDICT_DEAD
                   ? NULL
                   : "one of these members was heard a moment ago, or another member still reaches it; nothing was "
                     "done. Retry when 'gramme cluster status' shows all of them as 'unreachable'";
    }
    if (!peer_first_is_reachable(shard, member)) {
        return "all remaining members must take part, and one of them is unreachable; nothing was done";
    }
    return NULL;
}

/* A change in progress must end before the lost members can leave the ring. That needs a voter, and it deletes every
 * copy that is not on one of the replicas that reads ask now. */
static bool can_end_change(const struct ring *ring, const struct member_set *lost) {
    for (uint32_t index = 0; ring_phase(ring) != RING_REST && index < ring_partition_count(ring); index++) {
        const struct partition partition = {(uint16_t)index};
        bool may_have_other_copy = ring_phase(ring) == RING_SETTLING || copy_survives(ring, lost, partition);
        if (may_have_other_copy && !replica_survives(ring, lost, partition)) {
            return false;
        }
    }
    for (size_t nth = 0; nth < ring_present_count(ring); nth++) {
        const struct member_index member = ring_nth_by_id(ring, nth);
        if (ring_is_voter(ring, member) && survives(ring, lost, member)) {
            return true;
        }
    }
    return false;
}

const char *forced_removal_begin(struct shard *shard, struct view events) {
    struct member_set lost;
    if (decode_entry(shard, events, &lost) == 0) {
        return "FORCE takes only DEAD changes, of other members that have not been declared dead yet";
    }
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        const char *problem = member_problem(shard, &lost, ring_nth_by_id(shard->ring, nth));
        if (problem != NULL) {
            return problem;
        }
    }
    if (!can_end_change(shard->ring, &lost)) {
        return "the remaining members cannot end the membership change in progress without risking the last copy of a "
               "partition; nothing was done. Start the lost members on new machines, with their old node-id and "
               "'empty-folder recover'";
    }
    exclude(shard, &lost);
    return NULL;
}

/* ---- a lost member that returns ---- */

bool forced_removal_must_expel(const struct shard *shard, const struct message_hello *hello) {
    return ring_was_declared_dead(shard->ring, hello->node) &&
           !digest_equal(hello->ring, ring_digest_at(shard->ring, &shard->roster->log, hello->membership));
}
