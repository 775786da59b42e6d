/* Turns the bytes of a text file into text. The byte order mark is dropped, and UTF-16 and UTF-32 are converted to
 * UTF-8. The bytes of a file without a mark stay as they are. */
#ifndef GRAMME_SERVER_CONFIG_ENCODING_H
#define GRAMME_SERVER_CONFIG_ENCODING_H

#include "base/buffer.h"

#include <iconv.h>

/* For a file that is read in parts. Starts as zero. */
struct text_decoder {
    bool has_begun;
    bool converts;
    iconv_t converter;
};

/* Appends the text, and leaves an incomplete last character in `bytes`. The first part must have the whole mark.
 * Returns false if the bytes do not match their mark. */
bool text_decoder_read(struct text_decoder *decoder, struct view *bytes, struct buffer *text);
void text_decoder_release(struct text_decoder *decoder);

/* Appends the text of a whole file. Returns false if the bytes do not match their mark, or if the text has a zero
 * byte. */
bool encoding_read(struct view bytes, struct buffer *text);

#endif
