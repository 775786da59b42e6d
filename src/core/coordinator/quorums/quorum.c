#include "coordinator/quorums/quorum.h"

static uint8_t least(uint32_t a, uint32_t b) {
    return (uint8_t)(a < b ? a : b);
}

static uint8_t greatest(uint32_t a, uint32_t b) {
    return (uint8_t)(a > b ? a : b);
}

static void set_majorities(struct quorum *quorum, uint32_t read_replicas, uint32_t other_replicas) {
    for (uint32_t kind = 0; kind < PLACEMENT_KINDS; kind++) {
        const uint8_t count = (uint8_t)(kind == PLACEMENT_READ ? read_replicas : other_replicas);
        const uint8_t majority = least(count / 2U + 1, count);
        const uint8_t primaries = majority;
        quorum->placements[kind] = (struct placement_quorum){count, majority, primaries};
    }
    quorum->read_quorum = quorum->placements[PLACEMENT_READ].write_quorum;
    quorum->primary_read_quorum = quorum->read_quorum;
}

/* A leader that is not current must meet every committed write. A replica whose weak durability may have lost writes is
 * not in sync until it has met all others, so there any replica's value counts, as in a sloppy read. */
static void raise_to_majorities(struct quorum *quorum, const struct operation *operation,
                                const struct keyspace *keyspace) {
    const uint8_t majority = majority_of(quorum->placements[PLACEMENT_READ].replica_count);
    const bool is_blind = operation_may_skip_read(operation);
    quorum->read_quorum = is_blind ? majority : greatest(quorum->read_quorum, majority);
    quorum->primary_read_quorum = greatest(least(quorum->primary_read_quorum, quorum->read_quorum),
                                           keyspace->durability == DURABILITY_SYNC ? majority : 0);
    for (uint32_t kind = 0; kind < PLACEMENT_KINDS && !operation_is_sloppy(operation); kind++) {
        struct placement_quorum *placement = &quorum->placements[kind];
        const uint8_t voters = least(majority_of(placement->replica_count), placement->replica_count);
        placement->write_quorum = greatest(placement->write_quorum, voters);
        placement->primary_write_quorum = greatest(placement->primary_write_quorum, voters);
    }
}

void quorum_set_sizes(struct quorum *quorum, const struct operation *operation, const struct keyspace *keyspace,
                      uint32_t read_replicas, uint32_t other_replicas) {
    if (operation_is_linearizable(operation)) {
        set_majorities(quorum, read_replicas, other_replicas);
        return;
    }
    const uint8_t write_quorum = operation_write_quorum(operation, keyspace);
    uint8_t primary_write_quorum = greatest(operation->primary_write_quorum, keyspace->primary_write_quorum);
    for (uint32_t kind = 0; kind < PLACEMENT_KINDS; kind++) {
        struct placement_quorum *placement = &quorum->placements[kind];
        placement->replica_count = (uint8_t)(kind == PLACEMENT_READ ? read_replicas : other_replicas);
        placement->write_quorum = least(write_quorum, placement->replica_count);
        placement->primary_write_quorum = least(primary_write_quorum, placement->write_quorum);
    }
    /* A client that blocks has just read at R. One that asks again may not have, and only writes to this replica wake
     * it, so it must look for those that this replica has missed. */
    const bool asks_again = operation->kind == OPERATION_WAIT_FOR_ITEM && operation->wait_for_item.waited_ms > 1;
    uint8_t read_quorum = operation_is(operation, TRAIT_SLEEPS) && !asks_again ? 1 : operation->read_quorum;
    quorum->read_quorum = least(read_quorum != 0 ? read_quorum : keyspace->read_quorum, read_replicas);
    /* Like a plain SET, a transaction of SETs must hear of every acknowledged write, which takes N-W+1 replicas. */
    if (operation_may_skip_read(operation)) {
        uint32_t overlapping = read_replicas + 1 - quorum->placements[PLACEMENT_READ].write_quorum;
        quorum->read_quorum = least(greatest(quorum->read_quorum, overlapping), read_replicas);
    }
    quorum->primary_read_quorum =
        least(greatest(operation->primary_read_quorum, keyspace->primary_read_quorum), quorum->read_quorum);
    if (operation_needs_leader(operation)) {
        raise_to_majorities(quorum, operation, keyspace);
    }
}

