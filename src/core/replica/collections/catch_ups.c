#include "replica/collections/catch_ups.h"

#include "links/progress.h"
#include "orset/catch_up.h"
#include "replica/collections/collection_work.h"
#include "replica/label.h"
#include "replica/collections/tree_nodes.h"
#include "replica/unsynced_batches.h"
#include "shared/repair_space.h"
#include "shared/shard_state.h"
#include "wire/repair/catch_up_message.h"

enum {
    GRACE_MS = 3,
    SLOW_MS = 20,
    ANSWER_MS = 3000,
    RUNNING_MAX = 8,
    CATCH_UPS_MAX = 4096, /* more are left to the next comparison */
    PARTS = 16,
    FEW_CELLS = 8,
    REMOTE_RUNNING_MAX = 64,           /* most of them wait for a round trip */
    REMOTE_ANSWER_MS_MAX = 300 * 1000, /* enough for the largest element at half a megabit a second */
    REMOTE_PARTS = 4,
    REMOTE_FEW_CELLS = 4096,
    REMOTE_BYTES = 256 * 1024,
};

enum job_state { JOB_QUEUED, JOB_WAITING, JOB_ASKING, JOB_MERGING };

struct job {
    struct map_node by_id; /* the id changes with each request, so that a late answer finds nothing */
    struct map_node by_key;
    struct list_node queued;
    struct list_node expected;
    struct alarm alarm;
    enum job_state state;
    enum catch_up_urgency urgency; /* with which it started */
    bool has_client;               /* a client may begin to wait for it later */
    bool is_abandoned;
    bool ends_handoff;
    bool replaces_deltas;
    bool is_slow;
    struct instant slow_from;
    struct partition partition;
    enum storage_family family;
    uint32_t losses;
    struct member_index from;
    struct blob key;
    struct blob target; /* the encoded context that would make it unnecessary; empty: none would */
    struct blob answer; /* MERGING */
    uint64_t epoch;     /* of the request while ASKING, and then of the answer */
    struct instant asked_at;
    struct catch_up_queue *queue;
    struct catch_up progress;
};

static alarm_handler on_alarm;
static parked_handler on_loaded;

void catch_ups_init(struct shard *shard) {
    struct catch_ups *jobs = shard->catch_ups;
    map_init(&jobs->by_id, 0);
    map_init(&jobs->by_key, 0);
    list_init(&jobs->local.queued);
    list_init(&jobs->remote.queued);
    list_init(&jobs->expected);
    jobs->local.running_max = RUNNING_MAX;
    jobs->remote.running_max = REMOTE_RUNNING_MAX;
    pool_init(&jobs->pool, sizeof(struct job), 16);
}

void catch_ups_release(struct shard *shard) {
    struct catch_ups *jobs = shard->catch_ups;
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&jobs->by_id, &cursor)) != NULL;) {
        catch_up_release(&CONTAINER_OF(node, struct job, by_id)->progress);
    }
    map_release(&jobs->by_id);
    map_release(&jobs->by_key);
    pool_release(&jobs->pool);
    compressor_release(&jobs->compressor);
    buffer_release(&jobs->converted);
}

/* ---- the sender ---- */

/* Each range that differs costs a round trip, so another region gets a few large ranges instead of many small ones. */
static struct catch_up_limits limits_for(const struct shard *shard, struct member_index receiver) {
    return ring_is_local(shard->ring, receiver)
               ? (struct catch_up_limits){PARTS, FEW_CELLS, shard->options.tree_step_bytes}
               : (struct catch_up_limits){REMOTE_PARTS, REMOTE_FEW_CELLS, REMOTE_BYTES};
}

/* Returns FOUND, PENDING, or anything else if it cannot answer. */
static enum storage_status cut_answer(struct collection_access *access, const struct object *object,
                                      struct member_index receiver, struct catch_up_request request,
                                      struct view *ret_update) {
    struct shard *shard = access->shard;
    struct orset *set = part_open(object, &access->env, &shard->scratch);
    if (set == NULL) {
        return STORAGE_ERROR;
    }
    struct update update = catch_up_answer(set, request, limits_for(shard, receiver));
    if (!part_is_complete(set, &access->env)) {
        return collections_recover(access);
    }
    *ret_update = part_of_update(object, &update, &shard->scratch).collection->bytes;
    return STORAGE_FOUND;
}

