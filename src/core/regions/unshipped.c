#include "regions/unshipped.h"

#include "base/mutant.h"
#include "regions/shipping_state.h"
#include "replica/hints/hint_count.h"
#include "replica/redo_log.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"

/* Covers the least delay of a neighbour's messages, which the estimate of its clock leaves out. */
enum { TRANSIT_MS = 100 };

static const struct instant unknown = {UNSHIPPED_SINCE_UNKNOWN};

/* ---- marks ---- */

struct instant unshipped_since(const struct unshipped *unshipped, struct partition partition) {
    const struct unshipped_partition *marks = &unshipped->partitions[partition.value];
    return earliest(marks->handover.since, earliest(marks->waiting.since, marks->syncing.since));
}

static void count_mark(struct unshipped *unshipped, struct partition partition, struct instant since) {
    unshipped->count += unshipped_since(unshipped, partition).ns == 0 ? 1 : 0;
    unshipped->oldest = earliest(unshipped->oldest, since);
}

static struct unshipped_mark *mark(struct unshipped *unshipped, struct partition partition, struct instant since) {
    struct unshipped_mark *waiting = &unshipped->partitions[partition.value].waiting;
    count_mark(unshipped, partition, since);
    waiting->since = earliest(waiting->since, since);
    return waiting;
}

static void add_segments(struct segment_set *set, const struct segment_set *more) {
    for (size_t i = 0; i < sizeof(set->bits); i++) {
        set->bits[i] |= more->bits[i];
    }
}

static void mark_whole(struct unshipped *unshipped, struct partition partition, struct instant since) {
    memset(&mark(unshipped, partition, since)->segments, UINT8_MAX, sizeof(struct segment_set));
}

void unshipped_mark_puts(struct shard *shard, struct destination *to, struct view puts, struct instant since) {
    struct message_put put;
    for (struct reader reader = reader_of(puts); group_next_put(&reader, &put) && !MUTANT(DROP_LEAVES_NO_MARK);) {
        struct unshipped_mark *waiting = mark(&to->unshipped, put.partition, since);
        segment_set_add(&waiting->segments, hash_tree_segment(trees_place(shard, put.key)));
        waiting->bytes += put.key.size + put.object.size;
        to->unshipped.bytes += put.key.size + put.object.size;
        shard->shipping->writes_deferred++;
    }
}

/* An impaired replica is left out, because it does not lead. */
static uint32_t reachable_replicas(const struct shard *shard, const struct destination *to,
                                   struct partition partition) {
    const struct region_replicas replicas = ring_region_replicas(shard->ring, to->region, partition);
    uint32_t reachable = 0;
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct member_index member = replicas.members[i];
        reachable |= peer_is_reachable(shard, member, partition) && !peer_is_impaired(shard, member) ? 1U << i : 0;
    }
    return reachable;
}

bool unshipped_accept_copies(struct shard *shard, struct destination *to, struct partition partition, uint32_t copies,
                             struct instant since) {
    struct unshipped_partition *marks = &to->unshipped.partitions[partition.value];
    const struct region_replicas replicas = ring_region_replicas(shard->ring, to->region, partition);
    if (copies >= replicas.current) { /* any replica may lead, and then reads only its own copy */
        return true;
    }
    const uint32_t reachable = reachable_replicas(shard, to, partition);
    if (copies < region_replicas_count_copies(&replicas, reachable)) {
        return false;
    }
    marks->reachable_replicas =
        marks->under_replicated_since.ns == 0 ? reachable : marks->reachable_replicas & reachable;
    marks->under_replicated_since = earliest(marks->under_replicated_since, since);
    to->unshipped.has_under_replicated = true;
    return true;
}

static void mark_if_replica_returned(const struct shard *shard, struct destination *to, struct partition partition) {
    struct unshipped_partition *marks = &to->unshipped.partitions[partition.value];
    if (marks->under_replicated_since.ns != 0 &&
        (reachable_replicas(shard, to, partition) & ~marks->reachable_replicas) != 0) {
        mark_whole(&to->unshipped, partition, marks->under_replicated_since);
        marks->under_replicated_since = (struct instant){0};
    }
    to->unshipped.has_under_replicated |= marks->under_replicated_since.ns != 0;
}

void unshipped_begin(struct shard *shard, struct destination *to) {
    uint32_t count = ring_partition_count(shard->ring);
    struct unshipped_partition *partitions = to->unshipped.partitions;
    partitions = partitions != NULL ? partitions : ARENA_ARRAY(&shard->permanent, struct unshipped_partition, count);
    memset(partitions, 0, count * sizeof(*partitions));
    to->unshipped = (struct unshipped){.partitions = partitions};
    unshipped_mark_all(shard, to, unknown);
}

void unshipped_mark_all(struct shard *shard, struct destination *to, struct instant since) {
    unshipped_mark_keys(shard, to, (struct key_filter){UINT64_MAX, UINT64_MAX}, since);
}

