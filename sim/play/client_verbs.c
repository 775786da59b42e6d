/* The clients of a scenario: they send commands, and compare the replies with patterns. */
#include <stdio.h>

#include "base/text/pattern.h"
#include "sim/play/player.h"
#include "wire/resp/resp_reader.h"

enum { REPLY_PATIENCE_MS = 30000, REPLY_POLL_US = 100, ASK_AGAIN_MS = 100 };

struct play_client {
    struct node *node;
    uint32_t number;
    struct play_connection *connection;
};

/* ---- replies as text ---- */

/* NOLINTNEXTLINE(misc-no-recursion): the reader limits the depth of a reply */
static void render(const struct resp_reply *reply, struct buffer *text) {
    if (reply->kind >= RESP_REPLY_ARRAY) {
        buffer_append_byte(text, '[');
        for (size_t i = 0; i < reply->count; i++) {
            buffer_append_view(text, i > 0 ? VIEW(" ") : VIEW(""));
            render(&reply->items[i], text);
        }
        buffer_append_byte(text, ']');
    } else if (reply->kind == RESP_REPLY_NULL) {
        buffer_append_view(text, VIEW("nil"));
    } else {
        buffer_append_view(text, reply->kind == RESP_REPLY_ERROR ? VIEW("-") : VIEW(""));
        buffer_append_view(text, reply->text.size > 0 ? reply->text : VIEW("\"\""));
    }
}

static bool matches_one(struct view pattern, struct view text) {
    struct view upper = pattern;
    int64_t min;
    int64_t max;
    int64_t number;
    if (view_to_int64(play_take_until(&upper, ".."), &min) && view_to_int64(upper, &max)) {
        return view_to_int64(text, &number) && number >= min && number <= max;
    }
    struct buffer glob = {0};
    for (size_t i = 0; i < pattern.size; i++) {
        buffer_append_view(&glob, pattern.data[i] == '*' ? VIEW("") : VIEW("\\"));
        buffer_append_byte(&glob, pattern.data[i]);
    }
    const bool is_match = pattern_matches(buffer_view(&glob), text, CASE_COUNTS);
    buffer_release(&glob);
    return is_match;
}

static bool matches(struct view patterns, struct view text) {
    const bool is_negated = play_take_if(&patterns, "not");
    bool is_match = false;
    while (patterns.size > 0 && !is_match) {
        is_match = matches_one(play_take_until(&patterns, " or "), text);
    }
    return is_match != is_negated;
}

/* ---- connections ---- */

static void on_received(struct sim_session *session, struct view bytes) {
    buffer_append_view(&((struct play_connection *)session->client)->input, bytes);
}

static void on_ended(struct sim_session *session) {
    (void)session;
}

static struct play_client client_named(struct player *player, struct view name) {
    struct view node_name = play_take_until(&name, ".");
    struct node *node = play_take_node(player, &node_name);
    uint64_t number = name.size > 0 ? play_take_number(player, &name) : 0;
    if (number >= PLAY_CONNECTIONS_MAX) {
        play_fail(player, "connections are numbered from 0 to %d", PLAY_CONNECTIONS_MAX - 1);
        number = 0;
    }
    return (struct play_client){node, (uint32_t)number, &player->connections[node->index][number]};
}

static bool may_do_anything(void *self, const struct dynamodb_right *right) {
    (void)self;
    (void)right;
    return true;
}

/* The reply has the form of one to GRAMME.DYNAMODB. */
static void on_api_reply(void *self, int status, struct view json) {
    struct play_connection *connection = self;
    char head[64];
    connection->call = NULL;
    if (connection->session.node != NULL && connection->session.node->is_up) {
        (void)snprintf(head, sizeof(head), "*2\r\n:%d\r\n$%zu\r\n", status, json.size);
        buffer_append_view(&connection->input, view_of_string(head));
        buffer_append_view(&connection->input, json);
        buffer_append_view(&connection->input, VIEW("\r\n"));
    }
}

