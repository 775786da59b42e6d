#include "repair/exchange.h"

#include "base/mutant.h"
#include "repair/filling.h"
#include "repair/sync_requests.h"
#include "repair/sync_source.h"
#include "replica/informed.h"
#include "replica/replica.h"
#include "replica/unsynced_batches.h"
#include "shared/shard_state.h"

enum job_kind {
    JOB_KEYS,    /* scan the range and send its keys */
    JOB_COMPARE, /* scan it and compare with the keys that came */
    JOB_REPAIR,  /* scan it and send the objects of the keys that are wanted */
};

struct exchange_job {
    struct list_node waiting;
    enum job_kind kind;
    struct member_index peer;
    struct partition partition;
    uint64_t place_from;
    uint64_t place_last;
    struct blob list; /* COMPARE, REPAIR: exchange_keys */
};

static scan_handler on_scanned;

void exchange_forget_comparisons(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    memset(exchange->compared, 0, sizeof(*exchange->compared) * ring_partition_count(shard->ring));
    exchange->compared_until = instant_after_ms(shard_now(shard), EXCHANGE_BUSY_MS);
}

void exchange_init(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    list_init(&exchange->jobs);
    buffer_init(&exchange->wants);
    pool_init(&exchange->job_pool, sizeof(struct exchange_job), 64);
    exchange->compared = ARENA_ARRAY(&shard->permanent, uint16_t, ring_partition_count(shard->ring));
    exchange_forget_comparisons(shard);
    sync_sources_init(shard);
    sync_requests_init(shard);
    /* Soon, but not all nodes at once: a new or wiped node is believed only when it has met the others. */
    exchange->young_until = EXCHANGE_FIRST_ROUNDS;
    uint64_t soonest = shard->options.exchange_period_ms / EXCHANGE_FIRST_DIVISOR;
    uint64_t offset_ms = soonest / 2 + rng_below(&shard->rng, soonest + 1);
    exchange->next_round = instant_after_ms(shard_now(shard), offset_ms);
}

void exchange_release(struct shard *shard) {
    buffer_release(&shard->exchange->wants);
    pool_release(&shard->exchange->job_pool);
    sync_sources_release(shard);
    sync_requests_release(shard);
}

void exchange_adopt(struct shard *shard) {
    sync_sources_clear(shard);
    sync_requests_clear(shard);
    exchange_forget_comparisons(shard);
}

/* ---- jobs ---- */

static void job_add(struct shard *shard, enum job_kind kind, struct member_index peer,
                    const struct message_keys *range) {
    struct exchange *exchange = shard->exchange;
    if (exchange->job_count == EXCHANGE_JOBS_MOST) {
        exchange->dropped++; /* what differs is found again */
        return;
    }
    struct exchange_job *job = pool_take(&exchange->job_pool);
    *job = (struct exchange_job){
        .kind = kind,
        .peer = peer,
        .partition = range->partition,
        .place_from = range->place_from,
        .place_last = range->place_last,
        .list = blob_copy(&shard->blobs, range->list),
    };
    list_push_back(&exchange->jobs, &job->waiting);
    exchange->job_count++;
}

static struct exchange_job *first_job(const struct shard *shard) {
    struct list_node *node = list_first(&shard->exchange->jobs);
    return node == NULL ? NULL : CONTAINER_OF(node, struct exchange_job, waiting);
}

static void job_end(struct shard *shard, struct exchange_job *job) {
    list_remove(&job->waiting);
    blob_give(&shard->blobs, &job->list);
    pool_give(&shard->exchange->job_pool, job);
    shard->exchange->job_count--;
}

static void work_on(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    struct exchange_job *job = first_job(shard);
    while (job != NULL && !peer_is_reachable(shard, job->peer, job->partition) && !exchange->is_scanning) {
        job_end(shard, job);
        job = first_job(shard);
    }
    if (job == NULL || exchange->is_scanning || exchange->bytes_left == 0) {
        return;
    }
    const struct scan_range range = {
        STORAGE_OBJECTS,    job->partition, job->place_from, job->place_last, shard->options.scan_records,
        EXCHANGE_SCAN_BYTES};
    exchange->is_scanning = scan_begin(shard, &range, on_scanned, 0);
}

