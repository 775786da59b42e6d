#include "cli/dynamodb/read_limit.h"

#include "base/numbers.h"
#include "server/system/clock.h"

enum { UNIT_BYTES = 4096, LARGEST_ITEM_BYTES = 400 * 1024, ROUNDS_PER_S = 2 };
/* Each page is rounded up to a whole unit, so a few large pages waste less of the rate than many small ones. */
enum { PAGE_UNITS_MIN = 16 };

static uint64_t units_of(uint64_t bytes) {
    return max_u64(1, (bytes + UNIT_BYTES - 1) / UNIT_BYTES);
}

static uint64_t round_units(const struct read_limit *limit) {
    return max_u64(1, limit->units_per_s / ROUNDS_PER_S);
}

static uint64_t expected_item_bytes(const struct read_limit *limit) {
    return limit->item_bytes > 0 ? limit->item_bytes : LARGEST_ITEM_BYTES;
}

static size_t between_one_and(size_t wanted, uint64_t count) {
    return max_u64(1, min_u64(count, wanted));
}

struct scan_allowance read_limit_scan(const struct read_limit *limit, struct scan_allowance wanted) {
    if (limit == NULL) {
        return wanted;
    }
    const uint64_t items = round_units(limit) * UNIT_BYTES / expected_item_bytes(limit);
    const size_t segments = between_one_and(wanted.segments, min_u64(items, round_units(limit) / PAGE_UNITS_MIN));
    return (struct scan_allowance){segments, between_one_and(wanted.page_items, items / segments)};
}

size_t read_limit_keys(const struct read_limit *limit, size_t wanted) {
    return limit == NULL ? wanted : between_one_and(wanted, round_units(limit) / units_of(expected_item_bytes(limit)));
}

/* Time without reads earns nothing, so a pause is not followed by a burst. */
void read_limit_wait(struct read_limit *limit, struct job *job) {
    if (limit != NULL && job_ok(job)) {
        job_sleep(job, limit->paid_at_us / 1000 - clock_now_ms());
        limit->paid_at_us = (int64_t)max_u64((uint64_t)limit->paid_at_us, (uint64_t)clock_now_ms() * 1000);
    }
}

/* The estimate rises at once but falls in steps, because a few small items say little about the next ones. */
static void charge(struct read_limit *limit, uint64_t units, uint64_t item_count, uint64_t bytes) {
    limit->paid_at_us += (int64_t)(units * 1000 * 1000 / limit->units_per_s);
    if (item_count > 0) {
        limit->item_bytes = max_u64(bytes / item_count + 1, expected_item_bytes(limit) / 4);
    }
}

void read_limit_charge_page(struct read_limit *limit, struct items page) {
    if (limit == NULL) {
        return;
    }
    uint64_t bytes = 0;
    for (size_t i = 0; i < page.count; i++) {
        bytes += attribute_item_size(page.all[i]);
    }
    charge(limit, units_of(bytes), page.count, bytes);
}

void read_limit_charge_keys(struct read_limit *limit, size_t key_count, struct items found) {
    if (limit == NULL) {
        return;
    }
    uint64_t bytes = 0;
    uint64_t units = key_count > found.count ? key_count - found.count : 0;
    for (size_t i = 0; i < found.count; i++) {
        bytes += attribute_item_size(found.all[i]);
        units += units_of(attribute_item_size(found.all[i]));
    }
    charge(limit, units, key_count, bytes);
}