/* Takes REGION OPERATION 'JSON'. */
static void send_signed_request(struct player *player, struct play_client client, struct view words) {
    const struct view region = play_take_word(&words);
    const struct view operation = play_take_word(&words);
    char target[128];
    (void)snprintf(target, sizeof(target), "DynamoDB_20120810.%.*s", VIEW_PRINTF(operation));
    if (!matches(VIEW("'*'"), words)) {
        play_fail(player, "'signed-for' takes a region, an operation, and its JSON in single quotes");
        return;
    }
    const struct api_request request = {
        .target = view_of_string(target), .body = view_slice(words, 1, words.size - 2), .region = region};
    const struct api_caller caller = {.self = client.connection, .may = may_do_anything, .reply = on_api_reply};
    node_call_api(client.node, client.number, &request, &caller, &client.connection->call);
}

static void send_commands(struct player *player, struct play_client client, struct view commands) {
    struct play_connection *connection = client.connection;
    if (client.node->is_paused && client.node->is_up) {
        play_fail(player, "node %u is paused, and cannot read a command", client.node->index);
        return;
    }
    if (connection->session.node == NULL) {
        buffer_clear(&connection->input);
        connection->session = (struct sim_session){.received = on_received, .ended = on_ended, .client = connection};
        if (!node_session_open(client.node, client.number, &connection->session)) {
            return;
        }
    }
    if (play_take_if(&commands, "signed-for")) {
        send_signed_request(player, client, commands);
        return;
    }
    struct buffer request = {0};
    while (commands.size > 0) {
        buffer_append_view(&request, play_take_until(&commands, " ; "));
        buffer_append_view(&request, VIEW("\r\n"));
    }
    node_session_send(&connection->session, buffer_view(&request));
    buffer_release(&request);
}

static void await_reply(struct player *player, struct play_connection *connection, struct instant deadline,
                        struct buffer *text) {
    struct world *world = &player->world;
    struct resp_reader reader = {0};
    const struct resp_reply *reply;
    size_t consumed;
    while (resp_read(&reader, buffer_view(&connection->input), &world->scratch, &consumed, &reply) !=
           RESP_REPLY_READY) {
        if (connection->session.node == NULL || world->now.ns >= deadline.ns || world->failed) {
            buffer_append_view(text, connection->session.node == NULL ? VIEW("(closed)") : VIEW("(nothing)"));
            return;
        }
        world_run(world, instant_after_ns(world->now, REPLY_POLL_US * NS_PER_US));
    }
    render(reply, text);
    buffer_consume(&connection->input, consumed);
}

/* Reads a reply for each command, or one if there is no command. */
static void ask(struct player *player, struct play_client client, struct view commands, struct instant deadline,
                struct buffer *text) {
    buffer_clear(text);
    if (commands.size > 0) {
        send_commands(player, client, commands);
    }
    do {
        (void)play_take_until(&commands, " ; ");
        await_reply(player, client.connection, deadline, text);
        buffer_append_view(text, commands.size > 0 ? VIEW(" ; ") : VIEW(""));
    } while (commands.size > 0);
    world_trace(&player->world, "the reply is %.*s", VIEW_PRINTF(buffer_view(text)));
}

/* ---- verbs ---- */

/* The target is "NAME", or "NAME from FIELD" for a string or a number in a JSON reply. */
static void keep_reply(struct player *player, struct view target, struct view reply) {
    const struct view name = play_take_until(&target, " from ");
    if (target.size > 0) {
        char start[64];
        (void)snprintf(start, sizeof(start), "\"%.*s\":", VIEW_PRINTF(target));
        (void)play_take_until(&reply, start);
        const bool is_string = view_starts_with(reply, VIEW("\""));
        reply = is_string ? view_from(reply, 1) : view_slice(reply, 0, view_find(reply, '}'));
        reply = view_slice(reply, 0, view_find(reply, is_string ? '"' : ','));
    }
    play_set_variable(player, name, reply);
}