/* What this shard has to meet about may have become possible just now: then the next round is due. */
static void notice_news(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    uint32_t reached = lanes_reachable_members(shard);
    bool is_whole = shard->trees->count[TREE_IN_DOUBT] == 0;
    bool is_news = is_whole && (!exchange->was_whole || reached > exchange->reached);
    exchange->was_whole = is_whole;
    exchange->reached = reached;
    if (is_news && shard->informed->met_count < shard->replica->held) {
        exchange_hurry(shard);
    }
}

void exchange_beat(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    if (ring_replica_count(shard->ring) == 1 && shard->informed->met_count < shard->replica->held) {
        informed_meet_nobody(shard);
    }
    exchange->bytes_left = load_share(shard, EXCHANGE_BYTES_A_BEAT);
    sync_sources_tick(shard, exchange->bytes_left);
    sync_requests_tick(shard);
    if (shard_now(shard).ns >= exchange->compared_until.ns) {
        exchange_forget_comparisons(shard);
    }
    notice_news(shard);
    bool is_due = shard_now(shard).ns >= exchange->next_round.ns;
    if (is_due && shard->informed->rounds > 0 && lanes_reach_all(shard)) {
        informed_settle_idle(shard);
    }
    if (is_due && exchange->job_count == 0) {
        exchange_begin_round(shard);
    }
    work_on(shard);
}

/* ---- comparing ---- */

static void send_repair(struct shard *shard, const struct exchange_job *job, struct view key, struct view object) {
    struct buffer *output = key_lane_output(shard, key, job->peer, job->partition, object.size);
    if (output == NULL) {
        return;
    }
    struct message_put put = replica_put_message(shard, shard->ring, job->partition, key, object);
    put.flags = PUT_REPAIR;
    size_t before = buffer_size(output);
    message_encode_put(output, &put);
    shard->exchange->repairs_sent++;
    exchange_spend(shard, buffer_size(output) - before);
}

static void send_keys(struct shard *shard, const struct exchange_job *job, const struct storage_scanned *records,
                      uint32_t count, uint64_t place_last) {
    struct buffer *output = lane_output(shard, job->peer, job->partition, 0);
    if (output == NULL) {
        return;
    }
    size_t before = buffer_size(output);
    size_t begun = message_begin_keys(output, MESSAGE_KEYS, job->partition, job->place_from, place_last);
    for (uint32_t index = 0; index < count; index++) {
        struct view object;
        if (replica_scanned_object(shard, &records[index], &object)) {
            struct digest entry = hash_tree_entry(shard->options.place_seed, records[index].key, object);
            message_add_key(output, &(struct exchange_key){records[index].key, entry.low});
        }
    }
    message_end(output, begun);
    exchange_spend(shard, buffer_size(output) - before);
}

/* The peer's keys beside this node's: both in the order of places. */
struct comparison {
    struct shard *shard;
    const struct exchange_job *job;
    struct buffer *wants; /* NULL: nothing wanted yet */
    size_t wants_begun;
    uint64_t place_last;
};

static void want(struct comparison *comparison, struct view key) {
    struct shard *shard = comparison->shard;
    const struct exchange_job *job = comparison->job;
    if (MUTANT(EXCHANGE_ONE_WAY)) {
        return;
    }
    if (comparison->wants == NULL) {
        comparison->wants = &shard->exchange->wants;
        buffer_clear(comparison->wants);
        comparison->wants_begun = message_begin_keys(comparison->wants, MESSAGE_WANT, job->partition, job->place_from,
                                                     comparison->place_last);
    }
    message_add_key(comparison->wants, &(struct exchange_key){.key = key});
}

