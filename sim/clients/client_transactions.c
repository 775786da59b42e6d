/* The clients' part in transactions, through EXEC and scripts: pairs of counters that are only raised together, numbers
 * that are counted up behind WATCH, and locks. What isolation is to prevent is noted as suspect, and judged at the end
 * (sim/checkers/isolation.h). */
#include "sim/clients/client_parts.h"

#include "wire/resp/resp_writer.h"

#include <stdio.h>
#include <stdlib.h>

static const char *const add_script = "local a, b = KEYS[1] or ARGV[2], KEYS[2] or ARGV[3] "
                                      "return {redis.call('INCRBY', a, ARGV[1]), redis.call('INCRBY', b, ARGV[1])}";
static const char *const read_script = "local a, b = KEYS[1] or ARGV[2], KEYS[2] or ARGV[3] "
                                       "return {redis.call('GET', a), redis.call('GET', b)}";
static const char *const unlock_script = "local held = redis.call('GET', KEYS[1]) "
                                         "if held and string.match(held, ':(c%d+)$') == ARGV[1] then "
                                         "return redis.call('DEL', KEYS[1]) end return 0";

/* ---- asking ---- */

static void begin(struct client *client, enum operation_name name, uint32_t key) {
    client->operation =
        history_begin(client->workload->history, name, client->index, key, client->workload->world->now);
}

/* "id:7:" and what follows. */
static struct view text_of_lock(struct client *client, uint32_t id) {
    char *text = arena_take(&client->workload->world->scratch, 40);
    return view_of(text, (size_t)snprintf(text, 40, "id:%u:c%u", id, client->index));
}

static struct view text_of_number(struct client *client, uint32_t id, uint64_t number) {
    char *text = arena_take(&client->workload->world->scratch, 48);
    return view_of(text, (size_t)snprintf(text, 48, "id:%u:%llu", id, (unsigned long long)number));
}

static uint64_t number_in(struct view text) {
    size_t at = text.size;
    uint64_t number = 0;
    while (at > 0 && text.data[at - 1] != ':') {
        at--;
    }
    (void)view_to_uint64(view_slice(text, at, text.size - at), &number);
    return number;
}

/* Names all of the keys, some or none of them: the others are found when they are used. */
static void ask_by_script(struct client *client, const char *script, struct view number, const struct view *names) {
    uint32_t named = (uint32_t)rng_below(&client->rng, 3);
    struct view arguments[8] = {VIEW("EVAL"), view_of_string(script), client_number_text(client, named)};
    size_t count = 3;
    for (uint32_t key = 0; key < named; key++) {
        arguments[count++] = names[key];
    }
    arguments[count++] = number;
    arguments[count++] = names[0];
    arguments[count++] = names[1];
    client_ask(client, arguments, count);
}

static void ask_by_exec(struct client *client, struct view number, const struct view *names) {
    struct buffer commands = {0};
    bool adds = number.size > 0;
    resp_write_command(&commands, (struct view[]){VIEW("MULTI")}, 1);
    for (uint32_t key = 0; key < 2; key++) {
        struct view command = adds ? VIEW("INCRBY") : VIEW("GET");
        resp_write_command(&commands, (struct view[]){command, names[key], number}, adds ? 3 : 2);
    }
    resp_write_command(&commands, (struct view[]){VIEW("EXEC")}, 1);
    client_ask_all(client, buffer_view(&commands), 4);
    buffer_release(&commands);
}

static void ask_pair(struct client *client, uint32_t key) {
    struct history *history = client->workload->history;
    bool adds = rng_chance(&client->rng, 750000);
    key = history->keys[key].twin < key ? history->keys[key].twin : key;
    struct key_record *pair = &history->keys[key];
    const struct view names[2] = {client_name_of(pair), client_name_of(&history->keys[pair->twin])};
    begin(client, adds ? OP_PAIR_ADD : OP_PAIR_READ, key);
    history_add_operation_key(history, client->operation, pair->twin);
    struct op_record *operation = &history->operations[client->operation];
    struct view number = adds ? client_number_text(client, operation->value_id) : (struct view){0};
    operation->added = pair->added;
    pair->begun += operation->value_id;
    if (rng_chance(&client->rng, 500000) && (adds || !pair->is_apart || client->workload->has_all_commands)) {
        ask_by_exec(client, number, names);
    } else {
        ask_by_script(client, adds ? add_script : read_script, number, names);
    }
}

