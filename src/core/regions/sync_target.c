#include "regions/sync_target.h"

#include "regions/shipping_state.h"
#include "replica/informed.h"
#include "replica/replica.h"
#include "replica/replica_answers.h"
#include "replica/trees.h"
#include "regions/missed_evictions.h"

enum {
    LISTINGS_MAX = 4096,
    TURN_MS = 1500, /* for the first sender in line to ask again once the lease is free */
};

struct range_listing {
    struct list_node node;
    struct source asker;
    struct message_sync question;
};

static scan_handler on_scanned;

void sync_target_init(struct shard *shard) {
    struct sync_target *target = &shard->shipping->target;
    uint32_t count = ring_partition_count(shard->ring);
    target->leases = ARENA_ARRAY(&shard->permanent, struct sync_lease, count);
    memset(target->leases, 0, count * sizeof(*target->leases));
    list_init(&target->listings);
    pool_init(&target->pool, sizeof(struct range_listing), 32);
}

void sync_target_release(struct sync_target *target) {
    pool_release(&target->pool);
}

static void turn_down(struct shard *shard, const struct source *asker, uint64_t id, enum sync_verdict verdict) {
    struct buffer *output = source_output(shard, asker, 0);
    if (output != NULL) {
        message_encode_sync_answer(output, &(struct message_sync_answer){.id = id, .verdict = verdict});
    }
}

static void answer_durably(struct shard *shard, const struct source *asker, const struct message_sync_answer *answer) {
    buffer_clear(&shard->encoded);
    message_encode_sync_answer(&shard->encoded, answer);
    replica_answer_durably(shard, asker, buffer_view(&shard->encoded));
}

/* ---- comparing ---- */

/* A replica that has just started or has lost data gets what it lacks more cheaply from its neighbours. */
static bool awaits_neighbours(const struct shard *shard, struct partition partition) {
    const struct region_replicas replicas = ring_region_replicas(shard->ring, ring_home(shard->ring), partition);
    for (uint32_t i = 0; i < replicas.current; i++) {
        struct member_index other = replicas.members[i];
        if (!member_index_equal(other, shard->self) && informed_lacks(shard, partition, other) &&
            peer_is_reachable(shard, other, partition)) {
            return true;
        }
    }
    return false;
}

/* While this region has a backlog for the asker's, a routine sync would only bring back older versions. */
static bool is_premature(const struct shard *shard, struct member_index asker, const struct message_sync *question) {
    const struct destination *back = &shard->shipping->destinations[ring_region_of(shard->ring, asker).value];
    return (question->flags & SYNC_IS_ROUTINE) != 0 && back->is_active &&
           unshipped_since(&back->unshipped, question->partition).ns != 0;
}

/* Returns `waiting_count` if the member does not wait. */
static uint8_t place_in_line(const struct sync_lease *lease, struct member_index member) {
    uint8_t place = 0;
    while (place < lease->waiting_count && !member_index_equal(lease->waiting[place], member)) {
        place++;
    }
    return place;
}

static void leave_line(struct sync_lease *lease, struct member_index member) {
    uint8_t place = place_in_line(lease, member);
    if (place < lease->waiting_count) {
        lease->waiting_count--;
        memmove(&lease->waiting[place], &lease->waiting[place + 1],
                (size_t)(lease->waiting_count - place) * sizeof(member));
    }
}

static bool take_lease(struct shard *shard, struct member_index asker, const struct message_sync *question) {
    struct sync_lease *lease = &shard->shipping->target.leases[question->partition.value];
    while (lease->waiting_count > 0 && has_elapsed(shard, lease->until, TURN_MS)) {
        lease->until = instant_after_ms(lease->until, TURN_MS);
        leave_line(lease, lease->waiting[0]);
    }
    uint8_t place = place_in_line(lease, asker);
    if (place == 0 && (has_elapsed(shard, lease->until, 0) || member_index_equal(lease->holder, asker))) {
        leave_line(lease, asker);
        lease->holder = asker;
        lease->until = instant_after_ms(shard_now(shard), SYNC_LEASE_MS);
        return true;
    }
    if (place == lease->waiting_count && place < LIMIT_REPLICAS && (question->flags & SYNC_IS_ROUTINE) == 0) {
        lease->waiting[lease->waiting_count++] = asker;
    }
    return false;
}

static void renew_lease(struct shard *shard, struct member_index asker, struct partition partition, uint64_t ms) {
    struct sync_lease *lease = &shard->shipping->target.leases[partition.value];
    if (member_index_equal(lease->holder, asker)) {
        lease->until = instant_after_ms(shard_now(shard), ms);
    }
}

