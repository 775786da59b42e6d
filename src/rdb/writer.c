#include "rdb/writer.h"

#include "base/sort.h"
#include "rdb/format.h"

/* Redis' defaults for stream-node-max-entries and stream-node-max-bytes. */
enum { NODE_ENTRIES_MAX = 100, NODE_BYTES = 4096 };

void rdb_write_wide_length(struct buffer *output, uint64_t length) {
    write_u8(output, RDB_LENGTH_64_BITS);
    write_u64(output, __builtin_bswap64(length));
}

void rdb_write_length(struct buffer *output, uint64_t length) {
    if (length < RDB_LENGTH_14_BITS) {
        write_u8(output, (uint8_t)length);
    } else if (length < 1U << 14) {
        write_u16(output, __builtin_bswap16((uint16_t)(RDB_LENGTH_14_BITS << 8 | length)));
    } else if (length <= UINT32_MAX) {
        write_u8(output, RDB_LENGTH_32_BITS);
        write_u32(output, __builtin_bswap32((uint32_t)length));
    } else {
        rdb_write_wide_length(output, length);
    }
}

void rdb_write_string(struct buffer *output, struct view string) {
    int64_t number;
    if (string.size >= sizeof("-2147483648") || !view_to_int64(string, &number) || number != (int32_t)number) {
        rdb_write_length(output, string.size);
        write_bytes(output, string);
    } else if (number == (int8_t)number) {
        write_u8(output, RDB_STRING_INT8);
        write_u8(output, (uint8_t)number);
    } else if (number == (int16_t)number) {
        write_u8(output, RDB_STRING_INT16);
        write_u16(output, (uint16_t)number);
    } else {
        write_u8(output, RDB_STRING_INT32);
        write_u32(output, (uint32_t)number);
    }
}

void rdb_write_header(struct buffer *output, uint32_t version) {
    ENSURE(version <= RDB_VERSION_VALKEY_9);
    write_bytes(output, version == RDB_VERSION_VALKEY_9 ? VIEW("VALKEY0") : VIEW("REDIS00"));
    write_u8(output, (uint8_t)('0' + version / 10));
    write_u8(output, (uint8_t)('0' + version % 10));
}

void rdb_write_database(struct buffer *output, uint32_t database) {
    write_u8(output, RDB_OPCODE_DATABASE);
    rdb_write_length(output, database);
}

void rdb_write_key(struct buffer *output, struct view key, uint8_t type, uint64_t expires_at_ms) {
    if (expires_at_ms != 0) {
        write_u8(output, RDB_OPCODE_EXPIRY_MS);
        write_u64(output, expires_at_ms);
    }
    write_u8(output, type);
    rdb_write_string(output, key);
}

uint8_t rdb_written_type(const struct rdb_writer *writer, enum rdb_kind kind) {
    static const uint8_t types[] = {
        [RDB_STRING] = RDB_TYPE_STRING,         [RDB_LIST] = RDB_TYPE_LIST, [RDB_SET] = RDB_TYPE_SET,
        [RDB_SORTED_SET] = RDB_TYPE_SORTED_SET, [RDB_HASH] = RDB_TYPE_HASH, [RDB_STREAM] = RDB_TYPE_STREAM,
    };
    if (kind == RDB_HASH && writer->has_field_ttls) {
        return writer->version == RDB_VERSION_VALKEY_9 ? RDB_TYPE_VALKEY_HASH_TTLS : RDB_TYPE_HASH_TTLS;
    }
    return kind == RDB_STREAM && writer->version >= RDB_VERSION_REDIS_7 ? RDB_TYPE_STREAM_COUNTERS : types[kind];
}

/* Expiry times are counted from a base, which has the number 1. With a base of 1 they are written as they are. */
void rdb_write_preamble(struct buffer *output, uint8_t type) {
    if (type == RDB_TYPE_HASH_TTLS) {
        write_u64(output, 1);
    }
}

static void write_raw_id(struct buffer *output, struct rdb_id id) {
    write_u64(output, __builtin_bswap64(id.ms));
    write_u64(output, __builtin_bswap64(id.sequence));
}

static void write_id(struct buffer *output, struct rdb_id id) {
    rdb_write_length(output, id.ms);
    rdb_write_length(output, id.sequence);
}

/* stream_reader.h shows the layout. This node has no deleted entries and no shared field names. */
static void flush_node(struct rdb_writer *writer) {
    enum { HEAD_ITEMS = 4 };
    const uint8_t head[2 * HEAD_ITEMS] = {(uint8_t)writer->node_entry_count, 1, 0, 1, 0, 1, 0, 1};
    struct buffer *output = writer->output;
    size_t bytes = LISTPACK_HEADER_BYTES + sizeof(head) + buffer_size(&writer->node.bytes) + 1;
    size_t items = HEAD_ITEMS + writer->node.count;
    rdb_write_length(output, RDB_ID_BYTES);
    write_raw_id(output, writer->node_base);
    rdb_write_length(output, bytes);
    write_u32(output, (uint32_t)bytes);
    write_u16(output, items < UINT16_MAX ? (uint16_t)items : UINT16_MAX);
    buffer_append(output, head, sizeof(head));
    write_bytes(output, buffer_view(&writer->node.bytes));
    write_u8(output, PACKED_END);
    buffer_clear(&writer->node.bytes);
    writer->node.count = 0;
    writer->node_entry_count = 0;
    writer->count++;
}

