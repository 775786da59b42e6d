/* Any mixture of pipelines, batches, messages, pauses and reply modes, in any pieces, with results in any order, for a
 * client that reads at once, slowly, or only when it has written all: the replies are those of a node that does each
 * command the moment it comes. The other node is such a one. */
#include "front_world.h"

#include "base/rng.h"
#include "front/session.h"
#include "front/state.h"
#include "wire/message.h"

#include <stdio.h>

enum { ROUNDS = 500, COMMANDS_PER_ROUND = 50, LARGE_BYTES = 200000 };

/* `%` becomes one of few keys, `#` a number of its own. */
static const char *const templates[] = {
    "GET %",
    "SET % #",
    "INCR n%",
    "MGET % % %",
    "DEL %",
    "PING #",
    "GET large",
    "FOO #",
    "SET %",
    "MULTI",
    "EXEC",
    "DISCARD",
    "WATCH %",
    "SUBSCRIBE a",
    "SUBSCRIBE a b",
    "PSUBSCRIBE ?",
    "UNSUBSCRIBE a",
    "UNSUBSCRIBE",
    "PUNSUBSCRIBE",
    "PUBLISH a #",
    "HELLO 3",
    "HELLO 3",
    "HELLO 2",
    "RESET",
    "CLIENT REPLY OFF",
    "CLIENT REPLY SKIP",
    "CLIENT REPLY ON",
    "CLIENT PAUSE 300 ALL",
    "CLIENT PAUSE 300 WRITE",
    "CLIENT UNPAUSE",
    "CLIENT GETNAME",
};
enum { TEMPLATE_COUNT = sizeof(templates) / sizeof(templates[0]), PLAIN_TEMPLATES = 7 };

static void append_command(struct rng *rng, struct buffer *request, uint32_t *number) {
    /* Most are ordinary, or most would be errors. */
    uint64_t choice = rng_below(rng, rng_chance(rng, 500000) ? PLAIN_TEMPLATES : TEMPLATE_COUNT);
    for (const char *at = templates[choice]; *at != '\0'; at++) {
        char digits[16];
        if (*at == '%') {
            buffer_append_byte(request, (uint8_t)('p' + rng_below(rng, 3)));
        } else if (*at == '#') {
            buffer_append(request, digits, (size_t)snprintf(digits, sizeof(digits), "%u", ++*number));
        } else {
            buffer_append_byte(request, (uint8_t)*at);
        }
    }
    buffer_append_view(request, VIEW("\r\n"));
}

struct client {
    struct world *world;
    struct session *publisher;
    struct buffer replies;
};

static void client_init(struct client *client) {
    void *world = NULL;
    world_setup(&world);
    client->world = world;
    client->publisher = world_open(client->world);
    client->replies = (struct buffer){0};
    struct buffer set = {0};
    buffer_append_view(&set, VIEW("*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$200000\r\n"));
    memset(buffer_reserve(&set, LARGE_BYTES), 'v', LARGE_BYTES);
    buffer_commit(&set, LARGE_BYTES);
    buffer_append_view(&set, VIEW("\r\n"));
    world_send_to(client->world, client->publisher, buffer_view(&set));
    buffer_release(&set);
}

static void client_release(struct client *client) {
    void *world = client->world;
    buffer_release(&client->replies);
    world_teardown(&world);
}

static void client_read(struct client *client, size_t most) {
    struct buffer *output = session_output(client->world->session);
    struct view bytes = buffer_view(output);
    bytes = view_slice(bytes, 0, bytes.size < most ? bytes.size : most);
    buffer_append_view(&client->replies, bytes);
    buffer_consume(output, bytes.size);
    arena_reset(&client->world->arena);
}

static void pass_time(struct client *client) {
    client->world->now.ns += 100 * NS_PER_MS;
    front_beat(client->world->front, client->world->now);
    world_resume(client->world);
}

/* All that came is done, pauses are over. */
static void client_settle(struct client *client) {
    while (!session_is_idle(client->world->session)) {
        client_read(client, SIZE_MAX);
        pass_time(client);
    }
    client_read(client, SIZE_MAX);
}

static void client_begin(struct client *client) {
    front_close(client->world->front, client->world->session);
    client->world->holds = false;
    world_release_all(client->world);
    buffer_clear(&client->replies);
    client->world->session = world_open(client->world);
    for (int i = 0; i < 5; i++) {
        pass_time(client); /* no pause of the last round is left */
    }
    world_send_to(client->world, client->publisher, VIEW("DEL p q r np nq nr\r\n"));
}

