/* The commands that add, remove and list the entries of a stream (stream_layout.h). */
#include "types/commands.h"
#include "types/streams/stream_policy.h"

/* Call this after the last change. `deleted` is the greatest id that XDEL has removed. */
static void note_removal(struct stream *stream, uint32_t count, struct stream_id deleted) {
    if (count == 0) {
        return;
    }
    if (stream_id_compare(stream->marked, stream->last) < 0 && stream_find(stream, stream->last) == NULL) {
        stream_mark_last(stream->elements, stream->last);
    }
    struct stream_statistics statistics = stream_statistics_of(stream->elements);
    statistics.removed += count;
    statistics.max_deleted = stream_id_max(statistics.max_deleted, deleted);
    stream_set_statistics(stream->elements, statistics);
}

/* ---- trimming ---- */

enum trimming_kind { TRIM_NOTHING, TRIM_TO_LENGTH, TRIM_TO_ID };

struct trimming {
    enum trimming_kind kind;
    int64_t length;
    struct stream_id min_id;
    bool is_approximate; /* ~, with which Redis may keep more entries; Gramme always trims exactly */
    bool has_limit;
    int64_t limit; /* 0: none */
    enum deletion_policy policy;
    bool makes_no_stream;
};

/* Reads MAXLEN or MINID, an optional = or ~, and the threshold. Returns how many arguments those are. */
static size_t read_threshold(struct type_call *call, size_t place, enum trimming_kind kind, struct trimming *trimming) {
    if (trimming->kind != TRIM_NOTHING) {
        type_error(call, VIEW("ERR syntax error, MAXLEN and MINID options at the same time are not compatible"));
        return 0;
    }
    bool has_more = place + 2 < call->count;
    bool is_approximate = has_more && type_is(call, place + 1, VIEW("~"));
    size_t threshold = place + (is_approximate || (has_more && type_is(call, place + 1, VIEW("="))) ? 2 : 1);
    trimming->kind = kind;
    trimming->is_approximate = is_approximate;
    if (kind == TRIM_TO_ID) {
        (void)stream_read_id(call, threshold, &trimming->min_id);
    } else {
        (void)stream_read_at_least(call, threshold, 0, VIEW("ERR The MAXLEN argument must be >= 0."),
                                   &trimming->length);
    }
    return threshold + 1 - place;
}

/* Returns how many arguments the option at `place` takes, or 0 if there is no option. */
static size_t read_option(struct type_call *call, size_t place, bool is_adding, struct trimming *trimming) {
    bool has_value = place + 1 < call->count;
    if (has_value && type_is(call, place, VIEW("maxlen"))) {
        return read_threshold(call, place, TRIM_TO_LENGTH, trimming);
    }
    if (has_value && type_is(call, place, VIEW("minid"))) {
        return read_threshold(call, place, TRIM_TO_ID, trimming);
    }
    if (has_value && type_is(call, place, VIEW("limit"))) {
        trimming->has_limit = true;
        (void)stream_read_at_least(call, place + 1, 0, VIEW("ERR The LIMIT argument must be >= 0."), &trimming->limit);
        return 2;
    }
    if (is_adding && type_is(call, place, VIEW("nomkstream"))) {
        trimming->makes_no_stream = true;
        return 1;
    }
    if (call->arguments[place].size == 1) { /* the usual id of XADD, a star */
        return 0;
    }
    if (trimming->policy == POLICY_NONE && policy_at(call, place) != POLICY_NONE) {
        trimming->policy = policy_at(call, place);
        return 1;
    }
    if (is_adding && (type_is(call, place, VIEW("idmp")) || type_is(call, place, VIEW("idmpauto")))) {
        type_error(call, VIEW("ERR IDMP and IDMPAUTO are not supported: streams do not remember their producers; to "
                              "make a retry safe, add the entry with an explicit ID"));
    }
    return 0;
}

/* Stops at the first argument that is not an option. */
static bool read_options(struct type_call *call, bool is_adding, struct trimming *ret, size_t *ret_place) {
    *ret = (struct trimming){0};
    size_t place = 2;
    for (size_t used = 1; used > 0 && place < call->count && !call->has_failed; place += used) {
        used = read_option(call, place, is_adding, ret);
    }
    *ret_place = place;
    return !call->has_failed;
}

