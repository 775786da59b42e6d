#include "transactions/commit/redo.h"

#include "base/mutant.h"
#include "coordinator/locks/locks.h"
#include "coordinator/regions/no_ops.h"
#include "coordinator/regions/region_choice.h"
#include "routing/router.h"
#include "coordinator/regions/write_scope.h"
#include "links/lane.h"
#include "links/progress.h"
#include "orset/part.h"
#include "replica/label.h"
#include "replica/redo_log.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"

enum {
    PIECE_BYTES = 1024 * 1024,
    KEEPERS_MAX = 2 * LIMIT_REPLICAS, /* that are asked in one round */
    MERGE_WINDOW = 1024,
    MERGE_WINDOW_BYTES = 8 * 1024 * 1024,
    RETRY_MS_MIN = 20,
    RETRY_MS_MAX = 1600,
    RECORD_OVERHEAD_BYTES = 16 * 1024, /* so that the backlog of small records is bounded in number too */
    /* A staged tree can be installed no later than this after its record was stored (replica/collections/staging.h). */
    INSTALL_MS = 4000,
    INSTALL_DEADLINES = 8,
};

enum redo_state { STATE_BUILDING, STATE_STORING, STATE_DECIDED, STATE_CHECKING, STATE_MERGING };

enum keeper_state { KEEPER_ASKED, KEEPER_FAILED, KEEPER_STORED };

struct keeper {
    struct node_id id;
    enum keeper_state state;
    uint32_t piece; /* the one that it was sent last */
};

/* One pass over the entries, or over the replicas of the condition's key. */
struct round {
    bool is_open;
    uint32_t awaited;
    size_t offset; /* of the next entry */
    uint32_t entry;
    struct reader locks;       /* from that entry on */
    uint32_t replicas_with;    /* the condition's dot */
    uint32_t replicas_without; /* likewise */
    struct instant begun;
};

struct redo {
    struct map_node node;
    struct map_node by_id; /* once it is no longer BUILDING */
    struct list_node link;
    uint64_t serial;
    enum redo_state state;
    struct redo_header header;
    struct blob condition_key;
    uint8_t client_write_quorum;
    struct buffer entries;
    struct buffer piece_starts; /* size_t offsets into `entries`, of all pieces but the first */
    struct buffer is_written;   /* a byte for each entry */
    struct buffer locks;        /* of the entries; empty in a replay */
    uint32_t unwritten;
    uint8_t regions; /* that have coordinated its merges, as in `struct result` */

    struct keeper keepers[KEEPERS_MAX];
    uint32_t keeper_count;
    uint32_t keeper_round; /* answers from an earlier list of keepers are ignored */
    struct round round;
    struct instant begun;
    struct instant retry_at;
    uint32_t retry_ms;
    bool is_stale;     /* a keeper has refused it for its epoch */
    bool is_advancing; /* answers that come meanwhile are looked at afterwards */

    bool is_owned;        /* a transaction has a pointer to it */
    size_t counted_bytes; /* in redos.unfinished_bytes */
    struct origin waiter; /* or ORIGIN_NOBODY */
    struct instant until;
    struct redo_client client; /* MERGING, while there is a waiter */
    uint32_t unwritten_at_extension;
};

static const struct origin nobody = {.kind = ORIGIN_NOBODY};

/* A token has a record's serial, the state that asked, and the number of a keeper or an entry. */
enum { TOKEN_INDEX_BITS = 26, TOKEN_STATE_BITS = 3 };

static alarm_handler on_next_step;
static void on_answer(struct shard *shard, uint64_t token, const struct result *result);

static const struct requester requester = {.answer = on_answer};

static struct origin origin_for(const struct redo *redo, uint32_t index) {
    uint64_t token = (redo->serial << TOKEN_STATE_BITS | redo->state) << TOKEN_INDEX_BITS | index;
    return origin_of(&requester, token);
}

static struct redo *find(const struct shard *shard, uint64_t serial) {
    return ITEM_OF(map_first(&shard->redos->by_serial, serial), struct redo, node);
}

