/* A file of items. Its records must not depend on how the text arrives, and each item that the reader accepts must have
 * a row, because the writer relies on that. The first byte is the size of the parts. */
#include "base/ensure.h"
#include "base/hashing/hash.h"
#include "cli/dynamodb/description.h"
#include "cli/dynamodb/files/item_records.h"
#include "server/config/encoding.h"
#include "tables/layout.h"

#define DESCRIPTION                                                                                                    \
    "{\"TableName\":\"orders\",\"KeySchema\":[{\"AttributeName\":\"id\",\"KeyType\":\"HASH\"}],"                       \
    "\"AttributeDefinitions\":[{\"AttributeName\":\"id\",\"AttributeType\":\"S\"}]}"

struct reading {
    struct record_reader records;
    uint64_t digest; /* of the records and their places */
};

static bool take_piece(void *self, const struct json_piece *piece) {
    struct reading *reading = self;
    const struct table *table = reading->records.table;
    struct arena arena = {0};
    struct item_record record;
    const bool is_valid = item_record_read(&reading->records, piece, &arena, &record).size == 0;
    if (is_valid && (record.kind == RECORD_PUT || record.kind == RECORD_DELETION)) {
        ENSURE(row_of_item(table, table_primary(table), record.item, &arena).size > 0);
        reading->digest = hash64(record.item.bytes, reading->digest + record.kind);
        reading->digest = hash64(view_of(&piece->place, sizeof(piece->place)), reading->digest);
    }
    arena_release(&arena);
    return is_valid;
}

/* Returns 0 if the file is refused. */
static uint64_t read_file(const struct table *table, struct view bytes, size_t part_bytes) {
    struct reading reading = {.records = {.table = table, .name_in_file = table->name}, .digest = 1};
    struct json_stream *stream = json_stream_new(take_piece, &reading);
    struct text_decoder decoder = {0};
    struct buffer text = {0};
    struct view rest = view_truncated(bytes, 0);
    bool goes_on = true;
    for (size_t end = 0; goes_on && end < bytes.size; buffer_clear(&text)) {
        const size_t added = view_truncated(view_from(bytes, end), part_bytes).size;
        rest = view_slice(bytes, end - rest.size, rest.size + added);
        end += added;
        goes_on = text_decoder_read(&decoder, &rest, &text) && json_stream_feed(stream, buffer_view(&text));
    }
    goes_on = goes_on && rest.size == 0 && json_stream_finish(stream);
    json_stream_free(stream);
    text_decoder_release(&decoder);
    buffer_release(&text);
    return goes_on ? reading.digest : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    enum { MARK_BYTES_MAX = 4 };
    if (size == 0) {
        return 0;
    }
    struct arena arena = {0};
    const struct json_value *description = NULL;
    (void)json_value_parse(VIEW(DESCRIPTION), SIZE_MAX, &arena, &description);
    const struct table table = table_of_description(description, &arena);
    const struct view bytes = view_of(data + 1, size - 1);
    const uint64_t whole = read_file(&table, bytes, size);
    const uint64_t in_parts = read_file(&table, bytes, MARK_BYTES_MAX + (data[0] % 32U));
    ENSURE(whole == in_parts);
    arena_release(&arena);
    return 0;
}
