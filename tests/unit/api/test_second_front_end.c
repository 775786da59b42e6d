/* A front end that knows nothing of Redis. This program links neither src/front nor Lua. */
#include "tiny_cluster.h"

#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/operation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PROGRAM_SWAP = 7, PROGRAM_UNKNOWN = 8, WAIT_MS = 100 };

struct world {
    struct tiny_cluster *cluster;
    struct core_client client;
    struct arena arena;
    uint32_t results;
    struct result last; /* its views are in the arena */
    uint32_t messages;
    struct buffer events;
};

static struct view value_in(struct view encoded, struct wall_time now, struct arena *arena) {
    struct object object;
    const struct value *shown =
        encoded.size > 0 && object_decode(encoded, arena, &object) ? object_shown(&object, now, arena) : NULL;
    return shown != NULL ? arena_copy(arena, shown->bytes) : VIEW("");
}

static struct operation put_of(struct view key, struct view value) {
    return (struct operation){.kind = OPERATION_PUT, .flags = OPERATION_PLAIN, .key = key, .value = value};
}

/* ---- the front end ---- */

/* Swaps the values of two keys. It refuses to move an empty one, but only after its first write. */
static void swap(void *state, const struct program_call *call) {
    (void)state;
    const struct view *keys = call->message->keys;
    struct view values[2];
    for (int i = 0; i < 2; i++) {
        const struct operation read = {.kind = OPERATION_READ, .key = keys[i]};
        values[i] = value_in(execution_apply(call->execution, &read).object, call->wall, call->memory);
    }
    struct buffer series = {0};
    published_add(&series, &(struct message_publish){.channel = VIEW("swaps"), .payload = keys[0]});
    (void)execution_apply(call->execution,
                          &(struct operation){.kind = OPERATION_PUBLISH, .value = buffer_view(&series)});
    buffer_release(&series);
    for (int i = 0; i < 2; i++) {
        const struct operation write = put_of(keys[1 - i], values[i]);
        if (values[i].size == 0) {
            (void)execution_refuse(call->execution, REASON_NONE, VIEW("nothing to swap"));
        }
        (void)execution_apply(call->execution, &write);
    }
    buffer_append_view(call->reply, call->message->text);
}

static const struct program swap_program = {.numbers = 1U << PROGRAM_SWAP, .run = swap};

static void complete(void *self, uint64_t token, const struct result *result) {
    struct world *world = self;
    assert_int_equal(token, world->results++);
    world->last = *result;
    world->last.object = arena_copy(&world->arena, result->object);
    world->last.detail = arena_copy(&world->arena, result->detail);
}

static uint32_t on_published(void *self, const struct message_publish *message, bool only_counts) {
    struct world *world = self;
    assert_true(!message->is_sharded && view_equal(message->channel, VIEW("swaps")));
    assert_true(only_counts || message->payload.size > 0);
    world->messages += only_counts ? 0 : 1;
    return 1;
}

static void on_key_events(void *self, struct view records, uint32_t channels) {
    struct world *world = self;
    struct reader reader = reader_of(records);
    struct event_record record;
    assert_int_equal(channels, NOTIFY_KEYEVENT);
    while (event_records_next(&reader, &record)) {
        buffer_append_view(&world->events, key_event_name(record.event));
        buffer_append_view(&world->events, record.key);
    }
}

/* ---- its clients ---- */

static enum outcome submit(struct world *world, uint32_t node, struct operation operation) {
    struct shard *shard = world->cluster->nodes[node].shard;
    const uint32_t token = world->results;
    operation.deadline_ms = core_facts(shard).deadline_ms;
    shard_begin_client_step(shard, world->cluster->moment);
    core_submit(shard, &world->client, &operation, token);
    shard_end_client_step(shard);
    tiny_cluster_run(world->cluster, WAIT_MS);
    assert_int_equal(world->results, token + 1);
    return world->last.outcome;
}

static void assert_value(struct world *world, struct view key, struct view expected) {
    for (uint32_t node = 0; node < TINY_NODES; node++) {
        assert_int_equal(submit(world, node, (struct operation){.kind = OPERATION_READ, .key = key}), OUTCOME_DONE);
        assert_true(view_equal(value_in(world->last.object, world->cluster->moment.wall, &world->arena), expected));
    }
}

static enum outcome transact(struct world *world, uint32_t node, uint32_t program, struct view a, struct view b) {
    struct buffer encoded = {0};
    script_message_encode(&encoded, &(struct script_message){.kind = (enum script_kind)program,
                                                             .text = VIEW("receipt"),
                                                             .keys = (struct view[]){a, b},
                                                             .key_count = 2});
    const enum outcome outcome =
        submit(world, node,
               (struct operation){
                   .kind = OPERATION_PROGRAM, .transaction.on_keys = true, .key = a, .value = buffer_view(&encoded)});
    buffer_release(&encoded);
    return outcome;
}