static void trace(struct shard *shard, const struct redo *redo, enum trace_kind kind) {
    shard_trace_redo(shard, kind, redo->header.id.run, redo->header.id.number);
}

/* ---- building ---- */

struct redo *redo_new(struct shard *shard, uint64_t label, uint8_t write_quorum) {
    struct redos *redos = shard->redos;
    struct redo *redo = pool_take(&redos->pool);
    redo->serial = ++redos->serials & UINT64_MAX >> (TOKEN_INDEX_BITS + TOKEN_STATE_BITS);
    redo->header = (struct redo_header){
        .id = {shard->options.run, redos->serials * LIMIT_SHARDS + shard->options.shard_index},
        .piece_count = 1,
        .label = label,
        .write_quorum = write_quorum,
        .durability = DURABILITY_NONE,
    };
    redo->client_write_quorum = write_quorum;
    redo->is_owned = true;
    redo->waiter = nobody;
    map_insert(&redos->by_serial, &redo->node, redo->serial);
    list_push_back(&redos->all, &redo->link);
    return redo;
}

static void redo_free(struct shard *shard, struct redo *redo) {
    shard->redos->unfinished_bytes -= redo->counted_bytes;
    map_remove(&shard->redos->by_serial, &redo->node);
    if (redo->state != STATE_BUILDING) {
        map_remove(&shard->redos->by_id, &redo->by_id);
    }
    list_remove(&redo->link);
    blob_give(&shard->blobs, &redo->condition_key);
    buffer_release(&redo->locks);
    buffer_release(&redo->entries);
    buffer_release(&redo->piece_starts);
    buffer_release(&redo->is_written);
    pool_give(&shard->redos->pool, redo);
}

static size_t piece_start(const struct redo *redo, uint32_t piece) {
    size_t start = piece == 0 ? 0 : buffer_size(&redo->entries);
    if (piece > 0 && piece < redo->header.piece_count) {
        memcpy(&start, buffer_view(&redo->piece_starts).data + (piece - 1) * sizeof(start), sizeof(start));
    }
    return start;
}

static void begin_piece(struct redo *redo) {
    size_t start = buffer_size(&redo->entries);
    buffer_append(&redo->piece_starts, &start, sizeof(start));
    redo->header.piece_count++;
}

static void append_entry(struct redo *redo, const struct redo_entry *entry) {
    redo->unwritten++;
    redo_entry_add(&redo->entries, entry);
    buffer_append_byte(&redo->is_written, 0);
}

/* The record must be as safe as the safest of its keys. */
static void raise_safety(const struct shard *shard, struct redo *redo, struct view key) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    struct redo_header *header = &redo->header;
    if (redo->client_write_quorum == 0 && keyspace->write_quorum > header->write_quorum) {
        header->write_quorum = keyspace->write_quorum;
    }
    header->durability = keyspace->durability < header->durability ? keyspace->durability : header->durability;
}

void redo_add(struct shard *shard, struct redo *redo, const struct redo_entry *entry, const struct redo_lock *lock,
              uint64_t label, struct hybrid_time latest) {
    struct redo_header *header = &redo->header;
    size_t in_piece = buffer_size(&redo->entries) - piece_start(redo, header->piece_count - 1);
    if (in_piece > 0 && in_piece + entry->delta.size > PIECE_BYTES) {
        begin_piece(redo);
    }
    redo_lock_add(&redo->locks, lock);
    raise_safety(shard, redo, entry->key);
    header->label = label < header->label ? label : header->label;
    header->latest = latest.value > header->latest.value ? latest : header->latest;
    append_entry(redo, entry);
}

void redo_set_condition(struct shard *shard, struct redo *redo, struct redo_condition condition) {
    raise_safety(shard, redo, condition.key);
    redo->condition_key = blob_copy(&shard->blobs, condition.key);
    redo->header.condition = (struct redo_condition){blob_view(&redo->condition_key), condition.dot};
}

static void mark_written(struct redo *redo, uint32_t entry) {
    ENSURE(entry < buffer_size(&redo->is_written));
    redo->unwritten -= redo->is_written.data[entry] == 0 ? 1 : 0;
    redo->is_written.data[entry] = 1;
}

