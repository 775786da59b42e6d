#include "orset/cell_codec.h"

/* table   = varint count, (u64 actor, varint base ms)*
 * cell    = version+
 * version = varint (writer << 4 | flags | role), varint n, signed (ms - base ms), varint (counter << 1 | has lead),
 *           [varint (ms - born)], [varint count, reset+], [varint (rule << 47 | expires at << 1 | is TTL)], payload
 * reset   = u64 actor, varint n, amount
 * payload = sized bytes                              a value that is not the cell's last version
 *         | bytes to the end                         the last value
 *         | amount, varint folded, varint began      a total
 *         | u64 actor, varint n                      the target of a TTL
 *         | varint cutoff                            an expiry reset
 * score   = 8-byte double, [u8 rule]                 the bytes of a value in a sorted set; the rule is not 0
 * amount  = signed whole, varint parts
 *
 * `signed` is a zigzag varint. The role TAG_HAS_EXPIRY stands for a TTL, or for a value with an expiry time. With
 * neither, it stands for an expiry reset. */
enum {
    TAG_ROLE = 3,
    TAG_HAS_EXPIRY = VERSION_TTL,
    TAG_HAS_RESETS = 4,
    TAG_IS_LAST = 8,
    TAG_BITS = 4,
    COUNTER_BITS = 16,
    TTL_RULE_SHIFT = 47,
    VERSION_BYTES_MAX = 11 * VARINT_BYTES_MOST,
    RESET_BYTES_MIN = 11,
    RESET_BYTES_MAX = 8 + 3 * VARINT_BYTES_MOST,
    WRITER_BYTES_MIN = 9,
};

#define MS_MAX (UINT64_MAX >> COUNTER_BITS)

static_assert(FIELD_EXPIRY_MS_MAX + 1 == UINT64_C(1) << (TTL_RULE_SHIFT - 1), "the rule follows the expiry time");

/* ---- the table of writers ---- */

uint32_t writer_table_find(const struct writer_table *table, uint64_t actor) {
    uint32_t place = 0;
    while (place < table->count && table->writers[place].actor != actor) {
        place++;
    }
    return place;
}

void writer_table_add(struct writer_table *table, struct cell cell, struct arena *arena) {
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        if (writer_table_find(table, version->dot.actor) < table->count) {
            continue;
        }
        uint32_t place = writer_table_find(table, 0);
        if (place == table->count && place >= table->capacity) {
            struct writer *writers = ARENA_ARRAY(arena, struct writer, 2 * (size_t)place + 1);
            for (uint32_t j = 0; j < table->count; j++) {
                writers[j] = table->writers[j];
            }
            *table = (struct writer_table){writers, place, 2 * place + 1};
        }
        table->count += place == table->count ? 1 : 0;
        table->writers[place] = (struct writer){version->dot.actor, hybrid_time_wall(version->time).ms, 0};
    }
}

void writer_table_write(struct buffer *buffer, const struct writer_table *table) {
    write_varint(buffer, table->count);
    for (uint32_t i = 0; i < table->count; i++) {
        write_u64(buffer, table->writers[i].actor);
        write_varint(buffer, table->writers[i].base_ms);
    }
}

struct writer_table writer_table_read(struct reader *reader, struct arena *arena) {
    uint64_t count = read_varint(reader);
    if (count > reader_left(reader) / WRITER_BYTES_MIN) {
        reader->failed = true;
        return (struct writer_table){0};
    }
    struct writer *writers = ARENA_ARRAY(arena, struct writer, count);
    for (uint64_t i = 0; i < count; i++) {
        writers[i] = (struct writer){.actor = read_u64(reader)};
        writers[i].base_ms = read_varint(reader);
    }
    return (struct writer_table){writers, (uint32_t)count, (uint32_t)count};
}

/* ---- encoding ---- */

static void write_signed(struct buffer *buffer, uint64_t bits) {
    write_varint(buffer, bits << 1 ^ (0 - (bits >> 63)));
}

static void write_amount(struct buffer *buffer, struct fixed amount) {
    write_signed(buffer, (uint64_t)amount.whole);
    write_varint(buffer, (uint64_t)amount.parts);
}

static void write_value(struct buffer *buffer, const struct version *version, bool is_last) {
    if (!is_last) {
        write_varint(buffer, version->bytes.size + (version->rule != MERGE_LATEST ? 1 : 0));
    }
    write_bytes(buffer, version->bytes);
    if (version->rule != MERGE_LATEST) {
        write_u8(buffer, (uint8_t)version->rule);
    }
}

