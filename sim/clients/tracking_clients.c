#include "sim/clients/tracking_clients.h"

#include "replica/replica.h"
#include "shared/shard_state.h"
#include "sim/checkers/final.h"
#include "version/shown.h"
#include "wire/resp/resp_reader.h"

#include <inttypes.h>
#include <stdio.h>

enum { THINK_MS = 60, TICK_MS = 500, STALE_TICKS_MAX = 20, LINE_SIZE = 256, NAME_SIZE = 24, ONE_IN_FOUR = 250000 };
enum key_type { KEY_STRING, KEY_COUNTER, KEY_LIST, KEY_TYPES };

static struct view name_of(uint32_t key, char name[NAME_SIZE]) {
    (void)snprintf(name, NAME_SIZE, "%s:%u", key % 4 == 0 ? "hot" : "k", key);
    return view_of_string(name);
}

/* ---- checking ---- */

static void violate(struct tracking_client *client, uint32_t key, const char *what) {
    struct tracking_clients *all = client->all;
    struct world *world = all->cluster->world;
    if (!world->failed) {
        (void)snprintf(all->violation, sizeof(all->violation), "G26 client %d, key %u at %.6f s: %s",
                       (int)(client - all->clients), key, (double)world->now.ns / NS_PER_S, what);
        world->failed = true;
    }
}

static uint64_t digest_of(const struct resp_reply *reply) {
    uint64_t digest = reply->kind == RESP_REPLY_BULK ? hash64(reply->text, 0) : 0;
    for (size_t i = 0; i < reply->count; i++) {
        digest = hash64(reply->items[i].text, digest);
    }
    return digest;
}

static bool shows(struct cluster *cluster, const struct object *object, uint64_t wall_ms, uint64_t digest) {
    const struct value *shown = object_shown(object, (struct wall_time){wall_ms}, &cluster->world->scratch);
    return digest == (shown != NULL ? hash64(shown->bytes, 0) : 0);
}

/* Any node's clock may have decided what has expired, and clocks can be set back. */
static bool replica_has(struct node *node, struct view name, uint64_t digest) {
    struct cluster *cluster = node->cluster;
    const struct partition partition = ring_partition_of_key(cluster->ring, name);
    const struct shard *shard = node->is_up ? node->shards[partition_shard(partition, node->shard_count)].shard : NULL;
    if (shard == NULL || node->memory_is_short || replica_role(shard, partition) != ROLE_HOLDER) {
        return false;
    }
    const struct object stored = final_durable_object(cluster, node, name);
    const struct object object = object_above(&stored, floor_of_key(&shard->floor, name), &cluster->world->scratch);
    const uint64_t slowest_ms = cluster_clocks(cluster).slowest_ms;
    bool has = shows(cluster, &object, slowest_ms, digest);
    for (uint32_t i = 0; i < object.value_count && !has; i++) {
        has = object.values[i].expiry.at.ms >= slowest_ms &&
              shows(cluster, &object, object.values[i].expiry.at.ms + 1, digest);
    }
    return has;
}

static void check_against_replicas(struct tracking_client *client, uint32_t key) {
    struct cluster *cluster = client->all->cluster;
    struct cached_value *cached = &client->cache[key];
    char name[NAME_SIZE];
    bool is_current = false;
    for (uint32_t i = 0; i < cluster->node_count && !is_current; i++) {
        is_current = replica_has(&cluster->nodes[i], name_of(key, name), cached->digest);
    }
    cached->stale_ticks = is_current ? 0 : cached->stale_ticks + 1;
    if (cached->stale_ticks > STALE_TICKS_MAX) {
        violate(client, key, "no replica has had the cached value for ten seconds");
    }
}

static bool is_paused(const struct tracking_connection *connection) {
    return connection->session.node != NULL && connection->session.node->is_paused;
}

