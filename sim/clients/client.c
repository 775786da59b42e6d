#include "shared/shard_state.h"
#include "sim/clients/client_parts.h"

#include "base/load/run_queue.h"
#include "ring/database.h"
#include "sim/faults/recent_faults.h"
#include "wire/resp/resp_writer.h"

#include <stdio.h>
#include <stdlib.h>

enum { LISTS_PER_MILLION = 10000, MGETS_PER_MILLION = 300000, MGET_KEYS = 8 };

static void client_begin(struct world *world, struct world_event *event);
static void client_time_out(struct world *world, struct world_event *event);

void client_violate(struct workload *workload, const char *promise, const struct op_record *operation,
                    const char *what) {
    if (workload->violation[0] == 0) {
        snprintf(workload->violation, sizeof(workload->violation), "%s key %s, %s by client %u: %s", promise,
                 workload->history->keys[operation->key].name, operation_text(workload->history, operation),
                 operation->client, what);
        workload->world->failed = true;
    }
}

void client_violate_unless(struct workload *workload, enum excuse excuse, const char *promise,
                           struct op_record *operation, const char *what) {
    if (!excuse_grant(workload->history, excuse, operation)) {
        client_violate(workload, promise, operation, what);
    }
}

/* ---- connections ---- */

static void client_schedule_next(struct client *client, uint64_t delay_ns) {
    if (client->stopped) {
        transaction_abandon_watch(client);
    } else {
        world_schedule(client->workload->world, &client->next, delay_ns + 1);
    }
}

static uint64_t client_think(struct client *client) {
    return rng_below(&client->rng, 2 * client->workload->think_ns) + NS_PER_US;
}

/* Called when a command is sent, and when the operation ends. */
static void note_clocks(struct client *client) {
    struct workload *workload = client->workload;
    struct op_record *operation = &workload->history->operations[client->operation];
    struct op_clocks *clocks = &operation->clocks;
    struct clock_range now = clocks_in_use(workload->cluster, workload->history);
    /* A clock may have been set back since it judged this operation's key. */
    workload->fastest_clock_ms =
        max_u64(workload->fastest_clock_ms, max_u64(now.fastest_ms, workload->cluster->peak_clock_ms));
    clocks->slowest_ms =
        clocks->slowest_ms == 0 || now.slowest_ms < clocks->slowest_ms ? now.slowest_ms : clocks->slowest_ms;
    clocks->latest_stamp_ms = workload->history->keys[operation->key].log.latest_stamp_ms;
    clocks->fastest_ms =
        clocks->latest_stamp_ms > workload->fastest_clock_ms ? clocks->latest_stamp_ms : workload->fastest_clock_ms;
}

/* How an operation ends whose answer never came. */
static void client_end_without_answer(struct client *client, enum op_outcome outcome) {
    struct history *history = client->workload->history;
    struct op_record *operation = &history->operations[client->operation];
    if (!client->is_busy) {
        return;
    }
    client->is_busy = false;
    client->is_listing = false;
    world_cancel(client->workload->world, &client->timeout);
    note_clocks(client);
    history_end(history, client->operation, outcome, client->workload->world->now);
    transaction_ended(client, operation, outcome);
}

static void client_ended(struct sim_session *session) {
    struct client *client = session->client;
    buffer_clear(&client->input);
    client->reader = (struct resp_reader){0};
    client->ahead_failed = true;
    client_end_without_answer(client, queue_was_abandoned(client) ? OP_FAILED : OP_IN_DOUBT);
    client_schedule_next(client, client_think(client));
}

static void client_received(struct sim_session *session, struct view bytes);

static bool client_open(struct client *client, uint32_t node, uint32_t shard) {
    client->session.received = client_received;
    client->session.ended = client_ended;
    client->session.client = client;
    client->reader = (struct resp_reader){0};
    buffer_clear(&client->input);
    client->database = 0;
    client->first_operation = client->workload->history->count;
    client->is_selecting = false;
    client->ahead = 0;
    client->mget_position = 0;
    return node_session_open(&client->workload->cluster->nodes[node], shard, &client->session);
}

static bool client_connect(struct client *client) {
    if (client->session.node != NULL) {
        return true;
    }
    uint32_t node;
    do {
        node = (uint32_t)rng_below(&client->rng, client->workload->cluster->node_count);
    } while (client->workload->cluster->nodes[node].region != client->region);
    return client_open(client, node, (uint32_t)rng_below(&client->rng, SIM_SHARDS_MOST));
}

/* Who wants several keys is given more time (front/pending/pending.c). */
static uint64_t patience_ns(const struct client *client) {
    return (client->role == CLIENT_USUAL ? 1 : 5) * (uint64_t)CLIENT_TIMEOUT_MS * NS_PER_MS;
}

/* A command's deadlines begin only when its turn has come (docs/internals/scheduling.md). Only runs in which work costs
 * time have a queue. Without a backlog, the turn came at the queue's last admission at the latest. Returns the end of
 * the longer wait, or 0. */