static bool is_valid(const struct shard *shard, const struct message_catch_up *message) {
    struct key_range range = {message->first, message->end};
    return ring_partition_of_key(shard->ring, message->key).value == message->partition.value &&
           replica_role(shard, message->partition) != ROLE_NONE && !range_is_empty(range) &&
           view_compare(range.first, ALL_KEYS.first) >= 0 && view_compare(range.end, ALL_KEYS.end) <= 0;
}

static void send_answer(struct shard *shard, const struct source *source, struct view key,
                        struct message_catch_up_answer answer) {
    struct catch_ups *jobs = shard->catch_ups;
    size_t bytes = answer.update.size;
    if (!ring_is_local(shard->ring, source->lane->peer->member)) {
        buffer_clear(&jobs->converted);
        compress_write(&jobs->compressor, &jobs->converted, answer.update);
        answer.update = buffer_view(&jobs->converted);
        bytes += BULK_BYTES; /* so that many small answers cannot delay new writes */
    }
    struct buffer *output = tree_source_output(shard, key, source, bytes);
    if (output != NULL) {
        message_encode_catch_up_answer(output, &answer);
    }
    buffer_clear(&jobs->converted);
    buffer_shrink(&jobs->converted, COMPRESS_BYTES_MOST);
}

static void on_request(struct shard *shard, const struct source *source, struct view body) {
    struct message_catch_up message;
    struct copy copy;
    if (!message_decode_catch_up(body, &message) || !is_valid(shard, &message)) {
        return;
    }
    struct message_catch_up_answer answer = {.request = message.request};
    enum storage_status status = replica_load_to_read(shard, message.partition, message.key, &copy);
    if (status == STORAGE_FOUND && !shard->is_rolled_back) {
        const struct catch_up_request request = {{message.first, message.end}, message.wants_cells};
        answer.epoch = label_of(shard, message.partition, copy.object.mark);
        status = cut_answer(collections_access(shard, message.partition, message.key), &copy.object,
                            source->lane->peer->member, request, &answer.update);
    }
    if (status == STORAGE_PENDING) {
        replica_park_message(shard, message.key, on_request, source, body);
        return;
    }
    send_answer(shard, source, message.key, answer);
}

/* ---- beginning and ending ---- */

static struct job *next_job_of_key(struct map_node *node, struct view key) {
    while (node != NULL && !view_equal(blob_view(&CONTAINER_OF(node, struct job, by_key)->key), key)) {
        node = map_next(node);
    }
    return node == NULL ? NULL : CONTAINER_OF(node, struct job, by_key);
}

static struct job *first_job_of_key(const struct shard *shard, struct view key) {
    const struct map *by_key = &shard->catch_ups->by_key;
    return by_key->size == 0 ? NULL : next_job_of_key(map_first(by_key, hash64(key, 0)), key);
}

static void wait_a_moment(struct shard *shard, struct job *job) {
    timers_schedule(&shard->timers, &job->alarm.timer, instant_after_ms(shard_now(shard), GRACE_MS));
}

static void start(struct shard *shard, struct job *job) {
    job->state = JOB_WAITING;
    job->slow_from = instant_after_ms(shard_now(shard), SLOW_MS);
    job->queue->running += job->urgency != CATCH_UP_FOR_CLIENT ? 1 : 0;
    wait_a_moment(shard, job);
}

static void stop_expecting(struct job *job) {
    list_remove_if_linked(&job->expected);
}

static void end(struct shard *shard, struct job *job) {
    struct catch_ups *jobs = shard->catch_ups;
    stop_expecting(job);
    if (replica_is_awaited(shard, blob_view(&job->key))) {
        collection_work_add(shard, job->partition, blob_view(&job->key), WORK_WAKE);
    }
    struct catch_up_queue *queue = job->queue;
    queue->running -= job->urgency != CATCH_UP_FOR_CLIENT ? 1 : 0;
    timers_cancel(&shard->timers, &job->alarm.timer);
    map_remove(&jobs->by_id, &job->by_id);
    map_remove(&jobs->by_key, &job->by_key);
    blob_give(&shard->blobs, &job->key);
    blob_give(&shard->blobs, &job->target);
    blob_give(&shard->blobs, &job->answer);
    catch_up_release(&job->progress);
    pool_give(&jobs->pool, job);
    if (queue->running < queue->running_max && !list_empty(&queue->queued)) {
        start(shard, CONTAINER_OF(list_take_first(&queue->queued), struct job, queued));
    }
}

