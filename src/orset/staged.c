#include "orset/staged.h"

#include "orset/ttl/expired.h"
#include "orset/merge.h"
#include "orset/scores.h"
#include "orset/seen.h"
#include "tree/cursor.h"

struct orset_write staged_write_begin(struct orset *staged, struct dot next, struct hybrid_time time,
                                      struct wall_time born) {
    struct orset_write write = orset_write_begin(staged, next, born);
    struct registers *registers = &staged->header.state.registers;
    registers->greatest = time.value > registers->greatest.value ? time : registers->greatest;
    write.time = registers->greatest;
    return write;
}

/* Scores arrive in no order, so one step changes leaves all over their tree. After the first of them is missed, the
 * others are requested too, and the step waits for the disk once for each level. */
void staged_write_add(struct orset_write *write, enum value_type kind, struct view name, struct view bytes,
                      struct wall_time expires_at) {
    struct orset *set = write->set;
    (void)orset_set_expiring(write, kind, name, bytes, expires_at);
    if (orset_status(set) != FOREST_WAITING) {
        return;
    }
    tree_prefetch_key(&set->trees[ORSET_ELEMENTS], element_key(kind, name, set->arena));
    if (kind == VALUE_SCORE) {
        double score;
        memcpy(&score, bytes.data, sizeof(score));
        tree_prefetch_key(&set->trees[ORSET_SCORES], score_key(score, name, set->arena));
    }
}

/* Unlike orset_write_end() it builds no delta, because every replica makes the same write itself. */
void staged_write_end(struct orset_write *write) {
    const struct dot_run own = {write->writer.actor, write->first, write->next - 1};
    seen_promote(write->set, dot_set_of_run(own, write->set->arena));
}

void staged_announce(struct orset *cleared, struct hybrid_time time, enum value_type kind,
                     struct wall_time expires_at) {
    struct registers *registers = &cleared->header.state.registers;
    ENSURE(time.value > registers->greatest.value);
    registers->greatest = time;
    registers->added = time;
    registers->added_kind = kind;
    const struct ttl ttl = {time, expires_at, expires_at};
    const struct ttl_claim *of_clear = ttl_claims_latest(registers->claims);
    if (of_clear == NULL) {
        registers->ttl = ttl;
        return;
    }
    /* The staged elements may have been born before the old collection expired, so no earlier deadline may count. */
    const struct ttl_claim claim = {.actor = of_clear->actor, .stamp = time, .own = {ttl, of_clear->own.deleted}};
    registers->claims = ttl_claims_with(registers->claims, &claim, cleared->arena);
    expired_follow_registers(cleared);
}

bool staged_absorb(struct orset *staged, struct orset *cleared, size_t bytes_max) {
    struct update update = update_of(cleared);
    struct view reached = update_add_cells(&update, cleared, ALL_KEYS, bytes_max);
    if (orset_status(cleared) != FOREST_COMPLETE || !view_equal(reached, ALL_KEYS.end)) {
        return false;
    }
    struct view rest = orset_merge(staged, &update, (struct view){0}).paused_at;
    while (rest.size > 0 && bytes_max == SIZE_MAX && orset_status(staged) == FOREST_COMPLETE) {
        staged->work_bytes = 0;
        rest = orset_merge(staged, &update, rest).paused_at;
    }
    if (rest.size > 0) {
        return false;
    }
    seen_promote(staged, update.state.context);
    return true;
}
