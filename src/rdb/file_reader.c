#include "rdb/file_reader.h"

#include "rdb/format.h"
#include "rdb/value_reader.h"

bool rdb_read_header(struct rdb_reader *reader) {
    struct view header = rdb_read_bytes(reader, RDB_HEADER_BYTES);
    struct view magic = view_starts_with(header, VIEW("VALKEY")) ? VIEW("VALKEY") : VIEW("REDIS");
    rdb_expect(reader, view_starts_with(header, magic));
    reader->input.version = 0;
    for (size_t i = magic.size; i < header.size && rdb_expect(reader, header.data[i] >= '0' && header.data[i] <= '9');
         i++) {
        reader->input.version = 10 * reader->input.version + header.data[i] - '0';
    }
    return rdb_expect(reader, reader->input.version > 0);
}

static uint64_t expiry_of(int64_t ms) {
    return ms > 0 ? (uint64_t)ms : 1;
}

static void skip_key_metadata(struct rdb_reader *reader) {
    for (uint64_t left = rdb_read_length(reader); left > 0 && rdb_ok(reader); left--) {
        (void)rdb_read_bytes(reader, 4); /* its class */
        rdb_skip_module_fields(reader);
    }
}

/* Reads an opcode that only describes the keys after it. Returns false for any other. */
static bool read_prefix(struct rdb_reader *reader, uint8_t opcode, struct rdb_record *record) {
    switch (opcode) {
    case RDB_OPCODE_DATABASE:
        record->database = rdb_read_length(reader);
        return true;
    case RDB_OPCODE_EXPIRY_MS:
        record->expires_at_ms = expiry_of((int64_t)rdb_read_fixed(reader, 8));
        return true;
    case RDB_OPCODE_EXPIRY_SECONDS:
        record->expires_at_ms = expiry_of((int64_t)rdb_read_fixed(reader, 4) * 1000);
        return true;
    case RDB_OPCODE_FREQUENCY:
        (void)rdb_read_bytes(reader, 1);
        return true;
    case RDB_OPCODE_IDLE_TIME:
    case RDB_OPCODE_ENTERPRISE_LRU:
        rdb_skip_lengths(reader, 1);
        return true;
    case RDB_OPCODE_DATABASE_SIZES:
        rdb_skip_lengths(reader, 2);
        return true;
    case RDB_OPCODE_SLOT_SIZES:
        rdb_skip_lengths(reader, 3);
        return true;
    case RDB_OPCODE_KEY_METADATA:
        record->has_module_metadata = reader->input.version < RDB_VERSION_VALKEY_9;
        if (record->has_module_metadata) {
            skip_key_metadata(reader);
        }
        return record->has_module_metadata;
    default:
        return false;
    }
}

bool rdb_read_record(struct rdb_reader *reader, struct rdb_record *record) {
    *record = (struct rdb_record){.kind = RDB_RECORD_KEY, .database = record->database};
    do {
        record->type = (uint8_t)rdb_read_fixed(reader, 1);
    } while (read_prefix(reader, record->type, record));
    arena_reset(reader->scratch);
    reader->unsupported = RDB_SUPPORTED;
    switch (record->type) {
    case RDB_OPCODE_END:
        return false;
    case RDB_OPCODE_PROPERTY:
        record->kind = RDB_RECORD_PROPERTY;
        record->name = rdb_read_string(reader);
        record->property_value = rdb_read_string(reader);
        break;
    case RDB_OPCODE_FUNCTIONS:
        record->kind = RDB_RECORD_FUNCTIONS;
        record->name = rdb_read_string(reader);
        break;
    case RDB_OPCODE_MODULE_DATA:
        record->kind = RDB_RECORD_MODULE_DATA;
        record->type = RDB_TYPE_MODULE;
        break;
    case RDB_OPCODE_KEY_METADATA:
        record->kind = RDB_RECORD_SLOT_IMPORT;
        record->name = rdb_read_string(reader);
        for (uint64_t ranges = rdb_read_length(reader); ranges > 0 && rdb_ok(reader); ranges--) {
            rdb_skip_lengths(reader, 2);
        }
        break;
    default:
        rdb_expect_type(reader, record->type);
        record->name = rdb_read_string(reader);
    }
    return rdb_ok(reader);
}

uint64_t rdb_read_checksum(struct rdb_reader *reader) {
    enum { FIRST_VERSION_WITH_CHECKSUM = 5 };
    return reader->input.version < FIRST_VERSION_WITH_CHECKSUM ? 0 : rdb_read_fixed(reader, RDB_CHECKSUM_BYTES);
}
