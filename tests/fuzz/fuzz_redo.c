/* Arbitrary bytes as a piece of a redo record, its id, or a lock. A piece that decodes must have at least one entry,
 * and must stay the same when its entries and its header are encoded again. */
#include "wire/transactions/redo_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void encode_again(struct redo_piece piece, struct buffer *bytes) {
    struct buffer entries = {0};
    struct reader reader = reader_of(piece.entries);
    for (struct redo_entry entry; redo_entry_read(&reader, &entry);) {
        redo_entry_add(&entries, &entry);
    }
    ENSURE(reader_finished(&reader) && buffer_size(&entries) > 0);
    piece.entries = buffer_view(&entries);
    redo_piece_encode(bytes, &piece);
    buffer_release(&entries);
}

static void check_lock(struct view bytes, struct buffer *encoded) {
    struct reader reader = reader_of(bytes);
    const struct redo_lock lock = redo_lock_read(&reader);
    redo_lock_add(encoded, &lock);
    reader = reader_of(buffer_view(encoded));
    const struct redo_lock again = redo_lock_read(&reader);
    ENSURE(reader_finished(&reader) && node_id_equal(again.holder, lock.holder) &&
           dot_equal(again.last_dot, lock.last_dot) && again.arrivals == lock.arrivals);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct buffer once = {0};
    struct buffer twice = {0};
    struct redo_piece piece;
    struct redo_id id;
    if (redo_id_decode(view_of(data, size), &id)) {
        redo_id_encode(&once, id);
        ENSURE(view_equal(buffer_view(&once), view_of(data, size)));
    } else if (redo_piece_decode(view_of(data, size), &piece)) {
        ENSURE(piece.index < piece.header.piece_count && piece.header.piece_count <= REDO_PIECES_MAX);
        encode_again(piece, &once);
        ENSURE(redo_piece_decode(buffer_view(&once), &piece));
        encode_again(piece, &twice);
        ENSURE(view_equal(buffer_view(&once), buffer_view(&twice)));
    } else {
        check_lock(view_of(data, size), &once);
    }
    buffer_release(&once);
    buffer_release(&twice);
    return 0;
}
