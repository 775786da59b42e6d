#include "transactions/execution/transfer.h"

#include "apply/apply_collection.h"
#include "coordinator/regions/region_choice.h"
#include "routing/router.h"
#include "coordinator/locks/transfer_steps.h"
#include "links/lane.h"
#include "orset/part.h"
#include "transactions/transaction_table.h"
#include "transactions/execution/transfer_sources.h"
#include "version/shown.h"
#include "wire/limit_errors.h"
#include "wire/operations/restore_message.h"
#include "wire/transactions/transfer_message.h"
#include "coordinator/regions/write_scope.h"

enum {
    PATIENCE_MS_MIN = 2000, /* for one answer, and for any progress */
    EXTENSION_MS = 100,     /* between two extensions of a lock */
    RETRY_MS = 2,
    PLACEMENTS = 2 + LIMIT_REGIONS, /* see replicas_of() */
    REQUEST_BITS = 16,              /* of a token: first the locks, then the sources, then the replicas */
};

/* Staged writes have a writer of their own, because their dots are chosen long before the commit. The bits leave the
 * actor's run tag as it is. */
#define STAGED_WRITER_BITS UINT64_C(0x00005bd1e9950000)

static_assert(2 * LIMIT_TRANSACTION_KEYS + PLACEMENTS * LIMIT_REPLICAS < 1 << REQUEST_BITS,
              "a token numbers every request");

struct lock {
    struct view key;
    struct node_id holder;
    uint64_t id;
};

enum replica_state { REPLICA_HAS_CHUNK, REPLICA_LACKS_CHUNK, REPLICA_DROPPED };

struct staging_replica {
    struct member_index member;
    enum replica_state state;
};

/* The replicas of the destination in every placement whose write quorum the commit needs. */
struct staging_replicas {
    struct staging_replica items[PLACEMENTS * LIMIT_REPLICAS];
    uint32_t count;
};

struct transfer {
    struct arena arena; /* holds this struct too */
    uint64_t id;
    enum transfer_state state;
    struct buffer error;
    enum reason reason;
    uint32_t patience_ms;
    struct instant progressed;
    struct instant extended;
    uint32_t awaited;
    bool round_has_progressed;

    struct lock *locks;
    uint32_t lock_count;
    uint32_t destination; /* its place among the locks */
    bool destination_exists;
    struct transfer_sources sources;

    struct staging_replicas replicas;
    struct dot continued;         /* see next_staged_dot() */
    struct append_request append; /* the latest chunk, without its elements */
    struct buffer chunk;          /* that request, encoded; empty until the first */
    bool is_chunk_repeated;       /* after a resume; the answers to it are no progress */
    uint64_t staged_count;        /* of the elements in all chunks so far */
};

/* ---- replicas ---- */

static struct staging_replica *find_replica(struct staging_replicas *replicas, struct member_index member) {
    for (uint32_t i = 0; i < replicas->count; i++) {
        if (member_index_equal(replicas->items[i].member, member)) {
            return &replicas->items[i];
        }
    }
    return NULL;
}

/* `placement` is 0 for the present one, and 1 for the one that a membership change adds. The others are the regions,
 * which take part only with `write-scope all-regions`. Otherwise they fetch the collection after the commit. */
static struct region_replicas replicas_of(const struct shard *shard, struct view key, uint32_t placement) {
    struct partition partition = ring_partition_of_key(shard->ring, key);
    struct region_replicas replicas = {0};
    if (placement >= 2) {
        const struct region region = {(uint8_t)(placement - 2)};
        bool takes_part = region.value < ring_region_count(shard->ring) &&
                          ring_region_state(shard->ring, region) == REGION_SERVING &&
                          write_scope_is_all_regions(shard, &(struct operation){.kind = OPERATION_PUT, .key = key});
        return takes_part ? ring_region_replicas(shard->ring, region, partition) : replicas;
    }
    const struct ring *ring = region_choose_for_lock(shard, key);
    replicas.current = ring_replica_count(ring);
    const struct member_index *members =
        placement == 0 ? ring_preference(ring, partition) : ring_other_owners(ring, partition, &replicas.current);
    for (; replicas.count < replicas.current; replicas.count++) {
        replicas.members[replicas.count] = members[replicas.count];
    }
    return replicas;
}

