/* SHA-1 (RFC 3174): the name that Redis gives to a script. Not for secrets: whoever wants two texts of one digest can
 * make them. */
#ifndef GRAMME_BASE_HASHING_SHA1_H
#define GRAMME_BASE_HASHING_SHA1_H

#include "base/view.h"

enum { SHA1_BYTES = 20, SHA1_TEXT_BYTES = 40 };

/* The digest in lower-case hexadecimal digits, without a zero at the end. */
void sha1_text(struct view bytes, char ret[SHA1_TEXT_BYTES]);

#endif