/* ---- participants ---- */

void quorum_clear(struct quorum *quorum) {
    quorum->count = 0;
    quorum->replica_count = 0;
    quorum->copies = 0;
    quorum->primary_copies = 0;
    quorum->preferred_copies = 0;
    quorum->is_overdue = false;
}

struct participant *quorum_find(struct quorum *quorum, struct member_index member) {
    for (uint32_t i = 0; i < quorum->count; i++) {
        if (member_index_equal(quorum->participants[i].member, member)) {
            return &quorum->participants[i];
        }
    }
    return NULL;
}

void quorum_add_replica(struct quorum *quorum, struct member_index member, enum placement_kind placement) {
    struct participant *replica = quorum_find(quorum, member);
    if (replica == NULL) {
        replica = &quorum->participants[quorum->count];
        *replica = (struct participant){.member = member, .stands_for = quorum->count};
        quorum->replica_count = ++quorum->count;
    }
    replica->placements |= (uint8_t)(1U << placement);
}

struct participant *quorum_add_fallback(struct quorum *quorum, struct member_index member, uint32_t index) {
    ENSURE(quorum->count < PARTICIPANTS_MAX);
    struct participant *replaced = &quorum->participants[index];
    struct participant *fallback = &quorum->participants[quorum->count++];
    replaced->is_replaced = true;
    *fallback =
        (struct participant){.member = member, .stands_for = replaced->stands_for, .placements = replaced->placements};
    return fallback;
}

static bool is_in(const struct participant *participant, enum placement_kind placement) {
    return (participant->placements >> placement & 1) != 0;
}

static uint32_t count_replicas(const struct quorum *quorum, enum placement_kind placement,
                               enum participant_state state) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        count += quorum->participants[i].state == state && is_in(&quorum->participants[i], placement) ? 1 : 0;
    }
    return count;
}

/* The replicas that have neither failed nor fallen silent. */
static uint32_t count_available(const struct quorum *quorum, enum placement_kind placement) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        const struct participant *replica = &quorum->participants[i];
        count += is_in(replica, placement) && !participant_is_missing(replica) ? 1 : 0;
    }
    return count;
}

/* ---- reads ---- */

void quorum_count_copy(struct quorum *quorum, const struct participant *participant, bool is_in_sync) {
    quorum->copies++;
    if (is_in_sync && quorum_is_replica(quorum, participant)) {
        quorum->primary_copies++;
    }
}

static uint32_t primary_copies_missing(const struct quorum *quorum) {
    return greatest(quorum->primary_read_quorum, quorum->primary_copies) - quorum->primary_copies;
}

bool quorum_has_read(const struct quorum *quorum) {
    return quorum->copies >= quorum->read_quorum && primary_copies_missing(quorum) == 0;
}

bool quorum_prefers_more(const struct quorum *quorum) {
    return !quorum->is_overdue && quorum->primary_copies < quorum->preferred_copies;
}

static uint32_t preferred_copies_to_come(const struct quorum *quorum) {
    if (!quorum_prefers_more(quorum)) {
        return 0;
    }
    uint32_t pending = 0;
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        const struct participant *replica = &quorum->participants[i];
        const bool may_be_asked = replica->state == PARTICIPANT_IDLE && !replica->is_replaced;
        pending += may_be_asked || (replica->state == PARTICIPANT_ASKED && !replica->is_late) ? 1 : 0;
    }
    return least(pending, (uint32_t)(quorum->preferred_copies - quorum->primary_copies));
}

uint32_t quorum_copies_wanted(const struct quorum *quorum, bool asks_all) {
    /* A copy from a fallback, or from a replica that is catching up, leaves a strict quorum as short as before. */
    const uint32_t missing = greatest(primary_copies_missing(quorum), preferred_copies_to_come(quorum));
    uint32_t wanted = greatest(quorum->read_quorum, quorum->copies + missing);
    return asks_all ? greatest(count_available(quorum, PLACEMENT_READ), wanted) : wanted;
}

