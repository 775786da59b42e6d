#include "sim/world/cluster.h"

#include "core/health.h"
#include "core/shard.h"
#include "dynamodb/transport/session.h"
#include "links/lane.h"
#include "members/membership/roster.h"
#include "members/gossip/witness.h"
#include "replica/collections/tree_nodes.h"
#include "shared/shard_state.h"
#include "sim/checkers/leases.h"
#include "sim/world/cpu/cost.h"
#include "sim/checkers/invariants.h"
#include "sim/world/node_parts.h"
#include "wire/members/member_record.h"
#include "sim/world/speed_meter.h"
#include "sim/checkers/summary_check.h"
#include "sim/faults/machine_faults.h"
#include "wire/operation.h"

/* A read or a batch of a leaf under way. */
struct disk_operation {
    struct world_event event;
    struct node *node;
    uint64_t run;
    uint32_t shard;
    uint64_t id;
    struct instant began;
    bool is_get;
};

static int64_t drift_ns(const struct node *node, int64_t drift_ppm) {
    return (int64_t)(node->cluster->world->now.ns / NS_PER_MS) * drift_ppm;
}

/* Monotonic time runs as fast as the node's clock drifts. */
static uint64_t monotonic_ns(const struct node *node) {
    uint64_t now_ns = node->cluster->world->now.ns;
    uint64_t drifted_ns = now_ns + (uint64_t)(node->drift_base_ns + drift_ns(node, node->clock_drift_ppm));
    return drifted_ns > node->now_last_ns ? drifted_ns : node->now_last_ns;
}

struct instant node_world_time_of(const struct node *node, struct instant own) {
    if (node->clock_drift_ppm == 0 && node->drift_base_ns == 0) {
        return own;
    }
    const uint64_t own_now_ns = monotonic_ns(node);
    const uint64_t age_ns = own_now_ns - min_u64(own_now_ns, own.ns);
    const uint64_t age_max_ns = age_ns + (age_ns / NS_PER_MS + 1) * 2 * CLOCK_DRIFT_PPM_MAX;
    const uint64_t now_ns = node->cluster->world->now.ns;
    return (struct instant){now_ns - min_u64(now_ns, age_max_ns)};
}

static struct instant node_now(struct node *node) {
    node->now_last_ns = monotonic_ns(node);
    return (struct instant){node->now_last_ns};
}

uint64_t node_wall_ms(const struct node *node) {
    return (uint64_t)((int64_t)(WORLD_EPOCH_MS + monotonic_ns(node) / NS_PER_MS) + node->clock_offset_ms);
}

struct wall_time node_wall(struct node *node) {
    (void)node_now(node);
    return (struct wall_time){node_wall_ms(node)};
}

struct moment node_moment(struct node *node) {
    return (struct moment){.now = node_now(node), .wall = node_wall(node)};
}

static bool work_costs_time(const struct node *node) {
    return node->cluster->options.cpu_slowdown != 0;
}

/* ---- the disk ---- */

static void disk_done(struct world *world, struct world_event *event);

void node_submit_to_disk(struct sim_shard *shard) {
    struct node *node = shard->node;
    struct cluster *cluster = node->cluster;
    struct memory_leaf_operation operation;
    if (shard_may_delay_writes(shard->shard)) {
        store_allow_delay(shard->store);
    }
    store_end_turn(shard->store);
    while (memory_leaf_next_operation(shard->port, &operation)) {
        struct disk_operation *under_way = pool_take(&cluster->operation_pool);
        const struct disk_faults *disk = &cluster->disk;
        uint64_t delay_ns = operation.is_get
                                ? rng_below(&node->disk_rng, disk->read_spread_ns + 1)
                                : disk->sync_least_ns + rng_below(&node->disk_rng, disk->sync_spread_ns + 1);
        if (rng_chance(&node->disk_rng, disk->slow_per_million)) {
            delay_ns *= 100;
        }
        *under_way = (struct disk_operation){.node = node,
                                             .run = node->runs,
                                             .shard = shard->index,
                                             .id = operation.id,
                                             .began = cluster->world->now,
                                             .is_get = operation.is_get,
                                             .event.happen = disk_done};
        world_schedule(cluster->world, &under_way->event, delay_ns);
    }
}

/* ---- turns ---- */

static void shard_flush_sessions(struct sim_shard *shard) {
    struct list_node *at;
    while ((at = list_take_first(&shard->dirty_sessions)) != NULL) {
        struct sim_session *session = CONTAINER_OF(at, struct sim_session, dirty);
        if (session->is_stalled && !session_must_close(session->session)) {
            session->is_dirty = false;
            continue;
        }
        struct buffer *output = session_output(session->session);
        struct view bytes = arena_copy(&shard->node->cluster->world->scratch, buffer_view(output));
        session->is_dirty = false;
        buffer_clear(output);
        bool closes = session_wants_close(session->session);
        if (bytes.size > 0) {
            world_note(shard->node->cluster->world, "reply", shard->node->index, shard->index, bytes);
            session->received(session, bytes);
        }
        if (session->node == NULL) {
            continue;
        }
        if (closes) {
            node_session_close(session);
            session->ended(session);
        } else {
            assembly_resume(&shard->assembly, session->session, turn_step(shard));
        }
    }
}