static struct instant end_of_wait_for_turn(const struct client *client) {
    const struct node *node = client->session.node;
    if (node == NULL) {
        return (struct instant){0};
    }
    const struct run_queue *queue = core_run_queue(node->shards[client->session.shard].shard);
    const uint64_t latest_ns = instant_after_ms(client->progressed, RUN_PATIENCE_MAX_MS).ns;
    const uint64_t turn_ns = queue->backlogs != 0 ? latest_ns : min_u64(queue->admitted_at.ns, latest_ns);
    return (struct instant){turn_ns > client->progressed.ns ? turn_ns + patience_ns(client) : 0};
}

static void client_time_out(struct world *world, struct world_event *event) {
    struct client *client = CONTAINER_OF(event, struct client, timeout);
    struct op_record *operation = &client->workload->history->operations[client->operation];
    if (transfer_watch_look(&client->transfers, client->workload->cluster, client->workload->history, operation)) {
        client->progressed = world->now;
    }
    if (world->now.ns < client->progressed.ns + patience_ns(client)) {
        world_schedule(world, event, CLIENT_TIMEOUT_MS * NS_PER_MS);
        return;
    }
    const struct instant until = end_of_wait_for_turn(client);
    if (world->now.ns < until.ns && excuse_grant(client->workload->history, EXCUSE_RUN_QUEUE, operation)) {
        world_schedule(world, event, until.ns - world->now.ns);
        return;
    }
    struct node *node = client->session.node;
    bool was_paused = node != NULL && node->resumed.ns + patience_ns(client) > world->now.ns && node->resumed.ns > 0;
    bool is_owed = node != NULL && !node->is_paused && !was_paused;
    client_violate_unless(client->workload, is_owed ? EXCUSE_NONE : EXCUSE_PAUSED_NODE, "G19", operation,
                          "no answer long after the deadline, from a node that is up");
    node_session_close(&client->session);
    client_end_without_answer(client, OP_IN_DOUBT);
    client_schedule_next(client, client_think(client));
}

/* ---- asking ---- */

struct view client_name_of(const struct key_record *key) {
    return database_strip(view_of_string(key->name));
}

/* Goes ahead of the command, in the same bytes. */
static void select_database(struct client *client, struct buffer *request) {
    struct history *history = client->workload->history;
    uint32_t key = history->operations[client->operation].key;
    uint8_t database = database_of_key(view_of_string(history->keys[key].name));
    char text[4];
    if (client->database != database) {
        struct view number = view_of(text, (size_t)snprintf(text, sizeof(text), "%u", database));
        resp_write_command(request, (struct view[]){VIEW("SELECT"), number}, 2);
        client->database = database;
        client->is_selecting = true;
    }
}

struct view client_value_text(struct client *client, uint32_t id) {
    struct arena *arena = &client->workload->world->scratch;
    size_t filler = (size_t)rng_below(&client->rng, 40);
    if (rng_chance(&client->rng, client->workload->large_per_million)) {
        filler = (size_t)rng_below(&client->rng, 200000);
    }
    char *text = arena_take(arena, filler + 24);
    int used = snprintf(text, 24, "id:%u:", id);
    memset(text + used, 'x', filler);
    return view_of(text, (size_t)used + filler);
}

void client_ask(struct client *client, const struct view *arguments, size_t count) {
    struct buffer command = {0};
    resp_write_command(&command, arguments, count);
    client_ask_all(client, buffer_view(&command), 1);
    buffer_release(&command);
}

void client_ask_all(struct client *client, struct view commands, uint32_t count) {
    struct buffer request = {0};
    select_database(client, &request);
    buffer_append_view(&request, commands);
    client->ahead = count - 1;
    client->ahead_failed = false;
    client->is_busy = true;
    world_schedule(client->workload->world, &client->timeout, CLIENT_TIMEOUT_MS * NS_PER_MS);
    client->progressed = client->workload->world->now;
    transfer_watch_clear(&client->transfers);
    client->workload->history->operations[client->operation].node = client->session.node->index;
    note_clocks(client);
    client->sent = client->workload->world->now;
    if (client->workload->on_sending != NULL) {
        client->workload->on_sending(client->workload->observer, client);
    }
    node_session_send(&client->session, buffer_view(&request));
    buffer_release(&request);
}

/* The token with one character changed: it must be refused. */
static struct view tampered(struct client *client, struct view token) {
    uint8_t *bytes = arena_take(&client->workload->world->scratch, token.size + 1);
    memcpy(bytes, token.data, token.size);
    size_t at = (size_t)rng_below(&client->rng, token.size);
    bytes[at] = bytes[at] == 'A' ? 'B' : 'A';
    return view_of(bytes, token.size);
}

static void ask_with_context(struct client *client, uint32_t key, enum operation_name name) {
    struct history *history = client->workload->history;
    struct client_context *context = &client->contexts[key];
    struct op_record *operation = &history->operations[client->operation];
    struct view arguments[6];
    size_t count = 0;
    arguments[count++] = name == OP_DELETE_CONTEXT ? VIEW("GRAMME.DEL") : VIEW("GRAMME.PUT");
    arguments[count++] = client_name_of(&history->keys[key]);
    if (name != OP_DELETE_CONTEXT) {
        arguments[count++] = client_value_text(client, operation->value_id);
    }
    if (name == OP_FORGERY) {
        uint32_t other = (uint32_t)rng_below(&client->rng, history->key_count);
        bool foreign = other != key && client->contexts[other].token.size > 0 && rng_chance(&client->rng, 500000);
        arguments[count++] = VIEW("CONTEXT");
        arguments[count++] =
            foreign ? blob_view(&client->contexts[other].token) : tampered(client, blob_view(&context->token));
    } else if (context->token.size > 0 && !rng_chance(&client->rng, 100000)) {
        arguments[count++] = VIEW("CONTEXT");
        arguments[count++] = blob_view(&context->token);
        history_set_shown(history, client->operation, context->ids, context->count, context->asked);
    }
    client_ask(client, arguments, count);
}

