#include "types/streams/stream_reads.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "base/sort.h"
#include "ring/database.h"
#include "types/commands.h"
#include "types/streams/stream_call.h"

/* ---- options ---- */

static void read_timeout(struct type_call *call, size_t argument, struct stream_read *read) {
    read->blocks = true;
    if (!view_to_int64(call->arguments[argument], &read->timeout_ms)) {
        type_error(call, VIEW("ERR timeout is not an integer or out of range"));
    } else if (read->timeout_ms < 0) {
        type_error(call, VIEW("ERR timeout is negative"));
    }
}

static void require_xreadgroup(struct type_call *call, struct view option) {
    if (!type_is(call, 0, VIEW("xreadgroup"))) {
        TYPE_ERROR_OF(call, VIEW("ERR The "), option,
                      VIEW(" option is only supported by XREADGROUP. You called XREAD instead."));
    }
}

static void read_claim(struct type_call *call, size_t argument, struct stream_read *read) {
    read->claims = true;
    require_xreadgroup(call, VIEW("CLAIM"));
    if (!view_to_int64(call->arguments[argument], &read->idle_min_ms)) {
        type_error(call, VIEW("ERR min-idle-time is not an integer or out of range"));
    } else if (read->idle_min_ms < 0) {
        type_error(call, VIEW("ERR min-idle-time must be a positive integer"));
    }
}

/* Returns how many arguments the option at `place` takes, or 0 if there is no option. */
static size_t read_option(struct type_call *call, size_t place, struct stream_read *read) {
    bool has_value = place + 1 < call->count;
    if (has_value && type_is(call, place, VIEW("count"))) {
        (void)type_integer(call, place + 1, &read->limit);
        return 2;
    }
    if (has_value && type_is(call, place, VIEW("block"))) {
        read_timeout(call, place + 1, read);
        return 2;
    }
    if (has_value && type_is(call, place, VIEW("claim"))) {
        read_claim(call, place + 1, read);
        return 2;
    }
    if (place + 2 < call->count && type_is(call, place, VIEW("group"))) {
        require_xreadgroup(call, VIEW("GROUP"));
        read->group = place + 1;
        return 3;
    }
    if (type_is(call, place, VIEW("noack"))) {
        require_xreadgroup(call, VIEW("NOACK"));
        read->skips_pending = true;
        return 1;
    }
    return 0;
}

bool stream_read_parse(struct type_call *call, struct stream_read *ret) {
    *ret = (struct stream_read){0};
    size_t place = 1;
    for (size_t used = 1; used > 0 && place < call->count && !call->has_failed; place += used) {
        used = read_option(call, place, ret);
    }
    if (place + 1 >= call->count || !type_is(call, place, VIEW("streams"))) {
        type_syntax_error(call);
        return false;
    }
    ret->first_key = place + 1;
    ret->key_count = (call->count - ret->first_key) / 2;
    if ((call->count - ret->first_key) % 2 == 1) {
        const bool is_of_group = type_is(call, 0, VIEW("xreadgroup"));
        TYPE_ERROR_OF(call, VIEW("ERR Unbalanced '"), is_of_group ? VIEW("xreadgroup") : VIEW("xread"),
                      VIEW("' list of streams: for each stream key an ID or '"), is_of_group ? VIEW(">") : VIEW("$"),
                      VIEW("' must be specified."));
    } else if (ret->group == 0 && type_is(call, 0, VIEW("xreadgroup"))) {
        type_error(call, VIEW("ERR Missing GROUP option for XREADGROUP"));
    }
    return !call->has_failed;
}

static void write_key(struct type_call *call, struct view key) {
    if (call->protocol < 3) {
        resp_write_array(call->reply, 2);
    }
    resp_write_bulk(call->reply, key);
}

/* ---- XREAD ---- */

static void type_news(struct type_call *call) {
    struct stream stream;
    struct stream_id after;
    int64_t limit;
    if (!stream_open(call, &stream) || !type_integer(call, 4, &limit)) {
        return;
    }
    if (type_is(call, 3, VIEW(">"))) {
        type_error(call, VIEW("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
                              "<consumer> option."));
    } else if (type_is(call, 3, VIEW("+")) && span_count(stream.entries) > 0) {
        write_key(call, call->arguments[2]);
        stream_write_entries(call, &stream, stream.entries, 1, BACKWARDS);
    } else if (type_is(call, 3, VIEW("$")) || type_is(call, 3, VIEW("+"))) {
        uint8_t text[STREAM_ID_TEXT_BYTES_MOST];
        resp_write_simple(call->reply, stream_id_text(stream.last, text));
    } else if (!stream_read_id(call, 3, &after)) {
        return;
    } else if (stream_id_compare(stream.newest, after) > 0) {
        struct span news = {stream_rank(&stream, after, true), stream.entries.to};
        write_key(call, call->arguments[2]);
        stream_write_entries(call, &stream, news, limit <= 0 ? INT64_MAX : limit, FORWARDS);
    } else {
        resp_write_integer(call->reply, 0);
    }
}