void node_flush_links(struct sim_shard *shard) {
    struct list_node *at;
    while ((at = list_take_first(&shard->dirty_links)) != NULL) {
        struct link_handle *handle = CONTAINER_OF(at, struct link_handle, dirty);
        struct buffer *output = link_output(handle->link);
        handle->is_dirty = false;
        handle->charged_bytes = 0;
        cost_add(shard, PRICE_SYSTEM_CALL_NS);
        network_send(&shard->node->cluster->network, handle->connection, handle->from_dialer, buffer_view(output));
        buffer_clear(output);
    }
}

void node_drain_store(struct sim_shard *shard) {
    struct store_event event;
    while (store_next_event(shard->store, &event)) {
        if (event.kind == STORE_EVENT_READ) {
            shard_storage_read(shard->shard, event.partition, event.key, event.status, turn_step(shard));
        } else if (event.kind == STORE_EVENT_SCANNED) {
            cost_add(shard, (uint64_t)event.page.count * PRICE_STORAGE_READ_NS);
            shard_storage_scanned(shard->shard, &event.page, turn_step(shard));
        } else {
            shard_storage_written(shard->shard, event.token, event.status, turn_step(shard));
        }
    }
}

static void turn_end(struct sim_shard *shard) {
    struct node *node = shard->node;
    if (work_costs_time(node)) {
        disk_watch_report(shard);
        turn_wake(shard);
        return;
    }
    node_drain_store(shard);
    node_submit_to_disk(shard);
    node_drain_store(shard);
    disk_watch_report(shard);
    shard_flush_sessions(shard);
    disk_watch_report(shard);
    node_submit_to_disk(shard); /* flushing may have resumed a session */
    node_flush_links(shard);
    invariants_ensure(shard->shard);
    struct instant due = shard_next_deadline(shard->shard);
    uint64_t now_ns = node_now(node).ns;
    world_schedule(node->cluster->world, &shard->tick, due.ns > now_ns ? due.ns - now_ns : 0);
}

static void disk_done(struct world *world, struct world_event *event) {
    struct disk_operation *operation = CONTAINER_OF(event, struct disk_operation, event);
    struct node *node = operation->node;
    const bool is_held = node->is_paused || world->now.ns - operation->began.ns < node->disk_delay_ns;
    if (is_held && node->is_up && node->runs == operation->run) {
        world_schedule(world, event, 50 * NS_PER_MS);
        return;
    }
    bool is_current = node->is_up && node->runs == operation->run;
    struct sim_shard *shard = &node->shards[operation->shard];
    uint64_t id = operation->id;
    bool fails = operation->is_get ? rng_chance(&node->disk_rng, node->cluster->disk.read_error_per_million)
                                   : node->fails_next_sync;
    node->fails_next_sync = node->fails_next_sync && (operation->is_get || !is_current);
    if (is_current && !operation->is_get) {
        node->last_sync_ns = world->now.ns - operation->began.ns;
    }
    pool_give(&node->cluster->operation_pool, operation);
    if (!is_current) {
        return;
    }
    world_note(world, "disk", node->index, id, (struct view){0});
    memory_leaf_complete(shard->port, id, fails ? LEAF_FAILED : LEAF_DONE);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        turn_end(&node->shards[index]);
    }
}

static void tick(struct world *world, struct world_event *event) {
    struct sim_shard *shard = CONTAINER_OF(event, struct sim_shard, tick);
    struct node *node = shard->node;
    if (!node->is_up) {
        return;
    }
    if (node->is_paused) {
        world_schedule(world, event, 50 * NS_PER_MS);
        return;
    }
    shard_tick(shard->shard, node_moment(node));
    turn_end(shard);
}

static void carry_mail(struct world *world, struct world_event *event) {
    struct sim_shard *to = CONTAINER_OF(event, struct sim_shard, mail);
    struct node *node = to->node;
    if (!node->is_up) {
        return;
    }
    if (node->is_paused) {
        world_schedule(world, event, 50 * NS_PER_MS);
        return;
    }
    for (uint32_t from = 0; from < node->shard_count; from++) {
        if (from != to->index) {
            struct buffer *output = shard_mail_output(node->shards[from].shard, to->index);
            struct view bytes = arena_copy(&world->scratch, buffer_view(output));
            buffer_clear(output);
            shard_mail_input(to->shard, from, bytes, node_moment(node));
        }
    }
    turn_end(to);
}

