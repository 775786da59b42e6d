#include "sim/clients/scenario_request.h"

#include "sim/clients/client_parts.h"
#include "wire/operation.h"

#include <stdarg.h>
#include <stdio.h>

static const char *const run_lines_script = "local replies = {} for i, line in ipairs(ARGV) do local words = {} "
                                            "for word in string.gmatch(line, '%S+') do words[#words + 1] = word end "
                                            "replies[i] = redis.call(unpack(words)) end return replies";

static struct history *history_of(const struct scenario_request *request) {
    return request->client->workload->history;
}

void scenario_request_init(struct scenario_request *request, struct client *client, enum operation_name name,
                           uint32_t key, const char *text) {
    struct history *history = client->workload->history;
    client->operation = history_begin(history, name, client->index, key, client->workload->world->now);
    client->scenario.command_count = 0;
    history->operations[client->operation].text = text;
    request->client = client;
    request->id = history->operations[client->operation].value_id;
}

static void use_key(struct scenario_request *request, uint32_t key) {
    struct history *history = history_of(request);
    if (!operation_is_on(history, &history->operations[request->client->operation], &history->keys[key])) {
        history_add_operation_key(history, request->client->operation, key);
    }
}

void scenario_request_command(struct scenario_request *request, uint32_t key, enum reply_use use, const char *format,
                              ...) {
    struct scenario_client *scenario = &request->client->scenario;
    va_list arguments;
    ENSURE(scenario->command_count < SCENARIO_COMMANDS_MAX);
    va_start(arguments, format);
    int size = vsnprintf(request->lines[scenario->command_count], SCENARIO_LINE_BYTES, format, arguments);
    va_end(arguments);
    ENSURE(size < SCENARIO_LINE_BYTES);
    scenario->commands[scenario->command_count++] = (struct scenario_command){key, use};
    use_key(request, key);
}

void scenario_request_change(struct scenario_request *request, uint32_t key, struct change change) {
    change.operation = (uint32_t)request->client->operation;
    element_log_change(&history_of(request)->keys[key].log, change);
    use_key(request, key);
}

void scenario_request_put(struct scenario_request *request, uint32_t key, uint32_t field) {
    const struct key_record *record = &history_of(request)->keys[key];
    const uint32_t id = request->id;
    struct change change = {.kind = CHANGE_PUT, .element = id, .value = 1};
    if (record->type == VALUE_STRING) {
        scenario_request_command(request, key, REPLY_CONFIRMS, "SET %s " SCENARIO_VALUE, record->name, id);
        scenario_request_change(request, key, (struct change){.kind = CHANGE_CLEAR});
        change = (struct change){.kind = CHANGE_PUT, .element = 0, .value = id};
    } else if (record->type == VALUE_FIELD) {
        scenario_request_command(request, key, REPLY_CONFIRMS, "HSET %s " SCENARIO_FIELD " " SCENARIO_VALUE,
                                 record->name, field, id);
        change = (struct change){.kind = CHANGE_PUT, .element = field, .value = id};
    } else if (record->type == VALUE_SCORE) {
        scenario_request_command(request, key, REPLY_CONFIRMS, "ZADD %s %u " SCENARIO_FIELD, record->name, id, field);
        change = (struct change){.kind = CHANGE_PUT, .element = field, .value = id};
    } else if (record->type == VALUE_ENTRY) {
        scenario_request_command(request, key, REPLY_CONFIRMS, "XADD %s * v " SCENARIO_VALUE, record->name, id);
    } else {
        const char *verb = record->type == VALUE_MEMBER ? "SADD" : "RPUSH";
        scenario_request_command(request, key, REPLY_CONFIRMS, "%s %s " SCENARIO_VALUE, verb, record->name, id);
    }
    scenario_request_change(request, key, change);
}

