/* Parses any bytes as an RDB file twice: from memory, and through the smallest windows that the reader allows. Each
 * window is freed when the next is loaded. Both passes must give the same result. */
#include "base/hashing/hash.h"
#include "base/heap.h"
#include "rdb/file_reader.h"
#include "rdb/format.h"
#include "rdb/value_reader.h"
#include "rdb/writer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BUDGET_BYTES = 1024 * 1024 };

struct file {
    struct view bytes;
    uint8_t *window;
};

static struct view load(void *self, uint64_t offset, size_t bytes) {
    struct file *file = self;
    ENSURE(offset + bytes <= file->bytes.size);
    heap_give(file->window);
    file->window = heap_take(bytes);
    return view_of(memcpy(file->window, file->bytes.data + offset, bytes), bytes);
}

static bool write_element(void *self, const struct rdb_element *element) {
    struct rdb_writer *writer = self;
    rdb_write_element(writer, element);
    return buffer_size(writer->output) < BUDGET_BYTES;
}

static bool write_stream(void *writer, const struct rdb_stream *stream) {
    rdb_write_stream(writer, stream);
    return true;
}

static uint64_t parse(struct rdb_input input) {
    struct arena scratch = {0};
    struct buffer output = {0};
    struct rdb_reader reader = rdb_reader_of(input, &scratch);
    struct rdb_record record = {0};
    reader.budget_bytes = BUDGET_BYTES;
    (void)rdb_read_header(&reader);
    while (rdb_read_record(&reader, &record)) {
        struct rdb_writer writer = {.output = &output, .version = RDB_VERSION_REDIS_7};
        rdb_write_key(&output, record.name, record.type, record.expires_at_ms);
        if (record.kind == RDB_RECORD_KEY || record.kind == RDB_RECORD_MODULE_DATA) {
            rdb_read_value(&reader, record.type, (struct rdb_visitor){&writer, write_element, write_stream});
        }
        rdb_writer_release(&writer);
    }
    write_u64(&output, rdb_read_checksum(&reader));
    write_u64(&output, reader.input.offset);
    uint64_t result = hash64(buffer_view(&output), reader.status);
    buffer_release(&output);
    arena_release(&scratch);
    return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct file file = {.bytes = view_of(data, size)};
    uint64_t from_memory = parse(rdb_input_of(file.bytes, 0));
    uint64_t through_windows = parse((struct rdb_input){.end = size, .load = load, .self = &file});
    ENSURE(from_memory == through_windows);
    heap_give(file.window);
    return 0;
}