void node_mail_input(struct node *node, uint32_t shard, struct view bytes) {
    shard_mail_input(node->shards[shard].shard, shard, bytes, turn_step(&node->shards[shard]));
    turn_end(&node->shards[shard]);
}

/* ---- the shard's driver ---- */

static enum client_presence driver_session_presence(void *self, const struct session *session) {
    const struct sim_shard *shard = self;
    const struct instant at = ((const struct sim_session *)session_handle(session))->hangs_up_at;
    return at.ns != 0 && at.ns <= shard->node->cluster->world->now.ns ? CLIENT_HUNG_UP : CLIENT_CONNECTED;
}

void node_session_mark_dirty(struct sim_session *session) {
    if (!session->is_dirty && session->node != NULL) {
        session->is_dirty = true;
        list_push_back(&session->node->shards[session->shard].dirty_sessions, &session->dirty);
    }
}

static void driver_http_wake(void *self, void *handle) {
    (void)self;
    node_session_mark_dirty(handle);
}

static void driver_session_wake(void *self, struct session *session) {
    struct sim_session *handle = session_handle(session);
    (void)self;
    handle->has_blocked |= session_sleeps(session);
    node_session_mark_dirty(handle);
}

static void driver_link_dial(void *self, struct link *link, const char *address) {
    struct sim_shard *shard = self;
    struct cluster *cluster = shard->node->cluster;
    const struct node *node = cluster_node_at(cluster, address);
    network_dial(&cluster->network, shard->node, shard->index, link, node == NULL ? SIM_NOBODY : node->index);
}

static void driver_link_wake(void *self, struct link *link) {
    struct sim_shard *shard = self;
    struct link_handle *handle = link_handle(link);
    if (!handle->is_dirty) {
        handle->is_dirty = true;
        list_push_back(&shard->dirty_links, &handle->dirty);
    }
}

static void handle_free(struct cluster *cluster, struct link_handle *handle) {
    if (handle->is_dirty) {
        list_remove(&handle->dirty);
    }
    socket_input_drop(&handle->input);
    pool_give(&cluster->handle_pool, handle);
}

static void driver_link_close(void *self, struct link *link) {
    struct sim_shard *shard = self;
    struct link_handle *handle = link_handle(link);
    ENSURE(handle != NULL); /* the core closes no link that it dials */
    network_close(&shard->node->cluster->network, handle->connection, handle->from_dialer);
    handle_free(shard->node->cluster, handle);
}

static void driver_mail_wake(void *self, uint32_t to_shard) {
    struct sim_shard *shard = self;
    struct sim_shard *to = &shard->node->shards[to_shard];
    if (to->mail.timer.position == 0 && !work_costs_time(shard->node)) {
        world_schedule(shard->node->cluster->world, &to->mail, 5 * NS_PER_US);
    }
}

static void driver_trace(void *self, const struct trace_record *record) {
    struct sim_shard *shard = self;
    struct cluster *cluster = shard->node->cluster;
    if (record->kind == TRACE_LEASED) {
        leases_ensure(shard, record);
    }
    /* A store that has failed takes nothing, whatever the replica meant to write. It is this shard's that counts: the
     * others of the node hear of a failed disk only when they use it. */
    bool is_void = record->kind == TRACE_STORED && store_has_failed(shard->store);
    /* Positions of members are each process's own; watchers know nodes by their number here. */
    struct trace_record told = *record;
    told.peer.value = (uint16_t)cluster_node_of(cluster, ring_member(shard->shard->ring, record->peer)->id)->index;
    if (record->kind == TRACE_MEMBERSHIP) {
        cluster_note_ring(cluster, shard->shard->ring);
    }
    if (record->kind == TRACE_SLOPPY && cluster->has_one_fault_at_most && record->dot.n > 1 &&
        ring_replica_count(shard->shard->ring) >= 3) {
        ensure_failed("one failed node or link makes no request sloppy", __FILE__, __LINE__);
    }
    disk_watch_report(shard);
    if (cluster->watch != NULL && !is_void) {
        cluster->watch(cluster->watcher, shard, &told);
    }
}

/* ---- links ---- */

static struct link_handle *handle_new(struct node *node, struct connection *connection, bool from_dialer) {
    struct link_handle *handle = pool_take(&node->cluster->handle_pool);
    handle->connection = connection;
    handle->from_dialer = from_dialer;
    return handle;
}

struct link *node_link_accept(struct node *node, uint32_t shard, struct connection *connection) {
    struct link_handle *handle = handle_new(node, connection, false);
    handle->link = shard_link_accept(node->shards[shard].shard, handle, turn_step(&node->shards[shard]));
    return handle->link;
}

