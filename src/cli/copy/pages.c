#include "cli/copy/pages.h"

#include "base/text/float_text.h"
#include "rdb/group.h"
#include "types/streams/stream_id.h"
#include "server/system/clock.h"

enum { PAGE_COUNT_FIRST = 16, PAGE_COUNT_MAX = 4096, PAGE_BYTES = 1024 * 1024 };

static const struct {
    const char *type;
    const char *command;
} kinds[] = {
    [RDB_STRING] = {"string", "GET"},     [RDB_LIST] = {"list", "LRANGE"}, [RDB_SET] = {"set", "SSCAN"},
    [RDB_SORTED_SET] = {"zset", "ZSCAN"}, [RDB_HASH] = {"hash", "HSCAN"},  [RDB_STREAM] = {"stream", "XRANGE"},
};

struct pager {
    struct remote *remote;
    struct pipeline scratch; /* has the database, and holds arguments and groups */
    struct view key;
    enum rdb_kind kind;
    struct rdb_visitor visitor;
    enum pages_status status;
    uint64_t visited;
    size_t page_bytes;
    struct buffer cursor;
    struct rdb_id last_entry;
};

static const struct resp_reply *ask(struct pager *pager, const struct view *words, size_t count) {
    return remote_ask(pager->remote, NULL, pager->scratch.database, words, count);
}

static const struct resp_reply *checked(struct pager *pager, const struct resp_reply *reply) {
    bool is_replaced = reply_has_code(reply, "WRONGTYPE NOGROUP") ||
                       (reply_is_error(reply) && text_contains(reply->text, "no such key"));
    if (reply_is_error(reply) && !is_replaced) {
        job_fail(pager->remote->job, "cannot read %s in database %u: %s", quote(pager->key).text,
                 pager->scratch.database, quote(reply->text).text);
    }
    if (is_replaced || !job_ok(pager->remote->job)) {
        pager->status = PAGES_INTERRUPTED;
    }
    return reply;
}

static struct rdb_id id_of(const struct resp_reply *reply) {
    struct stream_id id = {0};
    (void)stream_id_parse(reply->text, 0, &id);
    return (struct rdb_id){id.ms, id.number};
}

static void set_cursor(struct pager *pager, struct view prefix, struct view text) {
    buffer_clear(&pager->cursor);
    buffer_append_view(&pager->cursor, prefix);
    buffer_append_view(&pager->cursor, text);
}

static void visit(struct pager *pager, struct rdb_element element, const struct resp_reply *strings, size_t count) {
    struct view *views = ARENA_ARRAY(&pager->scratch.arena, struct view, count);
    for (size_t i = 0; i < count; i++) {
        views[i] = strings[i].text;
        pager->page_bytes += views[i].size;
    }
    element.kind = pager->kind;
    element.strings = views;
    element.count = count;
    pager->visited++;
    if (pager->status == PAGES_READ && !pager->visitor.element(pager->visitor.self, &element)) {
        pager->status = PAGES_INTERRUPTED;
    }
}

static const struct resp_reply *ask_page(struct pager *pager, uint64_t count) {
    struct pipeline *scratch = &pager->scratch;
    struct view command = view_of_string(kinds[pager->kind].command);
    struct view cursor = buffer_view(&pager->cursor);
    pipeline_clear(scratch);
    switch (pager->kind) {
    case RDB_STRING:
        return ask(pager, WORDS(command, pager->key));
    case RDB_LIST:
        return ask(pager, WORDS(command, pager->key, pipeline_number(scratch, pager->visited),
                                pipeline_number(scratch, pager->visited + count - 1)));
    case RDB_STREAM:
        return ask(pager,
                   WORDS(command, pager->key, cursor, VIEW("+"), VIEW("COUNT"), pipeline_number(scratch, count)));
    default:
        return ask(pager, WORDS(command, pager->key, cursor, VIEW("COUNT"), pipeline_number(scratch, count)));
    }
}

