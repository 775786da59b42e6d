#include "items/statement.h"

#include "items/grammar.h"
#include "items/number.h"
#include "items/text.h"

#define WRONG_PARAMETER_COUNT "Number of parameters in request and statement don't match."

struct statement_parser {
    struct reader parameters;
    uint32_t level; /* of the literal that is being read */
};

/* ---- names and literals ---- */

static struct view take_text(struct grammar *grammar) {
    const struct token token = grammar->token;
    grammar_advance(grammar);
    if (token.kind == TOKEN_WORD) {
        return token.text;
    }
    struct buffer text = {0};
    for (size_t at = 1; at + 1 < token.text.size; at++) {
        buffer_append_byte(&text, token.text.data[at]);
        at += token.text.data[at] == token.text.data[0] ? 1 : 0;
    }
    return arena_adopt(grammar->arena, &text);
}

static struct view take_name(struct grammar *grammar) {
    const enum token_kind kind = grammar->token.kind;
    if ((kind != TOKEN_WORD && kind != TOKEN_NAME && kind != TOKEN_VALUE) ||
        (kind != TOKEN_WORD && grammar->token.text.size == 2)) {
        grammar_fail_syntax(grammar);
        return VIEW("?");
    }
    return take_text(grammar);
}

static bool begins_value(const struct grammar *grammar) {
    static const char *const starts[] = {"?", "-", "+", "{", "[", "<<", "TRUE", "FALSE", "NULL"};
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        if (grammar_sees(grammar, view_of_string(starts[i]))) {
            return true;
        }
    }
    return grammar->token.kind == TOKEN_VALUE || grammar->token.kind == TOKEN_NUMBER;
}

static struct attribute take_value(struct grammar *grammar);

static struct attribute take_number(struct grammar *grammar) {
    const bool is_negative = !grammar_accept(grammar, VIEW("+")) && grammar_accept(grammar, VIEW("-"));
    struct attribute number = {.type = ATTRIBUTE_NUMBER};
    if (grammar->token.kind != TOKEN_NUMBER) {
        grammar_fail_syntax(grammar);
        return number;
    }
    const struct view text = FORMAT(grammar->arena, is_negative ? "-%" : "%", grammar->token.text);
    const char *problem = number_parse(text, grammar->arena, &number.bytes);
    if (problem != NULL) {
        grammar_fail(grammar, view_of_string(problem));
    }
    grammar_advance(grammar);
    return number;
}

/* Reads the elements of a literal up to its closer. Only those of a map have names. */
static struct named_attribute *take_elements(struct grammar *grammar, struct view closer, size_t *ret_count) {
    struct statement_parser *parser = grammar->self;
    struct named_attribute *elements = NULL;
    size_t count = 0;
    if (++parser->level > 1 + ITEM_LEVELS_MAX) {
        grammar_fail_syntax(grammar);
        grammar->problem = VIEW(NESTED_TOO_DEEPLY);
    }
    for (bool goes_on = !grammar_sees(grammar, closer) && !grammar->has_syntax_error; goes_on;
         goes_on = grammar_accept(grammar, VIEW(","))) {
        struct named_attribute element = {0};
        if (view_equal(closer, VIEW("}"))) {
            element.name = take_name(grammar);
            grammar_expect(grammar, VIEW(":"));
        }
        element.value = take_value(grammar);
        elements = arena_grow(grammar->arena, elements, count, sizeof(*elements));
        elements[count++] = element;
    }
    grammar_expect(grammar, closer);
    parser->level--;
    *ret_count = count;
    return elements;
}

static struct attribute take_list(struct grammar *grammar) {
    size_t count;
    const struct named_attribute *elements = take_elements(grammar, VIEW("]"), &count);
    struct attribute *values = ARENA_ARRAY(grammar->arena, struct attribute, count);
    for (size_t i = 0; i < count; i++) {
        values[i] = elements[i].value;
    }
    return attribute_list_of(values, count, grammar->arena);
}

