#include "global/senders.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "global/deletions.h"
#include "global/departures.h"
#include "ring/regions.h"
#include "tables/recovery/rebuild.h"

enum { STORE_MS = 1000, RETRY_MS = 500, REPORT_MS = 1000 };
/* The peer may be in a later epoch. For so few changes, asking first is not worth the round trip. */
enum { UNASKED_BYTES_MAX = 16 * 1024 };
/* A step that fails is repeated as a whole. After a failure the steps are therefore short, and then double, so that the
 * cursor advances even on a link that never carries a long one. */
enum { FIRST_RETRY_BYTES = 8 * 1024 };
/* What a step counts against the room: its task, and until it has read its versions a guess of their size. */
enum { STEP_BYTES = 16 * 1024, FRESH_READ_BYTES = 48 * 1024, BACKLOG_READ_BYTES = 512 * 1024 };

struct known_peer {
    uint64_t id;
    char region[REGION_NAME_SIZE];
    enum replica_phase phase;
    uint64_t lag_ms;
    uint64_t conflicts;
};

struct known_table {
    struct map_node node; /* its hash is the id of the replica */
    uint64_t listed_in;   /* the tables' `full_sweeps` */
    struct instant next_job;
    struct buffer name;
    struct known_peer peers[TABLE_REPLICAS_MAX];
    uint32_t peer_count;
};

struct sender {
    struct map_node node;
    struct list_node listed;
    struct list_node queued;    /* while it waits for room */
    struct sender_queue *queue; /* while it waits for room, and while it runs */
    size_t held_bytes;
    struct task task;
    struct senders *senders;
    uint64_t table_id;
    uint64_t peer_id;
    struct buffer key;
    struct buffer cursor;
    uint64_t peer_epoch;
    uint64_t read_bytes_max;     /* 0: the usual limits */
    uint64_t deletions_sequence; /* of global/deletions.h */
    uint64_t behind_since_ms;    /* 0: the peer has all that the last step has seen */
    struct instant next_store;
    struct instant next_attempt;
    bool has_heard_peer;
    bool has_work;
    bool goes_on;     /* its next step should follow at once */
    bool has_backlog; /* its next read will probably be large */
    bool has_unstored_cursor;
    bool has_failed; /* its definitions may be outdated */
};

/* ---- the tables ---- */

static struct known_table *find_table(const struct senders *senders, uint64_t id) {
    return ITEM_OF(map_first(&senders->known_tables, id), struct known_table, node);
}

static struct known_peer *find_peer(struct known_table *known, uint64_t id) {
    for (uint32_t i = 0; known != NULL && i < known->peer_count; i++) {
        if (known->peers[i].id == id) {
            return &known->peers[i];
        }
    }
    return NULL;
}

static struct known_peer *peer_of(const struct sender *sender) {
    return find_peer(find_table(sender->senders, sender->table_id), sender->peer_id);
}

static struct view shown_region(const struct shard *core, struct view region) {
    return region.size > 0 ? region : catalogue_home(core);
}

static bool find_region(const struct shard *core, const struct known_peer *peer, struct region *ret_region) {
    return ring_find_region(core_cluster(core).ring, shown_region(core, view_of_string(peer->region)), ret_region);
}

struct instant *senders_note_table(struct senders *senders, const struct table *table) {
    struct known_table *known = find_table(senders, table_primary(table)->id);
    if (known == NULL) {
        known = heap_take_zeroed(sizeof(*known));
        buffer_set(&known->name, table->name);
        map_insert(&senders->known_tables, &known->node, table_primary(table)->id);
    }
    struct known_table old = *known;
    known->listed_in = senders->tables->full_sweeps;
    known->peer_count = 0;
    for (uint32_t i = 0; i < table->replicas.count; i++) {
        const struct table_replica *member = &table->replicas.members[i];
        if (member != table_own_replica(table)) {
            const struct known_peer *before = find_peer(&old, member->id);
            struct known_peer *peer = &known->peers[known->peer_count++];
            *peer = before != NULL ? *before : (struct known_peer){.id = member->id};
            peer->phase = table_removes_replica(table, member) ? REPLICA_LEAVING : member->phase;
            view_store(peer->region, view_truncated(member->region, REGION_NAME_SIZE - 1));
        }
    }
    return &known->next_job;
}

