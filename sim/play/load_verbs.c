/* The verbs that measure: many clients repeat their requests, while each round trip and fsync takes a fixed time. */
#include "base/numbers.h"
#include "sim/play/player.h"
#include "wire/resp/resp_reader.h"

#include <inttypes.h>
#include <stdio.h>

struct load {
    struct player *player;
    struct view requests;
    uint64_t rounds;
    uint64_t busy_clients;
    struct instant ended;
    uint64_t client_count;
    struct load_client *clients;
    uint64_t begun_rounds;
    uint64_t longest_ns; /* of the waits for a reply */
};

struct load_client {
    struct load *load;
    struct play_connection connection;
    struct world_event next;
    uint64_t round; /* counts on from the previous client's last one, so that no two rounds have the same number */
    uint64_t rounds_left;
    struct view unsent; /* the rest of this round's requests */
    uint32_t replies_left;
    struct instant sent_at;
};

/* ---- clients ---- */

static void write_command(const struct load_client *client, struct view command, struct buffer *request) {
    char round[24];
    (void)snprintf(round, sizeof(round), "%" PRIu64, client->round);
    for (size_t i = 0; i < command.size; i++) {
        buffer_append_view(request, command.data[i] == '@' ? view_of_string(round) : view_slice(command, i, 1));
    }
    buffer_append_view(request, VIEW("\r\n"));
}

static void send_next(struct world *world, struct world_event *event) {
    struct load_client *client = CONTAINER_OF(event, struct load_client, next);
    if (client->unsent.size == 0 && client->rounds_left == 0) {
        client->load->busy_clients--;
        client->load->ended = world->now;
        return;
    }
    if (client->unsent.size == 0) {
        client->unsent = client->load->requests;
        client->load->begun_rounds++;
        client->round++;
        client->rounds_left--;
    }
    struct buffer request = {0};
    for (struct view commands = play_take_until(&client->unsent, " | "); commands.size > 0; client->replies_left++) {
        write_command(client, play_take_until(&commands, " ; "), &request);
    }
    client->sent_at = world->now;
    node_session_send(&client->connection.session, buffer_view(&request));
    buffer_release(&request);
}

/* Returns an error of the command itself, of a command in its transaction, or of the DynamoDB API, or else NULL. */
static const struct resp_reply *find_error(const struct resp_reply *reply) {
    for (size_t i = 0; reply->kind >= RESP_REPLY_ARRAY && i < reply->count; i++) {
        if (reply->items[i].kind == RESP_REPLY_ERROR || view_starts_with(reply->items[i].text, VIEW("{\"__type\""))) {
            return &reply->items[i];
        }
    }
    return reply->kind == RESP_REPLY_ERROR ? reply : NULL;
}

static void on_received(struct sim_session *session, struct view bytes) {
    struct load_client *client = session->client;
    struct player *player = client->load->player;
    struct buffer *input = &client->connection.input;
    const struct resp_reply *reply;
    size_t consumed;
    buffer_append_view(input, bytes);
    while (resp_read(&(struct resp_reader){0}, buffer_view(input), &player->world.scratch, &consumed, &reply) ==
           RESP_REPLY_READY) {
        const struct resp_reply *error = find_error(reply);
        if (error != NULL) {
            play_fail(player, "round %" PRIu64 " got %.*s", client->round, VIEW_PRINTF(error->text));
        }
        player->result->operations++;
        client->load->longest_ns = max_u64(client->load->longest_ns, player->world.now.ns - client->sent_at.ns);
        buffer_consume(input, consumed);
        if (--client->replies_left == 0) {
            world_schedule(&player->world, &client->next, 0);
        }
    }
}

static void on_ended(struct sim_session *session) {
    play_fail(((struct load_client *)session->client)->load->player, "a node has closed a connection");
}