/* Makes the keys of a keyspace more durable, or as they were. What the checkers expect of them stays the same. */
static void ask_durability(struct client *client) {
    static const char *const changes[][2] = {
        {"none:", "sync"}, {"none:", "none"}, {"interval:", "sync"}, {"interval:", "interval"}, {"solo", "sync"}};
    const char *const *change = changes[rng_below(&client->rng, sizeof(changes) / sizeof(changes[0]))];
    client_ask(client,
               (struct view[]){VIEW("GRAMME.KEYSPACE"), VIEW("SET"), view_of_string(change[0]), VIEW("durability"),
                               view_of_string(change[1])},
               5);
}

static void ask_keyspace(struct client *client) {
    if (client->workload->has_all_commands && rng_chance(&client->rng, 500000)) {
        ask_durability(client);
        return;
    }
    static const char *const prefixes[] = {"unused:", "unused:a", "unused:b", "other:"};
    struct view prefix = view_of_string(prefixes[rng_below(&client->rng, 4)]);
    struct view quorum = rng_chance(&client->rng, 500000) ? VIEW("1") : VIEW("3");
    client_ask(client, (struct view[]){VIEW("GRAMME.KEYSPACE"), VIEW("SET"), prefix, VIEW("read-quorum"), quorum}, 5);
}

struct view client_number_text(struct client *client, uint64_t number) {
    char *text = arena_take(&client->workload->world->scratch, 24);
    return view_of(text, (size_t)snprintf(text, 24, "%llu", (unsigned long long)number));
}

/* Sends a GET, or an MGET of which the checkers see one value. The MGET repeats the key, so that enough reads for a
 * batch reach one shard in a cluster of any size. */
static void ask_get(struct client *client, struct view key_name) {
    struct workload *workload = client->workload;
    struct view arguments[1 + MGET_KEYS] = {VIEW("MGET")};
    if (!workload->has_all_commands || client->stopped || !rng_chance(&client->rng, MGETS_PER_MILLION)) {
        client_ask(client, (struct view[]){VIEW("GET"), key_name}, 2);
        return;
    }
    uint32_t position = 1 + (uint32_t)rng_below(&client->rng, MGET_KEYS);
    for (uint32_t i = 1; i <= MGET_KEYS; i++) {
        const struct key_record *other = &workload->history->keys[rng_below(&client->rng, workload->usual_key_count)];
        arguments[i] = i == position || i % 2 == 0 ? key_name : client_name_of(other);
    }
    client->mget_position = position;
    client_ask(client, arguments, 1 + MGET_KEYS);
}

static void ask_counter(struct client *client, uint32_t key, enum operation_name name) {
    struct key_record *counter = &client->workload->history->keys[key];
    struct op_record *operation = &client->workload->history->operations[client->operation];
    struct view key_name = client_name_of(counter);
    struct view number = client_number_text(client, operation->value_id);
    operation->added = counter->added;
    if (name == OP_COUNT) {
        ask_get(client, key_name);
    } else if (name == OP_NUMBER) {
        client_ask(client, (struct view[]){VIEW("SET"), key_name, number}, 3);
    } else {
        counter->begun += operation->value_id;
        client_ask(client, (struct view[]){VIEW("INCRBY"), key_name, number}, 3);
    }
}

/* The next part of a scan. */
static void ask_scan(struct client *client) {
    struct view cursor = client_number_text(client, client->cursor);
    struct view count = client_number_text(client, 1 + rng_below(&client->rng, 20));
    client_ask(client, (struct view[]){VIEW("SCAN"), cursor, VIEW("COUNT"), count}, 4);
}

