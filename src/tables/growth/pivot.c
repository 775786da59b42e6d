#include "tables/growth/pivot.h"

#include "base/numbers.h"
#include "base/sort.h"
#include "tables/recovery/history.h"
#include "tables/streams/records.h"

enum { PAGE_ROWS = 1024, PAGE_BYTES = 256 * 1024, LOG_ROWS = 128, LOG_BYTES = 2 * 1024 * 1024 };
/* A split is not worth its copy if it takes less than this share of the bytes away from the middle hash. */
enum { SHARE_DIVISOR = 8 };

/* Some bytes at a hash. */
struct weight {
    uint64_t hash;
    uint64_t bytes;
};

struct weights {
    struct weight *all;
    size_t count;
};

/* One of the two scans. The one that goes backwards mirrors all hashes, so both see them rise. */
struct scan {
    struct row_range left; /* the rows after `page` */
    struct arena arena;    /* of the page */
    struct row_page page;
    uint32_t rows_taken;
    struct weights logs; /* by their true hashes, in ascending order */
    size_t logs_taken;
    uint64_t passed_bytes;
    uint64_t last_hash;
    uint64_t bytes_before_last_hash;
};

static bool read_page(struct task *task, struct view key, struct row_range range, struct row_page *ret_page) {
    struct submission read = {.operation = rows_read_operation(key, rows_query(&range, 1, task->arena), false)};
    task_renew(task);
    task_submit(task, &read, 1);
    return rows_take_result(&read.result, task->arena, ret_page, 1).outcome == OUTCOME_DONE;
}

/* ---- the history and the stream ---- */

static uint32_t hash_of_log_row(const struct table *table, struct row row) {
    if (row.name.size > 0 && row.name.data[0] == ROW_HISTORY) {
        return row_hash(history_item_name(row.name));
    }
    return hash_of_item(table_primary(table), stream_record_decode(row.value).keys);
}

static int compare_hashes(const void *a, const void *b) {
    const uint64_t first = ((const struct weight *)a)->hash;
    const uint64_t second = ((const struct weight *)b)->hash;
    return (first > second) - (first < second);
}

/* Spreads the bucket's `log_bytes` over the hashes of the latest rows. */
static bool sample_logs(struct task *task, const struct table *table, const struct bucket_size *size,
                        struct weights *logs) {
    static const enum row_kind kinds[] = {ROW_HISTORY, ROW_RECORD};
    uint64_t sampled_bytes = 0;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct row_range range = rows_of_kind(kinds[i], LOG_ROWS, task->arena);
        struct row_page page;
        range.is_backwards = true;
        range.bytes_max = LOG_BYTES;
        if (!read_page(task, size->key, range, &page)) {
            return false;
        }
        for (const struct row *row = page.rows; row < page.rows + page.count; row++) {
            const struct weight weight = {hash_of_log_row(table, *row), row->name.size + row->value.size};
            if (weight.hash >= size->range.first && weight.hash < size->range.end) {
                logs->all = arena_grow(task->arena, logs->all, logs->count, sizeof(weight));
                logs->all[logs->count++] = weight;
                sampled_bytes += weight.bytes;
            }
        }
    }
    for (size_t i = 0; i < logs->count; i++) {
        logs->all[i].bytes = (uint64_t)((double)size->log_bytes * (double)logs->all[i].bytes / (double)sampled_bytes);
    }
    if (logs->count > 1) {
        logs->all = sort_stable(logs->all, logs->count, sizeof(*logs->all), compare_hashes, task->arena);
    }
    return true;
}

/* ---- one scan ---- */

static uint64_t mirrored(const struct scan *scan, uint64_t hash) {
    return scan->left.is_backwards ? UINT32_MAX - hash : hash;
}

/* Reads the next page if the scan needs one. */
static bool scan_fill(struct task *task, struct view key, struct scan *scan) {
    if (scan->rows_taken < scan->page.count || (scan->page.rows != NULL && scan->page.count == scan->page.total)) {
        return true;
    }
    struct arena *lasting = task->arena;
    struct arena of_page = {0};
    task->arena = &of_page;
    const bool is_read = read_page(task, key, scan->left, &scan->page);
    task->arena = lasting;
    arena_release(&scan->arena);
    scan->arena = of_page;
    scan->rows_taken = 0;
    if (is_read && scan->page.count == 0) {
        scan->page = (struct row_page){.rows = ARENA_ARRAY(&scan->arena, struct row, 1)};
    } else if (is_read && scan->left.is_backwards) {
        scan->left.end = scan->page.rows[scan->page.count - 1].name;
    } else if (is_read) {
        scan->left.first = row_after(scan->page.rows[scan->page.count - 1].name, &scan->arena);
    }
    return is_read;
}

