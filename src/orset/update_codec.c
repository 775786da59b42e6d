#include "orset/update.h"

#include "base/mutant.h"

/* update = u8 format, state, dot set applied, table of writers, varint pieces, piece*
 * piece  = u8 flags, key first, [key end], [dot set beyond], varint cells, (u64 digest | entry*)
 * entry  = [key], sized cell
 * key    = varint bytes shared with the previous key, sized rest
 *
 * A piece of one key has no end, and its entry has no key. */
enum {
    UPDATE_FORMAT = 1,
    UPDATE_WITH_CLAIMS_FORMAT = 2,
    PIECE_FORM = 1,
    PIECE_IS_ONE_KEY = 2,
    PIECE_HAS_BEYOND = 4,
    PIECE_FLAGS = 7,
    /* A decoder copies the shared bytes for each key. This keeps its memory in proportion to its input. */
    SHARED_BYTES_MAX = 127,
    PIECE_BYTES_MIN = 4,
    ENTRY_BYTES_MIN = 5,
};

/* ---- encoding ---- */

static void write_key(struct buffer *buffer, struct view *previous, struct view key) {
    size_t shared = 0;
    while (shared < SHARED_BYTES_MAX && shared < previous->size && shared < key.size &&
           previous->data[shared] == key.data[shared]) {
        shared++;
    }
    write_varint(buffer, shared);
    write_sized(buffer, view_slice(key, shared, key.size - shared));
    *previous = key;
}

static void write_piece(struct buffer *buffer, const struct piece *piece, const struct writer_table *writers,
                        struct view *previous, struct arena *arena) {
    bool is_one_key = range_is_one_key(piece->range);
    write_u8(buffer, (uint8_t)(piece->form | (is_one_key ? PIECE_IS_ONE_KEY : 0) |
                               (piece->beyond.count > 0 ? PIECE_HAS_BEYOND : 0)));
    write_key(buffer, previous, piece->range.first);
    if (!is_one_key) {
        write_key(buffer, previous, piece->range.end);
    }
    if (piece->beyond.count > 0) {
        dot_set_write(buffer, piece->beyond);
    }
    write_varint(buffer, piece->count);
    if (piece->form == PIECE_DIGEST) {
        write_u64(buffer, piece->digest);
        return;
    }
    for (uint64_t i = 0; i < piece->count; i++) {
        if (!is_one_key) {
            write_key(buffer, previous, piece->entries[i].key);
        }
        write_sized(buffer, cell_encode(piece->entries[i].cell, writers, arena));
    }
}

void update_encode(struct buffer *buffer, const struct update *update, struct arena *arena) {
    struct writer_table writers = {0};
    struct view previous = {0};
    for (const struct piece *piece = update->pieces; piece != NULL && piece < update->pieces + update->piece_count;
         piece++) {
        for (uint64_t i = 0; piece->form == PIECE_CELLS && i < piece->count; i++) {
            writer_table_add(&writers, piece->entries[i].cell, arena);
        }
    }
    write_u8(buffer, registers_have_claims(&update->state.registers) ? UPDATE_WITH_CLAIMS_FORMAT : UPDATE_FORMAT);
    orset_state_write(buffer, &update->state);
    dot_set_write(buffer, update->applied);
    writer_table_write(buffer, &writers);
    write_varint(buffer, update->piece_count);
    for (uint32_t i = 0; i < update->piece_count; i++) {
        write_piece(buffer, &update->pieces[i], &writers, &previous, arena);
    }
}

/* ---- decoding ---- */

struct decoder {
    struct reader reader;
    struct arena *arena;
    const struct orset_state *state;
    struct writer_table writers;
    struct view previous;
};

static void require(struct decoder *decoder, bool condition) {
    decoder->reader.failed = decoder->reader.failed || !condition;
}

static struct view read_key(struct decoder *decoder) {
    uint64_t shared = read_varint(&decoder->reader);
    struct view rest = read_sized(&decoder->reader);
    require(decoder, shared <= SHARED_BYTES_MAX && shared <= decoder->previous.size && shared + rest.size > 0);
    if (decoder->reader.failed) {
        return ALL_KEYS.first;
    }
    if (shared > 0) {
        uint8_t *key = arena_take(decoder->arena, shared + rest.size);
        memcpy(key, decoder->previous.data, shared);
        memcpy(key + shared, rest.data, rest.size);
        rest = view_of(key, shared + rest.size);
    }
    decoder->previous = rest;
    return rest;
}

