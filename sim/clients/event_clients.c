#include "sim/clients/event_clients.h"

#include "shared/shard_state.h"
#include "wire/resp/resp_reader.h"

#include <inttypes.h>
#include <stdio.h>

enum { PATIENCE_MS = 4000, RETRY_MS = 100, LINE_SIZE = 96 };

static const char *const event_names[SEEN_EVENTS] = {"set", "sadd", "expire", "persist", "del", "expired"};

uint64_t event_clients_now_ms(const struct event_clients *all) {
    return WORLD_EPOCH_MS + all->cluster->world->now.ns / NS_PER_MS;
}

static size_t index_of(const struct event_client *client) {
    return (size_t)(client - client->all->clients);
}

static void continue_after(struct event_client *client, uint64_t ms) {
    world_schedule(client->all->cluster->world, &client->next, ms * NS_PER_MS);
}

/* ---- what nodes send ---- */

static void take_message(struct event_client *client, struct view channel, struct view key) {
    struct event_clients *all = client->all;
    const size_t prefix = VIEW("__keyevent@0__:").size;
    const struct view name = view_slice(channel, prefix, channel.size - prefix);
    uint64_t number;
    int event = 0;
    if (all->shares_cluster && !view_to_uint64(key, &number)) {
        return;
    }
    while (event < SEEN_EVENTS && !view_equal(name, view_of_string(event_names[event]))) {
        event++;
    }
    if (event == SEEN_EVENTS || !view_to_uint64(key, &number) || number >= all->key_count) {
        all->has_strange_message = true;
        return;
    }
    struct event_tally *tally = &all->keys[number].tallies[index_of(client)];
    world_trace(all->cluster->world, "key %" PRIu64 ": subscriber %zu gets %s", number, index_of(client),
                event_names[event]);
    tally->last = (enum seen_event)event;
    tally->counts[event]++;
    if (event == SEEN_EXPIRED) {
        tally->last_expired_ms = event_clients_now_ms(all);
        tally->first_expired_ms = tally->counts[event] == 1 ? tally->last_expired_ms : tally->first_expired_ms;
    }
}

/* The next write often aims at the moment of the expiry, or at the time between that and its announcement. */
static void take_reply(struct event_client *client, const struct resp_reply *reply) {
    struct event_clients *all = client->all;
    struct event_write *write = &client->key->writes[client->key->write_count - 1];
    const bool is_error = reply->kind == RESP_REPLY_ERROR;
    if (!is_error || !view_starts_with(reply->text, VIEW("INDOUBT"))) {
        bool is_zero = reply->kind == RESP_REPLY_INTEGER && reply->integer == 0;
        write->result = is_error || is_zero ? WRITE_NOT_APPLIED : WRITE_APPLIED;
        all->results[WRITE_IN_DOUBT]--;
        all->results[is_error ? WRITE_NOT_APPLIED : WRITE_APPLIED]++;
    }
    write->answered_ms = event_clients_now_ms(all);
    world_trace(all->cluster->world, "key %td: result %d", client->key - all->keys, (int)write->result);
    if (is_error || client->key->write_count == EVENT_KEY_WRITES || rng_below(&all->rng, 3) == 0) {
        client->key = NULL;
    }
    const uint64_t aim_ms = write->expires_at_ms + rng_below(&all->rng, 160);
    bool aims = client->key != NULL && aim_ms > write->answered_ms + 40 && rng_below(&all->rng, 3) == 0;
    continue_after(client, aims ? aim_ms - 20 - write->answered_ms : rng_between(&all->rng, 20, 200));
}

static void on_received(struct sim_session *session, struct view bytes) {
    struct event_client *client = session->client;
    struct arena *scratch = &client->all->cluster->world->scratch;
    const struct resp_reply *reply;
    size_t size;
    buffer_append_view(&client->input, bytes);
    for (; resp_read(&(struct resp_reader){0}, buffer_view(&client->input), scratch, &size, &reply) == RESP_REPLY_READY;
         buffer_consume(&client->input, size)) {
        if (index_of(client) < EVENT_SUBSCRIBERS && reply->count == 4) {
            take_message(client, reply->items[2].text, reply->items[3].text);
        } else if (index_of(client) < EVENT_SUBSCRIBERS && reply->count == 3) {
            client->subscribed_ms = event_clients_now_ms(client->all);
        } else if (client->replies_left > 0 && --client->replies_left == 0) {
            take_reply(client, reply->count > 0 ? &reply->items[0] : reply);
        }
    }
}

static void on_ended(struct sim_session *session) {
    struct event_client *client = session->client;
    client->subscribed_ms = UINT64_MAX;
    continue_after(client, RETRY_MS);
}

/* ---- commands ---- */

