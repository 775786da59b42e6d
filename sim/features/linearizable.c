/* Checks that a keyspace is strictly serializable under faults (--linearizable).
 *
 * In each round, a few clients send random calls on eight new keys, one call at a time, and change nodes now and then.
 * The round's history must have a serial order (sim/serial/search.h). After healing, one client reads the keys of the
 * last rounds and empties their lists, and the longer histories must have an order too.
 *
 * Most runs check an eventual keyspace. A round then has an excuse if it had a sloppy request.
 *
 * In some runs an operator switches the keyspace off and on in the middle of the rounds (switcher.h). */
#include "base/heap.h"
#include "sim/faults/ambush.h"
#include "sim/features/feature_run.h"
#include "sim/features/switcher.h"
#include "sim/serial/requests.h"

#include <stdarg.h>
#include <stdio.h>

enum { HALF = 500000, STATES_MAX = 8000000, ROUNDS_KEPT = 64, NOTE_SIZE = 48 };
enum {
    ROUND_CALLS = 100, /* of each client */
    /* The search is exponential in the writes in doubt. After this many, each client only reads a few more times. */
    ROUND_DOUBTS = 8,
    CLOSING_READS = 12,
};
enum { JITTER_MS = 4, PATIENCE_MS = 6000, RETRY_MS = 100, RECOVERY_S = 30 };

static_assert(ROUND_DOUBTS + MODEL_CONNECTIONS < HISTORY_DOUBTS_MAX, "each client may add one more write in doubt");
static_assert(ROUND_CALLS + MODEL_ROWS * MODEL_FIELDS + MODEL_ITEMS + 2 * MODEL_LISTS + HISTORY_DOUBTS_MAX -
                      ROUND_DOUBTS <=
                  CONNECTION_CALLS_MAX,
              "the final reads and pops must fit");

/* Faults strike just after a node has traced one of these steps of a write. */
static const enum trace_kind ambushed_steps[] = {TRACE_STAMPED, TRACE_STORED, TRACE_VOTED, TRACE_AGREED,
                                                 TRACE_PREPARED};

/* These errors promise that the call has had no effect. */
static const char *const refusals[] = {"NOREPLICAS ", "NOQUORUM ", "BUSY ", "IOERR ", "OOM "};

/* What the search need not know about a call. */
struct call_details {
    struct serial_request request;
    uint32_t node;
    uint32_t shard;
    uint64_t ended_ns;
    char note[NOTE_SIZE]; /* why it has no replies */
};

struct round {
    struct serial_source source;
    uint32_t client_count;
    uint32_t doubts;
    bool was_sloppy;
    uint64_t period_ns;   /* all clients send at its multiples, so that their calls race */
    uint32_t final_reads; /* that were answered */
    uint32_t empty_lists;
    struct serial_history history;
    struct call_details details[MODEL_CONNECTIONS][CONNECTION_CALLS_MAX];
};

struct client {
    struct checker *checker;
    uint32_t index;
    struct sim_session session;
    struct buffer input;
    struct world_event next; /* the next call, or the end of the wait for a reply */
    uint32_t calls_left;
    bool is_waiting;
    bool is_watching;
    bool must_reconnect;
};

struct checker {
    struct feature_run *run;
    struct ambush ambush;
    struct serial_source source;
    struct switcher switcher;
    bool has_switches;
    bool has_faults;
    bool is_stopping;
    bool is_auditing; /* the faults are over, and client 0 sends the final calls of `round` */
    struct round *round;
    struct round *rounds[ROUNDS_KEPT];
    struct client clients[MODEL_CONNECTIONS];
    struct world_event round_end;
};

