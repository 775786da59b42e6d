#include "orset/header.h"

/* state  = registers, dot set context, dot set partial, u64 digest
 * header = u8 format, state, u8 kinds, varint count*, bounds, table of writers, varint earlier ms*,
 *          varint last node, varint garbage, u8 (jobs << 4 | roots), sized root*, sized key*, [expiries],
 *          [expired], [varint unchecked node]
 * expiries = varint count, varint first, varint (last - first), sized root, sized key, sized time      in format 2
 * expired = u8 (has expiries << 4 | jobs << 2 | roots), sized root*, sized key*, [varint born min], [expiries]
 *           in format 3, whose registers have claims
 * bounds = varint (greatest - time min), varint (greatest ms - born min), varint (greatest ms - born max)
 *
 * `kinds`, `roots` and `jobs` have a bit for each entry that follows. With HAS_EARLIER in `kinds`, each writer has an
 * `earlier ms`. */
enum { HEADER_FORMAT = 1, HEADER_WITH_EXPIRIES_FORMAT = 2, HEADER_WITH_CLAIMS_FORMAT = 3, HAS_EARLIER = 0x80 };
enum { COMMON_TREES = ORSET_EXPIRIES, COMMON_JOBS = ORSET_JOB_EXPIRIES };
enum { EXPIRED_TREES = 2, EXPIRED_JOBS = 2, HAS_EXPIRIES = 0x10 };

void orset_state_write(struct buffer *buffer, const struct orset_state *state) {
    registers_write(buffer, &state->registers);
    dot_set_write(buffer, state->context);
    dot_set_write(buffer, state->partial);
    write_u64(buffer, state->digest);
}

struct orset_state orset_state_read(struct reader *reader, bool has_claims, struct arena *arena) {
    struct orset_state state = {.registers = registers_read(reader, has_claims, arena)};
    state.context = dot_set_read(reader, arena);
    state.partial = dot_set_read(reader, arena);
    state.digest = read_u64(reader);
    return state;
}

static uint8_t bits_of_views(const struct view *views, uint32_t count) {
    uint8_t bits = 0;
    for (uint32_t i = 0; i < count; i++) {
        bits |= (uint8_t)(views[i].size > 0 ? 1U << i : 0);
    }
    return bits;
}

static inline void write_views(struct buffer *buffer, const struct view *views, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (views[i].size > 0) {
            write_sized(buffer, views[i]);
        }
    }
}

static void read_views(struct reader *reader, uint32_t bits, struct view *views, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if ((bits >> i & 1) != 0) {
            views[i] = read_sized(reader);
        }
    }
}

static bool has_expiries(const struct orset_header *header) {
    return header->roots[ORSET_EXPIRIES].size > 0 || header->jobs[ORSET_JOB_EXPIRIES].size > 0 ||
           header->jobs[ORSET_JOB_RECLAIM].size > 0;
}

static void write_expiries(struct buffer *buffer, const struct orset_header *header) {
    write_varint(buffer, header->expiring_count);
    write_varint(buffer, header->field_expiries.first.ms);
    write_varint(buffer, header->field_expiries.last.ms - header->field_expiries.first.ms);
    write_sized(buffer, header->roots[ORSET_EXPIRIES]);
    write_sized(buffer, header->jobs[ORSET_JOB_EXPIRIES]);
    write_sized(buffer, header->jobs[ORSET_JOB_RECLAIM]);
}

static void read_expiries(struct reader *reader, struct orset_header *header) {
    header->expiring_count = read_varint(reader);
    header->field_expiries.first.ms = read_varint(reader);
    header->field_expiries.last.ms = header->field_expiries.first.ms + read_varint(reader);
    header->roots[ORSET_EXPIRIES] = read_sized(reader);
    header->jobs[ORSET_JOB_EXPIRIES] = read_sized(reader);
    header->jobs[ORSET_JOB_RECLAIM] = read_sized(reader);
}

static void write_expired(struct buffer *buffer, const struct orset_header *header) {
    write_u8(buffer, (uint8_t)((has_expiries(header) ? HAS_EXPIRIES : 0) |
                               bits_of_views(&header->jobs[ORSET_JOB_MOVE], EXPIRED_JOBS) << EXPIRED_TREES |
                               bits_of_views(&header->roots[ORSET_EXPIRED], EXPIRED_TREES)));
    write_views(buffer, &header->roots[ORSET_EXPIRED], EXPIRED_TREES);
    write_views(buffer, &header->jobs[ORSET_JOB_MOVE], EXPIRED_JOBS);
    if (orset_header_has_expired(header)) {
        write_varint(buffer, header->expired_born_min.ms);
    }
}

static void read_expired(struct reader *reader, struct orset_header *header) {
    uint8_t bits = read_u8(reader);
    read_views(reader, bits, &header->roots[ORSET_EXPIRED], EXPIRED_TREES);
    read_views(reader, bits >> EXPIRED_TREES, &header->jobs[ORSET_JOB_MOVE], EXPIRED_JOBS);
    header->expired_born_min.ms = orset_header_has_expired(header) ? read_varint(reader) : 0;
    if ((bits & HAS_EXPIRIES) != 0) {
        read_expiries(reader, header);
        reader->failed = reader->failed || !has_expiries(header);
    }
}