static struct attribute take_set(struct grammar *grammar) {
    size_t count;
    const struct named_attribute *elements = take_elements(grammar, VIEW(">>"), &count);
    struct view *members = ARENA_ARRAY(grammar->arena, struct view, count);
    bool is_uniform = count > 0 && attribute_type_is_ordered(elements[0].value.type);
    for (size_t i = 0; i < count; i++) {
        members[i] = elements[i].value.bytes;
        is_uniform = is_uniform && elements[i].value.type == elements[0].value.type;
    }
    if (!is_uniform) {
        grammar_fail(grammar,
                     VIEW("A set must have at least one member, and only strings, only numbers or only binaries"));
        return NO_ATTRIBUTE;
    }
    return attribute_set_of(attribute_set_type(elements[0].value.type), members, count, grammar->arena);
}

static struct attribute take_value(struct grammar *grammar) {
    struct statement_parser *parser = grammar->self;
    if (grammar->token.kind == TOKEN_VALUE) {
        return (struct attribute){ATTRIBUTE_STRING, take_text(grammar)};
    }
    if (grammar_accept(grammar, VIEW("?"))) {
        const struct attribute value = attribute_read(&parser->parameters);
        if (!attribute_exists(value)) {
            grammar_fail(grammar, VIEW(WRONG_PARAMETER_COUNT));
        }
        return value;
    }
    const bool is_true = grammar_accept(grammar, VIEW("TRUE"));
    if (is_true || grammar_accept(grammar, VIEW("FALSE"))) {
        return (struct attribute){ATTRIBUTE_BOOL, is_true ? VIEW("\1") : VIEW("\0")};
    }
    if (grammar_accept(grammar, VIEW("NULL"))) {
        return (struct attribute){ATTRIBUTE_NULL, VIEW("")};
    }
    if (grammar_accept(grammar, VIEW("{"))) {
        size_t count;
        struct named_attribute *entries = take_elements(grammar, VIEW("}"), &count);
        return attribute_map_of(entries, count, grammar->arena);
    }
    if (grammar_accept(grammar, VIEW("["))) {
        return take_list(grammar);
    }
    return grammar_accept(grammar, VIEW("<<")) ? take_set(grammar) : take_number(grammar);
}

/* ---- statements ---- */

static void take_table(struct grammar *grammar, struct statement *statement) {
    statement->table = take_name(grammar);
    if (statement->kind == STATEMENT_SELECT && grammar_accept(grammar, VIEW("."))) {
        statement->index = take_name(grammar);
    }
}

static void take_where(struct grammar *grammar, struct statement *statement) {
    statement->where = grammar_accept(grammar, VIEW("WHERE")) ? grammar_condition(grammar) : NULL;
}

static void take_select(struct grammar *grammar, struct statement *statement) {
    if (!grammar_accept(grammar, VIEW("*"))) {
        statement->series = expression_new(EXPRESSION_SERIES, NULL, NULL, grammar->arena);
        do {
            expression_add(statement->series, grammar_path(grammar), grammar->arena);
        } while (grammar_accept(grammar, VIEW(",")));
    }
    grammar_expect(grammar, VIEW("FROM"));
    take_table(grammar, statement);
    take_where(grammar, statement);
    if (grammar_accept(grammar, VIEW("ORDER"))) {
        grammar_expect(grammar, VIEW("BY"));
        do {
            struct order_term term = {.name = take_name(grammar)};
            term.is_descending = !grammar_accept(grammar, VIEW("ASC")) && grammar_accept(grammar, VIEW("DESC"));
            statement->order = arena_grow(grammar->arena, statement->order, statement->order_count, sizeof(term));
            statement->order[statement->order_count++] = term;
        } while (grammar_accept(grammar, VIEW(",")));
    }
}

/* SET a = set_add(a, ...) is the action ADD. */
static struct expression *take_assignment(struct grammar *grammar) {
    struct expression *target = grammar_path(grammar);
    grammar_expect(grammar, VIEW("="));
    struct expression *value = grammar_update_value(grammar);
    if (value->kind < EXPRESSION_SET) {
        return expression_new(EXPRESSION_SET, target, value, grammar->arena);
    }
    if (value->count != 2 || path_compare(value->operands[0]->path, target->path) != 0 ||
        !attribute_type_is_set(value->operands[1]->value.type)) {
        grammar_fail(grammar, VIEW("SET_ADD and SET_DELETE take the attribute that is being set, and a set"));
    }
    return value;
}

