#include "sim/serial/requests.h"

#include "wire/resp/text.h"

enum { HALF = 500000, STRING_ROWS = 3 };
enum { VALUE_SPACING = 1000 }; /* so that increments do not reach the next value */

enum key_type { KEY_STRING, KEY_HASH, KEY_SET, KEY_SORTED_SET, KEY_LIST, KEY_TYPES };

/* In a template, K stands for the key, N for the next list, F for the field, V for the value and T for the TTL. */
static const struct command {
    enum key_type type;
    enum step_kind kind;
    const char *template;
} commands[] = {
    {KEY_STRING, STEP_GET, "GET K"},
    {KEY_STRING, STEP_COUNT, "EXISTS K"},
    {KEY_STRING, STEP_SET, "SET K V"},
    {KEY_STRING, STEP_PUT_IF_ABSENT, "SETNX K V"},
    {KEY_STRING, STEP_SWAP, "GETSET K V"},
    {KEY_STRING, STEP_INCREMENT, "INCR K"},
    {KEY_STRING, STEP_REMOVE, "DEL K"},
    {KEY_HASH, STEP_GET, "HGET K F"},
    {KEY_HASH, STEP_COUNT, "HLEN K"},
    {KEY_HASH, STEP_PUT, "HSET K F V"},
    {KEY_HASH, STEP_PUT_IF_ABSENT, "HSETNX K F V"},
    {KEY_HASH, STEP_INCREMENT, "HINCRBY K F 1"},
    {KEY_HASH, STEP_REMOVE, "HDEL K F"},
    {KEY_SET, STEP_GET, "SISMEMBER K F"},
    {KEY_SET, STEP_COUNT, "SCARD K"},
    {KEY_SET, STEP_PUT_IF_ABSENT, "SADD K F"},
    {KEY_SET, STEP_REMOVE, "SREM K F"},
    {KEY_SORTED_SET, STEP_GET, "ZSCORE K F"},
    {KEY_SORTED_SET, STEP_COUNT, "ZCARD K"},
    {KEY_SORTED_SET, STEP_PUT, "ZADD K V F"},
    {KEY_SORTED_SET, STEP_PUT_IF_ABSENT, "ZADD K NX V F"},
    {KEY_SORTED_SET, STEP_INCREMENT, "ZINCRBY K 1 F"},
    {KEY_SORTED_SET, STEP_REMOVE, "ZREM K F"},
    {KEY_LIST, STEP_LENGTH, "LLEN K"},
    {KEY_LIST, STEP_PUSH, "RPUSH K V"},
    {KEY_LIST, STEP_PUSH, "RPUSH K V"}, /* twice, so that the lists are not always empty */
    {KEY_LIST, STEP_POP, "LPOP K"},
    {KEY_LIST, STEP_MOVE, "LMOVE K N LEFT RIGHT"},
};

static const struct command ttl_commands[] = {
    {KEY_STRING, STEP_SET_WITH_TTL, "SET K V PX T"},
    {KEY_STRING, STEP_LOCK, "SET K V NX PX T"},
    {KEY_STRING, STEP_EXPIRE, "PEXPIRE K T"},
    {KEY_STRING, STEP_PERSIST, "PERSIST K"},
    {KEY_HASH, STEP_EXPIRE, "PEXPIRE K T"},
    {KEY_HASH, STEP_PERSIST, "PERSIST K"},
    {KEY_HASH, STEP_EXPIRE_FIELD, "HPEXPIRE K T FIELDS 1 F"},
    {KEY_HASH, STEP_PERSIST_FIELD, "HPERSIST K FIELDS 1 F"},
    {KEY_SET, STEP_EXPIRE, "PEXPIRE K T"},
    {KEY_SORTED_SET, STEP_EXPIRE, "PEXPIRE K T"},
    {KEY_LIST, STEP_EXPIRE_LIST, "PEXPIRE K T"},
};