void scenario_request_remove(struct scenario_request *request, uint32_t key, uint32_t element) {
    const struct key_record *record = &history_of(request)->keys[key];
    if (record->type == VALUE_FIELD || record->type == VALUE_SCORE) {
        const char *verb = record->type == VALUE_FIELD ? "HDEL" : "ZREM";
        scenario_request_command(request, key, REPLY_COUNTS, "%s %s " SCENARIO_FIELD, verb, record->name, element);
    } else if (record->type == VALUE_MEMBER) {
        scenario_request_command(request, key, REPLY_COUNTS, "SREM %s " SCENARIO_VALUE, record->name, element);
    } else {
        ENSURE(record->type == VALUE_ITEM);
        scenario_request_command(request, key, REPLY_COUNTS, "LREM %s 0 " SCENARIO_VALUE, record->name, element);
    }
    scenario_request_change(request, key, (struct change){.kind = CHANGE_REMOVE, .element = element});
}

void scenario_request_delete(struct scenario_request *request, uint32_t key) {
    scenario_request_command(request, key, REPLY_COUNTS, "DEL %s", history_of(request)->keys[key].name);
    scenario_request_change(request, key, (struct change){.kind = CHANGE_CLEAR});
}

void scenario_request_read(struct scenario_request *request, uint32_t key) {
    static const struct {
        const char *verb;
        const char *rest;
    } reads[VALUE_ENTRY + 1] = {
        [VALUE_STRING] = {"GET", ""},       [VALUE_FIELD] = {"HGETALL", ""},
        [VALUE_MEMBER] = {"SMEMBERS", ""},  [VALUE_SCORE] = {"ZRANGE", " 0 -1 WITHSCORES"},
        [VALUE_ITEM] = {"LRANGE", " 0 -1"}, [VALUE_ENTRY] = {"XRANGE", " - +"},
    };
    const struct key_record *record = &history_of(request)->keys[key];
    scenario_request_command(request, key, REPLY_SHOWS, "%s %s%s", reads[record->type].verb, record->name,
                             reads[record->type].rest);
}

/* ---- sending ---- */

/* Half of the scripts name their keys; the others reveal them as they run. */
static void send_script(struct scenario_request *request) {
    struct client *client = request->client;
    const struct history *history = history_of(request);
    const struct op_record *operation = &history->operations[client->operation];
    uint32_t named = rng_chance(&client->rng, 500000) ? operation->key_count : 0;
    struct view arguments[3 + OPERATION_KEYS_MAX + SCENARIO_COMMANDS_MAX] = {
        operation_only_reads(operation->name) ? VIEW("EVAL_RO") : VIEW("EVAL"), view_of_string(run_lines_script),
        client_number_text(client, named)};
    size_t count = 3;
    for (uint32_t at = 0; at < named; at++) {
        arguments[count++] = view_of_string(history->keys[operation->keys[at]].name);
    }
    for (uint32_t at = 0; at < client->scenario.command_count; at++) {
        arguments[count++] = view_of_string(request->lines[at]);
    }
    client_ask(client, arguments, count);
}

static void send_inline(struct scenario_request *request) {
    const struct scenario_client *scenario = &request->client->scenario;
    struct buffer commands = {0};
    buffer_append_view(&commands, scenario->is_transaction ? VIEW("MULTI\r\n") : VIEW(""));
    for (uint32_t at = 0; at < scenario->command_count; at++) {
        buffer_append_view(&commands, view_of_string(request->lines[at]));
        buffer_append_view(&commands, VIEW("\r\n"));
    }
    buffer_append_view(&commands, scenario->is_transaction ? VIEW("EXEC\r\n") : VIEW(""));
    client_ask_all(request->client, buffer_view(&commands),
                   scenario->command_count + (scenario->is_transaction ? 2 : 0));
    buffer_release(&commands);
}

void scenario_request_send(struct scenario_request *request) {
    struct client *client = request->client;
    bool is_script = rng_chance(&client->rng, client->scenario.command_count > 1 ? 500000 : 100000);
    client->scenario.is_transaction = is_script || client->scenario.command_count > 1;
    for (uint32_t at = 0; at < client->scenario.command_count; at++) {
        world_trace(client->workload->world, "client %u sends %s%s", client->index, request->lines[at],
                    is_script ? " in a script" : "");
    }
    (is_script ? send_script : send_inline)(request);
}

void scenario_request_send_alone(struct scenario_request *request) {
    request->client->scenario.is_transaction = false;
    world_trace(request->client->workload->world, "client %u sends %s", request->client->index, request->lines[0]);
    send_inline(request);
}

/* ---- replies ---- */

