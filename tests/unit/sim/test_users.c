/* Changes of the table of users in a small cluster without faults but those of the test (members/tables/users.h). */
#include "members/tables/users.h"

#include "links/lane.h"
#include "script/script.h"
#include "shared/shard_state.h"
#include "sim/world/cluster.h"
#include "users/table.h"
#include "wire/operation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NODES = 3, SHARDS = 2, ANSWERS_MOST = 16, UNANSWERED = -1 };

struct scene {
    struct world world;
    struct cluster cluster;
    struct keyspace_table keyspaces;
};

/* By the token of whoever asked. */
static int answers[ANSWERS_MOST];
static char details[ANSWERS_MOST][200];

static void (*own_answer)(struct shard *shard, const struct origin *origin, const struct result *result);

/* The test asks as if by mail from the first shard. Other answers are for the nodes themselves. */
static void take_answer(struct shard *shard, const struct origin *origin, const struct result *result) {
    if (origin->source.lane != NULL || origin->source.shard != 0) {
        own_answer(shard, origin, result);
        return;
    }
    assert_true(origin->token < ANSWERS_MOST);
    assert_int_equal(answers[origin->token], UNANSWERED);
    answers[origin->token] = (int)result->outcome;
    assert_true(result->detail.size < sizeof(details[0]));
    memcpy(details[origin->token], result->detail.data, result->detail.size);
    details[origin->token][result->detail.size] = 0;
}

static struct shard *shard_of(struct scene *scene, uint32_t node, uint32_t index) {
    return scene->cluster.nodes[node].shards[index].shard;
}

static void pass_ms(struct scene *scene, uint64_t ms) {
    world_run(&scene->world, (struct instant){scene->world.now.ns + ms * NS_PER_MS});
}

static void start(struct scene *scene, uint32_t node) {
    node_start(&scene->cluster.nodes[node]);
    own_answer = shard_of(scene, node, 0)->up.send_result;
    shard_of(scene, node, 0)->up.send_result = take_answer;
}

static struct scene *scene_new(uint32_t nodes) {
    struct scene *scene = calloc(1, sizeof(*scene));
    struct cluster_options options = {.node_count = nodes,
                                      .shard_count = SHARDS,
                                      .replica_count = 3,
                                      .partition_count = 16,
                                      .deadline_ms = 350,
                                      .exchange_period_ms = 5000,
                                      .outline_bytes = 4096,
                                      .scan_records = 4,
                                      .max_requests = 4096};
    struct rng rng;
    rng_init(&rng, 7);
    world_init(&scene->world);
    keyspace_table_init(&scene->keyspaces);
    cluster_init(&scene->cluster, &scene->world, options, &scene->keyspaces, rng);
    scene->cluster.mixes_protocols = false;
    network_heal(&scene->cluster.network);
    for (uint32_t index = 0; index < ANSWERS_MOST; index++) {
        answers[index] = UNANSWERED;
    }
    for (uint32_t index = 0; index < nodes; index++) {
        start(scene, index);
    }
    pass_ms(scene, 1000);
    return scene;
}

static void scene_free(struct scene *scene) {
    cluster_release(&scene->cluster);
    world_release(&scene->world);
    free(scene);
}

static void asks(struct scene *scene, uint32_t node, uint64_t token, const char *name, const char *rule) {
    const struct view words[] = {view_of_string(rule)};
    struct users_change change = {.name = view_of_string(name), .words = words, .count = 1};
    struct buffer bytes = {0};
    users_change_encode(&bytes, &change);
    struct operation operation = {.kind = OPERATION_TABLE, .deadline_ms = 1000, .value = buffer_view(&bytes)};
    struct origin origin = {.token = token};
    table_changes_begin(shard_of(scene, node, 0), &operation, &origin);
    buffer_release(&bytes);
}

static bool has_user(struct scene *scene, uint32_t node, uint32_t shard, const char *name) {
    struct user_line line;
    return users_find(users_table(shard_of(scene, node, shard)), view_of_string(name), &line);
}

static uint32_t shards_with(struct scene *scene, const char *name) {
    uint32_t count = 0;
    for (uint32_t node = 0; node < scene->cluster.node_count; node++) {
        for (uint32_t shard = 0; scene->cluster.nodes[node].is_up && shard < SHARDS; shard++) {
            count += has_user(scene, node, shard, name) ? 1 : 0;
        }
    }
    return count;
}

