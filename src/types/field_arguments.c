#include "types/field_arguments.h"

enum {
    TTL_CONDITIONS = FIELD_NX | FIELD_XX | FIELD_GT | FIELD_LT,
    FIELD_CONDITIONS = FIELD_FNX | FIELD_FXX,
    TTL_CHANGES = FIELD_EXPIRES | FIELD_PERSIST | FIELD_KEEPTTL,
};

static const struct option_word {
    const char *word;
    enum field_option option;
    uint32_t time_form;
} option_words[] = {
    {"ex", FIELD_EXPIRES, 0},
    {"px", FIELD_EXPIRES, TIME_IN_MS},
    {"exat", FIELD_EXPIRES, TIME_IS_ABSOLUTE},
    {"pxat", FIELD_EXPIRES, TIME_IS_ABSOLUTE | TIME_IN_MS},
    {"nx", FIELD_NX, 0},
    {"xx", FIELD_XX, 0},
    {"gt", FIELD_GT, 0},
    {"lt", FIELD_LT, 0},
    {"fnx", FIELD_FNX, 0},
    {"fxx", FIELD_FXX, 0},
    {"persist", FIELD_PERSIST, 0},
    {"keepttl", FIELD_KEEPTTL, 0},
};

struct parser {
    struct type_call *call;
    size_t next;
    uint32_t allowed_options;
    size_t words_per_field;
    struct field_arguments *arguments;
};

static bool fail(struct type_call *call, const char *error) {
    type_error(call, view_of_string(error));
    return false;
}

static bool read_time(struct parser *parser, uint32_t form) {
    struct type_call *call = parser->call;
    const uint64_t unit_ms = (form & TIME_IN_MS) != 0 ? 1 : 1000;
    const uint64_t base_ms = (form & TIME_IS_ABSOLUTE) != 0 ? 0 : call->now.ms;
    int64_t time;
    if (parser->next >= call->count) {
        return fail(call, "ERR missing expire time");
    }
    if (!type_integer(call, parser->next++, &time)) {
        return false;
    }
    if (time < 0) {
        return fail(call, "ERR invalid expire time, must be >= 0");
    }
    uint64_t at_ms = base_ms + (uint64_t)time * unit_ms;
    if ((uint64_t)time > FIELD_EXPIRY_MS_MAX || at_ms > FIELD_EXPIRY_MS_MAX) {
        TYPE_ERROR_OF(call, VIEW("ERR invalid expire time in '"), call->arguments[0], VIEW("' command"));
        return false;
    }
    parser->arguments->expires_at.ms = at_ms > 0 ? at_ms : 1;
    return true;
}

static bool read_fields(struct parser *parser) {
    struct type_call *call = parser->call;
    const bool is_hexpire = parser->allowed_options == TTL_CONDITIONS;
    const size_t left = call->count - parser->next;
    int64_t count;
    if (parser->arguments->count > 0) {
        return fail(call, "ERR FIELDS keyword specified multiple times");
    }
    if (is_hexpire && left < 2) {
        return fail(call, "ERR FIELDS requires at least numfields and one field argument");
    }
    if (left == 0) {
        type_arity_error(call);
        return false;
    }
    if (!view_to_int64(call->arguments[parser->next], &count) || count < 1 || count > INT32_MAX) {
        return fail(call,
                    is_hexpire ? "ERR Parameter `numFields` should be greater than 0" : "ERR invalid number of fields");
    }
    if ((size_t)count * parser->words_per_field >= left) {
        return fail(call, "ERR wrong number of arguments");
    }
    parser->arguments->fields = &call->arguments[parser->next + 1];
    parser->arguments->count = (size_t)count;
    parser->next += 1 + (size_t)count * parser->words_per_field;
    return true;
}

static bool take_option(struct parser *parser, const struct option_word *word) {
    const uint32_t before = parser->arguments->options;
    if ((word->option & TTL_CHANGES) != 0 && (before & TTL_CHANGES) != 0) {
        TYPE_ERROR_OF(parser->call, VIEW("ERR Only one of EX, PX, EXAT, PXAT or "),
                      view_of_string((parser->allowed_options & FIELD_PERSIST) != 0 ? "PERSIST" : "KEEPTTL"),
                      VIEW(" arguments can be specified"));
        return false;
    }
    if ((word->option & FIELD_CONDITIONS) != 0 && (before & FIELD_CONDITIONS) != 0) {
        return fail(parser->call, "ERR Only one of FXX or FNX arguments can be specified");
    }
    parser->arguments->options |= word->option;
    return word->option != FIELD_EXPIRES || read_time(parser, word->time_form);
}

static bool read_option(struct parser *parser) {
    const struct view word = parser->call->arguments[parser->next++];
    if (view_equal_ignoring_case(word, VIEW("fields"))) {
        return read_fields(parser);
    }
    for (size_t i = 0; i < sizeof(option_words) / sizeof(option_words[0]); i++) {
        if ((option_words[i].option & parser->allowed_options) != 0 &&
            view_equal_ignoring_case(word, view_of_string(option_words[i].word))) {
            return take_option(parser, &option_words[i]);
        }
    }
    TYPE_ERROR_OF(parser->call, VIEW("ERR unknown argument: "), word);
    return false;
}

/* The options and the list of fields may come in any order. */
static bool read_options(struct parser *parser) {
    while (parser->next < parser->call->count) {
        if (!read_option(parser)) {
            return false;
        }
    }
    if (parser->arguments->count == 0) {
        return fail(parser->call, "ERR missing FIELDS argument");
    }
    const uint32_t conditions = parser->arguments->options & TTL_CONDITIONS;
    const bool is_hexpire = parser->allowed_options == TTL_CONDITIONS;
    return (conditions & (conditions - 1)) == 0 ||
           fail(parser->call, is_hexpire ? "ERR Multiple condition flags specified" : "ERR syntax error");
}

bool field_arguments_read_hexpire(struct type_call *call, uint32_t time_form, struct field_arguments *ret_arguments) {
    struct parser parser = {call, 2, TTL_CONDITIONS, 1, ret_arguments};
    *ret_arguments = (struct field_arguments){0};
    return read_time(&parser, time_form) && read_options(&parser);
}

bool field_arguments_read_hgetex(struct type_call *call, struct field_arguments *ret_arguments) {
    *ret_arguments = (struct field_arguments){0};
    return read_options(&(struct parser){call, 2, FIELD_EXPIRES | FIELD_PERSIST, 1, ret_arguments});
}

bool field_arguments_read_hsetex(struct type_call *call, struct field_arguments *ret_arguments) {
    *ret_arguments = (struct field_arguments){0};
    const uint32_t allowed = FIELD_EXPIRES | FIELD_KEEPTTL | FIELD_CONDITIONS | FIELD_NX | FIELD_XX;
    return read_options(&(struct parser){call, 2, allowed, 2, ret_arguments});
}

bool field_arguments_read(struct type_call *call, struct field_arguments *ret_arguments) {
    enum { FIRST_FIELD = 4 };
    int64_t count;
    if (!type_is(call, 2, VIEW("fields"))) {
        return fail(call, "ERR Mandatory argument FIELDS is missing or not at the right position");
    }
    if (!view_to_int64(call->arguments[3], &count) || count < 1) {
        return fail(call, "ERR Number of fields must be a positive integer");
    }
    if ((uint64_t)count != call->count - FIRST_FIELD) {
        return fail(call, "ERR The `numfields` parameter must match the number of arguments");
    }
    *ret_arguments = (struct field_arguments){.fields = &call->arguments[FIRST_FIELD], .count = (size_t)count};
    return true;
}
