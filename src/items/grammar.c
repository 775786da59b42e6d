#include "items/grammar.h"

#include "base/text/ascii.h"
#include "items/number.h"
#include "items/text.h"

enum { IN_OPERANDS_MAX = 100 };

/* ---- tokens ---- */

static bool is_word_byte(uint8_t byte) {
    return ascii_is_digit(byte) || byte == '_' || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

static size_t skip_word(struct view text, size_t at) {
    while (at < text.size && is_word_byte(text.data[at])) {
        at++;
    }
    return at;
}

/* Takes more than a number may have. Whoever converts the token finds that out. */
static size_t skip_number(struct view text, size_t at) {
    for (; at < text.size; at++) {
        const uint8_t byte = text.data[at];
        const bool is_exponent_sign = (byte == '-' || byte == '+') && (text.data[at - 1] | 0x20) == 'e';
        if (!is_word_byte(byte) && byte != '.' && !is_exponent_sign) {
            break;
        }
    }
    return at;
}

/* A doubled quote stands for itself. Returns 0 if the closing quote is missing. */
static size_t skip_quoted(struct view text) {
    for (size_t at = 1; at < text.size; at++) {
        if (text.data[at] == text.data[0] && (++at == text.size || text.data[at] != text.data[0])) {
            return at;
        }
    }
    return 0;
}

static size_t symbol_size(struct view text, bool is_partiql) {
    static const char pairs[][3] = {"<=", ">=", "<>", "!=", "<<", ">>"};
    for (size_t i = 0; i < (is_partiql ? 6 : 3); i++) {
        if (view_starts_with(text, view_of(pairs[i], 2))) {
            return 2;
        }
    }
    size_t size = 1;
    while (size < text.size && (text.data[size] & 0xc0) == 0x80) {
        size++;
    }
    return size;
}

/* Returns 0 if the text does not begin with a whole comment. */
static size_t comment_size(struct view text) {
    const bool is_line = view_starts_with(text, VIEW("--"));
    if (!is_line && !view_starts_with(text, VIEW("/*"))) {
        return 0;
    }
    for (size_t at = is_line ? 2 : 3; at < text.size; at++) {
        const uint8_t byte = text.data[at];
        if (is_line ? byte == '\n' || byte == '\r' : text.data[at - 1] == '*' && byte == '/') {
            return at + 1;
        }
    }
    return is_line ? text.size : 0;
}

static struct view skip_space(struct view text, bool has_comments) {
    for (size_t size = 1; size > 0 && text.size > 0;) {
        const bool is_space = text.data[0] == ' ' || (text.data[0] >= '\t' && text.data[0] <= '\r');
        size = is_space ? 1 : has_comments ? comment_size(text) : 0;
        text = view_slice(text, size, text.size - size);
    }
    return text;
}

static struct token token_after(const struct grammar *grammar, struct token token) {
    const bool is_partiql = grammar->dialect->is_partiql;
    const size_t at = (size_t)(token.text.data - grammar->text.data) + token.text.size;
    const struct view rest = skip_space(view_slice(grammar->text, at, grammar->text.size - at), is_partiql);
    if (rest.size == 0) {
        return (struct token){TOKEN_END, rest};
    }
    const uint8_t first = rest.data[0];
    if (ascii_is_digit(first) || (is_partiql && first == '.' && rest.size > 1 && ascii_is_digit(rest.data[1]))) {
        return (struct token){TOKEN_NUMBER, view_slice(rest, 0, skip_number(rest, 1))};
    }
    if (is_word_byte(first) && (first != '_' || is_partiql)) {
        return (struct token){TOKEN_WORD, view_slice(rest, 0, skip_word(rest, 1))};
    }
    const bool is_name = first == (is_partiql ? '"' : '#');
    if (is_name || first == (is_partiql ? '\'' : ':')) {
        const size_t size = is_partiql ? skip_quoted(rest) : skip_word(rest, 1);
        if (size > 1) {
            return (struct token){is_name ? TOKEN_NAME : TOKEN_VALUE, view_slice(rest, 0, size)};
        }
    }
    return (struct token){TOKEN_SYMBOL, view_slice(rest, 0, symbol_size(rest, is_partiql))};
}

void grammar_begin(struct grammar *grammar, const struct dialect *dialect, void *self, struct view text,
                   struct arena *arena) {
    text = text.size > 0 ? text : VIEW("");
    *grammar = (struct grammar){.dialect = dialect, .self = self, .arena = arena, .text = text};
    grammar->token = token_after(grammar, (struct token){TOKEN_END, view_slice(text, 0, 0)});
    grammar->previous = grammar->token;
}

void grammar_advance(struct grammar *grammar) {
    grammar->previous = grammar->token;
    grammar->token = token_after(grammar, grammar->token);
}

static bool token_is(struct token token, struct view text) {
    return (token.kind == TOKEN_WORD || token.kind == TOKEN_SYMBOL) && view_equal_ignoring_case(token.text, text);
}

bool grammar_sees(const struct grammar *grammar, struct view text) {
    return token_is(grammar->token, text);
}

bool grammar_accept(struct grammar *grammar, struct view text) {
    const bool is_there = grammar_sees(grammar, text);
    if (is_there) {
        grammar_advance(grammar);
    }
    return is_there;
}

void grammar_expect(struct grammar *grammar, struct view text) {
    if (!grammar_accept(grammar, text)) {
        grammar_fail_syntax(grammar);
    }
}

void grammar_expect_end(struct grammar *grammar) {
    if (grammar->token.kind != TOKEN_END) {
        grammar_fail_syntax(grammar);
    }
}

/* ---- errors ---- */

void grammar_fail(struct grammar *grammar, struct view problem) {
    grammar->problem = grammar->problem.size > 0 ? grammar->problem : problem;
}

static void give_up(struct grammar *grammar, struct view problem) {
    grammar->problem = grammar->has_syntax_error ? grammar->problem : problem;
    grammar->has_syntax_error = true;
    grammar->token = (struct token){TOKEN_END, view_slice(grammar->text, grammar->text.size, 0)};
}

void grammar_fail_syntax(struct grammar *grammar) {
    if (grammar->has_syntax_error) {
        return;
    }
    const struct view next = token_after(grammar, grammar->token).text;
    const uint8_t *start = grammar->previous.text.data;
    give_up(grammar, FORMAT(grammar->arena, "Syntax error; token: \"%\", near: \"%\"",
                            grammar->token.kind == TOKEN_END ? VIEW("<EOF>") : grammar->token.text,
                            view_of(start, (size_t)(next.data - start) + next.size)));
}

/* ---- checks of operators and functions ---- */

static struct view value_text(struct attribute value, struct arena *arena) {
    const struct view text = value.type == ATTRIBUTE_NUMBER
                                 ? number_text(value.bytes, arena_take(arena, NUMBER_TEXT_BYTES_MAX))
                                 : value.bytes;
    return FORMAT(arena, "AttributeValue: {%:%}", attribute_type_name(value.type), text);
}

static void check_bounds(struct grammar *grammar, struct attribute low, struct attribute high) {
    if (attribute_exists(low) && attribute_exists(high) &&
        (low.type != high.type || view_compare(low.bytes, high.bytes) > 0)) {
        grammar_fail(grammar,
                     FORMAT(grammar->arena,
                            "The BETWEEN operator requires %; lower bound operand: %, upper bound operand: %",
                            low.type != high.type ? VIEW("same data type for lower and upper bounds")
                                                  : VIEW("upper bound to be greater than or equal to lower bound"),
                            value_text(low, grammar->arena), value_text(high, grammar->arena)));
    }
}

static bool type_suits(enum expression_kind kind, enum attribute_type type) {
    switch (kind) {
    case EXPRESSION_SIZE:
        return type != ATTRIBUTE_NUMBER && type != ATTRIBUTE_BOOL && type != ATTRIBUTE_NULL;
    case EXPRESSION_LIST_APPEND:
        return type == ATTRIBUTE_LIST;
    case EXPRESSION_PLUS:
    case EXPRESSION_MINUS:
        return type == ATTRIBUTE_NUMBER;
    case EXPRESSION_HAS_TYPE:
        return type == ATTRIBUTE_STRING;
    case EXPRESSION_BEGINS_WITH:
        return type == ATTRIBUTE_STRING || type == ATTRIBUTE_BINARY;
    default:
        return kind < EXPRESSION_LESS || kind > EXPRESSION_BETWEEN || attribute_type_is_ordered(type);
    }
}

static void fail_misused(struct grammar *grammar, const struct expression *function) {
    grammar_fail(grammar,
                 FORMAT(grammar->arena, "The function is not allowed to be used this way in an expression; function: %",
                        expression_kind_name(function->kind)));
}

static void check_operand(struct grammar *grammar, const struct expression *parent, uint32_t index) {
    const struct expression *operand = parent->operands[index];
    const struct view name = expression_kind_name(parent->kind);
    const bool needs_path = parent->kind == EXPRESSION_IF_NOT_EXISTS ||
                            (parent->kind >= EXPRESSION_EXISTS && parent->kind <= EXPRESSION_HAS_TYPE);
    const enum attribute_type type = operand->kind == EXPRESSION_SIZE ? ATTRIBUTE_NUMBER : operand->value.type;
    if (expression_is_condition(operand)) {
        fail_misused(grammar, operand);
    } else if (index == 0 && needs_path && operand->kind != EXPRESSION_PATH) {
        grammar_fail(grammar, FORMAT(grammar->arena,
                                     "Operator or function requires a document path; operator or function: %", name));
    } else if (type != ATTRIBUTE_MISSING && !type_suits(parent->kind, type)) {
        grammar_fail(grammar,
                     FORMAT(grammar->arena,
                            "Incorrect operand type for operator or function; operator or function: %, operand type: %",
                            name, attribute_type_name(type)));
    } else if (parent->kind == EXPRESSION_HAS_TYPE && type == ATTRIBUTE_STRING &&
               attribute_type_named(operand->value.bytes) == ATTRIBUTE_MISSING) {
        grammar_fail(grammar,
                     FORMAT(grammar->arena,
                            "Invalid attribute type name found; type: %, valid types: { B,NULL,SS,BOOL,L,BS,N,NS,S,M }",
                            operand->value.bytes));
    } else if (index > 0 && expression_is_condition(parent) && operand->kind == EXPRESSION_PATH &&
               path_compare(operand->path, parent->operands[0]->path) == 0) {
        grammar_fail(grammar,
                     FORMAT(grammar->arena,
                            "The first operand must be distinct from the remaining operands for this operator or "
                            "function; operator: %, first operand: %",
                            name, path_text(operand->path, grammar->arena)));
    }
}

static struct expression *checked(struct grammar *grammar, struct expression *expression) {
    if (!expression_kind_takes(expression->kind, expression->count)) {
        grammar_fail(grammar, FORMAT(grammar->arena,
                                     "Incorrect number of operands for operator or function; operator or function: %, "
                                     "number of operands: %",
                                     expression_kind_name(expression->kind),
                                     text_of_integer(grammar->arena, expression->count)));
        return expression;
    }
    if (expression->count > 1 + IN_OPERANDS_MAX) {
        grammar_fail(grammar,
                     FORMAT(grammar->arena, "The IN operator is provided with too many operands; number of operands: %",
                            text_of_integer(grammar->arena, expression->count - 1)));
    }
    for (uint32_t i = 0; i < expression->count && grammar->problem.size == 0; i++) {
        check_operand(grammar, expression, i);
    }
    if (expression->kind == EXPRESSION_BETWEEN) {
        check_bounds(grammar, expression->operands[1]->value, expression->operands[2]->value);
    }
    return expression;
}

/* ---- operands ---- */

static bool sees_name(const struct grammar *grammar) {
    static const char *const keywords[] = {"AND", "OR", "NOT", "BETWEEN", "IN", "SET", "ADD", "DELETE"};
    for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++) {
        if (grammar_sees(grammar, view_of_string(keywords[i]))) {
            return false;
        }
    }
    return grammar->token.kind == TOKEN_WORD || grammar->token.kind == TOKEN_NAME;
}

