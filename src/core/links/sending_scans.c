#include "links/sending_scans.h"

#include "links/room_claims.h"
#include "shared/shard_state.h"

/* Of the share for writes. */
enum { LARGE_RECORD_DIVISOR = 64 };

struct sending_scan {
    struct scan_range range;
    scan_handler *on_scanned;
    uint64_t id;
    uint64_t claim;
};

static scan_handler on_page;

static void deliver(struct shard *shard, struct sending_scan *scan, struct scan_page page) {
    struct blob memory = blob_lying_at(scan, sizeof(*scan));
    page.id = scan->id;
    scan->on_scanned(shard, &page);
    core_release_room(shard, &scan->claim);
    blob_give(&shard->blobs, &memory);
}

static void on_granted(struct shard *shard, void *owner, uint64_t claim) {
    struct sending_scan *scan = owner;
    scan->claim = claim;
    if (!scan_begin(shard, &scan->range, on_page, (uintptr_t)scan)) {
        deliver(shard, scan, (struct scan_page){.status = STORAGE_ERROR, .is_end = true});
    }
}

static size_t large_record_bytes(const struct shard *shard, const struct scan_page *page) {
    const size_t small_bytes_max = shard->load.budget.shared->write_bytes / LARGE_RECORD_DIVISOR;
    size_t bytes = 0;
    for (uint32_t i = 0; i < page->count; i++) {
        bytes += page->records[i].record.size > small_bytes_max ? page->records[i].record.size : 0;
    }
    return bytes;
}

static void on_page(struct shard *shard, const struct scan_page *page) {
    struct sending_scan *scan = (struct sending_scan *)(uintptr_t)page->id;
    const size_t bytes = scan->claim == 0 ? large_record_bytes(shard, page) : 0;
    if (bytes > 0) {
        room_claim_for_records(shard, scan->range.partition, bytes, on_granted, scan);
    } else {
        deliver(shard, scan, *page);
    }
}

bool sending_scan_begin(struct shard *shard, const struct scan_range *range, scan_handler *on_scanned, uint64_t id) {
    if (shard->load.budget.shared == NULL || !storage_holds_keys(range->partition)) {
        return scan_begin(shard, range, on_scanned, id);
    }
    struct blob memory = blob_take(&shard->blobs, sizeof(struct sending_scan));
    *(struct sending_scan *)(void *)memory.data = (struct sending_scan){*range, on_scanned, id, 0};
    const bool has_begun = scan_begin(shard, range, on_page, (uintptr_t)memory.data);
    if (!has_begun) {
        blob_give(&shard->blobs, &memory);
    }
    return has_begun;
}
