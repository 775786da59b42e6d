#include "cli/follow/feed.h"

#include "base/heap.h"
#include "cli/copy/fetch.h"
#include "cli/follow/effects.h"
#include "rdb/file_reader.h"
#include "server/system/clock.h"
#include "wire/resp/resp_writer.h"

#include <stdio.h>

enum { ACKNOWLEDGE_MS = 200, SILENCE_MS_MAX = 60000, SNAPSHOT_START_BYTES = 1024, READS_AT_ONCE = 1024 };

static bool lose(struct feed *feed, const char *why) {
    snprintf(feed->source->problem, sizeof(feed->source->problem), "cannot follow %s: %s", feed->node->address.text,
             why);
    feed->state = FEED_LOST;
    feed->changes->gap = "the connection to the source was lost";
    return false;
}

static void send_command(struct feed *feed, const struct view *words, size_t count) {
    struct buffer command = {0};
    resp_write_command(&command, words, count);
    if (feed->state != FEED_LOST && !client_send(&feed->client, buffer_view(&command), REMOTE_REPLY_MS)) {
        lose(feed, feed->client.error);
    }
    buffer_release(&command);
}

static const struct resp_reply *ask(struct feed *feed, const struct view *words, size_t count) {
    const struct resp_reply *reply = &reply_null;
    if (feed->state != FEED_LOST && !client_ask(&feed->client, words, count, REMOTE_REPLY_MS, &reply)) {
        lose(feed, feed->client.error);
    }
    return reply;
}

/* ---- shutdowns ---- */

/* A server that shuts down pauses its clients until all replicas have acknowledged its offset. The importer never does
 * that, so it must disconnect, and stay away. */
static void leave_if_shutting_down(struct feed *feed, struct view info) {
    if (text_contains(info, "shutdown_in_milliseconds:")) {
        lose(feed, "it is shutting down");
        client_release(&feed->client);
        client_init(&feed->client);
    }
}

static void connect_probe(struct feed *feed) {
    feed->probe.login = feed->source->login;
    (void)client_connect(&feed->probe, feed->node->address.host, feed->node->address.port, REMOTE_CONNECT_MS);
}

/* Reads the replies that have arrived and asks again, without waiting for a busy server. The feed works without the
 * probe, so a probe that cannot connect is given up. */
static void poll_probe(struct feed *feed) {
    struct client *probe = &feed->probe;
    if (probe->descriptor < 0) {
        return;
    }
    if (!client_poll(probe) || !client_send(probe, VIEW("*2\r\n$4\r\nINFO\r\n$6\r\nserver\r\n"), REMOTE_REPLY_MS)) {
        connect_probe(feed);
    }
    leave_if_shutting_down(feed, buffer_view(&probe->input));
    buffer_clear(&probe->input);
}

/* ---- starting ---- */

/* Redis 7 and Valkey can leave the keys out of the snapshot. Older servers refuse that option, and send them. */
static void start_replication(struct feed *feed) {
    connect_probe(feed);
    leave_if_shutting_down(feed, ask(feed, WORDS(VIEW("INFO"), VIEW("server")))->text);
    (void)ask(feed, WORDS(VIEW("REPLCONF"), VIEW("capa"), VIEW("eof"), VIEW("capa"), VIEW("psync2")));
    (void)ask(feed, WORDS(VIEW("REPLCONF"), VIEW("rdb-filter-only"), VIEW("")));
    send_command(feed, WORDS(VIEW("PSYNC"), VIEW("?"), VIEW("-1")));
}

static void subscribe(struct feed *feed) {
    struct job *job = feed->source->job;
    const char *address = feed->node->address.text;
    const struct resp_reply *setting = ask(feed, WORDS(VIEW("CONFIG"), VIEW("GET"), VIEW("notify-keyspace-events")));
    struct view classes = reply_item(setting, 1)->text;
    if (setting->count == 0 && feed->state != FEED_LOST) {
        job_print(job,
                  "warning: %s does not show notify-keyspace-events. Unless that includes E and A, changes are "
                  "copied only at the cut-over",
                  address);
    } else if (setting->count > 0 && (!text_contains(classes, "E") || !text_contains(classes, "A"))) {
        job_fail(job, "--scan needs keyspace notifications: add EA to the setting notify-keyspace-events of %s",
                 address);
    }
    const struct resp_reply *reply = ask(feed, WORDS(VIEW("PSUBSCRIBE"), VIEW("__keyevent@*__:*")));
    if (remote_expect(feed->source, reply, "PSUBSCRIBE") && feed->state != FEED_LOST) {
        feed->state = FEED_SUBSCRIBED;
    }
}

