#include "queries/listing.h"

#include "links/lane.h"
#include "orset/header.h"
#include "queries/gathering.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "ring/database.h"
#include "shared/shard_state.h"
#include "version/shown.h"
#include "consensus/acceptor.h"
#include "consensus/expiry_time.h"
#include "consensus/open_logs.h"
#include "replica/collections/collection_parts.h"

static_assert(1 << LISTING_SHARD_BITS >= LIMIT_SHARDS, "a cursor names any shard");

struct scan_round {
    struct partition partitions[LISTING_ROUND_SCANS_MAX];
    uint64_t roots[LISTING_ROUND_SCANS_MAX]; /* from before each scan; see root_of() */
    struct instant began;
    uint32_t scans;
    uint32_t awaited;
    bool is_void;
    size_t record_bytes;
    uint64_t count;
    uint64_t skipped;
    size_t keys_from; /* where its entries begin in the request's buffer */
};

struct listing_request {
    struct list_node link;
    struct alarm late;
    uint64_t id;
    struct origin origin;
    enum listing_question question;
    bool is_answered; /* storage may still owe scans */
    bool has_scanned;
    uint32_t partition;
    uint64_t place;
    uint64_t last_place; /* of the scan that is under way */
    uint64_t count;
    struct blob pattern; /* of stored keys; empty for all */
    uint64_t skipped;    /* an estimate of the keys that the pattern has rejected */
    uint32_t most;
    uint32_t rounds_left;
    uint32_t width; /* the most scans that the next round may have */
    struct scan_round round;
    struct buffer keys; /* of a share: its entries */
    uint8_t database;
    /* Of a share: */
    bool is_share;
    uint32_t first;       /* partition: bit 0 of the bitmaps */
    struct blob asked;    /* bitmap */
    struct blob compared; /* the same */
    struct blob told;     /* the same */
    struct blob unsure;   /* the same: this owner may lack some of it */
    struct buffer roots;
};

static scan_handler on_scanned;

void listing_init(struct shard *shard) {
    list_init(&shard->listing->requests);
    pool_init(&shard->listing->request_pool, sizeof(struct listing_request), 16);
    list_init(&shard->listing->gatherings);
}

void listing_release(struct shard *shard) {
    LIST_DRAIN (struct listing_request, request, link, &shard->listing->requests) {
        buffer_release(&request->keys); /* its blobs end with the shard's */
        buffer_release(&request->roots);
    }
    pool_release(&shard->listing->request_pool);
    gatherings_release(shard);
    buffer_release(&shard->listing->question);
}

/* ---- cursors ---- */

struct place_of_shard {
    uint32_t shard;
    uint32_t partition;
    uint64_t place;
};

static uint32_t place_bits(const struct shard *shard) {
    uint32_t bits = LISTING_CURSOR_BITS - LISTING_SHARD_BITS;
    for (uint32_t partitions = ring_partition_count(shard->ring); partitions > 1; partitions /= 2) {
        bits--;
    }
    return bits;
}

/* 0, the beginning, is nobody's later position: that has a place, a partition or a shard above 0. */
static uint64_t cursor_of(const struct shard *shard, struct place_of_shard at) {
    uint32_t bits = place_bits(shard);
    return ((uint64_t)at.shard * ring_partition_count(shard->ring) + at.partition) << bits | at.place >> (64 - bits);
}

/* Any number is some position; beyond the last it is the end. */
static struct place_of_shard position_of(const struct shard *shard, uint64_t cursor) {
    uint32_t bits = place_bits(shard);
    uint64_t index = cursor >> bits;
    uint32_t partitions = ring_partition_count(shard->ring);
    uint64_t of_shard = index / partitions;
    return (struct place_of_shard){.shard = of_shard < shard->options.shard_count ? (uint32_t)of_shard
                                                                                  : shard->options.shard_count,
                                   .partition = (uint32_t)(index % partitions),
                                   .place = cursor << (64 - bits)};
}

