#include "store/scan.h"

#include "base/heap.h"
#include "store/seal.h"

struct scan {
    struct list_node waiting;
    uint64_t id;
    uint64_t token;
    enum leaf_family family;
    struct scan_range range;
    bool is_held; /* until its partition is unlocked */
    bool is_disturbed;
    uint64_t disturbed_from; /* the least hash of the keys that have changed */
    size_t pattern_bytes;
    uint8_t pattern[];
};

static struct view pattern_of(const struct scan *scan) {
    return view_of(scan->pattern, scan->pattern_bytes);
}

void scans_init(struct scans *scans, struct leaf_port *port, struct object_buffer *objects,
                struct record_cache *cache) {
    *scans = (struct scans){.port = port, .objects = objects, .cache = cache};
    list_init(&scans->waiting);
    leaf_run_init(&scans->direct, LEAF_OBJECTS, 0, 0);
}

static void scan_free(struct scan *scan) {
    list_remove(&scan->waiting);
    heap_give(scan);
}

void scans_release(struct scans *scans) {
    struct list_node *node;
    while ((node = list_first(&scans->waiting)) != NULL) {
        scan_free(CONTAINER_OF(node, struct scan, waiting));
    }
    leaf_run_release(&scans->direct);
    buffer_release(&scans->records);
}

static void scan_submit(struct scans *scans, struct scan *scan) {
    scan->is_disturbed = false;
    scan->is_held = scan->family == LEAF_OBJECTS && storage_holds_keys(scan->range.partition) &&
                    scans->is_locked[scan->range.partition.value];
    if (scan->is_held) {
        return;
    }
    const struct leaf_range range = object_range(scan->range.partition, scan->range.from, scan->range.last);
    enum leaf_status status = scans->port->operations->scan_some(
        scans->port, scan->family, view_of(range.from, PLACE_BYTES), view_of(range.to, PLACE_BYTES),
        scan->range.records_max, scan->range.bytes_max, pattern_of(scan), scan->id);
    ENSURE(status == LEAF_PENDING);
}

void scans_begin(struct scans *scans, enum leaf_family family, const struct scan_range *range, struct view pattern,
                 uint64_t token) {
    ENSURE(range->from <= range->last && range->records_max > 0);
    struct scan *scan = heap_take_zeroed(sizeof(*scan) + pattern.size);
    *scan = (struct scan){
        .id = ++scans->next_id,
        .token = token,
        .family = family,
        .range = *range,
        .pattern_bytes = pattern.size,
    };
    view_store(scan->pattern, pattern);
    list_push_back(&scans->waiting, &scan->waiting);
    if (!scans->port->synchronous) {
        scan_submit(scans, scan);
    }
}

void scans_disturb(struct scans *scans, const struct record_name *name) {
    const uint64_t hash = name->hash;
    LIST_FOR_EACH (struct scan, scan, waiting, &scans->waiting) {
        bool is_in_range = scan->family == name->family && scan->range.partition.value == name->partition.value &&
                           hash >= scan->range.from && hash <= scan->range.last &&
                           storage_scan_selects(pattern_of(scan), name->key);
        if (is_in_range && (!scan->is_disturbed || hash < scan->disturbed_from)) {
            scan->is_disturbed = true;
            scan->disturbed_from = hash;
        }
    }
}

void scans_set_locked(struct scans *scans, struct partition partition, bool is_locked) {
    scans->is_locked[partition.value] = is_locked;
    LIST_FOR_EACH (struct scan, scan, waiting, &scans->waiting) {
        if (scan->is_held) {
            scan_submit(scans, scan);
        } else if (is_locked && scan->range.partition.value == partition.value) {
            scan->is_disturbed = true;
            scan->disturbed_from = 0;
        }
    }
}

/* ---- the answer ---- */

static struct storage_scanned *records_of(const struct scans *scans, size_t *ret_count) {
    struct view bytes = buffer_view(&scans->records);
    *ret_count = bytes.size / sizeof(struct storage_scanned);
    return (void *)(uintptr_t)bytes.data;
}

static void add_record(struct scans *scans, const struct storage_scanned *record) {
    buffer_append(&scans->records, record, sizeof(*record));
}

/* One record of the leaf, as the buffer knows it if it does. */
static void take_entry(struct scans *scans, const struct leaf_entry *entry, bool is_sealed) {
    struct partition partition;
    struct storage_scanned record = {.status = STORAGE_FOUND, .record = entry->value};
    bool is_place = object_place_read(entry->key, &partition, &record.hash, &record.key);
    ENSURE(is_place);
    const struct record_name name = {entry->family, partition, record.key, record.hash};
    const struct object_entry *buffered = is_sealed ? object_buffer_find(scans->objects, &name) : NULL;
    if (buffered != NULL && buffered->state == OBJECT_ABSENT) {
        return;
    }
    struct view cached;
    bool is_whole = !is_sealed || seal_open(entry->value, record.hash, &record.record);
    if (buffered != NULL && buffered->state == OBJECT_FOUND) {
        record.record = blob_view(&buffered->record);
        record.is_bad_on_disk = !is_whole;
    } else if (is_sealed && record_cache_peek(scans->cache, &name, &cached) && cached.size > 0) {
        record.record = cached;
        record.is_bad_on_disk = !is_whole;
    } else if (!is_whole) {
        record.status = STORAGE_DAMAGED;
        record.record = (struct view){0};
    }
    add_record(scans, &record);
}

