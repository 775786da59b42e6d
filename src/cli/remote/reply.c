#include "cli/remote/reply.h"

const struct resp_reply reply_null = {.kind = RESP_REPLY_NULL};

bool reply_has_code(const struct resp_reply *reply, const char *codes) {
    struct view text = reply->text;
    return reply_is_error(reply) && text_is_among(view_take_until(&text, ' '), codes);
}

const struct resp_reply *reply_item(const struct resp_reply *array, size_t index) {
    return index < array->count ? &array->items[index] : &reply_null;
}

const struct resp_reply *reply_field(const struct resp_reply *array, const char *name) {
    size_t i = 0;
    while (i < array->count && !view_equal(array->items[i].text, view_of_string(name))) {
        i += 2;
    }
    return reply_item(array, i + 1);
}

struct view reply_info(const struct resp_reply *info, const char *name) {
    for (struct view text = info->text; text.size > 0;) {
        struct view line = view_take_until(&text, '\n');
        if (view_equal(view_take_until(&line, ':'), view_of_string(name))) {
            return view_take_until(&line, '\r');
        }
    }
    return VIEW("");
}

struct resp_reply reply_copy(const struct resp_reply *reply, struct arena *arena) {
    struct resp_reply copy = *reply;
    copy.text = arena_copy(arena, reply->text);
    copy.items = reply->count == 0 ? NULL : ARENA_ARRAY(arena, struct resp_reply, reply->count);
    for (size_t i = 0; i < reply->count; i++) {
        copy.items[i] = reply_copy(&reply->items[i], arena);
    }
    return copy;
}

static const uint8_t *find(struct view text, const char *part) {
    return text.size == 0 ? NULL : memmem(text.data, text.size, part, strlen(part));
}

struct view text_after(struct view text, const char *mark, char separator) {
    const uint8_t *found = find(text, mark);
    size_t from = found == NULL ? text.size : (size_t)(found - text.data) + strlen(mark);
    text = view_slice(text, from, text.size - from);
    return view_take_until(&text, (uint8_t)separator);
}

bool text_contains(struct view text, const char *part) {
    return find(text, part) != NULL;
}

bool text_is_among(struct view word, const char *words) {
    for (struct view rest = view_of_string(words); rest.size > 0;) {
        if (view_equal_ignoring_case(view_take_until(&rest, ' '), word)) {
            return true;
        }
    }
    return false;
}

uint64_t text_number(struct view text) {
    uint64_t number;
    return view_to_uint64(text, &number) ? number : 0;
}