static struct path_step take_named_step(struct grammar *grammar) {
    if (!sees_name(grammar)) {
        grammar_fail_syntax(grammar);
        return (struct path_step){.name = VIEW("?")};
    }
    return (struct path_step){.name = grammar->dialect->take_name(grammar)};
}

static struct path_step take_index(struct grammar *grammar) {
    uint64_t index = 0;
    struct path_step step = {0};
    if (grammar->dialect->is_partiql && grammar->token.kind == TOKEN_VALUE) {
        step.name = grammar->dialect->take_name(grammar);
    } else if (grammar->token.kind == TOKEN_NUMBER && view_to_uint64(grammar->token.text, &index) &&
               index <= UINT32_MAX) {
        step.index = (uint32_t)index;
        grammar_advance(grammar);
    } else {
        grammar_fail_syntax(grammar);
    }
    grammar_expect(grammar, VIEW("]"));
    return step;
}

struct expression *grammar_path(struct grammar *grammar) {
    struct expression *expression = expression_new(EXPRESSION_PATH, NULL, NULL, grammar->arena);
    struct path *path = &expression->path;
    for (bool is_index = false;;) {
        path->steps = arena_grow(grammar->arena, path->steps, path->count, sizeof(*path->steps));
        path->steps[path->count++] = is_index ? take_index(grammar) : take_named_step(grammar);
        is_index = grammar_accept(grammar, VIEW("["));
        if (!is_index && !grammar_accept(grammar, VIEW("."))) {
            break;
        }
    }
    if (path->count > ITEM_LEVELS_MAX) {
        grammar_fail(grammar, FORMAT(grammar->arena, "The document path has too many nesting levels; nesting levels: %",
                                     text_of_integer(grammar->arena, path->count)));
    }
    return expression;
}

