#include "cli/backup/manifest.h"

#include "base/hashing/hash.h"
#include "cli/remote/reply.h"
#include "rocksdb/small_file.h"
#include "server/storage/folder.h"
#include "server/buffer_printf.h"

#include <inttypes.h>
#include <stdio.h>

struct backup_path backup_path(const char *folder, const char *name) {
    struct backup_path path;
    const char *slash = folder[0] != '\0' && folder[strlen(folder) - 1] == '/' ? "" : "/";
    if (snprintf(path.text, sizeof(path.text), "%s%s%s", folder, slash, name) >= BACKUP_PATH_SIZE ||
        folder[0] == '\0') {
        path.text[0] = '\0';
    }
    return path;
}

struct view manifest_value(struct view manifest, const char *name) {
    while (manifest.size > 0) {
        struct view line = view_take_until(&manifest, '\n');
        if (view_equal(view_take_until(&line, ' '), view_of_string(name))) {
            return view_take_until(&line, '\r');
        }
    }
    return VIEW("");
}

uint64_t manifest_number(struct view manifest, const char *name) {
    return text_number(manifest_value(manifest, name));
}

void manifest_add_number(struct buffer *manifest, const char *name, uint64_t number) {
    buffer_printf(manifest, "%s %" PRIu64 "\n", name, number);
}

bool attachment_write(const char *folder, struct buffer *manifest, const char *name, struct view contents) {
    manifest_add_number(manifest, name, hash64(contents, 0));
    return folder_write_file(backup_path(folder, name).text, contents);
}

enum attachment_status attachment_read(const char *folder, struct view manifest, const char *name,
                                       struct buffer *ret_contents) {
    buffer_clear(ret_contents);
    if (manifest_value(manifest, name).size == 0) {
        return ATTACHMENT_NOT_LISTED;
    }
    bool is_intact = small_file_read(folder, name, ret_contents) == 0 &&
                     hash64(buffer_view(ret_contents), 0) == manifest_number(manifest, name);
    return is_intact ? ATTACHMENT_INTACT : ATTACHMENT_DAMAGED;
}