/* The next row and the next log row have the hash HASHES if none is left. */
static uint64_t next_row_hash(const struct scan *scan) {
    return scan->rows_taken < scan->page.count ? mirrored(scan, row_hash(scan->page.rows[scan->rows_taken].name))
                                               : HASHES;
}

static struct weight next_log(const struct scan *scan) {
    if (scan->logs_taken == scan->logs.count) {
        return (struct weight){HASHES, 0};
    }
    const size_t place = scan->left.is_backwards ? scan->logs.count - 1 - scan->logs_taken : scan->logs_taken;
    return (struct weight){mirrored(scan, scan->logs.all[place].hash), scan->logs.all[place].bytes};
}

static uint64_t next_hash(const struct scan *scan) {
    return min_u64(next_row_hash(scan), next_log(scan).hash);
}

static void scan_advance(struct scan *scan) {
    struct weight weight = next_log(scan);
    if (next_row_hash(scan) < weight.hash) {
        weight.hash = next_row_hash(scan);
        const struct view value = scan->page.rows[scan->rows_taken++].value;
        weight.bytes = min_u64(attribute_item_size(item_of_row(value)), ITEM_BYTES_MAX);
    } else {
        scan->logs_taken++;
    }
    if (weight.hash != scan->last_hash) {
        scan->last_hash = weight.hash;
        scan->bytes_before_last_hash = scan->passed_bytes;
    }
    scan->passed_bytes += weight.bytes;
}

static uint64_t bytes_before(const struct scan *scan, uint64_t hash) {
    return scan->last_hash == mirrored(scan, hash) ? scan->bytes_before_last_hash : scan->passed_bytes;
}

/* ---- both scans ---- */

/* A split copies the hashes from the pivot on, so the middle one stays where it is if that is enough. */
static uint32_t choose_pivot(const struct scan *low, const struct scan *high, const struct bucket_size *size,
                             bool is_busy) {
    const uint64_t middle = next_hash(low);
    if (middle < size->range.first || middle >= size->range.end) {
        return 0;
    }
    const uint64_t below = bytes_before(low, middle);
    const uint64_t above = bytes_before(high, middle);
    const uint64_t all = size->is_counted ? size->bytes + size->log_bytes : low->passed_bytes + high->passed_bytes;
    const uint64_t worthwhile = max_u64(all / SHARE_DIVISOR, 1);
    const bool moves_above = above >= worthwhile || (is_busy && above > 0 && below < worthwhile);
    if (moves_above && middle + 1 < size->range.end) {
        return (uint32_t)(middle + 1);
    }
    return below >= (is_busy ? 1 : worthwhile) && middle > size->range.first ? (uint32_t)middle : 0;
}

bool pivot_find(struct task *task, const struct table *table, const struct bucket_size *size, bool is_busy,
                uint32_t *ret_pivot) {
    struct scan low = {.left = {.first = row_prefix_of_hash(table_primary(table), size->range.first, task->arena),
                                .end = row_prefix_of_hash(table_primary(table), size->range.end, task->arena),
                                .count_max = PAGE_ROWS,
                                .bytes_max = PAGE_BYTES}};
    bool is_read = size->log_bytes == 0 || sample_logs(task, table, size, &low.logs);
    struct scan high = low;
    high.left.is_backwards = true;
    while (is_read && (is_read = scan_fill(task, size->key, &low) && scan_fill(task, size->key, &high)) &&
           next_hash(&low) + next_hash(&high) < UINT32_MAX) {
        scan_advance(low.passed_bytes <= high.passed_bytes ? &low : &high);
        task_yield(task);
    }
    *ret_pivot = is_read ? choose_pivot(&low, &high, size, is_busy) : 0;
    arena_release(&low.arena);
    arena_release(&high.arena);
    return is_read;
}
