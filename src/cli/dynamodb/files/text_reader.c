#include "cli/dynamodb/files/text_reader.h"

#include <ctype.h>
#include <inttypes.h>

enum { LINE_BYTES_MAX = 16 * 1024 * 1024 };

static void check_format(const struct text_reader *reader, struct view start) {
    const char *packing = describe_unsupported_packing(start);
    if (packing != NULL) {
        job_fail(reader->unpacker.job, "%s %s", reader->path, packing);
    } else if (view_starts_with(start, VIEW("$ion")) || view_starts_with(start, VIEW("\xe0\x01\x00\xea"))) {
        job_fail(reader->unpacker.job, "%s is in the Amazon Ion format; export the table again as DYNAMODB_JSON",
                 reader->path);
    }
}

/* Returns false at the end of the file, and after a failure. */
static bool read_more(struct text_reader *reader) {
    struct job *job = reader->unpacker.job;
    if (!unpacker_read(&reader->unpacker, &reader->bytes)) {
        return buffer_size(&reader->bytes) > 0 &&
               job_fail(job, "%s ends in the middle of a character, so it is truncated or mixes encodings",
                        reader->path);
    }
    struct view rest = buffer_view(&reader->bytes);
    if (reader->decoded_bytes == 0) {
        check_format(reader, rest);
    }
    const bool is_valid = text_decoder_read(&reader->decoder, &rest, &reader->text);
    const size_t decoded = buffer_size(&reader->bytes) - rest.size;
    buffer_consume(&reader->bytes, decoded);
    reader->decoded_bytes += decoded;
    if (!is_valid) {
        job_fail(job, "%s, byte %" PRIu64 ": the text does not match its byte order mark; save it again as UTF-8",
                 reader->path, reader->decoded_bytes);
    }
    return job_ok(job);
}

bool text_reader_open(struct text_reader *reader, struct job *job, const char *path) {
    *reader = (struct text_reader){.path = path};
    return unpacker_open(&reader->unpacker, job, path);
}

void text_reader_close(struct text_reader *reader) {
    unpacker_close(&reader->unpacker);
    text_decoder_release(&reader->decoder);
    buffer_release(&reader->bytes);
    buffer_release(&reader->text);
}

bool text_reader_next_part(struct text_reader *reader, struct view *ret_text) {
    buffer_consume(&reader->text, reader->taken);
    const bool has_more = read_more(reader);
    *ret_text = buffer_view(&reader->text);
    reader->taken = ret_text->size;
    return has_more;
}

/* Returns the size of the next line with its line feed, or 0 at the end. */
static size_t find_line(struct text_reader *reader) {
    size_t searched = 0;
    do {
        const struct view text = buffer_view(&reader->text);
        if (searched < text.size) {
            searched += view_find(view_from(text, searched), '\n');
        }
        if (searched < text.size) {
            return searched + 1;
        }
        if (searched > LINE_BYTES_MAX) {
            job_fail(reader->unpacker.job, "%s, line %" PRIu64 ": longer than 16 MiB", reader->path, reader->line);
            return 0;
        }
    } while (read_more(reader));
    return searched;
}

bool text_reader_next_line(struct text_reader *reader, struct view *ret_line) {
    while (job_ok(reader->unpacker.job)) {
        buffer_consume(&reader->text, reader->taken);
        reader->line++;
        reader->taken = find_line(reader);
        if (reader->taken == 0) {
            return false;
        }
        *ret_line = view_slice(buffer_view(&reader->text), 0, reader->taken);
        while (ret_line->size > 0 && isspace(ret_line->data[ret_line->size - 1])) {
            ret_line->size--;
        }
        if (ret_line->size > 0) {
            return job_ok(reader->unpacker.job);
        }
    }
    return false;
}
