#include "tables/indexes/delivery.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "tables/indexes/delivery_pass.h"

/* A pass holds a page of the outbox, and a copy of it for each index. */
enum { RUNNING_MAX = 32 };
enum { KNOWN_MS = 2 * SWEEP_MS };

enum delivery_state { DELIVERY_IDLE, DELIVERY_QUEUED, DELIVERY_RUNNING };

struct known_bucket {
    struct map_node node;
    struct list_node queued;
    struct tables *tables;
    enum delivery_state state;
    bool needs_pass; /* something has happened since the last pass began */
    enum pass_end end;
    struct task task;
    struct list callers;
    struct instant known_until;
    struct buffer key;
    struct buffer table; /* its stored name. A backup can take the bucket over */
    uint32_t bucket;
};

struct waiting_caller {
    struct list_node link;
    struct core_caller caller;
    uint64_t end;
    struct instant until;
    struct outbox_mark answer;
};

/* ---- for the caller ---- */

bool delivery_await(struct task *task, const struct table *table, uint32_t bucket, uint64_t end,
                    struct outbox_mark *mark) {
    struct buffer value = {0};
    write_varint(&value, bucket);
    write_varint(&value, end);
    write_bytes(&value, table->name);
    struct submission call = {.operation = {.kind = OPERATION_CALL,
                                            .flags = OPERATION_AT_FIRST,
                                            .key = bucket_key(table, table_primary(table), bucket, task->arena),
                                            .value = arena_adopt(task->arena, &value)}};
    bool is_stalled;
    do {
        task_renew(task);
        task_submit(task, &call, 1);
        struct reader reader = reader_of(call.result.object);
        is_stalled = read_u8(&reader) != 0;
        struct outbox_mark heard = {.sequence = read_varint(&reader)};
        heard.offset = read_varint(&reader);
        if (call.result.outcome != OUTCOME_DONE || !reader_finished(&reader)) {
            return false;
        }
        *mark = heard;
    } while (!is_stalled && mark->sequence < end);
    return mark->sequence >= end;
}

/* ---- answers ---- */

static struct outbox_mark mark_of(const struct known_bucket *known) {
    return delivered_marks_get(&known->tables->notes.marks, buffer_view(&known->key));
}

static void answer(struct tables *tables, const struct core_caller *caller, struct outbox_mark mark, bool is_stalled) {
    struct buffer reply = {0};
    write_u8(&reply, is_stalled ? 1 : 0);
    write_varint(&reply, mark.sequence);
    write_varint(&reply, mark.offset);
    if (!tables->scheduler.is_stopping) {
        core_answer_call(tables->scheduler.core, caller, buffer_view(&reply));
    }
    buffer_release(&reply);
}

/* Moves the callers to the list whose entries are delivered, or whose time is over at `now`. */
static void take_callers(struct known_bucket *known, struct instant now, struct list *taken) {
    const struct outbox_mark mark = list_empty(&known->callers) ? (struct outbox_mark){0} : mark_of(known);
    LIST_FOR_EACH_SAFE (struct waiting_caller, waiting, link, &known->callers) {
        if (waiting->end <= mark.sequence || waiting->until.ns <= now.ns) {
            waiting->answer = mark;
            list_remove(&waiting->link);
            list_push_back(taken, &waiting->link);
        }
    }
}

/* A caller in this shard can call again at once, so the list must not be that of a bucket. */
static void answer_callers(struct tables *tables, struct list *callers, bool is_stalled) {
    LIST_DRAIN (struct waiting_caller, waiting, link, callers) {
        answer(tables, &waiting->caller, waiting->answer, is_stalled);
        heap_give(waiting);
    }
}

/* ---- passes ---- */

static void want_pass(struct known_bucket *known) {
    known->needs_pass = true;
    if (known->state == DELIVERY_IDLE) {
        known->state = DELIVERY_QUEUED;
        list_push_back(&known->tables->deliveries.queued, &known->queued);
    }
}

static void run_pass(struct task *task) {
    struct known_bucket *known = CONTAINER_OF(task, struct known_bucket, task);
    struct delivery_pass pass = {.key = buffer_view(&known->key),
                                 .table = arena_copy(task->arena, buffer_view(&known->table)),
                                 .bucket = known->bucket};
    LIST_FOR_EACH (const struct waiting_caller, waiting, link, &known->callers) {
        pass.wanted_end = max_u64(pass.wanted_end, waiting->end);
    }
    known->needs_pass = false;
    known->end = delivery_pass_run(known->tables, task, &pass);
}

/* After a stall, the next write or sweep tries again. */
static void finish_pass(struct task *task) {
    struct known_bucket *known = CONTAINER_OF(task, struct known_bucket, task);
    struct tables *tables = known->tables;
    const bool is_stalled = known->end == PASS_STALLS;
    struct list served;
    ENSURE(known->state == DELIVERY_RUNNING && tables->deliveries.running > 0);
    list_init(&served);
    take_callers(known, (struct instant){is_stalled ? UINT64_MAX : 0}, &served);
    known->state = DELIVERY_IDLE;
    tables->deliveries.running--;
    if (known->needs_pass || known->end == PASS_LEAVES_ENTRIES || !list_empty(&known->callers)) {
        want_pass(known);
    }
    answer_callers(tables, &served, is_stalled);
    delivery_start_queued(tables);
}

