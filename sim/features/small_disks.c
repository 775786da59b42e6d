/* Clients fill small disks while the usual faults strike (--small-disks). They go on for a few seconds after the
 * faults. The seed then chooses one of the manual's remedies, and nobody restarts a node. It checks G34:
 *
 * - No node ever stores more than its disk holds.
 * - A membership change that adds large machines is committed, however full the old ones are. It ends if their new
 *   shares fit.
 * - Once the live data fits, every disk has room again, the replicas become equal, and every write succeeds.
 * - The acknowledged keys that were not deleted are still there (G1). */
#include "sim/world/disk_size.h"
#include "base/numbers.h"
#include "core/api.h"
#include "sim/features/feature_run.h"
#include "sim/clients/line_client.h"

#include <stdio.h>

enum { CLIENTS = 2, KEYS = 600, KEPT_EVERY = 23, NEW_KEYS = 30, TEXT_SIZE = 200, HALF = 500000 };
enum { DISK_BYTES_MIN = 700000, DISK_BYTES_MAX = 1600000, VALUE_BYTES_MIN = 1500, VALUE_BYTES_MAX = 3500 };
enum { FILLING_S = 8, SHARED_FILLING_S = 10, TTL_S = 20, RECOVERY_S_MAX = 300 };

enum remedy { REMEDY_DELETE, REMEDY_EXPIRE, REMEDY_FLUSH, REMEDY_GROW, REMEDIES };
enum key_kind { KIND_STRING, KIND_HASH, KIND_LINEARIZABLE, KIND_IN_TRANSACTION, KINDS };
enum task { TASK_FILL, TASK_DELETE, TASK_FLUSH, TASK_READ, TASK_WRITE_NEW };

struct writer {
    struct line_client client;
    struct small_disks *disks;
    uint32_t key; /* of its current request; KEYS or more once its task is done */
};

struct small_disks {
    struct feature_run *run;
    enum remedy remedy;
    enum task task;
    struct world_event filling; /* its start */
    struct writer writers[CLIENTS];
    bool was_acknowledged[KEYS];
};

static bool is_kept(const struct small_disks *disks, uint32_t key) {
    return key % KEPT_EVERY == 0 && disks->remedy != REMEDY_FLUSH;
}

/* ---- requests ---- */

static const char *prefix_of(uint32_t key) {
    return key % KINDS == KIND_LINEARIZABLE ? "ledger:" : "bulk:";
}

static void add_command(struct buffer *request, const char *command, uint32_t key, const char *rest) {
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof(text), "%s %s%u%s", command, prefix_of(key), key, rest);
    buffer_append_view(request, view_of_string(text));
}

static void add_write(struct small_disks *disks, struct buffer *request, uint32_t key) {
    const enum key_kind kind = key % KINDS;
    const bool expires = disks->remedy == REMEDY_EXPIRE && !is_kept(disks, key);
    const bool is_transaction = kind == KIND_IN_TRANSACTION || (kind == KIND_HASH && expires);
    char ttl[TEXT_SIZE];
    (void)snprintf(ttl, sizeof(ttl), " %d%c", TTL_S, kind == KIND_HASH ? '\n' : ' ');
    buffer_append_view(request, is_transaction ? VIEW("MULTI\n") : VIEW(""));
    if (kind == KIND_HASH) {
        add_command(request, "HSET", key, " field ");
    } else {
        add_command(request, expires ? "SETEX" : "SET", key, expires ? ttl : " ");
    }
    for (uint64_t left = rng_between(&disks->run->rng, VALUE_BYTES_MIN, VALUE_BYTES_MAX); left > 0; left--) {
        buffer_append_byte(request, 'v');
    }
    buffer_append_byte(request, '\n');
    if (kind == KIND_HASH && expires) {
        add_command(request, "EXPIRE", key, ttl);
    }
    buffer_append_view(request, kind == KIND_IN_TRANSACTION ? VIEW("INCR bulk:writes\n") : VIEW(""));
    buffer_append_view(request, is_transaction ? VIEW("EXEC\n") : VIEW(""));
}