static bool check_options(struct type_call *call, bool is_adding, const struct trimming *trimming) {
    if (trimming->kind == TRIM_NOTHING && trimming->limit > 0) {
        type_error(call, VIEW("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"));
    } else if (trimming->kind == TRIM_NOTHING && !is_adding) {
        type_error(call, VIEW("ERR syntax error, XTRIM must be called with a trimming strategy"));
    } else if (trimming->has_limit && !trimming->is_approximate) {
        type_error(call, VIEW("ERR syntax error, LIMIT cannot be used without the special ~ option"));
    }
    return !call->has_failed;
}

/* Counts the oldest entries that are beyond the threshold. `added` is the id that XADD is about to append, or NULL.
 * That entry counts too, so the result can be one more than the number of stored entries. */
static uint32_t count_excess(const struct stream *stream, const struct trimming *trimming,
                             const struct stream_id *added) {
    int64_t count = (int64_t)span_count(stream->entries) + (added != NULL ? 1 : 0);
    int64_t excess = 0;
    if (trimming->kind == TRIM_TO_LENGTH) {
        excess = count > trimming->length ? count - trimming->length : 0;
    } else if (trimming->kind == TRIM_TO_ID) {
        bool removes_added = added != NULL && stream_id_compare(*added, trimming->min_id) < 0;
        excess = removes_added ? count : stream_rank(stream, trimming->min_id, false) - stream->entries.from;
    }
    return (uint32_t)excess;
}

struct trimmed {
    uint32_t count;
    bool includes_added;
};

/* This must be the command's first change. `added` is as for count_excess(). */
static struct trimmed trim(struct type_call *call, const struct stream *stream, const struct trimming *trimming,
                           const struct stream_id *added) {
    /* Every XADD passes the same pending entries again, so its limit is lower. */
    enum { XADD_SKIPPED_MAX = 1000, XTRIM_SKIPPED_MAX = 50000 };
    const uint32_t excess = count_excess(stream, trimming, added);
    if (excess == 0) {
        return (struct trimmed){0};
    }
    /* With MAXLEN, a newer entry can go in place of one that the policy keeps. */
    const bool is_by_length = trimming->kind == TRIM_TO_LENGTH;
    const bool may_remove_added = added != NULL && (is_by_length || excess > span_count(stream->entries));
    const struct trim_request request = {
        .candidates = is_by_length ? stream->entries : span_start(stream->entries, excess),
        .wanted = trimming->limit > 0 && trimming->limit < excess ? (uint32_t)trimming->limit : excess,
        .skipped_max = added != NULL ? XADD_SKIPPED_MAX : XTRIM_SKIPPED_MAX,
    };
    const struct policy_groups groups = policy_load_groups(stream, trimming->policy);
    const uint32_t count = policy_trim(call, &groups, request);
    const bool includes_added = may_remove_added && count < request.wanted && !policy_keeps(&groups, *added);
    return (struct trimmed){count + (includes_added ? 1 : 0), includes_added};
}

static void type_xtrim(struct type_call *call) {
    struct trimming trimming;
    struct stream stream;
    size_t place;
    if (!read_options(call, false, &trimming, &place)) {
        return;
    }
    if (place < call->count) {
        type_syntax_error(call);
        return;
    }
    if (check_options(call, false, &trimming) && stream_open(call, &stream)) {
        const uint32_t removed = trim(call, &stream, &trimming, NULL).count;
        note_removal(&stream, removed, STREAM_ID_MIN);
        type_notify_if(call, removed > 0, KEY_EVENT_XTRIM);
        resp_write_integer(call->reply, removed);
    }
}

/* ---- adding and removing ---- */

enum id_kind { ID_CHOSEN, ID_AT_MS, ID_AT_PRESENT };