static int compare_places(uint64_t place, struct view key, uint64_t other_place, struct view other_key) {
    if (place != other_place) {
        return place < other_place ? -1 : 1;
    }
    return view_compare(key, other_key);
}

/* One key of this node against the peer's list, read up to there; `theirs` is the next of the list. */
static void compare_own(struct comparison *comparison, const struct storage_scanned *own, bool they_have_it,
                        const struct exchange_key *theirs) {
    struct shard *shard = comparison->shard;
    struct view object;
    shard->exchange->keys_compared++;
    if (!replica_scanned_object(shard, own, &object)) {
        if (they_have_it) {
            want(comparison, own->key);
        }
        return;
    }
    bool is_same = they_have_it && hash_tree_entry(shard->options.place_seed, own->key, object).low == theirs->entry;
    if (!is_same) {
        send_repair(shard, comparison->job, own->key, object);
    }
    if (!is_same && they_have_it) {
        want(comparison, own->key);
    }
}

static void compare(struct shard *shard, const struct exchange_job *job, const struct storage_scanned *records,
                    uint32_t count, uint64_t place_last) {
    struct comparison comparison = {.shard = shard, .job = job, .place_last = place_last};
    struct reader list = reader_of(blob_view(&job->list));
    struct exchange_key theirs;
    uint32_t at = 0;
    bool has_theirs = reader_left(&list) > 0 && exchange_next_key(&list, &theirs);
    while (has_theirs || at < count) {
        uint64_t place = has_theirs ? trees_place(shard, theirs.key) : 0;
        int order = !has_theirs   ? -1
                    : at == count ? 1
                                  : compare_places(records[at].hash, records[at].key, place, theirs.key);
        if (order <= 0) {
            compare_own(&comparison, &records[at], order == 0, &theirs);
            at++;
        } else if (place >= job->place_from && place <= place_last) {
            want(&comparison, theirs.key);
        }
        if (order >= 0) {
            has_theirs = reader_left(&list) > 0 && exchange_next_key(&list, &theirs);
        }
    }
    struct buffer *output = comparison.wants == NULL ? NULL : lane_output(shard, job->peer, job->partition, 0);
    if (output != NULL) {
        message_end(comparison.wants, comparison.wants_begun);
        buffer_append_view(output, buffer_view(comparison.wants));
        exchange_spend(shard, buffer_size(comparison.wants));
    }
}

static void repair_wanted(struct shard *shard, const struct exchange_job *job, const struct storage_scanned *records,
                          uint32_t count) {
    struct reader list = reader_of(blob_view(&job->list));
    struct exchange_key wanted;
    uint32_t at = 0;
    while (reader_left(&list) > 0 && exchange_next_key(&list, &wanted)) {
        uint64_t place = trees_place(shard, wanted.key);
        while (at < count && compare_places(records[at].hash, records[at].key, place, wanted.key) < 0) {
            at++;
        }
        struct view object;
        if (at < count && view_equal(records[at].key, wanted.key) &&
            replica_scanned_object(shard, &records[at], &object)) {
            send_repair(shard, job, wanted.key, object);
        }
    }
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct exchange_job *job = first_job(shard);
    ENSURE(job != NULL && shard->exchange->is_scanning);
    shard->exchange->is_scanning = false;
    uint64_t place_last = page->is_end ? job->place_last : page->next_hash - 1;
    if (page->status == STORAGE_FOUND) {
        switch (job->kind) {
        case JOB_KEYS:
            send_keys(shard, job, page->records, page->count, place_last);
            break;
        case JOB_COMPARE:
            compare(shard, job, page->records, page->count, place_last);
            break;
        case JOB_REPAIR:
            repair_wanted(shard, job, page->records, page->count);
            break;
        }
    }
    if (page->status == STORAGE_FOUND && !page->is_end) {
        job->place_from = page->next_hash;
    } else {
        job_end(shard, job);
    }
    work_on(shard);
}

/* ---- messages ---- */

