/* Forced removals (admin/forced_removal.h) in random runs. The "lost" members are only cut off: they go on changing
 * the membership, and come back at a random moment while survivors crash. GRAMME_SEEDS sets the number of runs. */
#include "admin/forced_removal.h"

#include "links/lane.h"
#include "members/gossip/data_loss.h"
#include "members/membership/roster.h"
#include "shared/shard_state.h"
#include "sim/world/cluster.h"

#include "budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 24, KEYS = 16, LINE_BYTES = 512, STEP_MS = 10 };

struct scene {
    struct world world;
    struct cluster cluster;
    struct rng rng;
    uint64_t seed;
    uint32_t survivors; /* the first nodes */
    char reply[LINE_BYTES];
};

static void require(const struct scene *scene, bool holds, const char *what) {
    if (!holds) {
        fail_msg("seed %llu: expected that %s; last reply: %s", (unsigned long long)scene->seed, what, scene->reply);
    }
}

static struct shard *first_shard(struct scene *scene, uint32_t node) {
    return scene->cluster.nodes[node].shards[0].shard;
}

static void check_logs(const struct scene *scene, const struct node *a, const struct node *b) {
    for (uint32_t i = 0; a->is_up && b->is_up && i < a->shard_count; i++) {
        const struct ring *ring = a->shards[i].shard->ring;
        const struct ring *other = b->shards[0].shard->ring;
        bool diverge =
            ring_version(ring) == ring_version(other) && !digest_equal(ring_digest(ring), ring_digest(other));
        require(scene, !diverge || ring_was_declared_dead(ring, b->id) || ring_was_declared_dead(other, a->id),
                "logs diverge only between a node and one that it has declared dead");
    }
}

/* Stops the nodes that are no longer members, as the server does. */
static void pass_ms(struct scene *scene, uint64_t ms) {
    struct node *nodes = scene->cluster.nodes;
    for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
        world_run(&scene->world, instant_after_ms(scene->world.now, STEP_MS));
        for (uint32_t i = 0; i < scene->cluster.node_count; i++) {
            for (uint32_t j = 0; j < scene->survivors; j++) {
                check_logs(scene, &nodes[j], &nodes[i]);
            }
            if (nodes[i].is_up && shard_standing(first_shard(scene, i)) != SHARD_IS_MEMBER) {
                require(scene, i >= scene->survivors, "survivors stay members");
                node_stop(&nodes[i]);
            }
        }
    }
}

static void on_reply(struct sim_session *session, struct view bytes) {
    struct scene *scene = session->client;
    (void)snprintf(scene->reply, LINE_BYTES, "%.*s", (int)bytes.size, (const char *)bytes.data);
}

static void on_close(struct sim_session *session) {
    (void)session;
}

/* Returns whether the command succeeded. */
static bool ask(struct scene *scene, uint32_t node, const char *line) {
    struct sim_session session = {.received = on_reply, .ended = on_close, .client = scene};
    scene->reply[0] = '\0';
    if (node_session_open(&scene->cluster.nodes[node], 0, &session)) {
        node_session_send(&session, view_of_string(line));
        node_session_send(&session, VIEW("\r\n"));
        while (scene->reply[0] == '\0' && session.node != NULL) {
            pass_ms(scene, STEP_MS);
        }
        node_session_close(&session);
    }
    return scene->reply[0] != '\0' && scene->reply[0] != '-';
}

static bool insist(struct scene *scene, const char *line) {
    for (int tries = 0; tries < 100; tries++) {
        if (ask(scene, 0, line)) {
            return true;
        }
        pass_ms(scene, 200);
    }
    return false;
}

static bool change_lost_members(struct scene *scene, const char *mode, const char *change) {
    char line[LINE_BYTES];
    int used = snprintf(line, sizeof(line), "GRAMME.MEMBERS CHANGE %s", mode);
    for (uint32_t i = scene->survivors; i < scene->cluster.node_count; i++) {
        char id[NODE_ID_TEXT_SIZE];
        node_id_to_text(scene->cluster.nodes[i].id, id);
        used += snprintf(line + used, sizeof(line) - (size_t)used, " %s %s", change, id);
    }
    return insist(scene, line);
}

