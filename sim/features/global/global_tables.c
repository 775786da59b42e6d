/* Checks global tables under faults (--global-tables). A run has these parts:
 *
 *   1. Clients in every region write a loaded table, and an operator adds replicas to it, before or during the faults.
 *      In some runs the operator also removes a replica, adds it again, or changes an index. It repeats some requests.
 *   2. After healing, one region is cut off, and sometimes restarts. Every region with a replica must go on serving.
 *   3. An audit compares the replicas (global_audit.c), and checks their items against the history (global_history.h).
 *   4. Some runs then move the tables' home, or destroy a majority or a whole region, and end with a second audit.
 *      Others end with a backlog on a narrow link, or with full disks (global_bulk.c).
 *
 * The only excuse is for a write that a replica took between the first audit and its loss. It may be missing if no
 * client has seen it in an intact replica, and may take effect after its reply if it was slow. */
#include "sim/features/global/global_state.h"

#include "sim/features/majority_loss.h"
#include "sim/clients/line_client.h"
#include "sim/regions/disk_loss.h"

enum { SLOW_THINK_MS = 1500, BUSY_THINK_MS = 200, RESTART_MS_MAX = 1000, RECOVERY_S = 10, REVIEW_S = 35 };
enum { SWITCH_PATIENCE_MS = 70000, SWITCH_S_MAX = 180, CLOCK_MARGIN_MS = 1000 };

static const enum trace_kind ambushed_steps[] = {TRACE_STAMPED, TRACE_STORED, TRACE_VOTED, TRACE_AGREED,
                                                 TRACE_PREPARED};

static uint32_t all_regions(const struct global_run *global) {
    return (1U << global->run->regions.count) - 1;
}

static uint32_t draw_region(struct global_run *global, uint32_t regions) {
    return region_draw(&global->run->regions, regions);
}

static void pass_ms_below(struct global_run *global, uint32_t limit_ms) {
    world_run(&global->run->world, instant_after_ms(global->run->world.now, global_draw(global, limit_ms)));
}

/* ---- the faults ---- */

static void configure(struct feature_run *run, void *state) {
    struct global_run *global = state;
    global->run = run;
    global->history.world = &run->world;
    global_clerk_init(global);
    global_clients_init(global);
    if (run->options->is_quiet_network || global_draw(global, 2) == 0) {
        run->cluster_options.deadline_ms = 1000; /* the default */
    }
}

/* A third region sometimes gets no replica, and its clients then use the original. */
static void prepare(struct feature_run *run, void *state) {
    struct global_run *global = state;
    struct global_operator *admin = &global->admin;
    uint32_t regions = all_regions(global) & ~(1U << FIRST_HOME);
    global->history.has_true_clocks = !run->nemesis.enabled[FAULT_CLOCK] && !run->nemesis.enabled[FAULT_FAR_CLOCK];
    if (run->regions.count > 2 && global_draw(global, 4) == 0) {
        regions ^= 1U << draw_region(global, regions);
    }
    const uint32_t late = global_draw(global, 3) == 0 ? 1U << draw_region(global, regions) : 0;
    admin->leaver = global_draw(global, 3) == 0 ? 1U << draw_region(global, regions) : 0;
    admin->changes_indexes = global_draw(global, 2) == 0;
    feature_run_describe(run, "%s%s%s", late != 0 ? " late-replica" : "", admin->leaver != 0 ? " removals" : "",
                         admin->changes_indexes ? " schema-changes" : "");
    global_operator_create_table(global);
    admin->additions = regions & ~late;
    global_clients_run(global, 2 * BUSY_THINK_MS);
    global_operator_start(global);
    global_operator_finish(global);
    admin->additions = late;
}