/* Half of the segments of which the other one has anything. */
static bool lacks_much(const struct hash_tree *tree, const struct message_tree *message, bool is_ours) {
    uint32_t lacking = 0;
    uint32_t had = 0;
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        bool is_here = tree->segments[segment].low != 0;
        bool is_there = message->segments[segment] != 0;
        had += (is_ours ? is_there : is_here) ? 1 : 0;
        lacking += is_here != is_there && is_there == is_ours ? 1 : 0;
    }
    return filling_is_worthwhile(lacking, had);
}

/* Few differences are told apart, so that one key among a million costs a segment; whoever lacks much is filled. */
static void add_differences(struct shard *shard, struct member_index peer, const struct message_tree *message) {
    const struct hash_tree *tree = trees_known(shard, message->partition);
    uint32_t differing[HASH_TREE_SEGMENTS];
    uint32_t count = 0;
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (tree->segments[segment].low != message->segments[segment]) {
            differing[count++] = segment;
        }
    }
    if (lacks_much(tree, message, true) && filling_begin_from(shard, message->partition, peer)) {
        return;
    }
    if (lacks_much(tree, message, false)) {
        exchange_send_tree(shard, peer, message->partition);
        return;
    }
    uint32_t gap_max = count <= EXCHANGE_SEGMENTS_APART ? 0 : trees_segments_per_scan(shard, message->partition) + 1;
    uint32_t last;
    for (uint32_t index = 0; index < count; index = last + 1) {
        last = index;
        while (last + 1 < count && differing[last + 1] - differing[last] <= gap_max) {
            last++;
        }
        struct message_keys range = {
            .partition = message->partition,
            .place_from = hash_tree_first_place(differing[index]),
            .place_last = hash_tree_last_place(differing[last]),
        };
        job_add(shard, JOB_KEYS, peer, &range);
    }
}

static void on_tree(struct shard *shard, struct member_index peer, struct view body) {
    struct message_tree message;
    if (!message_decode_tree(body, &message) || !exchange_is_comparable(shard, peer, message.partition)) {
        return;
    }
    add_differences(shard, peer, &message);
    exchange_note_difference(shard);
}

static void on_keys(struct shard *shard, struct member_index peer, enum job_kind kind, struct view body) {
    struct message_keys message;
    if (message_decode_keys(body, &message) && exchange_is_comparable(shard, peer, message.partition)) {
        job_add(shard, kind, peer, &message);
    }
}

void exchange_on_message(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    if (source->lane == NULL) {
        return; /* shards of one node share no partition */
    }
    struct member_index peer = source->lane->peer->member;
    switch (kind) {
    case MESSAGE_SUMMARY:
    case MESSAGE_SUMMARY_ANSWER:
    case MESSAGE_ALL_SAME:
        exchange_on_summary(shard, source, (enum exchange_message_kind)kind, body);
        break;
    case MESSAGE_ROOTS:
        exchange_on_roots(shard, peer, body);
        break;
    case MESSAGE_SAME:
        exchange_on_same(shard, peer, body);
        break;
    case MESSAGE_TREE:
        on_tree(shard, peer, body);
        break;
    case MESSAGE_KEYS:
        on_keys(shard, peer, JOB_COMPARE, body);
        break;
    default:
        on_keys(shard, peer, JOB_REPAIR, body);
        break;
    }
    work_on(shard);
}

/* ---- for those who look ---- */

void exchange_figures(const struct shard *shard, const struct figure_list *list) {
    const struct exchange *exchange = shard->exchange;
    const struct sync_counts *syncs = &exchange->synced;
    figure_count(list, VIEW("gramme_exchange_trees_sent"), exchange->trees_sent);
    figure_count(list, VIEW("gramme_exchange_keys_compared"), exchange->keys_compared + syncs->keys_compared);
    figure_count(list, VIEW("gramme_exchange_repairs"), exchange->repairs_sent + syncs->objects_sent);
    figure_count(list, VIEW("gramme_exchange_bytes"), exchange->bytes_sent + syncs->bytes);
}
