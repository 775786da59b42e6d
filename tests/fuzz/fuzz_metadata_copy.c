/* Arbitrary bytes as the file "metadata.copy", and as its entries. Only the exact encoding of some entries decodes. */
#include "base/ensure.h"
#include "rocksdb/metadata_copy_format.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct view input = view_of(data, size);
    struct buffer again = {0};
    struct buffer file = {0};
    struct view entries;
    if (metadata_copy_decode(input, &entries)) {
        metadata_copy_encode(&again, entries);
        ENSURE(view_equal(buffer_view(&again), input));
    }
    metadata_copy_encode(&file, input);
    ENSURE(metadata_copy_decode(buffer_view(&file), &entries) && view_equal(entries, input));
    buffer_release(&again);
    buffer_release(&file);
    return 0;
}