/* ---- keepers ---- */

/* The record is routed and filed like its first key. */
static struct view first_key(const struct redo *redo) {
    struct reader reader = reader_of(buffer_view(&redo->entries));
    return read_sized(&reader);
}

static uint32_t write_quorum_of(const struct shard *shard, const struct redo *redo) {
    uint32_t replicas = ring_replica_count(shard->ring);
    return redo->header.write_quorum < replicas ? redo->header.write_quorum : replicas;
}

static bool may_keep(const struct shard *shard, struct member_index member) {
    return member_index_equal(member, shard->self) || peer_is_alive(shard, member);
}

static bool was_asked(const struct shard *shard, const struct redo *redo, struct member_index member) {
    for (uint32_t i = 0; i < redo->keeper_count; i++) {
        if (node_id_equal(redo->keepers[i].id, ring_member(shard->ring, member)->id)) {
            return true;
        }
    }
    return false;
}

/* Keepers follow the first key's preference list, which spreads them over zones. This node saves a message, so it
 * comes first if it is a replica. */
static bool choose_keeper(const struct shard *shard, const struct redo *redo, struct member_index *ret_member) {
    struct partition partition = ring_partition_of_key(shard->ring, first_key(redo));
    const struct member_index *preference = ring_preference(shard->ring, partition);
    *ret_member = shard->self;
    if (ring_is_owner(shard->ring, partition, shard->self) && !was_asked(shard, redo, shard->self)) {
        return true;
    }
    for (size_t i = 0; i < ring_preference_length(shard->ring); i++) {
        *ret_member = preference[i];
        if (may_keep(shard, preference[i]) && !was_asked(shard, redo, preference[i])) {
            return true;
        }
    }
    return false;
}

enum redo_obstacle redo_obstacle(const struct shard *shard, const struct redo *redo) {
    const struct member_index *preference =
        ring_preference(shard->ring, ring_partition_of_key(shard->ring, first_key(redo)));
    uint32_t missing = write_quorum_of(shard, redo);
    for (size_t i = 0; i < ring_preference_length(shard->ring) && missing > 0; i++) {
        missing -= may_keep(shard, preference[i]) ? 1 : 0;
    }
    if (missing > 0) {
        return REDO_TOO_FEW_KEEPERS;
    }
    if (redo->header.label == LABEL_UNKNOWN || label_refuses(shard, redo->header.label, false)) {
        return REDO_EPOCH_IS_OVER;
    }
    return shard->redos->unfinished_bytes > shard->load.budget.transaction_bytes ? REDO_BACKLOG : REDO_NO_OBSTACLE;
}

static void send_to_keeper(struct shard *shard, const struct redo *redo, struct node_id keeper, enum redo_verb verb,
                           struct view value, const struct origin *origin) {
    const struct operation operation = {
        .kind = OPERATION_REDO,
        .redo.verb = verb,
        .key = first_key(redo),
        .value = value,
        .target = keeper,
        .deadline_ms = shard->options.deadline_ms + (uint32_t)progress_pace_ms(value.size),
    };
    router_route(shard, &operation, origin);
}

static void send_piece(struct shard *shard, const struct redo *redo, uint32_t keeper) {
    uint32_t index = redo->keepers[keeper].piece;
    size_t start = piece_start(redo, index);
    struct view entries = view_slice(buffer_view(&redo->entries), start, piece_start(redo, index + 1) - start);
    const struct origin origin = origin_for(redo, redo->keeper_round * KEEPERS_MAX + keeper);
    struct buffer bytes = {0};
    redo_piece_encode(&bytes, &(struct redo_piece){redo->header, index, entries});
    send_to_keeper(shard, redo, redo->keepers[keeper].id, REDO_STORE, buffer_view(&bytes), &origin);
    buffer_release(&bytes);
}

static bool ask_another_keeper(struct shard *shard, struct redo *redo) {
    struct member_index member;
    if (redo->keeper_count == KEEPERS_MAX || !choose_keeper(shard, redo, &member)) {
        return false;
    }
    redo->keepers[redo->keeper_count] = (struct keeper){.id = ring_member(shard->ring, member)->id};
    send_piece(shard, redo, redo->keeper_count++);
    return true;
}