static struct staging_replicas reachable_replicas(const struct shard *shard, struct view key) {
    struct staging_replicas replicas = {0};
    for (uint32_t placement = 0; placement < PLACEMENTS; placement++) {
        const struct region_replicas placed = replicas_of(shard, key, placement);
        for (uint32_t i = 0; i < placed.current; i++) {
            if (find_replica(&replicas, placed.members[i]) == NULL && peer_is_alive(shard, placed.members[i])) {
                replicas.items[replicas.count++].member = placed.members[i];
            }
        }
    }
    return replicas;
}

static bool is_staging(struct staging_replicas *replicas, struct member_index member) {
    const struct staging_replica *replica = find_replica(replicas, member);
    return replica != NULL && replica->state != REPLICA_DROPPED;
}

/* Every later leader's majority must include a replica with the tree. */
static bool make_write_quorum(const struct shard *shard, struct view key, struct staging_replicas *replicas,
                              bool is_for_log) {
    const uint32_t write_quorum = keyspace_of_key(shard->options.keyspaces, key)->write_quorum;
    bool suffice = true;
    for (uint32_t placement = 0; placement < PLACEMENTS; placement++) {
        uint32_t staging = 0;
        const struct region_replicas placed = replicas_of(shard, key, placement);
        for (uint32_t i = 0; i < placed.current; i++) {
            staging += is_staging(replicas, placed.members[i]) ? 1 : 0;
        }
        suffice = suffice && (staging == placed.current ||
                              (staging >= write_quorum && (!is_for_log || 2 * staging > placed.current)));
    }
    return suffice;
}

bool transfer_is_possible(const struct shard *shard, struct view key) {
    struct staging_replicas replicas = reachable_replicas(shard, key);
    return make_write_quorum(shard, key, &replicas, false);
}

static bool has_enough_replicas(const struct shard *shard, struct transfer *transfer) {
    const struct lock *lock = &transfer->locks[transfer->destination];
    struct member_index holder;
    return ring_find_member(shard->ring, lock->holder, &holder) && is_staging(&transfer->replicas, holder) &&
           make_write_quorum(shard, lock->key, &transfer->replicas, transfer->append.is_for_log);
}

static bool awaits_replicas(const struct transfer *transfer) {
    bool awaits = false;
    for (uint32_t i = 0; i < transfer->replicas.count; i++) {
        awaits = awaits || transfer->replicas.items[i].state == REPLICA_LACKS_CHUNK;
    }
    return awaits;
}

static void change_replicas(struct transfer *transfer, enum replica_state from, enum replica_state to) {
    for (uint32_t i = 0; i < transfer->replicas.count; i++) {
        struct staging_replica *replica = &transfer->replicas.items[i];
        replica->state = replica->state == from ? to : replica->state;
    }
}

/* ---- beginning and resuming ---- */

static uint32_t place_of(const struct transfer *transfer, struct view key) {
    uint32_t place = 0;
    while (!view_equal(transfer->locks[place].key, key)) {
        ENSURE(++place < transfer->lock_count);
    }
    return place;
}

static void take_locks(struct shard *shard, struct transfer *transfer, const struct transfer_lock *locks) {
    for (uint32_t i = 0; i < transfer->lock_count; i++) {
        transfer->locks[i] = (struct lock){locks[i].key, locks[i].held.holder, locks[i].held.hold};
    }
    transfer->state = TRANSFER_RUNNING;
    transfer->extended = (struct instant){0};
    transfer->progressed = transfer->progressed.ns != 0 ? transfer->progressed : shard_now(shard);
}

