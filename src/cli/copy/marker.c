#include "cli/copy/marker.h"

#include <inttypes.h>
#include <stdio.h>

/* Formats 1 and 2 are strings, and format 1 is only the source's name. Format 3 is a list of headers and records. */
#define FORMAT_2       "gramme-import 2"
#define FORMAT_3       "gramme-import 3"
#define FORMAT_3_ALL   FORMAT_3 " all"
#define RECORDS_FOLLOW "\n"

enum { ITEMS_PER_READ = 32, SPARE_RECORDS = 1000000 };

static const struct resp_reply *ask(struct marker *marker, const struct view *words, size_t count) {
    const struct resp_reply *reply = remote_ask_key(marker->target, 0, words, count);
    return remote_expect(marker->target, reply, "a command on the key that marks an unfinished copy") ? reply
                                                                                                      : &reply_null;
}

static struct view key_of(const struct marker *marker) {
    return view_of_string(marker->key);
}

static void use_key_of_its_own(struct marker *marker) {
    const size_t size = strlen(marker->key);
    (void)snprintf(marker->key + size, sizeof(marker->key) - size, ":%016" PRIx64,
                   hash64(buffer_view(&marker->name), 0));
}

void marker_init(struct marker *marker, struct remote *target, const char *base_key, struct view source_name,
                 const struct key_scope *scope) {
    *marker = (struct marker){.target = target};
    own_keys_init(&marker->own);
    (void)snprintf(marker->key, sizeof(marker->key), "%s", base_key);
    buffer_append_view(&marker->name, source_name);
    if (key_scope_is_limited(scope)) {
        char text[96];
        (void)snprintf(text, sizeof(text), " %016" PRIx64 " %d %" PRIu32 " %" PRIu32, hash64(scope->source.prefix, 0),
                       scope->source.has_database, scope->source.database, scope->target.database);
        buffer_append_string(&marker->name, text);
        use_key_of_its_own(marker);
    }
}

void marker_release(struct marker *marker) {
    buffer_release(&marker->name);
    buffer_release(&marker->history);
    if (marker->target != NULL) {
        own_keys_release(&marker->own);
    }
}

/* ---- reading ---- */

/* Returns false if the header is that of another source. */
static bool take_header(struct marker *marker, struct view header) {
    struct view rest = header;
    const struct view format = view_take_until(&rest, '\n');
    const bool is_list = view_starts_with(format, VIEW(FORMAT_3));
    const bool has_history = is_list || view_equal(format, VIEW(FORMAT_2));
    if (!view_equal(has_history ? view_take_until(&rest, '\n') : header, buffer_view(&marker->name))) {
        return false;
    }
    buffer_set(&marker->history, has_history ? rest : VIEW(""));
    marker->owns_all = !view_equal(format, VIEW(FORMAT_3));
    marker->is_current = is_list;
    return true;
}

/* The first item is a header. */
static bool read_list(struct marker *marker) {
    struct pipeline numbers = {0};
    bool is_ours = true;
    for (size_t first = 0, count = ITEMS_PER_READ; count == ITEMS_PER_READ && is_ours; first += count) {
        const struct resp_reply *items =
            ask(marker, WORDS(VIEW("LRANGE"), key_of(marker), pipeline_number(&numbers, first),
                              pipeline_number(&numbers, first + ITEMS_PER_READ - 1)));
        count = items->count;
        is_ours = first + count > 0;
        for (size_t i = 0; i < count && is_ours; i++) {
            const struct view item = items->items[i].text;
            if (first + i > 0 && view_starts_with(item, VIEW(RECORDS_FOLLOW))) {
                own_keys_load(&marker->own, view_slice(item, 1, item.size - 1));
                marker->records += item.size / OWN_KEY_RECORD_BYTES;
            } else {
                is_ours = take_header(marker, item);
            }
        }
        pipeline_clear(&numbers);
    }
    pipeline_release(&numbers);
    return is_ours;
}