static uint32_t count_keepers(const struct redo *redo, enum keeper_state state) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < redo->keeper_count; i++) {
        count += redo->keepers[i].state == state ? 1 : 0;
    }
    return count;
}

static void take_keeper_answer(struct shard *shard, struct redo *redo, uint32_t index, const struct result *result) {
    struct keeper *keeper = &redo->keepers[index % KEEPERS_MAX];
    if (index / KEEPERS_MAX != redo->keeper_round) {
        return;
    }
    if (result->outcome == OUTCOME_UNCHANGED && keeper->piece + 1 < redo->header.piece_count) {
        keeper->piece++;
        redo->retry_at = instant_after_ms(shard_now(shard), HEARTBEAT_MS + progress_pace_ms(PIECE_BYTES));
        send_piece(shard, redo, index % KEEPERS_MAX);
        return;
    }
    keeper->state = result->outcome == OUTCOME_DONE ? KEEPER_STORED : KEEPER_FAILED;
    redo->is_stale = redo->is_stale || result->reason == REASON_STALE_REDO;
}

static void drop_everywhere(struct shard *shard, const struct redo *redo) {
    struct buffer id = {0};
    redo_id_encode(&id, redo->header.id);
    for (uint32_t i = 0; i < redo->keeper_count; i++) {
        send_to_keeper(shard, redo, redo->keepers[i].id, REDO_DROP, buffer_view(&id), &nobody);
    }
    buffer_release(&id);
    redo_log_drop(shard, redo->header.id); /* the keeper that replays need not be among the new ones */
}

/* ---- the states ---- */

enum progress_made { MUST_WAIT, STATE_ENDED, RECORD_ENDED };

static bool may_retry(const struct shard *shard, const struct redo *redo) {
    return shard_now(shard).ns >= redo->retry_at.ns;
}

static void await_next_step(struct shard *shard) {
    timers_schedule(&shard->timers, &shard->redos->next_step.timer, instant_after_ns(shard_now(shard), 1));
}

static void back_off(struct shard *shard, struct redo *redo) {
    redo->retry_ms = redo->retry_ms == 0 ? RETRY_MS_MIN : 2 * redo->retry_ms;
    redo->retry_ms = redo->retry_ms < RETRY_MS_MAX ? redo->retry_ms : RETRY_MS_MAX;
    redo->retry_at = instant_after_ms(shard_now(shard), redo->retry_ms);
}

static void enter(struct shard *shard, struct redo *redo, enum redo_state state) {
    redo->state = state;
    redo->round = (struct round){0};
    redo->retry_ms = 0;
    redo->retry_at = state == STATE_STORING ? instant_after_ms(shard_now(shard), HEARTBEAT_MS) : shard_now(shard);
}

static void decide(struct shard *shard, struct redo *redo) {
    trace(shard, redo, TRACE_REDO_DECIDED);
    enter(shard, redo, redo->is_owned ? STATE_DECIDED : STATE_CHECKING);
}

/* A keeper that fails is replaced at once, and one that is slow gets company. When no node is left to ask, all are
 * asked again. */
static enum progress_made advance_storing(struct shard *shard, struct redo *redo) {
    uint32_t quorum = write_quorum_of(shard, redo);
    if (may_retry(shard, redo)) {
        back_off(shard, redo);
        if (!ask_another_keeper(shard, redo) && count_keepers(redo, KEEPER_ASKED) == 0 &&
            count_keepers(redo, KEEPER_STORED) < quorum) {
            redo->keeper_count = 0;
            redo->keeper_round = (redo->keeper_round + 1) % ((UINT32_C(1) << TOKEN_INDEX_BITS) / KEEPERS_MAX);
        }
    }
    while (redo->keeper_count - count_keepers(redo, KEEPER_FAILED) < quorum && ask_another_keeper(shard, redo)) {
    }
    if (redo->is_stale) {
        return RECORD_ENDED;
    }
    bool is_early = redo->is_owned && MUTANT(REDO_WRITES_EARLY);
    if (count_keepers(redo, KEEPER_STORED) < quorum && !is_early) {
        return MUST_WAIT;
    }
    decide(shard, redo);
    return STATE_ENDED;
}

