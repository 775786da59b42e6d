#include "repair/sync_requests.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "members/membership/roster.h"
#include "repair/exchange.h"
#include "repair/filling.h"
#include "repair/recovery.h"
#include "repair/sync_source.h"
#include "replica/cache/horizons.h"
#include "replica/sync/informed.h"
#include "replica/sync/missed_writes.h"
#include "replica/replica.h"
#include "replica/sync/sync_answers.h"
#include "shared/shard_state.h"

enum {
    SENT_PER_PEER_MAX = 16, /* for each peer, so that a slow one delays no other */
    REPEAT_MS = 1000,
};

struct sync_queue {
    struct list waiting;
    uint32_t waiting_count;
    uint32_t sent_count;
};

struct sync_request {
    struct map_node by_name;
    struct list_node node;
    struct partition partition;
    struct member_index peer;
    unsigned flags; /* REQUEST_FRESH: another request must follow this one */
    uint64_t id;    /* 0: it has not been sent */
    struct instant sent_at;
    /* When it was first sent, or with REQUEST_HAS_HORIZONS when the sync before it was: */
    struct instant begun;
    uint32_t losses;
    uint32_t new_cache_keys;
    bool was_withheld;
};

static struct sync_request *request_of(struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct sync_request, node);
}

static uint64_t name_of(struct partition partition, struct member_index peer) {
    return (uint64_t)peer.value << 16 | partition.value;
}

static struct sync_request *find(const struct shard *shard, struct partition partition, struct member_index peer) {
    return ITEM_OF(map_first(&shard->sync_requests->all, name_of(partition, peer)), struct sync_request, by_name);
}

void sync_requests_init(struct shard *shard) {
    struct sync_requests *requests = ARENA_ARRAY(&shard->permanent, struct sync_requests, 1);
    shard->sync_requests = memset(requests, 0, sizeof(*requests));
    map_init(&requests->all, 0);
    list_init(&requests->sent);
    pool_init(&requests->pool, sizeof(struct sync_request), 64);
    requests->is_sent = ARENA_ZEROED(&shard->permanent, bool, ring_partition_count(shard->ring));
    requests->queues = ARENA_ARRAY(&shard->permanent, struct sync_queue, shard_member_capacity(shard));
    for (size_t i = 0; i < shard_member_capacity(shard); i++) {
        requests->queues[i] = (struct sync_queue){0};
        list_init(&requests->queues[i].waiting);
    }
}

void sync_requests_release(struct shard *shard) {
    map_release(&shard->sync_requests->all);
    pool_release(&shard->sync_requests->pool);
}

/* ---- the queues ---- */

static void drop(struct shard *shard, struct sync_request *request) {
    struct sync_requests *requests = shard->sync_requests;
    if (request->id != 0) {
        requests->queues[request->peer.value].sent_count--;
        requests->is_sent[request->partition.value] = false;
        shard->replica->lists_only_early_keys[request->partition.value] = false;
    } else {
        requests->queues[request->peer.value].waiting_count--;
    }
    list_remove(&request->node);
    map_remove(&requests->all, &request->by_name);
    pool_give(&requests->pool, request);
}

void sync_requests_clear(struct shard *shard) {
    struct sync_requests *requests = shard->sync_requests;
    while (!list_empty(&requests->sent)) {
        drop(shard, request_of(list_first(&requests->sent)));
    }
    for (size_t i = 0; requests->all.size > 0; i++) {
        while (requests->queues[i].waiting_count > 0) {
            drop(shard, request_of(list_first(&requests->queues[i].waiting)));
        }
    }
}

static uint64_t bootstrap_keys(struct shard *shard, const struct sync_request *request) {
    const struct hash_tree *tree = trees_known(shard, request->partition);
    const bool may_bootstrap = tree != NULL && !filling_is_over(shard, request->partition);
    return may_bootstrap ? 2 * trees_all_keys(tree) + HASH_TREE_SEGMENTS : 0;
}

static bool send_request(struct shard *shard, struct sync_request *request) {
    struct buffer *output = lane_output(shard, request->peer, request->partition, 0);
    if (output == NULL) {
        return false;
    }
    const size_t before = buffer_size(output);
    message_encode_sync_request(output, &(struct message_sync_request){
                                            .id = request->id,
                                            .partition = request->partition,
                                            .ring = ring_digest(shard->ring),
                                            .is_mutual = (request->flags & REQUEST_MUTUAL) != 0,
                                            .bootstrap_keys = bootstrap_keys(shard, request),
                                        });
    shard->exchange->bytes_sent += buffer_size(output) - before;
    request->sent_at = shard_now(shard);
    return true;
}

static void note_standing(const struct shard *shard, struct sync_request *request) {
    request->begun = shard_now(shard);
    request->losses = shard->exchange->losses;
    request->new_cache_keys = shard->replica->new_cache_keys[request->partition.value];
    request->was_withheld = informed_is_withheld(shard, request->partition);
}

