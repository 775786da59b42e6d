/* Reads a text file, which may be compressed (unpacker.h) and may have a byte order mark (encoding.h). */
#ifndef GRAMME_CLI_DYNAMODB_FILES_TEXT_READER_H
#define GRAMME_CLI_DYNAMODB_FILES_TEXT_READER_H

#include "cli/copy/unpacker.h"
#include "server/config/encoding.h"

struct text_reader {
    const char *path;
    uint64_t line; /* the number of the last line from text_reader_next_line() */
    struct unpacker unpacker;
    struct text_decoder decoder;
    struct buffer bytes; /* unpacked, but not yet decoded */
    uint64_t decoded_bytes;
    struct buffer text;
    size_t taken; /* the bytes at the start of `text` that the last call has returned */
};

/* Call text_reader_close() in either case. */
bool text_reader_open(struct text_reader *reader, struct job *job, const char *path);
void text_reader_close(struct text_reader *reader);

/* Both return false at the end, or if the job has failed. The text is valid until the next call. */
bool text_reader_next_part(struct text_reader *reader, struct view *ret_text);
/* Skips blank lines. */
bool text_reader_next_line(struct text_reader *reader, struct view *ret_line);

#endif