static void fail(struct checker *checker, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void fail(struct checker *checker, const char *format, ...) {
    char problem[sizeof(checker->run->result->violation)];
    const int used = snprintf(problem, sizeof(problem), "linearizable, round %u: ", checker->round->source.round);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(problem + used, sizeof(problem) - (size_t)used, format, arguments);
    va_end(arguments);
    feature_run_fail(checker->run, problem);
}

/* ---- histories ---- */

static const char *describe_call(const struct round *round, uint32_t client, uint32_t at, struct buffer *text) {
    const struct call_details *details = &round->details[client][at];
    char head[128];
    (void)snprintf(head, sizeof(head), "client %u, node %u, shard %u, %.6f to %.6f: ", client, details->node,
                   details->shard, (double)round->history.calls[client][at].sent_ns / 1e9,
                   (double)details->ended_ns / 1e9);
    buffer_clear(text);
    buffer_append_view(text, view_of_string(head));
    request_describe(&round->source, &details->request, &round->history.calls[client][at], text);
    buffer_append_byte(text, ' ');
    buffer_append(text, details->note, strlen(details->note) + 1);
    return (const char *)buffer_view(text).data;
}

/* Prints the calls in the order in which they were sent. */
static void trace_history(struct checker *checker, const struct serial_result *result) {
    const struct serial_history *history = &checker->round->history;
    uint32_t next[MODEL_CONNECTIONS] = {0};
    struct buffer text = {0};
    for (;;) {
        uint32_t first = MODEL_CONNECTIONS;
        uint64_t first_ns = UINT64_MAX;
        for (uint32_t client = 0; client < MODEL_CONNECTIONS; client++) {
            if (next[client] < history->call_counts[client] &&
                history->calls[client][next[client]].sent_ns < first_ns) {
                first = client;
                first_ns = history->calls[client][next[client]].sent_ns;
            }
        }
        if (first == MODEL_CONNECTIONS) {
            break;
        }
        world_trace(&checker->run->world, "%s: %s", next[first] < result->ordered[first] ? "ordered" : "left over",
                    describe_call(checker->round, first, next[first], &text));
        next[first]++;
    }
    buffer_release(&text);
}

static void check_round(struct checker *checker) {
    const struct serial_result result = serial_search(&checker->round->history, STATES_MAX);
    if (result.verdict == SERIAL_ORDER_FOUND) {
        return;
    }
    if (checker->round->was_sloppy) {
        checker->run->result->excuses.granted[EXCUSE_SLOPPY_QUORUM]++;
        return;
    }
    struct buffer text = {0};
    trace_history(checker, &result);
    fail(checker, "%s; the longest lacks this call: %s",
         result.verdict == SERIAL_NO_ORDER ? "no order fits the replies" : "the search for an order has given up",
         describe_call(checker->round, result.stuck_connection, result.ordered[result.stuck_connection], &text));
    buffer_release(&text);
}

/* ---- outcomes ---- */

static bool may_write(const struct serial_call *call) {
    bool writes = false;
    for (uint32_t i = 0; i < call->step_count; i++) {
        writes = writes || !(step_is_read(&call->steps[i]) || call->steps[i].kind == STEP_WATCH);
    }
    return writes;
}

static bool is_idle(const struct checker *checker) {
    bool is_idle = true;
    for (const struct client *client = checker->clients; client < checker->clients + MODEL_CONNECTIONS; client++) {
        is_idle = is_idle && client->calls_left == 0 && !client->is_waiting;
    }
    return is_idle;
}

static void think(struct client *client) {
    struct checker *checker = client->checker;
    struct world *world = &checker->run->world;
    const uint64_t period_ns = checker->round->period_ns;
    if (checker->is_auditing) {
        world_schedule(world, &client->next, client->must_reconnect ? RETRY_MS * NS_PER_MS : 1);
        return;
    }
    if ((checker->round->doubts >= ROUND_DOUBTS || checker->is_stopping) && client->calls_left > CLOSING_READS) {
        client->calls_left = CLOSING_READS;
    }
    if (client->calls_left > 0) {
        const uint64_t jitter_ns = rng_below(&checker->run->rng, JITTER_MS * NS_PER_MS);
        world_schedule(world, &client->next, period_ns - world->now.ns % period_ns + jitter_ns);
        return;
    }
    world_cancel(world, &client->next);
    if (is_idle(checker)) {
        world_schedule(world, &checker->round_end, 1);
    }
}

/* A final call that fails is repeated. If it has had no effect, it need not take up room in the history. */
static void count_final_call(struct checker *checker, const struct serial_call *call) {
    struct round *round = checker->round;
    if (call->outcome == OUTCOME_NO_EFFECT) {
        round->history.call_counts[0]--;
    } else if (call->outcome == OUTCOME_IN_DOUBT) {
        if (round->doubts == HISTORY_DOUBTS_MAX || round->history.call_counts[0] == CONNECTION_CALLS_MAX) {
            fail(checker, "liveness: writes keep ending in doubt after healing");
        }
    } else if (call->steps[0].kind != STEP_POP) {
        round->final_reads++;
    } else if (call->steps[0].reply == 0) {
        round->empty_lists++;
    }
}

static void end_call(struct client *client, enum call_outcome outcome, struct view note) {
    struct checker *checker = client->checker;
    struct feature_run *run = checker->run;
    struct round *round = checker->round;
    const uint32_t at = round->history.call_counts[client->index]++;
    struct serial_call *call = &round->history.calls[client->index][at];
    struct call_details *details = &round->details[client->index][at];
    struct buffer text = {0};
    *(outcome == OUTCOME_ANSWERED   ? &run->result->ok
      : outcome == OUTCOME_IN_DOUBT ? &run->result->in_doubt
                                    : &run->result->failed) += 1;
    client->is_waiting = false;
    call->outcome = outcome == OUTCOME_IN_DOUBT && !may_write(call) ? OUTCOME_NO_EFFECT : outcome;
    if (call->kind == CALL_BLOCKING_POP) { /* the order of blocked clients is not promised */
        call->kind = CALL_ATOMIC;
        call->outcome = outcome == OUTCOME_ANSWERED && call->steps[0].reply == 0 ? OUTCOME_NO_EFFECT : call->outcome;
        note = call->outcome != outcome ? VIEW("timeout") : note;
    }
    call->deadline_ns = call->outcome == OUTCOME_ANSWERED ? run->world.now.ns : call->sent_ns;
    round->doubts += call->outcome == OUTCOME_IN_DOUBT ? 1 : 0;
    details->ended_ns = run->world.now.ns;
    (void)snprintf(details->note, NOTE_SIZE, "%.*s", (int)note.size, (const char *)note.data);
    if (world_traces(&run->world)) {
        world_trace(&run->world, "%s", describe_call(round, client->index, at, &text));
    }
    const bool meets_switch = checker->has_switches && view_starts_with(note, VIEW("BUSY the key's keyspace is"));
    if (outcome != OUTCOME_ANSWERED && !checker->has_faults && !meets_switch) {
        fail(checker, "liveness: a call fails without any fault: %s", describe_call(round, client->index, at, &text));
    }
    buffer_release(&text);
    /* After a failed WATCH or transaction, the client cannot know which watches it has. */
    const bool uses_watches = call->kind != CALL_ATOMIC || call->steps[0].kind == STEP_WATCH;
    client->must_reconnect |=
        outcome != OUTCOME_ANSWERED && (uses_watches || checker->is_auditing || rng_chance(&run->rng, HALF));
    client->is_watching = uses_watches ? call->kind == CALL_ATOMIC : client->is_watching;
    if (checker->is_auditing) {
        count_final_call(checker, call);
    }
    think(client);
}

static bool is_refusal(struct view error) {
    bool is_found = false;
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        is_found = is_found || view_starts_with(error, view_of_string(refusals[i]));
    }
    return is_found;
}

