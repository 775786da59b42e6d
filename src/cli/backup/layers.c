#include "cli/backup/layers.h"

#include "cli/backup/manifest.h"
#include "rocksdb/backup/files.h"
#include "rocksdb/small_file.h"
#include "server/storage/backup.h"
#include "server/storage/folder.h"

#include <stdlib.h>

#define BASE_FOLDER "base"

enum { MERGED_LAYERS = 24, LAYERS_MAX = 48, LARGE_LAYER_DIVISOR = 4 };

static struct layers read_layers(const char *folder) {
    struct buffer manifest = {0};
    (void)small_file_read(folder, BACKUP_MANIFEST, &manifest);
    const struct view text = buffer_view(&manifest);
    const struct layers layers = {
        .own = {manifest_number(text, "increments"), manifest_number(text, "replaced-bytes")},
        .base = {manifest_number(text, "base-increments"), manifest_number(text, "base-replaced-bytes")},
        .base_last_table = manifest_number(text, "base-last-table"),
    };
    buffer_release(&manifest);
    return layers;
}

static bool save_base(const char *from, const char *folder) {
    const struct backup_path base = backup_path(folder, BASE_FOLDER);
    if (!folder_make(base.text)) {
        return false;
    }
    char *error = files_copy_database(from, base.text, FILES_MANIFEST);
    const bool is_saved = error == NULL && folder_sync(base.text);
    free(error);
    return is_saved;
}

struct mirror *layers_inherit(struct layers *layers, const char *folder, const char *previous) {
    const struct backup_path tables = backup_path(previous, "db");
    struct backup_path base = backup_path(previous, BASE_FOLDER);
    struct mirror_origin origin = {.tables = tables.text, .manifest = tables.text, .last_table = UINT64_MAX};
    *layers = read_layers(previous);
    if (layers->base_last_table == 0 || !folder_has_entries(base.text)) {
        *layers = (struct layers){layers->own, layers->own, files_last_table(tables.text)};
        base = tables;
    }
    layers->own.increments++;
    if (layers->own.increments - layers->base.increments >= MERGED_LAYERS) {
        origin.manifest = base.text;
        origin.last_table = layers->base_last_table;
        *layers = (struct layers){.own = {layers->base.increments + 1, layers->base.replaced_bytes}};
    } else if (!save_base(base.text, folder)) {
        layers->base_last_table = 0;
    }
    return mirror_open(backup_path(folder, "db").text, &origin);
}

void layers_finish(struct layers *layers, struct mirror *mirror, const struct sync_totals *totals, const char *folder,
                   struct buffer *manifest) {
    layers->own.replaced_bytes += totals->replaced_bytes;
    if (layers->own.increments >= LAYERS_MAX || layers->own.replaced_bytes > totals->bytes) {
        mirror_compact(mirror);
        *layers = (struct layers){0};
    }
    /* A large layer, such as that after an import, joins the base at once, or the merge would store it again. */
    if (totals->written_bytes > totals->bytes / LARGE_LAYER_DIVISOR) {
        layers->base_last_table = 0;
    }
    manifest_add_number(manifest, "increments", layers->own.increments);
    manifest_add_number(manifest, "replaced-bytes", layers->own.replaced_bytes);
    if (layers->base_last_table == 0) {
        files_remove_folder(backup_path(folder, BASE_FOLDER).text);
        return;
    }
    manifest_add_number(manifest, "base-increments", layers->base.increments);
    manifest_add_number(manifest, "base-replaced-bytes", layers->base.replaced_bytes);
    manifest_add_number(manifest, "base-last-table", layers->base_last_table);
}
