/* A volume of the journal, as a disk may give it back: whatever lies there, frames are found in order and within the
 * file, and only entries come out of them.
 *
 * Random bytes never get past a checksum, so the first byte chooses: 0 reads the rest as it is; otherwise the rest is
 * cut into bodies, which are sealed as frames, and one byte of it all is changed. */
#include "rocksdb/wal/generation.h"
#include "rocksdb/wal/journal_correction.h"
#include "rocksdb/wal/journal_frame.h"
#include "rocksdb/wal/patch_chain.h"
#include "store/patch.h"

#include "base/codec.h"
#include "base/heap.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { SEED = 7, BODY_BYTES = 64, CORRECTION_BYTES = 100000 };

static void read_all(struct view file) {
    struct generation generation;
    struct journal_frame frame;
    size_t at = 0;
    generation_init(&generation, file.size + 1, (uint32_t)file.size);
    if (file.size > 0) {
        memcpy(generation.image, file.data, file.size);
    }
    (void)journal_correct_bits(generation.image, file.size, SEED, CORRECTION_BYTES);
    struct view image = view_of(generation.image, file.size);
    while (journal_frame_find(image, at, SEED, &frame)) {
        size_t body_at = frame.at + JOURNAL_FRAME_BYTES;
        ENSURE(frame.at >= at && body_at + frame.body.size <= file.size);
        if (!frame.is_body_damaged) {
            (void)generation_add(&generation, body_at, body_at + frame.body.size);
        }
        at = body_at + frame.body.size;
    }
    struct patch_scratch scratch = {0};
    uint64_t *offsets = heap_take((generation.key_count + 1) * sizeof(*offsets));
    for (int family = 0; family < LEAF_FAMILY_COUNT; family++) {
        uint32_t count = generation_sort(&generation, (enum leaf_family)family, &(struct pace){0}, offsets);
        for (uint32_t i = 0; i < count; i++) {
            struct leaf_entry entry = generation_entry(&generation, offsets[i]);
            struct leaf_entry found;
            ENSURE(generation_find(&generation, entry.family, entry.key, &found));
            ENSURE(view_equal(found.value, entry.value) && found.is_delete == entry.is_delete);
            const struct view value = patch_chain_value(&generation, &entry, &scratch);
            ENSURE(value.data == entry.value.data || value.size <= UINT16_MAX);
        }
    }
    patch_scratch_release(&scratch);
    heap_give(offsets);
    generation_release(&generation);
}

/* The second half serves as a malformed patch, and as a version that a patch must reproduce. */
static void patch_halves(struct view bytes, size_t cut) {
    const struct view base = view_slice(bytes, 0, cut);
    const struct view rest = view_slice(bytes, cut, bytes.size - cut);
    struct buffer patch = {0};
    struct buffer record = {0};
    (void)patch_apply(&record, base, rest);
    buffer_clear(&record);
    ENSURE(!patch_make(&patch, base, rest) ||
           (patch_apply(&record, base, buffer_view(&patch)) && view_equal(buffer_view(&record), rest)));
    buffer_release(&patch);
    buffer_release(&record);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < 4) {
        return 0;
    }
    struct view rest = view_of(data + 4, size - 4);
    patch_halves(rest, rest.size / 2);
    if (data[0] == 0) {
        read_all(rest);
        return 0;
    }
    struct buffer file = {0};
    buffer_append(&file, (uint8_t[JOURNAL_HEAD_BYTES]){0}, JOURNAL_HEAD_BYTES);
    for (size_t at = 0; at < rest.size; at += BODY_BYTES) {
        struct view body = view_slice(rest, at, rest.size - at < BODY_BYTES ? rest.size - at : BODY_BYTES);
        uint8_t *frame = buffer_reserve(&file, JOURNAL_FRAME_BYTES + body.size);
        memcpy(frame + JOURNAL_FRAME_BYTES, body.data, body.size);
        struct journal_frame what = {.body = view_of(frame + JOURNAL_FRAME_BYTES, body.size), .synced = at};
        journal_frame_seal(frame, &what, SEED);
        buffer_commit(&file, JOURNAL_FRAME_BYTES + body.size);
    }
    if (buffer_size(&file) > 0) {
        file.data[(size_t)(data[1] << 8 | data[2]) % buffer_size(&file)] ^= data[3];
    }
    read_all(buffer_view(&file));
    buffer_release(&file);
    return 0;
}