static bool read_new_id(struct type_call *call, size_t place, enum id_kind *ret_kind, struct stream_id *ret) {
    struct view text = call->arguments[place];
    size_t dash = view_find(text, '-');
    *ret = (struct stream_id){0, 0};
    *ret_kind = ID_CHOSEN;
    if (view_equal(text, VIEW("*"))) {
        *ret_kind = ID_AT_PRESENT;
        return true;
    }
    if (dash + 2 == text.size && text.data[dash + 1] == '*') {
        *ret_kind = ID_AT_MS;
        text.size = dash;
    }
    if (!stream_id_parse(text, 0, ret)) {
        type_error(call, VIEW(STREAM_INVALID_ID));
        return false;
    }
    return true;
}

/* The sequence number is random. With consecutive numbers, entries added at the same time on both sides of a network
 * partition would get the same id, and one would hide the other. */
static struct stream_id present_id(struct type_call *call, struct stream_id last) {
    uint64_t drawn = rng_next(call->rng) >> 32;
    if (call->now.ms > last.ms) {
        return (struct stream_id){call->now.ms, drawn};
    }
    (void)stream_id_next(&last);
    last.number += last.number < UINT64_MAX - drawn ? drawn : 0;
    return last;
}

/* Writes the error and returns false if the id is not greater than the last id. */
static bool choose_id(struct type_call *call, const struct stream *stream, enum id_kind kind, struct stream_id *id) {
    struct stream_id next = stream->last;
    if (!stream_id_next(&next)) {
        type_error(call, VIEW("ERR The stream has exhausted the last possible ID, unable to add more items"));
        return false;
    }
    if (kind == ID_AT_PRESENT) {
        *id = present_id(call, stream->last);
    } else if (kind == ID_AT_MS && id->ms == next.ms) {
        *id = next;
    }
    if (stream_id_compare(*id, stream->last) <= 0) {
        type_error(call, VIEW("ERR The ID specified in XADD is equal or smaller than the target stream top item"));
        return false;
    }
    return true;
}

static void type_xadd(struct type_call *call) {
    struct trimming trimming;
    struct stream stream;
    struct stream_id id = {0, 0};
    enum id_kind kind = ID_CHOSEN;
    size_t place;
    if (!read_options(call, true, &trimming, &place) ||
        (place < call->count && !read_new_id(call, place, &kind, &id)) || !check_options(call, true, &trimming)) {
        return;
    }
    if (place + 3 > call->count || (call->count - place) % 2 == 0) {
        type_arity_error(call);
        return;
    }
    if (kind == ID_CHOSEN && id.ms == 0 && id.number == 0) {
        type_error(call, VIEW("ERR The ID specified in XADD must be greater than 0-0"));
        return;
    }
    if (!stream_open(call, &stream)) {
        return;
    }
    if (trimming.makes_no_stream && stream.elements->count == 0) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    if (choose_id(call, &stream, kind, &id)) {
        const struct trimmed trimmed = trim(call, &stream, &trimming, &id);
        if (!trimmed.includes_added) {
            struct view entry = stream_entry_encode(call->arguments + place + 1, call->count - place - 1, call->arena);
            (void)collection_set(stream.elements, stream_id_name(id, call->arena), entry);
        }
        stream.last = id;
        note_removal(&stream, trimmed.count, STREAM_ID_MIN);
        type_notify(call, KEY_EVENT_XADD);
        type_notify_if(call, trimmed.count > 0, KEY_EVENT_XTRIM);
        stream_write_id(call, id);
    }
}

struct deleted_entries {
    uint32_t count;
    struct stream_id greatest;
};

static bool delete_entry(struct stream *stream, struct stream_id id, struct deleted_entries *deleted) {
    const struct view name = stream_id_name(id, stream->elements->arena);
    if (collection_remove_names(stream->elements, &name, 1) == 0) {
        return false;
    }
    deleted->count++;
    deleted->greatest = stream_id_max(deleted->greatest, id);
    return true;
}

static void finish_deletion(struct type_call *call, struct stream *stream, struct deleted_entries deleted) {
    note_removal(stream, deleted.count, deleted.greatest);
    type_notify_if(call, deleted.count > 0, KEY_EVENT_XDEL);
}