static void on_tick(struct world *world, struct world_event *event) {
    struct tracking_clients *all = CONTAINER_OF(event, struct tracking_clients, tick);
    for (struct tracking_client *client = all->clients; client < all->clients + TRACKING_CLIENTS; client++) {
        bool is_checked = client->style != STYLE_BCAST && !is_paused(&client->commands) && !is_paused(&client->target);
        for (uint32_t key = 0; is_checked && key < TRACKING_KEYS; key++) {
            if (client->cache[key].is_there && key % KEY_TYPES != KEY_LIST) {
                check_against_replicas(client, key);
            }
        }
    }
    world_schedule(world, event, TICK_MS * NS_PER_MS);
}

static void audit(struct tracking_clients *all, uint64_t digest) {
    const uint32_t key = all->audited_keys++;
    for (struct tracking_client *client = all->clients; client < all->clients + TRACKING_CLIENTS; client++) {
        all->audited_values += client->cache[key].is_there ? 1 : 0;
        if (client->cache[key].is_there && client->cache[key].digest != digest) {
            violate(client, key, "the cached value is still stale after healing");
        }
    }
}

/* ---- replies and invalidations ---- */

static void give_up_cache(struct tracking_client *client) {
    memset(client->cache, 0, sizeof(client->cache));
    client->must_reconnect = true;
}

static void take_push(struct tracking_client *client, const struct resp_reply *push) {
    const struct resp_reply *keys = &push->items[1];
    if (!view_equal(push->items[0].text, VIEW("invalidate"))) {
        give_up_cache(client);
    } else if (keys->kind == RESP_REPLY_NULL) {
        memset(client->cache, 0, sizeof(client->cache));
        client->was_invalidated = client->style == STYLE_REDIRECT;
        client->all->flushes++;
    }
    for (size_t i = 0; i < keys->count; i++) {
        const struct view name = keys->items[i].text;
        const size_t start = view_find(name, ':') + 1;
        uint64_t key = 0;
        bool is_ours = view_to_uint64(view_slice(name, start, name.size - start), &key) && key < TRACKING_KEYS;
        ENSURE(is_ours);
        client->cache[key].is_there = false;
        client->was_invalidated |= client->style == STYLE_REDIRECT && key == client->key;
        client->all->invalidations++;
    }
}

static void take_last_reply(struct tracking_client *client, const struct resp_reply *reply) {
    reply = client->request == ASKED_READ_IN_MULTI && reply->count > 0 ? &reply->items[0] : reply;
    if (reply->kind == RESP_REPLY_ERROR) {
        client->all->failed++;
        client->must_reconnect |= client->request == ASKED_SETUP;
        client->request = ASKED_OTHER;
        return;
    }
    client->all->ok++;
    if (client->request == ASKED_SETUP) {
        client->is_tracking = true;
    } else if (client->style == STYLE_AUDITOR) {
        audit(client->all, digest_of(reply));
    } else if (client->request == ASKED_READ || client->request == ASKED_READ_IN_MULTI) {
        client->cache[client->key] =
            (struct cached_value){!client->was_invalidated && !client->must_reconnect, digest_of(reply), 0};
    }
}

static void trace_bytes(const struct tracking_client *client, const char *verb, struct view bytes) {
    char line[LINE_SIZE] = {0};
    for (size_t i = 0; i < bytes.size && i + 1 < sizeof(line); i++) {
        line[i] = (char)(bytes.data[i] < ' ' ? ' ' : bytes.data[i]);
    }
    world_trace(client->all->cluster->world, "client %d %s %s", (int)(client - client->all->clients), verb, line);
}

static void on_received(struct sim_session *session, struct view bytes) {
    struct tracking_connection *connection = CONTAINER_OF(session, struct tracking_connection, session);
    struct tracking_client *client = session->client;
    struct arena *scratch = &client->all->cluster->world->scratch;
    const struct resp_reply *reply;
    size_t size;
    trace_bytes(client, "gets", bytes);
    buffer_append_view(&connection->input, bytes);
    for (; resp_read(&(struct resp_reader){0}, buffer_view(&connection->input), scratch, &size, &reply) ==
           RESP_REPLY_READY;
         buffer_consume(&connection->input, size)) {
        if (reply->kind == RESP_REPLY_PUSH) {
            take_push(client, reply);
        } else if (connection == &client->target) {
            client->target_id = reply->kind == RESP_REPLY_INTEGER ? reply->integer : 0;
        } else if (--client->replies_left == 0) {
            take_last_reply(client, reply);
        }
    }
    if (client->replies_left == 0 && client->request == ASKED_SET && client->cache[client->key].is_there &&
        (client->style == STYLE_PLAIN || client->style == STYLE_OPTIN)) {
        violate(client, client->key, "its own write has not invalidated the key");
    }
}