static void compare(struct shard *shard, const struct source *source, const struct message_sync *question) {
    struct member_index asker = source->lane->peer->member;
    struct partition partition = question->partition;
    const struct hash_tree *tree = trees_known(shard, partition);
    if (tree != NULL && digest_equal(tree->sum, question->root)) {
        leave_line(&shard->shipping->target.leases[partition.value], asker);
        answer_durably(shard, source, &(struct message_sync_answer){.id = question->id, .verdict = SYNC_SAME});
    } else if (tree == NULL || ((question->flags & SYNC_INSISTS) == 0 && awaits_neighbours(shard, partition))) {
        turn_down(shard, source, question->id, SYNC_DECLINED);
    } else if (is_premature(shard, asker, question) || !take_lease(shard, asker, question)) {
        turn_down(shard, source, question->id, SYNC_BUSY);
    } else {
        uint64_t segments[HASH_TREE_SEGMENTS];
        size_t used = 0; /* empty segments at the end are left out */
        for (size_t i = 0; i < HASH_TREE_SEGMENTS; i++) {
            segments[i] = htole64(tree->segments[i].low);
            used = segments[i] != 0 ? i + 1 : used;
        }
        answer_durably(shard, source,
                       &(struct message_sync_answer){.id = question->id,
                                                     .verdict = SYNC_SEGMENTS,
                                                     .hashes = view_of(segments, used * sizeof(*segments))});
    }
}

/* ---- listing ---- */

static struct range_listing *first_listing(const struct sync_target *target) {
    return CONTAINER_OF(list_first(&target->listings), struct range_listing, node);
}

static void end_listing(struct sync_target *target, struct range_listing *listing) {
    list_remove(&listing->node);
    pool_give(&target->pool, listing);
    target->listing_count--;
}

static void scan_next(struct shard *shard) {
    struct sync_target *target = &shard->shipping->target;
    while (target->listing_count > 0) {
        struct range_listing *listing = first_listing(target);
        const struct message_sync *question = &listing->question;
        const struct scan_range range = {STORAGE_OBJECTS,      question->partition,         question->first_place,
                                         question->last_place, shard->options.scan_records, SYNC_SCAN_BYTES};
        if (scan_begin(shard, &range, on_scanned, 0)) {
            return;
        }
        turn_down(shard, &listing->asker, question->id, SYNC_DECLINED);
        end_listing(target, listing);
    }
}

static void answer_listing(struct shard *shard, const struct range_listing *listing, const struct scan_page *result) {
    uint64_t *entries = ARENA_ARRAY(&shard->scratch, uint64_t, result->count + 1);
    struct buffer evictable = {0};
    size_t count = 0;
    for (uint32_t i = 0; i < result->count; i++) {
        struct view object;
        if (replica_scanned_object(shard, &result->records[i], &object)) {
            entries[count++] = htole64(trees_entry(shard, result->records[i].key, object).low);
            missed_evictions_list(shard, &evictable, result->records[i].key, object, listing->question.horizon);
        }
    }
    /* After a failed scan, an empty list makes the asker ship the whole range. */
    uint64_t last_place =
        result->is_end || result->status != STORAGE_FOUND ? listing->question.last_place : result->next_hash - 1;
    answer_durably(shard, &listing->asker,
                   &(struct message_sync_answer){listing->question.id, SYNC_ENTRIES, last_place,
                                                 view_of(entries, count * sizeof(*entries)), buffer_view(&evictable)});
    buffer_release(&evictable);
}

static void on_scanned(struct shard *shard, const struct scan_page *result) {
    struct sync_target *target = &shard->shipping->target;
    struct range_listing *listing = first_listing(target);
    if (result->status == STORAGE_FOUND || listing->question.horizon.value == 0) {
        answer_listing(shard, listing, result);
    } else {
        turn_down(shard, &listing->asker, listing->question.id,
                  SYNC_DECLINED); /* the asker would miss evictable keys */
    }
    end_listing(target, listing);
    scan_next(shard);
}

static void add_listing(struct shard *shard, const struct source *source, const struct message_sync *question) {
    struct sync_target *target = &shard->shipping->target;
    if (target->listing_count == LISTINGS_MAX) {
        turn_down(shard, source, question->id, SYNC_BUSY);
        return;
    }
    struct range_listing *listing = pool_take(&target->pool);
    *listing = (struct range_listing){.asker = *source, .question = *question};
    list_push_back(&target->listings, &listing->node);
    if (target->listing_count++ == 0) {
        scan_next(shard);
    }
}

void sync_target_receive(struct shard *shard, const struct source *source, struct view body) {
    struct message_sync question;
    if (!message_decode_sync(body, &question) || question.partition.value >= ring_partition_count(shard->ring)) {
        return;
    }
    if (replica_role(shard, question.partition) != ROLE_HOLDER || shard->has_failed_store) {
        turn_down(shard, source, question.id, SYNC_DECLINED);
    } else if (question.question == SYNC_COMPARE) {
        compare(shard, source, &question);
    } else {
        renew_lease(shard, source->lane->peer->member, question.partition,
                    question.question == SYNC_END_LEASE ? 0 : SYNC_LEASE_MS);
        if (question.question == SYNC_LIST) {
            add_listing(shard, source, &question);
        }
    }
}