uint32_t listing_shard(const struct shard *shard, const struct listing_ask *ask) {
    if (ask->question == LISTING_RANDOM) {
        return (uint32_t)(ask->cursor % shard->options.shard_count);
    }
    struct place_of_shard at = position_of(shard, ask->cursor);
    return at.shard < shard->options.shard_count ? at.shard : shard->options.shard_index;
}

/* The bits of a place that a cursor has no room for. */
static uint64_t lower_bits(const struct shard *shard) {
    return UINT64_MAX >> place_bits(shard);
}

/* ---- answers ---- */

static void forget(struct shard *shard, struct listing_request *request) {
    timers_cancel(&shard->timers, &request->late.timer);
    request->is_answered = true;
    if (request->round.awaited > 0) {
        return;
    }
    list_remove(&request->link);
    buffer_release(&request->keys);
    buffer_release(&request->roots);
    blob_give(&shard->blobs, &request->pattern);
    blob_give(&shard->blobs, &request->compared);
    blob_give(&shard->blobs, &request->asked);
    blob_give(&shard->blobs, &request->told);
    blob_give(&shard->blobs, &request->unsure);
    pool_give(&shard->listing->request_pool, request);
}

static uint64_t keys_examined(const struct listing_request *request) {
    return request->count + request->skipped / STORAGE_SKIPS_PER_RECORD;
}

static void answer(struct shard *shard, struct listing_request *request, uint64_t cursor) {
    struct listing_answer told = {
        .cursor = cursor, .count = keys_examined(request), .keys = buffer_view(&request->keys)};
    buffer_clear(&shard->encoded);
    listing_answer_encode(&shard->encoded, &told);
    struct result result = {.outcome = OUTCOME_DONE, .object = buffer_view(&shard->encoded)};
    request->is_answered = true;
    origin_answer(shard, &request->origin, &result);
}

static void refuse(struct shard *shard, struct listing_request *request, const char *detail) {
    origin_answer_outcome(shard, &request->origin, OUTCOME_REFUSED, detail);
    forget(shard, request);
}

/* What was told with doubts is not sure. */
static void answer_share(struct shard *shard, struct listing_request *request, struct position reached) {
    struct blob *sure = &request->unsure;
    for (uint32_t index = 0; index < sure->size; index++) {
        sure->data[index] = request->told.data[index] & (uint8_t)~sure->data[index];
    }
    struct share share = {.reached = reached,
                          .told = blob_view(&request->told),
                          .sure = blob_view(sure),
                          .entries = buffer_view(&request->keys),
                          .roots = buffer_view(&request->roots),
                          .author = ring_member(shard->ring, shard->self)->id};
    buffer_clear(&shard->encoded);
    share_encode(&shard->encoded, &share);
    struct result result = {.outcome = OUTCOME_DONE, .object = buffer_view(&shard->encoded)};
    request->is_answered = true;
    origin_answer(shard, &request->origin, &result);
}

/* All of this shard is told. */
static void answer_end(struct shard *shard, struct listing_request *request) {
    if (request->is_share) {
        answer_share(shard, request, (struct position){.partition = ring_partition_count(shard->ring)});
        forget(shard, request);
        return;
    }
    uint32_t next = shard->options.shard_index + 1;
    answer(shard, request,
           next < shard->options.shard_count ? cursor_of(shard, (struct place_of_shard){.shard = next}) : 0);
    forget(shard, request);
}

static void answer_here(struct shard *shard, struct listing_request *request) {
    if (request->is_share) {
        answer_share(shard, request, (struct position){request->partition, request->place});
        return;
    }
    answer(shard, request,
           cursor_of(shard, (struct place_of_shard){shard->options.shard_index, request->partition, request->place}));
}

/* ---- walking ---- */

/* The first partition behind all that the request may show. */
static uint32_t end_of(const struct shard *shard, const struct listing_request *request) {
    const uint32_t partitions = ring_partition_count(shard->ring);
    return request->is_share ? (uint32_t)min_u64(request->first + 8 * request->asked.size, partitions) : partitions;
}

static bool is_in_sync(const struct shard *shard, struct partition partition) {
    const struct keyspace_table *table = shard->options.keyspaces;
    for (size_t index = 0; index < table->count; index++) {
        if (!replica_is_informed(shard, &table->keyspaces[index], partition)) {
            return false;
        }
    }
    return true;
}

