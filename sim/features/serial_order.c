/* Checks that a healthy cluster behaves like one Redis server (--serial). The checker has no excuses.
 *
 * The run consists of short rounds, which keeps each search small. In a round, a few connections to random nodes and
 * shards send random calls on new keys, and two more listen to a channel. When all have finished, one connection reads
 * every key. The round's history must then have a serial order (sim/serial/search.h). */
#include "sim/features/feature_run.h"
#include "sim/faults/planned_work.h"
#include "sim/serial/requests.h"

#include <stdarg.h>
#include <stdio.h>

enum { HALF = 500000, LISTENERS = 2, SENDS = 7, PIPELINE_MAX = 5, STATES_MAX = 4000000 };
enum { MESSAGES_MAX = MODEL_CONNECTIONS * CONNECTION_CALLS_MAX * CALL_STEPS_MAX };
enum {
    ARRIVAL_MS = 100, /* far above the delays of the network and the disks */
    SLOW_LINK_MS_MAX = 15,
    SETTLE_MS = 50,       /* for the last messages, and for the subscriptions before a round */
    ROUND_MS_MAX = 60000, /* even if every call is a blocking pop that times out */
};

enum round_phase { ROUND_NONE, ROUND_SUBSCRIBING, ROUND_CALLING, ROUND_SETTLING, ROUND_READING };

struct connection_state {
    struct serial_run *serial;
    uint32_t index;
    struct sim_session session;
    struct buffer input;
    struct world_event next;
    uint32_t sends_left;
    uint32_t answered; /* calls */
    struct serial_request requests[CONNECTION_CALLS_MAX];
};

struct listener {
    struct connection_state connection;
    uint32_t heard_count;
    int32_t heard[MESSAGES_MAX];
    uint64_t heard_ns[MESSAGES_MAX];
};

struct serial_run {
    struct feature_run *run;
    struct serial_source source;
    enum round_phase phase;
    bool is_stopping;
    struct world_event next_phase;
    struct world_event overdue;
    uint32_t connection_count;
    struct connection_state connections[MODEL_CONNECTIONS];
    struct listener listeners[LISTENERS];
    struct serial_history history;
};