static void on_ended(struct sim_session *session) {
    give_up_cache(session->client);
}

/* ---- requests ---- */

/* Each line is a command. */
static void ask(struct tracking_client *client, enum tracking_request request, const char *lines) {
    client->request = request;
    client->was_invalidated = false;
    for (const char *at = lines; *at != '\0'; at++) {
        client->replies_left += *at == '\n' ? 1 : 0;
    }
    trace_bytes(client, "sends", view_of_string(lines));
    node_session_send(&client->commands.session, view_of_string(lines));
}

static void read_key(struct tracking_client *client) {
    const bool is_list = client->key % KEY_TYPES == KEY_LIST;
    const char *opt_in = client->style == STYLE_OPTIN ? "CLIENT CACHING YES\n" : "";
    const char *command = is_list ? "LRANGE" : "GET";
    const char *range = is_list ? " 0 -1" : "";
    const uint64_t way = client->style == STYLE_AUDITOR ? 2 : rng_below(&client->all->rng, 8);
    char name[NAME_SIZE];
    char text[LINE_SIZE];
    (void)name_of(client->key, name);
    if (way == 0) {
        (void)snprintf(text, sizeof(text), "%sMULTI\n%s %s%s\nTYPE k:1\nEXEC\n", opt_in, command, name, range);
    } else if (way == 1) {
        (void)snprintf(text, sizeof(text), "%sEVAL \"return redis.call(unpack(ARGV))\" 0 %s %s%s\n", opt_in, command,
                       name, range);
    } else { /* the reply may have to wait for that of the first command */
        (void)snprintf(text, sizeof(text), "TYPE k:2\n%s%s %s%s\n", opt_in, command, name, range);
    }
    ask(client, way == 0 ? ASKED_READ_IN_MULTI : ASKED_READ, text);
}

static void write_key(struct tracking_client *client) {
    static const char *const commands[KEY_TYPES] = {"SET", "INCRBY", "RPUSH"};
    struct tracking_clients *all = client->all;
    const uint64_t draw = rng_below(&all->rng, 1000);
    enum tracking_request request = ASKED_OTHER;
    char name[NAME_SIZE];
    char text[LINE_SIZE];
    (void)name_of(client->key, name);
    if (draw == 0 && all->may_flush) {
        (void)snprintf(text, sizeof(text), "FLUSHDB\n");
    } else if (draw < 100) {
        (void)snprintf(text, sizeof(text), "DEL %s%s\n", name, draw < 50 ? " k:3" : "");
    } else if (draw < 250) {
        (void)snprintf(text, sizeof(text), "PEXPIRE %s %" PRIu64 "\n", name,
                       rng_between(&all->rng, 1, TRACKING_TTL_MS_MAX));
    } else {
        (void)snprintf(text, sizeof(text), "%s %s %u\n", commands[client->key % KEY_TYPES], name, ++all->next_number);
        request = ASKED_SET;
    }
    ask(client, request, text);
}

static void disconnect(struct tracking_connection *connection) {
    if (connection->session.node != NULL) {
        node_session_close(&connection->session);
    }
    buffer_release(&connection->input);
}

static bool reconnect(struct tracking_client *client, struct tracking_connection *connection) {
    struct tracking_clients *all = client->all;
    struct node *node = &all->cluster->nodes[rng_below(&all->rng, all->cluster->node_count)];
    const uint32_t shard = (uint32_t)rng_below(&all->rng, SIM_SHARDS_MOST);
    disconnect(connection);
    world_trace(all->cluster->world, "client %d connects to node %u", (int)(client - all->clients), node->index);
    connection->session = (struct sim_session){.received = on_received, .ended = on_ended, .client = client};
    return node_takes_part(node) && !node->is_paused && node_session_open(node, shard, &connection->session);
}

