#include "wire/events/key_event.h"

#include "base/ensure.h"

#define KEY_EVENT_ROW(name, text, class) [KEY_EVENT_##name] = {text, class},

static const struct {
    const char *name;
    uint32_t class;
} events[KEY_EVENT_COUNT] = {KEY_EVENT_LIST(KEY_EVENT_ROW)};

/* One for each bit of `enum notify_flag`. */
#define LETTERS VIEW("g$lshzxetdnKEm")

uint32_t key_event_class(unsigned event) {
    return event < KEY_EVENT_COUNT ? events[event].class : 0;
}

struct view key_event_name(unsigned event) {
    ENSURE(key_event_class(event) != 0);
    return view_of_string(events[event].name);
}

bool notify_flags_parse(struct view text, uint32_t *ret_flags) {
    uint32_t flags = 0;
    for (size_t i = 0; i < text.size; i++) {
        size_t bit = view_find(LETTERS, text.data[i]);
        if (bit == LETTERS.size && text.data[i] != 'A') {
            return false;
        }
        flags |= text.data[i] == 'A' ? NOTIFY_ALL : 1U << bit;
    }
    *ret_flags = flags;
    return true;
}

struct view notify_flags_format(uint32_t flags, char text[NOTIFY_FLAGS_TEXT_BYTES]) {
    size_t size = 0;
    if ((flags & NOTIFY_ALL) == NOTIFY_ALL) {
        text[size++] = 'A';
        flags -= NOTIFY_ALL;
    }
    for (size_t bit = 0; bit < LETTERS.size; bit++) {
        if ((flags >> bit & 1) != 0) {
            text[size++] = (char)LETTERS.data[bit];
        }
    }
    return view_of(text, size);
}