static const struct resp_reply *ask_expiry_times(struct pager *pager, const struct resp_reply *pairs, size_t count) {
    const struct view head[] = {VIEW("HPEXPIRETIME"), pager->key, VIEW("FIELDS"),
                                pipeline_number(&pager->scratch, count)};
    const size_t head_count = sizeof(head) / sizeof(head[0]);
    struct view *words =
        memcpy(ARENA_ARRAY(&pager->scratch.arena, struct view, head_count + count), head, sizeof(head));
    for (size_t i = 0; i < count; i++) {
        words[head_count + i] = pairs[2 * i].text;
    }
    return checked(pager, ask(pager, words, head_count + count));
}

static void visit_fields(struct pager *pager, const struct resp_reply *reply) {
    enum { NO_SUCH_FIELD = -2 };
    const struct resp_reply page = reply_copy(reply, &pager->scratch.arena);
    const struct resp_reply *times = page.count < 2 ? &reply_null : ask_expiry_times(pager, page.items, page.count / 2);
    for (size_t i = 0; i < page.count / 2; i++) {
        int64_t time_ms = reply_item(times, i)->integer;
        if (time_ms != NO_SUCH_FIELD) {
            visit(pager, (struct rdb_element){.expires_at_ms = time_ms > 0 ? (uint64_t)time_ms : 0}, &page.items[2 * i],
                  2);
        }
    }
}

static void visit_items(struct pager *pager, const struct resp_reply *page) {
    size_t step = pager->kind == RDB_SORTED_SET ? 2 : 1;
    for (size_t i = 0; i + step <= page->count; i += step) {
        const struct resp_reply *item = &page->items[i];
        struct rdb_element element = {0};
        if (pager->kind == RDB_STREAM) {
            element.id = pager->last_entry = id_of(reply_item(item, 0));
            set_cursor(pager, VIEW("("), reply_item(item, 0)->text);
            visit(pager, element, reply_item(item, 1)->items, reply_item(item, 1)->count);
        } else if (pager->kind == RDB_SORTED_SET) {
            (void)double_read(item[1].text, &element.score);
            visit(pager, element, item, 1);
        } else {
            visit(pager, element, item, step);
        }
    }
}

/* Returns whether another page may follow. */
static bool visit_page(struct pager *pager, const struct resp_reply *reply, uint64_t count) {
    if (pager->kind == RDB_STRING) {
        if (reply->kind == RESP_REPLY_BULK) {
            visit(pager, (struct rdb_element){0}, reply, 1);
        }
        return false;
    }
    if (pager->kind == RDB_LIST || pager->kind == RDB_STREAM) {
        visit_items(pager, reply);
        return reply->count == count && (pager->last_entry.ms & pager->last_entry.sequence) != UINT64_MAX;
    }
    set_cursor(pager, VIEW(""), reply_item(reply, 0)->text);
    if (pager->kind == RDB_HASH) {
        visit_fields(pager, reply_item(reply, 1));
    } else {
        visit_items(pager, reply_item(reply, 1));
    }
    return !view_equal(buffer_view(&pager->cursor), VIEW("0"));
}

static void visit_elements(struct pager *pager) {
    uint64_t count = PAGE_COUNT_FIRST;
    set_cursor(pager, VIEW(""), VIEW("0"));
    for (bool has_more = true; has_more && pager->status == PAGES_READ;) {
        const struct resp_reply *reply = ask_page(pager, count);
        if (count > 1 && reply_has_code(reply, "ERR")) { /* the page may have been too large */
            count = 1;
            continue;
        }
        pager->page_bytes = 0;
        has_more = visit_page(pager, checked(pager, reply), count);
        count = pager->page_bytes > PAGE_BYTES ? (count + 1) / 2 : count < PAGE_COUNT_MAX ? 2 * count : count;
    }
}

/* ---- consumer groups ---- */

static uint64_t time_before(const struct resp_reply *idle_ms) {
    uint64_t now_ms = unix_time_ms();
    return (uint64_t)idle_ms->integer < now_ms ? now_ms - (uint64_t)idle_ms->integer : 0;
}

