#include "server/storage/store_marker.h"

#include "server/config/text_file.h"
#include "server/storage/folder.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RECORD_SIZE = 256, STORE_DIGITS = 16 };

/* ---- places ---- */

static bool name_beside_configuration(const struct config *config, struct store_marker *marker) {
    struct stat about;
    (void)snprintf(marker->path, sizeof(marker->path), "%s.store", config->path);
    return stat(config->path, &about) == 0 && S_ISREG(about.st_mode);
}

/* The name depends on the data folder, so that throwaway nodes can reuse their ids in a new folder each time. A node
 * with discovery has only its volume, and a marker in the data folder would vanish with the data. */
static bool name_in_state_folder(const struct config *config, struct store_marker *marker) {
    const char *state = getenv("XDG_STATE_HOME");
    const bool has_state = state != NULL && state[0] == '/';
    const char *base = has_state ? state : getenv("HOME");
    if (base == NULL || base[0] != '/' || config_has_discovery(config)) {
        return false;
    }
    const struct view data = view_of_string(config->data);
    const int size = snprintf(marker->path, sizeof(marker->path), "%s%s/gramme/%016" PRIx64 ".store", base,
                              has_state ? "" : "/.local/state", hash64(data, 0));
    const bool is_in_data = view_starts_with(view_of_string(marker->path), data) && marker->path[data.size] == '/';
    return size < (int)sizeof(marker->path) && !is_in_data;
}

/* In the order of preference. Each returns false if this node has no such place. */
static bool (*const places[])(const struct config *config, struct store_marker *marker) = {
    name_beside_configuration,
    name_in_state_folder,
};

enum { PLACE_COUNT = sizeof(places) / sizeof(places[0]) };

/* ---- records ---- */

/* The text of this node's record up to the digits of the store. */
static void format_identity(const struct config *config, char text[RECORD_SIZE]) {
    char node[NODE_ID_TEXT_SIZE];
    node_id_to_text(config->node, node);
    (void)snprintf(text, RECORD_SIZE, "format 1\ncluster %016" PRIx64 "\nnode %s\nstore ",
                   hash64(view_of(&config->secrets.cluster, sizeof(config->secrets.cluster)), 0), node);
}

static bool read_record(const struct config *config, struct store_marker *marker) {
    char identity[RECORD_SIZE];
    struct buffer text = {0};
    format_identity(config, identity);
    (void)text_file_read(marker->path, &text, &(struct config_error){0});
    buffer_append_view(&text, view_of("", 1));
    const struct view all = buffer_view(&text);
    const char *record = memmem(all.data, all.size, identity, strlen(identity));
    if (record != NULL) {
        marker->store = strtoull(record + strlen(identity), NULL, 16);
    }
    buffer_release(&text);
    return record != NULL;
}

/* One write() keeps the record whole if several nodes append at once. */
static bool append_record(const struct config *config, const struct store_marker *marker) {
    char identity[RECORD_SIZE];
    char record[2 * RECORD_SIZE];
    format_identity(config, identity);
    const int size = snprintf(record, sizeof(record),
                              "# This node has had data. Delete this file only to start a new, empty cluster.\n"
                              "%s%0*" PRIx64 "\n",
                              identity, STORE_DIGITS, marker->store);
    const int file =
        folder_make_parent(marker->path) ? open(marker->path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600) : -1;
    if (file < 0) {
        return false;
    }
    const bool is_written = write(file, record, (size_t)size) == size && fsync(file) == 0;
    (void)close(file);
    return is_written && folder_sync_parent(marker->path);
}

bool store_marker_find(const struct config *config, struct store_marker *ret_marker) {
    for (size_t i = 0; i < PLACE_COUNT; i++) {
        if (places[i](config, ret_marker) && read_record(config, ret_marker)) {
            return true;
        }
    }
    return false;
}

bool store_marker_check(const struct config *config, uint64_t store) {
    const bool is_declared = config->empty_folder == CONFIG_EMPTY_FOLDER_RECOVER;
    struct store_marker marker = {.store = store};
    bool is_done = config->storage == CONFIG_STORAGE_MEMORY || store_marker_find(config, &marker);
    for (size_t i = 0; i < PLACE_COUNT && !is_done; i++) {
        is_done = places[i](config, &marker) && append_record(config, &marker);
    }
    return is_declared || marker.store != store;
}