static void start_client(struct load *load, struct load_client *client, uint32_t number, uint32_t nodes) {
    struct player *player = load->player;
    const uint32_t node_count = (uint32_t)__builtin_popcount(nodes);
    for (uint32_t skipped = 0; skipped < number % node_count; skipped++) {
        nodes &= nodes - 1;
    }
    *client = (struct load_client){.load = load,
                                   .connection.session = {.received = on_received, .ended = on_ended, .client = client},
                                   .next.happen = send_next,
                                   .round = player->load_rounds,
                                   .rounds_left = load->rounds};
    player->load_rounds += load->rounds;
    if (node_session_open(&player->cluster.nodes[__builtin_ctz(nodes)], number / node_count,
                          &client->connection.session)) {
        world_schedule(&player->world, &client->next, 0);
    } else {
        play_fail(player, "a node refuses a connection");
    }
}

static void stop_client(struct load_client *client) {
    world_cancel(&client->load->player->world, &client->next);
    node_session_close(&client->connection.session);
    buffer_release(&client->connection.input);
}

/* ---- verbs ---- */

static void set_number(struct player *player, const char *name, uint64_t number) {
    char text[24];
    (void)snprintf(text, sizeof(text), "%" PRIu64, number);
    play_set_variable(player, view_of_string(name), view_of_string(text));
}

static void start_load(struct player *player, struct view *line, struct load *ret_load) {
    const uint64_t count = play_take_number(player, line);
    const uint64_t rounds = play_take_number(player, line);
    const uint32_t nodes = play_take_nodes(player, line, ":");
    *ret_load = (struct load){
        .player = player, .requests = play_take_until(line, " beside "), .rounds = rounds, .ended = player->world.now};
    if (nodes == 0 || ret_load->requests.size == 0) {
        play_fail(player, "a load is written as 'load CLIENTS ROUNDS NODES: REQUESTS'");
        return;
    }
    ret_load->busy_clients = ret_load->client_count = count;
    ret_load->clients = ARENA_ARRAY(&player->texts, struct load_client, count);
    for (uint32_t i = 0; i < count; i++) {
        start_client(ret_load, &ret_load->clients[i], i, nodes);
    }
}

static void stop_load(struct load *load) {
    for (uint32_t i = 0; i < load->client_count; i++) {
        stop_client(&load->clients[i]);
    }
}

static void run_load(struct player *player, struct view *line) {
    const struct instant began = player->world.now;
    const uint64_t deliveries = player->cluster.network.deliveries;
    const uint64_t delivered_bytes = player->cluster.network.delivered_bytes;
    struct load load;
    struct load beside = {0};
    start_load(player, line, &load);
    if (line->size > 0) {
        start_load(player, line, &beside);
    }
    for (uint32_t ms = 0; load.busy_clients > 0 && !player->world.failed; ms++) {
        play_pass_ms(player, 1);
        if (ms == PLAY_PATIENCE_MS) {
            play_fail(player, "%" PRIu64 " clients have not finished", load.busy_clients);
        }
    }
    stop_load(&load);
    stop_load(&beside);
    set_number(player, "elapsed-us", (load.ended.ns - began.ns) / NS_PER_US);
    set_number(player, "longest-ms", max_u64(load.longest_ns, beside.longest_ns) / NS_PER_MS);
    set_number(player, "messages", player->cluster.network.deliveries - deliveries);
    set_number(player, "sent-bytes", player->cluster.network.delivered_bytes - delivered_bytes);
    set_number(player, "rounds-beside", beside.begun_rounds);
}

/* Each step takes at least a microsecond, so that the order of events stays that of a real machine. */
static void set_latency(struct player *player, struct view *line) {
    struct cluster *cluster = &player->cluster;
    cluster->network.faults.delay_least_ns = NS_PER_US + play_take_duration_ms(player, line) * NS_PER_MS / 2;
    cluster->disk.sync_least_ns = NS_PER_US + play_take_duration_ms(player, line) * NS_PER_MS;
    cluster->disk.read_spread_ns = 0;
}

static void print(struct player *player, struct view *line) {
    const struct view text = play_take_until(line, "\n");
    (void)player;
    (void)printf("%.*s\n", VIEW_PRINTF(text));
    (void)fflush(stdout);
}

const struct verb play_load_verbs[] = {
    {"load", .run = run_load},
    {"latency", .run = set_latency},
    {"print", .run = print},
    {0},
};