static_assert(STRING_ROWS + KEY_SORTED_SET == MODEL_ROWS, "each type of collection has one row, after the strings");
static_assert(SERIAL_BLOCK_MS == 600, "the template of BLPOP has this timeout");

/* Runs the commands in its arguments, each of which ends with a semicolon. */
#define SCRIPT                                                                                                         \
    "\"local replies, first = {}, 1 for i, word in ipairs(ARGV) do if word == ';' then "                               \
    "replies[#replies + 1] = redis.call(unpack(ARGV, first, i - 1)) first = i + 1 end end return replies\""

const char *serial_workload_name(int workload) {
    static const char *const names[SERIAL_WORKLOADS] = {"writes",  "reads",    "multi-key", "transactions", "watch",
                                                        "scripts", "blocking", "pubsub",    "pipelines"};
    return names[workload];
}

/* ---- drawing ---- */

static bool uses(const struct serial_source *source, enum serial_workload workload) {
    return (source->workloads >> workload & 1) != 0;
}

void requests_begin_round(struct serial_source *source) {
    source->round++;
    source->types = (uint32_t)rng_between(source->rng, 1, (1U << KEY_TYPES) - 1);
    source->types |= uses(source, SERIAL_BLOCKING) ? 1U << KEY_LIST : 0;
    source->has_one_slot = rng_chance(source->rng, HALF);
    source->pushes = 0;
}

static int32_t new_value(struct serial_source *source) {
    source->values = source->values % (INT32_MAX / VALUE_SPACING - 1) + 1;
    return source->values * VALUE_SPACING;
}

static void add_step(struct serial_request *request, struct serial_call *call, const char *template, struct step step) {
    ENSURE(call->step_count < CALL_STEPS_MAX);
    request->templates[call->step_count] = template;
    call->steps[call->step_count++] = step;
}

/* The workloads that a command on one key or list belongs to. */
static enum serial_workload workload_of(const struct command *command) {
    if (command->kind == STEP_MOVE) {
        return SERIAL_MULTI_KEY;
    }
    return step_is_read(&(struct step){.kind = command->kind}) ? SERIAL_READS : SERIAL_WRITES;
}

static const struct command *draw_command(struct serial_source *source) {
    if (source->has_ttls && rng_below(source->rng, 5) == 0) {
        return &ttl_commands[rng_below(source->rng, sizeof(ttl_commands) / sizeof(ttl_commands[0]))];
    }
    return &commands[rng_below(source->rng, sizeof(commands) / sizeof(commands[0]))];
}

static void add_command(struct serial_source *source, uint32_t workloads, struct serial_request *request,
                        struct serial_call *call) {
    const struct command *command;
    do {
        command = draw_command(source);
    } while ((source->types >> command->type & 1) == 0 || (workloads >> workload_of(command) & 1) == 0 ||
             (command->kind == STEP_PUSH && source->pushes == MODEL_ITEMS));
    struct step step = {.kind = command->kind, .value = command->type == KEY_SET ? 1 : new_value(source)};
    if (command->type == KEY_STRING || command->type == KEY_LIST) {
        step.key = (uint32_t)rng_below(source->rng, command->type == KEY_LIST ? MODEL_LISTS : STRING_ROWS);
    } else {
        step.key = STRING_ROWS + command->type - KEY_HASH;
        step.field = (uint32_t)rng_below(source->rng, MODEL_FIELDS);
    }
    if (source->has_ttls) {
        step.ttl_ms = (uint32_t)rng_between(source->rng, 10, rng_chance(source->rng, HALF) ? 200 : 3000);
    }
    source->pushes += command->kind == STEP_PUSH ? 1 : 0;
    add_step(request, call, command->template, step);
}

static void add_message(struct serial_source *source, struct serial_request *request, struct serial_call *call) {
    add_step(request, call, "PUBLISH " SERIAL_CHANNEL " V",
             (struct step){.kind = STEP_PUBLISH, .value = new_value(source)});
}

