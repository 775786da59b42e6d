#include "sim/overload/crowd.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "wire/resp/resp_reader.h"

enum { ACTIVE_MAX = 1500, BACKOFF_MS_MIN = 25, BACKOFF_MS_MAX = 100 };

struct crowd_connection {
    struct list_node link; /* in one of the crowd's lists */
    struct crowd *crowd;
    struct sim_session session;
    struct world_event timer; /* the next attempt, or the timeout of this one */
    struct buffer input;
    struct instant sent;
    uint32_t number;
    uint32_t replies_left;
    uint32_t retries_left;
    enum attempt_end end; /* the worst reply so far */
    bool is_abandoned;
};

static void on_received(struct sim_session *session, struct view bytes);
static void on_ended(struct sim_session *session);
static void on_timer(struct world *world, struct world_event *event);

static void move_to(struct crowd_connection *connection, struct list *list) {
    list_remove_if_linked(&connection->link);
    list_push_front(list, &connection->link);
}

static struct crowd_connection *take_connection(struct crowd *crowd) {
    struct list *unused = list_empty(&crowd->idle) ? &crowd->closed : &crowd->idle;
    struct crowd_connection *connection = ITEM_OF(list_first(unused), struct crowd_connection, link);
    if (connection == NULL) {
        connection = heap_take_zeroed(sizeof(*connection));
        connection->crowd = crowd;
        connection->timer.happen = on_timer;
        connection->session = (struct sim_session){.received = on_received,
                                                   .ended = on_ended,
                                                   .client = connection,
                                                   .is_http = crowd->form->operation != NULL};
    }
    connection->is_abandoned = false;
    move_to(connection, &crowd->busy);
    return connection;
}

/* ---- attempts ---- */

static void schedule_attempt(struct crowd *crowd, uint32_t retries, uint64_t delay_ns) {
    struct crowd_connection *connection = take_connection(crowd);
    connection->retries_left = retries;
    crowd->active++;
    world_schedule(crowd->cluster->world, &connection->timer, delay_ns);
}

static void report(struct crowd *crowd, enum attempt_end end, struct view text) {
    world_trace(crowd->cluster->world, "%s is not served: %.*s", crowd->form->name, (int)text.size,
                (const char *)text.data);
    if (crowd->on_problem != NULL) {
        crowd->on_problem(crowd->owner, crowd, end, text);
    }
}

static void end_attempt(struct crowd_connection *connection, enum attempt_end end) {
    struct crowd *crowd = connection->crowd;
    struct world *world = crowd->cluster->world;
    const uint64_t backoff_ns =
        end == ATTEMPT_SERVED ? 0 : rng_between(crowd->rng, BACKOFF_MS_MIN * NS_PER_MS, BACKOFF_MS_MAX * NS_PER_MS);
    crowd->counts[end]++;
    crowd->active--;
    crowd->slowest_ns = max_u64(crowd->slowest_ns, world->now.ns - connection->sent.ns);
    world_cancel(world, &connection->timer);
    if (!connection->is_abandoned) {
        move_to(connection, &crowd->idle);
    }
    if (end != ATTEMPT_SERVED && connection->retries_left > 0) {
        schedule_attempt(crowd, connection->retries_left - 1, backoff_ns);
    } else if (crowd->is_closed_loop &&
               (crowd->requests_max == 0 || buffer_size(&crowd->outcomes) < crowd->requests_max)) {
        schedule_attempt(crowd, crowd->retries, backoff_ns + rng_below(crowd->rng, crowd->think_ms * NS_PER_MS + 1));
    }
}

static void give_up(struct crowd_connection *connection, struct view why) {
    report(connection->crowd, ATTEMPT_UNANSWERED, why);
    end_attempt(connection, ATTEMPT_UNANSWERED);
}

static bool connect_to_any(struct crowd_connection *connection) {
    const struct crowd *crowd = connection->crowd;
    struct node *node;
    do {
        node = &crowd->cluster->nodes[rng_below(crowd->rng, crowd->cluster->node_count)];
    } while (!node_takes_part(node));
    buffer_clear(&connection->input);
    return !node->is_paused &&
           node_session_open(node, (uint32_t)rng_below(crowd->rng, node->shard_count), &connection->session);
}

static void begin_attempt(struct crowd_connection *connection) {
    struct crowd *crowd = connection->crowd;
    struct buffer request = {0};
    connection->sent = crowd->cluster->world->now;
    if (connection->session.node == NULL && !connect_to_any(connection)) {
        give_up(connection, VIEW("the node refuses connections"));
        return;
    }
    connection->number = (uint32_t)buffer_size(&crowd->outcomes);
    buffer_append_byte(&crowd->outcomes, ATTEMPT_UNANSWERED);
    connection->end = ATTEMPT_SERVED;
    connection->replies_left = request_form_write(crowd->form, connection->number, &request);
    world_schedule(crowd->cluster->world, &connection->timer, crowd->timeout_ms * NS_PER_MS);
    node_session_send(&connection->session, buffer_view(&request));
    buffer_release(&request);
}

