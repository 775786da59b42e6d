/* Reads the journal's files after a start. A frame that isn't whole is one of two things:
 *
 *      torn       the machine stopped before it was synced, and nobody was told that it is safe. All that was written
 *                 behind it goes too, or a write would outlive what was written before it.
 *      damaged    it had been synced, as a later frame tells. It is lost, and that is reported. Of later frames,
 *                 only the patches that build on it are lost too (rocksdb/wal/patch_chain.h).
 *
 * A power failure may also take the end of a volume without a trace, or all of it. So a volume counts after one if it,
 * or a newer one, says that all before it had been synced; the others were never synced themselves (journal_prove()).
 */
#include "rocksdb/wal/journal_correction.h"
#include "rocksdb/wal/journal_files.h"
#include "rocksdb/wal/journal_frame.h"

#include "base/heap.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILES_MOST = 1024, LINE_BYTES = 320 };

#define CORRECTION_BUDGET_BYTES (UINT64_C(16) << 30)

struct found_file {
    uint64_t number;
    uint64_t seed;
    struct journal_volume *volume;
    uint32_t records;
    uint32_t corrected_bits;
    size_t synced;       /* bytes that later frames know to have been synced */
    bool follows_synced; /* so were all older files */
};

struct loss {
    uint64_t gaps;
    uint64_t bytes;
    uint64_t frames; /* that are whole */
};

static int compare_files(const void *left, const void *right) {
    const struct found_file *a = left;
    const struct found_file *b = right;
    return a->number < b->number ? -1 : a->number > b->number;
}

static size_t list_files(const char *path, struct found_file *files) {
    size_t count = 0;
    DIR *folder = opendir(path);
    const struct dirent *entry;
    while (folder != NULL && count < FILES_MOST && (entry = readdir(folder)) != NULL) {
        count += journal_file_parse(entry->d_name, &files[count].number, &files[count].seed) ? 1 : 0;
    }
    if (folder != NULL) {
        closedir(folder);
    }
    qsort(files, count, sizeof(*files), compare_files);
    return count;
}

static struct view bytes_of(const struct found_file *file) {
    return view_of(file->volume->generation.image, file->volume->generation.bytes);
}

static bool read_all(int descriptor, uint8_t *to, size_t size) {
    while (size > 0) {
        ssize_t got = read(descriptor, to, size);
        if (got <= 0 && !(got < 0 && errno == EINTR)) {
            errno = got == 0 ? EIO : errno;
            return false;
        }
        to += got > 0 ? got : 0;
        size -= got > 0 ? (size_t)got : 0;
    }
    return true;
}

/* What its frames tell, and how many records they have. */
static void examine(struct found_file *file, struct view bytes) {
    struct journal_frame frame;
    size_t at = JOURNAL_HEAD_BYTES;
    while (journal_frame_find(bytes, at, file->seed, &frame)) {
        struct leaf_entry entry;
        file->synced = frame.synced > file->synced ? frame.synced : file->synced;
        file->follows_synced = file->follows_synced || frame.follows_synced;
        for (size_t position = 0; position < frame.body.size && leaf_entry_read(frame.body, &position, &entry);) {
            file->records++;
        }
        at = frame.at + JOURNAL_FRAME_BYTES + frame.body.size;
    }
}

/* The image is the file, with room for the frame of journal_prove(); its index is made once it is known how large that
 * must be. */
static int load(const struct journal *journal, struct found_file *file) {
    char name[JOURNAL_NAME_BYTES];
    char path[JOURNAL_FILE_PATH_BYTES];
    struct stat status;
    journal_file_name(name, file->number, file->seed);
    journal_file_path(path, journal->path, name, "");
    int descriptor = open(path, (journal->options.is_read_only ? O_RDONLY : O_RDWR) | O_CLOEXEC);
    if (descriptor < 0 || fstat(descriptor, &status) != 0) {
        int error = errno;
        (void)(descriptor < 0 || close(descriptor));
        return error;
    }
    size_t size = (size_t)status.st_size;
    uint8_t *image = generation_map(size + JOURNAL_FRAME_BYTES);
    int error = read_all(descriptor, image, size) ? 0 : errno;
    if (error == 0) {
        file->corrected_bits = journal_correct_bits(image, size, file->seed, CORRECTION_BUDGET_BYTES);
        examine(file, view_of(image, size));
        file->volume = journal_volume_make(file->number, file->seed, 0, file->records);
        file->volume->generation.image = image;
        file->volume->generation.capacity = size + JOURNAL_FRAME_BYTES;
        file->volume->generation.bytes = size;
        file->volume->file = descriptor;
        return 0;
    }
    generation_unmap(image, size + JOURNAL_FRAME_BYTES);
    close(descriptor);
    return error;
}

static bool is_zeros(struct view bytes) {
    size_t at = 0;
    while (at < bytes.size && bytes.data[at] == 0) {
        at++;
    }
    return at == bytes.size;
}

/* Returns where it ends: what lies behind that was never synced, and does not count. */
static size_t take_frames(struct found_file *file, bool is_all_synced, struct loss *loss) {
    struct view bytes = bytes_of(file);
    struct journal_frame frame;
    size_t at = JOURNAL_HEAD_BYTES;
    while (at < bytes.size) {
        bool is_there = journal_frame_read(bytes, at, file->seed, &frame);
        size_t body_at = at + JOURNAL_FRAME_BYTES;
        if (is_there && !frame.is_body_damaged &&
            generation_add(&file->volume->generation, body_at, body_at + frame.body.size)) {
            loss->frames++;
            at = body_at + frame.body.size;
            continue;
        }
        if (!is_all_synced && at >= file->synced) {
            return at;
        }
        size_t from = is_there ? body_at + frame.body.size : at + 1;
        size_t next = journal_frame_find(bytes, from, file->seed, &frame) ? frame.at : bytes.size;
        loss->gaps++;
        loss->bytes += next - at;
        at = next;
    }
    return at;
}

