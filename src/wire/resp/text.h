/* Text for people and for Redis clients: numbers in words, lines of INFO. */
#ifndef GRAMME_WIRE_RESP_TEXT_H
#define GRAMME_WIRE_RESP_TEXT_H

#include "base/text/decimal.h"
#include "base/figure.h"

void text_append_hexadecimal(struct buffer *text, uint64_t number); /* 16 digits */
void text_append_upper(struct buffer *text, struct view word);
/* "name:number\r\n" */
void text_append_line(struct buffer *text, struct view name, uint64_t number);
/* Takes figures as such lines, onto the end of the text. */
struct figure_list text_figures(struct buffer *text);

/* Appends a paragraph of the manual, wrapped. Every line but the first starts with `indent`. */
void text_append_wrapped(struct buffer *text, struct view paragraph, struct view indent);
/* Appends each line of `paragraphs` as a wrapped paragraph after an empty line. */
void text_append_paragraphs(struct buffer *text, const char *paragraphs);

#endif
