/* Turns the bytes of a text file into text. */
#ifndef GRAMME_SERVER_CONFIG_ENCODING_H
#define GRAMME_SERVER_CONFIG_ENCODING_H

#include "base/buffer.h"

/* Appends the text without its byte order mark, and converts UTF-16 and UTF-32 to UTF-8. A file without a mark is
 * appended as it is. Returns false if the bytes do not match their mark, or if the text has a zero byte. */
bool encoding_read(struct view bytes, struct buffer *text);

#endif