/* A replica has seen every version that it holds. */
static bool is_seen(const struct decoder *decoder, const struct piece *piece, struct cell cell) {
    if (MUTANT(SENDER_OMITS_RANGE_CONTEXTS)) {
        return true; /* the model must find the harm that this does to clients */
    }
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        if ((!dot_set_has(decoder->state->context, version->dot) && !dot_set_has(piece->beyond, version->dot)) ||
            version->time.value > decoder->state->registers.greatest.value ||
            (version_is_expiry_reset(version) && !registers_have_claims(&decoder->state->registers))) {
            return false;
        }
    }
    return true;
}

static void read_entries(struct decoder *decoder, struct piece *piece, bool is_one_key) {
    require(decoder, piece->count <= reader_left(&decoder->reader) / ENTRY_BYTES_MIN);
    if (decoder->reader.failed) {
        return;
    }
    struct piece_entry *entries = ARENA_ARRAY(decoder->arena, struct piece_entry, piece->count);
    for (uint64_t i = 0; i < piece->count && !decoder->reader.failed; i++) {
        struct view key = is_one_key ? piece->range.first : read_key(decoder);
        struct view cell = read_sized(&decoder->reader);
        entries[i].key = key;
        require(decoder,
                element_key_is_valid(key) && key_range_has(piece->range, key) &&
                    (i == 0 || view_compare(entries[i - 1].key, key) < 0) &&
                    cell_decode(cell, element_key_kind(key), &decoder->writers, decoder->arena, &entries[i].cell) &&
                    is_seen(decoder, piece, entries[i].cell));
    }
    piece->entries = entries;
}

static struct piece read_piece(struct decoder *decoder, struct view start) {
    uint8_t flags = read_u8(&decoder->reader);
    bool is_one_key = (flags & PIECE_IS_ONE_KEY) != 0;
    struct piece piece = {.range = {.first = read_key(decoder)}, .form = flags & PIECE_FORM};
    piece.range.end = is_one_key ? range_of_key(piece.range.first, decoder->arena).end : read_key(decoder);
    if ((flags & PIECE_HAS_BEYOND) != 0) {
        piece.beyond = dot_set_read(&decoder->reader, decoder->arena);
    }
    piece.count = read_varint(&decoder->reader);
    require(decoder, flags <= PIECE_FLAGS && !range_is_empty(piece.range) &&
                         view_compare(start, piece.range.first) <= 0 &&
                         view_compare(piece.range.end, ALL_KEYS.end) <= 0);
    if (piece.form == PIECE_DIGEST) {
        piece.digest = read_u64(&decoder->reader);
    } else {
        read_entries(decoder, &piece, is_one_key);
    }
    return piece;
}

bool update_decode(struct view bytes, struct arena *arena, struct update *ret_update) {
    struct decoder decoder = {.reader = reader_of(bytes), .arena = arena};
    struct reader *reader = &decoder.reader;
    const uint8_t format = read_u8(reader);
    require(&decoder, format == UPDATE_FORMAT || format == UPDATE_WITH_CLAIMS_FORMAT);
    struct update update = {.state = orset_state_read(reader, format == UPDATE_WITH_CLAIMS_FORMAT, arena)};
    decoder.state = &update.state;
    update.applied = dot_set_read(reader, arena);
    decoder.writers = writer_table_read(reader, arena);
    uint64_t count = read_varint(reader);
    require(&decoder,
            count <= reader_left(reader) / PIECE_BYTES_MIN && dot_set_covers(update.state.context, update.applied));
    update_reserve(&update, reader->failed ? 0 : (uint32_t)count, arena);
    for (uint64_t i = 0; i < count && !reader->failed; i++) {
        struct piece piece = read_piece(&decoder, i == 0 ? ALL_KEYS.first : update.pieces[i - 1].range.end);
        require(&decoder, piece.form == PIECE_CELLS || update.applied.count == 0);
        update_add_piece(&update, piece, arena);
    }
    if (!reader_finished(reader)) {
        return false;
    }
    *ret_update = update;
    return true;
}
