#include "orset/registers.h"

#include "orset/keys.h"

/* registers = u64 greatest, u8 (flags | added kind), [varint (greatest - added)], [varint (greatest - TTL stamp)],
 *             [varint at, varint (cutoff - at)], [varint expired before, dot set], [dot set closed],
 *             [u64 state hash, u64 print], [varint passed, claims] */
enum {
    KIND_MASK = 0x07,
    HAS_REPEAT = 0x08,
    HAS_STAMP = 0x10,
    HAS_DEADLINE = 0x20,
    HAS_EXPIRED = 0x40,
    HAS_CLOSED = 0x80,
};

static_assert((int)KIND_LAST <= (int)KIND_MASK, "a kind shares its byte with the flags");

static bool ttl_wins(const struct ttl *a, const struct ttl *b) {
    if (a->stamp.value != b->stamp.value) {
        return a->stamp.value > b->stamp.value;
    }
    if ((a->at.ms == 0) != (b->at.ms == 0)) {
        return a->at.ms == 0; /* a flush removes a TTL under the same stamp */
    }
    return a->at.ms != b->at.ms ? a->at.ms > b->at.ms : a->cutoff.ms > b->cutoff.ms;
}

static bool repeat_wins(const struct registers *a, const struct registers *b) {
    if (a->greatest.value != b->greatest.value) {
        return a->greatest.value > b->greatest.value;
    }
    return a->repeat.state_hash != b->repeat.state_hash ? a->repeat.state_hash > b->repeat.state_hash
                                                        : a->repeat.print > b->repeat.print;
}

struct registers registers_merge(const struct registers *a, const struct registers *b, struct arena *arena) {
    bool a_added_last =
        a->added.value != b->added.value ? a->added.value > b->added.value : a->added_kind > b->added_kind;
    return (struct registers){
        .greatest = a->greatest.value > b->greatest.value ? a->greatest : b->greatest,
        .added = a_added_last ? a->added : b->added,
        .added_kind = a_added_last ? a->added_kind : b->added_kind,
        .ttl = ttl_wins(&a->ttl, &b->ttl) ? a->ttl : b->ttl,
        .claims = ttl_claims_merge(a->claims, b->claims, arena),
        .passed = a->passed.ms > b->passed.ms ? a->passed : b->passed,
        .expired = dot_set_union(a->expired, b->expired, arena),
        .expired_before = a->expired_before.ms > b->expired_before.ms ? a->expired_before : b->expired_before,
        .closed = dot_set_union(a->closed, b->closed, arena),
        .repeat = repeat_wins(a, b) ? a->repeat : b->repeat,
    };
}

struct ttl_status registers_ttl(const struct registers *registers) {
    if (registers->claims.count == 0 && registers->ttl.at.ms == 0) {
        return (struct ttl_status){.began = {UINT64_MAX}};
    }
    return ttl_claims_status(registers->claims, registers->ttl, registers_passed(registers));
}

struct wall_time registers_hidden_before(const struct registers *registers) {
    bool may_hide = registers_have_claims(registers) && registers_passed(registers).ms != 0;
    return may_hide ? registers_ttl(registers).ended.ttl.cutoff : (struct wall_time){0};
}

struct registers registers_without_claims(const struct registers *registers) {
    struct registers plain = *registers;
    if (registers_have_claims(registers)) {
        const struct ttl_claim *latest = ttl_claims_latest(registers->claims);
        plain.ttl = registers_ttl(registers).next.ttl;
        plain.ttl.stamp =
            latest != NULL && latest->stamp.value > registers->ttl.stamp.value ? latest->stamp : registers->ttl.stamp;
        plain.claims = (struct ttl_claims){0};
        plain.passed = (struct wall_time){0};
    }
    return plain;
}

bool registers_ttl_is_due(const struct registers *registers, struct wall_time now) {
    const struct ttl *ttl = &registers->ttl;
    return ttl->at.ms != 0 && (now.ms >= ttl->at.ms || registers->expired_before.ms >= ttl->cutoff.ms);
}

