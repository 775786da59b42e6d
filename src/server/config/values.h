/* What one word of a configuration may be. All take the name by which messages call the value; on failure *ret is
 * undefined and the parser has its error. Internal to the configuration reader. */
#ifndef GRAMME_SERVER_CONFIG_VALUES_H
#define GRAMME_SERVER_CONFIG_VALUES_H

#include "server/config/parser.h"

bool parse_number(struct parser *parser, const char *name, struct view word, uint32_t low, uint32_t high,
                  uint32_t *ret);
/* From `least` bytes to 4 TiB. */
bool parse_size(struct parser *parser, const char *name, struct view word, uint64_t least, uint64_t *ret);
/* If the two words are a size or a time, such as 512 MB, joins them in *number and returns true. */
bool value_take_unit(struct parser *parser, struct view *number, struct view unit);
/* The place of the word among the choices, which end with NULL. */
bool parse_choice(struct parser *parser, const char *name, struct view word, const char *const *choices, int *ret);
bool parse_hex16(struct parser *parser, const char *name, struct view word, uint8_t ret[16]);
/* Any bytes but none, with a zero behind them. */
bool parse_text(struct parser *parser, const char *name, struct view word, char *ret, size_t size);
/* What goes into the membership log, which is stricter than paths and prefixes need to be. */
bool parse_plain(struct parser *parser, const char *name, struct view word, char *ret, size_t size);
/* HOST:PORT; `ret` has MEMBER_ADDRESS_SIZE. */
bool parse_address(struct parser *parser, const char *name, struct view word, char *ret);

#endif
