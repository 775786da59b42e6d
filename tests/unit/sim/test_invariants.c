/* Stops a node in the middle of a transaction, and breaks one invariant at a time. */

#include "sloppy_requests.h"

#include "coordinator/locks/key_lock.h"
#include "sim/world/cluster.h"
#include "sim/checkers/invariants.h"
#include "transactions/transaction_keys.h"
#include "transactions/transaction_table.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { CLIENTS = 3 };

struct scene {
    struct world world;
    struct cluster cluster;
    struct sim_session sessions[CLIENTS];
    struct shard *shard;
};

static void on_ended(struct sim_session *session) {
    (void)session;
}

/* The script has locked its keys, and waits for the disk to store its redo record. Two commands wait for `a`. */
static int set_up(void **state) {
    struct scene *scene = calloc(1, sizeof(*scene));
    const struct cluster_options options = {.node_count = 1,
                                            .shard_count = 1,
                                            .replica_count = 1,
                                            .partition_count = 16,
                                            .deadline_ms = 1000,
                                            .exchange_period_ms = 5000,
                                            .scan_records = 4,
                                            .long_write_elements = 4096,
                                            .max_requests = 64};
    const struct view script = VIEW("EVAL \"redis.call('INCR', 'a') redis.call('INCR', 'b')\" 2 a b\r\n");
    struct keyspace_table keyspaces;
    struct rng rng;
    assert_non_null(scene);
    all_requests_are_sloppy = true;
    keyspace_table_init(&keyspaces);
    keyspaces.keyspaces[0].durability = DURABILITY_SYNC;
    rng_init(&rng, 1);
    world_init(&scene->world);
    cluster_init(&scene->cluster, &scene->world, options, &keyspaces, rng);
    scene->cluster.mixes_protocols = false;
    scene->world.now.ns = NS_PER_MS;
    node_start(&scene->cluster.nodes[0]);
    world_run(&scene->world, (struct instant){3 * NS_PER_S});
    scene->shard = scene->cluster.nodes[0].shards[0].shard;
    for (int i = 0; i < CLIENTS; i++) {
        scene->sessions[i].ended = on_ended;
        assert_true(node_session_open(&scene->cluster.nodes[0], 0, &scene->sessions[i]));
        node_session_send(&scene->sessions[i], i == 0 ? script : VIEW("INCR a\r\n"));
    }
    *state = scene;
    return 0;
}

static int tear_down(void **state) {
    struct scene *scene = *state;
    cluster_release(&scene->cluster);
    world_release(&scene->world);
    free(scene);
    return 0;
}

static void expect_problem(const struct shard *shard, const char *words) {
    const char *problem = invariants_problem(shard);
    if (problem == NULL || strstr(problem, words) == NULL) {
        fail_msg("expected '%s', got '%s'", words, problem != NULL ? problem : "");
    }
}

#define EXPECT_PROBLEM_IF(shard, field, wrong, words)                                                                  \
    do {                                                                                                               \
        const typeof(field) right = (field);                                                                           \
        (field) = (wrong);                                                                                             \
        expect_problem(shard, words);                                                                                  \
        (field) = right;                                                                                               \
        assert_null(invariants_problem(shard));                                                                        \
    } while (false)

static void a_broken_request_is_found(void **state) {
    struct shard *shard = ((struct scene *)*state)->shard;
    struct request *holder = key_lock_holder(shard, VIEW("a"));
    EXPECT_PROBLEM_IF(shard, holder->state, REQUEST_READING, "list of locks");
    EXPECT_PROBLEM_IF(shard, holder->deadline.timer.position, 0, "deadline");
    EXPECT_PROBLEM_IF(shard, holder->write.is_sent, true, "counts as sent");
    EXPECT_PROBLEM_IF(shard, holder->holds_key, false, "holds its key");
    EXPECT_PROBLEM_IF(shard, holder->lock.bytes, 1, "budget");
    EXPECT_PROBLEM_IF(shard, shard->coordinator->requests.size, 9, "active or locked");
}

static void a_broken_lock_is_found(void **state) {
    struct shard *shard = ((struct scene *)*state)->shard;
    struct key_lock *lock = key_lock_find(shard, VIEW("a"));
    struct request *waiter = key_lock_next_queued(lock, NULL);
    EXPECT_PROBLEM_IF(shard, waiter->holds_key, true, "only holder");
    EXPECT_PROBLEM_IF(shard, waiter->deadline.timer.position, 0, "deadline");
    EXPECT_PROBLEM_IF(shard, waiter->id, UINT64_MAX, "order of arrival");
    struct request *last = key_lock_next_queued(lock, waiter);
    last->operation.kind = OPERATION_UPKEEP;
    EXPECT_PROBLEM_IF(shard, waiter->id, UINT64_MAX, "order of arrival");
    last->operation.kind = waiter->operation.kind;
    EXPECT_PROBLEM_IF(shard, shard->coordinator->key_locks.size, 9, "has a holder");
    key_lock_holder(shard, VIEW("a"))->lock.is_merged = false; /* as before its commit */
    waiter->operation.lock.age = INT64_MAX;
    waiter->operation.lock.may_wait = false;
    EXPECT_PROBLEM_IF(shard, waiter->operation.kind, OPERATION_LOCK, "younger");
}

static void a_broken_transaction_is_found(void **state) {
    struct shard *shard = ((struct scene *)*state)->shard;
    struct transaction *transaction = CONTAINER_OF(list_first(&shard->transactions->all), struct transaction, all);
    struct transaction_key *key = CONTAINER_OF(list_first(&transaction->keys), struct transaction_key, link);
    EXPECT_PROBLEM_IF(shard, key->state, KEY_FREE, "all its keys");
    EXPECT_PROBLEM_IF(shard, transaction->awaited, 0, "waits for an answer");
    transaction->waits_alone = true;
    EXPECT_PROBLEM_IF(shard, transaction->phase, PHASE_LOCKING, "holds no key");
}

static void the_next_step_ends_the_run(void **state) {
    struct scene *scene = *state;
    int status = 0;
    (void)fflush(NULL);
    const pid_t child = fork();
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        scene->shard->load.locks++;
        node_session_send(&scene->sessions[1], VIEW("P"));
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

#define WITH_CLUSTER(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_CLUSTER(a_broken_request_is_found),
        WITH_CLUSTER(a_broken_lock_is_found),
        WITH_CLUSTER(a_broken_transaction_is_found),
        WITH_CLUSTER(the_next_step_ends_the_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