static void change_weight(struct scene *scene, uint32_t node) {
    char line[LINE_BYTES];
    char id[NODE_ID_TEXT_SIZE];
    node_id_to_text(scene->cluster.nodes[node].id, id);
    (void)snprintf(line, sizeof(line), "GRAMME.MEMBERS CHANGE WEIGHT %s 3", id);
    (void)ask(scene, node, line);
}

static void set_partition(struct scene *scene, bool is_cut) {
    for (uint32_t i = 0; i < scene->survivors; i++) {
        for (uint32_t j = scene->survivors; j < scene->cluster.node_count; j++) {
            network_cut(&scene->cluster.network, i, j, is_cut);
            network_cut(&scene->cluster.network, j, i, is_cut);
        }
    }
}

static void ignore_record(void *watcher, struct sim_shard *shard, const struct watched_record *record) {
    (void)watcher;
    (void)shard;
    (void)record;
}

static struct scene *scene_new(uint64_t seed) {
    struct scene *scene = calloc(1, sizeof(*scene));
    ENSURE(scene != NULL);
    scene->seed = seed;
    struct keyspace_table keyspaces;
    struct cluster_options options = {.replica_count = 3,
                                      .partition_count = 16,
                                      .deadline_ms = 350,
                                      .exchange_period_ms = 1000,
                                      .outline_bytes = 4096,
                                      .scan_records = 4,
                                      .max_requests = 4096};
    rng_init(&scene->rng, scene->seed);
    options.node_count = (uint32_t)rng_between(&scene->rng, 3, 6);
    options.shard_count = (uint32_t)rng_between(&scene->rng, 1, 2);
    scene->survivors = (uint32_t)rng_between(&scene->rng, 1, options.node_count - 2);
    world_init(&scene->world);
    keyspace_table_init(&keyspaces);
    cluster_init(&scene->cluster, &scene->world, options, &keyspaces, rng_split(&scene->rng));
    scene->cluster.mixes_protocols = false;
    scene->cluster.watch_record = ignore_record;
    network_heal(&scene->cluster.network);
    for (uint32_t i = 0; i < options.node_count; i++) {
        node_start(&scene->cluster.nodes[i]);
    }
    pass_ms(scene, 500);
    for (int key = 0; key < KEYS; key++) {
        char line[LINE_BYTES];
        (void)snprintf(line, sizeof(line), "SET %c v", 'a' + key);
        require(scene, insist(scene, line), "a write succeeds");
    }
    require(scene, scene->seed % 2 == 0 || insist(scene, "ACL SETUSER ann on"), "a user is created");
    pass_ms(scene, 1500);
    return scene;
}

static void scene_free(struct scene *scene) {
    cluster_release(&scene->cluster);
    world_release(&scene->world);
    free(scene);
}

static bool has_surviving_replica(struct scene *scene, const struct ring *ring, char key) {
    const struct member_index *replicas = ring_preference(ring, ring_partition_of_key(ring, view_of(&key, 1)));
    for (uint32_t i = 0; i < ring_replica_count(ring); i++) {
        if (cluster_node_of(&scene->cluster, ring_member(ring, replicas[i])->id)->index < scene->survivors) {
            return true;
        }
    }
    return false;
}

static void wait_for_rest(struct scene *scene) {
    for (uint32_t i = 0; i < scene->survivors; i++) {
        for (int waited = 0; ring_phase(first_shard(scene, i)->ring) != RING_REST; waited++) {
            require(scene, waited < 600, "the change ends");
            pass_ms(scene, 100);
        }
    }
}