static void write_version(struct buffer *buffer, const struct version *version, const struct writer_table *table,
                          bool is_last) {
    uint64_t place = writer_table_find(table, version->dot.actor);
    uint64_t ms = hybrid_time_wall(version->time).ms;
    uint64_t lead_ms = ms - version->born.ms;
    uint64_t role =
        version->expires_at.ms != 0 || version_is_expiry_reset(version) ? (uint64_t)TAG_HAS_EXPIRY : version->role;
    ENSURE(place < table->count && version->born.ms <= ms);
    write_varint(buffer, place << TAG_BITS | (is_last ? TAG_IS_LAST : 0) |
                             (version->resets.count > 0 ? TAG_HAS_RESETS : 0) | role);
    write_varint(buffer, version->dot.n);
    write_signed(buffer, ms - table->writers[place].base_ms);
    write_varint(buffer, (version->time.value & UINT16_MAX) << 1 | (lead_ms > 0 ? 1 : 0));
    if (lead_ms > 0) {
        write_varint(buffer, lead_ms);
    }
    if (version->resets.count > 0) {
        write_varint(buffer, version->resets.count);
    }
    for (uint32_t i = 0; i < version->resets.count; i++) {
        write_u64(buffer, version->resets.items[i].dot.actor);
        write_varint(buffer, version->resets.items[i].dot.n);
        write_amount(buffer, version->resets.items[i].amount);
    }
    if (role == TAG_HAS_EXPIRY) {
        const uint64_t of_ttl = version->role == VERSION_TTL ? (uint64_t)version->rule << TTL_RULE_SHIFT | 1 : 0;
        write_varint(buffer, version->expires_at.ms << 1 | of_ttl);
    }
    if (version->role == VERSION_TTL) {
        write_u64(buffer, version->target.actor);
        write_varint(buffer, version->target.n);
    } else if (version->role == VERSION_TOTAL) {
        write_amount(buffer, version->amount);
        write_varint(buffer, version->folded);
        write_varint(buffer, version->began);
    } else if (version->role == VERSION_VALUE) {
        write_value(buffer, version, is_last);
    } else if (version_is_expiry_reset(version)) {
        write_varint(buffer, version->needs_cutoff.ms);
    }
}

struct view cell_encode(struct cell cell, const struct writer_table *table, struct arena *arena) {
    size_t capacity = 0;
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        capacity += VERSION_BYTES_MAX + version->bytes.size + (size_t)version->resets.count * RESET_BYTES_MAX;
    }
    struct buffer buffer = {.data = arena_take(arena, capacity), .capacity = capacity};
    for (uint32_t i = 0; i < cell.count; i++) {
        write_version(&buffer, &cell.versions[i], table, i + 1 == cell.count);
    }
    arena_shrink_last(arena, capacity, buffer_size(&buffer));
    return buffer_view(&buffer);
}

/* ---- decoding ---- */

static uint64_t read_signed(struct reader *reader) {
    uint64_t bits = read_varint(reader);
    return bits >> 1 ^ (0 - (bits & 1));
}

static uint64_t read_number(struct reader *reader) {
    uint64_t n = read_varint(reader);
    reader_require(reader, n > 0 && n < DOT_NUMBER_MAX);
    return n;
}

static struct fixed read_amount(struct reader *reader) {
    uint64_t whole = read_signed(reader);
    uint64_t parts = read_varint(reader);
    reader_require(reader, parts < FIXED_PARTS);
    return (struct fixed){(int64_t)whole, (int64_t)parts};
}

static struct resets read_resets(struct reader *reader, struct arena *arena) {
    uint64_t count = read_varint(reader);
    reader_require(reader, count > 0 && count <= reader_left(reader) / RESET_BYTES_MIN);
    if (reader->failed) {
        return (struct resets){0};
    }
    struct total_reset *items = ARENA_ARRAY(arena, struct total_reset, count);
    for (uint64_t i = 0; i < count; i++) {
        items[i].dot.actor = read_u64(reader);
        items[i].dot.n = read_number(reader);
        items[i].amount = read_amount(reader);
        reader_require(reader, items[i].dot.actor > (i == 0 ? 0 : items[i - 1].dot.actor));
    }
    return (struct resets){items, (uint32_t)count};
}

static bool is_score(struct view bytes) {
    double score = 0;
    if (bytes.size == sizeof(score)) {
        memcpy(&score, bytes.data, sizeof(score));
    }
    return bytes.size == sizeof(score) && !__builtin_isnan(score);
}

static enum merge_rule rule_of(struct reader *reader, uint64_t number) {
    reader_require(reader, number == MERGE_GREATEST || number == MERGE_LEAST);
    return number == MERGE_GREATEST ? MERGE_GREATEST : MERGE_LEAST;
}

static void read_payload(struct reader *reader, enum value_type kind, bool is_last, struct version *version) {
    bool may_count = kind == VALUE_FIELD || kind == VALUE_SCORE;
    if (version->role == VERSION_VALUE) {
        version->bytes = is_last ? read_bytes(reader, reader_left(reader)) : read_sized(reader);
        if (kind == VALUE_SCORE && version->bytes.size == SCORE_BYTES + 1) {
            version->rule = rule_of(reader, version->bytes.data[SCORE_BYTES]);
            version->bytes.size = SCORE_BYTES;
        }
        reader_require(reader, kind != VALUE_SCORE || is_score(version->bytes));
    } else if (version->role == VERSION_TOTAL) {
        version->amount = read_amount(reader);
        uint64_t folded = read_varint(reader);
        version->folded = (uint32_t)folded;
        version->began = read_number(reader);
        reader_require(reader, may_count && folded <= UINT32_MAX && version->resets.count == 0);
    } else if (version->role == VERSION_TTL) {
        version->target.actor = read_u64(reader);
        version->target.n = read_number(reader);
        reader_require(reader, version->resets.count == 0);
    } else {
        reader_require(reader, may_count && version->role == VERSION_HIDDEN && version->resets.count > 0);
    }
}