static void take_changes(struct grammar *grammar, struct statement *statement) {
    statement->series = expression_new(EXPRESSION_SERIES, NULL, NULL, grammar->arena);
    do {
        const bool sets = grammar_accept(grammar, VIEW("SET"));
        if (!sets) {
            grammar_expect(grammar, VIEW("REMOVE"));
        }
        do {
            expression_add(statement->series,
                           sets ? take_assignment(grammar)
                                : expression_new(EXPRESSION_REMOVE, grammar_path(grammar), NULL, grammar->arena),
                           grammar->arena);
        } while (grammar_accept(grammar, VIEW(",")));
    } while (grammar_sees(grammar, VIEW("SET")) || grammar_sees(grammar, VIEW("REMOVE")));
    if (grammar->problem.size == 0) {
        grammar_fail(grammar, expression_sort_series(statement->series, grammar->arena));
    }
}

static void take_returning(struct grammar *grammar, struct statement *statement) {
    if (!grammar_accept(grammar, VIEW("RETURNING"))) {
        return;
    }
    const bool is_modified = statement->kind == STATEMENT_UPDATE && grammar_accept(grammar, VIEW("MODIFIED"));
    if (!is_modified) {
        grammar_expect(grammar, VIEW("ALL"));
    }
    if (statement->kind == STATEMENT_UPDATE && grammar_accept(grammar, VIEW("NEW"))) {
        statement->returned = is_modified ? RETURNS_UPDATED_NEW : RETURNS_ALL_NEW;
    } else {
        grammar_expect(grammar, VIEW("OLD"));
        statement->returned = is_modified ? RETURNS_UPDATED_OLD : RETURNS_ALL_OLD;
    }
    grammar_expect(grammar, VIEW("*"));
}

static void take_statement(struct grammar *grammar, struct statement *statement) {
    if (grammar_accept(grammar, VIEW("SELECT"))) {
        take_select(grammar, statement);
    } else if (grammar_accept(grammar, VIEW("EXISTS"))) {
        grammar_expect(grammar, VIEW("("));
        grammar_expect(grammar, VIEW("SELECT"));
        take_select(grammar, statement);
        grammar_expect(grammar, VIEW(")"));
        statement->kind = STATEMENT_EXISTS;
    } else if (grammar_accept(grammar, VIEW("INSERT"))) {
        statement->kind = STATEMENT_INSERT;
        grammar_expect(grammar, VIEW("INTO"));
        take_table(grammar, statement);
        grammar_expect(grammar, VIEW("VALUE"));
        statement->item = take_value(grammar);
        if (statement->item.type != ATTRIBUTE_MAP) {
            grammar_fail(grammar, VIEW("The value of an INSERT must be a map"));
        }
    } else if (grammar_accept(grammar, VIEW("UPDATE"))) {
        statement->kind = STATEMENT_UPDATE;
        take_table(grammar, statement);
        take_changes(grammar, statement);
        take_where(grammar, statement);
        take_returning(grammar, statement);
    } else if (grammar_accept(grammar, VIEW("FROM"))) {
        statement->kind = STATEMENT_UPDATE;
        take_table(grammar, statement);
        take_where(grammar, statement);
        take_changes(grammar, statement);
        take_returning(grammar, statement);
    } else {
        statement->kind = STATEMENT_DELETE;
        grammar_expect(grammar, VIEW("DELETE"));
        grammar_expect(grammar, VIEW("FROM"));
        take_table(grammar, statement);
        take_where(grammar, statement);
        take_returning(grammar, statement);
    }
}

struct view statement_parse(struct view text, struct attribute parameters, struct arena *arena,
                            struct statement *ret_statement) {
    static const struct dialect dialect = {
        .is_partiql = true, .take_name = take_name, .begins_value = begins_value, .take_value = take_value};
    struct statement_parser parser = {.parameters = reader_of(parameters.bytes)};
    struct statement statement = {.kind = STATEMENT_SELECT};
    struct grammar grammar;
    grammar_begin(&grammar, &dialect, &parser, text, arena);
    take_statement(&grammar, &statement);
    (void)grammar_accept(&grammar, VIEW(";"));
    grammar_expect_end(&grammar);
    if (reader_left(&parser.parameters) > 0) {
        grammar_fail(&grammar, VIEW(WRONG_PARAMETER_COUNT));
    }
    if (grammar.has_syntax_error) {
        return FORMAT(arena, "Statement wasn't well formed, can't be processed: %", grammar.problem);
    }
    if (grammar.problem.size == 0) {
        *ret_statement = statement;
    }
    return grammar.problem;
}