/* ---- XREADGROUP ---- */

/* The places of the arguments. */
enum { READ_AFTER = 3, READ_WAS_BLOCKED, READ_CONSUMER, READ_COUNT, READ_NOACK, READ_IDLE_MIN };

struct group_read {
    struct stream stream;
    struct stream_group group;
    bool wants_new;
    struct stream_id first; /* of the consumer's pending entries, unless it wants new ones */
};

static bool is_still_there(struct type_call *call) {
    if (type_key_kind(call) != VALUE_ENTRY) {
        type_error(call, VIEW("UNBLOCKED the stream key no longer exists"));
    } else if (!group_exists(&(struct stream_group){type_open(call, VALUE_ENTRY), call->arguments[2]})) {
        type_error(call, VIEW("NOGROUP the consumer group this client was blocked on no longer exists"));
    }
    return !call->has_failed;
}

static bool open_group_read(struct type_call *call, struct group_read *ret) {
    if ((type_is(call, READ_WAS_BLOCKED, VIEW("1")) && !is_still_there(call)) ||
        !stream_open_group(call, VIEW(" in XREADGROUP with GROUP option"), &ret->stream, &ret->group)) {
        return false;
    }
    ret->first = STREAM_ID_MAX;
    if (type_is(call, READ_AFTER, VIEW("$")) || type_is(call, READ_AFTER, VIEW("+"))) {
        TYPE_ERROR_OF(call, VIEW("ERR The "), call->arguments[READ_AFTER],
                      VIEW(" ID is meaningless in the context of XREADGROUP: you want to read the history of this "
                           "consumer by specifying a proper ID, or use the > ID to get new messages. The "),
                      call->arguments[READ_AFTER], VIEW(" ID would just return an empty result set."));
    } else if (!type_is(call, READ_AFTER, VIEW(">"))) {
        (void)stream_read_id(call, READ_AFTER, &ret->first);
    }
    ret->wants_new = !stream_id_next(&ret->first); /* as in Redis, the greatest id means the same as > */
    return !call->has_failed;
}

/* A command's first round must reach every key, because gramme.deliver also records that the consumer is alive. */
static void type_undelivered(struct type_call *call) {
    struct group_read read;
    if (!open_group_read(call, &read)) {
        return;
    }
    bool has_work = !read.wants_new || !type_is(call, READ_WAS_BLOCKED, VIEW("1"));
    if (!has_work) {
        const struct stream_cursor cursor = group_cursor(&read.group);
        const struct undelivered next = stream_cursor_next(&cursor, &read.stream, 1);
        has_work = next.count > 0 || next.is_paused || cursor.is_outdated;
    }
    resp_write_integer(call->reply, has_work ? 1 : 0);
}

static void see_consumer(struct type_call *call, const struct stream_group *group, bool is_active) {
    bool is_new = group_see_consumer(group, call->arguments[READ_CONSUMER], call->now, is_active);
    type_notify_if(call, is_new, KEY_EVENT_XGROUP_CREATECONSUMER);
}

static void begin_delivery(struct type_call *call, uint32_t count) {
    write_key(call, database_strip(call->arguments[1]));
    resp_write_array(call->reply, count);
}

/* What CLAIM has found: idle pending entries, the longest idle first, and their entries. */
struct claims {
    struct pending_entry *pending;
    struct item *entries;
    uint32_t count;
    size_t bytes;
    int64_t next_due_ms; /* how soon another entry may be idle enough; 0: none is known */
};

static int compare_delivery_times(const void *a, const void *b) {
    return compare_u64(((const struct pending_entry *)a)->delivered_ms,
                       ((const struct pending_entry *)b)->delivered_ms);
}

static void note_due(struct claims *claims, int64_t in_ms) {
    claims->next_due_ms = claims->next_due_ms == 0 || in_ms < claims->next_due_ms ? in_ms : claims->next_due_ms;
}