static void start_again(struct tracking_client *client) {
    const bool redirects = client->style == STYLE_REDIRECT;
    client->must_reconnect =
        !reconnect(client, &client->commands) || (redirects && !reconnect(client, &client->target));
    client->is_tracking = false;
    client->replies_left = 0;
    client->target_id = 0;
    if (redirects && !client->must_reconnect) {
        node_session_send(&client->target.session, VIEW("HELLO 3\nCLIENT ID\n"));
    }
}

static void set_up(struct tracking_client *client) {
    static const char *const options[] = {"OFF", "ON", "ON OPTIN", NULL, "ON BCAST PREFIX k: PREFIX hot:"};
    char text[LINE_SIZE];
    if (client->style == STYLE_REDIRECT) {
        (void)snprintf(text, sizeof(text), "HELLO 3\nCLIENT TRACKING ON REDIRECT %" PRId64 "\n", client->target_id);
    } else {
        (void)snprintf(text, sizeof(text), "HELLO 3\nCLIENT TRACKING %s\n", options[client->style]);
    }
    ask(client, ASKED_SETUP, text);
}

/* Reading the key that another client is writing provokes races. A key is not read again while it is cached. */
static void use_key(struct tracking_client *client) {
    struct tracking_clients *all = client->all;
    const struct tracking_client *other = &all->clients[rng_below(&all->rng, TRACKING_CLIENTS)];
    client->request = ASKED_OTHER;
    client->key = other->replies_left > 0 ? other->key : (uint32_t)rng_below(&all->rng, TRACKING_KEYS);
    if (all->phase == TRACKING_LOAD && rng_chance(&all->rng, ONE_IN_FOUR)) {
        write_key(client);
    } else if (!client->cache[client->key].is_there) {
        read_key(client);
    }
}

static void on_next(struct world *world, struct world_event *event) {
    struct tracking_client *client = CONTAINER_OF(event, struct tracking_client, next);
    struct tracking_clients *all = client->all;
    world_schedule(world, event, 1 + rng_below(&all->rng, THINK_MS * NS_PER_MS));
    if (is_paused(&client->commands) || is_paused(&client->target) ||
        (client->replies_left > 0 && !client->must_reconnect)) {
        return;
    }
    if (client->must_reconnect) {
        start_again(client);
    } else if (!client->is_tracking) {
        set_up(client);
    } else if (client->style != STYLE_AUDITOR && all->phase < TRACKING_IDLE) {
        use_key(client);
    } else if (client->style == STYLE_AUDITOR && all->phase == TRACKING_AUDIT && all->audited_keys < TRACKING_KEYS) {
        client->key = all->audited_keys;
        read_key(client);
    }
}

void tracking_clients_start(struct tracking_clients *all, struct cluster *cluster, struct rng rng) {
    static const enum tracking_style styles[TRACKING_CLIENTS] = {STYLE_AUDITOR,  STYLE_PLAIN, STYLE_PLAIN, STYLE_OPTIN,
                                                                 STYLE_REDIRECT, STYLE_BCAST, STYLE_BCAST};
    *all = (struct tracking_clients){.cluster = cluster, .rng = rng, .tick = {.happen = on_tick}};
    for (size_t i = 0; i < TRACKING_CLIENTS; i++) {
        all->clients[i] = (struct tracking_client){
            .all = all, .style = styles[i], .must_reconnect = true, .next = {.happen = on_next}};
        world_schedule(cluster->world, &all->clients[i].next, 1);
    }
    world_schedule(cluster->world, &all->tick, 1);
}

void tracking_clients_stop(struct tracking_clients *all) {
    world_cancel(all->cluster->world, &all->tick);
    for (size_t i = 0; i < TRACKING_CLIENTS; i++) {
        disconnect(&all->clients[i].commands);
        disconnect(&all->clients[i].target);
        world_cancel(all->cluster->world, &all->clients[i].next);
    }
}
