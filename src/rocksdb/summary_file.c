#include "rocksdb/summary_file.h"

#include "rocksdb/wal/journal_frame.h"
#include "rocksdb/small_file.h"
#include "store/summary_log.h"

#define FILE_NAME "summaries"

enum { SLACK_BYTES = 256 * 1024, PIECE_HEAD_BYTES = 3 * sizeof(uint64_t) };

/* Appends the notes of the valid pieces. They are moved within `log`, so that the file is in memory only once. */
static struct summary_file load(const char *folder, struct buffer *log) {
    struct summary_file file = {0};
    size_t end = buffer_size(log);
    (void)small_file_read(folder, FILE_NAME, log);
    struct reader reader = reader_of(view_slice(buffer_view(log), end, buffer_size(log) - end));
    while (reader_left(&reader) >= PIECE_HEAD_BYTES) {
        uint64_t seed = read_u64(&reader);
        uint64_t checksum = read_u64(&reader);
        struct view notes = read_bytes(&reader, read_u64(&reader));
        if (reader.failed || notes.size == 0 || hash64(notes, seed) != checksum) {
            break;
        }
        memmove(log->data + log->begin + end, notes.data, notes.size);
        end += notes.size;
        file = (struct summary_file){reader.position, file.bytes == 0 ? reader.position : file.compacted_bytes, seed};
    }
    buffer_truncate(log, end);
    return file;
}

static void collect(struct buffer *log, const struct journal_volume *volume) {
    struct view bytes = view_of(volume->generation.image, atomic_load(&volume->written));
    struct journal_frame frame;
    for (size_t at = JOURNAL_HEAD_BYTES; journal_frame_find(bytes, at, volume->seed, &frame);
         at = frame.at + JOURNAL_FRAME_BYTES + frame.body.size) {
        if (!frame.is_body_damaged) {
            summary_log_collect(log, frame.body);
        }
    }
}

void summary_file_open(struct summary_file *file, const struct journal *journal, struct buffer *log) {
    *file = load(journal->path, log);
    for (const struct journal_volume *done = NULL; done != journal_newest(journal);) {
        const struct journal_volume *volume = journal_newest(journal);
        while (journal_older(volume) != done) {
            volume = journal_older(volume);
        }
        if (volume->seed != file->last_seed) {
            collect(log, volume);
        }
        done = volume;
    }
}

static int write_piece(const char *folder, size_t offset, uint64_t seed, struct view notes) {
    struct buffer piece = {0};
    write_u64(&piece, seed);
    write_u64(&piece, hash64(notes, seed));
    write_u64(&piece, notes.size);
    buffer_append_view(&piece, notes);
    int error = offset == 0 ? small_file_replace(folder, FILE_NAME, buffer_view(&piece))
                            : small_file_write_at(folder, FILE_NAME, offset, buffer_view(&piece));
    buffer_release(&piece);
    return error;
}

void summary_file_append(struct summary_file *file, const char *folder, const struct journal_volume *volume) {
    struct buffer log = {0};
    if (volume->seed == file->last_seed) {
        return;
    }
    collect(&log, volume);
    size_t offset = file->bytes;
    if (offset + buffer_size(&log) > file->compacted_bytes + file->compacted_bytes / 2 + SLACK_BYTES) {
        buffer_clear(&log);
        (void)load(folder, &log);
        collect(&log, volume);
        summary_log_compact(&log);
        offset = 0;
    }
    if (buffer_size(&log) > 0 && write_piece(folder, offset, volume->seed, buffer_view(&log)) == 0) {
        size_t bytes = offset + PIECE_HEAD_BYTES + buffer_size(&log);
        *file = (struct summary_file){bytes, offset == 0 ? bytes : file->compacted_bytes, volume->seed};
    }
    buffer_release(&log);
}