void registers_write(struct buffer *buffer, const struct registers *registers) {
    const struct ttl *ttl = &registers->ttl;
    uint8_t flags = (ttl->stamp.value != 0 ? HAS_STAMP : 0) | (ttl->at.ms != 0 ? HAS_DEADLINE : 0) |
                    (registers->expired_before.ms != 0 ? HAS_EXPIRED : 0) |
                    (registers->closed.count > 0 ? HAS_CLOSED : 0) |
                    (registers->repeat.state_hash != 0 ? HAS_REPEAT : 0);
    write_u64(buffer, registers->greatest.value);
    write_u8(buffer, flags | (uint8_t)registers->added_kind);
    if (registers->added_kind != 0) {
        write_varint(buffer, registers->greatest.value - registers->added.value);
    }
    if ((flags & HAS_STAMP) != 0) {
        write_varint(buffer, registers->greatest.value - ttl->stamp.value);
    }
    if ((flags & HAS_DEADLINE) != 0) {
        write_varint(buffer, ttl->at.ms);
        write_varint(buffer, ttl->cutoff.ms - ttl->at.ms);
    }
    if ((flags & HAS_EXPIRED) != 0) {
        write_varint(buffer, registers->expired_before.ms);
        dot_set_write(buffer, registers->expired);
    }
    if ((flags & HAS_CLOSED) != 0) {
        dot_set_write(buffer, registers->closed);
    }
    if ((flags & HAS_REPEAT) != 0) {
        write_u64(buffer, registers->repeat.state_hash);
        write_u64(buffer, registers->repeat.print);
    }
    if (registers_have_claims(registers)) {
        write_varint(buffer, registers->passed.ms);
        ttl_claims_write(buffer, registers->claims, registers->greatest);
    }
}

static struct hybrid_time read_time(struct reader *reader, struct hybrid_time greatest) {
    uint64_t older = read_varint(reader);
    reader->failed = reader->failed || older >= greatest.value;
    return (struct hybrid_time){greatest.value - older};
}

struct registers registers_read(struct reader *reader, bool has_claims, struct arena *arena) {
    struct registers registers = {.greatest = {read_u64(reader)}};
    uint8_t flags = read_u8(reader);
    int kind = flags & KIND_MASK;
    /* The bound on the time keeps the times of later writes and expiries from overflowing. */
    bool is_valid = (kind == 0 || (kind >= KIND_FIRST && kind <= KIND_LAST)) && registers.greatest.value <= INT64_MAX;
    if (kind != 0 && is_valid) {
        registers.added_kind = (enum value_type)kind;
        registers.added = read_time(reader, registers.greatest);
    }
    if ((flags & HAS_STAMP) != 0) {
        registers.ttl.stamp = read_time(reader, registers.greatest);
    }
    if ((flags & HAS_DEADLINE) != 0) {
        registers.ttl.at.ms = read_varint(reader);
        registers.ttl.cutoff.ms = registers.ttl.at.ms + read_varint(reader);
        is_valid = is_valid && registers.ttl.at.ms != 0 && registers.ttl.cutoff.ms >= registers.ttl.at.ms &&
                   (registers.ttl.cutoff.ms == registers.ttl.at.ms ||
                    registers.ttl.cutoff.ms <= hybrid_time_wall(registers.greatest).ms + 1);
    }
    if ((flags & HAS_EXPIRED) != 0) {
        registers.expired_before.ms = read_varint(reader);
        registers.expired = dot_set_read(reader, arena);
        is_valid = is_valid && registers.expired_before.ms != 0 &&
                   registers.expired_before.ms <= hybrid_time_wall(registers.greatest).ms;
    }
    if ((flags & HAS_CLOSED) != 0) {
        registers.closed = dot_set_read(reader, arena);
        is_valid = is_valid && registers.closed.count > 0;
    }
    if ((flags & HAS_REPEAT) != 0) {
        registers.repeat.state_hash = read_u64(reader);
        registers.repeat.print = read_u64(reader);
        is_valid = is_valid && registers.repeat.state_hash != 0;
    }
    if (has_claims) {
        registers.passed.ms = read_varint(reader);
        registers.claims = ttl_claims_read(reader, registers.greatest, arena);
        is_valid = is_valid && registers_have_claims(&registers) &&
                   registers.passed.ms <= hybrid_time_wall(registers.greatest).ms;
    }
    reader->failed = reader->failed || !is_valid;
    return registers;
}
