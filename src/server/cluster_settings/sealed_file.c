#include "server/cluster_settings/sealed_file.h"

#include "base/codec.h"
#include "server/buffer_printf.h"
#include "server/storage/folder.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

enum { FORMAT = 1, PATH_SIZE = CONFIG_PATH_SIZE + 64 };

static void write_header(const struct config *config, const char *name, struct view contents, struct buffer *bytes) {
    const struct cluster_id *cluster = &config->secrets.cluster;
    buffer_printf(bytes, "gramme %s %d\n", name, FORMAT);
    write_u64(bytes, hash64(contents, hash64(view_of(cluster, sizeof(*cluster)), 0)));
}

static bool read_all(FILE *file, struct buffer *bytes) {
    enum { PIECE_BYTES = 64 * 1024 };
    for (size_t count = PIECE_BYTES; count == PIECE_BYTES; buffer_commit(bytes, count)) {
        count = fread(buffer_reserve(bytes, PIECE_BYTES), 1, PIECE_BYTES, file);
    }
    return ferror(file) == 0;
}

enum sealed_file_status sealed_file_read(const struct config *config, const char *name, struct buffer *contents) {
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/%s", config->data, name);
    if (config->storage == CONFIG_STORAGE_MEMORY) {
        return SEALED_FILE_ABSENT;
    }
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return errno == ENOENT || errno == ENOTDIR ? SEALED_FILE_ABSENT : SEALED_FILE_DAMAGED;
    }
    struct buffer bytes = {0};
    struct buffer header = {0};
    bool is_whole = read_all(file, &bytes);
    (void)fclose(file);
    struct reader reader = reader_of(buffer_view(&bytes));
    write_header(config, name, VIEW(""), &header);
    const struct view stored_header = read_bytes(&reader, buffer_size(&header));
    const struct view stored = read_bytes(&reader, reader_left(&reader));
    buffer_clear(&header);
    write_header(config, name, stored, &header);
    is_whole = is_whole && !reader.failed && view_equal(stored_header, buffer_view(&header));
    if (is_whole) {
        buffer_append_view(contents, stored);
    }
    buffer_release(&bytes);
    buffer_release(&header);
    return is_whole ? SEALED_FILE_FOUND : SEALED_FILE_DAMAGED;
}

bool sealed_file_write(const struct config *config, const char *name, struct view contents) {
    char path[PATH_SIZE];
    char next[PATH_SIZE];
    struct buffer bytes = {0};
    bool is_written =
        config->storage == CONFIG_STORAGE_MEMORY ||
        (sealed_file_read(config, name, &bytes) == SEALED_FILE_FOUND && view_equal(buffer_view(&bytes), contents));
    if (!is_written) {
        (void)snprintf(path, sizeof(path), "%s/%s", config->data, name);
        (void)snprintf(next, sizeof(next), "%s/%s.new", config->data, name);
        buffer_clear(&bytes);
        write_header(config, name, contents, &bytes);
        buffer_append_view(&bytes, contents);
        (void)unlink(next);
        is_written =
            folder_write_file(next, buffer_view(&bytes)) && rename(next, path) == 0 && folder_sync_parent(path);
    }
    const int error = errno;
    buffer_release(&bytes);
    errno = error;
    return is_written;
}