/* Returns whether more versions follow. */
static bool read_version(struct reader *reader, enum value_type kind, const struct writer_table *table,
                         struct arena *arena, struct version *ret_version) {
    uint64_t tag = read_varint(reader);
    reader_require(reader, tag >> TAG_BITS < table->count && table->writers[tag >> TAG_BITS].actor != 0);
    if (reader->failed) {
        return false;
    }
    const struct writer *writer = &table->writers[tag >> TAG_BITS];
    *ret_version = (struct version){.dot = {writer->actor, read_number(reader)}, .role = tag & TAG_ROLE};
    uint64_t ms = writer->base_ms + read_signed(reader);
    uint64_t counter = read_varint(reader);
    uint64_t lead_ms = (counter & 1) != 0 ? read_varint(reader) : 0;
    reader_require(reader, ms <= MS_MAX && counter >> 1 <= UINT16_MAX && lead_ms <= ms);
    ret_version->time.value = ms << COUNTER_BITS | counter >> 1;
    ret_version->born.ms = ms - lead_ms;
    if ((tag & TAG_HAS_RESETS) != 0) {
        ret_version->resets = read_resets(reader, arena);
    }
    if ((tag & TAG_ROLE) == TAG_HAS_EXPIRY) {
        uint64_t expiry = read_varint(reader);
        ret_version->role = (expiry & 1) != 0 ? VERSION_TTL : VERSION_VALUE;
        ret_version->expires_at.ms = expiry >> 1 & FIELD_EXPIRY_MS_MAX;
        reader_require(reader, expiry == 0 || kind == VALUE_FIELD);
        if (expiry >> TTL_RULE_SHIFT != 0) {
            ret_version->rule = rule_of(reader, expiry >> TTL_RULE_SHIFT);
            reader_require(reader, ret_version->role == VERSION_TTL);
        }
        if (expiry == 0) {
            ret_version->role = VERSION_HIDDEN;
            ret_version->needs_cutoff.ms = read_varint(reader);
            reader_require(reader, ret_version->needs_cutoff.ms != 0);
        }
    }
    read_payload(reader, kind, (tag & TAG_IS_LAST) != 0, ret_version);
    return (tag & TAG_IS_LAST) == 0 && !reader->failed;
}

/* `versions` has room for one; a cell with more moves to the arena. */
static bool read_cell(struct view bytes, enum value_type kind, const struct writer_table *table, struct arena *arena,
                      struct version *versions, struct cell *ret_cell) {
    struct reader reader = reader_of(bytes);
    uint32_t count = 0;
    for (bool has_more = true; has_more; count++) {
        versions = count > 0 ? arena_grow(arena, versions, count, sizeof(*versions)) : versions;
        has_more = read_version(&reader, kind, table, arena, &versions[count]);
        reader_require(&reader,
                       reader.failed || count == 0 || dot_compare(versions[count - 1].dot, versions[count].dot) < 0);
    }
    *ret_cell = reader_finished(&reader) ? (struct cell){versions, count} : (struct cell){0};
    return reader_finished(&reader);
}

bool cell_decode(struct view bytes, enum value_type kind, const struct writer_table *table, struct arena *arena,
                 struct cell *ret_cell) {
    return read_cell(bytes, kind, table, arena, ARENA_ARRAY(arena, struct version, 1), ret_cell);
}

static void raise_mark(struct tree_summary *summary, uint32_t mark, uint64_t value) {
    summary->marks[mark] = value > summary->marks[mark] ? value : summary->marks[mark];
}

bool cell_measure(struct view bytes, enum value_type kind, const struct writer_table *table, struct arena *arena,
                  struct tree_summary *summary) {
    struct version only;
    struct cell cell;
    if (!read_cell(bytes, kind, table, arena, &only, &cell)) {
        return false;
    }
    *(cell_is_visible(cell) ? &summary->count : &summary->hidden) += 1;
    summary->flagged += cell_expires_at(cell).ms != 0 ? 1 : 0;
    summary->digest += cell_digest(cell);
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        raise_mark(summary, MARK_NEWEST_MS, hybrid_time_wall(version->time).ms);
        raise_mark(summary, MARK_HAS_TOTAL, version->role == VERSION_TOTAL ? 1 : 0);
        raise_mark(summary, MARK_HAS_RESETS, version->resets.count > 0 ? 1 : 0);
        raise_mark(summary, mark_of_writer(writer_table_find(table, version->dot.actor)), version->dot.n);
    }
    return true;
}