static int compare(const struct storage_scanned *a, const struct storage_scanned *b) {
    if (a->hash != b->hash) {
        return a->hash < b->hash ? -1 : 1;
    }
    return view_compare(a->key, b->key);
}

/* A record that only the buffer has: to its place among the others, unless it is there. */
static void insert_record(struct scans *scans, const struct storage_scanned *record) {
    size_t count;
    const struct storage_scanned *records = records_of(scans, &count);
    size_t at = count;
    while (at > 0 && compare(&records[at - 1], record) > 0) {
        at--;
    }
    if (at > 0 && compare(&records[at - 1], record) == 0) {
        return;
    }
    add_record(scans, record);
    struct storage_scanned *moved = records_of(scans, &count);
    memmove(&moved[at + 1], &moved[at], (count - 1 - at) * sizeof(*moved));
    moved[at] = *record;
}

static void overlay(struct scans *scans, const struct scan *scan, uint64_t hash_last) {
    const struct list *dirty = &scans->objects->dirty;
    LIST_FOR_EACH (const struct object_entry, entry, link, dirty) {
        struct partition partition;
        struct storage_scanned record = {.status = STORAGE_FOUND};
        bool is_place = object_place_read(object_entry_leaf_key(entry), &partition, &record.hash, &record.key);
        ENSURE(is_place);
        bool belongs = entry->state == OBJECT_FOUND && entry->family == scan->family &&
                       partition.value == scan->range.partition.value && record.hash >= scan->range.from &&
                       record.hash <= hash_last && storage_scan_selects(pattern_of(scan), record.key);
        if (belongs) {
            record.record = blob_view(&entry->record);
            insert_record(scans, &record);
        }
    }
}

static uint64_t run_last_hash(const struct leaf_run *run) {
    struct partition partition;
    uint64_t hash;
    struct view key;
    bool is_place = object_place_read(view_of(run->last_place, LEAF_PLACE_BYTES), &partition, &hash, &key);
    ENSURE(is_place);
    return hash;
}

static void answer(struct scans *scans, struct scan *scan, enum leaf_status status, const struct leaf_run *run,
                   struct scan_page *ret_page) {
    struct leaf_entry entry;
    bool is_sealed = !scans->port->synchronous;
    *ret_page = (struct scan_page){.id = scan->token, .status = STORAGE_ERROR, .is_end = true};
    buffer_clear(&scans->records);
    if (status == LEAF_DONE) {
        uint64_t hash_last = run->is_full ? run_last_hash(run) : scan->range.last;
        for (size_t position = 0; leaf_batch_next(&run->entries, &position, &entry);) {
            take_entry(scans, &entry, is_sealed);
        }
        if (is_sealed) {
            overlay(scans, scan, hash_last);
        }
        size_t count;
        ret_page->status = STORAGE_FOUND;
        ret_page->is_end = hash_last == scan->range.last;
        ret_page->next_hash = hash_last + 1;
        ret_page->records = records_of(scans, &count);
        ret_page->count = (uint32_t)count;
    }
    scan_free(scan);
}

bool scans_complete(struct scans *scans, const struct leaf_completion *completion, struct scan_page *ret_page) {
    struct list_node *node = list_first(&scans->waiting);
    while (node != NULL && CONTAINER_OF(node, struct scan, waiting)->id != completion->token) {
        node = list_next(&scans->waiting, node);
    }
    ENSURE(node != NULL);
    struct scan *scan = CONTAINER_OF(node, struct scan, waiting);
    if (scan->is_disturbed && completion->status == LEAF_DONE &&
        (!completion->run->is_full || scan->disturbed_from <= run_last_hash(completion->run))) {
        enum { SHORT_PAGE = 64 }; /* a hot key could disturb every reading of a longer page */
        scan->range.records_max /= scan->range.records_max > SHORT_PAGE ? 2 : 1;
        scan_submit(scans, scan);
        return false;
    }
    answer(scans, scan, completion->status, completion->run, ret_page);
    return true;
}

bool scans_direct(struct scans *scans, struct scan_page *ret_page) {
    struct list_node *node = scans->port->synchronous ? list_first(&scans->waiting) : NULL;
    if (node == NULL) {
        return false;
    }
    struct scan *scan = CONTAINER_OF(node, struct scan, waiting);
    const struct leaf_range range = object_range(scan->range.partition, scan->range.from, scan->range.last);
    leaf_run_release(&scans->direct);
    leaf_run_init(&scans->direct, scan->family, scan->range.records_max, scan->range.bytes_max);
    leaf_run_filter(&scans->direct, pattern_of(scan));
    enum leaf_status status =
        scans->port->operations->scan(scans->port, scan->family, view_of(range.from, PLACE_BYTES),
                                      view_of(range.to, PLACE_BYTES), leaf_run_visit, &scans->direct);
    answer(scans, scan, status, &scans->direct, ret_page);
    return true;
}