static void draw_group(struct serial_source *source, struct serial_request *request, struct serial_call *call) {
    for (uint64_t left = rng_between(source->rng, 1, CALL_STEPS_MAX); left > 0; left--) {
        if (uses(source, SERIAL_PUBSUB) && rng_below(source->rng, 8) == 0) {
            add_message(source, request, call);
        } else {
            add_command(source, UINT32_MAX, request, call);
        }
    }
}

static void draw_multi_key(struct serial_source *source, struct serial_request *request, struct serial_call *call) {
    const bool writes = rng_chance(source->rng, HALF);
    const uint32_t first = (uint32_t)rng_below(source->rng, STRING_ROWS);
    request->form = writes ? FORM_MSET : FORM_MGET;
    for (uint32_t i = (uint32_t)rng_below(source->rng, 2); i < STRING_ROWS; i++) {
        const struct step step = {
            .kind = writes ? STEP_SET : STEP_GET, .key = (first + i) % STRING_ROWS, .value = new_value(source)};
        add_step(request, call, writes ? "K V" : "K", step);
    }
}

/* Half of the calls are plain commands, and the workloads share the others. */
static enum serial_workload draw_workload(struct serial_source *source) {
    const uint64_t drawn = rng_below(source->rng, 2 * (uint64_t)SERIAL_WORKLOADS);
    return drawn < SERIAL_WORKLOADS && uses(source, (enum serial_workload)drawn) ? (enum serial_workload)drawn
                                                                                 : SERIAL_WRITES;
}

void request_draw(struct serial_source *source, struct serial_request *ret_request, struct serial_call *ret_call) {
    *ret_request = (struct serial_request){.form = FORM_COMMAND, .replies_left = 1};
    *ret_call = (struct serial_call){.kind = CALL_ATOMIC};
    switch (draw_workload(source)) {
    case SERIAL_MULTI_KEY:
        draw_multi_key(source, ret_request, ret_call);
        break;
    case SERIAL_TRANSACTIONS:
        draw_group(source, ret_request, ret_call);
        ret_call->kind = CALL_EXEC;
        ret_request->form = FORM_MULTI;
        ret_request->replies_left = ret_call->step_count + 2;
        break;
    case SERIAL_SCRIPTS:
        draw_group(source, ret_request, ret_call);
        ret_request->form = FORM_SCRIPT;
        break;
    case SERIAL_WATCH:
        add_step(ret_request, ret_call, "WATCH K",
                 (struct step){.kind = STEP_WATCH, .key = (uint32_t)rng_below(source->rng, STRING_ROWS)});
        break;
    case SERIAL_BLOCKING:
        ret_call->kind = CALL_BLOCKING_POP;
        add_step(ret_request, ret_call, "BLPOP K 0.6",
                 (struct step){.kind = STEP_POP, .key = (uint32_t)rng_below(source->rng, MODEL_LISTS)});
        break;
    case SERIAL_PUBSUB:
        add_message(source, ret_request, ret_call);
        break;
    default:
        add_command(source, source->workloads | 1U << SERIAL_WRITES, ret_request, ret_call);
    }
}

bool request_final_read(uint32_t index, struct serial_request *ret_request, struct serial_call *ret_call) {
    static const char *const reads[] = {"HGET K F", "SISMEMBER K F", "ZSCORE K F"};
    enum { CELLS = STRING_ROWS + (MODEL_ROWS - STRING_ROWS) * MODEL_FIELDS };
    *ret_request = (struct serial_request){.form = FORM_COMMAND, .replies_left = 1};
    *ret_call = (struct serial_call){.kind = CALL_ATOMIC};
    if (index < STRING_ROWS) {
        add_step(ret_request, ret_call, "GET K", (struct step){.kind = STEP_GET, .key = index});
    } else if (index < CELLS) {
        const uint32_t cell = index - STRING_ROWS;
        const struct step step = {
            .kind = STEP_GET, .key = STRING_ROWS + cell / MODEL_FIELDS, .field = cell % MODEL_FIELDS};
        add_step(ret_request, ret_call, reads[cell / MODEL_FIELDS], step);
    } else if (index < CELLS + MODEL_LISTS) {
        add_step(ret_request, ret_call, "LLEN K", (struct step){.kind = STEP_LENGTH, .key = index - CELLS});
    }
    return ret_call->step_count > 0;
}