/* What a request has to do with a partition. */
enum standing { NOT_SHOWN, CATCHING_UP, IN_SYNC };

/* A share shows whatever this replica holds of what it was asked for, unless the partition's log is recovering. */
static inline enum standing standing_of(const struct shard *shard, const struct listing_request *request,
                                        struct partition partition) {
    if (!request->is_share) {
        if (shard_of_partition(shard, partition) != shard->options.shard_index || !lanes_is_primary(shard, partition)) {
            return NOT_SHOWN;
        }
        return is_in_sync(shard, partition) && !open_log_is_recovering(shard, partition) ? IN_SYNC : CATCHING_UP;
    }
    if (!bitmap_has(blob_view(&request->asked), partition.value - request->first) ||
        replica_role(shard, partition) != ROLE_HOLDER || open_log_is_recovering(shard, partition)) {
        return NOT_SHOWN;
    }
    if (is_in_sync(shard, partition)) {
        return IN_SYNC;
    }
    return informed_is_withheld(shard, partition) ? NOT_SHOWN : CATCHING_UP;
}

/* 0 if the partition is empty, or no root vouches for it. */
static uint64_t root_of(const struct shard *shard, struct partition partition, enum standing standing) {
    return standing == IN_SYNC && trees_known(shard, partition) != NULL ? trees_root(shard->trees, partition) : 0;
}

static bool is_told(const struct listing_request *request, struct partition partition) {
    return bitmap_has(blob_view(&request->told), partition.value - request->first);
}

static inline void note_told(struct listing_request *request, struct partition partition, enum standing standing) {
    const uint32_t bit = partition.value - request->first;
    bitmap_add(request->told.data, bit);
    if (standing != IN_SYNC) {
        bitmap_add(request->unsure.data, bit);
    }
}

static inline void add_count(struct listing_request *request, struct share_count count, enum standing standing) {
    if (!request->is_share) {
        request->count += count.keys - count.expired;
        return;
    }
    if (count.keys > 0) {
        share_write_count(&request->keys, count);
    }
    note_told(request, (struct partition){count.partition}, standing);
}

static inline bool count_by_tree(const struct shard *shard, struct listing_request *request, struct partition partition,
                                 enum standing standing) {
    struct unflushed_keys count;
    if (request->place != 0 || !trees_count_unflushed(shard, partition, request->database, &count)) {
        return false;
    }
    add_count(request, (struct share_count){partition.value, count.keys, count.expired}, standing);
    return true;
}

/* A root cannot stand for the rest of a partition whose first keys are in the share. */
static bool tell_root(struct listing_request *request, struct partition partition, uint64_t root) {
    const bool will_do = root != 0 && bitmap_has(blob_view(&request->compared), partition.value - request->first) &&
                         !is_told(request, partition);
    if (will_do) {
        share_write_root(&request->roots, (struct share_root){partition.value, root});
    }
    return will_do;
}

/* False: a scan has to tell. */
static inline bool tell_by_tree(const struct shard *shard, struct listing_request *request, struct partition partition,
                                enum standing standing) {
    if (request->question == LISTING_COUNT) {
        return count_by_tree(shard, request, partition, standing);
    }
    if (trees_known(shard, partition) == NULL) {
        return false;
    }
    if (!request->is_share) {
        return trees_is_flushed(shard, partition, request->database);
    }
    if (trees_root(shard->trees, partition) == 0 || trees_is_flushed(shard, partition, request->database)) {
        note_told(request, partition, standing);
        return true;
    }
    return tell_root(request, partition, root_of(shard, partition, standing));
}

/* Passes the partitions that need no scan. Returns the standing of the one at which it has stopped, or NOT_SHOWN at the
 * end. Only a share passes a partition that is catching up. */
static enum standing find_next_scan(const struct shard *shard, struct listing_request *request, uint32_t *index) {
    const uint32_t end = end_of(shard, request);
    for (struct partition partition = {(uint16_t)*index}; partition.value < end; partition.value++) {
        const enum standing standing = standing_of(shard, request, partition);
        if (standing != NOT_SHOWN &&
            ((standing == CATCHING_UP && !request->is_share) || !tell_by_tree(shard, request, partition, standing))) {
            *index = partition.value;
            return standing;
        }
        request->place = 0;
    }
    return NOT_SHOWN;
}