static void list_idle(struct type_call *call, const struct stream_group *group, struct span span, int64_t idle_min_ms,
                      struct claims *idle) {
    struct collection_cursor walk = collection_cursor(group->elements, ORDER_BY_NAME, span, FORWARDS);
    for (const struct item *record; (record = collection_next(&walk)) != NULL;) {
        struct pending_entry pending = {0};
        (void)group_read_pending(group, record, &pending);
        const int64_t idle_ms = idle_since(pending.delivered_ms, call->now);
        if (idle_ms < idle_min_ms) {
            note_due(idle, idle_min_ms - idle_ms);
        } else {
            idle->pending = arena_grow(call->arena, idle->pending, idle->count, sizeof(pending));
            idle->pending[idle->count++] = pending;
        }
    }
}

/* Pending entries are ordered only by id, so a search reads them all. Of a long list it reads the first block, and one
 * other block at random, so that repeated reads find every idle entry. Trimmed entries cannot be claimed. */
static struct claims find_idle(struct type_call *call, const struct group_read *read, int64_t idle_min_ms) {
    enum { BLOCK_ENTRIES = 5000, NEXT_BLOCK_MS = 500 };
    const struct stream_range stored = {stream_first_id(&read->stream), STREAM_ID_MAX};
    struct span rest = group_pending(&read->group, NULL, stored);
    const struct span first = span_start(rest, BLOCK_ENTRIES);
    struct claims idle = {0};
    list_idle(call, &read->group, first, idle_min_ms, &idle);
    rest.from = first.to;
    if (span_count(rest) > BLOCK_ENTRIES) {
        const uint32_t block_count = (span_count(rest) - 1) / BLOCK_ENTRIES + 1;
        rest.from += (uint32_t)(rng_next(call->rng) % block_count) * BLOCK_ENTRIES;
        note_due(&idle, NEXT_BLOCK_MS);
    }
    list_idle(call, &read->group, span_start(rest, BLOCK_ENTRIES), idle_min_ms, &idle);
    return idle;
}

static struct claims find_claims(struct type_call *call, const struct group_read *read, int64_t limit) {
    int64_t idle_min_ms;
    if (call->count <= READ_IDLE_MIN || !view_to_int64(call->arguments[READ_IDLE_MIN], &idle_min_ms) ||
        span_count(read->stream.entries) == 0) {
        return (struct claims){0};
    }
    struct claims claims = find_idle(call, read, idle_min_ms);
    const uint32_t idle_count = claims.count;
    if (idle_count > 1) {
        claims.pending =
            sort_stable(claims.pending, idle_count, sizeof(*claims.pending), compare_delivery_times, call->arena);
    }
    claims.count = 0;
    for (uint32_t i = 0; i < idle_count && claims.count < limit && claims.bytes < DELIVERY_BYTES_MAX; i++) {
        const struct item *entry = stream_find(&read->stream, claims.pending[i].id);
        if (entry != NULL) {
            claims.entries = arena_grow(call->arena, claims.entries, claims.count, sizeof(*entry));
            claims.entries[claims.count] = *entry;
            claims.pending[claims.count++] = claims.pending[i];
            claims.bytes += entry->bytes.size;
        }
    }
    return claims;
}

/* With CLAIM, each entry also has its idle time and the number of its earlier deliveries. */
static void write_delivered(struct type_call *call, const struct item *entry, int64_t idle_ms, uint64_t deliveries) {
    if (call->count <= READ_IDLE_MIN) {
        stream_write_entry(call, entry);
        return;
    }
    resp_write_array(call->reply, 4);
    stream_write_id_and_fields(call, entry);
    resp_write_integer(call->reply, idle_ms);
    resp_write_integer(call->reply, (int64_t)deliveries);
}

static void make_pending(struct type_call *call, const struct group_read *read, const struct item *entry,
                         uint64_t deliveries) {
    group_set_pending(&read->group,
                      &(struct pending_entry){stream_id_of_name(entry->name), call->arguments[READ_CONSUMER],
                                              call->now.ms, deliveries, entry->dot});
}

/* Moves the cursor past the entries that it returns. An outdated cursor is stored even if there is nothing to deliver,
 * so that its search is not repeated. */