static struct job *new_job(struct shard *shard, struct partition partition, struct view key, struct member_index from) {
    struct catch_ups *jobs = shard->catch_ups;
    struct job *job = pool_take(&jobs->pool);
    *job = (struct job){
        .alarm = {.ring = on_alarm},
        .partition = partition,
        .family = replica_family(shard, partition),
        .from = from,
        .queue = ring_is_local(shard->ring, from) ? &jobs->local : &jobs->remote,
        .key = blob_copy(&shard->blobs, key),
    };
    catch_up_init(&job->progress);
    map_insert(&jobs->by_id, &job->by_id, shard->next_request++);
    map_insert(&jobs->by_key, &job->by_key, hash64(key, 0));
    list_push_back(&job->queue->queued, &job->queued);
    return job;
}

static struct job *find_job_from(const struct shard *shard, struct view key, struct member_index from) {
    struct job *job = first_job_of_key(shard, key);
    while (job != NULL && !member_index_equal(job->from, from)) {
        job = next_job_of_key(map_next(&job->by_key), key);
    }
    return job;
}

void catch_ups_begin(struct shard *shard, struct partition partition, struct view key, struct member_index from,
                     const struct collection_merge *merge, enum catch_up_urgency urgency) {
    struct catch_ups *jobs = shard->catch_ups;
    struct job *job = find_job_from(shard, key, from);
    if (job == NULL && (jobs->by_id.size < CATCH_UPS_MAX || urgency == CATCH_UP_FOR_CLIENT)) {
        job = new_job(shard, partition, key, from);
        if (merge->progress == MERGE_BEHIND) {
            job->target = blob_copy(&shard->blobs, dot_set_bytes(merge->target.context, &shard->scratch));
        }
    }
    if (job == NULL) {
        return;
    }
    job->ends_handoff = job->ends_handoff || urgency == CATCH_UP_FOR_HANDOFF;
    job->has_client = job->has_client || urgency == CATCH_UP_FOR_CLIENT;
    if (job->state == JOB_QUEUED && (urgency == CATCH_UP_FOR_CLIENT || job->queue->running < job->queue->running_max)) {
        list_remove(&job->queued);
        job->urgency = urgency;
        start(shard, job);
    }
}

void catch_ups_begin_after_refusal(struct shard *shard, struct partition partition, struct view key,
                                   struct member_index from, bool replaces_deltas) {
    catch_ups_begin(shard, partition, key, from, &(struct collection_merge){.progress = MERGE_DIFFERS},
                    CATCH_UP_IN_BACKGROUND);
    struct job *job = find_job_from(shard, key, from);
    if (job != NULL) {
        blob_give(&shard->blobs, &job->target);
        job->replaces_deltas = job->replaces_deltas || replaces_deltas;
    }
}

bool catch_ups_replace_deltas(const struct shard *shard, struct view key) {
    struct job *job = first_job_of_key(shard, key);
    while (job != NULL && !job->replaces_deltas) {
        job = next_job_of_key(map_next(&job->by_key), key);
    }
    return job != NULL;
}

void catch_ups_abandon_partition(struct shard *shard, struct partition partition) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&shard->catch_ups->by_key, &cursor)) != NULL;) {
        struct job *job = CONTAINER_OF(node, struct job, by_key);
        job->is_abandoned = job->is_abandoned || job->partition.value == partition.value;
    }
}

void catch_ups_abandon(struct shard *shard, struct view key) {
    for (struct job *job = first_job_of_key(shard, key); job != NULL;
         job = next_job_of_key(map_next(&job->by_key), key)) {
        job->is_abandoned = true;
    }
}

bool catch_ups_are_slow(const struct shard *shard, struct view key) {
    struct job *job = first_job_of_key(shard, key);
    while (job != NULL && !job->is_slow) {
        job = next_job_of_key(map_next(&job->by_key), key);
    }
    return job != NULL;
}