static uint8_t format_of(const struct orset_header *header) {
    if (registers_have_claims(&header->state.registers)) {
        return HEADER_WITH_CLAIMS_FORMAT;
    }
    return has_expiries(header) ? HEADER_WITH_EXPIRIES_FORMAT : HEADER_FORMAT;
}

void orset_header_encode(struct buffer *buffer, const struct orset_header *header) {
    struct hybrid_time greatest = header->state.registers.greatest;
    uint8_t kinds = 0;
    write_u8(buffer, format_of(header));
    orset_state_write(buffer, &header->state);
    for (uint32_t i = 0; i < KIND_COUNT; i++) {
        kinds |= (uint8_t)(header->counts[i] > 0 ? 1U << i : 0);
    }
    for (uint32_t i = 0; i < header->writers.count; i++) {
        kinds |= header->writers.writers[i].earlier_ms > 0 ? HAS_EARLIER : 0;
    }
    write_u8(buffer, kinds);
    for (uint32_t i = 0; i < KIND_COUNT; i++) {
        if (header->counts[i] > 0) {
            write_varint(buffer, header->counts[i]);
        }
    }
    write_varint(buffer, greatest.value - header->time_min.value);
    write_varint(buffer, hybrid_time_wall(greatest).ms - header->born_min.ms);
    write_varint(buffer, hybrid_time_wall(greatest).ms - header->born_max.ms);
    writer_table_write(buffer, &header->writers);
    for (uint32_t i = 0; (kinds & HAS_EARLIER) != 0 && i < header->writers.count; i++) {
        write_varint(buffer, header->writers.writers[i].earlier_ms);
    }
    write_varint(buffer, header->forest.last_id);
    write_varint(buffer, header->forest.garbage.value);
    write_u8(buffer, (uint8_t)(bits_of_views(header->jobs, COMMON_JOBS) << COMMON_TREES) |
                         bits_of_views(header->roots, COMMON_TREES));
    write_views(buffer, header->roots, COMMON_TREES);
    write_views(buffer, header->jobs, COMMON_JOBS);
    if (format_of(header) == HEADER_WITH_CLAIMS_FORMAT) {
        write_expired(buffer, header);
    }
    if (has_expiries(header)) {
        write_expiries(buffer, header);
    }
    if (header->forest.unchecked.value != 0) {
        write_varint(buffer, header->forest.unchecked.value);
    }
}

bool orset_header_decode(struct view bytes, struct arena *arena, struct orset_header *ret_header) {
    struct orset_header *header = ret_header;
    *header = (struct orset_header){0};
    if (bytes.size == 0) {
        return true;
    }
    struct reader reader = reader_of(bytes);
    uint8_t format = read_u8(&reader);
    header->state = orset_state_read(&reader, format == HEADER_WITH_CLAIMS_FORMAT, arena);
    uint8_t kinds = read_u8(&reader);
    for (uint32_t i = 0; i < KIND_COUNT; i++) {
        header->counts[i] = (kinds >> i & 1) != 0 ? read_varint(&reader) : 0;
    }
    struct hybrid_time greatest = header->state.registers.greatest;
    header->time_min.value = greatest.value - read_varint(&reader);
    header->born_min.ms = hybrid_time_wall(greatest).ms - read_varint(&reader);
    header->born_max.ms = hybrid_time_wall(greatest).ms - read_varint(&reader);
    header->writers = writer_table_read(&reader, arena);
    for (uint32_t i = 0; (kinds & HAS_EARLIER) != 0 && i < header->writers.count; i++) {
        header->writers.writers[i].earlier_ms = read_varint(&reader);
    }
    header->forest.last_id = read_varint(&reader);
    header->forest.garbage.value = read_varint(&reader);
    uint8_t bits = read_u8(&reader);
    read_views(&reader, bits, header->roots, COMMON_TREES);
    read_views(&reader, bits >> COMMON_TREES, header->jobs, COMMON_JOBS);
    if (format == HEADER_WITH_EXPIRIES_FORMAT) {
        read_expiries(&reader, header);
    } else if (format == HEADER_WITH_CLAIMS_FORMAT) {
        read_expired(&reader, header);
    }
    bool has_unchecked = reader_left(&reader) > 0;
    header->forest.unchecked.value = has_unchecked ? read_varint(&reader) : 0;
    return format == format_of(header) && reader_finished(&reader) &&
           (!has_unchecked || header->forest.unchecked.value - 1 < header->forest.last_id);
}

uint64_t orset_header_count(const struct orset_header *header) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < KIND_COUNT; i++) {
        count += header->counts[i];
    }
    return count;
}

enum value_type orset_header_kind(const struct orset_header *header) {
    enum value_type added = header->state.registers.added_kind;
    if (added != 0 && header->counts[added - KIND_FIRST] > 0) {
        return added;
    }
    for (uint32_t i = 0; i < KIND_COUNT; i++) {
        if (header->counts[i] > 0) {
            return (enum value_type)(KIND_FIRST + i);
        }
    }
    return VALUE_TOMBSTONE;
}