static void start(struct feature_run *run, void *state) {
    struct global_run *global = state;
    if (!run->options->is_quiet_network) {
        ambush_start(&global->ambush, &run->nemesis, NULL, run->options->seed);
        ambush_aim(&global->ambush, ambushed_steps, sizeof(ambushed_steps) / sizeof(ambushed_steps[0]));
    }
    global->admin.is_restless = true;
    global->admin.toggles_due = global->admin.leaver != 0 ? 1 + global_draw(global, 2) : 0;
    global_operator_start(global);
    global_clients_run(global, global_draw(global, 2) == 0 ? BUSY_THINK_MS : 2 * BUSY_THINK_MS);
}

static void watch(struct feature_run *run, void *state, struct node *node, const struct trace_record *record) {
    struct global_run *global = state;
    (void)run;
    global->clock_lead_ms =
        node->clock_offset_ms > global->clock_lead_ms ? node->clock_offset_ms : global->clock_lead_ms;
    ambush_watch(&global->ambush, node, record);
}

static void stop_faults(struct feature_run *run, void *state) {
    struct global_run *global = state;
    (void)run;
    ambush_stop(&global->ambush);
    global->admin.is_restless = false;
    global_clients_run(global, SLOW_THINK_MS);
}

/* A tombstone is purged only when its time has passed, which a clock that was hours ahead can have given it. */
static void advance_clocks(struct global_run *global) {
    struct cluster *cluster = &global->run->cluster;
    const int64_t offset_ms = global->clock_lead_ms + CLOCK_MARGIN_MS;
    for (uint32_t i = 0; !global->history.has_true_clocks && i < cluster->node_count; i++) {
        node_set_clock(&cluster->nodes[i], offset_ms, 0);
    }
}

/* The checks of the other features come first, and need a cluster without writes. */
static void stop(struct feature_run *run, void *state) {
    (void)run;
    global_operator_stop(state);
    global_clients_stop(state);
}

static void finish_changes(struct global_run *global) {
    advance_clocks(global);
    global_clients_run(global, SLOW_THINK_MS);
    global_operator_start(global);
    global_operator_finish(global);
    global_clients_stop(global);
}

/* ---- a separation ---- */

static void restart_region(struct global_run *global, uint32_t region) {
    struct feature_run *run = global->run;
    feature_run_describe(run, " restart");
    global_clients_stop(global);
    for (struct node *node = run->cluster.nodes; node < run->cluster.nodes + run->cluster.node_count; node++) {
        if (node->region == region) {
            (void)nemesis_crash(&run->nemesis, node, RESTART_MS_MAX);
        }
    }
    feature_run_pass_s(run, RECOVERY_S);
    global_clients_run(global, BUSY_THINK_MS);
    feature_run_pass_s(run, 2);
}

static void separate(struct global_run *global) {
    struct feature_run *run = global->run;
    const uint32_t listed = global->replicas | 1U << FIRST_HOME;
    const uint32_t region = draw_region(global, listed);
    feature_run_describe(run, " cut-off=r%u", region);
    global_await_active(global);
    feature_run_fail(run, disk_loss_await_ready(&run->cluster));
    global->must_serve = listed;
    global_set_cut_off(global, region, true);
    global_clients_run(global, BUSY_THINK_MS);
    feature_run_pass_s(run, 2 + global_draw(global, 4));
    if (global_draw(global, 3) == 0) {
        restart_region(global, region);
    }
    global_clients_stop(global);
    global->must_serve = 0;
    feature_run_fail(run, global_stores_check_backlog(global));
    global_set_cut_off(global, region, false);
}

/* ---- a new home, or a loss ---- */

struct home_move {
    struct line_client client;
    uint32_t region;
    bool is_done;
};

static void ask_move(struct line_client *client, struct buffer *request) {
    const struct home_move *move = CONTAINER_OF(client, struct home_move, client);
    if (!move->is_done) {
        buffer_append_view(request, VIEW("GRAMME.KEYSPACE SET @dynamodb-tables home-region "));
        buffer_append_view(request, sim_region_name(move->region));
        buffer_append_byte(request, '\n');
    }
}

static void take_move(struct line_client *client, const struct resp_reply *reply) {
    CONTAINER_OF(client, struct home_move, client)->is_done = reply != NULL && reply->kind != RESP_REPLY_ERROR;
}