void request_pop(uint32_t list, struct serial_request *ret_request, struct serial_call *ret_call) {
    *ret_request = (struct serial_request){.form = FORM_COMMAND, .replies_left = 1};
    *ret_call = (struct serial_call){.kind = CALL_ATOMIC};
    add_step(ret_request, ret_call, "LPOP K", (struct step){.kind = STEP_POP, .key = list});
}

/* ---- writing ---- */

static void write_key(const struct serial_source *source, const struct step *step, uint32_t key, struct buffer *text) {
    buffer_append_view(text, source->has_one_slot ? VIEW(SERIAL_PREFIX "{") : VIEW(SERIAL_PREFIX));
    text_append_number(text, source->round);
    buffer_append_view(text, source->has_one_slot ? VIEW("}:") : VIEW(":"));
    buffer_append_view(text, step_is_on_list(step) ? VIEW("list") : VIEW("key"));
    text_append_number(text, key);
}

/* Appends the template's words, each with a space after it. */
static void write_words(const struct serial_source *source, const char *template, const struct step *step,
                        struct buffer *text) {
    while (*template != '\0') {
        const struct view word = view_of(template, strcspn(template, " "));
        if (view_equal(word, VIEW("K"))) {
            write_key(source, step, step->key, text);
        } else if (view_equal(word, VIEW("N"))) {
            write_key(source, step, (step->key + 1) % MODEL_LISTS, text);
        } else if (view_equal(word, VIEW("F"))) {
            buffer_append_byte(text, (uint8_t)('a' + step->field));
        } else if (view_equal(word, VIEW("V"))) {
            text_append_number(text, (uint64_t)step->value);
        } else if (view_equal(word, VIEW("T"))) {
            text_append_number(text, step->ttl_ms);
        } else {
            buffer_append_view(text, word);
        }
        buffer_append_byte(text, ' ');
        template += word.size + strspn(template + word.size, " ");
    }
}

/* The script declares only its first key, so that it also has to lock keys while it runs. */
static void write_script_head(const struct serial_source *source, const struct step *first, struct buffer *text) {
    buffer_append_view(text, VIEW("EVAL " SCRIPT " "));
    write_words(source, first->kind == STEP_PUBLISH ? "0" : "1 K", first, text);
}

void request_write(const struct serial_source *source, const struct serial_request *request,
                   const struct serial_call *call, char separator, struct buffer *text) {
    if (request->form == FORM_MULTI) {
        buffer_append_view(text, VIEW("MULTI "));
        buffer_append_byte(text, (uint8_t)separator);
    } else if (request->form == FORM_SCRIPT) {
        write_script_head(source, &call->steps[0], text);
    } else if (request->form != FORM_COMMAND) {
        buffer_append_view(text, request->form == FORM_MGET ? VIEW("MGET ") : VIEW("MSET "));
    }
    for (uint32_t i = 0; i < call->step_count; i++) {
        write_words(source, request->templates[i], &call->steps[i], text);
        if (request->form == FORM_MULTI) {
            buffer_append_byte(text, (uint8_t)separator);
        } else if (request->form == FORM_SCRIPT) {
            buffer_append_view(text, VIEW("; "));
        }
    }
    buffer_append_view(text, request->form == FORM_MULTI ? VIEW("EXEC ") : VIEW(""));
    buffer_append_byte(text, (uint8_t)separator);
}

