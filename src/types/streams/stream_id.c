#include "types/streams/stream_id.h"

#include "base/text/decimal.h"

#include <endian.h>

/* Zeros in front are allowed here: some write ids of one length. So are blanks and a plus, as strtoull() has it, which
 * Redis asks. */
static bool parse_number(struct view text, uint64_t *ret) {
    while (text.size > 1 && (text.data[0] == ' ' || (text.data[0] >= '\t' && text.data[0] <= '\r'))) {
        text = view_slice(text, 1, text.size - 1);
    }
    text = text.size > 1 && text.data[0] == '+' ? view_slice(text, 1, text.size - 1) : text;
    while (text.size > 1 && text.data[0] == '0') {
        text = view_slice(text, 1, text.size - 1);
    }
    return view_to_uint64(text, ret);
}

bool stream_id_parse(struct view text, uint64_t number, struct stream_id *ret) {
    struct stream_id id = {0, number};
    size_t dash = view_find(text, '-');
    bool has_number = dash < text.size;
    if (!parse_number(view_slice(text, 0, dash), &id.ms) ||
        (has_number && !parse_number(view_slice(text, dash + 1, text.size - dash - 1), &id.number))) {
        return false;
    }
    *ret = id;
    return true;
}

struct view stream_id_text(struct stream_id id, uint8_t to[STREAM_ID_TEXT_BYTES_MOST]) {
    uint8_t *after = decimal_store(to, id.ms);
    *after++ = '-';
    after = decimal_store(after, id.number);
    return view_of(to, (size_t)(after - to));
}

struct view stream_id_name(struct stream_id id, struct arena *arena) {
    uint64_t name[2] = {htobe64(id.ms), htobe64(id.number)};
    return arena_copy(arena, view_of(name, sizeof(name)));
}

struct stream_id stream_id_of_name(struct view name) {
    uint64_t words[2] = {0, 0};
    if (name.size == sizeof(words)) {
        memcpy(words, name.data, sizeof(words));
    }
    return (struct stream_id){be64toh(words[0]), be64toh(words[1])};
}

int stream_id_compare(struct stream_id a, struct stream_id b) {
    return a.ms != b.ms ? (a.ms > b.ms) - (a.ms < b.ms) : (a.number > b.number) - (a.number < b.number);
}

bool stream_id_next(struct stream_id *id) {
    if (id->number < UINT64_MAX) {
        id->number++;
        return true;
    }
    if (id->ms == UINT64_MAX) {
        return false;
    }
    *id = (struct stream_id){id->ms + 1, 0};
    return true;
}

bool stream_id_previous(struct stream_id *id) {
    if (id->number > 0) {
        id->number--;
        return true;
    }
    if (id->ms == 0) {
        return false;
    }
    *id = (struct stream_id){id->ms - 1, UINT64_MAX};
    return true;
}