static void inspect_replicas(struct shard *shard, struct redo *redo) {
    struct view key = redo->header.condition.key;
    const struct ring *ring = region_choose_for_lock(shard, key);
    const struct member_index *replicas = ring_preference(ring, ring_partition_of_key(shard->ring, key));
    const struct origin origin = origin_for(redo, 0);
    redo->round = (struct round){.is_open = true, .awaited = ring_replica_count(ring), .begun = shard_now(shard)};
    for (uint32_t i = 0; i < ring_replica_count(ring); i++) {
        const struct operation operation = {
            .kind = OPERATION_INSPECT,
            .key = key,
            .target = ring_member(shard->ring, replicas[i])->id,
            .deadline_ms = shard->options.deadline_ms,
        };
        router_route(shard, &operation, &origin);
    }
}

static void take_inspection(struct shard *shard, struct redo *redo, const struct result *result) {
    struct object object = object_empty();
    struct orset_header header = {0};
    if (result->outcome != OUTCOME_DONE ||
        (result->object.size > 0 && !object_decode(result->object, &shard->scratch, &object)) ||
        (object.collection != NULL && !orset_header_decode(object.collection->bytes, &shard->scratch, &header))) {
        return;
    }
    bool has_dot = dot_set_has(header.state.context, redo->header.condition.dot);
    redo->round.replicas_with += has_dot ? 1 : 0;
    redo->round.replicas_without += has_dot ? 0 : 1;
}

/* If some replicas but fewer than W have the destination, anti-entropy will bring it to the others. */
static enum progress_made advance_checking(struct shard *shard, struct redo *redo) {
    struct round *round = &redo->round;
    bool has_condition = redo->header.condition.dot.n != 0;
    if (has_condition && !round->is_open && may_retry(shard, redo)) {
        inspect_replicas(shard, redo);
    }
    if (has_condition && (!round->is_open || round->awaited > 0)) {
        return MUST_WAIT;
    }
    const uint32_t replicas = ring_replica_count(region_choose_for_lock(shard, redo->header.condition.key));
    if (!has_condition || round->replicas_with >= redo->header.write_quorum || round->replicas_with >= replicas) {
        enter(shard, redo, STATE_MERGING);
        return STATE_ENDED;
    }
    uint64_t install_ms = INSTALL_MS + (uint64_t)INSTALL_DEADLINES * shard->options.deadline_ms;
    if (round->replicas_without >= replicas && round->begun.ns > instant_after_ms(redo->begun, install_ms).ns) {
        return RECORD_ENDED;
    }
    round->is_open = false;
    back_off(shard, redo);
    return MUST_WAIT;
}

static struct reader entries_from(const struct redo *redo, size_t offset) {
    return reader_of(view_slice(buffer_view(&redo->entries), offset, buffer_size(&redo->entries) - offset));
}

/* `lock` may be NULL. */
static void send_merge(struct shard *shard, const struct redo *redo, const struct redo_entry *entry,
                       const struct redo_lock *lock, const struct origin *origin) {
    buffer_clear(&shard->encoded);
    write_u64(&shard->encoded, redo->header.label);
    if (lock != NULL) {
        redo_lock_add(&shard->encoded, lock);
    }
    const bool has_client = redo->is_owned || redo->waiter.kind != ORIGIN_NOBODY;
    const struct operation write = {.kind = OPERATION_PUT, .key = entry->key};
    const struct operation operation = {
        .kind = OPERATION_MERGE,
        .write_quorum = redo->client_write_quorum,
        .awaits_all_regions = has_client && write_scope_is_all_regions(shard, &write),
        .key = entry->key,
        .value = entry->delta,
        .context = arena_copy(&shard->scratch, buffer_view(&shard->encoded)),
        .merge.locked_at = entry->locked_at.value,
        .deadline_ms = shard->options.deadline_ms + redo->client.extra_ms,
    };
    shard->redos->merged += lock == NULL || redo->retry_ms > 0 ? 1 : 0;
    router_route(shard, &operation, origin);
}