void request_describe(const struct serial_source *source, const struct serial_request *request,
                      const struct serial_call *call, struct buffer *text) {
    if (request->form == FORM_SCRIPT) {
        buffer_append_view(text, VIEW("script: "));
        for (uint32_t i = 0; i < call->step_count; i++) {
            write_words(source, request->templates[i], &call->steps[i], text);
            buffer_append_view(text, VIEW("; "));
        }
    } else {
        request_write(source, request, call, ' ', text);
    }
    buffer_append_view(text, call->kind == CALL_FAILED_EXEC ? VIEW("-> nil") : VIEW("->"));
    const bool has_replies = call->outcome == OUTCOME_ANSWERED && call->kind != CALL_FAILED_EXEC;
    for (uint32_t i = 0; has_replies && i < call->step_count; i++) {
        buffer_append_byte(text, ' ');
        text_append_number(text, (uint64_t)call->steps[i].reply);
    }
}

/* ---- replies ---- */

/* HPEXPIRE and HPERSIST reply with 1 for each field that they change, -1 if it has no TTL and -2 if it is missing. */
static bool take_field_result(struct step *step, const struct resp_reply *reply) {
    int64_t number = 0;
    if (reply->kind != RESP_REPLY_ARRAY || reply->count != 1 || !view_to_int64(reply->items[0].text, &number)) {
        return false;
    }
    step->reply = number == 1;
    return number == 1 || number == -2 || (number == -1 && step->kind == STEP_PERSIST_FIELD);
}

static bool take_number(struct step *step, const struct resp_reply *reply) {
    int64_t number = 0;
    const bool is_ok = reply->kind == RESP_REPLY_SIMPLE && view_equal(reply->text, VIEW("OK"));
    if (step->kind == STEP_SET || step->kind == STEP_SET_WITH_TTL || step->kind == STEP_WATCH) {
        step->reply = 0;
        return is_ok;
    }
    if (step->kind == STEP_LOCK) {
        step->reply = is_ok;
        return is_ok || reply->kind == RESP_REPLY_NULL;
    }
    if (step->kind == STEP_EXPIRE_FIELD || step->kind == STEP_PERSIST_FIELD) {
        return take_field_result(step, reply);
    }
    const bool has_text = reply->kind == RESP_REPLY_INTEGER || reply->kind == RESP_REPLY_BULK;
    if (reply->kind != RESP_REPLY_NULL && !(has_text && view_to_int64(reply->text, &number))) {
        return false;
    }
    step->reply = (int32_t)number;
    return number >= 0 && number <= INT32_MAX;
}

static bool take_numbers(struct serial_call *call, const struct resp_reply *reply) {
    bool fits = reply->kind == RESP_REPLY_ARRAY && reply->count == call->step_count;
    for (uint32_t i = 0; fits && i < call->step_count; i++) {
        fits = take_number(&call->steps[i], &reply->items[i]);
    }
    return fits;
}

bool request_take_reply(struct serial_request *request, struct serial_call *call, const struct resp_reply *reply) {
    ENSURE(request->replies_left > 0);
    if (--request->replies_left > 0) {
        return reply->kind == RESP_REPLY_SIMPLE; /* to MULTI, or QUEUED */
    }
    if (call->kind == CALL_EXEC && reply->kind == RESP_REPLY_NULL) {
        call->kind = CALL_FAILED_EXEC;
        return true;
    }
    if (call->kind == CALL_BLOCKING_POP && reply->kind != RESP_REPLY_NULL) {
        return reply->kind == RESP_REPLY_ARRAY && reply->count == 2 && take_number(&call->steps[0], &reply->items[1]);
    }
    const bool has_one_reply = request->form == FORM_COMMAND || request->form == FORM_MSET;
    return has_one_reply ? take_number(&call->steps[0], reply) : take_numbers(call, reply);
}