bool quorum_read_is_over(const struct quorum *quorum, bool asks_all, bool awaits_fallbacks) {
    bool has_enough = quorum_has_read(quorum) && quorum->copies >= quorum_copies_wanted(quorum, asks_all);
    for (uint32_t i = quorum->replica_count; awaits_fallbacks && i < quorum->count; i++) {
        has_enough = has_enough && quorum->participants[i].state != PARTICIPANT_ASKED;
    }
    return has_enough || count_replicas(quorum, PLACEMENT_READ, PARTICIPANT_ANSWERED) == quorum->replica_count;
}

struct outstanding quorum_outstanding(const struct quorum *quorum) {
    struct outstanding outstanding = {0};
    for (uint32_t i = 0; i < quorum->count; i++) {
        const struct participant *participant = &quorum->participants[i];
        if (participant->state != PARTICIPANT_ASKED) {
            continue;
        }
        if (participant->is_late) {
            outstanding.late++;
        } else if (i < quorum->replica_count) {
            outstanding.replicas++;
        } else {
            outstanding.fallbacks++;
        }
    }
    return outstanding;
}

/* ---- writes ---- */

static bool has_copy(const struct participant *participant, bool counts_pending) {
    return participant->state == PARTICIPANT_ANSWERED || (counts_pending && participant->state == PARTICIPANT_ASKED);
}

/* A fallback's hint will be handed to its replica and then deleted, so a replica and all its fallbacks
 * together are only one copy. */
static uint32_t count_written(const struct quorum *quorum, enum placement_kind placement, bool counts_pending) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < quorum->count; i++) {
        const struct participant *participant = &quorum->participants[i];
        bool is_duplicate = false;
        for (uint32_t j = 0; i >= quorum->replica_count && j < i; j++) {
            const struct participant *other = &quorum->participants[j];
            is_duplicate =
                is_duplicate || (other->stands_for == participant->stands_for && has_copy(other, counts_pending));
        }
        count += is_in(participant, placement) && has_copy(participant, counts_pending) && !is_duplicate ? 1 : 0;
    }
    return count;
}

static bool awaits_replicas(const struct quorum *quorum, enum placement_kind kind) {
    return quorum->count > quorum->replica_count && !quorum->is_overdue &&
           count_replicas(quorum, kind, PARTICIPANT_ANSWERED) <
               least(quorum->placements[kind].write_quorum, count_available(quorum, kind));
}

static bool has_written(const struct quorum *quorum, enum placement_kind kind) {
    const struct placement_quorum *placement = &quorum->placements[kind];
    if (placement->replica_count == 0) {
        return true;
    }
    uint32_t copies = count_written(quorum, kind, false);
    uint32_t primary_copies = count_replicas(quorum, kind, PARTICIPANT_ANSWERED);
    return copies >= placement->write_quorum && primary_copies >= placement->primary_write_quorum &&
           !awaits_replicas(quorum, kind);
}

static bool may_yet_write(const struct quorum *quorum, enum placement_kind kind) {
    const struct placement_quorum *placement = &quorum->placements[kind];
    if (placement->replica_count == 0) {
        return true;
    }
    uint32_t replicas =
        count_replicas(quorum, kind, PARTICIPANT_ANSWERED) + count_replicas(quorum, kind, PARTICIPANT_ASKED);
    return count_written(quorum, kind, true) >= placement->write_quorum && replicas >= placement->primary_write_quorum;
}

static bool may_yet_succeed(const struct quorum *quorum) {
    return may_yet_write(quorum, PLACEMENT_READ) && may_yet_write(quorum, PLACEMENT_OTHER);
}

enum quorum_verdict quorum_judge_write(const struct quorum *quorum) {
    if (has_written(quorum, PLACEMENT_READ) && has_written(quorum, PLACEMENT_OTHER)) {
        return QUORUM_SUCCEEDED;
    }
    return may_yet_succeed(quorum) ? QUORUM_PENDING : QUORUM_IN_DOUBT;
}
