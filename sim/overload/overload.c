/* Checks that load is not a failure (--overload, G18). No fault is injected, and the checks have no excuses.
 *
 * A run measures the cluster's capacity for one kind of heavy request, and then offers several times as much. Some runs
 * add pipelines, or have only those. Quiet clients work all the time.
 *
 * - No node finds a peer silent, suspects one or becomes impaired, and no partition changes its leader.
 * - Quiet clients and pipelines get no error. Heavy requests may be refused or time out, but get no other error.
 * - The goodput does not collapse during the peak, and a refused write has no effect.
 * - Five seconds after the load has dropped and the pipelines have drained, every attempt is served. */
#include "base/numbers.h"
#include "consensus/terms.h"
#include "shared/shard_state.h"
#include "sim/features/feature_run.h"
#include "sim/overload/effects.h"

#include <stdio.h>

enum {
    SLOWDOWN_MIN = 20,
    SLOWDOWN_MAX = 40,
    TIMEOUT_MS = 1000,
    PATIENT_TIMEOUT_MS = 30000,
    QUIET_THINK_MS = 400,
    QUIET_CONNECTIONS = 2,
    CAPACITY_CONNECTIONS_PER_SHARD = 4,
    TABLE_BUCKETS = 8,
    GOODPUT_PERCENT_MIN = 30,
    NORMAL_LOAD_PERCENT = 40,
    RECOVERY_S = 5,
    POLL_MS = 100,
};

static const struct request_form *const heavy_forms[] = {NULL,       &table_query, &linearizable_mset,
                                                         &wide_mget, &table_scan,  &table_batch};
static const struct request_form *const pipeline_forms[] = {&write_pipeline, &linearizable_pipeline, &read_pipeline};

struct overload {
    struct feature_run *run;
    struct crowd heavy, pipelines, quiet[QUIET_FORMS];
    const char *period; /* NULL while the cluster starts */
    bool may_refuse;
    uint32_t capacity_per_s;
    uint64_t served_before_peak;
    uint64_t elections;
};

/* ---- checks ---- */

static void fail(const struct overload *overload, const char *subject, const char *problem, struct view detail) {
    char text[sizeof(overload->run->result->violation)];
    (void)snprintf(text, sizeof(text), "G18 %s, at %.6f s: %s %s: %.*s", overload->period,
                   (double)overload->run->world.now.ns / 1e9, subject, problem, (int)detail.size,
                   (const char *)detail.data);
    feature_run_fail(overload->run, text);
}

static void on_problem(void *owner, const struct crowd *crowd, enum attempt_end end, struct view text) {
    const struct overload *overload = owner;
    const bool is_heavy = crowd == &overload->heavy || crowd == &overload->pipelines;
    if (crowd != &overload->heavy || !overload->may_refuse || end == ATTEMPT_FAILED) {
        fail(overload, crowd->form->name, is_heavy ? "of a heavy client fails" : "of a quiet client fails", text);
    }
}

static const char *false_alarm(enum trace_kind kind) {
    switch (kind) {
    case TRACE_PEER_SILENT:
        return "finds a peer silent";
    case TRACE_LINK_DOWN:
        return "gives up a link";
    case TRACE_SUSPECTED:
    case TRACE_DIED:
        return "suspects a peer";
    case TRACE_IMPAIRED:
        return "is impaired";
    default:
        return NULL;
    }
}

static void watch(struct feature_run *run, void *state, struct node *node, const struct trace_record *record) {
    const struct overload *overload = state;
    (void)run;
    if (overload->period != NULL && false_alarm(record->kind) != NULL) {
        fail(overload, node->addresses.client, false_alarm(record->kind),
             view_of_string(record->text != NULL ? record->text : "no fault was injected"));
    }
}

static uint64_t count_elections(const struct cluster *cluster) {
    uint64_t count = 0;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node->is_up && i < node->shard_count; i++) {
            count += node->shards[i].shard->leaders->elections;
        }
    }
    return count;
}

static void begin_period(struct overload *overload, const char *period) {
    if (count_elections(&overload->run->cluster) != overload->elections) {
        fail(overload, "a partition", "has elected a leader again", VIEW("no fault was injected"));
    }
    overload->period = period;
    world_trace(&overload->run->world, "the checks are now those %s", period);
}