static void type_xdel(struct type_call *call) {
    struct stream stream;
    struct stream_id id;
    struct deleted_entries deleted = {0};
    if (!stream_open(call, &stream)) {
        return;
    }
    /* Redis checks the ids only if the stream exists. */
    bool is_there = stream.elements->count > 0;
    for (size_t i = 2; is_there && i < call->count; i++) {
        if (!stream_read_id(call, i, &id)) {
            return;
        }
        (void)delete_entry(&stream, id, &deleted);
    }
    finish_deletion(call, &stream, deleted);
    resp_write_integer(call->reply, deleted.count);
}

/* ---- XDELEX and XACKDEL ---- */

/* The values are the replies. */
enum deletion_result { DELETION_NOT_FOUND = -1, DELETION_DONE = 1, DELETION_STILL_NEEDED = 2 };

/* Each id is looked up in each group, so the size of a request does not bound its time and memory. */
enum { GROUP_LOOKUPS_MAX = 250000 };

struct deletion {
    struct stream stream;
    enum deletion_policy policy;
    size_t first_id; /* its argument */
    size_t id_count;
    struct stream_id *ids;
    struct policy_groups groups;
    struct deleted_entries deleted;
};

static void read_id_count(struct type_call *call, size_t place, struct deletion *deletion) {
    int64_t count;
    deletion->first_id = place + 1;
    if (!view_to_int64(call->arguments[place], &count) || count < 1) {
        type_error(call, VIEW("ERR Number of IDs must be a positive integer"));
    } else if ((uint64_t)count > call->count - deletion->first_id) {
        type_error(call, VIEW("ERR The `numids` parameter must match the number of arguments"));
    } else {
        deletion->id_count = (size_t)count;
    }
}

/* As in Redis, the policy may follow the ids, and only the last IDS counts. */
static bool read_deletion_options(struct type_call *call, size_t place, struct deletion *deletion) {
    while (place < call->count && !call->has_failed) {
        if (deletion->policy == POLICY_NONE && policy_at(call, place) != POLICY_NONE) {
            deletion->policy = policy_at(call, place++);
        } else if (place + 1 < call->count && type_is(call, place, VIEW("ids"))) {
            read_id_count(call, place + 1, deletion);
            place = deletion->first_id + deletion->id_count;
        } else {
            type_syntax_error(call);
        }
    }
    return !call->has_failed;
}

static bool read_deletion_ids(struct type_call *call, struct deletion *deletion) {
    deletion->ids = ARENA_ARRAY(call->arena, struct stream_id, deletion->id_count);
    for (size_t i = 0; i < deletion->id_count; i++) {
        pace(call->arena, PACE_ELEMENT);
        if (!stream_read_id(call, deletion->first_id + i, &deletion->ids[i])) {
            return false;
        }
    }
    return true;
}

static bool load_groups(struct type_call *call, struct deletion *deletion) {
    deletion->groups = policy_load_groups(&deletion->stream, deletion->policy);
    if ((uint64_t)deletion->groups.count * deletion->id_count > GROUP_LOOKUPS_MAX) {
        type_error(call, VIEW("ERR with DELREF or ACKED, the number of IDs times the number of consumer groups cannot "
                              "exceed 250000; send fewer IDs at a time"));
    }
    return !call->has_failed;
}

static enum deletion_result delete_by_policy(struct deletion *deletion, const struct stream_group *acknowledging,
                                             struct stream_id id) {
    if (acknowledging != NULL && !group_remove_pending(acknowledging, id)) {
        return DELETION_NOT_FOUND;
    }
    if (policy_keeps(&deletion->groups, id)) {
        return DELETION_STILL_NEEDED;
    }
    policy_forget(&deletion->groups, id);
    const bool existed = delete_entry(&deletion->stream, id, &deletion->deleted);
    return existed || acknowledging != NULL ? DELETION_DONE : DELETION_NOT_FOUND;
}