static void send_merges(struct shard *shard, struct redo *redo) {
    struct round *round = &redo->round;
    struct reader reader = entries_from(redo, round->offset);
    struct redo_entry entry;
    size_t bytes = 0;
    uint32_t count = 0;
    const bool sends_locks = buffer_size(&redo->locks) > 0;
    while (count < MERGE_WINDOW && bytes < MERGE_WINDOW_BYTES && redo_entry_read(&reader, &entry)) {
        const struct origin origin = origin_for(redo, round->entry);
        const struct redo_lock lock = redo_lock_read(&round->locks);
        if (redo->is_written.data[round->entry++] != 0) {
            continue;
        }
        bytes += entry.delta.size;
        count++;
        round->awaited++;
        send_merge(shard, redo, &entry, sends_locks ? &lock : NULL, &origin);
    }
    round->offset = buffer_size(&redo->entries) - reader_left(&reader);
}

/* A client goes on waiting for as long as many deltas keep being written. */
static void extend_after_progress(struct shard *shard, struct redo *redo) {
    enum { PROGRESS_MIN = 256 };
    if (redo->waiter.kind != ORIGIN_NOBODY && redo->unwritten + PROGRESS_MIN <= redo->unwritten_at_extension) {
        redo->unwritten_at_extension = redo->unwritten;
        const struct instant extended = instant_after_ms(shard_now(shard), redo->client.deadline_ms);
        redo->until = extended.ns > redo->until.ns ? extended : redo->until;
        progress_report(shard, &redo->client.origin, PROGRESS_WORK, 0);
    }
}

static enum progress_made advance_merging(struct shard *shard, struct redo *redo) {
    struct round *round = &redo->round;
    if (!round->is_open && redo->unwritten > 0 && may_retry(shard, redo)) {
        *round = (struct round){.is_open = true, .locks = reader_of(buffer_view(&redo->locks))};
    }
    if (round->is_open && round->awaited == 0 && round->offset < buffer_size(&redo->entries)) {
        send_merges(shard, redo);
    }
    extend_after_progress(shard, redo);
    if (redo->unwritten == 0 || MUTANT(REDO_DROPPED_EARLY)) {
        return RECORD_ENDED;
    }
    if (round->is_open && round->awaited == 0 && round->offset < buffer_size(&redo->entries)) {
        await_next_step(shard); /* the window was answered at once, and other clients must get their turn */
    } else if (round->is_open && round->awaited == 0) {
        round->is_open = false;
        back_off(shard, redo);
    }
    return MUST_WAIT;
}

static void answer_waiter(struct shard *shard, struct redo *redo, enum outcome outcome) {
    const struct origin waiter = redo->waiter;
    redo->waiter = nobody;
    origin_answer_outcome(shard, &waiter, outcome, "");
}

static void end(struct shard *shard, struct redo *redo) {
    const struct origin waiter = redo->waiter;
    const struct result result = {.outcome = redo->state == STATE_MERGING ? OUTCOME_DONE : OUTCOME_INDOUBT,
                                  .regions = redo->regions,
                                  .detail = VIEW("")};
    drop_everywhere(shard, redo);
    redo_free(shard, redo);
    origin_answer(shard, &waiter, &result);
}

/* The waiter may free the record, so it is answered last. */
static void advance(struct shard *shard, struct redo *redo) {
    enum progress_made progress = STATE_ENDED;
    if (redo->is_advancing) {
        return;
    }
    redo->is_advancing = true;
    while (progress == STATE_ENDED) {
        progress = redo->state == STATE_STORING    ? advance_storing(shard, redo)
                   : redo->state == STATE_CHECKING ? advance_checking(shard, redo)
                   : redo->state == STATE_MERGING  ? advance_merging(shard, redo)
                                                   : MUST_WAIT;
    }
    redo->is_advancing = false;
    if (progress == RECORD_ENDED && !redo->is_owned) {
        end(shard, redo);
    } else if (redo->state == STATE_DECIDED) {
        answer_waiter(shard, redo, OUTCOME_DONE);
    } else if (progress == RECORD_ENDED || shard_now(shard).ns >= redo->until.ns) {
        answer_waiter(shard, redo, OUTCOME_INDOUBT);
    }
}