void node_link_connected(struct node *node, uint32_t shard, struct link *link, struct connection *connection) {
    struct link_handle *handle = handle_new(node, connection, true);
    handle->link = link;
    shard_link_connected(node->shards[shard].shard, link, handle, turn_step(&node->shards[shard]));
    turn_end(&node->shards[shard]);
}

void node_link_input(struct node *node, uint32_t shard, struct link *link, struct view bytes) {
    struct link_handle *handle = link_handle(link);
    if (work_costs_time(node)) {
        socket_input_add(&handle->input, &node->shards[shard].turn.readable_links, bytes);
    } else {
        shard_link_input(node->shards[shard].shard, link, bytes, node_moment(node));
    }
    turn_end(&node->shards[shard]);
}

bool node_link_has_input(const struct link *link) {
    const struct link_handle *handle = link_handle(link);
    return handle != NULL && list_node_linked(&handle->input.readable);
}

void node_link_closed(struct node *node, uint32_t shard, struct link *link) {
    struct link_handle *handle = link_handle(link);
    if (handle != NULL) {
        handle_free(node->cluster, handle);
    }
    shard_link_closed(node->shards[shard].shard, link, turn_step(&node->shards[shard]));
    turn_end(&node->shards[shard]);
}

/* ---- sessions ---- */

bool node_accepts_clients(const struct node *node) {
    return node->is_up && !node->refuses_clients && shard_lets_clients_in(node->shards[0].shard);
}

void node_call_api(struct node *node, uint32_t shard, const struct api_request *request,
                   const struct api_caller *caller, struct api_call **ret_call) {
    struct sim_shard *at = &node->shards[shard % node->shard_count];
    world_note(node->cluster->world, "call", node->index, at->index, request->body);
    shard_begin_client_step(at->shard, turn_step(at));
    *ret_call = service_call(at->assembly.dynamodb, request, caller);
    shard_end_client_step(at->shard);
    turn_end(at);
}

void node_submit(struct node *node, const struct core_client *client, const struct operation *operation,
                 uint64_t token) {
    struct sim_shard *at = &node->shards[0];
    shard_begin_client_step(at->shard, turn_step(at));
    core_submit(at->shard, client, operation, token);
    shard_end_client_step(at->shard);
    turn_end(at);
}

bool node_session_open(struct node *node, uint32_t shard, struct sim_session *session) {
    if (!node_accepts_clients(node)) {
        return false;
    }
    struct sim_shard *at = &node->shards[shard % node->shard_count];
    session->node = node;
    session->shard = at->index;
    session->hangs_up_at = (struct instant){0};
    session->is_stalled = false;
    session->is_dirty = false;
    session->dirty = (struct list_node){0};
    session->all = (struct list_node){0};
    list_push_back(&at->sessions, &session->all);
    session->input_end = INPUT_OPEN;
    session->charged_bytes = 0;
    if (session->is_http) {
        ENSURE(work_costs_time(node));
        const struct http_client client = {.handle = session, .address = "simulated", .origin = HTTP_FROM_TRUSTED};
        session->http = http_session_open(&at->assembly.transport, &client);
        return true;
    }
    const struct client_ends ends = {"simulated", "simulated", -1};
    session->session = assembly_open(&at->assembly, session, &ends, turn_step(at));
    if (!session->logs_in && core_users_standing(at->shard) != USERS_KNOWN) {
        front_enter_as_operator(at->assembly.redis.front, session->session);
    }
    return true;
}

void node_session_send(struct sim_session *session, struct view bytes) {
    struct node *node = session->node;
    struct sim_shard *shard = &node->shards[session->shard];
    world_note(node->cluster->world, "request", node->index, session->shard, bytes);
    session->has_blocked = false;
    if (work_costs_time(node)) {
        socket_input_add(&session->input, &shard->turn.readable_sessions, bytes);
    } else {
        assembly_input(&shard->assembly, session->session, bytes, node_moment(node));
    }
    turn_end(shard);
}

void node_session_hang_up(struct sim_session *session) {
    ENSURE(work_costs_time(session->node));
    session->hangs_up_at = session->node->cluster->world->now;
    session->input_end = INPUT_END_UNREAD;
    node_session_send(session, VIEW(""));
}

struct buffer *node_session_output(const struct sim_session *session) {
    return session->is_http ? http_session_output(session->http) : session_output(session->session);
}

void node_session_stall(struct sim_session *session, bool is_stalled) {
    session->is_stalled = is_stalled;
    if (session->node != NULL && !is_stalled) {
        struct sim_shard *shard = &session->node->shards[session->shard];
        driver_session_wake(shard, session->session);
        turn_end(shard);
    }
}

