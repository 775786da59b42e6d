/* Lists the keys of all nodes. A key that exists throughout is listed, unless its slot moves within a Redis Cluster.
 * Redis may list a key more than once. */
#ifndef GRAMME_CLI_REMOTE_KEY_SCAN_H
#define GRAMME_CLI_REMOTE_KEY_SCAN_H

#include "cli/remote/remote.h"

/* Keys that start with these are the markers of unfinished copies (copy/marker.h). */
#define IMPORT_MARKER_KEY "gramme:import-in-progress"
#define EXPORT_MARKER_KEY "gramme:export-in-progress"

/* All zeros selects every key but the markers. */
struct key_selection {
    struct view prefix;
    bool has_database;
    uint32_t database;
};

static inline bool key_is_marker(uint64_t database, struct view key) {
    return database == 0 &&
           (view_starts_with(key, VIEW(IMPORT_MARKER_KEY)) || view_starts_with(key, VIEW(EXPORT_MARKER_KEY)));
}

static inline bool key_selection_has_database(const struct key_selection *filter, uint64_t database) {
    return !filter->has_database || filter->database == database;
}

static inline bool key_selection_has(const struct key_selection *filter, uint64_t database, struct view key) {
    return key_selection_has_database(filter, database) && view_starts_with(key, filter->prefix) &&
           !key_is_marker(database, key);
}

/* Returns false to end the scan. */
typedef bool key_page_handler(void *self, uint32_t database, const struct view *keys, size_t count);

/* Returns true if it has listed all keys. */
bool key_scan(struct remote *remote, struct key_selection filter, key_page_handler *handle, void *self);

#endif