/* Odd keys are sets, and even keys are strings. Some strings have expired before a replica gets them. */
static struct event_write draw_write(struct event_clients *all, const struct event_key *key, char line[LINE_SIZE]) {
    static const enum seen_event events[] = {SEEN_SET,    SEEN_SET,     SEEN_EXPIRE, SEEN_EXPIRE,
                                             SEEN_EXPIRE, SEEN_PERSIST, SEEN_DEL};
    const ptrdiff_t name = key - all->keys;
    const size_t choices = key->write_count == 0 ? 1 : sizeof(events) / sizeof(events[0]);
    struct event_write write = {.event = events[rng_below(&all->rng, choices)], .sent_ms = event_clients_now_ms(all)};
    const uint64_t at_ms = write.sent_ms + rng_between(&all->rng, 100, EVENT_TTL_MS_MAX);
    if (write.event == SEEN_EXPIRE) {
        write.expires_at_ms = at_ms;
        (void)snprintf(line, LINE_SIZE, "PEXPIREAT %td %" PRIu64, name, at_ms);
    } else if (write.event != SEEN_SET) {
        (void)snprintf(line, LINE_SIZE, "%s %td", event_names[write.event], name);
    } else if (name % 2 == 1) {
        write.event = SEEN_SADD;
        (void)snprintf(line, LINE_SIZE, "SADD %td %u", name, key->write_count);
    } else if (key->write_count > 0 && rng_below(&all->rng, 2) == 0) {
        (void)snprintf(line, LINE_SIZE, "SET %td v", name);
    } else {
        write.expires_at_ms = rng_below(&all->rng, 8) == 0 ? write.sent_ms + 1 : at_ms;
        (void)snprintf(line, LINE_SIZE, "SET %td v PXAT %" PRIu64, name, write.expires_at_ms);
    }
    return write;
}

/* A MULTI runs at its key's coordinator if it has one key, and as a transaction if it has two. */
static void send_write(struct event_client *client) {
    struct event_clients *all = client->all;
    char line[LINE_SIZE];
    char text[2 * LINE_SIZE];
    if (client->key == NULL) {
        client->key = &all->keys[all->key_count++];
        client->key->demand = all->demand;
    }
    const ptrdiff_t name = client->key - all->keys;
    const uint64_t form = rng_below(&all->rng, 8);
    client->key->writes[client->key->write_count] = draw_write(all, client->key, line);
    client->key->write_count++;
    client->replies_left = form < 2 ? 4 : 1;
    all->results[WRITE_IN_DOUBT]++;
    if (form < 2) {
        (void)snprintf(text, sizeof(text), "MULTI\r\n%s\r\nEXISTS %s%td\r\nEXEC\r\n", line, form == 0 ? "" : "other",
                       name);
    } else {
        (void)snprintf(text, sizeof(text), "%s\r\n", line);
    }
    world_trace(all->cluster->world, "key %td: node %u is asked%s: %s", name, client->session.node->index,
                form < 2 ? " in MULTI" : "", line);
    continue_after(client, PATIENCE_MS);
    node_session_send(&client->session, view_of_string(text));
}

static void hang_up(struct event_client *client) {
    if (client->session.node != NULL) {
        node_session_close(&client->session);
    }
    buffer_release(&client->input);
    client->key = client->replies_left == 0 && client->all->are_writing ? client->key : NULL;
    client->replies_left = 0;
}

static bool connect_to(struct event_client *client, uint64_t index) {
    struct node *node = &client->all->cluster->nodes[index % client->all->cluster->node_count];
    const uint32_t shard = (uint32_t)rng_below(&client->all->rng, SIM_SHARDS_MOST);
    client->session = (struct sim_session){.client = client, .received = on_received, .ended = on_ended};
    return node_takes_part(node) && node->region == 0 && !node->is_paused &&
           node_session_open(node, shard, &client->session);
}

static void watch_processes(struct event_clients *all) {
    for (uint32_t i = 0; i < all->cluster->node_count; i++) {
        const struct node *node = &all->cluster->nodes[i];
        const uint64_t started_ns = node->is_up ? node->shards[0].shard->started.ns + 1 : 0;
        if (all->started_ns[i] != 0 && all->started_ns[i] != started_ns) {
            all->process_ended_ms = event_clients_now_ms(all);
        }
        all->started_ns[i] = started_ns;
    }
}

static void on_next(struct world *world, struct world_event *event) {
    struct event_client *client = CONTAINER_OF(event, struct event_client, next);
    struct event_clients *all = client->all;
    watch_processes(all);
    hang_up(client);
    continue_after(client, RETRY_MS);
    if (index_of(client) >= EVENT_SUBSCRIBERS) {
        if (all->are_writing && all->key_count < EVENT_KEYS_MAX && connect_to(client, rng_next(&all->rng))) {
            send_write(client);
        }
        return;
    }
    for (uint32_t step = 0; step < all->cluster->node_count; step++) {
        if (connect_to(client, index_of(client) + step)) {
            world_cancel(world, event);
            node_session_send(&client->session, VIEW("PSUBSCRIBE __keyevent@0__:*\r\n"));
            return;
        }
    }
}

void event_clients_start(struct event_clients *all, struct cluster *cluster, struct rng rng) {
    all->cluster = cluster;
    all->rng = rng;
    for (size_t i = 0; i < EVENT_CLIENTS; i++) {
        all->clients[i] = (struct event_client){.all = all, .next = {.happen = on_next}, .subscribed_ms = UINT64_MAX};
        continue_after(&all->clients[i], 1 + i);
    }
}

void event_clients_stop(struct event_clients *all) {
    for (size_t i = 0; i < EVENT_CLIENTS; i++) {
        hang_up(&all->clients[i]);
        world_cancel(all->cluster->world, &all->clients[i].next);
    }
}
