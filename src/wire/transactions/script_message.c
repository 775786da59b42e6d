#include "wire/transactions/script_message.h"

#include "ring/database.h"

/* Beside the protocol. */
enum { READ_ONLY = 0x80, HAS_MORE = 0x40, HAS_RIGHTS = 0x20, REPORTING_BITS = 0x18, REPORTING_SHIFT = 3 };

/* Beside the kind. */
enum { WATCHES_FIELDS = 0x80 };

void view_list_write(struct buffer *buffer, const struct view *views, size_t count) {
    write_varint(buffer, count);
    for (size_t i = 0; i < count; i++) {
        write_sized(buffer, views[i]);
    }
}

static bool is_watched_as_absent(const struct watched_key *key) {
    return key->print == 0 && key->changed_from != 0;
}

/* An absent key has no fields, so the place of their first expiry is free. */
static uint64_t last_number_of(const struct watched_key *key) {
    return is_watched_as_absent(key) ? key->absent_since << 1 | (key->may_be_purged ? 1 : 0) : key->first_expiry_ms;
}

static void write_more(struct buffer *buffer, const struct script_message *message) {
    bool watches_fields = false;
    for (size_t i = 0; i < message->watched_count; i++) {
        watches_fields = watches_fields || message->watched[i].since_ms != 0;
    }
    write_u8(buffer, (uint8_t)((uint8_t)message->kind | (watches_fields ? WATCHES_FIELDS : 0)));
    write_varint(buffer, message->watched_count);
    for (size_t i = 0; i < message->watched_count; i++) {
        write_sized(buffer, message->watched[i].key);
        write_u64(buffer, message->watched[i].print);
        if (watches_fields) {
            write_varint(buffer, message->watched[i].since_ms);
            write_varint(buffer, last_number_of(&message->watched[i]));
        }
    }
}

void script_message_encode(struct buffer *buffer, const struct script_message *message) {
    bool has_more = message->kind != SCRIPT_IN_LUA || message->watched_count > 0;
    write_u8(buffer,
             (uint8_t)(message->protocol | (message->is_read_only ? READ_ONLY : 0) | (has_more ? HAS_MORE : 0) |
                       (message->rights.size > 0 ? HAS_RIGHTS : 0) | (int)message->reporting << REPORTING_SHIFT));
    write_u8(buffer, message->database);
    write_sized(buffer, message->text);
    view_list_write(buffer, message->keys, message->key_count);
    view_list_write(buffer, message->arguments, message->argument_count);
    if (has_more) {
        write_more(buffer, message);
    }
    if (message->kind == SCRIPT_FUNCTION) {
        write_varint(buffer, message->functions_version);
    }
    if (message->rights.size > 0) {
        write_sized(buffer, message->rights);
    }
}

const struct view *view_list_read(struct reader *reader, struct arena *arena, size_t *ret_count) {
    uint64_t count = read_varint(reader);
    if (reader->failed || count > reader_left(reader)) {
        reader->failed = true;
        return NULL;
    }
    struct view *views = ARENA_ARRAY(arena, struct view, (size_t)count);
    for (uint64_t i = 0; i < count; i++) {
        views[i] = read_sized(reader);
    }
    *ret_count = (size_t)count;
    return views;
}

static void read_more(struct reader *reader, struct arena *arena, struct script_message *message) {
    uint8_t kind = read_u8(reader);
    uint64_t count = read_varint(reader);
    const bool watches_fields = (kind & WATCHES_FIELDS) != 0;
    kind &= (uint8_t)~WATCHES_FIELDS;
    message->kind = (enum script_kind)kind;
    if (reader->failed || kind >= PROGRAM_NUMBERS || count > reader_left(reader)) {
        reader->failed = true;
        return;
    }
    struct watched_key *watched = ARENA_ARRAY(arena, struct watched_key, (size_t)count);
    for (uint64_t i = 0; i < count; i++) {
        watched[i].key = read_sized(reader);
        watched[i].print = read_u64(reader);
        watched[i].since_ms = watches_fields ? read_varint(reader) : 0;
        const uint64_t last = watches_fields ? read_varint(reader) : 0;
        const bool is_absent = is_watched_as_absent(&watched[i]);
        watched[i].first_expiry_ms = is_absent ? 0 : last;
        watched[i].absent_since = is_absent ? last >> 1 : 0;
        watched[i].may_be_purged = is_absent && (last & 1) != 0;
    }
    message->watched = watched;
    message->watched_count = (size_t)count;
}

bool script_message_decode(struct view bytes, struct arena *arena, struct script_message *ret_message) {
    struct reader reader = reader_of(bytes);
    struct script_message message = {0};
    uint8_t protocol = read_u8(&reader);
    message.protocol = protocol & (uint8_t)~(READ_ONLY | HAS_MORE | HAS_RIGHTS | REPORTING_BITS);
    message.reporting = (enum script_reporting)((protocol & REPORTING_BITS) >> REPORTING_SHIFT);
    message.is_read_only = (protocol & READ_ONLY) != 0;
    message.database = read_u8(&reader);
    message.text = read_sized(&reader);
    message.keys = view_list_read(&reader, arena, &message.key_count);
    message.arguments = view_list_read(&reader, arena, &message.argument_count);
    if ((protocol & HAS_MORE) != 0) {
        read_more(&reader, arena, &message);
    }
    if (message.kind == SCRIPT_FUNCTION) {
        message.functions_version = read_varint(&reader);
    }
    if ((protocol & HAS_RIGHTS) != 0) {
        message.rights = read_sized(&reader);
    }
    *ret_message = message;
    const bool is_of_redis = message.kind <= SCRIPT_BY_HASH;
    bool is_known =
        message.database < DATABASE_COUNT && (!is_of_redis || message.protocol == 2 || message.protocol == 3);
    return reader_finished(&reader) && is_known && message.reporting <= SCRIPT_REPORTS_COMMANDS;
}

/* ---- batches ---- */

void batch_add_command(struct buffer *buffer, const struct view *arguments, size_t count) {
    write_u8(buffer, BATCH_COMMAND);
    view_list_write(buffer, arguments, count);
}

void batch_add_bytes(struct buffer *buffer, enum batch_entry_kind kind, struct view bytes) {
    write_u8(buffer, (uint8_t)kind);
    write_sized(buffer, bytes);
}

bool batch_read(struct reader *reader, struct arena *arena, struct batch_entry *ret_entry) {
    if (reader_left(reader) == 0 || reader->failed) {
        return false;
    }
    uint8_t kind = read_u8(reader);
    *ret_entry = (struct batch_entry){.kind = (enum batch_entry_kind)kind};
    if (kind == BATCH_COMMAND) {
        ret_entry->arguments = view_list_read(reader, arena, &ret_entry->count);
        reader->failed = reader->failed || ret_entry->count == 0;
    } else {
        ret_entry->bytes = read_sized(reader);
        reader->failed = reader->failed || kind > BATCH_REPLY;
    }
    return !reader->failed;
}
