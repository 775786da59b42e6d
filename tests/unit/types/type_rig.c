#include "type_rig.h"

#include "wire/resp/resp.h"
#include "wire/resp/resp_reader.h"
#include "sim/clients/old_elements.h"
#include "sim/checkers/valid_object.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

void rig_begin(struct type_rig *rig, uint64_t seed) {
    memset(rig, 0, sizeof(*rig));
    rig->arena = (struct arena){0};
    rng_init(&rig->rng, seed);
    rig->last = (struct dot){1000 + seed, 0};
    rig->now = (struct wall_time){1000 * 1000};
    rig->protocol = 2;
}

void rig_end(struct type_rig *rig) {
    arena_release(&rig->arena);
}

struct type_rig *rig_split(const struct type_rig *rig, struct type_rig *other, uint64_t actor) {
    rig_begin(other, actor);
    other->object = rig->object;
    other->now = rig->now;
    return other;
}

void rig_merge(struct type_rig *rig, const struct type_rig *other) {
    rig->object = object_merge(&rig->object, &other->object, CONFLICT_SIBLINGS, &rig->arena);
    assert_true(object_is_valid(&rig->object));
}

/* ---- replies as text ---- */

static size_t show(const struct resp_reply *reply, char *to, size_t room);

static size_t show_items(const struct resp_reply *reply, const char *brackets, char *to, size_t room) {
    bool is_map = reply->kind == RESP_REPLY_MAP;
    size_t size = (size_t)snprintf(to, room, "%c", brackets[0]);
    for (size_t i = 0; i < reply->count; i++) {
        const char *between = i == 0 ? "" : is_map && i % 2 == 1 ? ": " : ", ";
        size += (size_t)snprintf(to + size, room - size, "%s", between);
        size += show(&reply->items[i], to + size, room - size);
    }
    return size + (size_t)snprintf(to + size, room - size, "%c", brackets[1]);
}

static size_t show(const struct resp_reply *reply, char *to, size_t room) {
    int size = (int)reply->text.size;
    const char *text = size == 0 ? "" : (const char *)reply->text.data;
    assert_true(room > reply->text.size + 16);
    switch (reply->kind) {
    case RESP_REPLY_ERROR:
        return (size_t)snprintf(to, room, "(error) %.*s", size, text);
    case RESP_REPLY_BULK:
        return (size_t)snprintf(to, room, "\"%.*s\"", size, text);
    case RESP_REPLY_NULL:
        return (size_t)snprintf(to, room, "null");
    case RESP_REPLY_BOOLEAN:
        return (size_t)snprintf(to, room, "#%c", reply->integer != 0 ? 't' : 'f');
    case RESP_REPLY_ARRAY:
        return show_items(reply, "[]", to, room);
    case RESP_REPLY_MAP:
        return show_items(reply, "{}", to, room);
    case RESP_REPLY_SET:
        return show_items(reply, "()", to, room);
    case RESP_REPLY_SIMPLE:
    case RESP_REPLY_INTEGER:
    case RESP_REPLY_NUMBER:
    case RESP_REPLY_PUSH:
        break;
    }
    return (size_t)snprintf(to, room, "%.*s", size, text);
}

/* ---- running ---- */

static void write_changes(struct type_rig *rig, struct element_write *write) {
    struct stamp stamp = {
        .dot = {rig->last.actor, rig->last.n + 1},
        .time = hybrid_time_of_wall(rig->now),
    };
    uint64_t above = object_greatest_time(&rig->object).value;
    stamp.time.value = stamp.time.value > above ? stamp.time.value : above + 1;
    struct object alone;
    struct object before = rig->object;
    rig->object = elements_write(&before, &stamp, write, rig->now, &rig->arena, &alone);
    rig->last.n += elements_count_dots(write);
    assert_true(object_is_valid(&rig->object));
    if (!object_is_absent(&alone)) {
        /* Whoever holds what was there comes to the same by the write alone. */
        struct object merged = object_merge(&before, &alone, CONFLICT_SIBLINGS, &rig->arena);
        assert_true(object_is_valid(&alone));
        assert_true(object_equal(&merged, &rig->object));
    }
}

static void lower(struct view name, struct arena *arena, struct view *ret) {
    uint8_t *to = arena_take(arena, name.size);
    for (size_t i = 0; i < name.size; i++) {
        to[i] = name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] | 0x20 : name.data[i];
    }
    *ret = view_of(to, name.size);
}

const char *rig_say(struct type_rig *rig, const char *line) {
    struct resp_parser parser = {0};
    struct resp_command typed;
    struct resp_reader reader = {0};
    const struct resp_reply *reply;
    struct buffer bytes = {0};
    size_t consumed;
    char input[4096];
    int size = snprintf(input, sizeof(input), "%s\r\n", line);
    assert_int_equal(resp_parse(&parser, view_of(input, (size_t)size), &consumed, &typed), RESP_COMMAND);
    lower(typed.arguments[0], &rig->arena, &typed.arguments[0]);
    for (size_t i = 1; i < typed.count; i++) {
        typed.arguments[i] = arena_copy(&rig->arena, typed.arguments[i]);
    }
    const struct type_command *command = type_command_find(typed.arguments[0]);
    assert_non_null(command);
    struct type_call call = {
        .arguments = typed.arguments,
        .count = typed.count,
        .object = &rig->object,
        .sources = rig->sources,
        .source_count = rig->source_count,
        .now = rig->now,
        .rng = &rig->rng,
        .arena = &rig->arena,
        .reply = &bytes,
        .protocol = rig->protocol,
    };
    struct element_write write;
    if (type_run(&call, command, &write)) {
        write_changes(rig, &write);
    }
    assert_int_equal(resp_read(&reader, buffer_view(&bytes), &rig->arena, &consumed, &reply), RESP_REPLY_READY);
    assert_int_equal(consumed, buffer_size(&bytes));
    (void)show(reply, rig->text, sizeof(rig->text));
    buffer_release(&bytes);
    resp_parser_release(&parser);
    return rig->text;
}
