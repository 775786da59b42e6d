#include "repair/old_pages.h"

#include "orset/page_walk.h"
#include "replica/label.h"
#include "shared/shard_state.h"

static bool is_known(enum storage_status status) {
    return status == STORAGE_FOUND || status == STORAGE_ABSENT;
}

static bool load(struct shard *shard, struct partition partition, struct view key, struct copy *ret_copy) {
    return is_known(replica_load(shard, partition, key, ret_copy));
}

bool old_pages_is_converted(struct shard *shard, struct partition partition, struct view page) {
    struct copy root;
    return load(shard, partition, page_owner(page), &root) && root.object.is_split &&
           !object_awaits_pages(&root.object);
}

bool old_pages_has_children(struct shard *shard, struct partition partition, struct view key) {
    struct page_place place;
    struct view root = page_root(key, &place);
    for (uint32_t digit = 0; digit < PAGE_CHILDREN && place.digits < PAGE_DIGITS_MOST; digit++) {
        struct view child = page_name(root, page_place_below(place, digit), &shard->scratch);
        struct view bytes;
        if (replica_load_bytes(shard, partition, child, &bytes) != STORAGE_ABSENT) {
            return true;
        }
    }
    return false;
}

bool old_pages_is_orphan(struct shard *shard, struct partition partition, struct view page) {
    struct copy parent;
    return load(shard, partition, page_parent(page, &shard->scratch), &parent) && !parent.object.is_split;
}

void old_pages_adopt(struct shard *shard, struct partition partition, struct view page) {
    struct copy copy;
    if (replica_load(shard, partition, page, &copy) != STORAGE_FOUND) {
        return;
    }
    const struct hybrid_time written = copy.object.context.greatest;
    for (struct view key = page; page_is(key);) {
        key = page_parent(key, &shard->scratch);
        if (load(shard, partition, key, &copy) && !copy.object.is_split) {
            struct object parent = page_as_split(&copy.object, written, &shard->scratch);
            parent.mark = LABEL_FIRST;
            replica_trace_stored(shard, key, &parent, true);
            (void)replica_write(shard, partition, key, &copy, &parent, 0, 0);
        }
    }
}
