/* The marker of an unfinished import. It is an ordinary key of the target, so any client can have written it. */
#include "base/codec.h"
#include "base/ensure.h"
#include "cli/copy/marker.h"

enum { ITEMS_MAX = 32 };

/* The key that the target has. Each LRANGE gets the next items of a list. */
static struct reader stored;
static bool is_list;

const struct resp_reply *remote_ask_key(struct remote *remote, uint32_t database, const struct view *words,
                                        size_t count) {
    static struct resp_reply items[ITEMS_MAX];
    static struct resp_reply reply;
    (void)remote;
    ENSURE(database == 0 && count >= 2);
    reply = (struct resp_reply){.items = items};
    if (view_equal(words[0], VIEW("TYPE"))) {
        reply.text = reader_left(&stored) == 0 ? VIEW("none") : is_list ? VIEW("list") : VIEW("string");
    } else if (view_equal(words[0], VIEW("GET"))) {
        reply.text = read_bytes(&stored, reader_left(&stored));
    } else {
        while (reply.count < ITEMS_MAX && reader_left(&stored) > 0) {
            items[reply.count++].text = read_sized(&stored);
        }
    }
    return &reply;
}

bool remote_expect(struct remote *remote, const struct resp_reply *reply, const char *command) {
    (void)remote;
    (void)reply;
    (void)command;
    return true;
}

static void check_records(void *self, struct view records) {
    (void)self;
    ENSURE(records.size % OWN_KEY_RECORD_BYTES == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct remote target;
    struct marker marker;
    stored = reader_of(view_of(data, size));
    is_list = read_u8(&stored) == 'l';
    marker_init(&marker, &target, IMPORT_MARKER_KEY, VIEW("source"), &(struct key_scope){0});
    if (marker_load(&marker)) {
        ENSURE(buffer_size(&marker.history) < size && (marker.is_current || marker.owns_all));
        own_keys_compact(&marker.own, check_records, NULL);
    }
    marker_release(&marker);
    return 0;
}