static int set_up(void **state) {
    struct world *world = test_calloc(1, sizeof(*world));
    world->cluster = tiny_cluster_new();
    world->client = (struct core_client){.self = world, .complete = complete};
    world->arena = (struct arena){0};
    for (uint32_t node = 0; node < TINY_NODES; node++) {
        struct shard *shard = world->cluster->nodes[node].shard;
        core_add_program(shard, &swap_program);
        core_add_listener(shard, &(struct core_listener){
                                     .self = world, .on_published = on_published, .on_key_events = on_key_events});
    }
    *state = world;
    return 0;
}

static int tear_down(void **state) {
    struct world *world = *state;
    tiny_cluster_free(world->cluster);
    arena_release(&world->arena);
    buffer_release(&world->events);
    test_free(world);
    return 0;
}

/* ---- tests ---- */

static void a_conditional_write_has_one_winner(void **state) {
    struct world *world = *state;
    const struct view names[TINY_NODES] = {VIEW("first"), VIEW("second"), VIEW("third")};
    for (uint32_t node = 0; node < TINY_NODES; node++) {
        struct operation put = put_of(VIEW("lock"), names[node]);
        put.flags |= OPERATION_IF_ABSENT;
        assert_int_equal(submit(world, node, put), node == 0 ? OUTCOME_DONE : OUTCOME_UNCHANGED);
    }
    assert_value(world, VIEW("lock"), VIEW("first"));
}

static void a_program_swaps_keys_of_two_partitions_through_any_node(void **state) {
    struct world *world = *state;
    const struct ring *ring = world->cluster->ring;
    assert_int_not_equal(ring_partition_of_key(ring, VIEW("a")).value, ring_partition_of_key(ring, VIEW("b")).value);
    assert_int_equal(submit(world, 0, put_of(VIEW("a"), VIEW("1"))), OUTCOME_DONE);
    assert_int_equal(submit(world, 0, put_of(VIEW("b"), VIEW("2"))), OUTCOME_DONE);
    for (uint32_t node = 0; node < TINY_NODES; node++) {
        assert_int_equal(transact(world, node, PROGRAM_SWAP, VIEW("a"), VIEW("b")), OUTCOME_DONE);
        assert_true(view_equal(world->last.object, VIEW("receipt")));
        assert_int_equal(world->messages, (node + 1) * TINY_NODES);
        assert_value(world, VIEW("a"), node % 2 == 0 ? VIEW("2") : VIEW("1"));
        assert_value(world, VIEW("b"), node % 2 == 0 ? VIEW("1") : VIEW("2"));
    }
}

static void a_program_that_refuses_writes_and_publishes_nothing(void **state) {
    struct world *world = *state;
    assert_int_equal(submit(world, 0, put_of(VIEW("a"), VIEW("1"))), OUTCOME_DONE);
    assert_int_equal(transact(world, 1, PROGRAM_SWAP, VIEW("a"), VIEW("b")), OUTCOME_REFUSED);
    assert_true(view_equal(world->last.detail, VIEW("nothing to swap")));
    assert_value(world, VIEW("a"), VIEW("1"));
    assert_value(world, VIEW("b"), VIEW(""));
    assert_int_equal(world->messages, 0);
}

static void an_unknown_program_is_refused_and_keeps_no_lock(void **state) {
    struct world *world = *state;
    struct operation put = put_of(VIEW("a"), VIEW("1"));
    put.flags |= OPERATION_IF_ABSENT;
    assert_int_equal(transact(world, 0, PROGRAM_UNKNOWN, VIEW("a"), VIEW("b")), OUTCOME_REFUSED);
    assert_int_equal(submit(world, 0, put), OUTCOME_DONE);
}

static void every_listener_hears_of_a_changed_key(void **state) {
    struct world *world = *state;
    for (uint32_t node = 0; node < TINY_NODES; node++) {
        core_set_notify_flags(world->cluster->nodes[node].shard, NOTIFY_ALL | NOTIFY_KEYEVENT);
    }
    assert_int_equal(submit(world, 2, put_of(VIEW(":k "), VIEW("1"))), OUTCOME_DONE);
    assert_true(view_equal(buffer_view(&world->events), VIEW("set:k set:k set:k ")));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_conditional_write_has_one_winner, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_program_swaps_keys_of_two_partitions_through_any_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_program_that_refuses_writes_and_publishes_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unknown_program_is_refused_and_keeps_no_lock, set_up, tear_down),
        cmocka_unit_test_setup_teardown(every_listener_hears_of_a_changed_key, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