void delivery_start_queued(struct tables *tables) {
    struct delivery_queue *deliveries = &tables->deliveries;
    struct list_node *node;
    if (deliveries->is_starting || tables->scheduler.is_stopping) {
        return;
    }
    deliveries->is_starting = true;
    while (deliveries->running < RUNNING_MAX && (node = list_take_first(&deliveries->queued)) != NULL) {
        struct known_bucket *known = CONTAINER_OF(node, struct known_bucket, queued);
        ENSURE(known->state == DELIVERY_QUEUED);
        deliveries->running++;
        known->state = DELIVERY_RUNNING;
        known->end = PASS_STALLS; /* a task can finish without having run */
        known->task = (struct task){.run = run_pass, .finish = finish_pass};
        task_start(&tables->scheduler, &known->task);
    }
    deliveries->is_starting = false;
}

/* ---- known buckets ---- */

static struct known_bucket *find_known(const struct delivery_queue *deliveries, struct view key) {
    MAP_FOR_EACH_MATCH (struct known_bucket, known, node, &deliveries->known, hash64(key, 0)) {
        if (view_equal(buffer_view(&known->key), key)) {
            return known;
        }
    }
    return NULL;
}

static struct known_bucket *known_new(struct tables *tables, struct view key) {
    struct known_bucket *known = heap_take_zeroed(sizeof(*known));
    known->tables = tables;
    list_init(&known->callers);
    buffer_set(&known->key, key);
    map_insert(&tables->deliveries.known, &known->node, hash64(key, 0));
    return known;
}

static void known_free(struct delivery_queue *deliveries, struct known_bucket *known) {
    ENSURE(known->state != DELIVERY_RUNNING);
    LIST_DRAIN (struct waiting_caller, waiting, link, &known->callers) {
        heap_give(waiting);
    }
    map_remove(&deliveries->known, &known->node);
    buffer_release(&known->key);
    buffer_release(&known->table);
    heap_give(known);
}

void delivery_take_call(struct tables *tables, const struct core_caller *caller, struct view key, struct view call) {
    const struct instant now = core_moment(tables->scheduler.core).now;
    struct reader reader = reader_of(call);
    const uint64_t bucket = read_varint(&reader);
    const uint64_t end = read_varint(&reader);
    const struct view table = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || bucket >= BUCKETS_MAX || table.size == 0 || table.size > STORED_NAME_BYTES_MAX) {
        answer(tables, caller, (struct outbox_mark){0}, true);
        return;
    }
    struct known_bucket *known = find_known(&tables->deliveries, key);
    known = known != NULL ? known : known_new(tables, key);
    known->known_until = instant_after_ms(now, KNOWN_MS);
    known->bucket = (uint32_t)bucket;
    buffer_set(&known->table, table);
    const struct outbox_mark mark = mark_of(known);
    if (end == 0 || (mark.sequence < end && known->state == DELIVERY_IDLE)) {
        want_pass(known);
    }
    if (mark.sequence >= end) {
        answer(tables, caller, mark, false);
    } else {
        struct waiting_caller *waiting = heap_take(sizeof(*waiting));
        *waiting =
            (struct waiting_caller){.caller = *caller, .end = end, .until = instant_after_ms(now, DELIVERY_WAIT_MS)};
        list_push_back(&known->callers, &waiting->link);
    }
    delivery_start_queued(tables);
}

void delivery_note_change(struct tables *tables, struct view key) {
    struct known_bucket *known = tables->deliveries.known.size > 0 ? find_known(&tables->deliveries, key) : NULL;
    const struct shard *core = tables->scheduler.core;
    if (known != NULL && core_should_lead(core, ring_partition_of_key(core_cluster(core).ring, key))) {
        want_pass(known);
        core_await_turn_end(tables->scheduler.core);
    }
}

void delivery_tick(struct tables *tables) {
    const struct instant now = core_moment(tables->scheduler.core).now;
    struct map_cursor cursor = {0};
    struct list late;
    list_init(&late);
    for (struct map_node *node; (node = map_each(&tables->deliveries.known, &cursor)) != NULL;) {
        struct known_bucket *known = CONTAINER_OF(node, struct known_bucket, node);
        ENSURE(known->state != DELIVERY_IDLE || list_empty(&known->callers));
        take_callers(known, now, &late);
        if (known->state == DELIVERY_IDLE && known->known_until.ns <= now.ns) {
            known_free(&tables->deliveries, known);
        }
    }
    answer_callers(tables, &late, false);
}

void delivery_queue_init(struct delivery_queue *deliveries) {
    *deliveries = (struct delivery_queue){0};
    map_init(&deliveries->known, 0);
    list_init(&deliveries->queued);
}

void delivery_queue_release(struct delivery_queue *deliveries) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&deliveries->known, &cursor)) != NULL;) {
        known_free(deliveries, CONTAINER_OF(node, struct known_bucket, node));
    }
    map_release(&deliveries->known);
}