static void forget_tables(struct senders *senders, uint64_t listed_before) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&senders->known_tables, &cursor)) != NULL;) {
        struct known_table *known = CONTAINER_OF(node, struct known_table, node);
        if (known->listed_in < listed_before) {
            map_remove(&senders->known_tables, node);
            buffer_release(&known->name);
            heap_give(known);
        }
    }
}

/* ---- one sender ---- */

static void start_waiting(struct sender_queue *queue);

static void hold(struct sender *sender, size_t bytes) {
    sender->queue->held_bytes += bytes - sender->held_bytes; /* a decrease wraps around */
    sender->held_bytes = bytes;
}

static struct table *load(struct sender *sender, struct view name, uint64_t id) {
    struct catalogue *catalogue = &sender->senders->tables->catalogue;
    struct table *table = sender->has_failed ? NULL : catalogue_cached(catalogue, &sender->task, name);
    if (table == NULL) {
        (void)catalogue_read(catalogue, &sender->task, name, &table);
    }
    /* Until a rebuild is finished, the directory may lack a split. */
    const bool is_usable = table != NULL && table_primary(table)->id == id && table_is_global(table) &&
                           !table->is_deleting && !table_follows_loss(table);
    return is_usable ? table : NULL;
}

/* Returns the number of buckets if the key is none of them, as for a child before its hand-over. */
static uint32_t bucket_of_key(const struct table *table, struct view key) {
    struct arena keys = {0};
    uint32_t bucket = 0;
    while (bucket < table_buckets(table) && !view_equal(bucket_key(table, table_primary(table), bucket, &keys), key)) {
        bucket++;
    }
    arena_release(&keys);
    return bucket;
}

static bool send_to_peer(struct sender *sender, const struct table *table, uint32_t bucket,
                         const struct exchange_reply *read) {
    struct task *task = &sender->task;
    const struct known_peer *known = peer_of(sender);
    struct shipment shipment = {.source_id = sender->table_id,
                                .region = sender->queue->region,
                                .read = read,
                                .asks_first = sender->has_failed ||
                                              (!sender->has_heard_peer && read->changes.size > UNASKED_BYTES_MAX)};
    if (read->changes.size > 0 || read->page.versions.size > 0) {
        if (known == NULL || !region_is_reachable(task->scheduler->core, view_of_string(known->region))) {
            return false;
        }
        shipment.peer = load(sender, stored_name(client_name(table->name), view_of_string(known->region), task->arena),
                             sender->peer_id);
        const bool is_sent = shipment.peer != NULL && shipment_send(task, &shipment);
        sender->peer_epoch = shipment.peer_epoch;
        sender->has_heard_peer = true;
        if (!is_sent && shipment.peer != NULL && task->lacks_space) {
            deletions_send_ahead(task, table, bucket, &shipment, &sender->deletions_sequence);
        }
        if (!is_sent) {
            return false;
        }
    }
    struct known_peer *peer = peer_of(sender);
    if (peer != NULL) {
        peer->conflicts += read->conflicts + shipment.conflicts;
    }
    return true;
}