void node_session_close(struct sim_session *session) {
    struct node *node = session->node;
    if (node == NULL) {
        return;
    }
    if (session->is_dirty) {
        list_remove(&session->dirty);
        session->is_dirty = false;
    }
    list_remove(&session->all);
    session->node = NULL;
    socket_input_drop(&session->input);
    struct sim_shard *shard = &node->shards[session->shard];
    if (session->is_http) {
        assembly_http_close(&shard->assembly, session->http, turn_step(shard));
    } else {
        assembly_close(&shard->assembly, session->session, turn_step(shard));
    }
    if (work_costs_time(node)) {
        turn_wake(shard);
    }
}

/* ---- life ---- */

/* Its own log, or, where it has none yet, that of the cluster's birth. */
struct start {
    const struct store_birth *birth;
    struct membership log;
    struct roster_kept kept;
    struct buffer own_addresses;
    struct ring *ring;
    struct member_index self;
};

/* False: it is no member any more, and learned so just before its last process ended. */
static bool start_init(struct start *start, const struct node *node, const struct store_birth *birth) {
    struct cluster *cluster = node->cluster;
    struct ring_options options = {cluster->options.partition_count, cluster->options.replica_count};
    start->birth = birth;
    start->own_addresses = (struct buffer){0};
    addresses_list_add(&start->own_addresses, node->id, &node->addresses);
    start->kept = (struct roster_kept){0};
    start->log = (struct membership){0};
    bool is_new = buffer_size(&birth->membership) == 0;
    bool is_whole = is_new || roster_read(buffer_view(&birth->membership), &start->log, &start->kept);
    if (is_new) {
        (void)membership_merge(&start->log, node->welcome.count > 0 ? &node->welcome : &cluster->birth);
    }
    enum ring_status status = ring_new(&start->log, options, &start->ring);
    ENSURE(is_whole && status == RING_OK);
    return ring_find_member(start->ring, node->id, &start->self) && ring_is_present(start->ring, start->self);
}

static void start_release(struct start *start) {
    ring_free(start->ring);
    buffer_release(&start->own_addresses);
    membership_release(&start->log);
}

static struct instant driver_boot_clock(void *self) {
    struct node *node = ((struct sim_shard *)self)->node;
    return node->boot_clock_stopped_at.ns != 0 ? node->boot_clock_stopped_at : node_now(node);
}

static struct shard_driver driver_of(struct sim_shard *shard) {
    return (struct shard_driver){.self = shard,
                                 .link_dial = driver_link_dial,
                                 .link_wake = driver_link_wake,
                                 .link_close = driver_link_close,
                                 .mail_wake = driver_mail_wake,
                                 .clock = work_costs_time(shard->node) ? cost_read_clock : NULL,
                                 .boot_clock = driver_boot_clock,
                                 .trace = driver_trace,
                                 .trace_keys = true};
}

static void shard_prepare(struct node *node, struct sim_shard *shard) {
    shard->node = node;
    list_init(&shard->dirty_links);
    list_init(&shard->dirty_sessions);
    list_init(&shard->sessions);
    turn_init(shard);
    shard->store = store_new(shard->port, (struct store_options){.buffer_bytes = node->cluster->options.buffer_bytes,
                                                                 .hash_seed = SIM_PLACE_SEED,
                                                                 .shard_index = shard->index});
}

/* The limit can be far below a server's minimum, so that small values fill the budget. */
static void reset_memory_budget(struct node *node) {
    budget_init_shared(&node->memory_budget, node->cluster->options.memory_limit);
    node->memory_budget.full_bytes = 3 * node->memory_budget.tight_bytes;
}

static struct budget budget_of(struct node *node) {
    struct budget budget = budget_for(0, node->shard_count);
    budget.shared = node->cluster->options.memory_limit != 0 ? &node->memory_budget : NULL;
    if (cluster_has_regions(node->cluster)) {
        budget.outbox_bytes = node->cluster->options.outbox_bytes;
    }
    if (node->cluster->options.expiry_queue_bytes != 0) {
        budget.expiry_queue_bytes = node->cluster->options.expiry_queue_bytes;
    }
    if (node->cluster->options.receipt_bytes != 0) {
        budget.receipt_bytes = node->cluster->options.receipt_bytes;
    }
    return budget;
}

static void shard_launch(struct node *node, struct sim_shard *shard, const struct shard_options *options) {
    const struct front_options front = {.notify_flags = node->cluster->options.notify_flags,
                                        .answers_for_cluster = true,
                                        .ordering = options->ordering,
                                        .slow_us = 10000,
                                        .slow_most = 16,
                                        .max_pipelined = 64};
    const struct front_driver driver = {
        .self = shard, .session_wake = driver_session_wake, .session_presence = driver_session_presence};
    const struct dynamodb_options dynamodb = {.serves = work_costs_time(node), .driver.wake = driver_http_wake};
    assembly_init(&shard->assembly, options, front, &driver, &dynamodb, node_moment(node));
    shard->shard = shard->assembly.core;
    sim_speed_meter_attach(shard);
    shard->tick.happen = tick;
    shard->mail.happen = carry_mail;
    world_schedule(node->cluster->world, work_costs_time(node) ? &shard->turn.event : &shard->tick, 0);
}