/* All that knew it when it was answered. */
static void passes_until_answered(struct scene *scene, uint64_t token) {
    for (int waited = 0; answers[token] == UNANSWERED && waited < 4000; waited++) {
        pass_ms(scene, 1);
    }
}

static void a_change_is_answered_when_every_shard_goes_by_it(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    asks(scene, 1, 0, "ann", "on");
    passes_until_answered(scene, 0);
    assert_int_equal(answers[0], OUTCOME_DONE);
    assert_int_equal(shards_with(scene, "ann"), NODES * SHARDS);
    assert_int_equal(shard_of(scene, 2, 1)->users->table->version, 1);
    scene_free(scene);
}

static void two_nodes_at_once_both_get_theirs(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    for (uint64_t token = 0; token < 6; token++) {
        static const char *const names[] = {"ann", "bob", "cid", "dan", "eve", "fay"};
        asks(scene, (uint32_t)token % NODES, token, names[token], "on");
    }
    pass_ms(scene, 1500);
    for (uint64_t token = 0; token < 6; token++) {
        assert_int_equal(answers[token], OUTCOME_DONE);
    }
    assert_int_equal(shards_with(scene, "ann"), NODES * SHARDS);
    assert_int_equal(shards_with(scene, "fay"), NODES * SHARDS);
    scene_free(scene);
}

static void a_bad_rule_is_told_and_nothing_changes(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    asks(scene, 0, 0, "ann", "nonsense");
    assert_int_equal(answers[0], OUTCOME_REFUSED);
    assert_non_null(strstr(details[0], "nonsense"));
    pass_ms(scene, 500);
    assert_int_equal(shard_of(scene, 1, 0)->users->table->version, 0);
    scene_free(scene);
}

static void every_change_needs_a_majority(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    node_crash(&scene->cluster.nodes[2], 0);
    pass_ms(scene, 2000);
    asks(scene, 0, 0, "ann", "on");
    assert_int_equal(answers[0], UNANSWERED);
    passes_until_answered(scene, 0);
    assert_int_equal(answers[0], OUTCOME_DONE);
    node_crash(&scene->cluster.nodes[1], 0);
    start(scene, 2); /* it has missed the first table, but forgotten nothing, so it can vote */
    pass_ms(scene, 2000);
    asks(scene, 0, 2, "bob", "on");
    pass_ms(scene, 1000);
    assert_int_equal(answers[2], OUTCOME_DONE);
    node_crash(&scene->cluster.nodes[2], 0);
    pass_ms(scene, 2000);
    asks(scene, 0, 3, "cid", "on");
    assert_int_equal(answers[3], OUTCOME_NOQUORUM);
    assert_int_equal(shards_with(scene, "cid"), 0);
    scene_free(scene);
}

static void who_was_away_lets_nobody_in_before_he_knows(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    asks(scene, 0, 0, "ann", "on");
    pass_ms(scene, 1000);
    node_crash(&scene->cluster.nodes[2], 0);
    pass_ms(scene, 2000);
    asks(scene, 0, 1, "bob", "on");
    pass_ms(scene, 1000);
    start(scene, 2);
    assert_true(has_user(scene, 2, 0, "ann"));
    assert_false(has_user(scene, 2, 0, "bob"));
    for (int waited = 0; !shard_lets_clients_in(shard_of(scene, 2, 0)) && waited < 3000; waited++) {
        pass_ms(scene, 1);
    }
    assert_true(shard_lets_clients_in(shard_of(scene, 2, 0)));
    assert_int_equal(shards_with(scene, "bob"), NODES * SHARDS);
    scene_free(scene);
}

static void alone_it_lets_them_in_after_its_patience(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    asks(scene, 0, 0, "ann", "on");
    pass_ms(scene, 1000);
    for (uint32_t node = 0; node < NODES; node++) {
        node_crash(&scene->cluster.nodes[node], 0);
    }
    start(scene, 1);
    pass_ms(scene, USERS_PATIENCE_MS - 100);
    assert_false(shard_lets_clients_in(shard_of(scene, 1, 0)));
    pass_ms(scene, 300);
    assert_true(shard_lets_clients_in(shard_of(scene, 1, 0)));
    assert_false(shard_of(scene, 1, 0)->users->is_confirmed);
    start(scene, 2);
    pass_ms(scene, 3000);
    assert_true(shard_of(scene, 1, 0)->users->is_confirmed);
    assert_true(shard_lets_clients_in(shard_of(scene, 2, 0)));
    scene_free(scene);
}

