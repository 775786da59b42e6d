#include "server/discovery/identity.h"

#include "server/config/discovery.h"
#include "server/storage/folder.h"
#include "server/logging/log.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

struct path {
    char text[CONFIG_PATH_SIZE + 64];
};

static struct path path_of(const struct config *config, const char *name) {
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), "%s/%s", config->data, name);
    return path;
}

uint32_t identity_generation(const struct config *config, const struct membership *log, const struct ring *ring) {
    for (uint32_t generation = 0;; generation++) {
        struct node_id id = discovery_member(config, config->discovery.number, generation).id;
        struct member_index member;
        if (membership_find_join(log, id) == NULL ||
            (ring_find_member(ring, id, &member) && ring_is_awaited(ring, member))) {
            return generation;
        }
    }
}

static bool fail(const struct config *config) {
    log_event(CONFIG_LOG_ERROR, "data-unusable", "data=\"%s\" why=\"%s\"", config->data, strerrordesc_np(errno));
    return false;
}

static bool move_store(const struct config *config, const struct path *to) {
    struct path store = path_of(config, "db");
    return config->storage == CONFIG_STORAGE_MEMORY ||
           (rename(store.text, to->text) == 0 && folder_sync_parent(to->text));
}

bool identity_set_store_aside(const struct config *config) {
    char name[48];
    (void)snprintf(name, sizeof(name), "removed-%lld", (long long)time(NULL));
    struct path aside = path_of(config, name);
    if (!move_store(config, &aside)) {
        return fail(config);
    }
    log_event(CONFIG_LOG_WARNING, "data-set-aside",
              "folder=\"%s\" why=\"this node was removed from the cluster, and starts again as a new node\" "
              "do=\"delete the folder if you do not need it\"",
              aside.text);
    return true;
}

bool identity_adopt_generation(const struct config *config) {
    struct path unused = path_of(config, "db.unused");
    struct path next = path_of(config, DISCOVERY_GENERATION_FILE ".new");
    struct path file = path_of(config, DISCOVERY_GENERATION_FILE);
    char digits[16];
    (void)snprintf(digits, sizeof(digits), "%u\n", config->discovery.generation);
    folder_remove(unused.text);
    (void)unlink(next.text);
    if (!move_store(config, &unused) || !folder_write_file(next.text, view_of_string(digits)) ||
        rename(next.text, file.text) != 0 || !folder_sync_parent(file.text)) {
        return fail(config);
    }
    folder_remove(unused.text);
    log_event(CONFIG_LOG_INFO, "new-node-id", "generation=%u why=\"the id of a removed member cannot be used again\"",
              config->discovery.generation);
    return true;
}