/* A cluster whose nodes change their protocol at every start counts as founded with the lower one. */
static uint16_t stored_cluster_version(const struct node *node, const struct store_birth *birth) {
    return node->cluster->mixes_protocols ? PROTOCOL_VERSION : (uint16_t)birth->cluster_version;
}

static void shard_start(struct node *node, struct sim_shard *shard, const struct start *start) {
    struct cluster *cluster = node->cluster;
    const struct store_birth *birth = start->birth;
    shard_prepare(node, shard);
    struct shard_options options = {
        .ring = start->ring,
        .log = &start->log,
        .addresses = start->kept.addresses,
        .configured_addresses = buffer_view(&start->own_addresses),
        .log_is_kept = buffer_size(&birth->membership) > 0,
        .member_capacity = 4 * SIM_NODES_MOST,
        .was_cleaned = start->kept.cleaned == membership_lamport(&start->log),
        .promise = buffer_view(&birth->promise),
        .tables = birth->tables,
        .table_promises = birth->table_promises,
        .incidents = buffer_view(&birth->incidents),
        .data_loss = buffer_view(&birth->data_loss),
        .exclusion = buffer_view(&birth->exclusion),
        .self = start->self,
        .shard_index = shard->index,
        .shard_count = node->shard_count,
        .keyspaces = node->birth_keyspaces.version > 0 ? &node->birth_keyspaces : &cluster->keyspaces,
        .secrets = cluster->secrets,
        .seed = rng_next(&cluster->rng),
        .protocol = node->protocol,
        .cluster_version = stored_cluster_version(node, birth),
        .run = node->run,
        .clock_floor = birth->clock_floor,
        .lineage = birth->lineage,
        .is_rolled_back = birth->is_rolled_back,
        .witnessed = buffer_view(&birth->witnessed),
        .was_clean = birth->was_clean || birth->is_new,
        .horizon = birth->horizon,
        .horizon_lists = buffer_view(&birth->horizon_lists),
        .fence_floor = birth->fence_floor,
        .flush_floor = birth->flush_floor,
        .redo_records = buffer_view(&birth->redo_records),
        .may_lack_unsynced = birth->doubts_unsynced,
        .unsynced = &birth->unsynced,
        .damaged = &birth->damaged,
        .unverified = &birth->unverified,
        .is_refilling = birth->doubts_all,
        .summaries = &birth->summaries,
        .start_sample_bytes = node->run / 2 % 2 * 1024,
        .place_seed = SIM_PLACE_SEED,
        .exchange_period_ms = cluster->options.exchange_period_ms,
        .scrub_period_ms = SIM_SCRUB_PERIOD_MS,
        .outline_bytes = cluster->options.outline_bytes,
        .heads_bytes = 16 * 1024, /* too little for all keys of a life */
        .trusts_own_clock = cluster->trusts_own_clocks,
        .tree_limits = cluster->options.tree_limits,
        .tree_step_bytes = cluster->options.tree_step_bytes,
        .long_write_elements = cluster->options.long_write_elements,
        .long_task_rest_ns = LONG_TASK_REST_NS,
        /* Where writes count as long early, transactions are suspended after every few commands too. */
        .script_slice_us = cluster->options.long_write_elements < 64 ? 15 : 0,
        .scan_records = cluster->options.scan_records,
        .deadline_ms = cluster->options.deadline_ms,
        .ordering = cluster->options.ordering,
        .budget = budget_of(node),
        .max_requests = cluster->options.max_requests,
        .background_latency_ms = 50,
        .prune_pause_ms = 5000,
        .storage = disk_watch_storage(shard),
        .driver = driver_of(shard),
    };
    shard_launch(node, shard, &options);
}

static void fsync_each_second(struct world *world, struct world_event *event) {
    struct node *node = CONTAINER_OF(event, struct node, fsync);
    memory_leaf_sync(node->leaf);
    world_schedule(world, event, NS_PER_S);
}

static uint16_t draw_protocol(const struct node *node) {
    struct cluster *cluster = node->cluster;
    const bool is_next = cluster->has_upgrade ? cluster->world->now.ns >= node->upgraded.ns
                                              : cluster->mixes_protocols && rng_chance(&cluster->protocol_rng, 500000);
    return is_next ? PROTOCOL_VERSION_NEXT : PROTOCOL_VERSION;
}