static void ask_number(struct client *client, uint32_t key) {
    struct view name = client_name_of(&client->workload->history->keys[key]);
    struct buffer commands = {0};
    begin(client, OP_COUNT_UP, key);
    resp_write_command(&commands, (struct view[]){VIEW("WATCH"), name}, 2);
    resp_write_command(&commands, (struct view[]){VIEW("GET"), name}, 2);
    client_ask_all(client, buffer_view(&commands), 2);
    buffer_release(&commands);
}

/* Half of them read a counter of another slot too, so that two keys are held. */
static void ask_for_one_more(struct client *client) {
    const struct history *history = client->workload->history;
    struct op_record *operation = &history->operations[client->operation];
    struct view name = client_name_of(&history->keys[operation->key]);
    struct view other = client_name_of(&history->keys[client->workload->usual_key_count]);
    bool reads = rng_chance(&client->rng, 500000);
    struct buffer commands = {0};
    client->is_watching = false;
    resp_write_command(&commands, (struct view[]){VIEW("MULTI")}, 1);
    resp_write_command(
        &commands, (struct view[]){VIEW("SET"), name, text_of_number(client, operation->value_id, operation->number)},
        3);
    if (reads) {
        operation->extra_read = client->workload->usual_key_count + 1;
        resp_write_command(&commands, (struct view[]){VIEW("GET"), other}, 2);
    }
    resp_write_command(&commands, (struct view[]){VIEW("EXEC")}, 1);
    client_ask_all(client, buffer_view(&commands), reads ? 4 : 3);
    buffer_release(&commands);
}

static void ask_lock(struct client *client, uint32_t key) {
    const struct history *history = client->workload->history;
    begin(client, OP_LOCK, key);
    struct view text = text_of_lock(client, history->operations[client->operation].value_id);
    client_ask(client, (struct view[]){VIEW("SET"), client_name_of(&history->keys[key]), text, VIEW("NX")}, 4);
}

/* Also one that it got without being told. */
static void ask_unlock(struct client *client) {
    uint32_t key = client->lock - 1;
    struct key_record *lock = &client->workload->history->keys[key];
    char own[16];
    begin(client, OP_UNLOCK, key);
    bool holds = lock->holder == client->index + 1;
    client->workload->history->operations[client->operation].removes = holds;
    client->workload->history->operations[client->operation].suspect_since = lock->locked;
    lock->holder = holds ? 0 : lock->holder;
    struct view name = view_of(own, (size_t)snprintf(own, sizeof(own), "c%u", client->index));
    client_ask(client,
               (struct view[]){VIEW("EVAL"), view_of_string(unlock_script), VIEW("1"), client_name_of(lock), name}, 5);
}

void transaction_abandon_watch(struct client *client) {
    if (client->is_watching) {
        client->is_watching = false;
        client->must_move = client->must_move || client->stopped;
        history_end(client->workload->history, client->operation, OP_FAILED, client->workload->world->now);
    }
}

void transaction_begin(struct client *client) {
    struct history *history = client->workload->history;
    uint32_t usual = client->workload->usual_key_count;
    uint32_t key = usual + (uint32_t)rng_below(&client->rng, client->workload->first_scenario_key - usual);
    if (client->is_watching && !client->ahead_failed) {
        ask_for_one_more(client);
        return;
    }
    transaction_abandon_watch(client);
    if (client->lock != 0) {
        ask_unlock(client);
    } else if (history->keys[key].part == PART_PAIR) {
        ask_pair(client, key);
    } else if (history->keys[key].part == PART_QUEUE) {
        queue_begin(client, key);
    } else if (history->keys[key].part == PART_NUMBER) {
        ask_number(client, key);
    } else {
        ask_lock(client, key);
    }
}