void catch_ups_key_changed(struct shard *shard, struct partition partition, struct view key) {
    if (first_job_of_key(shard, key) != NULL && replica_is_awaited(shard, key)) {
        collection_work_add(shard, partition, key, WORK_WAKE);
    }
}

/* ---- the receiver ---- */

static void take_answer(struct shard *shard, struct job *job, uint64_t epoch, struct view update) {
    stop_expecting(job);
    job->state = JOB_MERGING;
    job->epoch = epoch;
    blob_give(&shard->blobs, &job->answer);
    job->answer = blob_copy(&shard->blobs, update);
    shard->catch_ups->bytes_received += update.size;
    timers_cancel(&shard->timers, &job->alarm.timer);
}

static void continue_soon(struct shard *shard, struct job *job) {
    timers_schedule(&shard->timers, &job->alarm.timer, instant_after_ns(shard_now(shard), 1));
}

/* The functions below return FOUND if the job goes on, PENDING if it waits for the disk, and anything else if it ends.
 */

static enum storage_status ask_own_hint(struct shard *shard, struct job *job) {
    struct storage *storage = &shard->options.storage;
    struct collection_access *access = collections_access(shard, job->partition, blob_view(&job->key));
    struct copy hint = {0};
    struct view bytes;
    enum storage_status status = storage->read(storage->self, STORAGE_HINTS, job->partition, access->key, &bytes);
    if (status != STORAGE_FOUND) {
        return status;
    }
    if (!replica_copy_open(STORAGE_HINTS, bytes, &hint) ||
        !object_decode(hint.record.object_bytes, &shard->scratch, &hint.object)) {
        return STORAGE_ERROR;
    }
    access->family = STORAGE_HINTS;
    status = cut_answer(access, &hint.object, shard->self, catch_up_next(&job->progress), &bytes);
    if (status == STORAGE_FOUND) {
        take_answer(shard, job, hint.object.mark, bytes);
        continue_soon(shard, job);
    }
    return status;
}

static enum storage_status ask(struct shard *shard, struct job *job) {
    job->state = JOB_ASKING;
    if (member_index_equal(job->from, shard->self)) {
        return ask_own_hint(shard, job);
    }
    struct buffer *output = lane_output(shard, job->from, job->partition, 0);
    if (output == NULL) {
        return STORAGE_ERROR;
    }
    struct catch_up_request request = catch_up_next(&job->progress);
    job->asked_at = shard_now(shard);
    job->epoch = shard->label->now;
    if (job->queue == &shard->catch_ups->remote) {
        list_push_back(&shard->catch_ups->expected, &job->expected);
    }
    map_remove(&shard->catch_ups->by_id, &job->by_id);
    map_insert(&shard->catch_ups->by_id, &job->by_id, shard->next_request++);
    message_encode_catch_up(output,
                            &(struct message_catch_up){job->by_id.hash, job->partition, request.wants_cells,
                                                       blob_view(&job->key), request.range.first, request.range.end});
    timers_schedule(&shard->timers, &job->alarm.timer, instant_after_ms(shard_now(shard), ANSWER_MS));
    return STORAGE_FOUND;
}

static enum storage_status begin_if_needed(struct shard *shard, struct job *job, const struct orset *set) {
    struct reader target = reader_of(blob_view(&job->target));
    if (job->target.size > 0 && dot_set_covers(set->header.state.context, dot_set_read(&target, &shard->scratch))) {
        return STORAGE_ABSENT;
    }
    shard->catch_ups->begun++;
    job->losses = shard->replica->losses[job->partition.value];
    job->is_abandoned = false;
    return ask(shard, job);
}

/* A replica whose disk is exhausted may have missed the very deletions that would free it. */
static bool take_space(struct shard *shard, const struct job *job, const struct orset *merged) {
    return merged->growth_bytes <= 0 ? repair_space_take_to_free(shard, job->answer.size)
                                     : repair_space_take(shard, job->answer.size, job->ends_handoff);
}