void node_start(struct node *node) {
    struct store_birth birth;
    ENSURE(!node->is_up);
    node->runs++;
    node->started = node->cluster->world->now;
    /* The nodes of a new cluster get clients before they have connected. A node that joins later owns nothing yet. */
    const bool is_planned = node->runs > 1 ? node->is_restarting : node->index >= node->cluster->options.node_count;
    node->recovered = is_planned ? node->recovered : node->started;
    node->is_restarting = false;
    node->run = rng_next(&node->cluster->rng) | 1;
    node->is_up = true;
    node->is_paused = false;
    node->fails_next_sync = false;
    world_note(node->cluster->world, "start", node->index, node->runs, (struct view){0});
    node->protocol = draw_protocol(node);
    if (node->cluster->reconfigures) {
        node->shard_count = (uint32_t)rng_between(&node->cluster->rng, 1, SIM_SHARDS_MOST);
    }
    world_trace(node->cluster->world, "node %u starts, run %llu, protocol %u", node->index,
                (unsigned long long)node->runs, node->protocol);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        node->shards[index].index = index;
        node->shards[index].port = memory_leaf_open_port(node->leaf);
    }
    struct store_opening opening = {
        .node = node->id,
        .cluster = node->cluster->secrets.cluster,
        .run = node->run,
        .shard_count = node->shard_count,
        .configured_keyspaces = &node->cluster->keyspaces,
    };
    reset_memory_budget(node);
    summary_disturb_log(node);
    enum leaf_status status = store_open_metadata(node->shards[0].port, &opening, &birth);
    ENSURE(status == LEAF_DONE && !birth.is_foreign);
    node->was_clean = birth.was_clean || birth.is_new;
    node->birth_keyspaces = birth.keyspaces;
    struct start start;
    bool is_member = start_init(&start, node, &birth);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        if (is_member) {
            shard_start(node, &node->shards[index], &start);
        } else {
            memory_leaf_close_port(node->shards[index].port);
        }
    }
    if (is_member && node->cluster->watch_summary != NULL) {
        node->cluster->watch_summary(node->cluster->watcher, node, summary_check_start(node));
    }
    start_release(&start);
    store_birth_release(&birth);
    if (!is_member) {
        world_trace(node->cluster->world, "node %u is no member any more, and ends", node->index);
        node->standing = NODE_ENDED;
        node->is_up = false;
        return;
    }
    node_set_memory(node, node->memory_is_short);
    node_set_disk_full(node, node->disk_is_full);
    node->fsync.happen = fsync_each_second;
    world_schedule(node->cluster->world, &node->fsync, NS_PER_S);
}

/* The process is gone, and with it every connection. */
static void node_end(struct node *node) {
    struct cluster *cluster = node->cluster;
    node->is_up = false;
    network_drop_node(&cluster->network, node->index);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        struct sim_shard *shard = &node->shards[index];
        struct list_node *at;
        while ((at = list_take_first(&shard->sessions)) != NULL) {
            struct sim_session *session = CONTAINER_OF(at, struct sim_session, all);
            session->node = NULL;
            socket_input_drop(&session->input);
            if (session->is_http) {
                assembly_http_close(&shard->assembly, session->http, turn_step(shard));
            }
            session->ended(session);
        }
        turn_release(shard);
        world_cancel(cluster->world, &shard->tick);
        world_cancel(cluster->world, &shard->mail);
        disk_watch_report(shard);
        buffer_release(&shard->record.key);
        buffer_release(&shard->record.bytes);
        shard->record = (struct watched_record){0};
        assembly_release(&shard->assembly);
        store_free(shard->store);
        shard->shard = NULL;
        shard->store = NULL;
    }
    world_cancel(cluster->world, &node->fsync);
    disk_watch_forget_written(&node->disk_watch);
}

void node_crash(struct node *node, size_t keep) {
    world_note(node->cluster->world, "crash", node->index, keep, (struct view){0});
    world_trace(node->cluster->world, "node %u crashes, keeps %zu of %zu unsynced batches", node->index, keep,
                memory_leaf_unsynced_count(node->leaf));
    node_end(node);
    memory_leaf_crash(node->leaf, keep);
}

/* As the server does: what was written goes down, and nobody is told. False if a store has failed. */
static bool node_drain(struct node *node) {
    bool is_all_stored = true;
    for (uint32_t index = 0; index < node->shard_count; index++) {
        struct sim_shard *shard = &node->shards[index];
        struct store_event event;
        do {
            store_end_turn(shard->store);
            memory_leaf_complete_all(node->leaf);
            while (store_next_event(shard->store, &event)) {
            }
        } while (!store_is_idle(shard->store));
        is_all_stored = is_all_stored && !store_has_failed(shard->store);
    }
    return is_all_stored;
}