static void without_users_nobody_waits(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    node_crash(&scene->cluster.nodes[0], 0);
    start(scene, 0);
    assert_true(shard_lets_clients_in(shard_of(scene, 0, 0)));
    scene_free(scene);
}

/* It has forgotten what it voted for: so it votes on the next table but one. */
static void a_node_that_lost_its_disk_learns_and_votes_again(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    asks(scene, 0, 0, "ann", "on");
    pass_ms(scene, 1000);
    node_crash(&scene->cluster.nodes[2], 0);
    memory_leaf_wipe(scene->cluster.nodes[2].leaf);
    start(scene, 2);
    pass_ms(scene, 6000);
    assert_int_equal(shards_with(scene, "ann"), NODES * SHARDS);
    assert_true(shard_of(scene, 0, 0)->users->table->version > 1); /* the same table, chosen again for its sake */
    node_crash(&scene->cluster.nodes[0], 0);
    pass_ms(scene, 2000);
    asks(scene, 1, 1, "bob", "on");
    pass_ms(scene, 1000);
    assert_int_equal(answers[1], OUTCOME_DONE);
    scene_free(scene);
}

/* Node 2 chose the second table with node 0, and has forgotten it; node 1 never heard of it. */
static void nor_does_it_choose_again_what_it_chose_before(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    asks(scene, 0, 0, "ann", "on");
    pass_ms(scene, 1000);
    node_crash(&scene->cluster.nodes[1], 0);
    pass_ms(scene, 2000);
    asks(scene, 0, 1, "bob", "on");
    pass_ms(scene, 1000);
    assert_int_equal(answers[1], OUTCOME_DONE);
    node_crash(&scene->cluster.nodes[0], 0);
    node_crash(&scene->cluster.nodes[2], 0);
    memory_leaf_wipe(scene->cluster.nodes[2].leaf);
    start(scene, 1);
    start(scene, 2);
    pass_ms(scene, 3000);
    asks(scene, 1, 2, "cid", "on");
    pass_ms(scene, 2000);
    assert_int_not_equal(answers[2], OUTCOME_DONE);
    start(scene, 0);
    pass_ms(scene, 5000);
    assert_int_equal(shards_with(scene, "bob"), NODES * SHARDS);
    scene_free(scene);
}

static void a_wiped_node_does_not_choose_the_first_table_twice(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    node_crash(&scene->cluster.nodes[1], 0);
    pass_ms(scene, 2000);
    asks(scene, 0, 0, "ann", "on");
    passes_until_answered(scene, 0);
    assert_int_equal(answers[0], OUTCOME_DONE);
    node_crash(&scene->cluster.nodes[0], 0);
    node_crash(&scene->cluster.nodes[2], 0);
    memory_leaf_wipe(scene->cluster.nodes[2].leaf);
    start(scene, 1);
    for (uint64_t token = 1; token <= 4; token++) {
        start(scene, 2);
        pass_ms(scene, 3000);
        asks(scene, 1 + token % 2, token, "bob", "on");
        pass_ms(scene, 2000);
        assert_int_equal(shards_with(scene, "bob"), 0);
        node_crash(&scene->cluster.nodes[2], 0);
    }
    start(scene, 0);
    start(scene, 2);
    pass_ms(scene, 5000);
    assert_int_equal(shards_with(scene, "ann"), NODES * SHARDS);
    scene_free(scene);
}

static bool has_ended;
static char last_reply[200];

static void received(struct sim_session *session, struct view bytes) {
    (void)session;
    (void)snprintf(last_reply, sizeof(last_reply), "%.*s", (int)bytes.size, (const char *)bytes.data);
}

static void ended(struct sim_session *session) {
    (void)session;
    has_ended = true;
}

/* Whether a new client is `default` at every shard. The only other reply allowed is LOADING at every shard. */
static bool admits_default(struct scene *scene, uint32_t node) {
    uint32_t admitting = 0;
    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        struct sim_session session = {.received = received, .ended = ended, .logs_in = true};
        assert_true(node_session_open(&scene->cluster.nodes[node], shard, &session));
        last_reply[0] = '\0';
        node_session_send(&session, VIEW("ACL WHOAMI\r\n"));
        pass_ms(scene, 10);
        node_session_close(&session);
        const bool is_in = strcmp(last_reply, "$7\r\ndefault\r\n") == 0;
        assert_true(is_in || strstr(last_reply, "-LOADING this node " USERS_UNKNOWN_PROBLEM) == last_reply);
        admitting += is_in ? 1 : 0;
    }
    assert_true(admitting == 0 || admitting == SHARDS);
    return admitting > 0;
}