static struct transfer_source describe_source(struct shard *shard, const struct transfer_lock *locks, uint32_t place,
                                              struct wall_time now) {
    const struct object *object = &locks[place].object;
    const struct value *shown = object_shown(object, now, &shard->scratch);
    enum value_type kind = shown != NULL && value_is_element(shown) ? value_kind(shown) : VALUE_TOMBSTONE;
    return (struct transfer_source){
        .lock = place,
        .kind = kind,
        .version = transfer_steps_version_of(object, locks[place].held.object),
        .count = kind == VALUE_TOMBSTONE ? 0 : part_count(object->collection) + object->value_count,
    };
}

/* The dot with which the destination's lock holder continues its staged writes, so that a key that is replaced again
 * and again keeps a short context. It is zero if the holder has not written the part, since its actor is then not
 * stored. */
static struct dot next_staged_dot(struct shard *shard, const struct transfer_lock *destination) {
    struct part_env no_nodes = {.limits = shard->options.tree_limits};
    uint64_t actor = destination->held.stamp.dot.actor;
    const struct orset *set =
        destination->object.collection != NULL ? part_open(&destination->object, &no_nodes, &shard->scratch) : NULL;
    return set != NULL && collection_next_dot(set, actor).n > 1 ? collection_next_dot(set, actor ^ STAGED_WRITER_BITS)
                                                                : (struct dot){0};
}

static uint16_t holder_run_tag(const struct transfer_lock *lock) {
    return actor_run_tag(lock->held.stamp.dot.actor);
}

/* A new writer carries the tag of the process that commits its dots, like any other. The elements are born before their
 * TTL is due, or they would outlive it. */
static struct append_request first_append(struct shard *shard, const struct transfer *transfer,
                                          const struct transfer_lock *destination) {
    struct hybrid_time time =
        collection_write_time(&destination->object, destination->held.stamp.time, transfer->sources.recipe.backdated_to,
                              floor_of_key(&shard->floor, destination->key));
    const struct dot of_new_writer = {actor_of_run(holder_run_tag(destination), rng_next(&shard->rng)) | 1, 1};
    uint64_t expires_at_ms = transfer->sources.recipe.expires_at_ms;
    uint64_t born_ms = transfer->sources.now.ms;
    born_ms = born_ms < hybrid_time_wall(time).ms ? born_ms : hybrid_time_wall(time).ms;
    return (struct append_request){
        .tree = rng_next(&shard->rng) | 1,
        .first = transfer->continued.n != 0 ? transfer->continued : of_new_writer,
        .time = time,
        .born = {expires_at_ms != 0 && born_ms >= expires_at_ms ? expires_at_ms - 1 : born_ms},
        .lease_ms = 2 * transfer->patience_ms,
    };
}

struct transfer *transfer_new(struct shard *shard, uint64_t id, const struct operation *write,
                              const struct transfer_lock *locks, uint32_t lock_count, struct wall_time now,
                              bool is_logged) {
    struct arena arena = {0};
    struct transfer *transfer = ARENA_ARRAY(&arena, struct transfer, 1);
    const struct recipe recipe = recipe_decode(arena_copy(&arena, write->value), &arena);
    uint32_t patience_ms = 2 * shard->options.deadline_ms;
    *transfer = (struct transfer){
        .id = id,
        .patience_ms = patience_ms > PATIENCE_MS_MIN ? patience_ms : PATIENCE_MS_MIN,
        .locks = ARENA_ARRAY(&arena, struct lock, lock_count),
        .lock_count = lock_count,
        .sources = {.recipe = recipe, .now = now, .kind = VALUE_TOMBSTONE},
        .replicas = reachable_replicas(shard, write->key),
    };
    transfer->sources.items = ARENA_ARRAY(&arena, struct transfer_source, recipe.source_count);
    transfer->arena = arena;
    take_locks(shard, transfer, locks);
    for (size_t i = 0; i < recipe.source_count; i++) {
        transfer->sources.items[i] = describe_source(shard, locks, place_of(transfer, recipe.sources[i]), now);
    }
    transfer_sources_begin(shard, &transfer->sources);
    transfer->destination = place_of(transfer, write->key);
    transfer->destination_exists = object_has_live(&locks[transfer->destination].object, now);
    transfer->continued = next_staged_dot(shard, &locks[transfer->destination]);
    transfer->append = first_append(shard, transfer, &locks[transfer->destination]);
    transfer->append.is_for_log = is_logged;
    return transfer;
}

