#include "cli/dynamodb/kept_items.h"

#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/json_fields.h"
#include "dynamodb/request/item_json.h"
#include "server/system/clock.h"
#include "server/storage/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

const char *text_of_key(struct attribute key, struct arena *arena) {
    struct buffer text = {0};
    json_item(&(struct json){.output = &text}, JSON_NO_NAME, key);
    return arena_string(arena, arena_adopt(arena, &text));
}

void kept_items_admit(struct kept_items *kept, enum loss_kind kind, struct attribute key, struct attribute item) {
    struct arena arena = {0};
    const bool is_admitted = losses_admit(kept->losses, kept->job, kind, "%s", text_of_key(key, &arena));
    arena_release(&arena);
    if (is_admitted && !kept->losses->are_wanted && !kept->has_failed) {
        buffer_append_view(&kept->lines, VIEW("{\"Item\":"));
        json_item(&(struct json){.output = &kept->lines}, JSON_NO_NAME, item);
        buffer_append_view(&kept->lines, VIEW("}\n"));
    }
}

/* Returns NULL without a home folder. A service account's home, such as /nonexistent, must not be created. */
static const char *state_folder(struct arena *arena) {
    const char *state = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    if (state != NULL && state[0] == '/') {
        return arena_printf(arena, "%s/gramme", state);
    }
    return home != NULL && access(home, F_OK) == 0 ? arena_printf(arena, "%s/.local/state/gramme", home) : NULL;
}

/* Returns false with errno. */
static bool open_file(struct kept_items *kept) {
    const char *folder = state_folder(&kept->arena);
    if (folder == NULL) {
        kept->path = "~/.local/state/gramme";
        errno = ENOENT;
        return false;
    }
    kept->path = arena_printf(&kept->arena, "%s/%.200s-%" PRIu64 ".json", folder, kept->table, unix_time_ms());
    const int descriptor =
        folder_make(folder) ? open(kept->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR) : -1;
    if (descriptor < 0 || (kept->file = fdopen(descriptor, "w")) == NULL || !folder_sync_parent(kept->path)) {
        return false;
    }
    job_notify(kept->job,
               "the items that are deleted or overwritten are kept in %s. To put them back, give that file to "
               "'gramme import' with --table %s --yes",
               kept->path, kept->table);
    return true;
}

void kept_items_sync(struct kept_items *kept) {
    const struct view lines = buffer_view(&kept->lines);
    if (lines.size == 0) {
        return;
    }
    if ((kept->file == NULL && !open_file(kept)) || fwrite(lines.data, 1, lines.size, kept->file) != lines.size ||
        fflush(kept->file) != 0 || fsync(fileno(kept->file)) != 0) {
        kept->has_failed = true;
        job_notify(kept->job, "warning: cannot keep the items that are deleted or overwritten in %s: %s", kept->path,
                   strerror(errno));
    }
    buffer_clear(&kept->lines);
}

void kept_items_release(struct kept_items *kept) {
    if (kept->file != NULL) {
        (void)fclose(kept->file);
    }
    buffer_release(&kept->lines);
    arena_release(&kept->arena);
}