/* Returns the error of the whole call, or an empty text. EXEC may give it once for each of its commands. */
static struct view error_of(const struct serial_request *request, const struct resp_reply *reply) {
    bool is_repeated = request->form == FORM_MULTI && reply->kind == RESP_REPLY_ARRAY && reply->count > 0;
    for (size_t i = 0; is_repeated && i < reply->count; i++) {
        is_repeated =
            reply->items[i].kind == RESP_REPLY_ERROR && view_equal(reply->items[i].text, reply->items[0].text);
    }
    reply = is_repeated ? &reply->items[0] : reply;
    return request->replies_left == 1 && reply->kind == RESP_REPLY_ERROR ? reply->text : VIEW("");
}

/* Returns false if the reply is neither one of Redis nor an error that a fault explains. */
static bool take_reply(struct client *client, const struct resp_reply *reply) {
    struct round *round = client->checker->round;
    const uint32_t at = round->history.call_counts[client->index];
    struct serial_request *request = &round->details[client->index][at].request;
    const struct view error = error_of(request, reply);
    if (is_refusal(error)) {
        end_call(client, OUTCOME_NO_EFFECT, error);
    } else if (view_starts_with(error, VIEW("INDOUBT "))) {
        end_call(client, OUTCOME_IN_DOUBT, error);
    } else if (!request_take_reply(request, &round->history.calls[client->index][at], reply)) {
        return false;
    } else if (request->replies_left == 0) {
        end_call(client, OUTCOME_ANSWERED, VIEW(""));
    }
    return true;
}