void node_leave(struct node *node) {
    world_trace(node->cluster->world, "node %u leaves", node->index);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        shard_leave(node->shards[index].shard, turn_step(&node->shards[index]));
        turn_end(&node->shards[index]);
    }
}

bool node_passes_probe(const struct node *node) {
    bool passes = node->is_up;
    for (uint32_t i = 0; passes && i < node->shard_count; i++) {
        passes = shard_health(node->shards[i].shard).readiness == READINESS_READY;
    }
    return passes;
}

bool node_has_left(const struct node *node) {
    bool has_left = true;
    for (uint32_t index = 0; index < node->shard_count; index++) {
        has_left = has_left && shard_has_left(node->shards[index].shard) && !node->shards[index].turn.is_busy;
    }
    return has_left;
}

void node_stop(struct node *node) {
    world_note(node->cluster->world, "stop", node->index, 0, (struct view){0});
    world_trace(node->cluster->world, "node %u stops cleanly", node->index);
    bool is_all_stored = node_drain(node);
    if (is_all_stored && node->cluster->watch_summary != NULL) {
        node->cluster->watch_summary(node->cluster->watcher, node, summary_check_expired_counts(node));
        node->cluster->watch_summary(node->cluster->watcher, node, summary_check_unflushed_counts(node));
    }
    memory_leaf_sync(node->leaf);
    /* A store that has failed can't be stopped cleanly: the next start finds no mark, and knows. */
    (void)store_mark_clean_stop(node->shards[0].port, node->run);
    memory_leaf_sync(node->leaf);
    node_end(node);
    memory_leaf_crash(node->leaf, 0); /* ends the ports; nothing is unsynced */
}

void node_pause(struct node *node, bool is_paused) {
    world_trace(node->cluster->world, "node %u %s", node->index, is_paused ? "pauses" : "goes on");
    if (node->is_paused && !is_paused) {
        node->resumed = node->cluster->world->now;
    }
    node->is_paused = is_paused;
}

void node_set_memory(struct node *node, bool is_short) {
    if (node->memory_is_short != is_short) {
        world_trace(node->cluster->world, "node %u's memory is %s", node->index, is_short ? "short" : "enough");
    }
    node->relieved = node->memory_is_short && !is_short ? node->cluster->world->now : node->relieved;
    node->memory_is_short = is_short;
    for (uint32_t index = 0; node->is_up && index < node->shard_count; index++) {
        shard_memory_short(node->shards[index].shard, is_short);
    }
}

void node_set_clock(struct node *node, int64_t offset_ms, int64_t drift_ppm) {
    world_trace(node->cluster->world, "node %u's clock is off by %lld ms, drifts %lld ppm", node->index,
                (long long)offset_ms, (long long)drift_ppm);
    if (node_takes_part(node)) {
        node->cluster->peak_clock_ms = max_u64(node->cluster->peak_clock_ms, node_wall_ms(node));
    }
    node->clock_offset_ms = offset_ms;
    node->drift_base_ns += drift_ns(node, node->clock_drift_ppm - drift_ppm);
    node->clock_drift_ppm = drift_ppm;
}

struct hybrid_time node_clock_bound(const struct node *node) {
    struct hybrid_time bound = {0};
    for (uint32_t index = 0; node->is_up && index < node->shard_count; index++) {
        struct hybrid_time own = node->shards[index].shard->clock.bound;
        bound = own.value > bound.value ? own : bound;
    }
    return bound;
}

bool node_remembers(const struct node *node, const struct node *other, struct hybrid_time bound) {
    bool remembers = node->is_up;
    for (uint32_t index = 0; remembers && index < node->shard_count; index++) {
        const struct shard *shard = node->shards[index].shard;
        struct member_index member;
        if (!ring_find_member(shard->ring, other->id, &member)) {
            continue;
        }
        const struct witnessed *known = &shard->witness->of[member.value];
        remembers = known->store == 0 || known->bound.value >= bound.value;
    }
    return remembers;
}

bool node_is_rolled_back(const struct node *node) {
    bool is_back = false;
    for (uint32_t index = 0; index < node->shard_count; index++) {
        is_back = is_back || shard_is_rolled_back(node->shards[index].shard);
    }
    return is_back;
}

bool node_has_failed(const struct node *node) {
    for (uint32_t index = 0; index < node->shard_count; index++) {
        if (store_has_failed(node->shards[index].store)) {
            return true;
        }
    }
    return false;
}

bool node_is_ready(const struct node *node) {
    for (uint32_t index = 0; index < node->shard_count; index++) {
        if (!node->is_up || !shard_is_ready(node->shards[index].shard)) {
            return false;
        }
    }
    return true;
}

void node_pools_init(struct cluster *cluster) {
    pool_init(&cluster->handle_pool, sizeof(struct link_handle), 64);
    pool_init(&cluster->operation_pool, sizeof(struct disk_operation), 256);
}