/* Partitions are counted as a whole: two owners' counts of a part could not be compared. */
static bool is_enough(const struct listing_request *request) {
    if (request->is_share && request->question == LISTING_COUNT && request->place != 0) {
        return false;
    }
    return request->rounds_left == 0 || buffer_size(&request->keys) >= LISTING_BYTES_MOST ||
           (request->question != LISTING_COUNT && keys_examined(request) >= request->most);
}

/* A scan that was cut short ends behind its last record. A cursor would go on a little before that, where the upper
 * bits of the place begin, and tell the record again. */
static bool is_between_cursors(const struct shard *shard, const struct listing_request *request) {
    return request->question != LISTING_RANDOM && (request->place & lower_bits(shard)) != 0;
}

static uint32_t records_per_scan(const struct listing_request *request) {
    return request->most < LISTING_SCAN_RECORDS        ? LISTING_SCAN_RECORDS
           : request->most < LISTING_SCAN_RECORDS_MOST ? request->most
                                                       : LISTING_SCAN_RECORDS_MOST;
}

static bool add_scan(struct shard *shard, struct listing_request *request, struct partition partition,
                     enum standing standing) {
    struct scan_round *round = &request->round;
    if (request->is_share && standing != IN_SYNC) { /* the replica may catch up before the disk answers */
        bitmap_add(request->unsure.data, partition.value - request->first);
    }
    const struct scan_range range = {STORAGE_OBJECTS,           partition,         request->place, request->last_place,
                                     records_per_scan(request), LISTING_SCAN_BYTES};
    if (!scan_begin_matching(shard, &range, blob_view(&request->pattern), on_scanned,
                             request->id * LISTING_ROUND_SCANS_MAX + round->scans)) {
        return false;
    }
    round->roots[round->scans] = root_of(shard, partition, standing);
    round->partitions[round->scans++] = partition;
    round->awaited++;
    return true;
}

static void begin_round(struct shard *shard, struct listing_request *request, enum standing standing) {
    uint32_t index = request->partition;
    /* Up to the next place that a cursor can name: that is hardly ever more than nothing. */
    request->last_place = is_enough(request) ? request->place | lower_bits(shard) : UINT64_MAX;
    request->rounds_left -= request->rounds_left > 0 ? 1 : 0;
    request->round = (struct scan_round){.began = shard_now(shard), .keys_from = buffer_size(&request->keys)};
    if (!add_scan(shard, request, (struct partition){(uint16_t)index}, standing)) {
        refuse(shard, request, STORE_FAILED_DETAIL);
        return;
    }
    ENSURE(request->width <= 1 || request->place == 0);
    while (request->round.scans < request->width) {
        index++;
        if (find_next_scan(shard, request, &index) != IN_SYNC ||
            !add_scan(shard, request, (struct partition){(uint16_t)index}, IN_SYNC)) {
            return; /* walk() deals with this partition after the round */
        }
    }
}

/* To the next partition that has to be scanned; answers at the end of the shard, or when enough is told. */
static void walk(struct shard *shard, struct listing_request *request) {
    const enum standing standing = find_next_scan(shard, request, &request->partition);
    if (standing == NOT_SHOWN) {
        answer_end(shard, request);
    } else if (standing == CATCHING_UP && !request->is_share) {
        refuse(shard, request, "NOQUORUM this node is still catching up and may lack keys; retry shortly");
    } else if (is_enough(request) && !is_between_cursors(shard, request)) {
        answer_here(shard, request);
        forget(shard, request);
    } else {
        begin_round(shard, request, standing);
    }
}