void unshipped_mark_keys(struct shard *shard, struct destination *to, struct key_filter keys, struct instant since) {
    struct segment_set segments = {0};
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if ((keys.segments & key_filter_bit(segment)) != 0) {
            segment_set_add(&segments, segment);
        }
    }
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
         partition.value++) {
        if ((keys.partitions & key_filter_bit(partition.value)) == 0) {
            continue;
        }
        enum replica_role role = replica_role(shard, partition);
        if (role == ROLE_HOLDER || role == ROLE_FORMER) {
            add_segments(&mark(&to->unshipped, partition, since)->segments, &segments);
        } else if (role == ROLE_FALLBACK && hint_count_may_hold(shard, partition)) {
            (void)mark(&to->unshipped, partition, since); /* without segments, because there may be no hints */
        }
    }
}

const struct unshipped_mark *unshipped_take(struct unshipped *unshipped, struct partition partition) {
    struct unshipped_partition *marks = &unshipped->partitions[partition.value];
    ENSURE(marks->syncing.since.ns == 0);
    marks->syncing = marks->waiting;
    marks->waiting = (struct unshipped_mark){0};
    return &marks->syncing;
}

void unshipped_settle(struct unshipped *unshipped, struct partition partition, bool is_shipped) {
    struct unshipped_partition *marks = &unshipped->partitions[partition.value];
    if (!is_shipped) {
        marks->waiting.since = earliest(marks->waiting.since, marks->syncing.since);
        marks->waiting.bytes += marks->syncing.bytes;
        add_segments(&marks->waiting.segments, &marks->syncing.segments);
    }
    marks->syncing = (struct unshipped_mark){0};
}

/* ---- neighbours ---- */

static uint64_t age_of(const struct shard *shard, struct instant since) {
    if (since.ns <= UNSHIPPED_SINCE_UNKNOWN) {
        return since.ns == 0 ? 0 : UNSHIPPED_AGE_UNKNOWN;
    }
    return shard_now(shard).ns - since.ns + 1;
}

static struct instant before(struct instant instant, uint64_t ns) {
    return ns < instant.ns ? (struct instant){instant.ns - ns} : unknown;
}

void unshipped_report(struct shard *shard, struct instant oldest_entry) {
    struct message_unshipped report = {.sent = shard_now(shard)};
    if (next_destination(shard, NULL) == NULL) {
        return;
    }
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        struct instant since = earliest(destination_unshipped_since(to), oldest_entry);
        report.age_ns[to->region.value] = age_of(shard, since);
    }
    LIST_FOR_EACH (struct lane, lane, all, &shard->lanes) {
        bool is_neighbour = !lane->is_bulk && ring_is_local(shard->ring, lane->peer->member);
        struct buffer *output = is_neighbour ? lane_open_output(shard, lane, 0) : NULL;
        if (output != NULL) {
            message_encode_unshipped(output, &report);
        }
    }
}

/* The replicas to which this shard delivers hints and hands data off. They are remote if its region is leaving. */
static struct region_replicas heirs_of(const struct shard *shard, struct partition partition) {
    return ring_region_replicas(shard->ring, ring_region_of(shard->ring, ring_preference(shard->ring, partition)[0]),
                                partition);
}

static void take_confirmation(struct shard *shard, struct destination *to, struct member_index from,
                              const struct message_unshipped *message) {
    struct unshipped_handover *handover = &to->unshipped.partitions[message->partition.value].handover;
    const struct region_replicas replicas = heirs_of(shard, message->partition);
    for (uint32_t i = 0; message->sent.ns >= handover->began.ns && i < replicas.count; i++) {
        handover->confirmed |= member_index_equal(replicas.members[i], from) ? 1U << i : 0;
    }
}

void unshipped_receive(struct shard *shard, struct lane *from, struct view body) {
    struct message_unshipped message;
    if (!message_decode_unshipped(body, &message) || message.partition.value >= ring_partition_count(shard->ring)) {
        return;
    }
    struct instant sent =
        before(shard_now(shard), peer_age_ns(shard, from->peer, message.sent) + TRANSIT_MS * NS_PER_MS);
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        uint64_t age_ns = message.age_ns[to->region.value];
        if (!message.has_partition) {
            from->shipped_until[to->region.value] = before(sent, age_ns);
        } else if (age_ns != 0 && message.is_confirmation) {
            take_confirmation(shard, to, from->peer->member, &message);
        } else if (age_ns != 0 && replica_role(shard, message.partition) != ROLE_NONE) {
            mark_whole(&to->unshipped, message.partition, before(sent, age_ns));
        }
    }
    struct buffer *output = message.has_partition && !message.is_confirmation ? lane_open_output(shard, from, 0) : NULL;
    if (output != NULL) {
        message.is_confirmation = true;
        message_encode_unshipped(output, &message);
    }
}

static bool has_had_hints(const struct shard *shard, struct partition partition) {
    return shard->hint_count->partitions[partition.value].changes > 0 || hint_count_may_hold(shard, partition);
}

