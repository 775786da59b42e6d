#include "front/syntax.h"

#include "base/ensure.h"
#include "wire/resp/resp_writer.h"

const char *syntax_of(const struct command *command) {
    char text[COMMAND_NAME_BYTES];
    const struct view name = view_of(text, command_full_name(command, text));
    size_t high;
    const struct syntax_row *rows = syntax_table(&high);
    for (size_t low = 0; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const int order = view_compare(name, view_of_string(rows[middle].name));
        if (order == 0) {
            return rows[middle].syntax;
        }
        if (order < 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return NULL;
}

/* ---- parsing ---- */

enum { ARGUMENTS_MAX = 160, NAME_BYTES_MAX = 32 };

enum argument_kind { ARGUMENT_VALUE, ARGUMENT_KEYWORD, ARGUMENT_SEQUENCE, ARGUMENT_CHOICE };

struct argument {
    enum argument_kind kind;
    struct view name;    /* of a value */
    struct view keyword; /* comes before the value or the parts; can be empty */
    bool is_optional;
    bool repeats;
    bool repeats_keyword;
    struct argument *parts; /* the first part of a sequence or a choice */
    struct argument *next;
};

struct parser {
    const char *rest;
    struct argument arguments[ARGUMENTS_MAX];
    size_t count;
};

static struct argument *argument_new(struct parser *parser, struct argument argument) {
    ENSURE(parser->count < ARGUMENTS_MAX);
    parser->arguments[parser->count] = argument;
    return &parser->arguments[parser->count++];
}

static bool is_one_of(char letter, struct view letters) {
    return view_find(letters, (uint8_t)letter) < letters.size;
}

static char peek(struct parser *parser) {
    while (*parser->rest == ' ') {
        parser->rest++;
    }
    return *parser->rest;
}

static struct argument *parse_word(struct parser *parser) {
    struct view word = view_of(parser->rest, 0);
    for (; *parser->rest != '\0' && !is_one_of(*parser->rest, VIEW(" .|[]()")); parser->rest++) {
        word.size++;
    }
    ENSURE(word.size > 0 && word.size <= NAME_BYTES_MAX);
    const bool is_value = word.data[0] >= 'a' && word.data[0] <= 'z';
    return argument_new(parser, is_value ? (struct argument){.kind = ARGUMENT_VALUE, .name = word}
                                         : (struct argument){.kind = ARGUMENT_KEYWORD, .keyword = word});
}

/* Makes one argument of a list. Clients expect a leading keyword to be an attribute of what follows it. */
static struct argument *join(struct parser *parser, struct argument *first) {
    ENSURE(first != NULL);
    struct argument *second = first->next;
    if (second == NULL) {
        return first;
    }
    if (first->kind != ARGUMENT_KEYWORD || first->is_optional) {
        return argument_new(parser, (struct argument){.kind = ARGUMENT_SEQUENCE, .parts = first});
    }
    if (second->next == NULL && second->keyword.size == 0 && !second->is_optional) {
        second->keyword = first->keyword;
        return second;
    }
    return argument_new(parser,
                        (struct argument){.kind = ARGUMENT_SEQUENCE, .keyword = first->keyword, .parts = second});
}

/* NOLINTBEGIN(misc-no-recursion): the brackets in tables/syntax.c bound the depth */

static struct argument *parse_list(struct parser *parser);

static struct argument *parse_brackets(struct parser *parser) {
    const bool is_optional = *parser->rest++ == '[';
    struct argument *first = join(parser, parse_list(parser));
    for (struct argument *last = first; peek(parser) == '|'; last = last->next) {
        parser->rest++;
        last->next = join(parser, parse_list(parser));
    }
    ENSURE(*parser->rest == (is_optional ? ']' : ')'));
    parser->rest++;
    struct argument *whole =
        first->next == NULL ? first : argument_new(parser, (struct argument){.kind = ARGUMENT_CHOICE, .parts = first});
    whole->is_optional = is_optional;
    return whole;
}

/* Stops at a closing bracket, a bar or the end. */
static struct argument *parse_list(struct parser *parser) {
    struct argument *first = NULL;
    for (struct argument **link = &first; peek(parser) != '\0' && !is_one_of(*parser->rest, VIEW("|])"));) {
        struct argument *argument = is_one_of(*parser->rest, VIEW("[(")) ? parse_brackets(parser) : parse_word(parser);
        for (; *parser->rest == '.'; parser->rest++) {
            argument->repeats = true;
            argument->repeats_keyword = argument->keyword.size > 0;
        }
        *link = argument;
        link = &argument->next;
    }
    return first;
}

/* NOLINTEND(misc-no-recursion) */

/* ---- writing ---- */

static struct view type_of_value(struct view name) {
    static const struct {
        const char *type;
        const char *names;
    } types[] = {
        {"key", "key source destination"},
        {"integer",
         "count seconds milliseconds offset start stop index increment decrement number length bit bits rank "
         "cursor database slot protocol client-id min-idle-ms numkeys numfields numids numvertices numlocal "
         "numreplicas"},
        {"double", "score amount weight timeout longitude latitude radius width height"},
        {"unix-time", "unix-seconds unix-milliseconds"},
        {"pattern", "pattern"},
    };
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        for (struct view names = view_of_string(types[i].names); names.size > 0;) {
            if (view_equal(view_take_until(&names, ' '), name)) {
                return view_of_string(types[i].type);
            }
        }
    }
    return VIEW("string");
}

static struct view type_of(const struct argument *argument) {
    switch (argument->kind) {
    case ARGUMENT_KEYWORD:
        return VIEW("pure-token");
    case ARGUMENT_SEQUENCE:
        return VIEW("block");
    case ARGUMENT_CHOICE:
        return VIEW("oneof");
    case ARGUMENT_VALUE:
        break;
    }
    return type_of_value(argument->name);
}

/* An argument that is not a value is named after its first word. */
static struct view name_of(const struct argument *argument, uint8_t text[NAME_BYTES_MAX]) {
    while (argument->kind != ARGUMENT_VALUE && argument->keyword.size == 0) {
        argument = argument->parts;
    }
    const struct view word = argument->kind == ARGUMENT_VALUE ? argument->name : argument->keyword;
    for (size_t i = 0; i < word.size; i++) {
        text[i] = word.data[i] >= 'A' && word.data[i] <= 'Z' ? word.data[i] | 0x20U : word.data[i];
    }
    return view_of(text, word.size);
}

struct writer {
    struct buffer *reply;
    int protocol;
    size_t key_specification; /* of the next key */
    size_t key_specification_count;
};

static void write_flags(const struct writer *writer, const struct argument *argument) {
    resp_write_bulk(writer->reply, VIEW("flags"));
    resp_write_set(writer->reply, (size_t)argument->is_optional + argument->repeats + argument->repeats_keyword,
                   writer->protocol);
    if (argument->is_optional) {
        resp_write_simple(writer->reply, VIEW("optional"));
    }
    if (argument->repeats) {
        resp_write_simple(writer->reply, VIEW("multiple"));
    }
    if (argument->repeats_keyword) {
        resp_write_simple(writer->reply, VIEW("multiple_token"));
    }
}

/* Writes the argument's map, except for the list of its parts, which comes last. */
static void write_fields(struct writer *writer, const struct argument *argument) {
    uint8_t name[NAME_BYTES_MAX];
    const struct view type = type_of(argument);
    const bool is_key = view_equal(type, VIEW("key"));
    const bool has_keyword = argument->keyword.size > 0;
    const bool has_flags = argument->is_optional || argument->repeats;
    resp_write_map(writer->reply, (size_t)2 + is_key + has_keyword + has_flags + (argument->parts != NULL),
                   writer->protocol);
    resp_write_text_field(writer->reply, VIEW("name"), name_of(argument, name));
    resp_write_text_field(writer->reply, VIEW("type"), type);
    if (is_key) {
        resp_write_count_field(writer->reply, VIEW("key_spec_index"), writer->key_specification);
        writer->key_specification += writer->key_specification + 1 < writer->key_specification_count ? 1 : 0;
    }
    if (has_keyword) {
        resp_write_text_field(writer->reply, VIEW("token"), argument->keyword);
    }
    if (has_flags) {
        write_flags(writer, argument);
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): the brackets in tables/syntax.c bound the depth */
static void write_list(struct writer *writer, const struct argument *first) {
    size_t count = 0;
    for (const struct argument *argument = first; argument != NULL; argument = argument->next) {
        count++;
    }
    resp_write_array(writer->reply, count);
    for (const struct argument *argument = first; argument != NULL; argument = argument->next) {
        write_fields(writer, argument);
        if (argument->parts != NULL) {
            resp_write_bulk(writer->reply, VIEW("arguments"));
            write_list(writer, argument->parts);
        }
    }
}

void syntax_write_arguments(struct buffer *reply, const char *syntax, size_t key_specification_count, int protocol) {
    struct parser parser = {.rest = syntax};
    const struct argument *first = parse_list(&parser);
    ENSURE(*parser.rest == '\0');
    write_list(
        &(struct writer){.reply = reply, .protocol = protocol, .key_specification_count = key_specification_count},
        first);
}
