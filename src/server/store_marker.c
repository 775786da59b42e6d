#include "server/store_marker.h"

#include "server/folder.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { MARKER_SIZE = 256, STORE_DIGITS = 16 };

static size_t read_marker(const char *path, char ret_text[MARKER_SIZE]) {
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return 0;
    }
    size_t size = fread(ret_text, 1, MARKER_SIZE, file);
    (void)fclose(file);
    return size;
}

bool store_marker_check(const struct config *config, uint64_t store) {
    bool is_declared = config->empty_folder == CONFIG_EMPTY_FOLDER_RECOVER;
    if (config->storage == CONFIG_STORAGE_MEMORY || config->path[0] == '\0') {
        return is_declared;
    }
    char path[CONFIG_PATH_SIZE + 8];
    char node[NODE_ID_TEXT_SIZE];
    char wanted[MARKER_SIZE];
    char found[MARKER_SIZE];
    (void)snprintf(path, sizeof(path), "%s.store", config->path);
    node_id_to_text(config->node, node);
    size_t size =
        (size_t)snprintf(wanted, sizeof(wanted),
                         "# This node has had data. Delete this file only to start a new, empty cluster.\n"
                         "format 1\ncluster %016" PRIx64 "\nnode %s\nstore %016" PRIx64 "\n",
                         hash64(view_of(&config->secrets.cluster, sizeof(config->secrets.cluster)), 0), node, store);
    /* A marker of another node or cluster says nothing about this node, and is replaced. */
    if (read_marker(path, found) == size && memcmp(found, wanted, size - STORE_DIGITS - 1) == 0) {
        return is_declared || memcmp(found, wanted, size) != 0;
    }
    (void)unlink(path);
    (void)folder_write_file(path, view_of(wanted, size)); /* configurations are often read-only */
    return is_declared;
}