/* Returns whether the next step should follow at once. A failure sets `has_failed`. */
static bool run_step(struct sender *sender, const struct table *table, uint32_t bucket) {
    struct task *task = &sender->task;
    const struct instant now = task_moment(task).now;
    const struct exchange_request request = {.command = EXCHANGE_READ,
                                             .resync = table->replicas.resync,
                                             .epoch = sender->peer_epoch,
                                             .peer_id = sender->peer_id,
                                             .cursor = cursor_decode(buffer_view(&sender->cursor)),
                                             .stores_cursor = now.ns >= sender->next_store.ns,
                                             .bytes_max = sender->read_bytes_max};
    struct submission step = {.operation = exchange_operation(table, bucket, &request, task->arena)};
    sender->next_store = request.stores_cursor ? instant_after_ms(now, STORE_MS) : sender->next_store;
    sender->has_work = false;
    task_submit(task, &step, 1);
    const struct exchange_reply read = exchange_take_result(&step.result);
    hold(sender, STEP_BYTES + read.changes.size + read.page.versions.size);
    start_waiting(sender->queue);
    sender->has_backlog = read.has_more || read.changes.size > FRESH_READ_BYTES;
    if (read.has_outbox) { /* no client waits for the index rows of received versions */
        tables_start_delivery(sender->senders->tables, table, bucket);
    }
    sender->behind_since_ms = sender->behind_since_ms != 0 ? sender->behind_since_ms : read.oldest_ms;
    if (read.status != BUCKET_DONE || !send_to_peer(sender, table, bucket, &read)) {
        /* A peer in a later epoch has refused the versions, and takes them once they have been read again. */
        const bool has_old_epoch = read.status == BUCKET_DONE && sender->peer_epoch > read.epoch;
        sender->has_failed = !has_old_epoch;
        sender->read_bytes_max = has_old_epoch ? sender->read_bytes_max : FIRST_RETRY_BYTES;
        sender->has_backlog = read.status == BUCKET_DONE; /* writes pile up while the peer takes none */
        return has_old_epoch;
    }
    buffer_set(&sender->cursor, cursor_encode(&read.cursor, task->arena));
    sender->has_failed = false;
    sender->read_bytes_max = sender->read_bytes_max < BACKLOG_READ_BYTES ? 2 * sender->read_bytes_max : 0;
    sender->has_unstored_cursor = !read.is_stored;
    sender->behind_since_ms = read.has_all_changes ? 0 : sender->behind_since_ms;
    return read.has_more;
}

static void run_sender(struct task *task) {
    struct sender *sender = CONTAINER_OF(task, struct sender, task);
    const struct known_table *known = find_table(sender->senders, sender->table_id);
    const struct table *table =
        known != NULL ? load(sender, arena_copy(task->arena, buffer_view(&known->name)), sender->table_id) : NULL;
    const uint32_t bucket = table != NULL ? bucket_of_key(table, buffer_view(&sender->key)) : 0;
    if (table != NULL && bucket < table_buckets(table)) {
        sender->goes_on = run_step(sender, table, bucket);
    } else {
        /* The latest definition decides whether the key is a bucket. A child's hand-over starts its senders again. */
        sender->has_work = sender->has_unstored_cursor = false;
        sender->has_failed = table == NULL || !sender->has_failed;
    }
    sender->has_work |= sender->goes_on;
    sender->next_attempt = instant_after_ms(task_moment(task).now, sender->has_failed ? RETRY_MS : 0);
}

/* ---- taking turns ---- */

static bool is_needed(const struct senders *senders, const struct sender *sender) {
    const struct known_peer *peer = peer_of(sender);
    return (sender->has_work || sender->has_failed || sender->has_unstored_cursor) && peer != NULL &&
           peer->phase != REPLICA_PLANNED && sweep_covers(senders->tables->scheduler.core, buffer_view(&sender->key));
}

static void enqueue(struct sender_queue *queue, struct sender *sender) {
    sender->queue = queue;
    list_push_back(sender->has_backlog ? &queue->backlog : &queue->fresh, &sender->queued);
}

static void finish_sender(struct task *task) {
    struct sender *sender = CONTAINER_OF(task, struct sender, task);
    struct sender_queue *queue = sender->queue;
    hold(sender, 0);
    sender->queue = NULL;
    if (sender->goes_on) {
        enqueue(queue, sender);
    }
    start_waiting(queue);
}