static void write_entry(struct rdb_writer *writer, const struct rdb_element *entry) {
    struct listpack *node = &writer->node;
    size_t items_before = node->count;
    if (writer->entry_count++ == 0) {
        writer->first_id = entry->id;
    }
    if (writer->node_entry_count++ == 0) {
        writer->node_base = entry->id;
    }
    listpack_add_integer(node, 0);
    listpack_add_integer(node, entry->id.ms - writer->node_base.ms);
    listpack_add_integer(node, entry->id.sequence - writer->node_base.sequence);
    listpack_add_integer(node, entry->count / 2);
    for (size_t i = 0; i < entry->count; i++) {
        listpack_add_string(node, entry->strings[i]);
    }
    listpack_add_integer(node, node->count - items_before);
    if (writer->node_entry_count == NODE_ENTRIES_MAX || buffer_size(&node->bytes) >= NODE_BYTES) {
        flush_node(writer);
    }
}

void rdb_write_element(struct rdb_writer *writer, const struct rdb_element *element) {
    if (element->kind == RDB_STREAM) {
        write_entry(writer, element);
        return;
    }
    const uint8_t type = rdb_written_type(writer, element->kind);
    if (type == RDB_TYPE_HASH_TTLS) {
        rdb_write_length(writer->output, element->expires_at_ms);
    }
    for (size_t i = 0; i < element->count; i++) {
        rdb_write_string(writer->output, element->strings[i]);
    }
    if (type == RDB_TYPE_VALKEY_HASH_TTLS) {
        write_u64(writer->output, element->expires_at_ms != 0 ? element->expires_at_ms : UINT64_MAX);
    }
    if (element->kind == RDB_SORTED_SET) {
        uint64_t bits;
        memcpy(&bits, &element->score, sizeof(bits));
        write_u64(writer->output, bits);
    }
    writer->count++;
}

static int compare_consumers(const void *left, const void *right) {
    const struct rdb_pending *a = left;
    const struct rdb_pending *b = right;
    return (a->consumer > b->consumer) - (a->consumer < b->consumer);
}

static void write_consumers(struct buffer *output, const struct rdb_group *group) {
    struct arena arena = {0};
    struct rdb_pending *owned = ARENA_ARRAY(&arena, struct rdb_pending, group->pending_count);
    for (size_t i = 0; i < group->pending_count; i++) {
        owned[i] = group->pending[i];
    }
    owned = sort_stable(owned, group->pending_count, sizeof(*owned), compare_consumers, &arena);
    rdb_write_length(output, group->consumer_count);
    for (size_t consumer = 0, next = 0; consumer < group->consumer_count; consumer++) {
        size_t end = next;
        while (end < group->pending_count && owned[end].consumer == consumer) {
            end++;
        }
        rdb_write_string(output, group->consumers[consumer].name);
        write_u64(output, group->consumers[consumer].seen_at_ms);
        rdb_write_length(output, end - next);
        for (; next < end; next++) {
            write_raw_id(output, owned[next].id);
        }
    }
    arena_release(&arena);
}

static void write_group(struct buffer *output, const struct rdb_group *group, uint32_t version) {
    rdb_write_string(output, group->name);
    write_id(output, group->last_delivered);
    if (version >= RDB_VERSION_REDIS_7) {
        rdb_write_length(output, (uint64_t)group->entries_read);
    }
    rdb_write_length(output, group->pending_count);
    for (size_t i = 0; i < group->pending_count; i++) {
        write_raw_id(output, group->pending[i].id);
        write_u64(output, group->pending[i].delivered_at_ms);
        rdb_write_length(output, group->pending[i].deliveries);
    }
    write_consumers(output, group);
}

void rdb_write_stream(struct rdb_writer *writer, const struct rdb_stream *stream) {
    struct buffer *output = writer->output;
    if (writer->node_entry_count > 0) {
        flush_node(writer);
    }
    rdb_write_length(output, writer->entry_count);
    write_id(output, stream->last_id);
    if (writer->version >= RDB_VERSION_REDIS_7) {
        write_id(output, writer->first_id);
        write_id(output, stream->max_deleted_id);
        rdb_write_length(output,
                         stream->entries_added > writer->entry_count ? stream->entries_added : writer->entry_count);
    }
    rdb_write_length(output, stream->group_count);
    for (size_t i = 0; i < stream->group_count; i++) {
        write_group(output, &stream->groups[i], writer->version);
    }
}

void rdb_writer_release(struct rdb_writer *writer) {
    buffer_release(&writer->node.bytes);
}