static void on_replies(struct sim_session *session, struct view bytes) {
    struct client *client = session->client;
    struct world *world = &client->checker->run->world;
    const struct resp_reply *reply;
    size_t consumed;
    buffer_append_view(&client->input, bytes);
    while (!world->failed && resp_read(&(struct resp_reader){0}, buffer_view(&client->input), &world->scratch,
                                       &consumed, &reply) == RESP_REPLY_READY) {
        if (!client->is_waiting || !take_reply(client, reply)) {
            fail(client->checker, "client %u has got a reply from node %u that Redis would not send: %.*s",
                 client->index, session->node->index, (int)consumed - 2,
                 (const char *)buffer_view(&client->input).data);
        }
        buffer_consume(&client->input, consumed);
    }
}

static void on_ended(struct sim_session *session) {
    struct client *client = session->client;
    if (client->is_waiting) {
        end_call(client, OUTCOME_IN_DOUBT, VIEW("the connection broke"));
    }
}

/* ---- calls ---- */

static void disconnect(struct client *client) {
    node_session_close(&client->session);
    client->session = (struct sim_session){.received = on_replies, .ended = on_ended, .client = client};
    client->is_watching = client->must_reconnect = false;
    buffer_clear(&client->input);
}

/* Client 0 stays with a paused node, so that a deposed leader gets a call as soon as it resumes. */
static bool wants_other_node(struct client *client) {
    const struct node *node = client->session.node;
    if (node == NULL || client->must_reconnect) {
        return true;
    }
    return node->is_paused ? client->index != 0 : !client->is_watching && rng_below(&client->checker->run->rng, 8) == 0;
}

static void reconnect(struct client *client) {
    struct feature_run *run = client->checker->run;
    struct node *node = &run->cluster.nodes[rng_below(&run->rng, run->cluster.node_count)];
    disconnect(client);
    if (node_takes_part(node) && !node->is_paused) {
        (void)node_session_open(node, (uint32_t)rng_below(&run->rng, SIM_SHARDS_MOST), &client->session);
    }
}

static void draw_call(struct checker *checker, struct serial_request *ret_request, struct serial_call *ret_call) {
    struct round *round = checker->round;
    if (checker->is_auditing) {
        if (!request_final_read(round->final_reads, ret_request, ret_call)) {
            request_pop(round->empty_lists, ret_request, ret_call);
        }
        return;
    }
    do {
        request_draw(&round->source, ret_request, ret_call);
    } while (round->doubts >= ROUND_DOUBTS && may_write(ret_call));
}

static void send_call(struct client *client) {
    struct checker *checker = client->checker;
    struct world *world = &checker->run->world;
    struct round *round = checker->round;
    const uint32_t at = round->history.call_counts[client->index];
    if (at == CONNECTION_CALLS_MAX) {
        check_round(checker);
        fail(checker, "a list has more items than were pushed");
        return;
    }
    struct serial_call *call = &round->history.calls[client->index][at];
    struct call_details *details = &round->details[client->index][at];
    struct buffer text = {0};
    *details = (struct call_details){.node = client->session.node->index, .shard = client->session.shard};
    draw_call(checker, &details->request, call);
    call->sent_ns = world->now.ns;
    call->has_no_watches = !client->is_watching;
    request_write(&round->source, &details->request, call, '\n', &text);
    world_trace(world, "client %u calls node %u", client->index, details->node);
    client->calls_left -= checker->is_auditing ? 0 : 1;
    client->is_waiting = true;
    world_schedule(world, &client->next, PATIENCE_MS * NS_PER_MS);
    node_session_send(&client->session, buffer_view(&text));
    buffer_release(&text);
}

