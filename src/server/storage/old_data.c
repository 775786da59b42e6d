#include "server/storage/old_data.h"

#include "migration/page.h"
#include "replica/hints/hint_record.h"
#include "shared/storage.h"
#include "store/object_buffer.h"
#include "store/seal.h"

struct search {
    enum leaf_family family;
    struct arena arena;
    bool (*visit)(void *self, struct view name);
    void *self;
    bool has_ended;
};

/* Nearly every record is in a current format, so the checksum is verified last. */
static bool is_old_object(struct search *search, struct view sealed, uint64_t place) {
    struct view bytes;
    struct hint_owners owners;
    struct record record;
    struct object object;
    arena_reset(&search->arena);
    return seal_take_off(sealed, &bytes) &&
           (search->family == LEAF_HINTS ? hint_record_decode(bytes, &owners, &record)
                                         : record_decode(bytes, &record)) &&
           object_decode(record.object_bytes, &search->arena, &object) && object_needs_migration(&object) &&
           seal_open(sealed, place, &bytes);
}

static bool visit_record(void *self, struct view key, struct view sealed) {
    struct search *search = self;
    struct partition partition;
    uint64_t place;
    struct view name;
    if (object_place_read(key, &partition, &place, &name) && (page_is(name) || is_old_object(search, sealed, place))) {
        search->has_ended = !search->visit(search->self, name);
    }
    return !search->has_ended;
}

enum leaf_status old_data_scan(struct leaf_port *port, bool (*visit)(void *self, struct view name), void *self) {
    static const enum leaf_family families[] = {LEAF_HINTS, LEAF_OBJECTS};
    struct search search = {.visit = visit, .self = self};
    enum leaf_status status = LEAF_DONE;
    uint8_t end[PLACE_BYTES];
    object_place_write(end, storage_nodes_of((struct partition){0}), 0);
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]) && status == LEAF_DONE && !search.has_ended; i++) {
        search.family = families[i];
        status = port->operations->scan(port, families[i], VIEW(""), view_of(end, sizeof(end)), visit_record, &search);
    }
    arena_release(&search.arena);
    return status;
}

static bool stop_at_first(void *is_found, struct view name) {
    (void)name;
    *(bool *)is_found = true;
    return false;
}

/* A store gets its format mark only after this check, or from a migration. Any older store may have such records,
 * because a later release can have copied them from its peers before it converted them. */
enum leaf_status old_data_needs_migration(const struct rocksdb_leaf *leaf, struct leaf_port *port,
                                          bool *ret_is_needed) {
    struct view mark;
    const enum leaf_status status = leaf_get_and_wait(port, LEAF_METADATA, OLD_DATA_MIGRATING_KEY, &mark);
    *ret_is_needed = status == LEAF_DONE;
    if (status != LEAF_ABSENT) {
        return status;
    }
    return leaf != NULL && !rocksdb_leaf_is_marked(leaf) ? old_data_scan(port, stop_at_first, ret_is_needed)
                                                         : LEAF_DONE;
}