static void fail(struct serial_run *serial, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void fail(struct serial_run *serial, const char *format, ...) {
    char problem[sizeof(serial->run->result->violation)];
    const int used = snprintf(problem, sizeof(problem), "serial order, round %u: ", serial->source.round);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(problem + used, sizeof(problem) - (size_t)used, format, arguments);
    va_end(arguments);
    feature_run_fail(serial->run, problem);
}

static bool uses(const struct serial_run *serial, enum serial_workload workload) {
    return (serial->source.workloads >> workload & 1) != 0;
}

/* ---- connections ---- */

static const struct resp_reply *read_reply(struct connection_state *connection, size_t *ret_consumed) {
    const struct resp_reply *reply;
    const enum resp_reply_status status = resp_read(&(struct resp_reader){0}, buffer_view(&connection->input),
                                                    &connection->serial->run->world.scratch, ret_consumed, &reply);
    return status == RESP_REPLY_READY && !connection->serial->run->world.failed ? reply : NULL;
}

static void on_ended(struct sim_session *session) {
    const struct connection_state *connection = session->client;
    fail(connection->serial, "a healthy node has closed a connection");
}

static void open_connection(struct serial_run *serial, struct connection_state *connection,
                            void (*received)(struct sim_session *session, struct view bytes)) {
    struct feature_run *run = serial->run;
    struct node *node;
    do {
        node = &run->cluster.nodes[rng_below(&run->rng, run->cluster.node_count)];
    } while (!planned_work_spares(node));
    connection->serial = serial;
    connection->session = (struct sim_session){.received = received, .ended = on_ended, .client = connection};
    const bool is_open = node_session_open(node, (uint32_t)rng_below(&run->rng, SIM_SHARDS_MOST), &connection->session);
    ENSURE(is_open);
}

static void close_connection(struct connection_state *connection) {
    if (connection->session.node != NULL) {
        node_session_close(&connection->session);
    }
    if (connection->serial != NULL) {
        world_cancel(&connection->serial->run->world, &connection->next);
    }
    buffer_release(&connection->input);
    *connection = (struct connection_state){0};
}

static void close_connections(struct serial_run *serial) {
    for (uint32_t i = 0; i < MODEL_CONNECTIONS; i++) {
        close_connection(&serial->connections[i]);
    }
    for (uint32_t i = 0; i < LISTENERS; i++) {
        close_connection(&serial->listeners[i].connection);
        serial->listeners[i].heard_count = 0;
    }
}

/* ---- messages ---- */

static void on_messages(struct sim_session *session, struct view bytes) {
    struct connection_state *connection = session->client;
    struct listener *listener = CONTAINER_OF(connection, struct listener, connection);
    const struct resp_reply *reply;
    buffer_append_view(&connection->input, bytes);
    for (size_t consumed; (reply = read_reply(connection, &consumed)) != NULL;
         buffer_consume(&connection->input, consumed)) {
        int64_t value;
        if (reply->count != 3 || listener->heard_count == MESSAGES_MAX) {
            fail(connection->serial, "a subscriber has got something that was not published");
        } else if (view_equal(reply->items[0].text, VIEW("message")) && view_to_int64(reply->items[2].text, &value)) {
            listener->heard_ns[listener->heard_count] = connection->serial->run->world.now.ns;
            listener->heard[listener->heard_count++] = (int32_t)value;
        }
    }
}

static bool listeners_agree(const struct serial_run *serial) {
    const struct listener *first = &serial->listeners[0];
    bool agree = true;
    for (const struct listener *other = first + 1; other < first + LISTENERS; other++) {
        agree = agree && other->heard_count == first->heard_count &&
                memcmp(other->heard, first->heard, first->heard_count * sizeof(first->heard[0])) == 0;
    }
    return agree;
}

/* The model numbers the messages, so the step's reply becomes the place at which the subscribers got it. A message that
 * nobody got has the place 0, which no order gives it. */
static void place_message(const struct serial_run *serial, struct serial_call *call, struct step *step) {
    step->reply = 0;
    for (const struct listener *listener = serial->listeners; listener < serial->listeners + LISTENERS; listener++) {
        for (uint32_t at = 0; at < listener->heard_count; at++) {
            if (listener->heard[at] == step->value) {
                step->reply = (int32_t)at + 1;
                call->deadline_ns =
                    listener->heard_ns[at] < call->deadline_ns ? listener->heard_ns[at] : call->deadline_ns;
            }
        }
    }
}

/* Returns how many replies to PUBLISH were not the number of subscribers. */
static uint32_t place_messages(struct serial_run *serial) {
    uint32_t published = 0;
    uint32_t miscounted = 0;
    if (!listeners_agree(serial)) {
        fail(serial, "two subscribers have got different messages, or in a different order");
    }
    for (uint32_t index = 0; index < serial->connection_count; index++) {
        struct serial_call *calls = serial->history.calls[index];
        for (struct serial_call *call = calls; call < calls + serial->history.call_counts[index]; call++) {
            for (uint32_t i = 0; call->kind != CALL_FAILED_EXEC && i < call->step_count; i++) {
                if (call->steps[i].kind == STEP_PUBLISH) {
                    miscounted += call->steps[i].reply != LISTENERS ? 1 : 0;
                    place_message(serial, call, &call->steps[i]);
                    published++;
                }
            }
        }
    }
    if (published != serial->listeners[0].heard_count) {
        fail(serial, "%u messages were published, but %u arrived", published, serial->listeners[0].heard_count);
    }
    return miscounted;
}

/* ---- calls ---- */

/* Appends the call's commands and replies, and a terminating zero. */
static const char *describe_call(const struct serial_run *serial, uint32_t index, uint32_t at, struct buffer *text) {
    request_describe(&serial->source, &serial->connections[index].requests[at], &serial->history.calls[index][at],
                     text);
    buffer_append_byte(text, 0);
    return (const char *)buffer_view(text).data;
}

/* A pause that is sometimes long lets blocked clients queue up, and time out. */
static void think(struct connection_state *connection) {
    struct serial_run *serial = connection->serial;
    struct rng *rng = &serial->run->rng;
    const bool is_long = uses(serial, SERIAL_BLOCKING) && rng_below(rng, 8) == 0;
    world_schedule(&serial->run->world, &connection->next,
                   1 + rng_below(rng, (is_long ? 4 * ARRIVAL_MS : 3) * NS_PER_MS));
}

static bool is_idle(const struct serial_run *serial) {
    bool is_idle = true;
    for (uint32_t i = 0; i < serial->connection_count; i++) {
        const struct connection_state *connection = &serial->connections[i];
        is_idle = is_idle && connection->sends_left == 0 && connection->answered == serial->history.call_counts[i];
    }
    return is_idle;
}

static void finish_call(struct connection_state *connection) {
    struct serial_run *serial = connection->serial;
    struct world *world = &serial->run->world;
    struct serial_call *call = &serial->history.calls[connection->index][connection->answered++];
    call->deadline_ns = world->now.ns;
    serial->run->result->ok++;
    if (connection->answered < serial->history.call_counts[connection->index]) {
        call[1].arrived_by_ns = world->now.ns;
    } else if (connection->sends_left > 0) {
        think(connection);
    } else if (is_idle(serial)) {
        world_schedule(world, &serial->next_phase, serial->phase == ROUND_CALLING ? SETTLE_MS * NS_PER_MS : 1);
        serial->phase = serial->phase == ROUND_CALLING ? ROUND_SETTLING : serial->phase;
    }
}

static void on_replies(struct sim_session *session, struct view bytes) {
    struct connection_state *connection = session->client;
    struct serial_run *serial = connection->serial;
    const struct resp_reply *reply;
    buffer_append_view(&connection->input, bytes);
    for (size_t consumed; (reply = read_reply(connection, &consumed)) != NULL;
         buffer_consume(&connection->input, consumed)) {
        const uint32_t at = connection->answered;
        if (at == serial->history.call_counts[connection->index] ||
            !request_take_reply(&connection->requests[at], &serial->history.calls[connection->index][at], reply)) {
            fail(serial, "connection %u has got a reply that Redis would not send: %.*s", connection->index,
                 (int)consumed - 2, (const char *)buffer_view(&connection->input).data);
        } else if (connection->requests[at].replies_left == 0) {
            finish_call(connection);
        }
    }
}

/* Sends the calls that have been added to the history, as one pipeline. */
static void send_calls(struct connection_state *connection) {
    struct serial_run *serial = connection->serial;
    const struct instant now = serial->run->world.now;
    struct buffer text = {0};
    for (uint32_t at = connection->answered; at < serial->history.call_counts[connection->index]; at++) {
        struct serial_call *call = &serial->history.calls[connection->index][at];
        call->sent_ns = now.ns;
        call->arrived_by_ns = now.ns;                                       /* see allow_for_arrival() */
        call->times_out_ns = instant_after_ms(now, SERIAL_BLOCK_MS - 1).ns; /* a server counts whole milliseconds */
        request_write(&serial->source, &connection->requests[at], call, '\n', &text);
    }
    node_session_send(&connection->session, buffer_view(&text));
    buffer_release(&text);
}

static void on_thought(struct world *world, struct world_event *event) {
    struct connection_state *connection = CONTAINER_OF(event, struct connection_state, next);
    struct serial_run *serial = connection->serial;
    uint32_t *count = &serial->history.call_counts[connection->index];
    (void)world;
    for (uint64_t left = rng_between(&serial->run->rng, 1, uses(serial, SERIAL_PIPELINES) ? PIPELINE_MAX : 1); left > 0;
         left--, ++*count) {
        request_draw(&serial->source, &connection->requests[*count], &serial->history.calls[connection->index][*count]);
    }
    connection->sends_left--;
    send_calls(connection);
}

/* ---- rounds ---- */

static void trace_history(struct serial_run *serial, const struct serial_result *result) {
    struct buffer text = {0};
    for (uint32_t index = 0; index < serial->connection_count; index++) {
        const struct sim_session *session = &serial->connections[index].session;
        for (uint32_t at = 0; at < serial->history.call_counts[index]; at++) {
            const struct serial_call *call = &serial->history.calls[index][at];
            buffer_clear(&text);
            world_trace(&serial->run->world, "connection %u (node %u, shard %u), %.6f to %.6f, %s: %s", index,
                        session->node->index, session->shard, (double)call->sent_ns / 1e9,
                        (double)call->deadline_ns / 1e9, at < result->ordered[index] ? "ordered" : "left over",
                        describe_call(serial, index, at, &text));
        }
    }
    buffer_release(&text);
}

/* No reply shows when a blocking pop joins the queue. It may wait for its key twice before that, to try it and to
 * block, and the round's slowest other call shows how long such a wait can be. */
static void allow_for_arrival(struct serial_history *history) {
    uint64_t slowest_ns = 0;
    for (uint32_t i = 0; i < MODEL_CONNECTIONS; i++) {
        for (uint32_t at = 0; at < history->call_counts[i]; at++) {
            const struct serial_call *call = &history->calls[i][at];
            if (call->kind != CALL_BLOCKING_POP && call->deadline_ns > call->arrived_by_ns + slowest_ns) {
                slowest_ns = call->deadline_ns - call->arrived_by_ns;
            }
        }
    }
    for (uint32_t i = 0; i < MODEL_CONNECTIONS; i++) {
        for (uint32_t at = 0; at < history->call_counts[i]; at++) {
            history->calls[i][at].arrived_by_ns += ARRIVAL_MS * NS_PER_MS + 2 * slowest_ns;
        }
    }
}

static void check_round(struct serial_run *serial) {
    const uint32_t miscounted = place_messages(serial);
    allow_for_arrival(&serial->history);
    const struct serial_result result = serial_search(&serial->history, STATES_MAX);
    if (result.verdict == SERIAL_SEARCH_TOO_LONG) {
        fail(serial, "the search needs more than %d states", STATES_MAX);
    } else if (result.verdict == SERIAL_NO_ORDER) {
        const uint32_t index = result.stuck_connection;
        struct buffer text = {0};
        trace_history(serial, &result);
        fail(serial, "no order fits the replies; the longest lacks this call of connection %u: %s", index,
             describe_call(serial, index, result.ordered[index], &text));
        buffer_release(&text);
    } else if (miscounted > 0) {
        fail(serial, "%u replies to PUBLISH have not counted all subscribers", miscounted);
    }
}

/* With equal delays, the reads of one command could hardly fall on both sides of a commit. */
static void draw_slow_link(struct feature_run *run) {
    struct network *network = &run->cluster.network;
    const uint64_t from = rng_below(&run->rng, run->cluster_options.node_count);
    const uint64_t to = rng_below(&run->rng, run->cluster_options.node_count);
    memset(network->slow_ns, 0, sizeof(network->slow_ns));
    network->slow_ns[from][to] = from != to ? rng_below(&run->rng, SLOW_LINK_MS_MAX * NS_PER_MS) : 0;
}

static void begin_round(struct serial_run *serial) {
    struct world *world = &serial->run->world;
    draw_slow_link(serial->run);
    requests_begin_round(&serial->source);
    memset(serial->history.call_counts, 0, sizeof(serial->history.call_counts));
    for (uint32_t i = 0; i < LISTENERS && uses(serial, SERIAL_PUBSUB); i++) {
        open_connection(serial, &serial->listeners[i].connection, on_messages);
        node_session_send(&serial->listeners[i].connection.session, VIEW("SUBSCRIBE " SERIAL_CHANNEL "\n"));
    }
    serial->phase = ROUND_SUBSCRIBING;
    world_schedule(world, &serial->next_phase, uses(serial, SERIAL_PUBSUB) ? SETTLE_MS * NS_PER_MS : 1);
    world_schedule(world, &serial->overdue, ROUND_MS_MAX * NS_PER_MS);
}

static void begin_calls(struct serial_run *serial) {
    const uint32_t clients = serial->run->options->client_count;
    const uint32_t count_max = clients < MODEL_CONNECTIONS ? clients : MODEL_CONNECTIONS;
    serial->phase = ROUND_CALLING;
    serial->connection_count = (uint32_t)rng_between(&serial->run->rng, count_max > 1 ? 2 : 1, count_max);
    for (uint32_t i = 0; i < serial->connection_count; i++) {
        struct connection_state *connection = &serial->connections[i];
        open_connection(serial, connection, on_replies);
        connection->index = i;
        connection->sends_left = SENDS;
        connection->next.happen = on_thought;
        think(connection);
    }
}

static void read_keys(struct serial_run *serial) {
    struct connection_state *connection = &serial->connections[0];
    uint32_t *count = &serial->history.call_counts[0];
    serial->phase = ROUND_READING;
    for (uint32_t i = 0; request_final_read(i, &connection->requests[*count], &serial->history.calls[0][*count]); i++) {
        ++*count;
        ENSURE(*count < CONNECTION_CALLS_MAX);
    }
    send_calls(connection);
}

static void end_round(struct serial_run *serial) {
    check_round(serial);
    close_connections(serial);
    world_cancel(&serial->run->world, &serial->overdue);
    serial->phase = ROUND_NONE;
    if (!serial->is_stopping) {
        begin_round(serial);
    }
}

static void on_next_phase(struct world *world, struct world_event *event) {
    struct serial_run *serial = CONTAINER_OF(event, struct serial_run, next_phase);
    (void)world;
    if (serial->phase == ROUND_SUBSCRIBING) {
        begin_calls(serial);
    } else if (serial->phase == ROUND_SETTLING) {
        read_keys(serial);
    } else {
        ENSURE(serial->phase == ROUND_READING);
        end_round(serial);
    }
}

static void on_overdue(struct world *world, struct world_event *event) {
    (void)world;
    fail(CONTAINER_OF(event, struct serial_run, overdue), "a call has got no reply");
}

/* ---- phases of the run ---- */

static void configure(struct feature_run *run, void *state) {
    struct serial_run *serial = state;
    struct keyspace *keyspace = feature_run_add_keyspace(run, VIEW(SERIAL_PREFIX));
    if (rng_chance(&run->rng, HALF) && !run->options->has_strict_quorums) {
        keyspace->primary_read_quorum = keyspace->primary_write_quorum = 0;
    }
    if (run->options->is_linearizable) {
        keyspace_make_linearizable(keyspace);
    }
    if (run->options->shard_count == 0) {
        run->cluster_options.shard_count = (uint32_t)rng_between(&run->rng, 1, SIM_SHARDS_MOST);
    }
    run->cluster_options.deadline_ms = 1000; /* the default */
    run->cluster_options.ordering = rng_chance(&run->rng, HALF) ? ORDERING_STRICT : run->options->ordering;
    serial->run = run;
    serial->source = (struct serial_source){.rng = &run->rng, .workloads = run->options->serial_workloads};
    /* The checker has no excuses, so the clients send only what the settings promise to keep in order. */
    if (run->cluster_options.ordering != ORDERING_STRICT) {
        serial->source.workloads &= ~(1U << SERIAL_BLOCKING);
    }
    if (run->options->has_planned_work) {
        serial->source.workloads &= ~(1U << SERIAL_BLOCKING | 1U << SERIAL_PUBSUB);
    }
    if (run->plan.reads_one) {
        serial->source.workloads &= ~(1U << SERIAL_READS | 1U << SERIAL_MULTI_KEY);
    }
    serial->next_phase.happen = on_next_phase;
    serial->overdue.happen = on_overdue;
}

static void start(struct feature_run *run, void *state) {
    (void)run;
    begin_round(state);
}

static void stop(struct feature_run *run, void *state) {
    (void)run;
    ((struct serial_run *)state)->is_stopping = true;
}

static void await_last_round(struct feature_run *run, void *state) {
    const struct serial_run *serial = state;
    while (serial->phase != ROUND_NONE && !run->world.failed) {
        feature_run_pass_s(run, 1);
    }
}

static void release(struct feature_run *run, void *state) {
    struct serial_run *serial = state;
    close_connections(serial);
    world_cancel(&run->world, &serial->next_phase);
    world_cancel(&run->world, &serial->overdue);
}

const struct feature serial_order_feature = {
    .name = "serial-order",
    .state_bytes = sizeof(struct serial_run),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_START] = start,
               [FEATURE_HEALING] = stop,
               [FEATURE_STOP] = await_last_round,
               [FEATURE_RELEASE] = release},
};