static void on_next(struct world *world, struct world_event *event) {
    struct client *client = CONTAINER_OF(event, struct client, next);
    if (client->is_waiting) {
        disconnect(client);
        end_call(client, OUTCOME_IN_DOUBT, VIEW("no reply"));
        return;
    }
    if (client->checker->round->empty_lists == MODEL_LISTS) {
        return;
    }
    if (client->checker->switcher.is_suspended) {
        world_schedule(world, event, JITTER_MS * NS_PER_MS);
        return;
    }
    if (wants_other_node(client)) {
        reconnect(client);
    }
    if (client->session.node == NULL || client->session.node->is_paused) {
        world_schedule(world, event, NS_PER_MS);
    } else {
        send_call(client);
    }
}

/* ---- rounds ---- */

static void stop_clients(struct checker *checker) {
    for (struct client *client = checker->clients; client < checker->clients + MODEL_CONNECTIONS; client++) {
        disconnect(client);
        world_cancel(&checker->run->world, &client->next);
    }
}

static void begin_round(struct checker *checker) {
    static const uint64_t periods_ms[] = {2, 20, 60, 120};
    struct rng *rng = &checker->run->rng;
    const uint32_t clients = checker->run->options->client_count;
    const uint32_t count_max = clients < MODEL_CONNECTIONS ? clients : MODEL_CONNECTIONS;
    struct round **kept = &checker->rounds[checker->source.round % ROUNDS_KEPT];
    checker->source.workloads = ~(1U << SERIAL_PUBSUB | 1U << SERIAL_PIPELINES);
    checker->source.workloads &= rng_below(rng, 3) == 0 ? UINT32_MAX : ~(1U << SERIAL_BLOCKING);
    checker->source.has_ttls = rng_chance(rng, HALF);
    requests_begin_round(&checker->source);
    heap_give(*kept);
    struct round *round = checker->round = *kept = heap_take_zeroed(sizeof(*round));
    round->source = checker->source;
    round->history.may_fail_any_exec = checker->has_faults || checker->has_switches;
    round->period_ns = periods_ms[rng_below(rng, sizeof(periods_ms) / sizeof(periods_ms[0]))] * NS_PER_MS;
    round->client_count = (uint32_t)rng_between(rng, count_max < 3 ? count_max : 3, count_max);
    for (uint32_t i = 0; i < round->client_count; i++) {
        checker->clients[i].calls_left = ROUND_CALLS;
        think(&checker->clients[i]);
    }
}

static void on_round_end(struct world *world, struct world_event *event) {
    struct checker *checker = CONTAINER_OF(event, struct checker, round_end);
    stop_clients(checker);
    check_round(checker);
    checker->round = NULL;
    if (!checker->is_stopping && !world->failed) {
        begin_round(checker);
    }
}

static void audit_round(struct checker *checker, struct round *round) {
    struct world *world = &checker->run->world;
    const struct instant limit = instant_after_ms(world->now, RECOVERY_S * UINT64_C(1000));
    checker->round = round;
    think(&checker->clients[0]);
    while (round->empty_lists < MODEL_LISTS && world->now.ns < limit.ns && !world->failed) {
        world_run(world, instant_after_ms(world->now, RETRY_MS));
    }
    stop_clients(checker);
    if (round->empty_lists < MODEL_LISTS) {
        fail(checker, "liveness: a key is not served within %d s after healing", RECOVERY_S);
    } else {
        check_round(checker);
    }
}

/* ---- phases of the run ---- */