/* What is dropped goes from the disk too, and durably: later frames will tell that all of this file was synced. */
static int cut(const struct journal *journal, struct journal_volume *volume, size_t end) {
    volume->generation.bytes = end;
    bool is_cut =
        journal->options.is_read_only || (ftruncate(volume->file, (off_t)end) == 0 && fdatasync(volume->file) == 0);
    return is_cut ? 0 : errno;
}

/* What was damaged stays beside the rest, under another name. */
static void report_loss(const struct journal *journal, const struct found_file *file, const struct loss *loss,
                        struct buffer *report) {
    char line[LINE_BYTES];
    char path[JOURNAL_FILE_PATH_BYTES];
    char kept[JOURNAL_FILE_PATH_BYTES];
    const char *name = file->volume->name;
    if (!journal->options.is_read_only) {
        journal_file_path(path, journal->path, name, "");
        journal_file_path(kept, journal->path, name, ".damaged");
        (void)!link(path, kept);
    }
    int size = snprintf(line, sizeof(line),
                        "%s is damaged in %" PRIu64 " places: %" PRIu64 " bytes of writes are lost, %" PRIu64
                        " batches are intact; the file is kept as %s.damaged\n",
                        name, loss->gaps, loss->bytes, loss->frames, name);
    buffer_append(report, line, (size_t)size);
}

static void drop(const struct journal *journal, struct found_file *file) {
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, journal->path, file->volume->name, "");
    if (!journal->options.is_read_only) {
        (void)unlink(path);
    }
    journal_volume_free(file->volume);
    file->volume = NULL;
}

static void take(struct journal *journal, struct found_file *file) {
    struct journal_volume *volume = file->volume;
    atomic_store(&volume->written, volume->generation.bytes);
    atomic_store(&volume->is_ended, true);
    journal->waiting++;
    /* The last process may have held its flushes. New writes need not wait for all of those. */
    journal->held += journal->waiting >= journal->options.waiting_most && journal->held < journal->options.held_max;
    journal_add_volume(journal, volume);
}

static size_t count_sure(const struct journal *journal, const struct found_file *files, size_t count) {
    while (journal->options.has_lost_power && count > 0 && !files[count - 1].follows_synced) {
        count--;
    }
    return count;
}

static void take_files(struct journal *journal, struct found_file *files, size_t count,
                       struct journal_recovery *recovery) {
    size_t sure = count_sure(journal, files, count);
    bool is_cut = false;
    for (size_t i = 0; i < count; i++) {
        struct loss loss = {0};
        bool is_all_synced = false;
        for (size_t later = i + 1; later < count; later++) {
            is_all_synced = is_all_synced || files[later].follows_synced;
        }
        is_cut = is_cut || i >= sure;
        if (is_cut) {
            drop(journal, &files[i]);
            continue;
        }
        struct view bytes = bytes_of(&files[i]);
        size_t end = take_frames(&files[i], is_all_synced, &loss);
        if (end < bytes.size) {
            is_cut = !is_zeros(view_slice(bytes, end, bytes.size - end));
            recovery->error = cut(journal, files[i].volume, end);
        }
        if (loss.gaps > 0) {
            report_loss(journal, &files[i], &loss, &recovery->report);
        }
        recovery->corrected_bits += files[i].corrected_bits;
        take(journal, &files[i]);
    }
    recovery->is_torn = is_cut;
}

static bool fail(struct journal_recovery *recovery, const struct found_file *file, const char *why, int error) {
    char line[LINE_BYTES];
    char name[JOURNAL_NAME_BYTES];
    journal_file_name(name, file->number, file->seed);
    int size = snprintf(line, sizeof(line), "%s %s", name, why);
    buffer_clear(&recovery->report);
    buffer_append(&recovery->report, line, (size_t)size);
    recovery->error = error;
    return false;
}

static bool load_files(const struct journal *journal, struct found_file *files, size_t count,
                       struct journal_recovery *recovery) {
    for (size_t i = 0; i < count; i++) {
        int error = load(journal, &files[i]);
        if (error != 0) {
            char why[LINE_BYTES / 2];
            (void)snprintf(why, sizeof(why), "cannot be read: %s", strerrordesc_np(error));
            return fail(recovery, &files[i], why, error);
        }
        if (journal_head_format(bytes_of(&files[i])) > JOURNAL_FORMAT) {
            return fail(recovery, &files[i],
                        "was written by a newer version of Gramme; start the node with that version", EPROTO);
        }
    }
    return true;
}

bool journal_recover(struct journal *journal, struct journal_recovery *recovery) {
    struct found_file *files = heap_take_zeroed(FILES_MOST * sizeof(*files));
    size_t count = list_files(journal->path, files);
    bool is_loaded = load_files(journal, files, count, recovery);
    if (is_loaded) {
        take_files(journal, files, count, recovery);
        journal->last_number = count > 0 ? files[count - 1].number : 0;
    }
    for (size_t i = 0; !is_loaded && i < count; i++) {
        if (files[i].volume != NULL) {
            journal_volume_free(files[i].volume);
        }
    }
    if (recovery->is_torn && !journal->options.is_read_only) {
        /* What was dropped must not come back beside what will be written. */
        recovery->error = recovery->error != 0 ? recovery->error : journal_sync_folder(journal->path);
    }
    heap_give(files);
    return is_loaded && recovery->error == 0;
}
