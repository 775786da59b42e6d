#include "orset/ttl/write_ttl.h"

#include "orset/ttl/expired.h"
#include "orset/read.h"

static struct wall_time later(struct wall_time a, struct wall_time b) {
    return a.ms > b.ms ? a : b;
}

static struct wall_time earlier(struct wall_time a, struct wall_time b) {
    return a.ms < b.ms ? a : b;
}

struct wall_time write_ttl_birth(const struct orset_write *write) {
    return later(write->now, registers_passed(&write->set->header.state.registers));
}

static void add_claim(struct orset_write *write, struct ttl_claim claim) {
    struct registers *registers = &write->set->header.state.registers;
    claim.actor = write->writer.actor;
    claim.stamp = write->time;
    registers->claims = ttl_claims_with(registers->claims, &claim, write->set->arena);
    expired_follow_registers(write->set);
}

static void replace_ttl(struct orset_write *write, enum ttl_claim_kind kind, struct wall_time at) {
    struct orset_header *header = &write->set->header;
    struct registers *registers = &header->state.registers;
    const bool has_elements = orset_header_count(header) > 0;
    const struct wall_time passed = registers_passed(registers);
    const struct wall_time seen = has_elements ? later(header->born_max, passed) : passed;
    const bool has_seen_later = at.ms != 0 && seen.ms >= at.ms;
    const struct ttl ttl = {write->time, at, {has_seen_later ? seen.ms + 1 : at.ms}};
    write->repeats_persist = at.ms == 0 && registers_ttl(&write->before.registers).next.ttl.at.ms == 0;
    if (!orset_uses_claims(write->set)) {
        registers->ttl = ttl;
        return;
    }
    const struct ttl_status status = registers_ttl(registers);
    const bool deletes = kind == TTL_DELETED || (kind == TTL_RECREATED && !status.is_deleted);
    struct wall_time began = earlier(write_ttl_birth(write), status.began);
    began = has_elements ? earlier(began, header->born_min) : began;
    add_claim(write, (struct ttl_claim){.kind = kind,
                                        .began = later(began, status.ended.ttl.cutoff),
                                        .own = {ttl, deletes ? write->time : status.deleted},
                                        .ended = status.ended});
}

void orset_set_ttl(struct orset_write *write, struct wall_time at) {
    replace_ttl(write, TTL_SET, at);
}

void write_ttl_after_deleting(struct orset_write *write) {
    replace_ttl(write, TTL_DELETED, (struct wall_time){0});
}

/* A replica that has missed writes cannot tell whether the collection is empty. */
static bool is_surely_empty(const struct orset *set) {
    return orset_live_count(set) == 0 && set->header.state.partial.count == 0;
}

void write_ttl_after_removing(struct orset_write *write) {
    const struct registers *registers = &write->set->header.state.registers;
    if (!is_surely_empty(write->set)) {
        return;
    }
    const struct ttl_status status = registers_ttl(registers);
    if (orset_uses_claims(write->set) ? status.next.ttl.at.ms != 0 || status.began.ms != UINT64_MAX
                                      : registers->ttl.at.ms != 0) {
        write_ttl_after_deleting(write);
    }
}

void write_ttl_before_adding(struct orset_write *write) {
    const struct orset *set = write->set;
    const struct ttl_status status = registers_ttl(&set->header.state.registers);
    const bool has_ttl = status.next.ttl.at.ms > write->now.ms;
    /* Concurrent removals can empty a collection although neither of them did so alone. */
    const bool is_new = status.is_deleted ? orset_live_count(set) == 0 : has_ttl && is_surely_empty(set);
    const bool follows_expiry = set->hidden_before.ms != 0 && orset_live_count(set) == 0;
    if (is_new && !write->has_removed) {
        replace_ttl(write, TTL_RECREATED, (struct wall_time){0});
    } else if ((has_ttl || follows_expiry) && orset_uses_claims(set)) {
        const struct ttl_deadline none = {{.stamp = write->time}, status.deleted};
        add_claim(write, (struct ttl_claim){.kind = TTL_INHERITED,
                                            .began = write_ttl_birth(write),
                                            .own = has_ttl ? status.next : none,
                                            .ended = status.ended});
    }
}
