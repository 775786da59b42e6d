#include "front/tracking/invalidations.h"

#include "front/pending/pending.h"
#include "wire/resp/resp_writer.h"

enum { QUEUE_BYTES_MAX = 1024 * 1024, SEARCHED_BYTES_MAX = 4096 };

/* ---- queueing ---- */

static void mark_queued(struct front *front, struct cache_client *client) {
    client->session->has_invalidations = true;
    if (!list_node_linked(&client->queued)) {
        list_push_back(&front->caches->queued, &client->queued);
    }
}

static void queue_clear(struct invalidation_queue *queue) {
    buffer_release(&queue->messages);
    queue->has_flush = false;
}

static void queue_add(struct invalidation_queue *queue, struct view keys) {
    if (keys.size == 0 || buffer_size(&queue->messages) > QUEUE_BYTES_MAX) {
        buffer_release(&queue->messages);
        queue->has_flush = true;
    } else if (!queue->has_flush) {
        write_sized(&queue->messages, keys);
    }
}

/* As in Redis, the keys of one prefix share a message. */
static void finish_prefix_messages(struct cache_client *client) {
    LIST_DRAIN (struct client_prefix, prefix, changed, &client->changed_prefixes) {
        queue_add(&client->own, buffer_view(&prefix->keys));
        buffer_release(&prefix->keys);
    }
    client->changed_bytes = 0;
}

void invalidations_add_key(struct front *front, struct cache_client *client, struct view name) {
    struct buffer *keys = &front->caches->encoded;
    buffer_clear(keys);
    write_sized(keys, name);
    queue_add(&client->own, buffer_view(keys));
    mark_queued(front, client);
}

void invalidations_add_to_prefix(struct front *front, struct client_prefix *prefix, struct view name) {
    enum { UNFINISHED_BYTES_MAX = 32 * 1024 };
    struct cache_client *client = prefix->client;
    if (!list_node_linked(&prefix->changed)) {
        list_push_back(&client->changed_prefixes, &prefix->changed);
    }
    write_sized(&prefix->keys, name);
    client->changed_bytes += name.size + 1;
    if (client->changed_bytes > UNFINISHED_BYTES_MAX) {
        finish_prefix_messages(client);
    }
    mark_queued(front, client);
}

void invalidations_add_flush(struct front *front, struct cache_client *client) {
    queue_add(&client->own, (struct view){0});
    mark_queued(front, client);
}

void invalidations_add_redirected(struct front *front, struct cache_client *client, struct view keys) {
    queue_add(&client->redirected, keys);
    mark_queued(front, client);
}

void invalidations_break_redirect(struct front *front, struct cache_client *client) {
    client->redirect_state = REDIRECT_BROKEN_UNREPORTED;
    mark_queued(front, client);
}

void invalidations_withdraw(struct cache_client *client, struct view name) {
    struct reader messages = reader_of(buffer_view(&client->own.messages));
    struct buffer others = {0};
    if (reader_left(&messages) > SEARCHED_BYTES_MAX) {
        return;
    }
    while (reader_left(&messages) > 0) {
        const struct view message = read_sized(&messages);
        struct reader keys = reader_of(message);
        if (!view_equal(read_sized(&keys), name)) {
            write_sized(&others, message);
        }
    }
    buffer_swap(&others, &client->own.messages);
    buffer_release(&others);
}

void invalidations_discard_own(struct cache_client *client) {
    finish_prefix_messages(client);
    queue_clear(&client->own);
}

/* ---- sending ---- */

static void write_keys(struct buffer *output, struct view keys) {
    size_t count = 0;
    for (struct reader reader = reader_of(keys); reader_left(&reader) > 0; count++) {
        (void)read_sized(&reader);
    }
    resp_write_array(output, count);
    for (struct reader reader = reader_of(keys); reader_left(&reader) > 0;) {
        resp_write_bulk(output, read_sized(&reader));
    }
}

/* A RESP2 connection can receive messages only while it subscribes to a channel. */
static void write_message(struct session *session, struct view keys) {
    struct buffer *output = &session->output;
    if (session->protocol > 2) {
        resp_write_push(output, 2, session->protocol);
        resp_write_bulk(output, VIEW("invalidate"));
    } else if (listening_count(&session->listening) > 0) {
        resp_write_array(output, 3);
        resp_write_bulk(output, VIEW("message"));
        resp_write_bulk(output, VIEW("__redis__:invalidate"));
    } else {
        return;
    }
    if (keys.size > 0) {
        write_keys(output, keys);
    } else {
        resp_write_null(output, session->protocol);
    }
}

static void send_queue(struct front *front, struct session *session, struct invalidation_queue *queue,
                       uint64_t redirect) {
    if (queue->has_flush) {
        write_sized(&queue->messages, (struct view){0});
    }
    for (struct reader messages = reader_of(buffer_view(&queue->messages)); reader_left(&messages) > 0;) {
        if (redirect != 0) {
            core_redirect(front->port.core, redirect, read_sized(&messages));
        } else {
            write_message(session, read_sized(&messages));
        }
    }
}

static void report_broken_redirect(struct cache_client *client) {
    struct session *session = client->session;
    bool is_due = client->redirect_state == REDIRECT_BROKEN_UNREPORTED || client->own.has_flush ||
                  buffer_size(&client->own.messages) > 0;
    client->redirect_state = REDIRECT_BROKEN;
    if (is_due && session->protocol > 2) {
        resp_write_push(&session->output, 2, session->protocol);
        resp_write_bulk(&session->output, VIEW("tracking-redir-broken"));
        resp_write_integer(&session->output, (int64_t)client->redirect);
    }
}

/* A blocked command runs alone and may never end. If it has keys, it reads them again when it wakes. */
static bool must_wait(const struct session *session) {
    const struct pending *head = session->head;
    if (session->batch != NULL && (session->batch->is_running || session->batch->is_submitted)) {
        return true;
    }
    return head != NULL && !head->is_asleep && !(head->is_blocked && head->command->keys.first == 0);
}

void invalidations_send(struct front *front, struct session *session) {
    struct cache_client *client = session->cache;
    if (must_wait(session) || session->is_overflown) {
        return;
    }
    finish_prefix_messages(client);
    if (client->redirect_state != REDIRECT_WORKS) {
        report_broken_redirect(client);
    } else if (client->redirect != 0 || session->protocol > 2) {
        send_queue(front, session, &client->own, client->redirect);
    }
    send_queue(front, session, &client->redirected, 0);
    queue_clear(&client->own);
    queue_clear(&client->redirected);
    session->has_invalidations = false;
}

void front_send_invalidations(void *self) {
    struct front *front = self;
    struct list_node *node;
    while (front->caches != NULL && (node = list_take_first(&front->caches->queued)) != NULL) {
        struct session *session = CONTAINER_OF(node, struct cache_client, queued)->session;
        if (session->has_invalidations && !session->is_closing) {
            session_told(front, session, buffer_size(&session->output) > 0);
        }
    }
}