static struct sighted_element element_at(enum value_type type, const struct resp_reply *items) {
    uint64_t score = 0;
    if (type == VALUE_FIELD) {
        return (struct sighted_element){number_in_text(items[0].text), number_in_text(items[1].text)};
    }
    if (type == VALUE_SCORE) {
        (void)view_to_uint64(items[1].text, &score);
        return (struct sighted_element){number_in_text(items[0].text), (uint32_t)score};
    }
    bool is_entry = type == VALUE_ENTRY && items->count == 2 && items->items[1].count == 2;
    return (struct sighted_element){number_in_text(is_entry ? items->items[1].items[1].text : items->text), 1};
}

static void take_elements(struct client *client, struct op_record *operation, struct key_record *key,
                          const struct resp_reply *reply) {
    const size_t width = key->type == VALUE_FIELD || key->type == VALUE_SCORE ? 2 : 1;
    element_log_sight(&key->log, (uint32_t)client->operation, ALL_ELEMENTS);
    if (key->type == VALUE_STRING && reply->kind != RESP_REPLY_NULL) {
        (void)element_log_show(&key->log, 0, number_in_text(reply->text));
    }
    for (size_t at = 0; at + width <= reply->count; at += width) {
        struct sighted_element shown = element_at(key->type, &reply->items[at]);
        world_trace(client->workload->world, "client %u sees in %s: element %u = %u", client->index, key->name,
                    shown.element, shown.value);
        if (shown.value == 0 || !element_log_show(&key->log, shown.element, shown.value)) {
            client_violate(client->workload, "G3", operation, "an element is malformed, or is shown twice");
        }
    }
}

static void take_reply(struct client *client, struct op_record *operation, struct scenario_command command,
                       const struct resp_reply *reply) {
    struct key_record *keys = client->workload->history->keys;
    const uint32_t index = (uint32_t)client->operation;
    if (reply->kind == RESP_REPLY_ERROR) {
        char what[200];
        snprintf(what, sizeof(what), "a valid command failed inside a transaction: %.*s", (int)reply->text.size,
                 (const char *)reply->text.data);
        client_violate(client->workload, "G21", operation, what);
    } else if (command.use == REPLY_SHOWS) {
        take_elements(client, operation, &keys[command.key], reply);
    } else if (command.use == REPLY_CONFIRMS || (command.use == REPLY_COUNTS && reply->integer > 0)) {
        element_log_confirm(&keys[command.key].log, index, EFFECT_CERTAIN);
    }
    for (uint32_t at = 0; command.use == REPLY_MOVES && at < operation->key_count; at++) {
        bool has_moved = reply->kind != RESP_REPLY_INTEGER || reply->integer == 1;
        element_log_confirm(&keys[operation->keys[at]].log, index, has_moved ? EFFECT_CERTAIN : EFFECT_NONE);
    }
}

bool scenario_read_finds_string(const struct history *history, const struct op_record *operation,
                                const struct resp_reply *reply) {
    return operation->name == OP_SCENARIO_READ && history->keys[operation->key].is_mixed &&
           reply->kind == RESP_REPLY_ERROR && view_starts_with(reply->text, VIEW("WRONGTYPE"));
}

void scenario_take_answer(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    struct scenario_client *scenario = &client->scenario;
    struct key_record *key = &client->workload->history->keys[operation->key];
    if (scenario_read_finds_string(client->workload->history, operation, reply)) {
        element_log_sight(&key->log, (uint32_t)client->operation, ALL_ELEMENTS);
        return;
    }
    const struct resp_reply *replies = scenario->is_transaction ? reply->items : reply;
    if (scenario->is_transaction && reply->count != scenario->command_count) {
        client_violate(client->workload, "protocol", operation, "a transaction lacks the reply to a command");
        return;
    }
    for (uint32_t at = 0; at < scenario->command_count; at++) {
        take_reply(client, operation, scenario->commands[at], &replies[at]);
    }
    if (key->scenario == SCENARIO_STREAM && replies->kind == RESP_REPLY_BULK) {
        char *entry = scenario->progress[SCENARIO_STREAM][key->is_apart].entry;
        snprintf(entry, sizeof(scenario->progress[0][0].entry), "%.*s", (int)replies->text.size,
                 (const char *)replies->text.data);
    }
}
