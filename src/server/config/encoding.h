/* Files as editors save them: with a mark that tells the encoding, or in UTF-16. */
#ifndef GRAMME_SERVER_CONFIG_ENCODING_H
#define GRAMME_SERVER_CONFIG_ENCODING_H

#include "base/buffer.h"
#include "base/utf8.h"

enum encoding { ENCODING_AS_IT_IS, ENCODING_UTF16, ENCODING_UNKNOWN };

/* Appends the text without its mark (U+FEFF), and UTF-16 as UTF-8. What has no mark and no zero bytes is appended as it
 * is, since names of folders and keys may have any bytes. ENCODING_UNKNOWN: UTF-32, or UTF-16 that is cut or damaged;
 * what was appended ends there. */
enum encoding encoding_read(struct view bytes, struct buffer *text);

#endif