/* ---- answers ---- */

static void suspect(struct op_record *operation, struct instant since, const char *what) {
    operation->suspect = what;
    operation->suspect_since = since;
}

static uint64_t count_in(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    uint64_t count = 0;
    if (reply->kind == RESP_REPLY_INTEGER) {
        return (uint64_t)reply->integer;
    }
    if (reply->kind != RESP_REPLY_NULL && !view_to_uint64(reply->text, &count)) {
        client_violate(client->workload, "G3", operation, "a counter shows what is no number, or less than 0");
    }
    return count;
}

static void take_pair(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    struct workload *workload = client->workload;
    struct key_record *pair = &workload->history->keys[operation->key];
    if (reply->kind != RESP_REPLY_ARRAY || reply->count != 2) {
        client_violate(workload, "protocol", operation, "a transaction of two commands has not two replies");
        return;
    }
    uint64_t counts[2] = {count_in(client, operation, &reply->items[0]), count_in(client, operation, &reply->items[1])};
    pair->added += operation->value_id;
    client_check_count(client, operation, counts[0]);
    client_check_count(client, operation, counts[1]);
    /* A flush comes before a transaction or behind it. */
    if (counts[0] != counts[1] && (int64_t)(counts[0] - counts[1]) != pair->difference) {
        suspect(operation, operation->start, "two counters that are only raised together differ");
    }
}

bool transaction_goes_on(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    if (operation->name != OP_COUNT_UP || operation->number != 0) {
        return false;
    }
    if (reply->kind != RESP_REPLY_NULL) {
        client_check_id(client, operation, value_id_of(reply->text));
    }
    operation->number = (reply->kind == RESP_REPLY_NULL ? 0 : number_in(reply->text)) + 1;
    return true;
}

/* Nobody else was told that he wrote this number. */
static void take_number(struct client *client, struct op_record *operation) {
    const struct history *history = client->workload->history;
    for (size_t index = 0; index < history->count; index++) {
        const struct op_record *other = &history->operations[index];
        if (other != operation && other->name == OP_COUNT_UP && other->outcome == OP_OK &&
            other->key == operation->key && other->number == operation->number) {
            suspect(operation, other->start.ns < operation->start.ns ? other->start : operation->start,
                    "two clients counted up from the same number, each behind WATCH");
        }
    }
}

static void take_lock(struct client *client, struct op_record *operation) {
    struct key_record *lock = &client->workload->history->keys[operation->key];
    if (lock->holder != 0) {
        suspect(operation, lock->locked.ns < operation->start.ns ? lock->locked : operation->start,
                "it got a lock that another holds");
    }
    lock->holder = client->index + 1;
    lock->locked = operation->start;
}

void transaction_take_answer(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    switch (operation->name) {
    case OP_PAIR_ADD:
    case OP_PAIR_READ:
        take_pair(client, operation, reply);
        break;
    case OP_COUNT_UP:
        take_number(client, operation);
        break;
    case OP_LOCK:
        take_lock(client, operation);
        break;
    case OP_UNLOCK:
        if (operation->removes && reply->integer != 1) {
            suspect(operation, operation->suspect_since, "a lock was gone before its holder released it");
        }
        break;
    default:
        (void)queue_take_answer(client, operation, reply);
        break;
    }
}

void transaction_ended(struct client *client, struct op_record *operation, enum op_outcome outcome) {
    const uint32_t stale_per_million = 100000;
    bool is_refused = outcome == OP_FAILED;
    if (operation->name == OP_LOCK) {
        /* What was in doubt may turn up later: then the lock is its own, and nobody else's. */
        client->lock = !is_refused || rng_chance(&client->rng, stale_per_million) ? operation->key + 1 : 0;
    } else if (operation->name == OP_UNLOCK && outcome == OP_OK) {
        client->lock = 0;
    } else if (operation->name == OP_COUNT_UP && operation->number == 0) {
        client->must_move = true;
    }
}
