#include "script_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fiber.h"
#include "wire/resp/resp_writer.h"

static void copy_text(char *to, struct view from) {
    size_t size = from.size < RIG_TEXT_BYTES - 1 ? from.size : RIG_TEXT_BYTES - 1;
    memcpy(to, from.data, size);
    to[size] = '\0';
}

/* The key's slot, or a free one. */
static char *value_of(struct script_rig *rig, struct view key) {
    for (size_t i = 0; i < RIG_KEYS_MOST; i++) {
        if (rig->slots[i].key[0] == '\0') {
            copy_text(rig->slots[i].key, key);
        }
        if (view_equal(view_of_string(rig->slots[i].key), key)) {
            return rig->slots[i].value;
        }
    }
    fail();
    return NULL;
}

static void run_on_key(char *value, const struct view *arguments, size_t count, int protocol, struct buffer *reply) {
    if (view_equal(arguments[0], VIEW("get"))) {
        if (value[0] == '\0') {
            resp_write_null(reply, protocol);
        } else {
            resp_write_bulk(reply, view_of_string(value));
        }
    } else if (view_equal(arguments[0], VIEW("set")) && count == 3) {
        copy_text(value, arguments[2]);
        resp_write_simple(reply, VIEW("OK"));
    } else if (view_equal(arguments[0], VIEW("del"))) {
        resp_write_integer(reply, value[0] != '\0');
        value[0] = '\0';
    } else if (view_equal(arguments[0], VIEW("incrby")) && count == 3) {
        int64_t step = 0;
        assert_true(view_to_int64(arguments[2], &step));
        int64_t number = strtoll(value, NULL, 10) + step;
        snprintf(value, RIG_TEXT_BYTES, "%" PRId64, number);
        resp_write_integer(reply, number);
    } else {
        resp_write_error(reply, VIEW("ERR Unknown Redis command called from script"));
    }
}

static bool call(void *self, const struct view *arguments, size_t count, int protocol, struct buffer *reply) {
    struct script_rig *rig = self;
    rig->calls++;
    if (rig->calls_left == 0) {
        return false;
    }
    rig->calls_left--;
    if (count == 2 && view_equal(arguments[0], VIEW("answer"))) {
        buffer_append_view(reply, arguments[1]);
    } else if (count == 2 && view_equal(arguments[0], VIEW("echo"))) {
        resp_write_bulk(reply, arguments[1]);
    } else if (count >= 2) {
        run_on_key(value_of(rig, arguments[1]), arguments, count, protocol, reply);
    } else {
        resp_write_error(reply, VIEW("ERR Unknown Redis command called from script"));
    }
    return true;
}

static void write_log(void *self, int level, struct view text) {
    struct script_rig *rig = self;
    snprintf(rig->log, sizeof(rig->log), "%d %.*s", level, (int)text.size, (const char *)text.data);
}

static enum script_permission check(void *self, const struct view *arguments, size_t count) {
    (void)self;
    (void)count;
    return view_equal(arguments[0], VIEW("get"))   ? SCRIPT_MAY
           : view_equal(arguments[0], VIEW("set")) ? SCRIPT_MAY_NOT
                                                   : SCRIPT_UNKNOWN_COMMAND;
}

static bool poll(void *self, const char **ret_error) {
    struct script_rig *rig = self;
    if (rig->fiber != NULL) {
        fiber_yield(rig->fiber);
    }
    if (++rig->polls <= rig->polls_max) {
        return true;
    }
    *ret_error = rig->poll_error;
    return false;
}

int rig_begin(void **state) {
    struct script_rig *rig = calloc(1, sizeof(*rig));
    assert_non_null(rig);
    rig->scripts = scripts_new();
    rig->world = (struct script_world){.self = rig, .call = call, .log = write_log, .check = check, .poll = poll};
    rig->protocol = 2;
    rig->calls_left = -1;
    rig->polls_max = RIG_POLLS_MAX;
    rig->poll_error = "ERR overdue";
    *state = rig;
    return 0;
}

int rig_end(void **state) {
    struct script_rig *rig = *state;
    scripts_free(rig->scripts);
    free(rig);
    return 0;
}

static void show(struct script_rig *rig, struct view text, struct view reply) {
    char name[SCRIPT_NAME_BYTES];
    size_t used = 0;
    script_name(text, name);
    for (size_t i = 0; i < reply.size && used < sizeof(rig->shown) - 3; i++) {
        if (reply.size - i >= sizeof(name) && memcmp(reply.data + i, name, sizeof(name)) == 0) {
            memcpy(rig->shown + used, "SHA", 3);
            used += 3;
            i += sizeof(name) - 1;
        } else if (reply.data[i] == '\0') {
            rig->shown[used++] = '\\';
            rig->shown[used++] = '0';
        } else if (reply.data[i] != '\r') {
            rig->shown[used++] = reply.data[i] == '\n' ? ' ' : (char)reply.data[i];
        }
    }
    rig->shown[used > 0 ? used - 1 : 0] = '\0'; /* without the last end of line */
}

const char *rig_run_bytes(struct script_rig *rig, struct view text) {
    const struct view keys[] = {VIEW("k1"), VIEW("k2")};
    const struct view arguments[] = {VIEW("a1"), VIEW("a2")};
    struct script_run run = {text,      VIEW(""), {0},           keys,      2,
                             arguments, 2,        rig->protocol, rig->seed, RIG_MEMORY_BYTES_MAX};
    rig->polls = 0;
    struct buffer reply = {0};
    bool has_ended = script_run(rig->scripts, &run, &rig->world, &reply) != SCRIPT_INTERRUPTED;
    assert_true(has_ended || buffer_size(&reply) == 0);
    show(rig, text, buffer_view(&reply));
    buffer_release(&reply);
    return has_ended ? rig->shown : NULL;
}

const char *rig_run(struct script_rig *rig, const char *text) {
    return rig_run_bytes(rig, view_of_string(text));
}

void rig_expect(struct script_rig *rig, const struct script_case *cases, size_t count) {
    int failures = 0;
    for (size_t i = 0; i < count; i++) {
        for (rig->protocol = 2; rig->protocol <= 3; rig->protocol++) {
            const char *reply3 = cases[i].reply3 != NULL ? cases[i].reply3 : cases[i].reply;
            const char *expected = rig->protocol == 2 ? cases[i].reply : reply3;
            const char *reply = rig_run(rig, cases[i].text);
            if (reply == NULL || strcmp(reply, expected) != 0) {
                print_error("RESP%d: %s\n  answers %s\n  and not %s\n", rig->protocol, cases[i].text, reply, expected);
                failures++;
            }
        }
    }
    rig->protocol = 2;
    assert_int_equal(failures, 0);
}