/* The id is random, so that the end of a sync to an earlier incarnation cannot match it. */
static void begin(struct shard *shard, struct sync_queue *queue, struct sync_request *request) {
    list_remove(&request->node);
    list_push_back(&shard->sync_requests->sent, &request->node);
    queue->waiting_count--;
    queue->sent_count++;
    shard->sync_requests->is_sent[request->partition.value] = true;
    request->id = rng_next(&shard->rng) | 1;
    request->flags &= ~(unsigned)REQUEST_FRESH;
    if ((request->flags & REQUEST_HAS_HORIZONS) != 0) {
        shard->replica->lists_only_early_keys[request->partition.value] = true;
    } else {
        note_standing(shard, request);
    }
    if (!exchange_is_comparable(shard, request->peer, request->partition) || !send_request(shard, request)) {
        drop(shard, request);
    }
}

static void serve_queue(struct shard *shard, struct member_index peer) {
    struct sync_queue *queue = &shard->sync_requests->queues[peer.value];
    for (uint32_t left = queue->waiting_count; left > 0 && queue->sent_count < SENT_PER_PEER_MAX; left--) {
        struct sync_request *request = request_of(list_first(&queue->waiting));
        if (shard->sync_requests->is_sent[request->partition.value]) {
            list_remove(&request->node);
            list_push_back(&queue->waiting, &request->node);
        } else {
            begin(shard, queue, request);
        }
    }
}

void sync_requests_add(struct shard *shard, struct partition partition, struct member_index peer, unsigned flags) {
    struct sync_requests *requests = shard->sync_requests;
    struct sync_request *request = find(shard, partition, peer);
    if (request != NULL) {
        request->flags |= request->id == 0 || (flags & REQUEST_FRESH) != 0 ? flags : 0;
        return;
    }
    request = pool_take(&requests->pool);
    *request = (struct sync_request){.partition = partition, .peer = peer, .flags = flags};
    note_standing(shard, request);
    map_insert(&requests->all, &request->by_name, name_of(partition, peer));
    list_push_back(&requests->queues[peer.value].waiting, &request->node);
    requests->queues[peer.value].waiting_count++;
    serve_queue(shard, peer);
}

void sync_requests_tick(struct shard *shard) {
    struct sync_requests *requests = shard->sync_requests;
    LIST_FOR_EACH_SAFE (struct sync_request, request, node, &requests->sent) {
        const bool is_due = shard_now(shard).ns >= instant_after_ms(request->sent_at, REPEAT_MS).ns;
        if (is_due && !send_request(shard, request)) {
            drop(shard, request);
        }
    }
    for (struct member_index peer = {0};
         requests->all.size > 0 && peer.value < (uint16_t)ring_member_count(shard->ring); peer.value++) {
        serve_queue(shard, peer);
    }
}

/* ---- at the target ---- */

static void on_offer(struct shard *shard, struct member_index peer, struct view body) {
    struct partition partition;
    for (struct reader offered = reader_of(body); message_next_partition(&offered, &partition);) {
        if (exchange_is_comparable(shard, peer, partition) && exchange_needs_comparison(shard, partition, peer)) {
            sync_requests_add(shard, partition, peer, REQUEST_MUTUAL);
        }
    }
}

/* A former replica deletes its copy afterwards, so this shard must be one that reads ask, under the same ring. */
static bool can_compare(const struct shard *shard, const struct message_sync *question) {
    return trees_known(shard, question->partition) != NULL &&
           ((question->flags & SYNC_IS_HANDOFF) == 0 || (question->version == roster_version(shard) &&
                                                         ring_is_owner(shard->ring, question->partition, shard->self)));
}

static void on_question(struct shard *shard, const struct source *source, struct view body) {
    struct message_sync question;
    if (!message_decode_sync(body, &question) || question.partition.value >= ring_partition_count(shard->ring)) {
        return;
    }
    const struct hash_tree *tree = trees_known(shard, question.partition);
    if (replica_role(shard, question.partition) != ROLE_HOLDER || shard->has_failed_store ||
        (question.question == SYNC_COMPARE && !can_compare(shard, &question))) {
        sync_answers_refuse(shard, source, question.id, SYNC_DECLINED);
    } else if (question.question == SYNC_COMPARE) {
        shard->exchange->trees_sent += digest_equal(tree->sum, question.root) ? 0 : 1;
        /* A source that sees many empty segments would ask for another bootstrap instead of sending them. */
        struct hash_tree shown = *tree;
        for (size_t i = 0; i < HASH_TREE_SEGMENTS && filling_is_over(shard, question.partition); i++) {
            shown.segments[i].low += shown.segments[i].low == 0 ? 1 : 0;
        }
        sync_answers_compare(shard, source, &question, &shown);
    } else if (question.question == SYNC_LIST) {
        sync_answers_list(shard, source, &question);
    }
}

enum sync_proof { PROVES_NOTHING, NEEDS_SECOND_SYNC, PROVES_ALL };

/* Horizons cover only missing keys, so they do not protect a key that the source lacked or that has arrived meanwhile.
 * Under steady writes there always are such keys. This replica then adopts the horizons early, so that they protect
 * all later keys, and a second sync checks only the earlier ones. */