/* A linearizable key that has expired stays hidden when the clocks are set back (consensus/expiry_time.h). */
static const struct value *shown_value(struct shard *shard, struct view key, const struct object *object) {
    const struct acceptor *acceptor =
        collections_is_linearizable(shard, key) ? acceptor_of(shard, ring_partition_of_key(shard->ring, key)) : NULL;
    struct wall_time time = shard_wall(shard);
    if (acceptor != NULL) {
        const struct wall_time from = expiry_time_rewound_from(&acceptor->log.head, object_greatest_time(object));
        const struct wall_time passed = from.ms != 0 ? from : acceptor->log.head.time;
        time = passed.ms > time.ms ? passed : time;
    }
    return object_shown(object, time, &shard->scratch);
}

struct share_key listing_describe(struct shard *shard, struct view key, const struct object *object) {
    const struct value *shown = shown_value(shard, key, object);
    const struct collection_part *part = object->collection;
    struct orset_header header;
    return (struct share_key){.time = object_greatest_time(object).value,
                              .is_shown = shown != NULL,
                              .kind = shown == NULL ? VALUE_STRING : value_kind(shown),
                              .key = key,
                              .has_gaps = part != NULL && (part->flags & PART_MAY_FORGET) != 0 &&
                                          orset_header_decode(part->bytes, &shard->scratch, &header) &&
                                          header.state.partial.count > 0};
}

/* Deleted keys are told too, with the time: another owner may not have heard of it. */
static void take_for_share(struct shard *shard, struct listing_request *request, struct view key,
                           const struct object *object) {
    const struct share_key told = listing_describe(shard, key, object);
    share_write_key(&request->keys, &told);
    request->round.count += told.is_shown ? 1 : 0;
}

static void take_shown(struct shard *shard, struct listing_request *request, struct view key,
                       const struct object *object) {
    const struct value *shown = shown_value(shard, key, object);
    if (shown != NULL) {
        listing_write_key(&request->keys, value_kind(shown), key);
        request->round.count++;
    }
}

static void take(struct shard *shard, struct listing_request *request, struct partition partition,
                 const struct storage_scanned *scanned) {
    struct record record;
    struct object object;
    struct object left;
    const uint8_t database = key_is_internal(scanned->key) ? DATABASE_INTERNAL : database_of_key(scanned->key);
    if (database != request->database) {
        return;
    }
    if (scanned->status != STORAGE_FOUND || !record_decode(scanned->record, &record) ||
        !object_decode(record.object_bytes, &shard->scratch, &object)) {
        if (request->is_share) {
            bitmap_add(request->unsure.data, partition.value - request->first);
        }
        return;
    }
    if (!floor_leaves(shard, scanned->key, &object, &left)) {
        return;
    }
    if (request->question == LISTING_COUNT) {
        request->round.count += object_is_key(&left) ? 1 : 0;
    } else if (request->is_share) {
        take_for_share(shard, request, scanned->key, &left);
    } else {
        take_shown(shard, request, scanned->key, &left);
    }
}

static struct listing_request *find(const struct shard *shard, uint64_t id) {
    LIST_FOR_EACH (struct listing_request, request, link, &shard->listing->requests) {
        if (request->id == id) {
            return request;
        }
    }
    return NULL;
}

/* Of a share: what a scan of the round has shown of its partition, or the last of it. Only the root from before a
 * partition's first scan is no later than all of its keys. */
static void take_part(struct shard *shard, struct listing_request *request, uint32_t scan, bool is_end) {
    const struct partition partition = request->round.partitions[scan];
    if (!request->is_share) {
        return;
    }
    const enum standing standing = standing_of(shard, request, partition);
    if (request->question != LISTING_COUNT) {
        if (request->round.roots[scan] != 0 && !is_told(request, partition)) {
            share_write_root(&request->roots, (struct share_root){partition.value, request->round.roots[scan]});
        }
        note_told(request, partition, standing);
    } else if (is_end) {
        add_count(request, (struct share_count){partition.value, (uint32_t)request->count, 0}, standing);
    }
}

