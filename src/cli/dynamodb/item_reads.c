#include "cli/dynamodb/item_reads.h"

#include "base/hashing/hash.h"
#include "base/map.h"
#include "cli/dynamodb/read_limit.h"
#include "dynamodb/request/item_json.h"
#include "tables/layout.h"

/* The limit on items bounds the JSON of a page of tiny items, which is many times their size. */
enum { PAGE_ITEMS = 2000, BATCH_KEYS = 100 };

bool items_expect_valid(struct job *job, const char *problem) {
    return problem == NULL ? job_ok(job)
                           : job_fail(job, "the server sent an invalid item: %s", quote(view_of_string(problem)).text);
}

/* ---- by key ---- */

struct lookup {
    struct map_node node;
    struct attribute key;
    struct attribute item;
};

struct fetch {
    struct remote *remote;
    const struct table *table;
    enum fetched_part part;
    struct arena *arena;
    struct map lookups;
    struct items waiting; /* keys to ask for */
};

static struct lookup *find_or_add_lookup(struct fetch *fetch, struct attribute item) {
    const struct attribute key = item_keys(fetch->table, table_primary(fetch->table), item, fetch->arena);
    const uint64_t hash = hash64(key.bytes, 0);
    for (struct map_node *node = map_first(&fetch->lookups, hash); node != NULL; node = map_next(node)) {
        if (attribute_equal(((struct lookup *)node)->key, key)) {
            return (struct lookup *)node;
        }
    }
    struct lookup *lookup = ARENA_ARRAY(fetch->arena, struct lookup, 1);
    *lookup = (struct lookup){.key = key};
    map_insert(&fetch->lookups, &lookup->node, hash);
    items_add(&fetch->waiting, key, fetch->arena);
    return lookup;
}

static struct table_request batch_request(const struct fetch *fetch, struct items keys, size_t first) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "ReturnConsumedCapacity", VIEW("NONE"));
    json_begin(&json, VIEW("RequestItems"), '{');
    json_begin(&json, fetch->table->name, '{');
    json_bool(&json, VIEW("ConsistentRead"), true);
    if (fetch->part == FETCH_ONLY_KEYS) {
        const struct table_index *primary = table_primary(fetch->table);
        json_begin(&json, VIEW("AttributesToGet"), '[');
        for (uint32_t i = 0; i < primary->key_count; i++) {
            json_text(&json, JSON_NO_NAME, primary->keys[i].name);
        }
        json_end(&json, ']');
    }
    json_begin(&json, VIEW("Keys"), '[');
    for (size_t i = first; i < keys.count && i < first + BATCH_KEYS; i++) {
        json_item(&json, JSON_NO_NAME, keys.all[i]);
    }
    json_end(&json, ']');
    json_end(&json, '}');
    json_end(&json, '}');
    return (struct table_request){.operation = "BatchGetItem", .json = request_end(&json, fetch->arena)};
}

/* Leaves waiting the unprocessed keys, and those that the read limit does not allow yet. */
static void fetch_waiting(struct fetch *fetch, struct retry *retry) {
    struct job *job = fetch->remote->job;
    struct read_limit *limit = fetch->remote->read_limit;
    struct arena *arena = fetch->arena;
    const size_t asked = read_limit_keys(limit, fetch->waiting.count);
    const size_t count = (asked + BATCH_KEYS - 1) / BATCH_KEYS;
    struct table_request *requests = ARENA_ARRAY(arena, struct table_request, count);
    struct items found = {0};
    struct items unprocessed = {0};
    fetch->waiting.count -= asked;
    for (size_t i = 0; i < count; i++) {
        requests[i] =
            batch_request(fetch, (struct items){fetch->waiting.all + fetch->waiting.count, asked}, i * BATCH_KEYS);
    }
    read_limit_wait(limit, job);
    (void)table_requests_run(fetch->remote, requests, count, arena);
    for (size_t i = 0; i < count && table_request_expect(&requests[i], job, arena); i++) {
        (void)items_expect_valid(job, batch_page_read(requests[i].reply, fetch->table, arena, &found, &unprocessed));
    }
    for (size_t i = 0; i < unprocessed.count; i++) {
        items_add(&fetch->waiting, unprocessed.all[i], arena);
    }
    read_limit_charge_keys(limit, asked > unprocessed.count ? asked - unprocessed.count : 0, found);
    job_retry_rest(job, retry, asked, unprocessed.count, "the server leaves keys unprocessed");
    for (size_t i = 0; i < found.count; i++) {
        find_or_add_lookup(fetch, found.all[i])->item = found.all[i];
    }
}

