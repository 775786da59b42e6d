#include "cli/dynamodb/item_reads.h"

#include "dynamodb/request/item_json.h"

/* The limit on items bounds the JSON of a page of tiny items, which is many times their size. */
enum { PAGE_ITEMS = 2000 };

void items_add_json(struct items *items, const struct json_value *json, struct job *job, struct arena *arena) {
    struct item_reader reader = {.arena = arena};
    const bool is_object = json != NULL && json->kind == JSON_IS_OBJECT;
    items->all = arena_grow(arena, items->all, items->count, sizeof(*items->all));
    items->all[items->count++] = is_object ? item_from_json(&reader, json) : NO_ATTRIBUTE;
    if (!is_object || reader.problem.size > 0) {
        job_fail(job, "the server sent an invalid item: %s", quote(reader.problem).text);
    }
}

static struct table_request scan_request(const struct table_scan *scan, size_t segment, struct arena *arena) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", scan->table);
    json_bool(&json, VIEW("ConsistentRead"), true);
    json_number(&json, VIEW("Limit"), PAGE_ITEMS);
    json_number(&json, VIEW("Segment"), segment);
    json_number(&json, VIEW("TotalSegments"), SCAN_SEGMENTS);
    if (scan->has_begun) {
        json_item(&json, VIEW("ExclusiveStartKey"), scan->last_keys[segment].all[0]);
    }
    return (struct table_request){.operation = "Scan", .json = request_end(&json, arena)};
}

bool table_scan_next(struct table_scan *scan) {
    struct table_scan next = {.remote = scan->remote, .table = scan->table, .has_begun = true};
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
    for (size_t i = 0; i < count && table_request_expect(&requests[i], job, &next.arena); i++) {
        const struct json_value *last_key = member(requests[i].reply, "LastEvaluatedKey");
        for (const struct json_value *at = member_first(requests[i].reply, "Items"); at != NULL; at = at->next) {
            items_add_json(&next.pages[segments[i]], at, job, &next.arena);
        }
        if (last_key != NULL && last_key->count > 0) {
            items_add_json(&next.last_keys[segments[i]], last_key, job, &next.arena);
        }
    }
    *scan = next;
    return count > 0 && job_ok(job);
}