/* Returns EXPRESSION_KINDS if there is no such function. Only PartiQL ignores the letter case of functions. */
static enum expression_kind find_function(const struct grammar *grammar, struct view name) {
    static const enum expression_kind functions[] = {
        EXPRESSION_SIZE,       EXPRESSION_IF_NOT_EXISTS, EXPRESSION_LIST_APPEND, EXPRESSION_EXISTS,
        EXPRESSION_NOT_EXISTS, EXPRESSION_HAS_TYPE,      EXPRESSION_BEGINS_WITH, EXPRESSION_CONTAINS};
    static const struct {
        const char *name;
        enum expression_kind kind;
    } of_partiql[] = {{"exists", EXPRESSION_EXISTS},
                      {"missing", EXPRESSION_NOT_EXISTS},
                      {"set_add", EXPRESSION_ADD},
                      {"set_delete", EXPRESSION_DELETE}};
    const bool is_partiql = grammar->dialect->is_partiql;
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        const struct view known = expression_kind_name(functions[i]);
        if (is_partiql ? view_equal_ignoring_case(name, known) : view_equal(name, known)) {
            return functions[i];
        }
    }
    for (size_t i = 0; is_partiql && i < sizeof(of_partiql) / sizeof(of_partiql[0]); i++) {
        if (view_equal_ignoring_case(name, view_of_string(of_partiql[i].name))) {
            return of_partiql[i].kind;
        }
    }
    return EXPRESSION_KINDS;
}