/* Somebody else publishes. Not while a SUBSCRIBE waits to begin, which has promised nothing yet. */
static void publish(struct client *client, struct client *model, uint32_t *number) {
    char text[16];
    struct view payload = view_of(text, (size_t)snprintf(text, sizeof(text), "%u", ++*number));
    const uint32_t *counts = client->world->session->listening.counts;
    const uint32_t *wanted = model->world->session->listening.counts;
    const struct batch *batch = client->world->session->batch;
    const bool exec_subscribes = batch != NULL && batch->subscribes && (batch->is_submitted || batch->is_running);
    if (!exec_subscribes && counts[CHANNEL_PLAIN] >= wanted[CHANNEL_PLAIN] &&
        counts[CHANNEL_PATTERN] >= wanted[CHANNEL_PATTERN]) {
        (void)front_deliver(client->world->front, false, VIEW("a"), payload);
        (void)front_deliver(model->world->front, false, VIEW("a"), payload);
    }
}

/* The driver's part: whatever can go on does, and time passes where nothing else would help. */
static void go_on(struct client *client, struct rng *rng) {
    struct world *world = client->world;
    if (world->held_count > 0 && rng_chance(rng, 700000)) {
        world_release(world, world_pick_held(world, rng));
    }
    if (world->woken > 0 && rng_chance(rng, 500000)) {
        world->woken = 0;
        world_resume(world);
    }
    world->holds = world->held_count > 0 || rng_chance(rng, 700000); /* or one SET would overtake another */
}

static void print_from_difference(const char *name, struct view text, struct view other) {
    enum { BEFORE = 150, SHOWN = 400 };
    size_t at = 0;
    while (at < text.size && at < other.size && text.data[at] == other.data[at]) {
        at++;
    }
    size_t from = at < BEFORE ? 0 : at - BEFORE;
    size_t size = text.size - from < SHOWN ? text.size - from : SHOWN;
    print_error("%s, from %zu on, different from %zu on:\n%.*s\n", name, from, at, (int)size,
                (const char *)text.data + from);
}

static void run_round(struct client *client, struct client *model, struct rng *rng, uint32_t *number) {
    struct buffer request = {0};
    for (int i = 0; i < COMMANDS_PER_ROUND; i++) {
        append_command(rng, &request, number);
    }
    client_begin(client);
    client_begin(model);
    size_t read_most = rng_chance(rng, 300000) ? 0 : (size_t)256 << rng_below(rng, 12);
    struct view left = buffer_view(&request);
    for (int idle = 0; left.size > 0 || !session_is_idle(client->world->session); idle++) {
        assert_true(idle < 100000);
        if (left.size > 0 && session_wants_input(client->world->session)) {
            size_t piece = (size_t)rng_between(rng, 1, rng_chance(rng, 300000) ? 8 : 300);
            piece = piece < left.size ? piece : left.size;
            world_send_to(client->world, client->world->session, view_slice(left, 0, piece));
            world_send_to(model->world, model->world->session, view_slice(left, 0, piece));
            client_settle(model);
            left = view_slice(left, piece, left.size - piece);
        }
        if (rng_chance(rng, 200000)) {
            publish(client, model, number);
        }
        go_on(client, rng);
        if (left.size == 0 || read_most > 0) {
            client_read(client, read_most > 0 ? read_most : SIZE_MAX);
            world_resume(client->world);
        }
        if (rng_chance(rng, 50000)) {
            pass_time(client);
        }
    }
    client_read(client, SIZE_MAX);
    client_read(model, SIZE_MAX);
    struct view got = buffer_view(&client->replies);
    struct view wanted = buffer_view(&model->replies);
    if (!view_equal(got, wanted)) {
        print_error("sent\n%.*s\n", (int)buffer_size(&request), (const char *)request.data);
        print_from_difference("got", got, wanted);
        print_from_difference("wanted", wanted, got);
        fail();
    }
    buffer_release(&request);
}

/* The model's commands overlap and form no runs, because it orders them only per key. */
static void compare_with_model(enum ordering ordering) {
    struct client client;
    struct client model;
    struct rng rng;
    uint32_t number = 0;
    rng_init(&rng, 0x6d69787475726573);
    print_message("seed 0x6d69787475726573\n");
    client_init(&client);
    client_init(&model);
    client.world->front->options.ordering = ordering;
    for (int round = 0; round < ROUNDS; round++) {
        run_round(&client, &model, &rng, &number);
    }
    client_release(&client);
    client_release(&model);
}

static void test_replies_come_as_if_each_command_were_done_at_once(void **state) {
    (void)state;
    compare_with_model(ORDERING_PER_KEY);
}

static void test_runs_change_no_reply(void **state) {
    (void)state;
    compare_with_model(ORDERING_BULK);
}

static void test_a_backup_begins_after_its_barrier(void **state) {
    struct world *world = *state;
    world->holds = true;
    ask(world, "GRAMME.BACKUP /backup", "");
    assert_int_equal(world->backups_asked, 0);
    world_release_all(world);
    assert_int_equal(world->backups_asked, 1);
    assert_true(view_has(world_take(world), "-BUSY"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replies_come_as_if_each_command_were_done_at_once),
        cmocka_unit_test(test_runs_change_no_reply),
        cmocka_unit_test_setup_teardown(test_a_backup_begins_after_its_barrier, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
