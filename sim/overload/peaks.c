#include "sim/overload/peaks.h"

#include "sim/features/feature_run.h"
#include "sim/overload/effects.h"

enum {
    SHARD_CAPACITY_PER_S = 200, /* roughly, for either form of request */
    PEAK_MS_MIN = 300,
    PEAK_MS_MAX = 2500,
    REST_MS_MAX = 10000,
    TIMEOUT_MS = 1000,
    PIPELINE_TIMEOUT_MS = 10000,
};

static void change_load(struct world *world, struct world_event *event) {
    struct peaks *peaks = CONTAINER_OF(event, struct peaks, change);
    struct cluster *cluster = peaks->requests.cluster;
    const uint32_t shards = cluster->options.node_count * cluster->options.shard_count;
    const uint32_t factor = (uint32_t)rng_between(&peaks->rng, 2, 4);
    if (peaks->is_high) {
        peaks_stop(peaks);
        world_schedule(world, event, rng_below(&peaks->rng, REST_MS_MAX * NS_PER_MS));
        return;
    }
    world_trace(world, "a peak of load begins");
    peaks->is_high = true;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        cluster->nodes[i].cpu_slowdown = PEAKS_SLOWDOWN + (uint32_t)rng_below(&peaks->rng, PEAKS_SLOWDOWN);
    }
    if (rng_below(&peaks->rng, 3) == 0) {
        crowd_run_closed_loop(&peaks->pipelines, factor * shards);
    } else {
        crowd_set_rate(&peaks->requests, factor * shards * SHARD_CAPACITY_PER_S);
    }
    world_schedule(world, event, rng_between(&peaks->rng, PEAK_MS_MIN, PEAK_MS_MAX) * NS_PER_MS);
}

void peaks_start(struct peaks *peaks, struct cluster *cluster, uint64_t seed, bool may_write) {
    rng_init(&peaks->rng, hash64(VIEW("peaks"), seed));
    peaks->requests = (struct crowd){.cluster = cluster,
                                     .rng = &peaks->rng,
                                     .form = may_write && seed % 2 == 0 ? &linearizable_mset : &wide_mget,
                                     .timeout_ms = TIMEOUT_MS,
                                     .retries = 1};
    peaks->pipelines = (struct crowd){.cluster = cluster,
                                      .rng = &peaks->rng,
                                      .form = may_write ? &linearizable_pipeline : &read_pipeline,
                                      .timeout_ms = PIPELINE_TIMEOUT_MS};
    crowd_init(&peaks->requests);
    crowd_init(&peaks->pipelines);
    peaks->change.happen = change_load;
    world_schedule(cluster->world, &peaks->change, rng_below(&peaks->rng, REST_MS_MAX / 2 * NS_PER_MS));
}

void peaks_stop(struct peaks *peaks) {
    struct world *world = peaks->requests.cluster->world;
    world_trace(world, "the load is normal");
    peaks->is_high = false;
    crowd_set_rate(&peaks->requests, 0);
    crowd_set_rate(&peaks->pipelines, 0);
    world_cancel(world, &peaks->change);
}

void peaks_release(struct peaks *peaks) {
    crowd_release(&peaks->requests);
    crowd_release(&peaks->pipelines);
}

/* ---- beside other features ---- */

static bool may_write(const struct run_options *options) {
    return run_has_linearizable_keys(options) && !run_has_eventual_features(options) && !options->has_small_disks &&
           !options->has_regions && options->serial_workloads == 0;
}

static void configure(struct feature_run *run, void *state) {
    (void)state;
    run->cluster_options.cpu_slowdown = PEAKS_SLOWDOWN;
    if (may_write(run->options)) {
        keyspace_make_linearizable(feature_run_add_keyspace(run, VIEW(OVERLOAD_LINEARIZABLE)));
    }
}

static void start(struct feature_run *run, void *state) {
    peaks_start(state, &run->cluster, run->options->seed, may_write(run->options));
}

static void stop(struct feature_run *run, void *state) {
    (void)run;
    peaks_stop(state);
}

static void check(struct feature_run *run, void *state) {
    const struct crowd *requests = &((struct peaks *)state)->requests;
    feature_run_describe(run, " heavy-served=%llu heavy-refused=%llu",
                         (unsigned long long)requests->counts[ATTEMPT_SERVED],
                         (unsigned long long)requests->counts[ATTEMPT_REFUSED]);
    if (requests->form->is_marked) {
        feature_run_await_equal_replicas(run);
        feature_run_fail(run, effects_problem(requests));
    }
}

static void release(struct feature_run *run, void *state) {
    (void)run;
    peaks_release(state);
}

const struct feature peaks_feature = {
    .name = "peaks",
    .state_bytes = sizeof(struct peaks),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_START] = start,
               [FEATURE_HEALING] = stop,
               [FEATURE_CHECK] = check,
               [FEATURE_RELEASE] = release},
};