static enum storage_status merge_answer(struct collection_access *access, struct job *job, struct copy *copy,
                                        struct orset *set) {
    struct shard *shard = access->shard;
    bool is_hint = job->family == STORAGE_HINTS;
    struct update update;
    if (job->is_abandoned || job->losses != shard->replica->losses[job->partition.value] ||
        label_refuses(shard, job->epoch, is_hint) ||
        !update_decode(blob_view(&job->answer), &shard->scratch, &update)) {
        return STORAGE_ERROR;
    }
    enum catch_up_result result = catch_up_take(&job->progress, set, &update);
    if (result == CATCH_UP_INVALID || (!is_hint && result != CATCH_UP_RETRY && !take_space(shard, job, set))) {
        return STORAGE_ERROR;
    }
    clock_observe(&shard->clock, shard_wall(shard), update.state.registers.greatest);
    copy->object.mark = is_hint && job->epoch < copy->object.mark ? job->epoch : copy->object.mark;
    enum storage_status status = collections_store_view(access, copy, set);
    if (status != STORAGE_FOUND || result == CATCH_UP_DONE) {
        shard->catch_ups->completed += status == STORAGE_FOUND ? 1 : 0;
        return status == STORAGE_FOUND ? STORAGE_ABSENT : status;
    }
    if (result == CATCH_UP_REPEAT) {
        continue_soon(shard, job);
        return STORAGE_FOUND;
    }
    return ask(shard, job);
}

static enum storage_status work_on_copy(struct shard *shard, struct job *job) {
    struct collection_access *access = collections_access(shard, job->partition, blob_view(&job->key));
    struct copy copy;
    enum storage_status status =
        access->family == job->family ? replica_load(shard, job->partition, access->key, &copy) : STORAGE_ERROR;
    if (status != STORAGE_FOUND) {
        return status;
    }
    struct orset *set = part_open(&copy.object, &access->env, &shard->scratch);
    if (set == NULL) {
        return STORAGE_ERROR;
    }
    return job->state == JOB_WAITING ? begin_if_needed(shard, job, set) : merge_answer(access, job, &copy, set);
}

static bool is_key_being_fetched(const struct shard *shard, const struct job *waiting) {
    struct view key = blob_view(&waiting->key);
    for (struct job *job = first_job_of_key(shard, key); job != NULL;
         job = next_job_of_key(map_next(&job->by_key), key)) {
        if ((job->state == JOB_ASKING || job->state == JOB_MERGING) &&
            (!waiting->has_client || ring_is_local(shard->ring, job->from)) &&
            peer_is_reachable(shard, job->from, job->partition)) {
            return true;
        }
    }
    return false;
}

/* A delta that was refused meanwhile may concern a range that the job had passed already. The new job queues behind
 * those of other keys. */
static void end_and_repeat(struct shard *shard, struct job *job) {
    const struct partition partition = job->partition;
    const struct member_index from = job->from;
    const struct view key = arena_copy(&shard->scratch, blob_view(&job->key));
    end(shard, job);
    catch_ups_begin_after_refusal(shard, partition, key, from, false);
}

static void advance(struct shard *shard, struct job *job) {
    if (job->state == JOB_WAITING && is_key_being_fetched(shard, job)) {
        wait_a_moment(shard, job);
        return;
    }
    if (!job->is_slow && job->state != JOB_WAITING && shard_now(shard).ns >= job->slow_from.ns) {
        job->is_slow = true;
        catch_ups_key_changed(shard, job->partition, blob_view(&job->key));
    }
    enum storage_status status = job->state == JOB_ASKING ? ask(shard, job) : work_on_copy(shard, job);
    if (status == STORAGE_PENDING) {
        replica_park(shard, blob_view(&job->key), on_loaded, job->by_id.hash);
    } else if (status == STORAGE_ABSENT && job->replaces_deltas) {
        end_and_repeat(shard, job);
    } else if (status != STORAGE_FOUND) {
        end(shard, job);
    }
}

static struct job *find(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->catch_ups->by_id, id), struct job, by_id);
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    const uint64_t id = parked->id;
    advance(shard, find(shard, id));
}

static bool awaits_another_region(const struct shard *shard, const struct job *job) {
    return job->state == JOB_ASKING && job->queue == &shard->catch_ups->remote;
}