static struct expression *take_operand(struct grammar *grammar);
static struct expression *take_disjunction(struct grammar *grammar);

static void take_operands(struct grammar *grammar, struct expression *expression, struct view closer) {
    do {
        expression_add(expression, take_operand(grammar), grammar->arena);
    } while (grammar_accept(grammar, VIEW(",")));
    grammar_expect(grammar, closer);
}

static struct expression *take_function(struct grammar *grammar) {
    const struct view name = grammar->token.text;
    const enum expression_kind kind = find_function(grammar, name);
    const bool is_of_update =
        kind == EXPRESSION_IF_NOT_EXISTS || kind == EXPRESSION_LIST_APPEND || kind >= EXPRESSION_SET;
    if (kind == EXPRESSION_KINDS) {
        grammar_fail(grammar, FORMAT(grammar->arena, "Invalid function name; function: %", name));
    } else if (is_of_update != grammar->is_in_update) {
        grammar_fail(grammar, FORMAT(grammar->arena, "The function is not allowed in % expression; function: %",
                                     grammar->is_in_update ? VIEW("an update") : VIEW("a condition"), name));
    } else if (kind >= EXPRESSION_SET && grammar->depth > 1) {
        grammar_fail(grammar,
                     FORMAT(grammar->arena, "The function must be the whole value of a SET; function: %", name));
    }
    struct expression *call =
        expression_new(kind == EXPRESSION_KINDS ? EXPRESSION_CONTAINS : kind, NULL, NULL, grammar->arena);
    grammar_advance(grammar);
    grammar_advance(grammar);
    take_operands(grammar, call, VIEW(")"));
    return checked(grammar, call);
}