static void expect(struct player *player, struct play_client client, struct view commands, struct view *line) {
    const bool polls = play_take_if(line, "eventually");
    struct view variable = play_take_until(line, " within ");
    const struct view patterns = play_take_until(&variable, " as $");
    const uint64_t limit_ms = line->size > 0 ? play_take_duration_ms(player, line) : REPLY_PATIENCE_MS;
    const struct instant deadline = instant_after_ms(player->world.now, limit_ms);
    struct buffer text = {0};
    ask(player, client, commands, deadline, &text);
    while (polls && !matches(patterns, buffer_view(&text)) && !player->world.failed &&
           instant_after_ms(player->world.now, ASK_AGAIN_MS).ns < deadline.ns) {
        play_pass_ms(player, ASK_AGAIN_MS);
        ask(player, client, commands, deadline, &text);
    }
    /* A wildcard or a negation must not accept a reply that never came. */
    const bool is_missing = matches(VIEW("*(nothing) or *(closed)"), buffer_view(&text)) &&
                            !matches(VIEW("*(nothing)* or *(closed)*"), patterns);
    if (is_missing || !matches(patterns, buffer_view(&text))) {
        play_fail(player, "expected %.*s, got %.*s", VIEW_PRINTF(patterns), VIEW_PRINTF(buffer_view(&text)));
    }
    if (variable.size > 0) {
        keep_reply(player, variable, buffer_view(&text));
    }
    player->result->operations++;
    buffer_release(&text);
}

static void await_stall(struct player *player, struct play_client client, struct view commands, uint64_t stall_ms) {
    const struct instant until = instant_after_ms(player->world.now, REPLY_PATIENCE_MS);
    struct buffer text = {0};
    do {
        play_pass_ms(player, ASK_AGAIN_MS);
        ask(player, client, commands, instant_after_ms(player->world.now, stall_ms), &text);
    } while (!view_equal(buffer_view(&text), VIEW("(nothing)")) && player->world.now.ns < until.ns &&
             !player->world.failed);
    if (!view_equal(buffer_view(&text), VIEW("(nothing)"))) {
        play_fail(player, "the command never stalled, and its last reply is %.*s", VIEW_PRINTF(buffer_view(&text)));
    }
    buffer_release(&text);
}

void play_client_line(struct player *player, struct view *line) {
    struct view commands = play_take_until(line, " -> ");
    const struct play_client client = client_named(player, play_take_until(&commands, ":"));
    if (player->world.failed) {
        return;
    }
    if (play_take_if(line, "stalls")) {
        await_stall(player, client, commands, play_take_duration_ms(player, line));
    } else if (line->size > 0) {
        expect(player, client, commands, line);
    } else if (matches(VIEW("* &"), commands)) {
        send_commands(player, client, view_slice(commands, 0, commands.size - 2));
    } else {
        play_fail(player, "a command ends with '-> REPLY', or with '&' to read the reply later");
    }
}

static void close_connection(struct player *player, struct view *line) {
    node_session_close(&client_named(player, play_take_word(line)).connection->session);
}

static void stop_reading(struct player *player, struct view *line) {
    node_session_stall(&client_named(player, play_take_word(line)).connection->session, true);
}

static void resume_reading(struct player *player, struct view *line) {
    node_session_stall(&client_named(player, play_take_word(line)).connection->session, false);
}

static void hang_up(struct player *player, struct view *line) {
    struct play_connection *connection = client_named(player, play_take_word(line)).connection;
    if (connection->call != NULL) {
        service_hang_up(connection->call);
    } else {
        connection->session.hangs_up_at = player->world.now;
    }
}

static void check(struct player *player, struct view *line) {
    const struct view text = play_take_until(line, " -> ");
    const struct view patterns = play_take_until(line, "\n");
    if (!matches(patterns, text)) {
        play_fail(player, "expected %.*s, got %.*s", VIEW_PRINTF(patterns), VIEW_PRINTF(text));
    }
}

const struct verb play_client_verbs[] = {
    {"close", .run = close_connection},
    {"stop-reading", .run = stop_reading},
    {"resume-reading", .run = resume_reading},
    {"hang-up", .run = hang_up},
    {"check", .run = check},
    {0},
};
