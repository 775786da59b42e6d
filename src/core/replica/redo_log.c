#include "replica/redo_log.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "replica/label.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

/* A transaction gets two deadlines to drop its record, and this long for each further piece. */
enum { PATIENCE_DEADLINES = 2, PATIENCE_MS_PER_PIECE = 1000 };
enum { AWAITED_PATIENCE_MS = 3 * HEARTBEAT_MS };

struct owed_answer {
    struct map_node node;
    struct origin origin;
    enum outcome outcome;
};

static write_handler on_written;

static struct blob *pieces_of(const struct kept_redo *record) {
    return (struct blob *)(void *)record->pieces.data;
}

static bool is_complete(const struct kept_redo *record) {
    return record->pieces_held == record->piece_count;
}

struct kept_redo *redo_log_find(const struct shard *shard, struct redo_id id) {
    MAP_FOR_EACH_MATCH (struct kept_redo, record, node, &shard->redo_log->by_id, redo_id_hash(id)) {
        if (redo_id_equal(record->id, id)) {
            return record;
        }
    }
    return NULL;
}

/* The result is valid until shard->record is used again. */
static struct view storage_key(struct shard *shard, struct redo_id id, uint32_t index) {
    buffer_clear(&shard->record);
    redo_id_encode(&shard->record, id);
    write_u32(&shard->record, index);
    return buffer_view(&shard->record);
}

static void postpone(struct shard *shard, struct kept_redo *record) {
    uint64_t patience_ms = (uint64_t)PATIENCE_DEADLINES * shard->options.deadline_ms +
                           (uint64_t)PATIENCE_MS_PER_PIECE * (record->piece_count - 1);
    record->due = instant_after_ms(shard_now(shard), patience_ms);
}

static struct kept_redo *add_record(struct shard *shard, const struct redo_header *header) {
    struct redo_log *log = shard->redo_log;
    struct kept_redo *record = pool_take(&log->record_pool);
    record->id = header->id;
    record->label = header->label;
    record->durability = header->durability;
    record->piece_count = header->piece_count;
    record->pieces = blob_take(&shard->blobs, header->piece_count * sizeof(struct blob));
    memset(record->pieces.data, 0, record->pieces.size);
    record->sender = shard->self;
    map_insert(&log->by_id, &record->node, redo_id_hash(header->id));
    list_push_back(&log->records, &record->link);
    /* A flush must remove all of the record's writes or none, even if the transaction's node has lost its clock. */
    clock_observe(&shard->clock, shard_wall(shard), header->latest);
    return record;
}

static bool fits_other_pieces(const struct shard *shard, const struct redo_piece *piece) {
    const struct kept_redo *record = redo_log_find(shard, piece->header.id);
    return record == NULL || record->piece_count == piece->header.piece_count;
}

static bool is_own(const struct shard *shard, struct partition partition) {
    return shard_of_partition(shard, partition) == shard->options.shard_index;
}

/* A record can be routed here by any of its keys, but this shard stores it only once. */
static struct partition partition_for(const struct shard *shard, struct redo_id id, struct partition proposed) {
    const struct kept_redo *record = redo_log_find(shard, id);
    return record != NULL && is_own(shard, record->partition) ? record->partition : proposed;
}

static struct kept_redo *keep(struct shard *shard, const struct redo_piece *piece, struct view bytes,
                              struct partition partition) {
    struct kept_redo *record = redo_log_find(shard, piece->header.id);
    record = record != NULL ? record : add_record(shard, &piece->header);
    record->partition = partition;
    if (pieces_of(record)[piece->index].size == 0) {
        pieces_of(record)[piece->index] = blob_copy(&shard->blobs, bytes);
        record->pieces_held++;
    }
    return record;
}

static void forget(struct shard *shard, struct kept_redo *record) {
    for (uint32_t i = 0; i < record->piece_count; i++) {
        blob_give(&shard->blobs, &pieces_of(record)[i]);
    }
    blob_give(&shard->blobs, &record->pieces);
    map_remove(&shard->redo_log->by_id, &record->node);
    list_remove(&record->link);
    pool_give(&shard->redo_log->record_pool, record);
}

/* ---- dropping ---- */