static void finish_removal(struct scene *scene) {
    wait_for_rest(scene);
    struct ring *before = ring_retain(first_shard(scene, 0)->ring);
    if (scene->survivors == 1) {
        change_weight(scene, 0);
        require(scene, strstr(scene->reply, "must leave the ring") != NULL, "no data moves to dead members");
    }
    require(scene, change_lost_members(scene, "", "LEAVE"), "the dead members can leave");
    wait_for_rest(scene);
    for (int key = 'a'; key < 'a' + KEYS; key++) {
        char line[LINE_BYTES];
        (void)snprintf(line, sizeof(line), "STRLEN %c", key);
        require(scene, insist(scene, line), "a read succeeds");
        if (has_surviving_replica(scene, before, (char)key)) {
            require(scene, scene->reply[1] == '1', "a survivor's key is kept");
        } else {
            require(scene, data_loss_is_open(first_shard(scene, 0)), "the loss is reported");
        }
    }
    ring_free(before);
    for (uint32_t i = scene->survivors; i < scene->cluster.node_count; i++) {
        for (int waited = 0; scene->cluster.nodes[i].is_up; waited++) {
            require(scene, waited < 600, "a removed member stops");
            pass_ms(scene, 100);
        }
    }
}

/* Returns whether the members were removed. If they return early enough, the cluster stays whole instead. */
static bool run(struct scene *scene) {
    const uint32_t last = scene->cluster.node_count - 1;
    if (rng_chance(&scene->rng, 400000)) {
        change_weight(scene, last);
        pass_ms(scene, rng_below(&scene->rng, 2500));
    }
    set_partition(scene, true);
    if (rng_chance(&scene->rng, 700000)) {
        change_weight(scene, last);
    }
    require(scene, change_lost_members(scene, "FORCE", "DEAD") || strstr(scene->reply, "last copy") != NULL,
            "the removal begins");
    const uint64_t heals_at = rng_below(&scene->rng, 6);
    for (uint64_t step = 0; step < 6; step++) {
        struct node *node = &scene->cluster.nodes[rng_below(&scene->rng, scene->survivors)];
        pass_ms(scene, rng_below(&scene->rng, 150));
        if (step == heals_at) {
            set_partition(scene, false);
        }
        if (rng_chance(&scene->rng, 300000)) {
            node_crash(node, 0);
            node_start(node);
        }
    }
    pass_ms(scene, 5000);
    const bool is_removed = ring_was_declared_dead(first_shard(scene, 0)->ring, scene->cluster.nodes[last].id);
    if (is_removed) {
        finish_removal(scene);
    }
    wait_for_rest(scene);
    require(scene, !forced_removal_is_pending(first_shard(scene, 0)), "no exclusion is left over");
    require(scene, insist(scene, "SET a w") && insist(scene, "ACL SETUSER bob on"), "keys and users can be changed");
    return is_removed;
}

static void survivors_agree_and_keep_their_data(void **state) {
    (void)state;
    const char *wanted = getenv("GRAMME_SEEDS");
    const uint64_t seeds = wanted != NULL ? strtoull(wanted, NULL, 10) : BUDGET(SEEDS);
    uint64_t removals = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct scene *scene = scene_new(seed);
        removals += run(scene) ? 1 : 0;
        scene_free(scene);
    }
    print_message("%llu of %llu runs removed members\n", (unsigned long long)removals, (unsigned long long)seeds);
    assert_true(seeds < SEEDS || removals > seeds / 3);
}

static void an_exclusion_outlasts_a_crash_and_waits_for_every_survivor(void **state) {
    (void)state;
    struct scene *scene = scene_new(2);
    struct node *nodes = scene->cluster.nodes;
    scene->survivors = 2;
    set_partition(scene, true);
    pass_ms(scene, 20000);
    assert_true(change_lost_members(scene, "FORCE", "DEAD"));
    node_crash(&nodes[1], 0);
    pass_ms(scene, 1000);
    node_crash(&nodes[0], 0);
    node_start(&nodes[0]);
    set_partition(scene, false);
    pass_ms(scene, 5000);
    assert_true(forced_removal_is_pending(first_shard(scene, 0)));
    assert_int_equal(lanes_reachable_members(first_shard(scene, 0)), 1);
    node_start(&nodes[1]);
    pass_ms(scene, 5000);
    finish_removal(scene);
    scene_free(scene);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(survivors_agree_and_keep_their_data),
        cmocka_unit_test(an_exclusion_outlasts_a_crash_and_waits_for_every_survivor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