/* A hint counts even after its delivery, because its replica may have lost contact with the coordinator before that. */
static bool may_have_changed(const struct shard *shard, struct partition partition, struct instant since) {
    enum replica_role role = replica_role(shard, partition);
    if (role == ROLE_FALLBACK || role == ROLE_NONE) {
        return role == ROLE_FALLBACK && has_had_hints(shard, partition);
    }
    /* A commit in one step can reach this replica long before the coordinator has it. Its record is dropped
     * only after that, though. */
    const bool has_had_record = !redo_log_is_empty(shard) || shard->redo_log->dropped_at.ns >= since.ns;
    return has_had_record || shard->trees->shared_changed[partition.value].ns >= since.ns ||
           hint_count_may_hold(shard, partition);
}

/* Writes from before this incarnation are covered by the marks of its start. */
void unshipped_inherit(struct shard *shard, struct member_index neighbour) {
    struct lane *const *lanes = peer_of(shard, neighbour)->lanes[0];
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
             partition.value++) {
            const struct lane *lane = lanes[peer_shard_of(shard, neighbour, partition)];
            struct instant since = lane != NULL ? lane->shipped_until[to->region.value] : unknown;
            since = since.ns != 0 ? since : unknown;
            if (may_have_changed(shard, partition, since) && !MUTANT(NO_INHERITANCE)) {
                mark_whole(&to->unshipped, partition, since);
            }
        }
    }
}

static void hand_over(struct shard *shard, struct unshipped_handover *handover, struct instant since) {
    *handover = (struct unshipped_handover){.since = earliest(handover->since, since),
                                            .began = shard_now(shard),
                                            .ring_version = ring_version(shard->ring)};
}

void unshipped_hand_over(struct shard *shard, struct destination *to, struct partition partition,
                         struct instant since) {
    count_mark(&to->unshipped, partition, since);
    hand_over(shard, &to->unshipped.partitions[partition.value].handover, since);
}

void unshipped_data_lost(struct shard *shard, struct destination *to, struct partition partition) {
    struct instant since = earliest(unshipped_since(&to->unshipped, partition), outbox_oldest(&to->outbox));
    if (since.ns != 0) {
        unshipped_hand_over(shard, to, partition, since);
    }
}

/* A replica that is unreachable has inherited the mark, but one replica at least must confirm it. */
static void pass_on(struct shard *shard, struct destination *to, struct partition partition) {
    struct unshipped_handover *handover = &to->unshipped.partitions[partition.value].handover;
    const struct region_replicas replicas = heirs_of(shard, partition);
    struct message_unshipped message = {.sent = shard_now(shard), .has_partition = true, .partition = partition};
    uint32_t others = 0;
    uint32_t awaited = 0;
    if (handover->ring_version != ring_version(shard->ring)) {
        hand_over(shard, handover, handover->since);
    }
    message.age_ns[to->region.value] = age_of(shard, handover->since);
    for (uint32_t i = 0; i < replicas.count; i++) {
        bool is_other = !member_index_equal(replicas.members[i], shard->self);
        struct buffer *output = is_other && (handover->confirmed >> i & 1) == 0
                                    ? lane_output(shard, replicas.members[i], partition, 0)
                                    : NULL;
        others += is_other ? 1 : 0;
        if (output != NULL) {
            message_encode_unshipped(output, &message);
            awaited++;
        }
    }
    to->confirmed_at[0] = shard_now(shard);
    if (awaited == 0 && (handover->confirmed != 0 || (others == 0 && !shard->has_failed_store))) {
        *handover = (struct unshipped_handover){0};
    }
}

/* The replicas take over from a fallback node that has delivered its hints, and from a node whose disk has failed. */
static void tend(struct shard *shard, struct destination *to, struct partition partition) {
    static const struct segment_set none;
    struct unshipped_partition *marks = &to->unshipped.partitions[partition.value];
    if (marks->waiting.since.ns != 0 && (shard->has_failed_store || (replica_role(shard, partition) == ROLE_FALLBACK &&
                                                                     !hint_count_may_hold(shard, partition)))) {
        if (has_had_hints(shard, partition) || memcmp(&marks->waiting.segments, &none, sizeof(none)) != 0) {
            hand_over(shard, &marks->handover, marks->waiting.since);
        }
        marks->waiting = (struct unshipped_mark){0};
    }
    if (marks->handover.since.ns != 0) {
        pass_on(shard, to, partition);
    }
}

void unshipped_tick(struct shard *shard, struct destination *to) {
    struct unshipped *unshipped = &to->unshipped;
    uint32_t partitions =
        unshipped->count > 0 || unshipped->has_under_replicated ? ring_partition_count(shard->ring) : 0;
    *unshipped = (struct unshipped){.partitions = unshipped->partitions};
    for (struct partition partition = {0}; partition.value < (uint16_t)partitions; partition.value++) {
        const struct unshipped_partition *marks = &unshipped->partitions[partition.value];
        struct instant since = unshipped_since(unshipped, partition);
        unshipped->oldest = earliest(unshipped->oldest, since);
        unshipped->bytes += marks->waiting.bytes + marks->syncing.bytes;
        unshipped->count += since.ns != 0 ? 1 : 0;
        mark_if_replica_returned(shard, to, partition);
        tend(shard, to, partition);
    }
}