/* Keys are spread evenly over the places of their partition. Without a tree, the page is taken to be full. */
static uint64_t estimate_skipped(const struct shard *shard, const struct listing_request *request,
                                 struct partition partition, const struct scan_page *page) {
    enum { FRACTION_BITS = 24 };
    const uint64_t last = page->is_end ? request->last_place : page->next_hash - 1;
    uint64_t keys;
    if (!trees_count_keys(shard, partition, request->database, &keys)) {
        return page->is_end ? 0 : (uint64_t)records_per_scan(request) * STORAGE_SKIPS_PER_RECORD;
    }
    keys = keys * (((last - request->place) >> (64 - FRACTION_BITS)) + 1) >> FRACTION_BITS;
    return keys > page->count ? keys - page->count : 0;
}

/* As many scans as will probably stay within the limits of one scan, of the answer and of its time, judging by the
 * round that has ended. */
static uint32_t next_width(const struct shard *shard, const struct listing_request *request) {
    enum { ROUND_MS = LISTING_LATE_MS / 8 };
    const struct scan_round *round = &request->round;
    if (request->question != LISTING_KEYS || request->place != 0 || keys_examined(request) >= request->most) {
        return 1;
    }
    const uint64_t examined = round->count + round->skipped / STORAGE_SKIPS_PER_RECORD;
    const uint64_t by_keys = (request->most - keys_examined(request)) / (examined + 1);
    const uint64_t by_bytes = LISTING_SCAN_BYTES / (round->record_bytes + 1);
    /* A slow disk may still serve several scans at once. */
    const uint64_t by_time = max_u64(2, ROUND_MS * NS_PER_MS / (shard_now(shard).ns - round->began.ns + 1));
    const uint64_t factor = min_u64(min_u64(by_keys, by_bytes), by_time);
    return (uint32_t)max_u64(1, min_u64(round->scans * factor, LISTING_ROUND_SCANS_MAX));
}

/* `page` is that of the scan that has ended last. */
static void accept_round(struct shard *shard, struct listing_request *request, const struct scan_page *page) {
    const struct scan_round *round = &request->round;
    const bool is_partition_end = page->is_end && request->last_place == UINT64_MAX;
    request->count += round->count;
    request->skipped += round->skipped;
    request->width = is_partition_end ? next_width(shard, request) : 1;
    for (uint32_t i = 0; i < round->scans; i++) {
        take_part(shard, request, i, is_partition_end);
    }
    request->has_scanned = true;
    request->partition = round->partitions[round->scans - 1].value + (is_partition_end ? 1U : 0U);
    request->place = is_partition_end ? 0 : page->is_end ? request->last_place + 1 : page->next_hash;
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct listing_request *request = find(shard, page->id / LISTING_ROUND_SCANS_MAX);
    ENSURE(request != NULL);
    struct scan_round *round = &request->round;
    const struct partition partition = round->partitions[page->id % LISTING_ROUND_SCANS_MAX];
    round->awaited--;
    if (request->is_answered) {
        forget(shard, request);
        return;
    }
    if (page->status != STORAGE_FOUND) {
        refuse(shard, request, "IOERR this node cannot read its keys");
        return;
    }
    /* This node may have stopped showing the partition during the scan. */
    round->is_void =
        round->is_void || standing_of(shard, request, partition) == NOT_SHOWN || (round->scans > 1 && !page->is_end);
    for (uint32_t i = 0; i < page->count && !round->is_void; i++) {
        take(shard, request, partition, &page->records[i]);
        round->record_bytes += page->records[i].key.size + page->records[i].record.size;
    }
    round->skipped += request->pattern.size > 0 ? estimate_skipped(shard, request, partition, page) : 0;
    if (round->awaited > 0) {
        return;
    }
    if (round->is_void) {
        buffer_truncate(&request->keys, round->keys_from);
        request->width = 1;
    } else {
        accept_round(shard, request, page);
    }
    if (request->is_share && request->question == LISTING_COUNT && (round->is_void || request->place == 0)) {
        request->count = 0;
    }
    walk(shard, request);
}

static void arm(struct shard *shard, struct listing_request *request) {
    timers_schedule(&shard->timers, &request->late.timer, instant_after_ms(shard_now(shard), LISTING_LATE_MS));
}

/* The disk is slow: what is there is told, and where to go on. Whoever has nothing is not asked again at once: each
 * time one more scan would wait for the disk. */