static void wipe(struct scene *scene, uint32_t node) {
    node_crash(&scene->cluster.nodes[node], 0);
    memory_leaf_wipe(scene->cluster.nodes[node].leaf);
}

/* Only nodes 0 and 2 have the latest table, which may be the first one. */
static void neither_time_nor_a_stale_member_nor_a_restart_opens_a_wiped_node(void **state) {
    (void)state;
    for (int has_table = 0; has_table < 2; has_table++) {
        struct scene *scene = scene_new(NODES);
        if (has_table) {
            asks(scene, 0, 0, "ann", "on");
            pass_ms(scene, 1000);
        }
        node_crash(&scene->cluster.nodes[1], 0);
        pass_ms(scene, 2000);
        asks(scene, 0, 1, "bob", "on");
        passes_until_answered(scene, 1);
        node_crash(&scene->cluster.nodes[0], 0);
        wipe(scene, 2);
        start(scene, 2);
        pass_ms(scene, 2 * USERS_PATIENCE_MS);
        assert_false(admits_default(scene, 2));
        start(scene, 1);
        pass_ms(scene, 2 * USERS_PATIENCE_MS);
        assert_false(admits_default(scene, 2));
        node_crash(&scene->cluster.nodes[2], 0);
        start(scene, 2);
        pass_ms(scene, 2 * USERS_PATIENCE_MS);
        assert_false(admits_default(scene, 2));
        start(scene, 0);
        pass_ms(scene, 3000);
        assert_true(admits_default(scene, 2) && has_user(scene, 2, 1, "bob"));
        scene_free(scene);
    }
}

static void wiped_nodes_do_not_vouch_for_each_other(void **state) {
    (void)state;
    struct scene *scene = scene_new(5);
    asks(scene, 0, 0, "ann", "on");
    pass_ms(scene, 1000);
    node_crash(&scene->cluster.nodes[0], 0);
    for (uint32_t node = 1; node < 5; node++) {
        wipe(scene, node);
    }
    for (uint32_t node = 1; node < 5; node++) {
        start(scene, node);
    }
    pass_ms(scene, 2 * USERS_PATIENCE_MS);
    assert_false(admits_default(scene, 4));
    start(scene, 0);
    pass_ms(scene, 3000);
    assert_true(admits_default(scene, 4) && has_user(scene, 4, 1, "ann"));
    scene_free(scene);
}

static void a_majority_that_knows_is_enough_for_a_wiped_node(void **state) {
    (void)state;
    struct scene *scene = scene_new(5);
    node_crash(&scene->cluster.nodes[0], 0);
    for (uint32_t node = 1; node < 5; node++) { /* as in a rolling restart with `storage memory` */
        wipe(scene, node);
        start(scene, node);
        pass_ms(scene, 3000);
        assert_true(admits_default(scene, node));
    }
    scene_free(scene);
}

static void a_client_that_came_too_early_is_not_logged_in_afterwards(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    asks(scene, 0, 0, "default", "resetpass");
    pass_ms(scene, 1000);
    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        struct sim_session session = {.received = received, .ended = ended, .logs_in = true};
        wipe(scene, 2);
        start(scene, 2);
        has_ended = false;
        assert_true(node_session_open(&scene->cluster.nodes[2], shard, &session));
        pass_ms(scene, 3000);
        assert_false(has_ended);
        node_session_send(&session, VIEW("ACL WHOAMI\r\n"));
        pass_ms(scene, 10);
        assert_string_equal(last_reply, "-NOAUTH Authentication required.\r\n");
        node_session_close(&session);
    }
    scene_free(scene);
}

static void one_node_is_a_majority_of_itself(void **state) {
    (void)state;
    struct scene *scene = scene_new(1);
    asks(scene, 0, 0, "ann", "on");
    pass_ms(scene, 200);
    assert_int_equal(answers[0], OUTCOME_DONE);
    node_crash(&scene->cluster.nodes[0], 0);
    start(scene, 0);
    pass_ms(scene, 200);
    assert_true(shard_lets_clients_in(shard_of(scene, 0, 0)));
    assert_int_equal(shards_with(scene, "ann"), SHARDS);
    scene_free(scene);
}

/* ---- the other tables ---- */

static uint32_t sevens;

static void count_sevens(struct sim_session *session, struct view bytes) {
    (void)session;
    assert_true(view_equal(bytes, VIEW(":7\r\n")));
    sevens++;
}