static void on_answer(struct shard *shard, uint64_t token, const struct result *result) {
    struct redo *redo = find(shard, token >> (TOKEN_INDEX_BITS + TOKEN_STATE_BITS));
    uint32_t index = token & ((UINT32_C(1) << TOKEN_INDEX_BITS) - 1);
    if (redo == NULL || origin_for(redo, index).token != token) {
        return;
    }
    redo->regions |= regions_of_result(shard, result);
    /* The next piece may be answered at once, and this function must then still find the record. */
    bool was_advancing = redo->is_advancing;
    redo->is_advancing = true;
    if (redo->state == STATE_STORING) {
        take_keeper_answer(shard, redo, index, result);
    } else if (redo->state == STATE_CHECKING) {
        redo->round.awaited--;
        take_inspection(shard, redo, result);
    } else {
        redo->round.awaited--;
        if (result->outcome == OUTCOME_DONE) {
            mark_written(redo, index);
        }
    }
    redo->is_advancing = was_advancing;
    advance(shard, redo);
}

/* ---- for the transaction ---- */

static void begin_storing(struct shard *shard, struct redo *redo) {
    redo->begun = shard_now(shard);
    map_insert(&shard->redos->by_id, &redo->by_id, redo_id_hash(redo->header.id));
    enter(shard, redo, STATE_STORING);
    advance(shard, redo);
}

static void disown(struct shard *shard, struct redo *redo) {
    redo->is_owned = false;
    redo->waiter = nobody;
    redo->counted_bytes = buffer_size(&redo->entries) + RECORD_OVERHEAD_BYTES;
    shard->redos->unfinished_bytes += redo->counted_bytes;
}

void redo_store(struct shard *shard, struct redo *redo, const struct origin *origin, struct instant until) {
    ENSURE(redo->state == STATE_BUILDING && redo->unwritten > 0);
    redo->waiter = *origin;
    redo->until = until;
    shard->redos->written++;
    trace(shard, redo, TRACE_REDO_SENT);
    begin_storing(shard, redo);
}

void redo_finish(struct shard *shard, struct redo *redo, const struct origin *origin, struct instant until,
                 struct redo_client client) {
    ENSURE(redo->state == STATE_DECIDED);
    disown(shard, redo);
    redo->client = client;
    redo->unwritten_at_extension = redo->unwritten;
    redo->waiter = *origin;
    redo->until = until;
    enter(shard, redo, STATE_MERGING);
    advance(shard, redo);
}

void redo_abandon(struct shard *shard, struct redo *redo) {
    if (redo->state == STATE_BUILDING) {
        redo_free(shard, redo);
        return;
    }
    disown(shard, redo);
    if (redo->state == STATE_DECIDED) {
        enter(shard, redo, STATE_CHECKING);
    }
}

void redo_cancel(struct shard *shard, struct redo *redo) {
    drop_everywhere(shard, redo);
    redo_free(shard, redo);
}

/* ---- for a keeper ---- */

/* The sender may have failed, so the locks that are left end with the record. */
static void drop_and_unlock(struct shard *shard, struct redo_id id) {
    const struct kept_redo *kept = redo_log_find(shard, id);
    const bool may_have_locks = kept != NULL && kept->piece_count == 1 && shard->load.locks > 0;
    struct reader entries =
        reader_of(may_have_locks ? arena_copy(&shard->scratch, redo_log_piece(kept, 0).entries) : VIEW(""));
    redo_log_drop(shard, id);
    for (struct redo_entry entry; redo_entry_read(&entries, &entry);) {
        locks_release_granted(shard, entry.key, entry.locked_at);
    }
}

