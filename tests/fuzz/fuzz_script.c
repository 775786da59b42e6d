/* The input is a client's script or library. Whatever it does, it ends, answers with one whole reply, and leaves
 * nothing to the next. */
#include "base/ensure.h"
#include "script/script.h"
#include "wire/resp/resp_writer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum {
    ASKS_MOST = 400, /* of the clock: long enough for all that ends by itself */
    SHOWN_DEPTH_MOST = 102,
};

struct world {
    int asks;
    int calls;
};

/* Answers that tell something of the arguments, of each kind. */
static bool call(void *self, const struct view *arguments, size_t count, int protocol, struct buffer *reply) {
    struct world *world = self;
    struct view last = arguments[count - 1];
    world->calls++;
    switch (arguments[0].size % 7) {
    case 0:
        resp_write_error(reply, last);
        return true;
    case 1:
        resp_write_integer(reply, (int64_t)count);
        return true;
    case 2:
        resp_write_null(reply, protocol);
        return true;
    case 3:
        resp_write_bulk(reply, last);
        return true;
    case 4:
        resp_write_map(reply, 1, protocol);
        resp_write_bulk(reply, arguments[0]);
        resp_write_double(reply, VIEW("1.5"), protocol);
        return true;
    case 5:
        resp_write_simple(reply, last);
        return true;
    default:
        return world->calls % 5 != 0;
    }
}

static bool poll(void *self, const char **ret_error) {
    struct world *world = self;
    *ret_error = "ERR overdue";
    return ++world->asks <= ASKS_MOST;
}

/* Behind the reply that begins there. */
static size_t find_end(struct view reply, size_t at, int depth) {
    ENSURE(at < reply.size && depth < SHOWN_DEPTH_MOST);
    size_t end = at + view_find(view_slice(reply, at, reply.size - at), '\n') + 1;
    ENSURE(end <= reply.size && end - at >= 3 && reply.data[end - 2] == '\r');
    int64_t number = 0;
    bool is_number = view_to_int64(view_slice(reply, at + 1, end - at - 3), &number);
    switch (reply.data[at]) {
    case '$':
    case '=':
        ENSURE(is_number && number >= -1);
        end += number < 0 ? 0 : (size_t)number + 2;
        ENSURE(end <= reply.size && reply.data[end - 1] == '\n');
        return end;
    case '*':
    case '~':
    case '%':
        ENSURE(is_number && number >= 0);
        for (int64_t i = 0; i < number * (reply.data[at] == '%' ? 2 : 1); i++) {
            end = find_end(reply, end, depth + 1);
        }
        return end;
    default:
        ENSURE(strchr("+-:_#,(", reply.data[at]) != NULL);
        return end;
    }
}

static void run(struct scripts *scripts, struct view text, struct view function, int protocol, struct buffer *reply) {
    struct world world = {0};
    const struct view words[] = {VIEW("one"), VIEW("two")};
    struct script_world reach = {.self = &world, .call = call, .poll = poll};
    struct script_run run = {text, function, hash128(text), words, 2, words, 2, protocol, 1, SCRIPT_BLOCK_BYTES_MAX};
    buffer_clear(reply);
    if (script_run(scripts, &run, &reach, reply) != SCRIPT_INTERRUPTED) {
        ENSURE(find_end(buffer_view(reply), 0, 0) == buffer_size(reply));
    } else {
        ENSURE(buffer_size(reply) == 0);
    }
}

static void run_as_library(struct scripts *scripts, struct view code, struct buffer *reply) {
    enum { CALLS_MAX = 4 };
    struct world world = {0};
    struct function_index index = {0};
    struct buffer table = {0};
    buffer_clear(reply);
    bool is_valid =
        script_register_library(scripts, code, &(struct script_world){.self = &world, .poll = poll}, &table, reply);
    function_index_build(&index, 1, buffer_view(&table));
    ENSURE(is_valid ? index.function_count > 0 : find_end(buffer_view(reply), 0, 0) == buffer_size(reply));
    for (size_t i = 0; is_valid && i < CALLS_MAX; i++) {
        run(scripts, code, index.entries[i % index.function_count].name, 2, reply);
    }
    function_index_release(&index);
    buffer_release(&table);
}

/* What a script can reach, and what differs from run to run if anything does. */
static const char LOOK[] =
    "local t = {KEYS[1], ('a'):upper(), tostring({}), math.random(1000), cjson.encode({1.5}), #string}\n"
    "for _, library in pairs({_G, string, table, math, redis, cjson, cmsgpack, struct, bit, coroutine}) do\n"
    "  for name, value in pairs(library) do t[#t + 1] = name .. type(value) end\n"
    "end\n"
    "return t";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct buffer before = {0};
    struct buffer reply = {0};
    struct scripts *scripts = scripts_new();
    run(scripts, view_of_string(LOOK), VIEW(""), 2, &before);
    run(scripts, view_of(data, size), VIEW(""), 2 + (int)(size % 2), &reply);
    run_as_library(scripts, view_of(data, size), &reply);
    run(scripts, view_of_string(LOOK), VIEW(""), 2, &reply);
    ENSURE(view_equal(buffer_view(&before), buffer_view(&reply)));
    scripts_free(scripts);
    buffer_release(&reply);
    buffer_release(&before);
    return 0;
}