/* The deletion needs no fsync. A record that returns after a crash is replayed, which changes nothing, and the
 * deletion is durable before an epoch passes that could make it harmful (repair/purge/fence.c). */
static void drop(struct shard *shard, struct kept_redo *record) {
    struct storage *storage = &shard->options.storage;
    enum durability durability = record->durability == DURABILITY_SYNC ? DURABILITY_INTERVAL : record->durability;
    for (uint32_t i = 0; i < record->piece_count && is_own(shard, record->partition); i++) {
        (void)storage->remove(storage->self, STORAGE_HINTS, storage_redo_of(record->partition),
                              storage_key(shard, record->id, i), durability, 0);
    }
    shard->redo_log->dropped_at = shard_now(shard);
    shard_trace_redo(shard, TRACE_REDO_DROPPED, record->id.run, record->id.number);
    forget(shard, record);
}

void redo_log_drop(struct shard *shard, struct redo_id id) {
    struct kept_redo *record = redo_log_find(shard, id);
    if (record != NULL) {
        drop(shard, record);
    }
}

/* ---- storing ---- */

/* A node that is leaving the cluster reports in the last phase that it keeps nothing, and then exits. */
static bool takes_records(const struct shard *shard) {
    bool is_about_to_exit = ring_is_leaving(shard->ring, shard->self) && ring_phase(shard->ring) == RING_SETTLING;
    return ring_is_awaited(shard->ring, shard->self) && !is_about_to_exit && !shard->is_rolled_back &&
           !shard->has_failed_store;
}

/* The successor of such a process does not hold back the record's epoch, which could then pass during a replay. */
static bool sender_has_ended(const struct lane *lane) {
    return lane != NULL && lane->link != NULL && lane->link->run != lane->peer->run;
}

static void store(struct shard *shard, const struct operation *operation, const struct redo_piece *piece,
                  const struct source *sender, const struct origin *origin) {
    const struct view bytes = operation->value;
    const struct partition partition =
        partition_for(shard, piece->header.id, ring_partition_of_key(shard->ring, operation->key));
    struct storage *storage = &shard->options.storage;
    /* A piece that is here already is written again. Writes become durable in order, so the answer covers them all. */
    const uint64_t id = shard->next_request++;
    enum storage_status status = storage->write(storage->self, STORAGE_HINTS, storage_redo_of(partition),
                                                storage_key(shard, piece->header.id, piece->index), bytes,
                                                piece->header.durability, write_token(shard, on_written, id));
    if (status == STORAGE_ERROR) { /* kept only in memory, the piece would make its record look complete */
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, "");
        return;
    }
    struct kept_redo *record = keep(shard, piece, bytes, partition);
    record->sender = sender->lane != NULL ? sender->lane->peer->member : shard->self;
    postpone(shard, record);
    shard->redo_log->stored_pieces++;
    enum outcome outcome = is_complete(record) ? OUTCOME_DONE : OUTCOME_UNCHANGED;
    if (outcome == OUTCOME_DONE) {
        shard_trace_redo(shard, TRACE_REDO_STORED, record->id.run, record->id.number);
    }
    if (status == STORAGE_PENDING && !MUTANT(REDO_ACK_BEFORE_DURABLE)) {
        struct owed_answer *answer = pool_take(&shard->redo_log->answer_pool);
        answer->origin = *origin;
        answer->outcome = outcome;
        map_insert(&shard->redo_log->answers, &answer->node, id);
        return;
    }
    origin_answer_outcome(shard, origin, outcome, "");
}

void redo_log_store(struct shard *shard, const struct operation *operation, const struct redo_piece *piece,
                    const struct source *sender, const struct origin *origin) {
    if (label_refuses(shard, piece->header.label, false)) {
        origin_answer_because(shard, origin, OUTCOME_REFUSED, REASON_STALE_REDO, REDO_IS_STALE);
    } else if (!takes_records(shard) || sender_has_ended(sender->lane) || !fits_other_pieces(shard, piece)) {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, "");
    } else {
        store(shard, operation, piece, sender, origin);
    }
}