struct feed *feed_new(struct remote *source, struct remote_node *node, struct changes *changes,
                      bool uses_notifications) {
    struct feed *feed = heap_take(sizeof(*feed));
    *feed = (struct feed){.source = source, .node = node, .changes = changes};
    client_init(&feed->client);
    client_init(&feed->probe);
    feed->client.login = source->login;
    if (!client_connect(&feed->client, node->address.host, node->address.port, REMOTE_CONNECT_MS)) {
        lose(feed, feed->client.error);
    } else if (uses_notifications) {
        subscribe(feed);
    } else {
        start_replication(feed);
    }
    feed->client.reader.is_unlimited = true;
    return feed;
}

void feed_free(struct feed *feed) {
    client_release(&feed->client);
    client_release(&feed->probe);
    buffer_release(&feed->snapshot_start);
    heap_give(feed);
}

/* ---- reading; each step returns how many bytes it has used ---- */

static void take_sync_reply(struct feed *feed, struct view line) {
    struct view rest = line;
    struct view word = view_take_until(&rest, ' ');
    if (view_equal(word, VIEW("+FULLRESYNC"))) {
        feed->position.history = hash64(view_take_until(&rest, ' '), 0);
        feed->position.offset = text_number(rest);
        feed->state = FEED_AWAITING_SNAPSHOT;
        return;
    }
    lose(feed, quote(line).text);
    if (!text_is_among(word, "-LOADING -BUSY -NOMASTERLINK -MASTERDOWN")) {
        job_fail(feed->source->job, "%s refused PSYNC with %s; allow PSYNC and REPLCONF, or use --scan",
                 feed->node->address.text, quote(line).text);
    }
}

static void take_snapshot_header(struct feed *feed, struct view line) {
    struct view mark = text_after(line, "$EOF:", '\r');
    feed->state = FEED_SKIPPING_SNAPSHOT;
    if (mark.size == RDB_END_MARK_BYTES) {
        memcpy(feed->end_mark, mark.data, mark.size);
        feed->snapshot_bytes_left = UINT64_MAX;
    } else if (!view_to_uint64(text_after(line, "$", '\r'), &feed->snapshot_bytes_left)) {
        lose(feed, quote(line).text);
    }
}

/* The server sends empty lines while it prepares the snapshot. */
static size_t read_line(struct feed *feed, struct view input) {
    size_t end = view_find(input, '\n');
    if (end == input.size) {
        return 0;
    }
    if (end > 1) {
        (feed->state == FEED_AWAITING_SYNC ? take_sync_reply : take_snapshot_header)(feed,
                                                                                     view_slice(input, 0, end - 1));
    }
    return end + 1;
}

/* A replica passes on its primary's stream, in which a database is already selected. Only the snapshot says which. */
static uint64_t selected_database(struct view snapshot_start) {
    struct arena scratch = {0};
    struct rdb_reader reader = rdb_reader_of(rdb_input_of(snapshot_start, 0), &scratch);
    struct rdb_record record = {0};
    uint64_t database = 0;
    (void)rdb_read_header(&reader);
    while (rdb_read_record(&reader, &record) && record.kind == RDB_RECORD_PROPERTY) {
        database = view_equal(record.name, VIEW("repl-stream-db")) ? text_number(record.property_value) : database;
    }
    arena_release(&scratch);
    return database;
}

static size_t skip_snapshot(struct feed *feed, struct view input) {
    size_t used = input.size < feed->snapshot_bytes_left ? input.size : feed->snapshot_bytes_left;
    if (feed->snapshot_bytes_left != UINT64_MAX) {
        feed->snapshot_bytes_left -= used;
    } else if (input.size < RDB_END_MARK_BYTES) {
        return 0;
    } else {
        const uint8_t *mark = memmem(input.data, input.size, feed->end_mark, RDB_END_MARK_BYTES);
        used = mark != NULL ? (size_t)(mark - input.data) + RDB_END_MARK_BYTES : input.size - RDB_END_MARK_BYTES;
        feed->snapshot_bytes_left = mark != NULL ? 0 : UINT64_MAX;
    }
    if (buffer_size(&feed->snapshot_start) < SNAPSHOT_START_BYTES) {
        buffer_append(&feed->snapshot_start, input.data, used);
    }
    if (feed->snapshot_bytes_left == 0) {
        feed->database = selected_database(buffer_view(&feed->snapshot_start));
        feed->state = FEED_REPLICATING;
    }
    return used;
}