/* A step can end within task_start(), and would then call this function again. */
static void start_waiting(struct sender_queue *queue) {
    if (queue->is_starting) {
        return;
    }
    queue->is_starting = true;
    for (struct list_node *node; (node = list_first(list_empty(&queue->fresh) ? &queue->backlog : &queue->fresh));) {
        struct sender *sender = CONTAINER_OF(node, struct sender, queued);
        struct scheduler *scheduler = &sender->senders->tables->scheduler;
        if (scheduler->is_stopping ||
            queue->held_bytes >= core_shipping_room(scheduler->core, queue->region).total_bytes) {
            break;
        }
        list_remove(node);
        if (!is_needed(sender->senders, sender)) {
            sender->queue = NULL;
            continue;
        }
        hold(sender, STEP_BYTES + (sender->has_backlog ? BACKLOG_READ_BYTES : FRESH_READ_BYTES));
        sender->goes_on = false;
        sender->task = (struct task){.run = run_sender, .finish = finish_sender};
        task_start(scheduler, &sender->task);
    }
    queue->is_starting = false;
}

/* ---- all senders ---- */

static void want_sender(struct senders *senders, struct view key, uint64_t table_id, uint64_t peer_id) {
    const uint64_t hash = hash64(key, peer_id);
    MAP_FOR_EACH_MATCH (struct sender, sender, node, &senders->by_hash, hash) {
        if (sender->peer_id == peer_id && view_equal(buffer_view(&sender->key), key)) {
            sender->has_work = true;
            return;
        }
    }
    struct sender *sender = heap_take(sizeof(*sender));
    *sender = (struct sender){.senders = senders, .table_id = table_id, .peer_id = peer_id, .has_work = true};
    buffer_set(&sender->key, key);
    map_insert(&senders->by_hash, &sender->node, hash);
    list_push_back(&senders->all, &sender->listed);
}

static void free_sender(struct senders *senders, struct sender *sender) {
    ENSURE(sender->held_bytes == 0);
    list_remove(&sender->listed);
    map_remove(&senders->by_hash, &sender->node);
    buffer_release(&sender->key);
    buffer_release(&sender->cursor);
    heap_give(sender);
}

void senders_note_change(struct senders *senders, struct view key) {
    uint64_t id;
    const struct known_table *known =
        senders->known_tables.size > 0 && bucket_key_id(key, &id) ? find_table(senders, id) : NULL;
    for (uint32_t i = 0; known != NULL && i < known->peer_count; i++) {
        want_sender(senders, key, id, known->peers[i].id);
    }
}

void senders_start_all(struct senders *senders, const struct table *table, struct arena *arena) {
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        const struct view key = bucket_key(table, table_primary(table), bucket, arena);
        if (sweep_covers(senders->tables->scheduler.core, key)) {
            senders_note_change(senders, key);
        }
    }
}

/* A sender that knows its lag has no reason to read while its peer is unreachable. */
static bool is_due(const struct senders *senders, const struct sender *sender) {
    const struct shard *core = senders->tables->scheduler.core;
    const struct instant now = core_moment(core).now;
    return (sender->has_work || sender->has_failed || now.ns >= sender->next_store.ns) &&
           now.ns >= sender->next_attempt.ns &&
           (!sender->has_failed || sender->behind_since_ms == 0 ||
            region_is_reachable(core, view_of_string(peer_of(sender)->region)));
}

static void start_senders(struct senders *senders) {
    LIST_FOR_EACH_SAFE (struct sender, sender, listed, &senders->all) {
        struct region region;
        if (sender->queue != NULL) {
            continue;
        }
        if (!is_needed(senders, sender) || !find_region(senders->tables->scheduler.core, peer_of(sender), &region)) {
            free_sender(senders, sender);
        } else if (is_due(senders, sender)) {
            enqueue(&senders->queues[region.value], sender);
        }
    }
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        start_waiting(&senders->queues[i]);
    }
}

