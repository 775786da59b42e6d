#include "cli/export/invalidations.h"

#include "cli/remote/topology.h"
#include "server/system/clock.h"
#include "wire/resp/resp_writer.h"

#include <stdio.h>

enum { SILENCE_MS_MAX = 10000, READS_AT_ONCE = 1024 };

void invalidations_close(struct invalidations *feed) {
    if (feed->is_open) {
        client_release(&feed->node.client);
    }
    feed->is_open = false;
}

static void lose(struct invalidations *feed, const char *why) {
    struct remote *source = &feed->server->source;
    (void)snprintf(source->problem, sizeof(source->problem), "cannot follow %s: %s", feed->node.address.text, why);
    feed->server->changes->gap = "the connection to Gramme was lost";
    invalidations_close(feed);
    if (strcmp(source->current->address.text, feed->node.address.text) == 0) {
        topology_fail_over(source);
    }
}

static void send_command(struct invalidations *feed, const struct view *words, size_t count) {
    struct buffer command = {0};
    resp_write_command(&command, words, count);
    feed->replies_awaited++;
    if (feed->is_open && !client_send(&feed->node.client, buffer_view(&command), SILENCE_MS_MAX)) {
        lose(feed, feed->node.client.error);
    }
    buffer_release(&command);
}

static void take_keys(struct invalidations *feed, const struct resp_reply *keys) {
    struct server_import *server = feed->server;
    if (keys->kind == RESP_REPLY_NULL) {
        server->changes->gap = "Gramme was flushed, or a node has failed, returned or fallen behind";
    }
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        for (size_t i = 0; i < keys->count && (server->unwatched_databases >> database & 1) == 0; i++) {
            if (key_selection_has(&server->import->scope.target, database, keys->items[i].text)) {
                changes_mark(server->changes, database, keys->items[i].text);
            }
        }
    }
}

static void take_message(struct invalidations *feed, const struct resp_reply *message) {
    if (message->kind == RESP_REPLY_PUSH) {
        take_keys(feed, reply_item(message, 1));
        return;
    }
    feed->replies_awaited--;
    if (reply_has_code(message, "ERR NOPERM NOAUTH")) {
        (void)remote_expect(&feed->server->source, message, "to report its changes");
    }
    if (reply_is_error(message)) {
        lose(feed, quote(message->text).text);
    }
}

/* Returns whether anything has arrived. */
static bool read_once(struct invalidations *feed) {
    struct client *client = &feed->node.client;
    const size_t before = buffer_size(&client->input);
    if (!client_poll(client)) {
        lose(feed, client->error);
        return false;
    }
    const bool has_news = buffer_size(&client->input) != before;
    while (feed->is_open) {
        const struct resp_reply *message;
        size_t used = 0;
        arena_reset(&client->arena);
        const enum resp_reply_status status =
            resp_read(&client->reader, buffer_view(&client->input), &client->arena, &used, &message);
        if (status == RESP_REPLY_MORE) {
            break;
        }
        if (status == RESP_REPLY_CORRUPT) {
            lose(feed, "it sent something that is not RESP");
            break;
        }
        take_message(feed, message);
        buffer_consume(&client->input, feed->is_open ? used : 0);
    }
    return has_news;
}

void invalidations_poll(struct invalidations *feed) {
    for (int reads = 0; reads < READS_AT_ONCE && feed->is_open && read_once(feed); reads++) {
    }
}

void invalidations_open(struct invalidations *feed) {
    struct server_import *server = feed->server;
    const struct view prefix = server->import->scope.source.prefix;
    const struct view tracking[] = {VIEW("CLIENT"), VIEW("TRACKING"), VIEW("ON"),
                                    VIEW("BCAST"),  VIEW("PREFIX"),   prefix};
    invalidations_close(feed);
    *feed = (struct invalidations){.server = server, .node = {.address = server->source.current->address}};
    client_init(&feed->node.client);
    feed->is_open = true;
    if (!topology_connect(&server->source, &feed->node)) {
        lose(feed, feed->node.client.error);
        return;
    }
    feed->node.client.on_progress = NULL;
    send_command(feed, WORDS(VIEW("HELLO"), VIEW("3")));
    send_command(feed, tracking, prefix.size > 0 ? 6 : 4);
}

/* A node that is cut off hears of no changes, and only a command on a key shows that. */
bool invalidations_catch_up(struct invalidations *feed) {
    struct job *job = feed->server->source.job;
    const int64_t until_ms = clock_now_ms() + SILENCE_MS_MAX;
    send_command(feed, WORDS(VIEW("EXISTS"), feed->server->import->scope.source.prefix));
    while (feed->is_open && feed->replies_awaited > 0 && job_ok(job)) {
        job_sleep(job, 1);
        invalidations_poll(feed);
        if (feed->is_open && clock_now_ms() > until_ms) {
            lose(feed, "it does not answer");
        }
    }
    return feed->is_open && job_ok(job);
}