static void read_pending(struct pager *pager, struct rdb_group *group, struct name_index *names) {
    struct view count = pipeline_number(&pager->scratch, PAGE_COUNT_MAX);
    const struct resp_reply *page;
    set_cursor(pager, VIEW(""), VIEW("-"));
    do {
        struct view from = buffer_view(&pager->cursor);
        page = checked(pager, ask(pager, WORDS(VIEW("XPENDING"), pager->key, group->name, from, VIEW("+"), count)));
        for (size_t i = 0; i < page->count; i++) {
            const struct resp_reply *row = &page->items[i];
            const struct rdb_pending pending = {
                .id = id_of(reply_item(row, 0)),
                .consumer = rdb_group_consumer(group, names, reply_item(row, 1)->text),
                .delivered_at_ms = time_before(reply_item(row, 2)),
                .deliveries = (uint64_t)reply_item(row, 3)->integer,
            };
            rdb_group_add_pending(group, pending, &pager->scratch.arena);
            set_cursor(pager, VIEW("("), reply_item(row, 0)->text);
        }
    } while (page->count == PAGE_COUNT_MAX);
}

static struct rdb_group read_group(struct pager *pager, const struct resp_reply *info) {
    const struct resp_reply *entries_read = reply_field(info, "entries-read");
    struct rdb_group group = {
        .name = reply_field(info, "name")->text,
        .last_delivered = id_of(reply_field(info, "last-delivered-id")),
        .entries_read = entries_read->kind == RESP_REPLY_INTEGER ? entries_read->integer : -1,
    };
    const struct resp_reply *consumers =
        checked(pager, ask(pager, WORDS(VIEW("XINFO"), VIEW("CONSUMERS"), pager->key, group.name)));
    struct name_index names = name_index_new(consumers->count, unix_time_ms(), &pager->scratch.arena);
    for (size_t i = 0; i < consumers->count; i++) {
        size_t index = rdb_group_consumer(&group, &names, reply_field(&consumers->items[i], "name")->text);
        group.consumers[index].seen_at_ms = time_before(reply_field(&consumers->items[i], "idle"));
    }
    read_pending(pager, &group, &names);
    return group;
}

static void visit_stream(struct pager *pager) {
    const struct resp_reply *info = checked(pager, ask(pager, WORDS(VIEW("XINFO"), VIEW("STREAM"), pager->key)));
    struct resp_reply groups = reply_null;
    struct rdb_stream stream = {
        .last_id = id_of(reply_field(info, "last-generated-id")),
        .max_deleted_id = id_of(reply_field(info, "max-deleted-entry-id")),
        .entries_added = (uint64_t)reply_field(info, "entries-added")->integer,
    };
    if (reply_field(info, "groups")->integer > 0) {
        groups = reply_copy(checked(pager, ask(pager, WORDS(VIEW("XINFO"), VIEW("GROUPS"), pager->key))),
                            &pager->scratch.arena);
    }
    stream.groups = ARENA_ARRAY(&pager->scratch.arena, struct rdb_group, groups.count);
    for (; stream.group_count < groups.count; stream.group_count++) {
        stream.groups[stream.group_count] = read_group(pager, &groups.items[stream.group_count]);
    }
    bool is_replaced = rdb_id_compare(&stream.last_id, &pager->last_entry) < 0;
    if (pager->status == PAGES_READ && (is_replaced || !pager->visitor.stream(pager->visitor.self, &stream))) {
        pager->status = PAGES_INTERRUPTED;
    }
}

enum pages_status pages_visit(struct remote *gramme, uint32_t database, struct view key, struct rdb_visitor visitor) {
    struct pager pager = {.remote = gramme, .scratch = {.database = database}, .key = key, .visitor = visitor};
    struct view type = checked(&pager, ask(&pager, WORDS(VIEW("TYPE"), key)))->text;
    if (view_equal(type, VIEW("none"))) {
        return PAGES_ABSENT;
    }
    while (pager.kind < RDB_STREAM && !view_equal(type, view_of_string(kinds[pager.kind].type))) {
        pager.kind++;
    }
    visit_elements(&pager);
    if (pager.status == PAGES_READ && pager.kind == RDB_STREAM) {
        visit_stream(&pager);
    } else if (pager.status == PAGES_READ && pager.visited == 0) {
        pager.status = PAGES_ABSENT;
    }
    buffer_release(&pager.cursor);
    pipeline_release(&pager.scratch);
    return pager.status;
}