static void ask(struct client *client, uint32_t key, enum operation_name name) {
    struct history *history = client->workload->history;
    struct view key_name = client_name_of(&history->keys[key]);
    struct view value = {0};
    client->operation = history_begin(history, name, client->index, key, client->workload->world->now);
    if (operation_writes_value(name) && !history->keys[key].is_counter && name < OP_FIELD_SET) {
        value = client_value_text(client, history->operations[client->operation].value_id);
    }
    collection_log_replacement(client);
    switch (name) {
    case OP_SET:
        client_ask(client, (struct view[]){VIEW("SET"), key_name, value}, 3);
        break;
    case OP_SET_IF_ABSENT:
        client_ask(client, (struct view[]){VIEW("SET"), key_name, value, VIEW("NX")}, 4);
        break;
    case OP_DELETE:
        client_ask(client, (struct view[]){VIEW("DEL"), key_name}, 2);
        break;
    case OP_GET:
        ask_get(client, key_name);
        break;
    case OP_READ:
        client_ask(client, (struct view[]){VIEW("GRAMME.GET"), key_name}, 2);
        break;
    case OP_EXPIRE:
        client_ask(client, (struct view[]){VIEW("EXPIRE"), key_name, VIEW("1000000")}, 3);
        break;
    case OP_PERSIST:
        client_ask(client, (struct view[]){VIEW("PERSIST"), key_name}, 2);
        break;
    case OP_FLUSH:
        client_ask(client, (struct view[]){VIEW("FLUSHALL")}, 1);
        break;
    case OP_FLUSH_DATABASE:
        client_ask(client, (struct view[]){VIEW("FLUSHDB")}, 1);
        break;
    case OP_KEYSPACE:
        ask_keyspace(client);
        break;
    case OP_PUT:
    case OP_DELETE_CONTEXT:
    case OP_FORGERY:
        ask_with_context(client, key, name);
        break;
    case OP_ADD:
    case OP_COUNT:
    case OP_NUMBER:
        ask_counter(client, key, name);
        break;
    case OP_LIST:
        client->cursor = 0;
        memset(client->listed, 0, history->key_count * sizeof(*client->listed));
        ask_scan(client);
        break;
    case OP_QUEUE_READ:
        client_ask(client, (struct view[]){VIEW("LRANGE"), key_name, VIEW("0"), VIEW("-1")}, 4);
        break;
    case OP_FIELD_SET:
    case OP_FIELD_REMOVE:
    case OP_FIELD_ADD:
    case OP_FIELD_GET:
    case OP_COLLECTION_READ:
    case OP_COLLECTION_COUNT:
        collection_ask(client, key, name);
        break;
    default:
        break;
    }
}

static enum operation_name draw_operation(struct client *client, const struct key_record *key, uint32_t index) {
    static const enum operation_name solo[] = {OP_SET, OP_SET,    OP_SET,    OP_GET,    OP_GET,
                                               OP_GET, OP_DELETE, OP_EXPIRE, OP_PERSIST};
    static const enum operation_name shared[] = {OP_SET,
                                                 OP_SET,
                                                 OP_PUT,
                                                 OP_PUT,
                                                 OP_PUT,
                                                 OP_GET,
                                                 OP_READ,
                                                 OP_READ,
                                                 OP_READ,
                                                 OP_DELETE,
                                                 OP_DELETE_CONTEXT,
                                                 OP_SET_IF_ABSENT,
                                                 OP_EXPIRE,
                                                 OP_FORGERY};
    static const enum operation_name counters[] = {OP_ADD, OP_ADD, OP_ADD, OP_COUNT, OP_COUNT, OP_NUMBER, OP_DELETE};
    if (key->collection != COLLECTION_NONE) {
        return collection_draw_operation(client, key);
    }
    if (key->is_counter) {
        return counters[rng_below(&client->rng, key->is_pure ? 5 : sizeof(counters) / sizeof(counters[0]))];
    }
    if (key->is_solo) {
        return solo[rng_below(&client->rng, sizeof(solo) / sizeof(solo[0]))];
    }
    enum operation_name name = shared[rng_below(&client->rng, sizeof(shared) / sizeof(shared[0]))];
    bool has_token = client->contexts[index].token.size > 0;
    if ((name == OP_FORGERY || name == OP_DELETE_CONTEXT) && !has_token) {
        return OP_READ;
    }
    return name;
}

static uint32_t draw_key(struct client *client) {
    struct history *history = client->workload->history;
    for (;;) {
        uint32_t key = (uint32_t)rng_below(&client->rng, client->workload->usual_key_count);
        if (!history->keys[key].is_solo || history->keys[key].owner == client->index) {
            return key;
        }
    }
}

static void ask_wait(struct client *client, uint32_t key) {
    struct history *history = client->workload->history;
    const struct view replicas = client_number_text(client, rng_between(&client->rng, 1, 6));
    client->operation = history_begin(history, OP_WAIT, client->index, key, client->workload->world->now);
    history->operations[client->operation].text = "WAIT";
    client_ask(client, (struct view[]){VIEW("WAIT"), replicas, VIEW("500")}, 3);
}

static void begin_flush(struct client *client, uint32_t key, enum operation_name name) {
    struct history *history = client->workload->history;
    uint8_t database = database_of_key(view_of_string(history->keys[key].name));
    const struct change flush = {.operation = (uint32_t)history->count, .kind = CHANGE_CLEAR, .effect = EFFECT_CERTAIN};
    /* What clients alone on their keys may then expect depends on which came first. */
    for (uint32_t index = 0; index < history->key_count; index++) {
        struct key_record *other = &history->keys[index];
        if (name == OP_FLUSH || database_of_key(view_of_string(other->name)) == database) {
            excuse_open(other, EXCUSE_FLUSH, client->workload->world->now);
            element_log_change(&other->log, flush);
        }
    }
    ask(client, key, name);
}