static void on_written(struct shard *shard, uint64_t id, bool is_durable) {
    struct map_node *node = map_first(&shard->redo_log->answers, id);
    if (node == NULL) {
        return;
    }
    const struct owed_answer answer = *CONTAINER_OF(node, struct owed_answer, node);
    map_remove(&shard->redo_log->answers, node);
    pool_give(&shard->redo_log->answer_pool, CONTAINER_OF(node, struct owed_answer, node));
    origin_answer_outcome(shard, &answer.origin, is_durable ? answer.outcome : OUTCOME_NOREPLICAS, "");
}

/* ---- starting ---- */

/* The number of shards may have changed. A shard can therefore find two copies of a record. */
static void load_piece(struct shard *shard, struct partition found_in, struct view bytes) {
    struct storage *storage = &shard->options.storage;
    struct redo_piece piece;
    if (!redo_piece_decode(bytes, &piece) || !fits_other_pieces(shard, &piece)) {
        return;
    }
    if (!is_own(shard, found_in)) {
        return;
    }
    struct kept_redo *record = keep(shard, &piece, bytes, partition_for(shard, piece.header.id, found_in));
    if (is_own(shard, found_in) && found_in.value != record->partition.value) {
        (void)storage->remove(storage->self, STORAGE_HINTS, storage_redo_of(found_in),
                              storage_key(shard, record->id, piece.index), DURABILITY_INTERVAL, 0);
    }
}

/* ---- replays ---- */

void redo_log_peer_lost(struct shard *shard, struct member_index member) {
    struct list *records = &shard->redo_log->records;
    LIST_FOR_EACH (struct kept_redo, record, link, records) {
        if (member_index_equal(record->sender, member) && !peer_still_answers(shard, member, record->partition)) {
            record->due = shard_now(shard);
        }
    }
}

const struct redo_id *redo_log_take_due(struct shard *shard, size_t *ret_count) {
    struct redo_log *log = shard->redo_log;
    struct redo_id *due = ARENA_ARRAY(&shard->scratch, struct redo_id, log->by_id.size);
    *ret_count = 0;
    LIST_FOR_EACH_SAFE (struct kept_redo, record, link, &log->records) {
        if (record->due.ns > shard_now(shard).ns) {
            continue;
        }
        if (is_complete(record)) {
            postpone(shard, record);
            due[(*ret_count)++] = record->id;
        } else {
            drop(shard, record);
        }
    }
    return due;
}

struct redo_piece redo_log_piece(const struct kept_redo *record, uint32_t index) {
    struct redo_piece piece;
    bool is_valid = redo_piece_decode(blob_view(&pieces_of(record)[index]), &piece);
    ENSURE(is_valid);
    return piece;
}

uint64_t redo_log_oldest_label(const struct shard *shard) {
    const struct list *records = &shard->redo_log->records;
    uint64_t oldest = UINT64_MAX;
    LIST_FOR_EACH (struct kept_redo, redo, link, records) {
        uint64_t label = redo->label;
        oldest = label < oldest ? label : oldest;
    }
    return oldest;
}

bool redo_log_is_empty(const struct shard *shard) {
    return shard->redo_log->by_id.size == 0;
}

void redo_log_init(struct shard *shard) {
    struct redo_log *log = shard->redo_log;
    map_init(&log->by_id, 64);
    list_init(&log->records);
    pool_init(&log->record_pool, sizeof(struct kept_redo), 64);
    map_init(&log->answers, 64);
    pool_init(&log->answer_pool, sizeof(struct owed_answer), 64);
    struct reader stored = reader_of(shard->options.redo_records);
    while (reader_left(&stored) > 0 && !MUTANT(REDO_FORGOTTEN_AT_BOOT)) {
        const struct partition partition = {read_u16(&stored)};
        load_piece(shard, partition, read_sized(&stored));
    }
}

void redo_log_release(struct shard *shard) {
    struct redo_log *log = shard->redo_log;
    struct list_node *node;
    while ((node = list_first(&log->records)) != NULL) {
        forget(shard, CONTAINER_OF(node, struct kept_redo, link));
    }
    map_release(&log->by_id);
    pool_release(&log->record_pool);
    map_release(&log->answers);
    pool_release(&log->answer_pool);
}
