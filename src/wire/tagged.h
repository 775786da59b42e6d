/* Tagged fields are how a message grows. A reader looks up the tags that it knows, and so skips all others:
 *
 *      fields = (varint tag, sized value)*
 *
 * Any message can end with such a list (wire/frame.h). Each kind of message numbers its own tags, and never gives a
 * released tag another meaning. A field that a receiver must not skip also needs a new protocol version. */
#ifndef GRAMME_WIRE_TAGGED_H
#define GRAMME_WIRE_TAGGED_H

#include "base/codec.h"

void tagged_write(struct buffer *buffer, uint64_t tag, struct view value);
/* The value is a varint. */
void tagged_write_number(struct buffer *buffer, uint64_t tag, uint64_t number);

/* The value of the first field with the tag. It is empty if there is none before the end or a malformed field. */
struct view tagged_value(struct view fields, uint64_t tag);
/* 0 if the value is missing or is not a varint. */
uint64_t tagged_number(struct view fields, uint64_t tag);

#endif