static struct expression *take_parenthesized(struct grammar *grammar) {
    struct expression *inner = grammar->is_in_update ? grammar_update_value(grammar) : take_disjunction(grammar);
    grammar_expect(grammar, VIEW(")"));
    if (inner->has_parentheses && !grammar->dialect->is_partiql) {
        grammar_fail(grammar, VIEW("The expression has redundant parentheses;"));
    }
    inner->has_parentheses = true;
    return inner;
}

static void descend(struct grammar *grammar) {
    if (++grammar->depth > EXPRESSION_DEPTH_MAX / 2) {
        give_up(grammar, VIEW("The expression is nested too deeply; the limit is 300 levels"));
    }
}

/* What it finds in parentheses may also be a condition. */
static struct expression *take_operand(struct grammar *grammar) {
    struct expression *operand;
    descend(grammar);
    if (grammar_accept(grammar, VIEW("("))) {
        operand = take_parenthesized(grammar);
    } else if (grammar->dialect->begins_value(grammar)) {
        operand = expression_of_value(grammar->dialect->take_value(grammar), grammar->arena);
    } else if (grammar->token.kind == TOKEN_WORD && token_is(token_after(grammar, grammar->token), VIEW("("))) {
        operand = take_function(grammar);
    } else {
        operand = grammar_path(grammar);
    }
    grammar->depth--;
    return operand;
}

struct expression *grammar_update_value(struct grammar *grammar) {
    const bool was_in_update = grammar->is_in_update;
    grammar->is_in_update = true;
    struct expression *value = take_operand(grammar);
    const bool adds = grammar_accept(grammar, VIEW("+"));
    if (adds || grammar_accept(grammar, VIEW("-"))) {
        value = expression_new(adds ? EXPRESSION_PLUS : EXPRESSION_MINUS, value, NULL, grammar->arena);
        expression_add(value, take_operand(grammar), grammar->arena);
        (void)checked(grammar, value);
    }
    grammar->is_in_update = was_in_update;
    return value;
}

/* ---- conditions ---- */

static struct expression *negated_if(struct grammar *grammar, bool negates, struct expression *condition) {
    return negates ? expression_new(EXPRESSION_NOT, condition, NULL, grammar->arena) : condition;
}

static enum attribute_type take_type(struct grammar *grammar) {
    static const struct {
        const char *name;
        enum attribute_type type;
    } types[] = {{"NULL", ATTRIBUTE_NULL},   {"STRING", ATTRIBUTE_STRING}, {"DECIMAL", ATTRIBUTE_NUMBER},
                 {"BLOB", ATTRIBUTE_BINARY}, {"BOOL", ATTRIBUTE_BOOL},     {"BOOLEAN", ATTRIBUTE_BOOL},
                 {"LIST", ATTRIBUTE_LIST},   {"TUPLE", ATTRIBUTE_MAP},     {"STRUCT", ATTRIBUTE_MAP}};
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (grammar_accept(grammar, view_of_string(types[i].name))) {
            return types[i].type;
        }
    }
    grammar_expect(grammar, VIEW("MISSING"));
    return ATTRIBUTE_MISSING;
}