static bool task_covers(const struct small_disks *disks, uint32_t key) {
    switch (disks->task) {
    case TASK_DELETE:
        return !is_kept(disks, key);
    case TASK_FLUSH:
        return key == 0;
    case TASK_READ:
        return is_kept(disks, key) && disks->was_acknowledged[key];
    case TASK_WRITE_NEW:
        return key < NEW_KEYS;
    default:
        return true;
    }
}

static void ask(struct line_client *client, struct buffer *request) {
    struct writer *writer = CONTAINER_OF(client, struct writer, client);
    struct small_disks *disks = writer->disks;
    while (writer->key < KEYS && !task_covers(disks, writer->key)) {
        writer->key += CLIENTS;
    }
    if (writer->key >= KEYS) {
        buffer_append_view(request, VIEW("PING\n"));
    } else if (disks->task == TASK_FLUSH) {
        buffer_append_view(request, VIEW("FLUSHALL\n"));
    } else if (disks->task == TASK_DELETE || disks->task == TASK_READ) {
        add_command(request, disks->task == TASK_DELETE ? "DEL" : "EXISTS", writer->key, "\n");
    } else {
        add_write(disks, request, writer->key + (disks->task == TASK_WRITE_NEW ? KEYS : 0));
    }
}

static void check_sizes(struct feature_run *run) {
    for (const struct node *node = run->cluster.nodes; node < run->cluster.nodes + run->cluster.node_count; node++) {
        feature_run_fail(run, node_disk_overflows(node) ? "G34: a node has used up its reserve" : NULL);
    }
}

static void take(struct line_client *client, const struct resp_reply *reply) {
    struct writer *writer = CONTAINER_OF(client, struct writer, client);
    struct small_disks *disks = writer->disks;
    struct feature_run *run = disks->run;
    if (writer->key >= KEYS) {
        return;
    }
    reply = reply != NULL && reply->count > 0 ? &reply->items[0] : reply;
    const bool is_ok = reply != NULL && reply->kind != RESP_REPLY_ERROR;
    const struct view text = reply == NULL ? VIEW("in doubt") : is_ok ? VIEW("done") : reply->text;
    world_trace(&run->world, "key %u: %.*s", writer->key, (int)text.size, (const char *)text.data);
    *(reply == NULL ? &run->result->in_doubt : is_ok ? &run->result->ok : &run->result->failed) += 1;
    check_sizes(run);
    if (disks->task == TASK_FILL) {
        disks->was_acknowledged[writer->key] |= is_ok;
        writer->key = (writer->key + CLIENTS) % KEYS;
        return;
    }
    if (disks->task == TASK_WRITE_NEW && !is_ok) {
        feature_run_fail(run, "G34: a write fails although all disks have room");
    } else if (disks->task == TASK_READ && is_ok && reply->integer != 1) {
        feature_run_fail(run, "G1: an acknowledged key is gone");
    }
    writer->key += is_ok ? CLIENTS : 0;
}

/* ---- tasks ---- */

static void begin_task(struct small_disks *disks, enum task task) {
    disks->task = task;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        disks->writers[i] = (struct writer){
            .client = {.cluster = &disks->run->cluster, .rng = &disks->run->rng, .ask = ask, .take = take},
            .disks = disks,
            .key = i};
        line_client_start(&disks->writers[i].client);
    }
}

static void stop(struct feature_run *run, void *state) {
    (void)run;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        line_client_stop(&((struct small_disks *)state)->writers[i].client);
    }
}

static void trace_metric(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    const struct node *node = self;
    if (kind != FIGURE_COUNT && value != 0) {
        world_trace(node->cluster->world, "node %u has %.*s %llu", node->index, (int)name.size, (const char *)name.data,
                    (unsigned long long)value);
    }
}

/* The gauges show what holds up the purge or the move. */
static void trace_metrics(struct cluster *cluster) {
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node->is_up && i < node->shard_count; i++) {
            core_list_metrics(node->shards[i].assembly.core, &(struct figure_list){node, trace_metric});
        }
    }
}

static void await(struct small_disks *disks, bool (*is_so)(const struct small_disks *), const char *problem) {
    for (uint32_t waited = 0; waited < RECOVERY_S_MAX && !disks->run->world.failed && !is_so(disks); waited++) {
        feature_run_pass_s(disks->run, 1);
        check_sizes(disks->run);
    }
    if (!disks->run->world.failed && !is_so(disks)) {
        trace_metrics(&disks->run->cluster);
        feature_run_fail(disks->run, problem);
    }
}