/* Only the client's node has the library, and it does not spread, as if the table were still on its way. */
static void a_coordinator_that_is_behind_fetches_the_library(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    struct sim_session session = {.received = count_sevens, .ended = ended};
    struct scripts *scripts = scripts_new();
    struct buffer table = {0};
    assert_true(script_register_library(scripts,
                                        VIEW("#!lua name=a\nredis.register_function('f', function() return 7 end)"),
                                        &(struct script_world){0}, &table, &table));
    for (uint32_t node = 0; node < NODES; node++) {
        shard_of(scene, node, 0)->up.send_result = own_answer;
    }
    function_index_build(front_functions(scene->cluster.nodes[0].shards[0].assembly.redis.front), 1,
                         buffer_view(&table));
    assert_true(node_session_open(&scene->cluster.nodes[0], 0, &session));
    for (char call[] = "FCALL f 1 a\r\n"; call[10] <= 'l'; call[10]++) {
        node_session_send(&session, view_of_string(call));
        pass_ms(scene, 200);
    }
    assert_int_equal(sevens, 12);
    scene_free(scene);
    scripts_free(scripts);
    buffer_release(&table);
}

static void sets(struct scene *scene, uint32_t node, uint64_t token, struct view pair) {
    struct operation operation = {
        .kind = OPERATION_TABLE, .table.id = TABLE_SETTINGS, .deadline_ms = 3000, .value = pair};
    table_changes_begin(shard_of(scene, node, 0), &operation, &(struct origin){.token = token});
}

/* The last repetition begins at a node that does not know yet that another value has been chosen. */
static void a_repeated_change_is_skipped_only_on_the_latest_table(void **state) {
    (void)state;
    struct scene *scene = scene_new(NODES);
    const struct cluster_table *first = &shard_of(scene, 0, 0)->tables->of[TABLE_SETTINGS];
    const struct cluster_table *last = &shard_of(scene, 2, 0)->tables->of[TABLE_SETTINGS];
    for (uint32_t node = 0; node < NODES; node++) {
        sets(scene, node, node, VIEW("\1k\1a"));
        passes_until_answered(scene, node);
        assert_true(answers[node] == OUTCOME_DONE && first->version == 1);
    }
    struct table_record record;
    struct buffer later = {0};
    assert_true(table_record_decode(blob_view(&first->record), &record));
    record.table = VIEW("\1k\1b");
    table_record_encode(&later, &record);
    for (uint32_t node = 0; node < 2; node++) {
        cluster_table_adopt(&shard_of(scene, node, 0)->tables->of[TABLE_SETTINGS], 2, buffer_view(&later));
    }
    buffer_release(&later);
    assert_int_equal(last->version, 1);
    sets(scene, 2, 4, VIEW("\1k\1a"));
    passes_until_answered(scene, 4);
    assert_int_equal(answers[4], OUTCOME_DONE);
    assert_true(view_equal(cluster_table_contents(first), VIEW("\1k\1a")));
    scene_free(scene);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_is_answered_when_every_shard_goes_by_it),
        cmocka_unit_test(two_nodes_at_once_both_get_theirs),
        cmocka_unit_test(a_bad_rule_is_told_and_nothing_changes),
        cmocka_unit_test(every_change_needs_a_majority),
        cmocka_unit_test(who_was_away_lets_nobody_in_before_he_knows),
        cmocka_unit_test(alone_it_lets_them_in_after_its_patience),
        cmocka_unit_test(without_users_nobody_waits),
        cmocka_unit_test(a_node_that_lost_its_disk_learns_and_votes_again),
        cmocka_unit_test(nor_does_it_choose_again_what_it_chose_before),
        cmocka_unit_test(a_wiped_node_does_not_choose_the_first_table_twice),
        cmocka_unit_test(neither_time_nor_a_stale_member_nor_a_restart_opens_a_wiped_node),
        cmocka_unit_test(wiped_nodes_do_not_vouch_for_each_other),
        cmocka_unit_test(a_majority_that_knows_is_enough_for_a_wiped_node),
        cmocka_unit_test(a_client_that_came_too_early_is_not_logged_in_afterwards),
        cmocka_unit_test(a_coordinator_that_is_behind_fetches_the_library),
        cmocka_unit_test(a_repeated_change_is_skipped_only_on_the_latest_table),
        cmocka_unit_test(one_node_is_a_majority_of_itself),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