/* PartiQL's IS [NOT] MISSING, and IS [NOT] with a type. */
static struct expression *take_is(struct grammar *grammar, struct expression *subject) {
    const bool negates = grammar_accept(grammar, VIEW("NOT"));
    const enum attribute_type type = take_type(grammar);
    struct expression *test = expression_new(EXPRESSION_NOT_EXISTS, subject, NULL, grammar->arena);
    if (type != ATTRIBUTE_MISSING) {
        const struct attribute name = {ATTRIBUTE_STRING, attribute_type_name(type)};
        test->kind = EXPRESSION_HAS_TYPE;
        expression_add(test, expression_of_value(name, grammar->arena), grammar->arena);
    }
    return negated_if(grammar, negates, checked(grammar, test));
}

/* Returns the subject itself if no operator follows. */
static struct expression *take_comparison(struct grammar *grammar) {
    struct expression *subject = take_operand(grammar);
    const bool is_partiql = grammar->dialect->is_partiql;
    if (is_partiql && grammar_accept(grammar, VIEW("IS"))) {
        return take_is(grammar, subject);
    }
    const bool negates = is_partiql && grammar_accept(grammar, VIEW("NOT"));
    enum expression_kind kind = negates                             ? EXPRESSION_BETWEEN
                                : grammar_sees(grammar, VIEW("!=")) ? EXPRESSION_NOT_EQUAL
                                                                    : EXPRESSION_EQUAL;
    while (kind <= EXPRESSION_IN && !grammar_accept(grammar, expression_kind_name(kind)) &&
           (negates || !grammar_accept(grammar, VIEW("!=")))) {
        kind++;
    }
    if (kind > EXPRESSION_IN) {
        if (negates) {
            grammar_fail_syntax(grammar);
        }
        return subject;
    }
    struct expression *comparison = expression_new(kind, subject, NULL, grammar->arena);
    if (kind == EXPRESSION_IN && is_partiql && grammar_accept(grammar, VIEW("["))) {
        take_operands(grammar, comparison, VIEW("]"));
    } else if (kind == EXPRESSION_IN) {
        grammar_expect(grammar, VIEW("("));
        take_operands(grammar, comparison, VIEW(")"));
    } else {
        expression_add(comparison, take_operand(grammar), grammar->arena);
    }
    if (kind == EXPRESSION_BETWEEN) {
        grammar_expect(grammar, VIEW("AND"));
        expression_add(comparison, take_operand(grammar), grammar->arena);
    }
    const struct attribute value = comparison->operands[1]->value;
    if (is_partiql && kind <= EXPRESSION_NOT_EQUAL && expression_is_condition(subject) &&
        value.type == ATTRIBUTE_BOOL) {
        return negated_if(grammar, (kind == EXPRESSION_EQUAL) != view_equal(value.bytes, VIEW("\1")), subject);
    }
    return negated_if(grammar, negates, checked(grammar, comparison));
}

static struct expression *as_condition(struct grammar *grammar, struct expression *expression) {
    if (expression->kind == EXPRESSION_PATH || expression->kind == EXPRESSION_VALUE) {
        grammar_fail_syntax(grammar);
    } else if (!expression_is_condition(expression)) {
        fail_misused(grammar, expression);
    }
    return expression;
}

static struct expression *take_negation(struct grammar *grammar) {
    if (!grammar_accept(grammar, VIEW("NOT"))) {
        return take_comparison(grammar);
    }
    descend(grammar);
    struct expression *negated = as_condition(grammar, take_negation(grammar));
    grammar->depth--;
    return negated_if(grammar, true, negated);
}

static struct expression *take_chain(struct grammar *grammar, enum expression_kind kind) {
    struct expression *chain = NULL;
    for (;;) {
        struct expression *next = kind == EXPRESSION_OR ? take_chain(grammar, EXPRESSION_AND) : take_negation(grammar);
        const bool goes_on = grammar_sees(grammar, expression_kind_name(kind));
        chain =
            expression_join(kind, chain, goes_on || chain != NULL ? as_condition(grammar, next) : next, grammar->arena);
        if (!grammar_accept(grammar, expression_kind_name(kind))) {
            return chain;
        }
    }
}

static struct expression *take_disjunction(struct grammar *grammar) {
    return take_chain(grammar, EXPRESSION_OR);
}

struct expression *grammar_condition(struct grammar *grammar) {
    return as_condition(grammar, take_disjunction(grammar));
}