/* Pipelines take their own share of the time, so beside them the goodput has no lower limit. */
static void check_goodput(struct overload *overload) {
    struct feature_run *run = overload->run;
    const uint64_t served = overload->heavy.counts[ATTEMPT_SERVED] - overload->served_before_peak;
    const uint64_t percent = 100 * served * NS_PER_S / run->options->time_ns / max_u64(overload->capacity_per_s, 1);
    feature_run_describe(run, " goodput=%u%%", (unsigned)percent);
    if (percent < GOODPUT_PERCENT_MIN && overload->pipelines.form == NULL) {
        fail(overload, overload->heavy.form->name, "collapses", VIEW("its goodput is far below the capacity"));
    }
}

/* ---- clients ---- */

static void init_crowd(struct overload *overload, struct crowd *crowd, const struct request_form *form,
                       uint32_t timeout_ms) {
    *crowd = (struct crowd){.cluster = &overload->run->cluster,
                            .rng = &overload->run->rng,
                            .form = form,
                            .timeout_ms = timeout_ms,
                            .on_problem = on_problem,
                            .owner = overload};
    crowd_init(crowd);
}

static void await_end(struct world *world, const struct crowd *crowd) {
    while (crowd->active > 0 && !world->failed) {
        world_run(world, instant_after_ms(world->now, POLL_MS));
    }
}

static void send_each(struct overload *overload, const struct request_form *form, uint32_t count) {
    struct crowd crowd;
    init_crowd(overload, &crowd, form, PATIENT_TIMEOUT_MS);
    crowd.requests_max = count;
    crowd_run_closed_loop(&crowd, 1);
    await_end(&overload->run->world, &crowd);
    crowd_release(&crowd);
}

static uint32_t count_shards(const struct feature_run *run) {
    return run->cluster_options.node_count * run->cluster_options.shard_count;
}

/* ---- phases of the run ---- */

static void configure(struct feature_run *run, void *state) {
    struct cluster_options *options = &run->cluster_options;
    ((struct overload *)state)->run = run;
    run->keyspaces.keyspaces[0].primary_read_quorum = run->keyspaces.keyspaces[0].primary_write_quorum = 0;
    keyspace_make_linearizable(feature_run_add_keyspace(run, VIEW(OVERLOAD_LINEARIZABLE)));
    options->deadline_ms = 1000;
    options->tree_limits = FOREST_DEFAULT_LIMITS;
    options->buffer_bytes *= 1024; /* either no record cache, or one for all data */
    options->cpu_slowdown = (uint32_t)rng_between(&run->rng, SLOWDOWN_MIN, SLOWDOWN_MAX);
    feature_run_describe(run, " slowdown=%u", options->cpu_slowdown);
}

static void prepare(struct feature_run *run, void *state) {
    struct overload *overload = state;
    overload->period = "while the data is loaded";
    for (struct node *node = run->cluster.nodes; node < run->cluster.nodes + run->cluster.node_count; node++) {
        node->cpu_slowdown += (uint32_t)rng_below(&run->rng, node->cpu_slowdown / 4);
    }
    send_each(overload, &create_table, CREATE_TABLE_REQUESTS);
    send_each(overload, &fill_table, FILL_TABLE_REQUESTS);
    send_each(overload, &fill_keys, FILL_KEYS_REQUESTS);
    overload->elections = count_elections(&run->cluster);
    run->cluster.longest_turn_ns = 0;
    begin_period(overload, "before the peak");
    for (uint32_t i = 0; i < QUIET_FORMS; i++) {
        init_crowd(overload, &overload->quiet[i], &quiet_forms[i], TIMEOUT_MS);
        overload->quiet[i].think_ms = QUIET_THINK_MS;
        crowd_run_closed_loop(&overload->quiet[i], QUIET_CONNECTIONS);
    }
}