/* ---- reports ---- */

static void measure_lags(struct senders *senders) {
    struct shard *core = senders->tables->scheduler.core;
    const struct ring *ring = core_cluster(core).ring;
    const uint64_t now_ms = core_plausible_wall(core).ms;
    uint64_t lags_ms[LIMIT_REGIONS] = {0};
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&senders->known_tables, &cursor)) != NULL;) {
        for (uint32_t i = 0; i < TABLE_REPLICAS_MAX; i++) {
            CONTAINER_OF(node, struct known_table, node)->peers[i].lag_ms = 0;
        }
    }
    LIST_FOR_EACH (const struct sender, sender, listed, &senders->all) {
        struct known_peer *peer = sender->behind_since_ms != 0 ? peer_of(sender) : NULL;
        struct region region;
        if (peer != NULL && find_region(core, peer, &region)) {
            peer->lag_ms = max_u64(peer->lag_ms, now_ms - min_u64(now_ms, sender->behind_since_ms));
            lags_ms[region.value] = max_u64(lags_ms[region.value], peer->lag_ms);
        }
    }
    for (struct region region = {0}; ring_has_regions(ring) && region.value < ring_region_count(ring); region.value++) {
        if (region.value != ring_home(ring).value) {
            core_set_table_lag(core, view_of_string(ring_region_name(ring, region)), lags_ms[region.value]);
        }
    }
}

void senders_write_reports(const struct senders *senders, struct buffer *reports) {
    const struct shard *core = senders->tables->scheduler.core;
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&senders->known_tables, &cursor)) != NULL;) {
        const struct known_table *known = CONTAINER_OF(node, struct known_table, node);
        const struct view name = buffer_view(&known->name);
        for (const struct known_peer *peer = known->peers; peer < known->peers + known->peer_count; peer++) {
            write_sized(reports, client_name(name));
            write_sized(reports, shown_region(core, region_of_name(name)));
            write_sized(reports, shown_region(core, view_of_string(peer->region)));
            write_u8(reports, (uint8_t)peer->phase);
            write_varint(reports, peer->lag_ms);
            write_varint(reports, peer->conflicts);
        }
    }
}

bool replica_report_read(struct reader *reports, struct replica_report *ret_report) {
    ret_report->table = read_sized(reports);
    ret_report->from = read_sized(reports);
    ret_report->to = read_sized(reports);
    ret_report->phase = (enum replica_phase)(read_u8(reports) % (REPLICA_LEAVING + 1));
    ret_report->lag_ms = read_varint(reports);
    ret_report->conflicts = read_varint(reports);
    return !reports->failed;
}

/* ---- the shard ---- */

void senders_init(struct senders *senders, struct tables *tables) {
    *senders = (struct senders){.tables = tables};
    map_init(&senders->known_tables, 0);
    map_init(&senders->by_hash, 0);
    list_init(&senders->all);
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        senders->queues[i].region.value = (uint8_t)i;
        list_init(&senders->queues[i].fresh);
        list_init(&senders->queues[i].backlog);
    }
}

void senders_release(struct senders *senders) {
    LIST_FOR_EACH_SAFE (struct sender, sender, listed, &senders->all) {
        free_sender(senders, sender);
    }
    forget_tables(senders, UINT64_MAX);
    map_release(&senders->by_hash);
    map_release(&senders->known_tables);
}

void senders_tick(struct senders *senders) {
    const struct instant now = core_moment(senders->tables->scheduler.core).now;
    const uint64_t sweeps = senders->tables->full_sweeps;
    if (senders->known_tables.size == 0 && list_empty(&senders->all)) {
        return;
    }
    start_senders(senders);
    if (now.ns >= senders->next_report.ns) {
        senders->next_report = instant_after_ms(now, REPORT_MS);
        forget_tables(senders, sweeps > 0 ? sweeps - 1 : 0); /* those that the last sweep has not listed */
        measure_lags(senders);
    }
}
