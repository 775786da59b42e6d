#include "server/config/config_rewrite.h"

#include "base/buffer.h"
#include "server/config/config.h"
#include "server/config/encoding.h"
#include "server/config/settings.h"
#include "server/config/text_file.h"
#include "server/config/words.h"
#include "server/storage/folder.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_replaced(struct view line, struct view settings) {
    struct view setting;
    const struct view name = settings_main_name(line_name(line));
    bool is_there = false;
    while (!is_there && line_take(&settings, &setting)) {
        is_there = view_equal_ignoring_case(name, line_name(setting));
    }
    return is_there;
}

static void compose(struct view before, struct view settings, struct buffer *after) {
    struct view line;
    while (line_take(&before, &line)) {
        if (!is_replaced(line, settings)) {
            buffer_append_view(after, line);
            buffer_append_byte(after, '\n');
        }
    }
    buffer_append_view(after, settings);
}

const char *config_rewrite(const char *path, struct view settings) {
    static thread_local char problem[CONFIG_PATH_SIZE + 128];
    char beside[CONFIG_PATH_SIZE + 16];
    struct buffer bytes = {0};
    struct buffer before = {0};
    struct buffer after = {0};
    struct stat about;
    if (path[0] == '\0') {
        return "ERR The server is running without a config file";
    }
    (void)snprintf(beside, sizeof(beside), "%s.rewritten", path);
    (void)unlink(beside); /* of one that was cut short */
    bool is_read = stat(path, &about) == 0 && text_file_read(path, &bytes, &(struct config_error){0});
    if (is_read && !encoding_read(buffer_view(&bytes), &before)) {
        is_read = false;
        errno = EILSEQ;
    }
    if (is_read) {
        compose(buffer_view(&before), settings, &after);
    }
    bool is_done = is_read && folder_write_file(beside, buffer_view(&after)) &&
                   chmod(beside, about.st_mode & 0777) == 0 && rename(beside, path) == 0 && folder_sync_parent(path);
    (void)snprintf(problem, sizeof(problem), "ERR Rewriting config file: %s: %s", path, strerrordesc_np(errno));
    buffer_release(&bytes);
    buffer_release(&before);
    buffer_release(&after);
    return is_done ? NULL : problem;
}
