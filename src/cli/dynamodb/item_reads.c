#include "cli/dynamodb/item_reads.h"

#include "base/hash.h"
#include "base/map.h"
#include "dynamodb/request/item_json.h"
#include "tables/layout.h"

/* The limit on items bounds the JSON of a page of tiny items, which is many times their size. */
enum { PAGE_ITEMS = 2000, BATCH_KEYS = 100 };

void items_add(struct items *items, struct attribute item, struct arena *arena) {
    items->all = arena_grow(arena, items->all, items->count, sizeof(*items->all));
    items->all[items->count++] = item;
}

void items_add_json(struct items *items, const struct json_value *json, struct job *job, struct arena *arena) {
    struct item_reader reader = {.arena = arena};
    const bool is_object = json != NULL && json->kind == JSON_IS_OBJECT;
    items_add(items, is_object ? item_from_json(&reader, json) : NO_ATTRIBUTE, arena);
    if (!is_object || reader.problem.size > 0) {
        job_fail(job, "the server sent an invalid item: %s", quote(reader.problem).text);
    }
}

static void add_list(struct items *items, const struct json_value *first, struct job *job, struct arena *arena) {
    for (const struct json_value *at = first; at != NULL; at = at->next) {
        items_add_json(items, at, job, arena);
    }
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

static struct table_request batch_request(const struct fetch *fetch, size_t first) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "ReturnConsumedCapacity", VIEW("NONE"));
    json_begin(&json, VIEW("RequestItems"), '{');
    json_begin(&json, fetch->table->name, '{');
    json_bool(&json, VIEW("ConsistentRead"), true);
    json_begin(&json, VIEW("Keys"), '[');
    for (size_t i = first; i < fetch->waiting.count && i < first + BATCH_KEYS; i++) {
        json_item(&json, JSON_NO_NAME, fetch->waiting.all[i]);
    }
    json_end(&json, ']');
    json_end(&json, '}');
    json_end(&json, '}');
    return (struct table_request){.operation = "BatchGetItem", .json = request_end(&json, fetch->arena)};
}

/* Leaves the unprocessed keys waiting. */
static void fetch_waiting(struct fetch *fetch) {
    struct job *job = fetch->remote->job;
    struct arena *arena = fetch->arena;
    const char *name = arena_string(arena, fetch->table->name);
    const size_t count = (fetch->waiting.count + BATCH_KEYS - 1) / BATCH_KEYS;
    struct table_request *requests = ARENA_ARRAY(arena, struct table_request, count);
    struct items found = {0};
    for (size_t i = 0; i < count; i++) {
        requests[i] = batch_request(fetch, i * BATCH_KEYS);
    }
    fetch->waiting = (struct items){0};
    (void)table_requests_run(fetch->remote, requests, count, arena);
    for (size_t i = 0; i < count && table_request_expect(&requests[i], job, arena); i++) {
        const struct json_value *reply = requests[i].reply;
        add_list(&found, member_first(member(reply, "Responses"), name), job, arena);
        add_list(&fetch->waiting, member_first(member(member(reply, "UnprocessedKeys"), name), "Keys"), job, arena);
    }
    for (size_t i = 0; i < found.count; i++) {
        find_or_add_lookup(fetch, found.all[i])->item = found.all[i];
    }
}

struct attribute *items_fetch(struct remote *remote, const struct table *table, struct items keys,
                              struct arena *arena) {
    struct fetch fetch = {.remote = remote, .table = table, .arena = arena};
    struct attribute *items = ARENA_ARRAY(arena, struct attribute, keys.count);
    map_init(&fetch.lookups, keys.count);
    for (size_t i = 0; i < keys.count; i++) {
        (void)find_or_add_lookup(&fetch, keys.all[i]);
    }
    for (struct retry retry = {0}; fetch.waiting.count > 0 && job_ok(remote->job);) {
        const size_t before = fetch.waiting.count;
        fetch_waiting(&fetch);
        job_retry_rest(remote->job, &retry, before, fetch.waiting.count, "the server leaves keys unprocessed");
    }
    for (size_t i = 0; i < keys.count; i++) {
        items[i] = find_or_add_lookup(&fetch, keys.all[i])->item;
    }
    map_release(&fetch.lookups);
    return items;
}

/* ---- scans ---- */

static struct table_request scan_request(const struct table_scan *scan, size_t segment, struct arena *arena) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", scan->table);
    json_bool(&json, VIEW("ConsistentRead"), true);
    json_number(&json, VIEW("Limit"), PAGE_ITEMS);
    json_number(&json, VIEW("Segment"), segment);
    json_number(&json, VIEW("TotalSegments"), SCAN_SEGMENTS);
    if (scan->backup_arn.size > 0) {
        json_text(&json, VIEW("GrammeBackupArn"), scan->backup_arn);
    }
    if (scan->has_begun) {
        json_item(&json, VIEW("ExclusiveStartKey"), scan->last_keys[segment].all[0]);
    }
    return (struct table_request){.operation = "Scan", .json = request_end(&json, arena)};
}

bool table_scan_next(struct table_scan *scan) {
    struct table_scan next = {
        .remote = scan->remote, .table = scan->table, .backup_arn = scan->backup_arn, .has_begun = true};
    struct job *job = scan->remote->job;
    struct table_request requests[SCAN_SEGMENTS];
    size_t segments[SCAN_SEGMENTS];
    size_t count = 0;
    for (size_t segment = 0; segment < SCAN_SEGMENTS; segment++) {
        if (!scan->has_begun || scan->last_keys[segment].count > 0) {
            segments[count] = segment;
            requests[count++] = scan_request(scan, segment, &next.arena);
        }
    }
    arena_release(&scan->arena);
    (void)table_requests_run(scan->remote, requests, count, &next.arena);
    for (size_t i = 0; i < count && scan->backup_arn.size > 0; i++) {
        next.has_lost_backup |= text_is_among(requests[i].error, "BackupNotFoundException ResourceNotFoundException");
    }
    count = next.has_lost_backup ? 0 : count;
    for (size_t i = 0; i < count && table_request_expect(&requests[i], job, &next.arena); i++) {
        const struct json_value *last_key = member(requests[i].reply, "LastEvaluatedKey");
        add_list(&next.pages[segments[i]], member_first(requests[i].reply, "Items"), job, &next.arena);
        if (last_key != NULL && last_key->count > 0) {
            items_add_json(&next.last_keys[segments[i]], last_key, job, &next.arena);
        }
    }
    *scan = next;
    return count > 0 && job_ok(job);
}
