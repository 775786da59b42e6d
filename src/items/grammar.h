/* The tokens, operands and conditions that expressions (items/parser.h) and PartiQL (items/statement.h) share.
 *
 * Parsing goes on after an error, and then builds harmless nonsense, so that no caller has to check each step. After a
 * syntax error the parser sees only the end of the text. A syntax error is reported in preference to any other. */
#ifndef GRAMME_ITEMS_GRAMMAR_H
#define GRAMME_ITEMS_GRAMMAR_H

#include "items/expression.h"

enum token_kind {
    TOKEN_END,
    TOKEN_WORD,
    TOKEN_NUMBER,
    TOKEN_SYMBOL,
    TOKEN_NAME,  /* #name in an expression, or "name" in a statement */
    TOKEN_VALUE, /* :value in an expression, or 'text' in a statement */
};

struct token {
    enum token_kind kind;
    struct view text; /* as written */
};

struct grammar;

struct dialect {
    bool is_partiql;
    /* Each is called at the first token of its construct, and consumes it. */
    struct view (*take_name)(struct grammar *grammar);
    bool (*begins_value)(const struct grammar *grammar);
    struct attribute (*take_value)(struct grammar *grammar);
};

struct grammar {
    const struct dialect *dialect;
    void *self; /* of the dialect */
    struct arena *arena;
    struct view text;
    struct token previous;
    struct token token;
    uint32_t depth;
    bool is_in_update;
    bool has_syntax_error;
    struct view problem;
};

void grammar_begin(struct grammar *grammar, const struct dialect *dialect, void *self, struct view text,
                   struct arena *arena);
void grammar_advance(struct grammar *grammar);
/* These compare with a symbol, or with a keyword in any letter case. */
bool grammar_sees(const struct grammar *grammar, struct view text);
bool grammar_accept(struct grammar *grammar, struct view text);
void grammar_expect(struct grammar *grammar, struct view text);
void grammar_expect_end(struct grammar *grammar);
void grammar_fail(struct grammar *grammar, struct view problem);
void grammar_fail_syntax(struct grammar *grammar);

struct expression *grammar_path(struct grammar *grammar);
struct expression *grammar_condition(struct grammar *grammar);
/* The right side of SET. */
struct expression *grammar_update_value(struct grammar *grammar);

#endif