static size_t read_message(struct feed *feed, struct view input) {
    struct client *client = &feed->client;
    const struct resp_reply *message;
    size_t used = 0;
    arena_reset(&client->arena);
    enum resp_reply_status status = resp_read(&client->reader, input, &client->arena, &used, &message);
    if (status == RESP_REPLY_CORRUPT) {
        lose(feed, "it sent something that is not RESP");
    }
    if (status != RESP_REPLY_READY) {
        return 0;
    }
    if (feed->state == FEED_REPLICATING) {
        struct view *words = ARENA_ARRAY(&client->arena, struct view, message->count);
        for (size_t i = 0; i < message->count; i++) {
            words[i] = message->items[i].text;
        }
        feed->position.offset += used;
        effects_of_command(feed->changes, &feed->database, feed->position, words, message->count);
    } else if (view_equal(reply_item(message, 0)->text, VIEW("pmessage"))) {
        effects_of_notification(feed->changes, reply_item(message, 2)->text, reply_item(message, 3)->text);
    } else {
        feed->position.offset++;
    }
    return used;
}

static size_t step(struct feed *feed, struct view input) {
    switch (feed->state) {
    case FEED_AWAITING_SYNC:
    case FEED_AWAITING_SNAPSHOT:
        return read_line(feed, input);
    case FEED_SKIPPING_SNAPSHOT:
        return skip_snapshot(feed, input);
    case FEED_REPLICATING:
    case FEED_SUBSCRIBED:
        return read_message(feed, input);
    case FEED_LOST:
        break;
    }
    return 0;
}

/* Returns whether anything has arrived. */
static bool read_once(struct feed *feed) {
    struct buffer *input = &feed->client.input;
    size_t before = buffer_size(input);
    if (!client_poll(&feed->client)) {
        return lose(feed, feed->client.error);
    }
    bool has_news = buffer_size(input) != before;
    for (size_t used; buffer_size(input) > 0 && (used = step(feed, buffer_view(input))) > 0;) {
        buffer_consume(input, used);
    }
    return has_news;
}

void feed_poll(struct feed *feed) {
    for (int reads = 0; reads < READS_AT_ONCE && feed->state != FEED_LOST && read_once(feed); reads++) {
        feed->heard_at_ms = clock_now_ms();
    }
    /* Offset 0 keeps the connection alive, but never lets a client's WAIT count the importer as a copy. */
    if (feed->state == FEED_REPLICATING && clock_now_ms() - feed->acknowledged_at_ms >= ACKNOWLEDGE_MS) {
        feed->acknowledged_at_ms = clock_now_ms();
        send_command(feed, WORDS(VIEW("REPLCONF"), VIEW("ACK"), VIEW("0")));
        poll_probe(feed);
    }
}

static bool wait_for_offset(struct feed *feed, uint64_t offset) {
    feed->heard_at_ms = clock_now_ms();
    while (feed->state != FEED_LOST && job_ok(feed->source->job)) {
        feed_poll(feed);
        if ((feed->state == FEED_REPLICATING || feed->state == FEED_SUBSCRIBED) && feed->position.offset >= offset) {
            return true;
        }
        if (clock_now_ms() - feed->heard_at_ms > SILENCE_MS_MAX) {
            return lose(feed, "it has sent nothing for a minute");
        }
        job_sleep(feed->source->job, 2);
    }
    return false;
}

bool feed_catch_up(struct feed *feed) {
    if (feed->state == FEED_SUBSCRIBED) {
        send_command(feed, WORDS(VIEW("PING")));
        return wait_for_offset(feed, feed->position.offset + 1);
    }
    if (!wait_for_offset(feed, 0)) {
        return false;
    }
    const struct resp_reply *info = remote_ask(feed->source, feed->node, 0, WORDS(VIEW("INFO"), VIEW("replication")));
    struct stream_position now = fetch_position_of(info);
    if (now.history != feed->position.history) {
        return lose(feed, "its replication id has changed");
    }
    if (view_equal(reply_info(info, "master_link_status"), VIEW("down"))) {
        return lose(feed, "it is a replica that has lost its primary");
    }
    return wait_for_offset(feed, now.offset);
}