static void on_timer(struct world *world, struct world_event *event) {
    struct crowd_connection *connection = CONTAINER_OF(event, struct crowd_connection, timer);
    (void)world;
    if (connection->replies_left == 0) {
        begin_attempt(connection);
        return;
    }
    connection->is_abandoned = true;
    node_session_hang_up(&connection->session);
    give_up(connection, VIEW("no reply in time"));
}

static void on_ended(struct sim_session *session) {
    struct crowd_connection *connection = session->client;
    const bool was_waiting = connection->replies_left > 0;
    connection->replies_left = 0;
    if (connection->is_abandoned) {
        move_to(connection, &connection->crowd->closed);
    } else if (was_waiting) {
        give_up(connection, VIEW("the node has closed the connection"));
    }
}

/* ---- replies ---- */

/* Nobody would see an error on a closed connection, so it is no problem. A refusal must still be true. */
static void take_reply(struct crowd_connection *connection, enum attempt_end end, struct view text) {
    struct crowd *crowd = connection->crowd;
    ENSURE(connection->replies_left > 0);
    if (end > connection->end && !connection->is_abandoned) {
        report(crowd, end, text);
    }
    connection->end = end > connection->end ? end : connection->end;
    if (--connection->replies_left > 0) {
        return;
    }
    crowd->outcomes.data[connection->number] = (uint8_t)connection->end;
    if (!connection->is_abandoned) {
        end_attempt(connection, connection->end);
    }
}

/* A session writes each reply at once, and a turn sends all output. */
static void take_http_reply(struct crowd_connection *connection, struct view bytes) {
    const struct view body = view_from(bytes, view_find(bytes, '{'));
    const bool is_throttled = view_starts_with(view_from(body, view_find(body, '#')), VIEW("#ThrottlingException"));
    const enum attempt_end error = is_throttled ? ATTEMPT_REFUSED : ATTEMPT_FAILED;
    take_reply(connection, view_starts_with(bytes, VIEW("HTTP/1.1 200")) ? ATTEMPT_SERVED : error, body);
}

static void on_received(struct sim_session *session, struct view bytes) {
    struct crowd_connection *connection = session->client;
    struct arena *scratch = &connection->crowd->cluster->world->scratch;
    const struct resp_reply *reply;
    size_t consumed;
    if (session->is_http) {
        take_http_reply(connection, bytes);
        return;
    }
    buffer_append_view(&connection->input, bytes);
    while (resp_read(&(struct resp_reader){0}, buffer_view(&connection->input), scratch, &consumed, &reply) ==
           RESP_REPLY_READY) {
        const enum attempt_end error = view_starts_with(reply->text, VIEW("BUSY")) ? ATTEMPT_REFUSED : ATTEMPT_FAILED;
        take_reply(connection, reply->kind == RESP_REPLY_ERROR ? error : ATTEMPT_SERVED, reply->text);
        buffer_consume(&connection->input, consumed);
    }
}

/* ---- the crowd ---- */

static void on_arrival(struct world *world, struct world_event *event) {
    struct crowd *crowd = CONTAINER_OF(event, struct crowd, arrival);
    if (crowd->active < ACTIVE_MAX) {
        schedule_attempt(crowd, crowd->retries, 0);
    } else {
        crowd->counts[ATTEMPT_UNANSWERED]++;
        report(crowd, ATTEMPT_UNANSWERED, VIEW("all connections are in use"));
    }
    world_schedule(world, event, rng_below(crowd->rng, 2 * NS_PER_S / crowd->rate_per_s));
}

void crowd_set_rate(struct crowd *crowd, uint32_t rate_per_s) {
    crowd->is_closed_loop = false;
    crowd->rate_per_s = rate_per_s;
    world_cancel(crowd->cluster->world, &crowd->arrival);
    if (rate_per_s > 0) {
        world_schedule(crowd->cluster->world, &crowd->arrival, 0);
    }
}

void crowd_run_closed_loop(struct crowd *crowd, uint32_t connections) {
    crowd_set_rate(crowd, 0);
    crowd->is_closed_loop = true;
    while (crowd->active < connections) {
        schedule_attempt(crowd, crowd->retries, 0);
    }
}

void crowd_init(struct crowd *crowd) {
    crowd->arrival.happen = on_arrival;
    list_init(&crowd->idle);
    list_init(&crowd->busy);
    list_init(&crowd->closed);
}

void crowd_release(struct crowd *crowd) {
    if (crowd->cluster == NULL) {
        return;
    }
    crowd_set_rate(crowd, 0);
    list_append(&crowd->closed, &crowd->idle);
    list_append(&crowd->closed, &crowd->busy);
    LIST_DRAIN (struct crowd_connection, connection, link, &crowd->closed) {
        world_cancel(crowd->cluster->world, &connection->timer);
        node_session_close(&connection->session);
        buffer_release(&connection->input);
        heap_give(connection);
    }
    buffer_release(&crowd->outcomes);
}
