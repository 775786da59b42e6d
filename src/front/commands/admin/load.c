/* HOTKEYS and GRAMME.LOAD: who causes this node's load. HOTKEYS has the replies of Valkey 9.2, whose detection runs all
 * the time, as Gramme's does. Redis 8.6 has a different command of that name, for profiling sessions. */
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/threads.h"
#include "front/usage/ranking.h"
#include "front/access/users.h"
#include "users/dynamodb_rules.h"

enum { ENTRIES_SHOWN = 16 };

#define TABLE_PREFIX VIEW("dynamodb:")

/* ---- rights ---- */

/* An item's key is data, which only a Scan reveals to a user who does not know it. */
static bool may_see_item(const struct rights *rights, struct view name) {
    struct view rest = view_from(name, TABLE_PREFIX.size);
    struct view table_and_index = view_take_until(&rest, ' ');
    const struct dynamodb_right right = {
        .operation = VIEW("Scan"), .category = DYNAMODB_READ, .table = view_take_until(&table_and_index, '/')};
    return dynamodb_is_allowed(&rights->user, &right);
}

static bool may_see(const struct answer *answer, enum usage_kind kind, const struct usage_entry *entry) {
    const struct rights *rights = answer->pending->session->user;
    if (rights == NULL) {
        return false;
    }
    if (rights_read_all_keys(rights) || (kind != USAGE_TABLES && kind != USAGE_KEYS)) {
        return true;
    }
    if (kind == USAGE_TABLES) {
        struct buffer *key = &answer->front->encoding;
        buffer_set(key, TABLE_PREFIX);
        buffer_append_view(key, entry->name);
        return rights_have_key(rights, 0, buffer_view(key));
    }
    if ((int64_t)entry->owner == USAGE_ITEM_DATABASE) {
        return may_see_item(rights, entry->name);
    }
    /* A pattern could match the start of a long key without matching the key. */
    return entry->name.size <= USAGE_KEY_BYTES_MAX && rights_have_key(rights, USER_READS, entry->name);
}

static struct ranking visible_ranking(const struct answer *answer, enum usage_kind kind) {
    struct reader reports = pending_pieces(answer->pending);
    const struct ranking all = ranking_of(read_bytes(&reports, reader_left(&reports)), kind, answer->arena);
    struct ranking visible = {.entries = all.entries};
    for (size_t i = 0; i < all.count && visible.count < answer->pending->option; i++) {
        if (may_see(answer, kind, &all.entries[i])) {
            visible.entries[visible.count++] = all.entries[i];
        }
    }
    return visible;
}

/* ---- HOTKEYS ---- */

static void finish_hotkeys(struct answer *answer) {
    if (!answer_all_good(answer)) {
        return;
    }
    const struct ranking keys = visible_ranking(answer, USAGE_KEYS);
    resp_write_array(answer->reply, keys.count);
    for (size_t i = 0; i < keys.count; i++) {
        resp_write_map(answer->reply, 3, answer->pending->protocol);
        resp_write_text_field(answer->reply, VIEW("key"), keys.entries[i].name);
        resp_write_bulk(answer->reply, VIEW("db"));
        resp_write_integer(answer->reply, (int64_t)keys.entries[i].owner);
        resp_write_count_field(answer->reply, VIEW("qps"), usage_entry_qps(&keys.entries[i]));
    }
}

void run_hotkeys_get(struct call *call) {
    static const struct pending_kind kind = ASKS_THREADS(finish_hotkeys);
    call_ask_threads_with(call, &kind, ENTRIES_SHOWN, view_of(&(uint8_t){THREAD_USAGE}, 1));
}

void run_hotkeys_reset(struct call *call) {
    call_tell_server(call, THREAD_HOT_KEYS_RESET);
}

/* ---- GRAMME.LOAD ---- */

static void write_line(struct answer *answer, enum usage_kind kind, const struct usage_entry *entry) {
    static const char *const first_fields[] = {
        [USAGE_USERS] = "user=", [USAGE_CLIENTS] = "host=", [USAGE_CONNECTIONS] = "addr=", [USAGE_TABLES] = "table="};
    struct buffer *line = &answer->front->encoding;
    buffer_set(line, view_of_string(first_fields[kind]));
    buffer_append_view(line, usage_entry_text(entry, answer->arena));
    buffer_append_string(line, " work-us-per-s=");
    text_append_number(line, entry->work_ns / NS_PER_US);
    buffer_append_string(line, " qps=");
    text_append_number(line, usage_entry_qps(entry));
    resp_write_bulk(answer->reply, buffer_view(line));
}

static void finish_load(struct answer *answer) {
    if (!answer_all_good(answer)) {
        return;
    }
    resp_write_map(answer->reply, USAGE_TABLES + 1, answer->pending->protocol);
    for (enum usage_kind kind = USAGE_USERS; kind <= USAGE_TABLES; kind++) {
        const struct ranking ranking = visible_ranking(answer, kind);
        resp_write_bulk(answer->reply, usage_kind_name(kind));
        resp_write_array(answer->reply, ranking.count);
        for (size_t i = 0; i < ranking.count; i++) {
            write_line(answer, kind, &ranking.entries[i]);
        }
    }
}

/* GRAMME.LOAD [COUNT count] */
void run_gramme_load(struct call *call) {
    static const struct pending_kind kind = ASKS_THREADS(finish_load);
    static_assert(TOP_COUNTS_MAX == 256, "the error below names the limit");
    int64_t count = ENTRIES_SHOWN;
    if (call->count > 1 && (call->count != 3 || !call_is(call, 1, VIEW("count")))) {
        call_syntax_error(call);
    } else if (call->count > 1 && (!view_to_int64(call->arguments[2], &count) || count < 1 || count > TOP_COUNTS_MAX)) {
        call_error(call, VIEW("ERR COUNT must be a number from 1 to 256"));
    } else {
        call_ask_threads_with(call, &kind, (uint32_t)count, view_of(&(uint8_t){THREAD_USAGE}, 1));
    }
}