static void run_deletion(struct type_call *call, bool acknowledges) {
    struct deletion deletion = {0};
    if (!stream_open(call, &deletion.stream) || !read_deletion_options(call, acknowledges ? 3 : 2, &deletion)) {
        return;
    }
    const struct stream_group group = {deletion.stream.elements, call->arguments[2]};
    /* Redis checks the ids only if the stream and the group exist. */
    const bool exists = acknowledges ? group_exists(&group) : deletion.stream.elements->count > 0;
    if (exists && (!read_deletion_ids(call, &deletion) || !load_groups(call, &deletion))) {
        return;
    }
    resp_write_array(call->reply, deletion.id_count);
    for (size_t i = 0; i < deletion.id_count; i++) {
        const enum deletion_result result =
            exists ? delete_by_policy(&deletion, acknowledges ? &group : NULL, deletion.ids[i]) : DELETION_NOT_FOUND;
        resp_write_integer(call->reply, result);
    }
    finish_deletion(call, &deletion.stream, deletion.deleted);
}

static void type_xdelex(struct type_call *call) {
    run_deletion(call, false);
}

static void type_xackdel(struct type_call *call) {
    run_deletion(call, true);
}

/* ---- reading ---- */

static void type_xlen(struct type_call *call) {
    struct stream stream;
    if (stream_open(call, &stream)) {
        resp_write_integer(call->reply, span_count(stream.entries));
    }
}

static bool read_count(struct type_call *call, int64_t *ret) {
    *ret = INT64_MAX;
    for (size_t i = 4; i < call->count; i += 2) {
        if (i + 1 == call->count || !type_is(call, i, VIEW("count"))) {
            type_syntax_error(call);
            return false;
        }
        if (!type_integer(call, i + 1, ret)) {
            return false;
        }
        *ret = *ret < 0 ? 0 : *ret;
    }
    return true;
}

static void reply_range(struct type_call *call, bool is_reverse) {
    struct stream_range range;
    struct stream stream;
    int64_t limit;
    if (!stream_read_bound(call, is_reverse ? 3 : 2, true, &range.first) ||
        !stream_read_bound(call, is_reverse ? 2 : 3, false, &range.last) || !read_count(call, &limit) ||
        !stream_open(call, &stream)) {
        return;
    }
    if (limit == 0 && stream.elements->count > 0) {
        resp_write_null_array(call->reply, call->protocol);
    } else {
        struct span span = {stream_rank(&stream, range.first, false), stream_rank(&stream, range.last, true)};
        stream_write_entries(call, &stream, span, limit, is_reverse ? BACKWARDS : FORWARDS);
    }
}

static void type_xrange(struct type_call *call) {
    reply_range(call, false);
}

static void type_xrevrange(struct type_call *call) {
    reply_range(call, true);
}

/* ---- XSETID ---- */

struct new_last {
    struct stream_id id;
    struct stream_id max_deleted; /* 0-0: unchanged */
    int64_t added;                /* negative: unchanged */
};

static bool read_new_last(struct type_call *call, struct new_last *ret) {
    *ret = (struct new_last){.added = -1};
    (void)stream_read_id(call, 2, &ret->id);
    for (size_t i = 3; i < call->count && !call->has_failed; i += 2) {
        bool has_value = i + 1 < call->count;
        if (has_value && type_is(call, i, VIEW("entriesadded"))) {
            (void)stream_read_at_least(call, i + 1, 0, VIEW("ERR entries_added must be positive"), &ret->added);
        } else if (!has_value || !type_is(call, i, VIEW("maxdeletedid"))) {
            type_syntax_error(call);
        } else if (stream_read_id(call, i + 1, &ret->max_deleted) && stream_id_compare(ret->id, ret->max_deleted) < 0) {
            type_error(call, VIEW("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"));
        }
    }
    return !call->has_failed;
}

static void type_xsetid(struct type_call *call) {
    struct new_last last;
    struct stream stream;
    if (!read_new_last(call, &last) || !stream_open_existing(call, VIEW("ERR no such key"), &stream)) {
        return;
    }
    struct stream_statistics statistics = stream_statistics_of(stream.elements);
    if (stream_id_compare(last.id, statistics.max_deleted) < 0) {
        type_error(call, VIEW("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"));
    } else if (stream_id_compare(last.id, stream.newest) < 0) {
        type_error(call, VIEW("ERR The ID specified in XSETID is smaller than the target stream top item"));
    } else if (last.added >= 0 && last.added < span_count(stream.entries)) {
        type_error(call, VIEW("ERR The entries_added specified in XSETID is smaller than the target stream length"));
    } else {
        if (last.added >= 0) {
            statistics.removed = (uint64_t)last.added - span_count(stream.entries);
        }
        if (stream_id_compare(last.max_deleted, STREAM_ID_MIN) > 0) {
            statistics.max_deleted = last.max_deleted;
        }
        stream_set_statistics(stream.elements, statistics);
        stream_mark_last(stream.elements, last.id);
        type_notify(call, KEY_EVENT_XSETID);
        resp_write_simple(call->reply, VIEW("OK"));
    }
}