static struct undelivered take_new(struct type_call *call, const struct group_read *read, int64_t limit,
                                   bool is_pending) {
    struct stream_cursor cursor = group_cursor(&read->group);
    const struct undelivered next = stream_cursor_next(&cursor, &read->stream, limit);
    if (next.count > 0 || next.is_paused || cursor.is_outdated) {
        struct cursor_move move = group_move_to(&read->group, next.reached, call->now);
        if (next.count > 0 && is_pending) {
            move.first = stream_id_of_name(next.entries[0].name);
            move.oldest_pending = stream_id_min(move.oldest_pending, move.first);
        }
        cursor.entries_read = group_count_delivery(&cursor, &read->stream, &next);
        stream_cursor_cover(&cursor, read->group.elements, &next);
        group_set_cursor(&read->group, &cursor, &move);
    }
    return next;
}

/* Claimed entries come first, and stay pending even with NOACK. */
static void deliver_new(struct type_call *call, const struct group_read *read, int64_t limit) {
    const bool is_pending = !type_is(call, READ_NOACK, VIEW("1"));
    const struct claims claims = find_claims(call, read, limit);
    const bool has_room = claims.count < limit && claims.bytes < DELIVERY_BYTES_MAX;
    const struct undelivered next =
        has_room ? take_new(call, read, limit - claims.count, is_pending) : (struct undelivered){0};
    see_consumer(call, &read->group, claims.count > 0 || (next.count > 0 && is_pending));
    if (claims.count + next.count == 0) {
        resp_write_integer(call->reply, next.is_paused ? 1 : -claims.next_due_ms);
        return;
    }
    begin_delivery(call, claims.count + next.count);
    for (uint32_t i = 0; i < claims.count; i++) {
        const struct pending_entry *before = &claims.pending[i];
        write_delivered(call, &claims.entries[i], idle_since(before->delivered_ms, call->now), before->deliveries);
        make_pending(call, read, &claims.entries[i], before->deliveries + 1);
    }
    for (uint32_t i = 0; i < next.count; i++) {
        write_delivered(call, &next.entries[i], 0, 0);
        if (is_pending && !MUTANT(GROUP_FORGETS_PENDING)) {
            make_pending(call, read, &next.entries[i], 1);
        }
    }
}

static void deliver_again(struct type_call *call, const struct group_read *read, int64_t limit) {
    const struct stream_group *group = &read->group;
    const struct span span =
        group_pending(group, &call->arguments[READ_CONSUMER], (struct stream_range){read->first, STREAM_ID_MAX});
    struct collection_cursor walk = collection_cursor(group->elements, ORDER_BY_NAME, span, FORWARDS);
    struct item *entries = ARENA_ARRAY(call->arena, struct item, span_count(span_start(span, (uint64_t)limit)));
    uint32_t count = 0;
    size_t bytes = 0;
    for (const struct item *record;
         count < limit && bytes < DELIVERY_BYTES_MAX && (record = collection_next(&walk)) != NULL;) {
        struct pending_entry pending;
        if (!group_read_pending(group, record, &pending)) {
            collection_remove(group->elements, record);
            continue;
        }
        const struct item *entry = stream_find(&read->stream, pending.id);
        if (entry == NULL && collection_awaits(group->elements, pending.added)) {
            continue; /* it has not arrived yet, and a client acknowledges what is reported as deleted */
        }
        entries[count++] = entry != NULL ? *entry : (struct item){.name = stream_id_name(pending.id, call->arena)};
        if (entry != NULL) {
            bytes += entry->bytes.size;
            pending.delivered_ms = call->now.ms;
            pending.deliveries++;
            group_set_pending(group, &pending);
        }
    }
    see_consumer(call, group, false);
    begin_delivery(call, count);
    for (uint32_t i = 0; i < count; i++) {
        stream_write_entry(call, &entries[i]);
    }
}

static void type_deliver(struct type_call *call) {
    struct group_read read;
    int64_t limit;
    if (open_group_read(call, &read) && type_integer(call, READ_COUNT, &limit) &&
        stream_name_fits(call, READ_CONSUMER)) {
        limit = limit > 0 && limit < DELIVERY_ENTRIES_MAX ? limit : DELIVERY_ENTRIES_MAX;
        (read.wants_new ? deliver_new : deliver_again)(call, &read, limit);
    }
}

/* ---- the table ---- */

static const struct type_command rows[] = {
    INTERNAL("gramme.news", type_news, TYPE_READS),
    INTERNAL("gramme.undelivered", type_undelivered, TYPE_READS),
    INTERNAL_ON_STREAM("gramme.deliver", type_deliver, 0),
};

const struct type_table stream_read_commands = TYPE_TABLE(rows);
