/* The arguments of commands, as COMMAND DOCS describes them. Each command has one line of syntax in tables/syntax.c:
 *
 *      key             a value; its name gives its type (syntax.c lists the names that are not strings)
 *      NX              a keyword: any word that does not begin with a lower-case letter
 *      [a b]           an optional part
 *      (a b)           a required part
 *      a | b           alternatives, inside either kind of brackets
 *      a...            the word or the brackets before the dots can be repeated
 *
 * The syntax only documents a command. Its handler does the parsing. */
#ifndef GRAMME_FRONT_SYNTAX_H
#define GRAMME_FRONT_SYNTAX_H

#include "base/buffer.h"
#include "front/command.h"

struct syntax_row {
    const char *name; /* as in command_full_name() */
    const char *syntax;
};

const struct syntax_row *syntax_table(size_t *ret_count);
/* Returns NULL if the command takes no arguments. */
const char *syntax_of(const struct command *command);
/* Writes the value of `arguments` in COMMAND DOCS. The command has `key_specification_count` entries in COMMAND INFO,
 * to which its keys refer in their order. */
void syntax_write_arguments(struct buffer *reply, const char *syntax, size_t key_specification_count, int protocol);

#endif