void redo_serve(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    const struct origin asker = *origin;
    struct redo_piece piece;
    struct redo_id id;
    if (operation->redo.verb == REDO_DROP && redo_id_decode(operation->value, &id)) {
        drop_and_unlock(shard, id);
        origin_answer_outcome(shard, &asker, OUTCOME_DONE, "");
    } else if (operation->redo.verb == REDO_STORE && redo_piece_decode(operation->value, &piece)) {
        redo_log_store(shard, operation, &piece, &asker.source, &asker);
    } else {
        origin_answer_outcome(shard, &asker, OUTCOME_REFUSED, "ERR internal error: the redo record is malformed");
    }
}

/* ---- replays ---- */

static struct redo *find_by_id(const struct shard *shard, struct redo_id id) {
    MAP_FOR_EACH_MATCH (struct redo, redo, by_id, &shard->redos->by_id, redo_id_hash(id)) {
        if (redo_id_equal(redo->header.id, id)) {
            return redo;
        }
    }
    return NULL;
}

static void replay(struct shard *shard, const struct kept_redo *kept) {
    const struct redo_header header = redo_log_piece(kept, 0).header;
    struct redo *redo = redo_new(shard, header.label, header.write_quorum);
    redo->client_write_quorum = 0;
    redo->header = header;
    redo->header.piece_count = 1;
    redo->condition_key = blob_copy(&shard->blobs, header.condition.key);
    redo->header.condition.key = blob_view(&redo->condition_key);
    for (uint32_t i = 0; i < kept->piece_count; i++) {
        struct reader entries = reader_of(redo_log_piece(kept, i).entries);
        struct redo_entry entry;
        if (i > 0) {
            begin_piece(redo);
        }
        while (redo_entry_read(&entries, &entry)) {
            append_entry(redo, &entry);
        }
    }
    disown(shard, redo);
    shard->redos->replayed++;
    trace(shard, redo, TRACE_REDO_REPLAYED);
    begin_storing(shard, redo);
}

/* Advancing a record may end others, so this collects their serials first. */
void redos_tick(struct shard *shard) {
    struct list *all = &shard->redos->all;
    uint64_t *serials = ARENA_ARRAY(&shard->scratch, uint64_t, shard->redos->by_serial.size);
    size_t count = 0;
    LIST_FOR_EACH (struct redo, redo, link, all) {
        serials[count++] = redo->serial;
    }
    for (size_t i = 0; i < count; i++) {
        struct redo *redo = find(shard, serials[i]);
        if (redo != NULL) {
            advance(shard, redo);
        }
    }
    const struct redo_id *due = redo_log_take_due(shard, &count);
    for (size_t i = 0; i < count; i++) {
        const struct kept_redo *kept = redo_log_find(shard, due[i]);
        struct redo *under_way = find_by_id(shard, due[i]);
        if (kept != NULL && under_way == NULL) {
            replay(shard, kept);
        }
    }
}

uint64_t redos_oldest_label(const struct shard *shard) {
    const struct list *all = &shard->redos->all;
    uint64_t oldest = UINT64_MAX;
    LIST_FOR_EACH (struct redo, redo, link, all) {
        uint64_t label = redo->header.label;
        oldest = label < oldest ? label : oldest;
    }
    return oldest;
}

void redos_init(struct shard *shard) {
    struct redos *redos = shard->redos;
    map_init(&redos->by_serial, 64);
    map_init(&redos->by_id, 64);
    list_init(&redos->all);
    pool_init(&redos->pool, sizeof(struct redo), 16);
    redos->next_step.ring = on_next_step;
}

void redos_release(struct shard *shard) {
    struct list_node *node;
    while ((node = list_first(&shard->redos->all)) != NULL) {
        redo_free(shard, CONTAINER_OF(node, struct redo, link));
    }
    map_release(&shard->redos->by_serial);
    map_release(&shard->redos->by_id);
    pool_release(&shard->redos->pool);
}

void redos_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_redo_records_written"), shard->redos->written);
    figure_count(list, VIEW("gramme_redo_records_replayed"), shard->redos->replayed);
    figure_count(list, VIEW("gramme_redo_merges"), shard->redos->merged);
    figure_level(list, VIEW("gramme_redo_records_held"), shard->redo_log->by_id.size);
}

static void on_next_step(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    redos_tick(shard);
}
