#include "items/parser.h"

#include "items/grammar.h"
#include "items/reserved_words.h"
#include "items/text.h"

enum { USED_BYTES_MAX = 4 * 1024 * 1024 };

static struct attribute take_placeholder(struct grammar *grammar, const char *undefined) {
    struct placeholders *placeholders = grammar->self;
    const struct view key = grammar->token.text;
    grammar_advance(grammar);
    for (size_t i = 0; i < placeholders->count; i++) {
        struct placeholder *placeholder = &placeholders->all[i];
        if (view_equal(placeholder->key, key)) {
            placeholder->is_used = true;
            placeholders->used_bytes += placeholder->value.bytes.size;
            if (placeholders->used_bytes > USED_BYTES_MAX) {
                grammar_fail(grammar, VIEW("The names and values that the expressions use exceed 4 MB together"));
            }
            return placeholder->value;
        }
    }
    grammar_fail(grammar, FORMAT(grammar->arena, undefined, key));
    return NO_ATTRIBUTE;
}

static struct view take_name(struct grammar *grammar) {
    const struct view word = grammar->token.text;
    if (grammar->token.kind == TOKEN_NAME) {
        return take_placeholder(grammar, "An expression attribute name used in the document path is not defined; "
                                         "attribute name: %")
            .bytes;
    }
    if (word_is_reserved(word)) {
        grammar_fail(grammar,
                     FORMAT(grammar->arena, "Attribute name is a reserved keyword; reserved keyword: %", word));
    }
    grammar_advance(grammar);
    return word;
}

static bool begins_value(const struct grammar *grammar) {
    return grammar->token.kind == TOKEN_VALUE;
}

static struct attribute take_value(struct grammar *grammar) {
    return take_placeholder(grammar,
                            "An expression attribute value used in expression is not defined; attribute value: %");
}

static struct view long_type_name(enum attribute_type type) {
    static const char *const names[ATTRIBUTE_TYPES] = {"", "STRING",  "NUMBER", "BINARY", "",   "",
                                                       "", "BOOLEAN", "NULL",   "LIST",   "MAP"};
    return view_of_string(names[type]);
}

static struct expression *take_action(struct grammar *grammar, enum expression_kind kind) {
    struct expression *action = expression_new(kind, grammar_path(grammar), NULL, grammar->arena);
    if (kind == EXPRESSION_SET) {
        grammar_expect(grammar, VIEW("="));
        expression_add(action, grammar_update_value(grammar), grammar->arena);
    } else if (kind != EXPRESSION_REMOVE && !begins_value(grammar)) {
        grammar_fail_syntax(grammar);
    } else if (kind != EXPRESSION_REMOVE) {
        const struct attribute value = take_value(grammar);
        if (!attribute_type_is_set(value.type) && (kind == EXPRESSION_DELETE || value.type != ATTRIBUTE_NUMBER)) {
            grammar_fail(grammar,
                         FORMAT(grammar->arena,
                                "Incorrect operand type for operator or function; operator: %, operand type: %, "
                                "typeSet: ALLOWED_FOR_%_OPERAND",
                                expression_kind_name(kind), long_type_name(value.type), expression_kind_name(kind)));
        }
        expression_add(action, expression_of_value(value, grammar->arena), grammar->arena);
    }
    return action;
}

static void take_sections(struct grammar *grammar, struct expression *series) {
    uint32_t seen = 0;
    do {
        enum expression_kind kind = EXPRESSION_SET;
        while (kind <= EXPRESSION_DELETE && !grammar_accept(grammar, expression_kind_name(kind))) {
            kind++;
        }
        if (kind > EXPRESSION_DELETE) {
            grammar_fail_syntax(grammar);
            return;
        }
        if ((seen & 1U << kind) != 0) {
            grammar_fail(grammar,
                         FORMAT(grammar->arena, "The \"%\" section can only be used once in an update expression;",
                                expression_kind_name(kind)));
        }
        seen |= 1U << kind;
        do {
            expression_add(series, take_action(grammar, kind), grammar->arena);
        } while (grammar_accept(grammar, VIEW(",")));
    } while (grammar->token.kind != TOKEN_END);
}

struct view expression_parse(struct view text, enum expression_use use, struct placeholders *placeholders,
                             struct arena *arena, struct expression **ret_expression) {
    static const struct dialect dialect = {
        .take_name = take_name, .begins_value = begins_value, .take_value = take_value};
    if (text.size == 0) {
        return VIEW("The expression can not be empty;");
    }
    if (text.size > EXPRESSION_BYTES_MAX) {
        return FORMAT(arena, "Expression size has exceeded the maximum allowed size; expression size: %",
                      text_of_integer(arena, (int64_t)text.size));
    }
    struct grammar grammar;
    grammar_begin(&grammar, &dialect, placeholders, text, arena);
    struct expression *expression =
        use == USE_CONDITION ? grammar_condition(&grammar) : expression_new(EXPRESSION_SERIES, NULL, NULL, arena);
    if (use == USE_UPDATE) {
        take_sections(&grammar, expression);
    }
    for (bool goes_on = use == USE_PROJECTION; goes_on; goes_on = grammar_accept(&grammar, VIEW(","))) {
        expression_add(expression, grammar_path(&grammar), arena);
    }
    grammar_expect_end(&grammar);
    if (grammar.problem.size == 0 && use != USE_CONDITION) {
        grammar_fail(&grammar, expression_sort_series(expression, arena));
    }
    if (grammar.problem.size == 0) {
        *ret_expression = expression;
    }
    return grammar.problem;
}