static void on_late(struct shard *shard, struct alarm *alarm) {
    struct listing_request *request = CONTAINER_OF(alarm, struct listing_request, late);
    bool counts_parts = request->is_share && request->question == LISTING_COUNT;
    if (counts_parts && request->has_scanned && request->partition == request->first) {
        arm(shard, request); /* of a part nothing could be told */
        return;
    }
    if (counts_parts && request->has_scanned) {
        answer_share(shard, request, (struct position){.partition = request->partition});
        return;
    }
    if (request->has_scanned) {
        buffer_truncate(&request->keys, request->round.keys_from);
        answer_here(shard, request);
        return;
    }
    request->is_answered = true;
    origin_answer_outcome(shard, &request->origin, OUTCOME_REFUSED,
                          "BUSY this node's disk is too slow to list its keys in time; retry shortly");
}

/* ---- being asked ---- */

static struct listing_request *request_new(struct shard *shard, const struct origin *origin) {
    struct listing_request *request = pool_take(&shard->listing->request_pool);
    *request = (struct listing_request){
        .late.ring = on_late, .id = ++shard->listing->next_id, .origin = *origin, .rounds_left = LISTING_ROUNDS_MAX};
    list_push_back(&shard->listing->requests, &request->link);
    arm(shard, request);
    return request;
}

/* The asker matches the keys again, so a pattern that is too long for the storage can be ignored. */
static struct blob stored_pattern(struct shard *shard, uint8_t database, struct view pattern) {
    uint8_t mark[DATABASE_MARK_BYTES];
    uint8_t stored[2 * DATABASE_MARK_BYTES + LISTING_PATTERN_BYTES_MAX];
    size_t size = 0;
    if (pattern.size == 0 || pattern.size > LISTING_PATTERN_BYTES_MAX) {
        return (struct blob){0};
    }
    if (database != 0) {
        database_mark(database, mark);
        for (size_t i = 0; i < sizeof(mark); i++) {
            stored[size++] = '\\';
            stored[size++] = mark[i];
        }
    }
    memcpy(stored + size, pattern.data, pattern.size);
    return blob_copy(&shard->blobs, view_of(stored, size + pattern.size));
}

void listing_begin(struct shard *shard, const struct listing_ask *ask, const struct origin *origin) {
    struct place_of_shard at = position_of(shard, ask->cursor);
    bool is_random = ask->question == LISTING_RANDOM;
    if (is_random) {
        at.partition = (uint32_t)(ask->cursor / shard->options.shard_count) % ring_partition_count(shard->ring);
        at.place = hash64(view_of(&ask->cursor, sizeof(ask->cursor)), 0);
    } else if (at.shard != shard->options.shard_index) {
        at.partition = ring_partition_count(shard->ring); /* a cursor of nobody: the end */
    }
    struct listing_request *request = request_new(shard, origin);
    request->question = ask->question;
    request->database = ask->database;
    request->partition = at.partition;
    request->place = at.place;
    request->most = is_random ? 1 : ask->most;
    request->pattern = stored_pattern(shard, ask->database, ask->text);
    walk(shard, request);
}

static struct blob empty_bitmap(struct shard *shard, size_t bytes) {
    struct blob bitmap = blob_take(&shard->blobs, bytes);
    if (bytes > 0) {
        memset(bitmap.data, 0, bytes);
    }
    return bitmap;
}

void listing_begin_share(struct shard *shard, const struct share_ask *ask, const struct origin *origin) {
    struct listing_request *request = request_new(shard, origin);
    request->is_share = true;
    request->question = ask->question == SHARE_COUNT ? LISTING_COUNT : LISTING_KEYS;
    request->database = ask->database;
    request->first = ask->first;
    request->partition = ask->first;
    request->place = ask->place;
    request->most = ask->most;
    request->pattern = stored_pattern(shard, ask->database, request->question == LISTING_KEYS ? ask->text : VIEW(""));
    request->asked = blob_copy(&shard->blobs, ask->asked);
    request->compared = blob_copy(&shard->blobs, ask->compared);
    request->told = empty_bitmap(shard, ask->asked.size);
    request->unsure = empty_bitmap(shard, ask->asked.size);
    walk(shard, request);
}
