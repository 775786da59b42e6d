#include "rocksdb/scrub/spare.h"

#include "rocksdb/scrub/spare_format.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static struct file_name numbered_name(uint64_t number, const char *ending) {
    struct file_name name;
    (void)snprintf(name.text, sizeof(name.text), "%06" PRIu64 "%s", number, ending);
    return name;
}

struct file_name live_file_name(const struct live_file *file) {
    return numbered_name(file->number, file->is_blob ? ".blob" : ".sst");
}

struct file_name spare_name(uint64_t number) {
    return numbered_name(number, ".spare");
}

void spares_each(const char *folder, void (*visit)(void *self, uint64_t number), void *self) {
    DIR *directory = opendir(folder);
    if (directory == NULL) {
        return;
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        const uint64_t number = strtoull(entry->d_name, NULL, 10);
        if (strcmp(entry->d_name, spare_name(number).text) == 0) {
            visit(self, number);
        }
    }
    closedir(directory);
}

bool spare_exists(const char *folder, uint64_t number) {
    char path[JOURNAL_FILE_PATH_BYTES];
    struct stat status;
    journal_file_path(path, folder, spare_name(number).text, "");
    return stat(path, &status) == 0 && status.st_size > 0;
}

void spare_remove(const char *folder, uint64_t number) {
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, folder, spare_name(number).text, "");
    (void)unlink(path);
}

bool spare_write(const char *folder, uint64_t number, uint64_t offset, struct view contents) {
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, folder, spare_name(number).text, "");
    const int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0) {
        return false;
    }
    const bool is_written = pwrite(file, contents.data, contents.size, (off_t)offset) == (ssize_t)contents.size;
    const bool is_cut = ftruncate(file, (off_t)(offset + (is_written ? contents.size : 0))) == 0;
    close(file);
    return is_written && is_cut;
}

static bool copy_piece(const struct live_file *file, struct disk_file *source, struct extent extent,
                       struct buffer *contents) {
    const struct spare_piece piece = {extent.offset, disk_file_read(source, extent)};
    spare_write_piece(contents, file, piece);
    return piece.bytes.size == extent.bytes;
}

/* The second check covers damage that appears while the bytes are copied. */
static bool copy_structure(const struct live_file *file, struct disk_file *source, struct buffer *contents) {
    struct file_layout layout = {0};
    bool is_copied = file_check_structure(file, disk_file_source(source), &layout) == FILE_INTACT;
    const uint64_t end = layout.data.offset + layout.data.bytes;
    spare_write_header(contents, file);
    is_copied = is_copied && copy_piece(file, source, (struct extent){0, layout.data.offset}, contents) &&
                copy_piece(file, source, (struct extent){end, file->bytes - end}, contents) &&
                file_check_structure(file, disk_file_source(source), &layout) == FILE_INTACT;
    file_layout_release(&layout);
    return is_copied;
}

void spare_save(const char *folder, const struct live_file *file, enum read_path path) {
    struct disk_file source;
    struct disk_file spare;
    struct buffer contents = {0};
    (void)disk_file_open(&spare, folder, spare_name(file->number).text, READ_FROM_DISK);
    if (disk_file_open(&source, folder, live_file_name(file).text, path) && copy_structure(file, &source, &contents) &&
        !disk_file_has(&spare, 0, buffer_view(&contents))) {
        (void)spare_write(folder, file->number, 0, buffer_view(&contents));
    }
    buffer_release(&contents);
    disk_file_close(&spare);
    disk_file_close(&source);
}

struct restoration spare_restore(const char *folder, const struct live_file *file, struct disk_file *target) {
    struct restoration restoration = {0};
    struct disk_file spare;
    struct spare_piece piece;
    (void)disk_file_open(&spare, folder, spare_name(file->number).text, READ_FROM_DISK);
    struct reader reader = reader_of(disk_file_read_all(&spare));
    (void)spare_read_header(&reader);
    while (spare_read_piece(&reader, file, &piece)) {
        if (!disk_file_has(target, piece.offset, piece.bytes)) {
            restoration.has_written |= disk_file_overwrite(target, piece.offset, piece.bytes);
        }
        restoration.end = piece.offset + piece.bytes.size;
    }
    if (file->bytes > 0 && restoration.end == file->bytes && disk_file_size(target) > file->bytes) {
        restoration.has_written |= truncate(target->path, (off_t)file->bytes) == 0;
    }
    disk_file_close(&spare);
    return restoration;
}

struct restore_pass {
    const char *folder;
    bool has_written;
};

/* Without the MANIFEST, only the spare describes the file. An intact file of another size is not the one it copied. */
static void restore_if_damaged(void *self, uint64_t number) {
    struct restore_pass *pass = self;
    struct disk_file spare;
    (void)disk_file_open(&spare, pass->folder, spare_name(number).text, READ_FROM_CACHE);
    struct reader reader = reader_of(disk_file_read_all(&spare));
    struct live_file file = spare_read_header(&reader);
    file.number = number;
    disk_file_close(&spare);

    struct disk_file target;
    struct file_layout layout = {0};
    if (disk_file_open(&target, pass->folder, live_file_name(&file).text, READ_FROM_CACHE) && file.bytes > 0) {
        struct live_file found = file;
        found.bytes = disk_file_size(&target);
        found.sequence = found.bytes == file.bytes ? file.sequence : SEQUENCE_UNKNOWN;
        if (file_check_structure(&found, disk_file_source(&target), &layout) == FILE_DAMAGED) {
            pass->has_written |= spare_restore(pass->folder, &file, &target).has_written;
        }
    }
    file_layout_release(&layout);
    disk_file_close(&target);
}

bool spares_restore_all(const char *folder) {
    struct restore_pass pass = {.folder = folder};
    spares_each(folder, restore_if_damaged, &pass);
    return pass.has_written;
}