static bool task_is_done(const struct small_disks *disks) {
    bool is_done = true;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        is_done = is_done && disks->writers[i].key >= KEYS;
    }
    return is_done;
}

static void run_task(struct small_disks *disks, enum task task, const char *problem) {
    begin_task(disks, task);
    await(disks, task_is_done, problem);
    stop(disks->run, disks);
}

/* ---- remedies ---- */

static uint32_t count_disks(const struct small_disks *disks, enum space_level level) {
    const struct cluster *cluster = &disks->run->cluster;
    uint32_t count = 0;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        count += node_takes_part(node) && node->disk_space.level >= level ? 1 : 0;
    }
    return count;
}

/* The new keys of the last task must fit too. */
static bool all_have_room(const struct small_disks *disks) {
    const struct cluster *cluster = &disks->run->cluster;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) &&
            disk_space_until(&node->disk_space, SPACE_LOW) < (uint64_t)NEW_KEYS * VALUE_BYTES_MAX) {
            return false;
        }
    }
    return true;
}

static bool move_has_ended(const struct small_disks *disks) {
    return steward_is_done(&disks->run->nemesis.steward);
}

static bool move_is_committed(const struct small_disks *disks) {
    const enum ring_phase phase = ring_phase(disks->run->cluster.ring);
    return phase == RING_SETTLING || phase == RING_REST;
}

/* Each key counts with the largest size, which leaves a margin for the records' overhead. */
static bool share_fits(const struct small_disks *disks, const struct node *node) {
    struct cluster *cluster = &disks->run->cluster;
    struct disk_space space = node->disk_space;
    space.data_bytes = 0;
    for (uint32_t key = 0; key < KEYS; key++) {
        char name[TEXT_SIZE];
        (void)snprintf(name, sizeof(name), "%s%u", prefix_of(key), key);
        const struct partition partition = ring_partition_of_key(cluster->ring, view_of_string(name));
        for (uint32_t i = 0; disks->was_acknowledged[key] && i < ring_replica_count(cluster->ring); i++) {
            const struct member_index replica = ring_preference(cluster->ring, partition)[i];
            space.data_bytes += cluster_node_of_member(cluster, replica) == node ? VALUE_BYTES_MAX : 0;
        }
    }
    space.free_bytes = space.total_bytes - min_u64(space.total_bytes, space.data_bytes);
    return disk_space_takes_handoffs(&space);
}

static void add_machines(struct small_disks *disks) {
    struct feature_run *run = disks->run;
    const uint32_t count = (uint32_t)rng_between(&run->rng, 1, run->cluster.options.spare_count);
    nemesis_start_steward(&run->nemesis);
    run->nemesis.steward.is_resting = true;
    for (uint32_t tries = 0; tries < RECOVERY_S_MAX && !ring_has_moved(run->cluster.ring); tries++) {
        steward_join(&run->nemesis.steward, count);
        feature_run_pass_s(run, 1);
    }
    feature_run_fail(run, ring_has_moved(run->cluster.ring) ? NULL : "G34: no machine can be added");
    await(disks, move_is_committed, "G34: adding machines is never committed");
    bool fits = true;
    for (uint32_t i = 0; i < run->cluster.options.node_count; i++) {
        fits = fits && share_fits(disks, &run->cluster.nodes[i]);
    }
    feature_run_describe(run, fits ? " shares-fit" : " shares-too-large");
    if (fits) {
        await(disks, move_has_ended, "G34: adding machines does not end");
    }
    steward_tell(&run->nemesis.steward);
}

/* Healing leaves the clocks wrong, and a flush tells the operator to correct those that are over a minute apart. */
static void correct_distant_clocks(struct feature_run *run) {
    struct cluster *cluster = &run->cluster;
    if (cluster_clocks(cluster).fastest_ms - cluster_clocks(cluster).slowest_ms > CLOCK_SKEW_LIMIT_MS) {
        feature_run_describe(run, " clocks-corrected");
        for (uint32_t i = 0; i < cluster->node_count; i++) {
            node_set_clock(&cluster->nodes[i], 0, 0);
        }
    }
}