static void move_home(struct global_run *global) {
    struct feature_run *run = global->run;
    struct home_move move = {.client = {.cluster = &run->cluster,
                                        .rng = &run->rng,
                                        .think_ms = 1000,
                                        .patience_ms = SWITCH_PATIENCE_MS,
                                        .ask = ask_move,
                                        .take = take_move},
                             .region = draw_region(global, all_regions(global) & ~(1U << FIRST_HOME))};
    feature_run_describe(run, " new-home=r%u", move.region);
    global->home = move.region;
    global_history_set_switching(&global->history, FIRST_HOME, true);
    line_client_start(&move.client);
    link_faults_start(&run->link_faults);
    pass_ms_below(global, 4000);
    link_faults_heal(&run->link_faults);
    global_clients_run(global, SLOW_THINK_MS);
    for (uint32_t waited = 0; !move.is_done && !run->world.failed; waited++) {
        feature_run_fail(run, waited < SWITCH_S_MAX ? NULL : "liveness: the tables' home does not move");
        feature_run_pass_s(run, 1);
    }
    line_client_stop(&move.client);
}

/* The clients of regions without a replica share the fate of the original. */
static void lose_data(struct global_run *global) {
    static const char *const names[] = {
        [LOSS_OF_MAJORITY] = "majority", [LOSS_OF_DISKS] = "disks", [LOSS_OF_REGION] = "region"};
    struct feature_run *run = global->run;
    const uint32_t region = draw_region(global, global->replicas | 1U << FIRST_HOME);
    const enum loss_kind kind = (enum loss_kind)global_draw(global, sizeof(names) / sizeof(names[0]));
    feature_run_describe(run, " lost-%s=r%u", names[kind], region);
    global->history.damaged = region == FIRST_HOME ? all_regions(global) & ~global->replicas : 1U << region;
    global->history.awaits_loss = true;
    feature_run_pass_s(run, 1);
    majority_loss_inflict(run, region, kind);
    global->home = (uint32_t)__builtin_ctz(cluster_serving_regions(&run->cluster));
}

static void note_loss(struct feature_run *run, void *state) {
    struct global_run *global = state;
    (void)run;
    global->history.awaits_loss = false;
    global_clients_run(global, SLOW_THINK_MS);
}

static void check(struct feature_run *run, void *state) {
    struct global_run *global = state;
    const uint32_t ending = global_draw(global, 6);
    const bool loses = !run->options->has_one_replica &&
                       (run->options->loses_majority || (ending < 2 && !run->options->is_quiet_network));
    const bool moves = !loses && ending == 2;
    finish_changes(global);
    global->is_disrupted = true;
    if (global->replicas != 0) {
        separate(global);
    }
    global_audit(global, !(loses || moves) || global_draw(global, 4) == 0);
    majority_loss_check_unreported(run);
    if ((loses || moves) && !run->world.failed) {
        global_clients_run(global, BUSY_THINK_MS);
        (loses ? lose_data : move_home)(global);
        feature_run_pass_s(run, REVIEW_S);
        global_clients_stop(global);
        global_audit(global, true);
    } else if (run->options->has_small_disks && !run->world.failed) {
        global_bulk_fill_disks(global);
    } else if (ending == 3 && !run->world.failed) {
        global_bulk_cross_narrow_link(global);
    }
}

static void release(struct feature_run *run, void *state) {
    struct global_run *global = state;
    run->result->excuses.granted[EXCUSE_REGION_LOST] += global->history.late_copies;
    global_history_release(&global->history);
    arena_release(&global->replies);
}

const struct feature global_tables_feature = {
    .name = "global-tables",
    .state_bytes = sizeof(struct global_run),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_BEFORE_FAULTS] = prepare,
               [FEATURE_START] = start,
               [FEATURE_HEALING] = stop_faults,
               [FEATURE_STOP] = stop,
               [FEATURE_CHECK] = check,
               [FEATURE_LOSS] = note_loss,
               [FEATURE_RELEASE] = release},
    .watch = watch,
};