static void client_begin(struct world *world, struct world_event *event) {
    struct client *client = CONTAINER_OF(event, struct client, next);
    (void)world;
    if (client->stopped || client->is_busy) {
        return;
    }
    bool moves = rng_chance(&client->rng, client->is_listing ? 300000 : 100000);
    if ((moves && !client->is_watching) || client->must_move) {
        client->must_move = false;
        node_session_close(&client->session);
    }
    if (!client_connect(client)) {
        client_schedule_next(client, client_think(client));
        return;
    }
    if (client->role != CLIENT_USUAL) {
        static void (*const begin[CLIENT_ROLES])(struct client *) = {[CLIENT_TRANSACTING] = transaction_begin,
                                                                     [CLIENT_OF_SCENARIOS] = scenario_begin,
                                                                     [CLIENT_OF_BANK] = bank_begin,
                                                                     [CLIENT_OF_GROUPS] = groups_begin};
        begin[client->role](client);
        return;
    }
    if (client->is_listing) {
        ask_scan(client);
        return;
    }
    uint32_t key = draw_key(client);
    if (rng_chance(&client->rng, client->workload->flush_per_million)) {
        begin_flush(client, key, rng_chance(&client->rng, 500000) ? OP_FLUSH : OP_FLUSH_DATABASE);
        return;
    }
    if (rng_chance(&client->rng, client->workload->keyspace_per_million)) {
        ask(client, key, OP_KEYSPACE);
        return;
    }
    if (client->workload->wait_per_million > 0 && rng_chance(&client->rng, client->workload->wait_per_million)) {
        ask_wait(client, key);
        return;
    }
    if (rng_chance(&client->rng, LISTS_PER_MILLION)) {
        ask(client, key, OP_LIST);
        return;
    }
    ask(client, key, draw_operation(client, &client->workload->history->keys[key], key));
}

/* ---- answers ---- */

static enum op_outcome outcome_of(const struct resp_reply *reply) {
    if (reply->kind != RESP_REPLY_ERROR) {
        return OP_OK;
    }
    return view_starts_with(reply->text, VIEW("INDOUBT")) ? OP_IN_DOUBT : OP_FAILED;
}

static void keep_context(struct client *client, uint32_t key, struct view token) {
    struct client_context *context = &client->contexts[key];
    blob_give(&client->workload->world->blobs, &context->token);
    context->token = blob_copy(&client->workload->world->blobs, token);
}

/* A write was answered with one: of what it followed, and of itself. */
static void go_on_with_context(struct client *client, const struct op_record *operation, struct view token) {
    struct client_context *context = &client->contexts[operation->key];
    keep_context(client, operation->key, token);
    if (operation->shown_count == 0) {
        context->count = 0;
        context->asked = operation->start;
    }
    if (operation->value_id != 0 && context->count < CLIENT_SHOWN_MOST) {
        context->ids[context->count++] = operation->value_id;
    }
}

void client_check_id(struct client *client, struct op_record *operation, uint32_t id) {
    struct history *history = client->workload->history;
    if (client->workload->is_flushed(client->workload->self, &history->keys[operation->key], id, operation->start)) {
        client_violate(client->workload, "G6", operation, "a value that had been flushed before the read began");
        return;
    }
    if (id == 0 || id > history->value_count) {
        client_violate(client->workload, "G3", operation, "a value that nobody wrote");
        return;
    }
    const struct op_record *writer = &history->operations[history->writer_of[id]];
    if (!operation_is_on(history, writer, &history->keys[operation->key])) {
        client_violate(client->workload, "G3", operation, "a value that was written to another key");
    } else if (writer->outcome == OP_FAILED) {
        client_violate(client->workload, "G3", operation, "a value whose write was said to have certainly failed");
    }
}

void client_check_count(struct client *client, struct op_record *operation, uint64_t count) {
    const struct key_record *key = &client->workload->history->keys[operation->key];
    char what[160] = "";
    if (key->is_pure && count > key->begun) {
        snprintf(what, sizeof(what), "it shows %llu, but all additions together are %llu", (unsigned long long)count,
                 (unsigned long long)key->begun);
        client_violate(client->workload, "G3", operation, what);
    } else if (key->is_pure && count < operation->added) {
        snprintf(what, sizeof(what), "it shows %llu, but %llu had been added and acknowledged",
                 (unsigned long long)count, (unsigned long long)operation->added);
        enum excuse excuse = excuse_during(client->workload->history, operation, EXCUSES_OF_READS);
        client_violate_unless(client->workload, excuse, "G7", operation, what);
    }
}

static void check_count(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    uint64_t count = 0;
    if (reply->kind == RESP_REPLY_INTEGER) {
        count = (uint64_t)reply->integer;
    } else if (reply->kind != RESP_REPLY_NULL && !view_to_uint64(reply->text, &count)) {
        client_violate(client->workload, "G3", operation, "a counter shows what is no number, or less than 0");
    }
    client_check_count(client, operation, count);
}

static void take_numbers(struct client *client, const struct resp_reply *reply) {
    for (size_t index = 1; reply->kind == RESP_REPLY_ARRAY && index < reply->count; index++) {
        uint64_t number = 0;
        (void)view_to_uint64(reply->items[index].text, &number);
        history_add_read(client->workload->history, client->operation, (uint32_t)number);
    }
}