static void begin_heavy_load(struct overload *overload) {
    struct feature_run *run = overload->run;
    struct crowd *heavy = &overload->heavy;
    const uint32_t factor = (uint32_t)rng_between(&run->rng, 2, 5);
    /* Only the leaders of its buckets serve a Scan. Connections for further shards would be an overload already. */
    const uint64_t shards = min_u64(count_shards(run), heavy->form == &table_scan ? TABLE_BUCKETS : UINT32_MAX);
    crowd_run_closed_loop(heavy, CAPACITY_CONNECTIONS_PER_SHARD * (uint32_t)shards);
    feature_run_pass_s(run, heavy->form == &table_batch ? 2 : 0); /* writes are faster while the trees are shallow */
    const uint64_t served_before = heavy->counts[ATTEMPT_SERVED];
    feature_run_pass_s(run, 1);
    overload->served_before_peak = heavy->counts[ATTEMPT_SERVED];
    overload->capacity_per_s = (uint32_t)(overload->served_before_peak - served_before);
    overload->may_refuse = true;
    heavy->retries = 2;
    crowd_set_rate(heavy, factor * overload->capacity_per_s);
    feature_run_describe(run, " %s=%ux%u/s", heavy->form->name, factor, overload->capacity_per_s);
}

static void begin_peak(struct feature_run *run, void *state) {
    struct overload *overload = state;
    const struct request_form *form = heavy_forms[run->options->seed % (sizeof(heavy_forms) / sizeof(heavy_forms[0]))];
    init_crowd(overload, &overload->heavy, form, TIMEOUT_MS);
    init_crowd(overload, &overload->pipelines, NULL, PATIENT_TIMEOUT_MS);
    if (form != NULL) {
        begin_heavy_load(overload);
    }
    if (form == NULL || rng_below(&run->rng, 4) == 0) {
        const uint32_t connections = (uint32_t)rng_between(&run->rng, 2, 8) * count_shards(run);
        overload->pipelines.form =
            pipeline_forms[rng_below(&run->rng, sizeof(pipeline_forms) / sizeof(pipeline_forms[0]))];
        crowd_run_closed_loop(&overload->pipelines, connections);
        feature_run_describe(run, " %s=%u", overload->pipelines.form->name, connections);
    }
    begin_period(overload, "during the peak");
}

static void recover(struct feature_run *run, void *state) {
    struct overload *overload = state;
    if (overload->heavy.form != NULL && !run->world.failed) {
        check_goodput(overload);
    }
    begin_period(overload, "just after the peak");
    crowd_set_rate(&overload->heavy, overload->capacity_per_s * NORMAL_LOAD_PERCENT / 100);
    crowd_set_rate(&overload->pipelines, 0);
    await_end(&run->world, &overload->pipelines);
    feature_run_pass_s(run, RECOVERY_S);
    begin_period(overload, "five seconds after the peak");
    overload->may_refuse = false;
    feature_run_pass_s(run, 1);
    crowd_set_rate(&overload->heavy, 0);
    for (uint32_t i = 0; i < QUIET_FORMS; i++) {
        crowd_set_rate(&overload->quiet[i], 0);
    }
}

static void check(struct feature_run *run, void *state) {
    struct overload *overload = state;
    begin_period(overload, "at rest");
    feature_run_await_equal_replicas(run);
    feature_run_fail(run, overload->heavy.form != NULL ? effects_problem(&overload->heavy) : NULL);
}

static void release_crowd(struct run_result *result, struct crowd *crowd) {
    result->ok += crowd->counts[ATTEMPT_SERVED];
    result->failed += crowd->counts[ATTEMPT_REFUSED];
    result->in_doubt += crowd->counts[ATTEMPT_UNANSWERED] + crowd->counts[ATTEMPT_FAILED];
    crowd_release(crowd);
}

static void release(struct feature_run *run, void *state) {
    struct overload *overload = state;
    uint64_t slowest_ns = 0;
    overload->period = NULL;
    release_crowd(run->result, &overload->heavy);
    release_crowd(run->result, &overload->pipelines);
    for (uint32_t i = 0; i < QUIET_FORMS; i++) {
        slowest_ns = max_u64(slowest_ns, overload->quiet[i].slowest_ns);
        release_crowd(run->result, &overload->quiet[i]);
    }
    feature_run_describe(run, " slowest-quiet=%ums longest-turn=%ums", (unsigned)(slowest_ns / NS_PER_MS),
                         (unsigned)(run->cluster.longest_turn_ns / NS_PER_MS));
}

const struct feature overload_feature = {
    .name = "overload",
    .state_bytes = sizeof(struct overload),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_BEFORE_FAULTS] = prepare,
               [FEATURE_START] = begin_peak,
               [FEATURE_HEALING] = recover,
               [FEATURE_CHECK] = check,
               [FEATURE_RELEASE] = release},
    .watch = watch,
};