void transfer_free(struct transfer *transfer) {
    struct arena arena = transfer->arena;
    transfer_sources_release(&transfer->sources);
    buffer_release(&transfer->error);
    buffer_release(&transfer->chunk);
    arena_release(&arena);
}

bool transfer_resume(struct shard *shard, struct transfer *transfer, const struct transfer_lock *locks,
                     struct wall_time now, bool is_logged) {
    const struct transfer_lock *destination = &locks[transfer->destination];
    bool is_same = is_logged == transfer->append.is_for_log &&
                   floor_of_key(&shard->floor, destination->key).value < transfer->append.time.value &&
                   holder_run_tag(destination) == actor_run_tag(transfer->append.first.actor) &&
                   (transfer->continued.n == 0 || dot_equal(transfer->continued, next_staged_dot(shard, destination)));
    for (size_t i = 0; i < transfer->sources.recipe.source_count; i++) {
        const struct transfer_source *before = &transfer->sources.items[i];
        const struct transfer_source source = describe_source(shard, locks, before->lock, now);
        is_same = is_same && source.kind == before->kind && source.version == before->version;
    }
    take_locks(shard, transfer, locks);
    transfer->destination_exists = object_has_live(&destination->object, now);
    if (buffer_size(&transfer->chunk) > 0) {
        change_replicas(transfer, REPLICA_HAS_CHUNK, REPLICA_LACKS_CHUNK); /* one may have restarted meanwhile */
        transfer->is_chunk_repeated = true;
    }
    return is_same && has_enough_replicas(shard, transfer);
}

/* ---- asking ---- */

static void ask(struct shard *shard, struct transfer *transfer, uint32_t request, struct view key,
                struct node_id target, struct view step) {
    const struct operation operation = {
        .kind = OPERATION_TRANSFER_STEP,
        .key = key,
        .value = step,
        .deadline_ms = transfer->patience_ms,
        .target = target,
    };
    transfer->awaited++;
    router_route(shard, &operation,
                 &(struct origin){.kind = ORIGIN_MODULE,
                                  .requester = shard->transactions->of_transfers,
                                  .token = transfer->id << REQUEST_BITS | request});
}

static void ask_holder(struct shard *shard, struct transfer *transfer, uint32_t request, const struct lock *lock,
                       const struct transfer_source *source) {
    struct transfer_step step = {.kind = TRANSFER_SLICE,
                                 .slice = {.lock = lock->id, .lease_ms = 2 * transfer->patience_ms}};
    struct buffer encoded = {0};
    struct buffer selection = {0};
    if (source != NULL) {
        recipe_write_selection(&transfer->sources.recipe, &selection);
        step.slice.selection = buffer_view(&selection);
        step.slice.rank = source->rank;
        step.slice.cost_max = source->slice_cost;
    }
    transfer_step_encode(&encoded, &step);
    ask(shard, transfer, request, lock->key, lock->holder, buffer_view(&encoded));
    buffer_release(&selection);
    buffer_release(&encoded);
}

bool transfer_begin_round(struct shard *shard, struct transfer *transfer) {
    uint32_t source_count = (uint32_t)transfer->sources.recipe.source_count;
    transfer->awaited = 1;
    transfer->round_has_progressed = false;
    if (transfer->append.is_last || shard_now(shard).ns >= instant_after_ms(transfer->extended, EXTENSION_MS).ns) {
        transfer->extended = shard_now(shard);
        for (uint32_t i = 0; i < transfer->lock_count; i++) {
            ask_holder(shard, transfer, i, &transfer->locks[i], NULL);
        }
    }
    for (uint32_t i = 0; i < source_count; i++) {
        const struct transfer_source *source = &transfer->sources.items[i];
        if (transfer_sources_want_slice(shard, &transfer->sources, i)) {
            ask_holder(shard, transfer, transfer->lock_count + i, &transfer->locks[source->lock], source);
        }
    }
    for (uint32_t i = 0; i < transfer->replicas.count; i++) {
        const struct staging_replica *replica = &transfer->replicas.items[i];
        if (replica->state == REPLICA_LACKS_CHUNK) {
            ask(shard, transfer, transfer->lock_count + source_count + i, transfer->locks[transfer->destination].key,
                ring_member(shard->ring, replica->member)->id, buffer_view(&transfer->chunk));
        }
    }
    return --transfer->awaited == 0;
}