static void take_siblings(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    struct client_context *context = &client->contexts[operation->key];
    if (client->workload->history->keys[operation->key].is_counter) {
        take_numbers(client, reply);
        return;
    }
    if (reply->kind == RESP_REPLY_NULL) {
        return;
    }
    const struct resp_reply *items = reply->items;
    if (reply->kind != RESP_REPLY_ARRAY || reply->count == 0) {
        client_violate(client->workload, "protocol", operation, "GRAMME.GET answers no array");
        return;
    }
    keep_context(client, operation->key, items[0].text);
    context->count = 0;
    context->asked = operation->start;
    for (size_t index = 1; index < reply->count; index++) {
        uint32_t id = value_id_of(items[index].text);
        client_check_id(client, operation, id);
        history_add_read(client->workload->history, client->operation, id);
        if (context->count < CLIENT_SHOWN_MOST) {
            context->ids[context->count++] = id;
        }
    }
}

static void check_solo_read(struct client *client, struct op_record *operation, uint32_t id) {
    struct key_record *key = &client->workload->history->keys[operation->key];
    if (key->is_solo && id != key->last_set) {
        char what[160];
        snprintf(what, sizeof(what), "read id %u, but the last acknowledged SET was id %u", id, key->last_set);
        enum excuse excuse = excuse_during(client->workload->history, operation, EXCUSES_OF_SOLO_KEYS);
        client_violate_unless(client->workload, excuse, "G7", operation, what);
    }
}

/* Of the database of a scan. */
static bool is_listed(const struct history *history, const struct op_record *operation, const struct key_record *key) {
    struct view own = view_of_string(history->keys[operation->key].name);
    return database_of_key(view_of_string(key->name)) == database_of_key(own);
}

static const struct key_record *find_listed(const struct history *history, const struct op_record *operation,
                                            struct view name) {
    for (uint32_t index = 0; index < history->key_count; index++) {
        const struct key_record *key = &history->keys[index];
        if (is_listed(history, operation, key) && view_equal(client_name_of(key), name)) {
            return key;
        }
    }
    return NULL;
}

/* Of this client's own keys, which nobody has written since the scan began, it tells what reads would. */
static void check_list(struct client *client, struct op_record *operation) {
    struct history *history = client->workload->history;
    for (uint32_t index = 0; index < history->key_count; index++) {
        const struct key_record *key = &history->keys[index];
        bool is_own = key->is_solo && key->owner == client->index && is_listed(history, operation, key);
        if (!is_own || client->listed[index] == (key->last_set != 0)) {
            continue;
        }
        enum excuse excuse = excuse_between(key, EXCUSES_OF_SOLO_KEYS, operation->start, WINDOW_STILL_OPEN);
        if (!excuse_grant(history, excuse, operation)) {
            operation->key = index;
            client_violate(client->workload, "G7", operation,
                           key->last_set != 0 ? "a key that was there all the time was not told"
                                              : "a key was told that had been deleted before");
        }
    }
}

/* A part of a scan. True: there is more. */
static bool take_names(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    const struct history *history = client->workload->history;
    bool is_list = reply->kind == RESP_REPLY_ARRAY && reply->count == 2 && reply->items[1].kind == RESP_REPLY_ARRAY &&
                   view_to_uint64(reply->items[0].text, &client->cursor);
    if (!is_list) {
        client_violate(client->workload, "protocol", operation, "SCAN answers no cursor and names");
        return false;
    }
    for (size_t index = 0; index < reply->items[1].count; index++) {
        const struct key_record *key = find_listed(history, operation, reply->items[1].items[index].text);
        if (key == NULL || client->listed[key - history->keys]) {
            operation->key = key == NULL ? 0 : (uint32_t)(key - history->keys);
            client_violate(client->workload, "G3", operation,
                           key == NULL ? "a key that nobody wrote" : "a key was told twice in one scan");
            return false;
        }
        client->listed[key - history->keys] = true;
    }
    if (client->cursor == 0) {
        check_list(client, operation);
    }
    return client->cursor != 0;
}

static void take_answer(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    struct key_record *key = &client->workload->history->keys[operation->key];
    if (queue_take_answer(client, operation, reply) ||
        (key->collection != COLLECTION_NONE && collection_take_answer(client, operation, reply))) {
        return;
    }
    switch (operation->name) {
    case OP_GET: {
        uint32_t id = reply->kind == RESP_REPLY_NULL ? 0 : value_id_of(reply->text);
        if (reply->kind != RESP_REPLY_NULL) {
            client_check_id(client, operation, id);
            history_add_read(client->workload->history, client->operation, id);
        }
        check_solo_read(client, operation, id);
        break;
    }
    case OP_READ:
        take_siblings(client, operation, reply);
        break;
    case OP_PUT:
    case OP_DELETE_CONTEXT:
        go_on_with_context(client, operation, reply->text);
        break;
    case OP_SET:
        key->last_set = operation->value_id;
        key->siblings = 0;
        key->has_expiry = false;
        break;
    case OP_DELETE:
        key->last_set = 0;
        key->has_expiry = false;
        break;
    case OP_EXPIRE:
        key->has_expiry = key->has_expiry || reply->integer == 1;
        break;
    case OP_PERSIST:
        key->has_expiry = false;
        break;
    case OP_FORGERY:
        client_violate(client->workload, "G8", operation,
                       "a context that was tampered with, or is of another key, was accepted");
        break;
    case OP_FLUSH:
    case OP_FLUSH_DATABASE:
        client->workload->flushed(client->workload->self, operation);
        break;
    case OP_ADD:
        key->added += operation->value_id;
        check_count(client, operation, reply);
        break;
    case OP_COUNT:
        check_count(client, operation, reply);
        break;
    default:
        break;
    }
}