enum marker_owner { OWNER_NOBODY, OWNER_OTHER, OWNER_SELF };

static enum marker_owner read_key(struct marker *marker) {
    const struct view type = ask(marker, WORDS(VIEW("TYPE"), key_of(marker)))->text;
    if (view_equal(type, VIEW("list"))) {
        return read_list(marker) ? OWNER_SELF : OWNER_OTHER;
    }
    if (view_equal(type, VIEW("string"))) {
        return take_header(marker, ask(marker, WORDS(VIEW("GET"), key_of(marker)))->text) ? OWNER_SELF : OWNER_OTHER;
    }
    return view_equal(type, VIEW("none")) ? OWNER_NOBODY : OWNER_OTHER;
}

/* A copy of all keys uses the plain name, unless another unfinished one has it. */
bool marker_load(struct marker *marker) {
    const size_t plain_size = strlen(marker->key);
    const enum marker_owner owner = read_key(marker);
    if (owner == OWNER_SELF || plain_size > strlen(IMPORT_MARKER_KEY)) {
        return owner == OWNER_SELF;
    }
    use_key_of_its_own(marker);
    const bool is_found = read_key(marker) == OWNER_SELF;
    if (!is_found && owner == OWNER_NOBODY) {
        marker->key[plain_size] = '\0';
    }
    return is_found;
}

/* ---- writing ---- */

void marker_own_all(struct marker *marker) {
    marker->is_current = marker->is_current && marker->owns_all;
    marker->owns_all = true;
}

/* An item that is sent twice does no harm. */
static void push(struct marker *marker, struct view first, struct view rest) {
    struct buffer item = {0};
    buffer_append_view(&item, first);
    buffer_append_view(&item, rest);
    (void)ask(marker, WORDS(VIEW("RPUSH"), key_of(marker), buffer_view(&item)));
    buffer_release(&item);
}

static void push_header(struct marker *marker) {
    struct buffer start = {0};
    buffer_append_string(&start, marker->owns_all ? FORMAT_3_ALL "\n" : FORMAT_3 "\n");
    buffer_append_view(&start, buffer_view(&marker->name));
    buffer_append_byte(&start, '\n');
    push(marker, buffer_view(&start), buffer_view(&marker->history));
    buffer_release(&start);
}

static void push_records(void *self, struct view records) {
    struct marker *marker = self;
    push(marker, VIEW(RECORDS_FOLLOW), records);
    marker->records += records.size / OWN_KEY_RECORD_BYTES;
}

void marker_store(struct marker *marker) {
    if (!marker->is_current) {
        marker_remove(marker);
    }
    marker->is_current = true;
    push_header(marker);
}

/* The old items go last, and by a position from the end, so that neither an interruption nor a repeat loses a record.
 */
static void compact(struct marker *marker) {
    struct pipeline numbers = {0};
    const int64_t old_items = ask(marker, WORDS(VIEW("LLEN"), key_of(marker)))->integer;
    marker->records = 0;
    push_header(marker);
    own_keys_compact(&marker->own, push_records, marker);
    const int64_t all_items = ask(marker, WORDS(VIEW("LLEN"), key_of(marker)))->integer;
    (void)ask(marker, WORDS(VIEW("LTRIM"), key_of(marker), pipeline_number(&numbers, (uint64_t)(old_items - all_items)),
                            VIEW("-1")));
    pipeline_release(&numbers);
}

bool marker_save_keys(struct marker *marker) {
    struct own_keys *own = &marker->own;
    if (buffer_size(&own->unsaved) > 0) {
        push_records(marker, buffer_view(&own->unsaved));
        buffer_clear(&own->unsaved);
    }
    if (marker->records > 2 * own->map.size - own->deleted_count + SPARE_RECORDS) {
        compact(marker);
    }
    return job_ok(marker->target->job);
}

void marker_remove(struct marker *marker) {
    (void)ask(marker, WORDS(VIEW("DEL"), key_of(marker)));
}