static void apply_remedy(struct small_disks *disks) {
    if (disks->remedy == REMEDY_FLUSH) {
        correct_distant_clocks(disks->run);
    }
    if (disks->remedy == REMEDY_GROW) {
        add_machines(disks);
    }
    if (disks->remedy == REMEDY_EXPIRE) {
        feature_run_pass_s(disks->run, TTL_S);
    } else {
        run_task(disks, disks->remedy == REMEDY_FLUSH ? TASK_FLUSH : TASK_DELETE, "G34: keys cannot be deleted");
    }
}

/* ---- phases ---- */

static void configure(struct feature_run *run, void *state) {
    static const char *const names[REMEDIES] = {"delete", "expire", "flush", "grow"};
    struct small_disks *disks = state;
    struct keyspace *bulk = feature_run_add_keyspace(run, VIEW("bulk:"));
    if (rng_chance(&run->rng, HALF) && !run->options->has_strict_quorums) {
        bulk->primary_read_quorum = bulk->primary_write_quorum = 0;
    }
    keyspace_make_linearizable(feature_run_add_keyspace(run, VIEW("ledger:")));
    disks->run = run;
    /* The checkers of other features expect no flush, and share_fits() knows only this one's keys. */
    disks->remedy = (enum remedy)(run->options->seed % (run->feature_count > 1 ? REMEDY_FLUSH : REMEDIES));
    feature_run_describe(run, " %s %s", bulk->primary_write_quorum == 0 ? "sloppy" : "strict", names[disks->remedy]);
}

/* Each disk gets room for what the other features have stored, and for the reserves that grow with it. */
static void start_filling(struct world *world, struct world_event *event) {
    struct small_disks *disks = CONTAINER_OF(event, struct small_disks, filling);
    struct feature_run *run = disks->run;
    const bool are_equal = rng_chance(&run->rng, HALF);
    world_cancel(world, event);
    for (struct node *node = run->cluster.nodes; node < run->cluster.nodes + run->cluster.options.node_count; node++) {
        const uint64_t bytes = are_equal ? DISK_BYTES_MIN : rng_between(&run->rng, DISK_BYTES_MIN, DISK_BYTES_MAX);
        node_set_disk_size(node, bytes + (run->feature_count > 1 ? 3 * memory_leaf_bytes(node->leaf) : 0));
    }
    begin_task(disks, TASK_FILL);
}

/* Nothing promises that a random membership change fits on the disks, or that a TTL from a far clock ends soon. No
 * remedy removes the data of other features, so those have small disks only for the last seconds of the faults. */
static void start(struct feature_run *run, void *state) {
    struct small_disks *disks = state;
    const uint64_t time_ns = run->options->time_ns;
    run->nemesis.enabled[FAULT_MEMBERS] = false;
    run->nemesis.enabled[FAULT_FAR_CLOCK] &= disks->remedy != REMEDY_EXPIRE;
    disks->filling.happen = start_filling;
    world_schedule(&run->world, &disks->filling,
                   run->feature_count > 1 ? time_ns - min_u64(time_ns, SHARED_FILLING_S * NS_PER_S) : 0);
}

static void check(struct feature_run *run, void *state) {
    struct small_disks *disks = state;
    begin_task(disks, TASK_FILL);
    feature_run_pass_s(run, FILLING_S);
    stop(run, disks);
    feature_run_describe(run, " full=%u exhausted=%u", count_disks(disks, SPACE_FULL),
                         count_disks(disks, SPACE_EXHAUSTED));
    apply_remedy(disks);
    await(disks, move_has_ended, "G34: a move does not end although the live data fits");
    await(disks, all_have_room, "G34: a disk stays full although the live data fits");
    feature_run_await_equal_replicas(run);
    await(disks, all_have_room, "G34: a disk stays full after its repair");
    run_task(disks, TASK_READ, "liveness: a key cannot be read after healing");
    run_task(disks, TASK_WRITE_NEW, "G34: a write gets no answer");
    for (uint32_t i = 0; i < run->cluster.options.node_count; i++) {
        node_set_disk_size(&run->cluster.nodes[i], 0);
    }
}

const struct feature small_disks_feature = {
    .name = "small-disks",
    .state_bytes = sizeof(struct small_disks),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_START] = start,
               [FEATURE_STOP] = stop,
               [FEATURE_CHECK] = check},
};
