#include "cli/follow/changes.h"

#include "base/codec.h"
#include "base/heap.h"
#include "base/limits.h"
#include "wire/resp/resp_writer.h"

enum key_state { KEY_CLEAN /* only until it leaves the queue */, KEY_DIRTY, KEY_LOGGED };

struct tracked_key {
    struct map_node node;
    struct tracked_key *next; /* in its queue */
    bool is_queued;
    bool has_field_ttls;
    enum key_state state;
    uint32_t database;
    uint32_t size;
    struct stream_position copied_at;
    uint64_t expires_at_ms; /* in the target; UINT64_MAX: never */
    struct buffer log;      /* a log_header and a command, in turns */
    uint8_t name[];
};

struct log_header {
    struct stream_position position;
    uint64_t expires_at_ms;
    size_t bytes;
    bool builds_on_field;
};

static struct tracked_key *find(const struct changes *changes, uint64_t database, struct view name) {
    for (struct map_node *node = map_first(&changes->keys, hash64(name, database)); node != NULL;
         node = map_next(node)) {
        struct tracked_key *key = (struct tracked_key *)node;
        if (key->database == database && view_equal(view_of(key->name, key->size), name)) {
            return key;
        }
    }
    return NULL;
}

static struct tracked_key *find_or_add(struct changes *changes, uint64_t database, struct view name) {
    struct tracked_key *key = find(changes, database, name);
    if (key != NULL || database >= DATABASE_COUNT || name.size > LIMIT_KEY_BYTES) {
        return key;
    }
    key = heap_take(sizeof(*key) + name.size);
    *key = (struct tracked_key){.database = (uint32_t)database, .size = (uint32_t)name.size};
    view_store(key->name, name);
    map_insert(&changes->keys, &key->node, hash64(name, database));
    changes->bytes += sizeof(*key) + name.size;
    return key;
}

/* Empties the log. Frees the key if there is nothing left to remember. */
static void enter(struct changes *changes, struct tracked_key *key, enum key_state state) {
    changes->bytes -= buffer_size(&key->log);
    buffer_release(&key->log);
    key->state = state;
    if (state == KEY_CLEAN && !key->is_queued) {
        changes->bytes -= sizeof(*key) + key->size;
        map_remove(&changes->keys, &key->node);
        heap_give(key);
    }
}

static void enqueue(struct changes *changes, struct tracked_key *key) {
    struct change_queue *queue = &changes->queues[key->database];
    if (!key->is_queued) {
        key->is_queued = true;
        *(queue->count++ == 0 ? &queue->first : &queue->last->next) = key;
        queue->last = key;
    }
}

void changes_init(struct changes *changes, size_t bytes_max) {
    *changes = (struct changes){.bytes_max = bytes_max};
    map_init(&changes->keys, 0);
}

void changes_clear(struct changes *changes) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&changes->keys, &cursor)) != NULL;) {
        struct tracked_key *key = (struct tracked_key *)node;
        key->is_queued = false;
        enter(changes, key, KEY_CLEAN);
    }
    memset(changes->queues, 0, sizeof(changes->queues));
    changes->gap = NULL;
}

void changes_release(struct changes *changes) {
    changes_clear(changes);
    map_release(&changes->keys);
}

size_t changes_waiting(const struct changes *changes) {
    size_t count = 0;
    for (int database = 0; database < DATABASE_COUNT; database++) {
        count += changes->queues[database].count;
    }
    return count;
}

void changes_mark(struct changes *changes, uint64_t database, struct view name) {
    if (changes->bytes > changes->bytes_max) {
        changes->gap = "the source changes keys faster than the target takes them";
        return;
    }
    struct tracked_key *key = find_or_add(changes, database, name);
    changes->has_unsupported |= key == NULL;
    if (key != NULL) {
        enter(changes, key, KEY_DIRTY);
        enqueue(changes, key);
    }
}

/* Logs are only an optimisation, so they leave half of the memory to the dirty keys. */
static bool has_room_for_logs(const struct changes *changes) {
    return changes->bytes < changes->bytes_max / 2;
}

void changes_log(struct changes *changes, uint64_t database, struct view name, const struct logged_command *command) {
    struct tracked_key *key = find(changes, database, name);
    if (key == NULL || key->state != KEY_LOGGED || !has_room_for_logs(changes)) {
        changes_mark(changes, database, name);
        return;
    }
    struct log_header header = {command->position, command->expires_at_ms, 0, command->builds_on_field};
    size_t start = buffer_size(&key->log);
    buffer_append(&key->log, &header, sizeof(header));
    resp_write_command(&key->log, command->words, command->count);
    header.bytes = buffer_size(&key->log) - start - sizeof(header);
    memcpy(key->log.data + start, &header, sizeof(header));
    changes->bytes += sizeof(header) + header.bytes;
    enqueue(changes, key);
}

void changes_note_field_ttls(struct changes *changes, uint64_t database, struct view name) {
    struct tracked_key *key = find(changes, database, name);
    if (key != NULL) {
        key->has_field_ttls = true;
    }
}

void changes_begin_copy(struct changes *changes, uint64_t database, struct view name, bool starts_log) {
    bool is_logged = starts_log && has_room_for_logs(changes);
    struct tracked_key *key = is_logged ? find_or_add(changes, database, name) : find(changes, database, name);
    if (key != NULL) {
        key->copied_at = (struct stream_position){0};
        enter(changes, key, is_logged ? KEY_LOGGED : KEY_CLEAN);
    }
}

void changes_end_copy(struct changes *changes, uint64_t database, struct view name, struct stream_position position,
                      uint64_t expires_at_ms) {
    struct tracked_key *key = find(changes, database, name);
    if (key != NULL) {
        key->copied_at = position;
        key->expires_at_ms = expires_at_ms == 0 ? UINT64_MAX : expires_at_ms;
    }
}

static void read_log(struct tracked_key *key, struct change *change, struct arena *arena) {
    for (struct reader reader = reader_of(buffer_view(&key->log)); reader_left(&reader) > 0;) {
        struct log_header header;
        read_into(&reader, &header, sizeof(header));
        struct view command = read_bytes(&reader, header.bytes);
        /* Offsets of different servers cannot be compared; the key's slot has moved. */
        change->is_dirty |= header.position.history != key->copied_at.history;
        if (header.position.offset <= key->copied_at.offset) {
            continue;
        }
        change->is_dirty |= header.builds_on_field && key->has_field_ttls;
        key->expires_at_ms = header.expires_at_ms != 0 ? header.expires_at_ms : key->expires_at_ms;
        if (key->expires_at_ms < change->earliest_expiry_ms) {
            change->earliest_expiry_ms = key->expires_at_ms;
        }
        change->commands = arena_grow(arena, change->commands, change->command_count, sizeof(command));
        change->commands[change->command_count++] = arena_copy(arena, command);
    }
}

struct change changes_take(struct changes *changes, uint32_t database, struct arena *arena) {
    struct change_queue *queue = &changes->queues[database];
    ENSURE(queue->count > 0);
    struct tracked_key *key = queue->first;
    queue->first = key->next;
    queue->count--;
    key->is_queued = false;
    struct change change = {
        .key = arena_copy(arena, view_of(key->name, key->size)),
        .is_dirty = key->state == KEY_DIRTY,
        .earliest_expiry_ms = key->expires_at_ms,
    };
    read_log(key, &change, arena);
    change.command_count = change.is_dirty ? 0 : change.command_count;
    enter(changes, key, change.is_dirty ? KEY_CLEAN : key->state);
    return change;
}
