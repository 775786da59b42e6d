#include "server/storage/empty_folder.h"

#include "server/storage/folder.h"
#include "server/logging/log.h"
#include "server/storage/store_marker.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* It is not deleted, because nodes that all started empty may have accepted writes before they met another member. */
#define REJECTED_STORE "db.rejected"
#define REMEMBERED     "another member remembers data of this node"

struct path {
    char text[CONFIG_PATH_SIZE + 32];
};

static struct path path_of(const struct config *config, const char *name) {
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), "%s/%s", config->data, name);
    return path;
}

/* A store that cannot be read is not an absent one: opening it reports the error. */
static bool has_store(const struct config *config) {
    const struct path store = path_of(config, "db");
    return access(store.text, R_OK) == 0 ? folder_has_entries(store.text) : errno != ENOENT && errno != ENOTDIR;
}

static bool is_before(struct timespec one, struct timespec other) {
    return one.tv_sec != other.tv_sec ? one.tv_sec < other.tv_sec : one.tv_nsec < other.tv_nsec;
}

/* A `new-node` that is older than the marker was meant for the first start. It can have been hidden under the mounted
 * disk ever since. `marker` may be NULL. */
static bool has_permission(const struct config *config, const struct store_marker *marker) {
    struct stat permission;
    struct stat marked;
    return stat(path_of(config, CONFIG_NEW_NODE_FILE).text, &permission) == 0 &&
           (marker == NULL || stat(marker->path, &marked) != 0 || !is_before(permission.st_mtim, marked.st_mtim));
}

static void log_refusal(const struct config *config, const char *evidence, const char *marker) {
    log_event(CONFIG_LOG_ERROR, "data-folder-empty",
              "data=\"%s\" why=\"the data folder has no data, but %s\" do=\"if the disk is not mounted or 'data' names "
              "the wrong folder, fix that and start the node again, and nothing is lost; if the data is gone, create "
              "the empty file %s and start the node, which copies its data from the other replicas\" marker=\"%s\"",
              config->data, evidence, path_of(config, CONFIG_NEW_NODE_FILE).text, marker);
}

static bool always_refills(const struct config *config) {
    return config->empty_folder == CONFIG_EMPTY_FOLDER_REFILL || config->empty_folder == CONFIG_EMPTY_FOLDER_RECOVER;
}

/* Under `stop`, a new node needs the file `new-node` too. */
bool empty_folder_is_refilled(const struct config *config) {
    struct store_marker marker;
    if (config->storage == CONFIG_STORAGE_MEMORY || has_store(config)) {
        return false;
    }
    const bool is_marked = store_marker_find(config, &marker);
    return always_refills(config) || (has_permission(config, is_marked ? &marker : NULL) &&
                                      (is_marked || config->empty_folder != CONFIG_EMPTY_FOLDER_STOP));
}

enum empty_folder_verdict empty_folder_check(const struct config *config) {
    if (always_refills(config) || config->storage == CONFIG_STORAGE_MEMORY || has_store(config)) {
        return EMPTY_FOLDER_START;
    }
    struct store_marker marker;
    const bool is_marked = store_marker_find(config, &marker);
    if (has_permission(config, is_marked ? &marker : NULL)) {
        return EMPTY_FOLDER_START;
    }
    if (is_marked) {
        log_refusal(config, "the marker file says that this node has had data", marker.path);
    } else if (access(path_of(config, REJECTED_STORE).text, F_OK) == 0) {
        log_refusal(config, REMEMBERED, "");
    } else if (config->empty_folder == CONFIG_EMPTY_FOLDER_STOP) {
        log_refusal(config, "the node has 'empty-folder stop'", "");
    } else {
        return EMPTY_FOLDER_START_IF_NEW;
    }
    (void)folder_make(config->data); /* a place to mount the disk at */
    return EMPTY_FOLDER_STOP;
}

void empty_folder_end_permission(const struct config *config) {
    if (config->storage != CONFIG_STORAGE_MEMORY) {
        (void)unlink(path_of(config, CONFIG_NEW_NODE_FILE).text);
    }
}

/* If the store cannot be renamed, it still refuses every start, because it is marked as rolled back. */
void empty_folder_reject_store(const struct config *config) {
    const struct path aside = path_of(config, REJECTED_STORE);
    if (rename(path_of(config, "db").text, aside.text) == 0) {
        (void)folder_sync_parent(aside.text);
    }
    log_refusal(config, REMEMBERED, "");
}