/* ---- answers ---- */

static void fail(struct transfer *transfer, enum reason reason, struct view error) {
    transfer->reason = reason;
    transfer->state = TRANSFER_FAILED;
    buffer_set(&transfer->error, error);
}

static void lose_locks(struct transfer *transfer) {
    transfer->state = transfer->state == TRANSFER_RUNNING ? TRANSFER_LOST_LOCKS : transfer->state;
}

static void take_from_holder(struct transfer *transfer, uint32_t request, const struct result *result) {
    if (result->outcome == OUTCOME_REFUSED) {
        fail(transfer, result->reason, result->detail);
    } else if (result->outcome != OUTCOME_DONE) {
        lose_locks(transfer);
    } else if (request >= transfer->lock_count) {
        transfer->round_has_progressed = true;
        if (!transfer_sources_take_slice(&transfer->sources, request - transfer->lock_count, result->object)) {
            fail(transfer, REASON_NONE, VIEW("ERR internal error: a slice of a collection is malformed"));
        }
    }
}

/* A replica that is dropped gets the key later, by repair. One that is needed, or only busy, is asked again. */
static void take_from_replica(struct shard *shard, struct transfer *transfer, struct staging_replica *replica,
                              const struct result *result) {
    if (result->outcome == OUTCOME_DONE) {
        replica->state = REPLICA_HAS_CHUNK;
        transfer->round_has_progressed = transfer->round_has_progressed || !transfer->is_chunk_repeated;
        return;
    }
    replica->state = result->outcome == OUTCOME_BUSY ? REPLICA_LACKS_CHUNK : REPLICA_DROPPED;
    if (has_enough_replicas(shard, transfer)) {
        return;
    }
    if (result->outcome == OUTCOME_REFUSED) {
        fail(transfer, result->reason, result->detail);
    } else if (result->outcome != OUTCOME_UNCHANGED) {
        replica->state = REPLICA_LACKS_CHUNK;
    }
}

uint64_t transfer_id_of(uint64_t token) {
    return token >> REQUEST_BITS;
}

bool transfer_take_answer(struct shard *shard, struct transfer *transfer, uint64_t token, const struct result *result) {
    uint32_t request = token & ((1U << REQUEST_BITS) - 1);
    uint32_t first_replica = transfer->lock_count + (uint32_t)transfer->sources.recipe.source_count;
    if (request < first_replica) {
        take_from_holder(transfer, request, result);
    } else {
        take_from_replica(shard, transfer, &transfer->replicas.items[request - first_replica], result);
    }
    return --transfer->awaited == 0;
}

/* ---- between rounds ---- */

/* A result that fits into its first chunk is not staged, but written like any small collection. */
static void cut_chunk(struct shard *shard, struct transfer *transfer) {
    struct transfer_sources *sources = &transfer->sources;
    struct transfer_step step = {.kind = TRANSFER_APPEND, .append = transfer->append};
    uint64_t count;
    step.append.elements = element_list_start(buffer_view(&sources->output), shard->options.tree_step_bytes, &count);
    step.append.is_last = step.append.elements.size == buffer_size(&sources->output);
    if (step.append.is_last && !sources->is_finished) {
        return;
    }
    if (step.append.is_last && (transfer->staged_count == 0 || transfer->append.is_last)) {
        transfer->state = TRANSFER_FINISHED;
        return;
    }
    step.append.kind = sources->kind;
    step.append.rank = transfer->staged_count;
    buffer_clear(&transfer->chunk);
    transfer_step_encode(&transfer->chunk, &step);
    buffer_consume(&sources->output, step.append.elements.size);
    transfer->append.is_last = step.append.is_last;
    transfer->staged_count += count;
    transfer->is_chunk_repeated = false;
    transfer->round_has_progressed = true;
    change_replicas(transfer, REPLICA_HAS_CHUNK, REPLICA_LACKS_CHUNK);
}