static enum sync_proof conclude(struct shard *shard, const struct sync_request *request,
                                const struct message_sync_end *end) {
    const struct partition partition = request->partition;
    if (end->outcome == SYNC_FAILED || end->outcome == SYNC_NEEDS_BOOTSTRAP ||
        request->losses != shard->exchange->losses || request->was_withheld != informed_is_withheld(shard, partition)) {
        return PROVES_NOTHING;
    }
    const bool has_gained_keys = request->new_cache_keys != shard->replica->new_cache_keys[partition.value];
    const bool is_second = (request->flags & REQUEST_HAS_HORIZONS) != 0;
    if (end->horizons.greatest.value == 0 ||
        (end->outcome != SYNC_DELIVERED_OTHER_KEYS && (is_second || !has_gained_keys))) {
        exchange_met(shard, partition, request->peer, end->horizons);
    } else if (!exchange_needs_horizons(shard, partition, request->peer)) {
        exchange_met(shard, partition, request->peer, (struct horizon_report){0});
    } else if (is_second) {
        return PROVES_NOTHING;
    } else {
        horizons_adopt(shard, partition, end->horizons);
        return NEEDS_SECOND_SYNC;
    }
    missed_writes_synced(shard, partition, request->peer, request->begun);
    return PROVES_ALL;
}

static void on_end(struct shard *shard, struct member_index peer, struct view body) {
    struct message_sync_end end;
    struct sync_request *found = message_decode_sync_end(body, &end) ? find(shard, end.partition, peer) : NULL;
    if (found == NULL || found->id != end.id) {
        return;
    }
    const struct sync_request request = *found;
    drop(shard, found);
    horizons_hear(shard, end.horizons);
    const enum sync_proof proof = conclude(shard, &request, &end);
    if (proof != PROVES_ALL || end.outcome != SYNC_FOUND_EQUAL) {
        exchange_note_difference(shard);
    }
    if (end.outcome == SYNC_NEEDS_BOOTSTRAP) {
        (void)filling_begin_from(shard, request.partition, peer);
    }
    /* The other replicas come first, because they may have been waiting for this partition. */
    const struct region_replicas replicas = ring_region_replicas(shard->ring, ring_home(shard->ring), end.partition);
    for (uint32_t place = 0; place < replicas.count; place++) {
        serve_queue(shard, replicas.members[place]);
    }
    if (proof == NEEDS_SECOND_SYNC) {
        sync_requests_add(shard, request.partition, peer, request.flags | REQUEST_HAS_HORIZONS);
    } else if ((request.flags & REQUEST_FRESH) != 0) {
        sync_requests_add(shard, request.partition, peer, request.flags & ~(unsigned)REQUEST_HAS_HORIZONS);
    }
}

/* ---- at the source ---- */

static void send_end(struct shard *shard, const struct sync_order *order, enum sync_outcome outcome) {
    recovery_tell_changes(shard);
    struct buffer *output = source_output(shard, &order->asker, 0);
    if (output != NULL) {
        const size_t before = buffer_size(output);
        message_encode_sync_end(
            output, &(struct message_sync_end){order->id, order->partition, outcome, horizons_share(shard)});
        shard->exchange->bytes_sent += buffer_size(output) - before;
    }
}

static void on_sync_ended(struct shard *shard, const struct sync_order *order, enum sync_outcome outcome) {
    send_end(shard, order, outcome);
    if (outcome >= SYNC_FOUND_EQUAL) {
        majority_watch_note_supplied(shard, order->partition, order->target);
    }
    if (order->is_mutual && outcome != SYNC_FOUND_EQUAL && outcome != SYNC_NEEDS_BOOTSTRAP &&
        !MUTANT(EXCHANGE_ONE_WAY)) {
        sync_requests_add(shard, order->partition, order->target, 0);
    }
}

static void on_request(struct shard *shard, const struct source *source, struct view body) {
    struct message_sync_request request;
    if (!message_decode_sync_request(body, &request)) {
        return;
    }
    const struct sync_order order = {
        .partition = request.partition,
        .target = source->lane->peer->member,
        .counts = &shard->exchange->synced,
        .on_end = on_sync_ended,
        .id = request.id,
        .asker = *source,
        .is_mutual = request.is_mutual,
        .bootstrap_keys = request.bootstrap_keys,
    };
    if (digest_equal(request.ring, ring_digest(shard->ring)) &&
        exchange_is_comparable(shard, order.target, order.partition)) {
        sync_source_start(shard, &order);
    } else {
        send_end(shard, &order, SYNC_FAILED);
    }
}

void sync_requests_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    if (source->lane == NULL) {
        return; /* shards of one node share no partition */
    }
    if (kind == MESSAGE_SYNC_OFFER) {
        on_offer(shard, source->lane->peer->member, body);
    } else if (kind == MESSAGE_SYNC_REQUEST) {
        on_request(shard, source, body);
    } else if (kind == MESSAGE_SYNC_END) {
        on_end(shard, source->lane->peer->member, body);
    } else {
        on_question(shard, source, body);
    }
}
