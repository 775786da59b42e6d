#include "cli/remote/key_scan.h"

#include "ring/database.h"

struct scan {
    struct remote *remote;
    struct key_selection filter;
    struct buffer pattern;
    uint64_t generation;
    key_page_handler *handle;
    void *self;
    bool is_stopped; /* by the handler */
};

static bool goes_on(const struct scan *scan) {
    return !scan->is_stopped && job_ok(scan->remote->job) && scan->generation == scan->remote->generation;
}

static void handle_page(struct scan *scan, struct pipeline *pipeline, const struct resp_reply *page) {
    struct view *keys = ARENA_ARRAY(&pipeline->arena, struct view, page->count);
    size_t count = 0;
    for (size_t i = 0; i < page->count; i++) {
        if (key_selection_has(&scan->filter, pipeline->database, page->items[i].text)) {
            keys[count++] = page->items[i].text;
        }
    }
    scan->is_stopped = count > 0 && !scan->handle(scan->self, pipeline->database, keys, count);
}

static void scan_database(struct scan *scan, struct remote_node *node, uint32_t database) {
    struct pipeline pipeline = {.database = database};
    struct buffer cursor = {0};
    buffer_append_byte(&cursor, '0');
    do {
        pipeline_clear(&pipeline);
        pipeline_request(&pipeline, REQUEST_READ, VIEW(""))->node = node;
        const struct view words[] = {VIEW("SCAN"), buffer_view(&cursor), VIEW("COUNT"),
                                     VIEW("1000"), VIEW("MATCH"),        buffer_view(&scan->pattern)};
        pipeline_command(&pipeline, words, scan->filter.prefix.size > 0 ? 6 : 4);
        remote_run(scan->remote, &pipeline);
        const struct resp_reply *reply = pipeline.requests[0].reply;
        buffer_set(&cursor, reply_item(reply, 0)->text);
        if (remote_expect(scan->remote, reply, "SCAN")) {
            handle_page(scan, &pipeline, reply_item(reply, 1));
        }
    } while (goes_on(scan) && !view_equal(buffer_view(&cursor), VIEW("0")));
    buffer_release(&cursor);
    pipeline_release(&pipeline);
}

/* In Gramme, scanning an empty database would read the keys of all the others. */
static void scan_gramme_node(struct scan *scan, struct remote_node *node) {
    for (uint32_t database = 0; database < DATABASE_COUNT && goes_on(scan); database++) {
        if (!key_selection_has_database(&scan->filter, database)) {
            continue;
        }
        const struct resp_reply *size = remote_ask(scan->remote, node, database, WORDS(VIEW("DBSIZE")));
        if (remote_expect(scan->remote, size, "DBSIZE") && size->integer > 0) {
            scan_database(scan, node, database);
        }
    }
}

static void scan_redis_node(struct scan *scan, struct remote_node *node) {
    struct buffer lines = {0};
    /* INFO answers while a server is loading its data, and would list too few databases. DBSIZE waits. */
    (void)remote_ask(scan->remote, node, 0, WORDS(VIEW("DBSIZE")));
    const struct resp_reply *info = remote_ask(scan->remote, node, 0, WORDS(VIEW("INFO"), VIEW("keyspace")));
    remote_expect(scan->remote, info, "INFO");
    buffer_append_view(&lines, info->text);
    for (struct view text = buffer_view(&lines); text.size > 0 && goes_on(scan);) {
        struct view line = view_take_until(&text, '\n');
        uint64_t database;
        if (view_starts_with(line, VIEW("db")) && view_to_uint64(text_after(line, "db", ':'), &database) &&
            key_selection_has_database(&scan->filter, database)) {
            scan_database(scan, node, (uint32_t)database);
        }
    }
    buffer_release(&lines);
}

static void append_pattern(struct buffer *pattern, struct view prefix) {
    for (size_t i = 0; i < prefix.size; i++) {
        buffer_append_string(pattern, strchr("*?[]\\", prefix.data[i]) != NULL ? "\\" : "");
        buffer_append_byte(pattern, prefix.data[i]);
    }
    buffer_append_byte(pattern, '*');
}

bool key_scan(struct remote *remote, struct key_selection filter, key_page_handler *handle, void *self) {
    void (*scan_node)(struct scan *, struct remote_node *) =
        remote->kind == REMOTE_GRAMME ? scan_gramme_node : scan_redis_node;
    struct scan scan = {.remote = remote, .filter = filter, .handle = handle, .self = self};
    append_pattern(&scan.pattern, filter.prefix);
    do {
        bool has_shards = false;
        scan.generation = remote->generation;
        for (struct remote_node *node = remote->nodes; node != NULL && goes_on(&scan); node = node->next) {
            if (node->is_shard) {
                has_shards = true;
                scan_node(&scan, node);
            }
        }
        if (!has_shards) {
            scan_node(&scan, NULL);
        }
    } while (!scan.is_stopped && job_ok(remote->job) && scan.generation != remote->generation);
    buffer_release(&scan.pattern);
    return goes_on(&scan);
}