enum transfer_state transfer_end_round(struct shard *shard, struct transfer *transfer) {
    bool is_stalled = !transfer->round_has_progressed && shard_now(shard).ns >= transfer_deadline(transfer).ns;
    if (is_stalled && !awaits_replicas(transfer)) {
        lose_locks(transfer);
    } else if (is_stalled) {
        change_replicas(transfer, REPLICA_LACKS_CHUNK, REPLICA_DROPPED);
        transfer->round_has_progressed = true;
    }
    if (!has_enough_replicas(shard, transfer)) {
        lose_locks(transfer); /* the transaction then finds out whether it can start again with other replicas */
    }
    if (transfer->state == TRANSFER_RUNNING && !transfer_sources_advance(shard, &transfer->sources)) {
        fail(transfer, REASON_NONE, VIEW(LIMIT_ERROR_WHOLE_COLLECTION));
    }
    if (transfer->state == TRANSFER_RUNNING && buffer_size(&transfer->sources.error) > 0) {
        transfer->state = TRANSFER_FINISHED;
    }
    if (transfer->state == TRANSFER_RUNNING && !awaits_replicas(transfer)) {
        cut_chunk(shard, transfer);
    }
    transfer->progressed = transfer->round_has_progressed ? shard_clock(shard) : transfer->progressed;
    return transfer->state;
}

struct instant transfer_next_round(const struct shard *shard, const struct transfer *transfer) {
    return transfer->round_has_progressed ? instant_after_ns(shard_now(shard), 1)
                                          : instant_after_ms(shard_now(shard), RETRY_MS);
}

struct instant transfer_deadline(const struct transfer *transfer) {
    return instant_after_ms(transfer->progressed, transfer->patience_ms);
}

/* ---- results ---- */

struct result transfer_refusal(const struct transfer *transfer) {
    return result_refused(transfer->reason, buffer_view(&transfer->error));
}

struct operation transfer_write(const struct transfer *transfer, struct arena *arena) {
    const struct transfer_sources *sources = &transfer->sources;
    struct view elements = buffer_view(&sources->output);
    struct buffer value = {0};
    struct operation write = {.kind = OPERATION_INSTALL, .key = transfer->locks[transfer->destination].key};
    bool is_empty = transfer->staged_count == 0 && elements.size == 0;
    if (buffer_size(&sources->error) > 0 || (is_empty && !transfer->destination_exists)) {
        return (struct operation){.kind = OPERATION_NONE};
    }
    if (transfer->staged_count > 0) {
        install_request_encode(
            &value, &(struct install_request){transfer->append.tree, sources->kind, {sources->recipe.expires_at_ms}});
        write.value = buffer_view(&value);
    } else {
        write = recipe_write(write.key, sources->kind, elements, sources->recipe.expires_at_ms, &value, arena);
    }
    if (sources->recipe.backdated_to.value != 0) {
        operation_backdate(&write, transfer->append.time);
    }
    write.value = arena_copy(arena, write.value);
    buffer_release(&value);
    return write;
}

struct dot transfer_staged_dot(const struct transfer *transfer) {
    return transfer->staged_count > 0 ? transfer->append.first : (struct dot){0, 0};
}

struct view transfer_reply(struct shard *shard, const struct transfer *transfer) {
    const struct transfer_sources *sources = &transfer->sources;
    uint64_t unstaged;
    if (sources->recipe.kind != RECIPE_COMMAND || buffer_size(&sources->error) > 0) {
        return arena_copy(&shard->scratch, buffer_view(&sources->error));
    }
    (void)element_list_start(buffer_view(&sources->output), SIZE_MAX, &unstaged);
    buffer_clear(&shard->encoded);
    resp_write_integer(&shard->encoded, (int64_t)(transfer->staged_count + unstaged));
    return arena_copy(&shard->scratch, buffer_view(&shard->encoded));
}