static void take_success(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    struct workload *workload = client->workload;
    if (operation->name == OP_SCENARIO_WRITE || operation->name == OP_SCENARIO_READ) {
        bool has_groups = workload->history->keys[operation->key].part == PART_GROUP_STREAM;
        (has_groups ? groups_take_answer : scenario_take_answer)(client, operation, reply);
    } else if (operation->name == OP_BALANCES) {
        bank_take_balances(client, operation, reply);
    } else {
        (client->role == CLIENT_TRANSACTING ? transaction_take_answer : take_answer)(client, operation, reply);
    }
    for (uint32_t at = 0; operation->value_id != 0 && at < operation->key_count; at++) {
        workload->acknowledged(workload->self, &workload->history->keys[operation->keys[at]], operation->value_id);
    }
}

/* Of an array the ids that its items carry. */
static void trace_items(const struct client *client, const struct resp_reply *reply) {
    char text[256] = "";
    size_t size = 0;
    for (size_t index = 0; reply->kind == RESP_REPLY_ARRAY && index < reply->count && size + 12 < sizeof(text);
         index++) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, " %u", value_id_of(reply->items[index].text));
    }
    if (size > 0) {
        world_trace(client->workload->world, "client %u is told%s", client->index, text);
    }
}

static void client_answered(struct client *client, const struct resp_reply *reply) {
    struct history *history = client->workload->history;
    struct op_record *operation = &history->operations[client->operation];
    enum op_outcome outcome = scenario_read_finds_string(history, operation, reply) ? OP_OK : outcome_of(reply);
    if (outcome == OP_OK && operation->is_in_lost_region && excuse_grant(history, EXCUSE_REGION_LOST, operation)) {
        outcome = OP_IN_DOUBT; /* the acknowledgement was on its way when the region was destroyed */
    }
    bool has_condition =
        operation->name == OP_SET_IF_ABSENT || operation->name == OP_LOCK || operation->name == OP_COUNT_UP;
    bool writes_nothing = has_condition && reply->kind == RESP_REPLY_NULL;
    if (world_traces(client->workload->world)) {
        world_trace(client->workload->world, "client %u %s %s id %u at node %u: %s %.*s", client->index,
                    operation_text(history, operation), history->keys[operation->key].name, operation->value_id,
                    operation->node,
                    outcome == OP_OK       ? "ok"
                    : outcome == OP_FAILED ? "failed"
                                           : "in doubt",
                    (int)(reply->text.size < 60 ? reply->text.size : 60),
                    reply->text.size == 0 ? "" : (const char *)reply->text.data);
        trace_items(client, reply);
    }
    client->is_busy = false;
    client->mget_position = 0;
    world_cancel(client->workload->world, &client->timeout);
    client->is_listing = operation->name == OP_LIST && outcome == OP_OK && take_names(client, operation, reply);
    client->is_watching = outcome == OP_OK && transaction_goes_on(client, operation, reply);
    if (client->is_listing || client->is_watching) {
        client_schedule_next(client, client_think(client));
        return;
    }
    outcome = writes_nothing ? OP_FAILED : outcome;
    note_clocks(client);
    history_end(history, client->operation, outcome, client->workload->world->now);
    transaction_ended(client, operation, outcome);
    if ((operation->name == OP_ADD || operation->name == OP_PAIR_ADD) && outcome == OP_FAILED) {
        history->keys[operation->key].begun -= operation->value_id;
    }
    if (outcome == OP_FAILED && history->keys[operation->key].collection != COLLECTION_NONE) {
        collection_take_error(client, operation, reply);
    }
    if (outcome == OP_OK && operation->name != OP_WAIT) {
        take_success(client, operation, reply);
    }
    if (client->workload->on_answered != NULL) {
        client->workload->on_answered(client->workload->observer, client, reply);
    }
    client_schedule_next(client, client_think(client));
}

static void client_received(struct sim_session *session, struct view bytes) {
    struct client *client = session->client;
    const struct resp_reply *reply;
    size_t consumed;
    buffer_append_view(&client->input, bytes);
    for (;;) {
        enum resp_reply_status status = resp_read(&client->reader, buffer_view(&client->input),
                                                  &client->workload->world->scratch, &consumed, &reply);
        if (status == RESP_REPLY_MORE) {
            return;
        }
        struct op_record *operation = &client->workload->history->operations[client->operation];
        if (status == RESP_REPLY_CORRUPT || !client->is_busy) {
            client_violate(client->workload, "protocol", operation, "bytes that are no reply, or a reply to nothing");
            return;
        }
        if (client->is_selecting) {
            client->is_selecting = false;
            if (reply->kind == RESP_REPLY_ERROR) {
                client_violate(client->workload, "protocol", operation, "SELECT was refused");
            }
        } else if (client->ahead > 0) {
            client->ahead--;
            client->ahead_failed = client->ahead_failed || reply->kind == RESP_REPLY_ERROR;
        } else if (client->mget_position > 0 && reply->kind == RESP_REPLY_ARRAY && reply->count == MGET_KEYS) {
            client_answered(client, &reply->items[client->mget_position - 1]);
        } else {
            client_answered(client, reply);
        }
        buffer_consume(&client->input, consumed);
    }
}