struct attribute *items_fetch(struct remote *remote, const struct table *table, struct items keys,
                              enum fetched_part part, struct arena *arena) {
    struct fetch fetch = {.remote = remote, .table = table, .part = part, .arena = arena};
    struct attribute *items = ARENA_ARRAY(arena, struct attribute, keys.count);
    map_init(&fetch.lookups, keys.count);
    for (size_t i = 0; i < keys.count; i++) {
        (void)find_or_add_lookup(&fetch, keys.all[i]);
    }
    for (struct retry retry = {0}; fetch.waiting.count > 0 && job_ok(remote->job);) {
        fetch_waiting(&fetch, &retry);
    }
    for (size_t i = 0; i < keys.count; i++) {
        items[i] = find_or_add_lookup(&fetch, keys.all[i])->item;
    }
    map_release(&fetch.lookups);
    return items;
}

/* ---- scans ---- */

static struct table_request scan_request(const struct table_scan *scan, size_t segment, size_t page_items,
                                         struct arena *arena) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", scan->table);
    json_bool(&json, VIEW("ConsistentRead"), true);
    json_number(&json, VIEW("Limit"), page_items);
    json_number(&json, VIEW("Segment"), segment);
    json_number(&json, VIEW("TotalSegments"), SCAN_SEGMENTS);
    if (scan->backup_arn.size > 0) {
        json_text(&json, VIEW("GrammeBackupArn"), scan->backup_arn);
    }
    if (attribute_exists(scan->position.last_keys[segment])) {
        json_item(&json, VIEW("ExclusiveStartKey"), scan->position.last_keys[segment]);
    }
    return (struct table_request){.operation = "Scan", .json = request_end(&json, arena)};
}

static void drop_pages(struct table_scan *scan) {
    struct arena arena = {0};
    for (size_t i = 0; i < SCAN_SEGMENTS; i++) {
        scan->position.last_keys[i].bytes = arena_copy(&arena, scan->position.last_keys[i].bytes);
        scan->pages[i] = (struct items){0};
    }
    arena_release(&scan->arena);
    scan->arena = arena;
}

static void take_page(struct table_scan *scan, size_t segment, const struct json_value *reply) {
    struct item_page page;
    if (items_expect_valid(scan->remote->job, item_page_read(reply, scan->definition, &scan->arena, &page))) {
        scan->pages[segment] = page.items;
        scan->position.last_keys[segment] = page.last_key;
        scan->position.has_ended[segment] = !attribute_exists(page.last_key);
        read_limit_charge_page(scan->remote->read_limit, page.items);
    }
}

bool table_scan_next(struct table_scan *scan) {
    struct job *job = scan->remote->job;
    const struct scan_allowance allowed =
        read_limit_scan(scan->remote->read_limit, (struct scan_allowance){SCAN_SEGMENTS, PAGE_ITEMS});
    struct table_request requests[SCAN_SEGMENTS];
    size_t segments[SCAN_SEGMENTS];
    size_t count = 0;
    drop_pages(scan);
    for (size_t turn = 0; turn < SCAN_SEGMENTS && count < allowed.segments; turn++) {
        const size_t segment = scan->next_segment++ % SCAN_SEGMENTS;
        if (!scan->position.has_ended[segment]) {
            segments[count] = segment;
            requests[count++] = scan_request(scan, segment, allowed.page_items, &scan->arena);
        }
    }
    if (count == 0) {
        return false;
    }
    read_limit_wait(scan->remote->read_limit, job);
    (void)table_requests_run(scan->remote, requests, count, &scan->arena);
    for (size_t i = 0; i < count && scan->backup_arn.size > 0; i++) {
        scan->has_lost_backup |= text_is_among(requests[i].error, "BackupNotFoundException ResourceNotFoundException");
    }
    for (size_t i = 0; i < count && !scan->has_lost_backup && table_request_expect(&requests[i], job, &scan->arena);
         i++) {
        take_page(scan, segments[i], requests[i].reply);
    }
    return !scan->has_lost_backup && job_ok(job);
}

bool table_has_items(struct remote *remote, struct view table) {
    struct table_scan scan = {.remote = remote, .table = table};
    bool has_items = false;
    while (!has_items && table_scan_next(&scan)) {
        for (size_t i = 0; i < SCAN_SEGMENTS; i++) {
            has_items |= scan.pages[i].count > 0;
        }
    }
    arena_release(&scan.arena);
    return has_items;
}