/* On a narrow link an answer takes long, and can queue behind others. */
static bool may_be_on_its_way(struct shard *shard, const struct job *job) {
    return list_node_linked(&job->expected) && progress_peer_moves(shard, peer_of(shard, job->from), ANSWER_MS) &&
           shard_now(shard).ns < instant_after_ms(job->asked_at, REMOTE_ANSWER_MS_MAX).ns;
}

/* A shard answers in order, apart from its disk reads. */
static bool has_overtaken(const struct shard *shard, const struct job *answered, const struct job *job) {
    return peer_shard_of(shard, job->from, job->partition) == peer_shard_of(shard, job->from, answered->partition) &&
           instant_after_ms(job->asked_at, ANSWER_MS).ns < answered->asked_at.ns;
}

/* The member's answers that `answered` has overtaken, or with NULL all of them. Their jobs end at the next alarm. */
static void note_lost_answers(struct shard *shard, struct member_index member, const struct job *answered) {
    struct list *expected = &shard->catch_ups->expected;
    LIST_FOR_EACH_SAFE (struct job, job, expected, expected) {
        if (member_index_equal(job->from, member) && (answered == NULL || has_overtaken(shard, answered, job))) {
            stop_expecting(job);
        }
    }
}

void catch_ups_peer_lost(struct shard *shard, struct member_index member) {
    note_lost_answers(shard, member, NULL);
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct job *job = CONTAINER_OF(alarm, struct job, alarm);
    if (may_be_on_its_way(shard, job)) {
        timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), ANSWER_MS));
    } else if (job->state == JOB_ASKING) {
        end(shard, job);
    } else {
        advance(shard, job);
    }
}

uint64_t catch_ups_oldest_remote_epoch(const struct shard *shard) {
    struct catch_ups *jobs = shard->catch_ups;
    struct map_cursor cursor = {0};
    uint64_t oldest = UINT64_MAX;
    for (struct map_node *node; jobs->remote.running > 0 && (node = map_each(&jobs->by_id, &cursor)) != NULL;) {
        const struct job *job = CONTAINER_OF(node, struct job, by_id);
        oldest = awaits_another_region(shard, job) && job->epoch < oldest ? job->epoch : oldest;
    }
    return oldest;
}

static void on_answer(struct shard *shard, struct peer *peer, struct view body) {
    struct message_catch_up_answer answer;
    struct job *job = message_decode_catch_up_answer(body, &answer) ? find(shard, answer.request) : NULL;
    if (job == NULL || job->state != JOB_ASKING || !member_index_equal(job->from, peer->member)) {
        return;
    }
    struct reader compressed = reader_of(answer.update);
    if (awaits_another_region(shard, job) &&
        !compress_read(&shard->catch_ups->compressor, &compressed, &shard->catch_ups->converted, &answer.update)) {
        end(shard, job);
        return;
    }
    progress_peer_moved(shard, peer);
    note_lost_answers(shard, peer->member, job);
    label_hear_from_afar(shard, answer.epoch);
    take_answer(shard, job, answer.epoch, answer.update);
    advance(shard, job);
}

void catch_ups_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    if (source->lane != NULL && kind == MESSAGE_CATCH_UP) {
        on_request(shard, source, body);
    } else if (source->lane != NULL) {
        on_answer(shard, source->lane->peer, body);
    }
}

void catch_ups_figures(const struct shard *shard, const struct figure_list *list) {
    const struct catch_ups *jobs = shard->catch_ups;
    figure_level(list, VIEW("gramme_collection_catch_ups"), jobs->by_id.size);
    figure_count(list, VIEW("gramme_collection_catch_ups_completed"), jobs->completed);
    figure_count(list, VIEW("gramme_collection_catch_up_bytes"), jobs->bytes_received);
    figure_level(list, VIEW("gramme_collection_delta_queue_bytes"), shard->parking->delta_bytes);
    figure_count(list, VIEW("gramme_collection_deltas_refused"), jobs->refused_deltas);
    figure_count(list, VIEW("gramme_collection_nodes_read"), shard->tree_nodes->reads);
    figure_count(list, VIEW("gramme_collection_nodes_awaited"), shard->tree_nodes->waits);
    figure_count(list, VIEW("gramme_collection_nodes_written"), shard->tree_nodes->writes);
}