static void configure(struct feature_run *run, void *state) {
    struct checker *checker = state;
    struct keyspace *keyspace = feature_run_add_keyspace(run, VIEW(SERIAL_PREFIX));
    if (plan_checks_eventual_keys(run->options)) {
        feature_run_describe(run, " eventual");
    } else {
        keyspace_make_linearizable(keyspace);
    }
    if (run->options->has_regions) {
        memcpy(keyspace->regions.home, sim_region_name(0).data, sim_region_name(0).size);
    }
    checker->run = run;
    checker->source.rng = &run->rng;
    checker->has_faults = !run->options->is_quiet_network || run->regions.faults != 0;
    checker->has_switches = plan_has_switches(run->options);
    feature_run_describe(run, "%s", checker->has_switches ? " switches" : "");
    checker->round_end.happen = on_round_end;
    if (!checker->has_faults || rng_chance(&run->rng, HALF)) {
        run->cluster_options.deadline_ms = 1000; /* the default */
    }
    for (uint32_t i = 0; i < MODEL_CONNECTIONS; i++) {
        checker->clients[i] = (struct client){.checker = checker, .index = i, .next.happen = on_next};
    }
}

static void start(struct feature_run *run, void *state) {
    struct checker *checker = state;
    if (!run->options->is_quiet_network) {
        ambush_start(&checker->ambush, &run->nemesis, NULL, run->options->seed);
        ambush_aim(&checker->ambush, ambushed_steps, sizeof(ambushed_steps) / sizeof(ambushed_steps[0]));
    }
    if (checker->has_switches) {
        switcher_start(&checker->switcher, run);
    }
    begin_round(checker);
}

/* A key's name has its round, perhaps as a hash tag. */
static void note_sloppy(struct checker *checker, struct view key) {
    uint32_t number = 0;
    if (!view_starts_with(key, VIEW(SERIAL_PREFIX))) {
        return;
    }
    for (size_t at = VIEW(SERIAL_PREFIX).size; at < key.size && key.data[at] != ':'; at++) {
        number = key.data[at] >= '0' && key.data[at] <= '9' ? 10 * number + (uint32_t)(key.data[at] - '0') : number;
    }
    struct round *round = checker->rounds[(number - 1) % ROUNDS_KEPT];
    if (round != NULL && round->source.round == number) {
        round->was_sloppy = true;
    }
}

static void watch(struct feature_run *run, void *state, struct node *node, const struct trace_record *record) {
    struct checker *checker = state;
    if (record->kind == TRACE_SLOPPY) {
        note_sloppy(checker, record->key);
    }
    (void)run;
    ambush_watch(&checker->ambush, node, record);
    switcher_watch(&checker->switcher, node, record);
}

static void stop(struct feature_run *run, void *state) {
    struct checker *checker = state;
    (void)run;
    ambush_stop(&checker->ambush);
    checker->is_stopping = true;
}

static void await_last_round(struct feature_run *run, void *state) {
    struct checker *checker = state;
    switcher_finish(&checker->switcher);
    for (uint32_t waited = 0; waited < FEATURE_RUN_SETTLE_S_MAX && checker->round != NULL; waited++) {
        feature_run_pass_s(run, 1);
    }
    if (checker->round != NULL) {
        fail(checker, "liveness: no node accepts a client after healing");
    }
}

static void audit(struct feature_run *run, void *state) {
    struct checker *checker = state;
    checker->is_auditing = true;
    for (uint32_t i = 0; i < ROUNDS_KEPT && checker->rounds[i] != NULL && !run->world.failed; i++) {
        audit_round(checker, checker->rounds[i]);
    }
    if (!run->world.failed) {
        feature_run_await_equal_replicas(run); /* and for all logs to be empty */
    }
}

static void release(struct feature_run *run, void *state) {
    struct checker *checker = state;
    stop_clients(checker);
    switcher_release(&checker->switcher);
    world_cancel(&run->world, &checker->round_end);
    for (uint32_t i = 0; i < MODEL_CONNECTIONS; i++) {
        buffer_release(&checker->clients[i].input);
    }
    for (uint32_t i = 0; i < ROUNDS_KEPT; i++) {
        heap_give(checker->rounds[i]);
    }
}

const struct feature linearizable_feature = {
    .name = "linearizable",
    .state_bytes = sizeof(struct checker),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_START] = start,
               [FEATURE_HEALING] = stop,
               [FEATURE_STOP] = await_last_round,
               [FEATURE_CHECK] = audit,
               [FEATURE_RELEASE] = release},
    .watch = watch,
};
