#include "rocksdb/metadata_copy_format.h"

#include "base/codec.h"
#include "base/hashing/hash.h"

#define HEADER "gramme-metadata 1\n"

void metadata_copy_encode(struct buffer *contents, struct view entries) {
    buffer_append_view(contents, VIEW(HEADER));
    buffer_append_view(contents, entries);
    write_u64(contents, hash64(buffer_view(contents), 0));
}

bool metadata_copy_decode(struct view contents, struct view *ret_entries) {
    const struct view header = VIEW(HEADER);
    if (contents.size < header.size + sizeof(uint64_t) || !view_starts_with(contents, header)) {
        return false;
    }
    struct reader reader = reader_of(contents);
    struct view summed = read_bytes(&reader, contents.size - sizeof(uint64_t));
    *ret_entries = view_slice(summed, header.size, summed.size - header.size);
    return read_u64(&reader) == hash64(summed, 0);
}