/* ---- the table ---- */

#define POLICIES                                                                                                       \
    "`DELREF` and `ACKED` look up each ID in every consumer group, up to 250,000 lookups in one call. `ACKED` cannot " \
    "protect a group that only the other side of a network partition knows."
#define TRIMS                                                                                                          \
    " `~` trims exactly, as `=` does, and `LIMIT` caps the number of entries removed. `ACKED` can "                    \
    "[remove fewer](../guide/transactions.md#deleting-finished-entries) than in Redis."

static const struct type_command rows[] = {
    ON_KEY("xadd", type_xadd, TYPE_ADDS, -5, ADD_FLAGS, GROUP_STREAM, ONE_KEY(KEY_RW | KEY_UPDATE), TIP_RANDOM_OUTPUT,
           "5.0.0", "Appends an entry and returns its ID", "O(log N), plus trimming",
           "Entries added on both sides of a network partition are all kept, in order of ID. To make collisions "
           "unlikely, the sequence part of an ID generated by `*` is random. If two entries do get the same ID, the "
           "later one wins. `IDMP` and `IDMPAUTO` are refused." TRIMS),
    ON_KEY("xlen", type_xlen, TYPE_READS, 2, READ_FLAGS, GROUP_STREAM, ONE_KEY(KEY_RO), NULL, "5.0.0",
           "Counts the entries", "O(log N)", NOTE_NONE),
    ON_KEY("xrange", type_xrange, TYPE_READS, -4, COMMAND_READONLY, GROUP_STREAM, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "5.0.0", "Returns the entries between two IDs", "O(log N + M)", NOTE_NONE),
    ON_KEY("xrevrange", type_xrevrange, TYPE_READS, -4, COMMAND_READONLY, GROUP_STREAM, ONE_KEY(KEY_RO | KEY_ACCESS),
           NULL, "5.0.0", "Returns the entries between two IDs, newest first", "O(log N + M)", NOTE_NONE),
    ON_KEY("xtrim", type_xtrim, TYPE_WRITES, -4, COMMAND_WRITE, GROUP_STREAM, ONE_KEY(KEY_RW | KEY_DELETE),
           TIP_RANDOM_OUTPUT, "5.0.0", "Removes the oldest entries and returns how many", "O(log N + M)",
           NOTE_REMOVES_SEEN TRIMS),
    ON_KEY("xdel", type_xdel, TYPE_WRITES, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_STREAM, ONE_KEY(KEY_RW | KEY_DELETE),
           NULL, "5.0.0", "Removes entries and returns how many existed", "O(M log N)",
           "New IDs keep increasing even after the last entry is deleted."),
    ON_KEY("xdelex", type_xdelex, TYPE_WRITES, -5, COMMAND_WRITE | COMMAND_FAST, GROUP_STREAM,
           ONE_KEY(KEY_RW | KEY_DELETE), NULL, "8.2.0", "Removes entries, with a policy for consumer groups",
           "O(M log N)", POLICIES),
    ON_KEY("xackdel", type_xackdel, TYPE_WRITES, -6, COMMAND_WRITE | COMMAND_FAST, GROUP_STREAM,
           ONE_KEY(KEY_RW | KEY_UPDATE | KEY_DELETE), NULL, "8.2.0", "Acknowledges pending entries and removes them",
           "O(M log N)", POLICIES),
    ON_KEY("xsetid", type_xsetid, TYPE_WRITES, -3, ADD_FLAGS, GROUP_STREAM, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "5.0.0",
           "Sets the last ID", "O(log N)",
           "If this lowers the ID, a consumer group does not skip new entries below the last one it delivered."),
};

const struct type_table stream_commands = TYPE_TABLE(rows);