/* ---- the workload ---- */

static enum client_role role_of(const uint32_t clients[CLIENT_ROLES], uint32_t index) {
    int role = 0;
    while (index >= clients[role]) {
        index -= clients[role++];
    }
    return (enum client_role)role;
}

void workload_init(struct workload *workload, struct world *world, struct cluster *cluster, struct history *history,
                   const uint32_t clients[CLIENT_ROLES], uint64_t think_ns, struct rng *rng) {
    struct rng own;
    memset(workload, 0, sizeof(*workload));
    workload->world = world;
    workload->cluster = cluster;
    workload->history = history;
    for (int role = 0; role < CLIENT_ROLES; role++) {
        workload->client_count += clients[role];
    }
    workload->think_ns = think_ns;
    workload->clients = calloc(workload->client_count, sizeof(*workload->clients));
    ENSURE(workload->clients != NULL);
    rng_init(&own, rng->state[0]);
    for (uint32_t index = 0; index < workload->client_count; index++) {
        struct client *client = &workload->clients[index];
        client->workload = workload;
        client->index = index;
        client->role = role_of(clients, index);
        client->rng = rng_split(client->role == CLIENT_USUAL ? rng : &own);
        client->next.happen = client_begin;
        client->timeout.happen = client_time_out;
        client->input = (struct buffer){0};
        client->contexts = calloc(history->key_count, sizeof(*client->contexts));
        client->listed = calloc(history->key_count, sizeof(*client->listed));
        ENSURE(client->contexts != NULL && client->listed != NULL);
        client_schedule_next(client, client_think(client));
    }
}

void workload_release(struct workload *workload) {
    for (uint32_t index = 0; index < workload->client_count; index++) {
        struct client *client = &workload->clients[index];
        buffer_release(&client->input);
        transfer_watch_release(&client->transfers);
        for (uint32_t key = 0; key < workload->history->key_count; key++) {
            blob_give(&workload->world->blobs, &client->contexts[key].token);
        }
        blob_give(&workload->world->blobs, &client->moved_item);
        free(client->contexts);
        free(client->listed);
    }
    free(workload->clients);
}

void workload_stop(struct workload *workload) {
    for (uint32_t index = 0; index < workload->client_count; index++) {
        workload->clients[index].stopped = true;
        world_cancel(workload->world, &workload->clients[index].next);
        transaction_abandon_watch(&workload->clients[index]);
    }
}

void workload_end_watches(struct workload *workload) {
    for (uint32_t index = 0; index < workload->client_count; index++) {
        struct client *client = &workload->clients[index];
        if (client->must_move && !client->is_busy) {
            client->must_move = false;
            node_session_close(&client->session);
        }
    }
}

bool workload_is_idle(const struct workload *workload) {
    for (uint32_t index = 0; index < workload->client_count; index++) {
        if (workload->clients[index].is_busy) {
            return false;
        }
    }
    return true;
}

static void ask_at(struct client *client, uint32_t node, uint32_t key, enum operation_name name) {
    struct workload *workload = client->workload;
    node_session_close(&client->session);
    bool is_up = client_open(client, node, 0);
    ENSURE(is_up);
    if (workload->history->keys[key].part == PART_GROUP_STREAM) {
        groups_ask(client, key, name);
    } else if (name == OP_SCENARIO_READ) {
        scenario_read(client, key);
    } else if (name == OP_BALANCES) {
        bank_read(client, key);
    } else if (name == OP_PUSH) {
        queue_ask(client, key, name);
    } else if (name != OP_READ) {
        ask(client, key, name);
    } else {
        struct view replicas =
            client_number_text(client, ring_replica_count(client->session.node->shards[0].shard->ring));
        client->operation = history_begin(workload->history, OP_READ, client->index, key, workload->world->now);
        client_ask(
            client,
            (struct view[]){VIEW("GRAMME.GET"), client_name_of(&workload->history->keys[key]), VIEW("R"), replicas}, 4);
    }
}

size_t workload_insist(struct workload *workload, uint32_t node, uint32_t key, enum operation_name name,
                       uint32_t tries) {
    struct client *client = &workload->clients[0];
    struct world *world = workload->world;
    bool is_done = false;
    for (uint32_t tried = 0; tried < tries && !is_done && !world->failed; tried++) {
        ask_at(client, node, key, name);
        while (client->is_busy && !world->failed) {
            world_run(world, instant_after_ms(world->now, cluster_has_regions(workload->cluster) ? 1 : 10));
        }
        is_done = workload->history->operations[client->operation].outcome == OP_OK;
        world_run(world, instant_after_ms(world->now, is_done ? 0 : 500));
    }
    return client->operation;
}
