#include "types/scan.h"

#include "base/text/pattern.h"
#include "types/encoding.h"

enum { SCAN_COUNT_DEFAULT = 10 };

struct scan_options {
    struct view pattern;
    bool has_pattern;
    bool omits_values;
    int64_t count;
};

/* Reads MATCH, COUNT, NOVALUES and NOSCORES, which follow the cursor. */
static bool read_options(struct type_call *call, struct scan_options *options) {
    for (size_t i = 3; i < call->count; i++) {
        bool has_value = i + 1 < call->count;
        if (has_value && type_is(call, i, VIEW("match"))) {
            options->pattern = call->arguments[++i];
            options->has_pattern = true;
        } else if (has_value && type_is(call, i, VIEW("count"))) {
            if (!type_integer(call, ++i, &options->count)) {
                return false;
            }
            if (options->count < 1) {
                type_syntax_error(call);
                return false;
            }
        } else if (type_is(call, i, VIEW("novalues"))) {
            if (call->collection->kind != VALUE_FIELD) {
                type_error(call, VIEW(SCAN_NOVALUES_NEEDS_HASH));
                return false;
            }
            options->omits_values = true;
        } else if (call->collection->kind == VALUE_SCORE && type_is(call, i, VIEW("noscores"))) {
            options->omits_values = true;
        } else {
            type_syntax_error(call);
            return false;
        }
    }
    return true;
}

/* Redis refuses a plain negative number. It gives other text to strtoull(), which accepts spaces and a sign. */
bool scan_read_cursor(struct view text, uint64_t *ret) {
    int64_t number;
    if (view_to_int64(text, &number) && number < 0) {
        return false;
    }
    while (text.size > 0 && (text.data[0] == ' ' || (text.data[0] >= '\t' && text.data[0] <= '\r'))) {
        text = view_slice(text, 1, text.size - 1);
    }
    bool is_negative = text.size > 1 && text.data[0] == '-';
    if (is_negative || (text.size > 1 && text.data[0] == '+')) {
        text = view_slice(text, 1, text.size - 1);
    }
    while (text.size > 1 && text.data[0] == '0') {
        text = view_slice(text, 1, text.size - 1);
    }
    if (!view_to_uint64(text, ret)) {
        return false;
    }
    *ret = is_negative ? 0 - *ret : *ret;
    return true;
}

void scan_reply(struct type_call *call, enum value_type kind, size_t replies,
                void (*write)(struct type_call *call, const struct item *item)) {
    struct scan_options options = {.count = SCAN_COUNT_DEFAULT};
    uint64_t cursor;
    if (!scan_read_cursor(call->arguments[2], &cursor)) {
        type_error(call, VIEW("ERR invalid cursor"));
        return;
    }
    const struct collection *collection = type_open(call, kind);
    /* Redis checks the options only if the key exists. */
    if (collection == NULL || (collection->count > 0 && !read_options(call, &options))) {
        return;
    }
    if (!type_fits_step(call, options.count < collection->count ? (uint64_t)options.count : collection->count)) {
        return;
    }
    uint64_t next;
    struct item_list batch = collection_scan(collection, cursor, (uint64_t)options.count, &next);
    batch = encoding_sorted(kind, batch, collection->arena);
    const struct item **items = batch.items;
    struct pattern_budget budget = pattern_budget_for(options.pattern);
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch.count; i++) {
        if (!options.has_pattern ||
            pattern_matches_within(options.pattern, item_list_at(batch, i, call->arena)->name, CASE_COUNTS, &budget)) {
            items[count++] = items[i];
        }
    }
    if (pattern_budget_is_spent(&budget)) {
        type_limit_error(call, VIEW(PATTERN_TOO_COMPLEX));
        return;
    }
    resp_write_array(call->reply, 2);
    uint8_t cursor_text[DECIMAL_BYTES_MOST];
    const uint8_t *cursor_end = decimal_store(cursor_text, next);
    resp_write_bulk(call->reply, view_of(cursor_text, (size_t)(cursor_end - cursor_text)));
    resp_write_array(call->reply, options.omits_values ? count : replies * count);
    for (uint32_t i = 0; i < count; i++) {
        const struct item *item = item_list_at(batch, i, call->arena);
        if (options.omits_values) {
            resp_write_bulk(call->reply, item->name);
        } else {
            write(call, item);
        }
    }
}
