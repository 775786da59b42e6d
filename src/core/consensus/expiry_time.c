#include "consensus/expiry_time.h"

#include "base/mutant.h"
#include "consensus/leader.h"
#include "links/lane.h"
#include "orset/part.h"
#include "shared/shard_state.h"

enum {
    STANDSTILL_MS_MAX = 4 * CLOCK_TOLERANCE_MS, /* a log's time that is no further ahead just waits for the clock */
    UPKEEP_TIMESTAMPS = 1 << 22,                /* left free before a rewind, for the writes that store its expiries */
};

static void note_time(struct wall_time *latest, struct wall_time time, struct wall_time until) {
    latest->ms = expiry_is_due(time, until) && time.ms > latest->ms ? time.ms : latest->ms;
}

struct wall_time expiry_time_between(const struct object *object, struct wall_time after, struct wall_time until,
                                     struct arena *arena) {
    const struct collection_part *part = object->collection;
    struct wall_time latest = after;
    for (uint32_t i = 0; i < object->value_count; i++) {
        note_time(&latest, object->values[i].expiry.at, until);
    }
    if (part != NULL) {
        note_time(&latest, part->expires_at, until);
    }
    if (part != NULL && expiry_is_due(part->field_expiries.first, until) && part->field_expiries.last.ms > after.ms &&
        expiry_is_due(part_next_field_expiry(object, after, NULL, arena), until)) {
        note_time(&latest, expiry_sooner(part->field_expiries.last, until), until);
    }
    return (struct wall_time){latest.ms > after.ms ? latest.ms : 0};
}

/* An expiry is final, so a fast clock that no majority corrects must not move the time far. */
static uint64_t plausible_until_ms(const struct shard *shard) {
    return ring_replica_count(shard->ring) > 1 ? clocks_latest_plausible(shard).ms : UINT64_MAX;
}

struct wall_time expiry_time_plausible_clock(const struct shard *shard) {
    const uint64_t limit_ms = plausible_until_ms(shard);
    return (struct wall_time){shard_wall(shard).ms < limit_ms ? shard_wall(shard).ms : limit_ms};
}

struct wall_time expiry_time_now(const struct shard *shard, const struct leader *leader) {
    const struct wall_time clock = expiry_time_plausible_clock(shard);
    return clock.ms > leader_log(leader)->head.time.ms ? clock : leader_log(leader)->head.time;
}

/* A leader that no longer serves gives no answer that could rely on the time. */
static void raise_time(struct shard *shard, struct leader *leader, struct wall_time time) {
    if (time.ms > leader_log(leader)->head.time.ms && leader->role == LEADER_SERVES) {
        (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_TIME, .time = time});
    }
}

bool expiry_time_raise(struct shard *shard, struct leader *leader, struct wall_time time) {
    if (time.ms > leader_log(leader)->head.time.ms && time.ms > plausible_until_ms(shard)) {
        return false;
    }
    raise_time(shard, leader, time);
    return true;
}

/* Any replica may mark a collection's deadline as passed, by its own clock, and repair spreads that mark. */
void expiry_time_rely_on(struct shard *shard, struct leader *leader, const struct object *object,
                         struct wall_time until) {
    const struct collection_part *part = object->collection;
    struct orset_header header;
    raise_time(shard, leader, expiry_time_between(object, leader_log(leader)->head.time, until, &shard->scratch));
    if (part != NULL && (part->flags & PART_HAS_EXPIRED) != 0 && part->form == PART_HEADER &&
        orset_header_decode(part->bytes, &shard->scratch, &header)) {
        const struct ttl ended = registers_ttl(&header.state.registers).ended.ttl;
        if (!expiry_time_has_passed(&leader_log(leader)->head, ended.at, ended.stamp)) {
            raise_time(shard, leader, ended.at);
        }
    }
}

/* ---- rewinds ---- */

bool expiry_time_needs_rewind(const struct shard *shard, const struct log_head *head) {
    return head->time.ms > expiry_time_plausible_clock(shard).ms + STANDSTILL_MS_MAX &&
           head->rewind_count < REWINDS_MAX;
}

/* The hybrid clock covers keys that were written before their keyspace became linearizable. */
void expiry_time_rewind(struct shard *shard, struct log_head *head) {
    head->latest.value = hybrid_time_max(head->latest, expiry_time_floor(head)).value + UPKEEP_TIMESTAMPS;
    head->latest = hybrid_time_max(head->latest, shard_time(shard));
    head->rewinds[head->rewind_count++] = (struct rewind){head->time, head->latest};
    head->time = expiry_time_plausible_clock(shard);
}

/* Writes of other keyspaces count as earlier than the rewind until it has happened, so it does not wait for a request.
 */
void expiry_time_tick(struct shard *shard, void (*wake_leader)(struct shard *shard, struct partition partition)) {
    struct acceptors *acceptors = shard->acceptors;
    if (acceptors->latest_time.ms <= shard_wall(shard).ms + STANDSTILL_MS_MAX ||
        shard_now(shard).ns < acceptors->checks_times_at.ns) {
        return;
    }
    acceptors->checks_times_at = instant_after_ms(shard_now(shard), STANDSTILL_MS_MAX);
    acceptors->latest_time.ms = 0;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        const struct partition partition = {(uint16_t)index};
        const struct log_head *head = &acceptors->of[index].log.head;
        acceptors->latest_time = head->time.ms > acceptors->latest_time.ms ? head->time : acceptors->latest_time;
        if (expiry_time_needs_rewind(shard, head) && lanes_is_primary(shard, partition)) {
            wake_leader(shard, partition);
        }
    }
}

struct wall_time expiry_time_rewound_from(const struct log_head *head, struct hybrid_time written) {
    for (uint32_t i = 0; i < head->rewind_count && !MUTANT(REWIND_REVIVES); i++) {
        if (written.value <= head->rewinds[i].written_until.value) {
            return head->rewinds[i].from;
        }
    }
    return (struct wall_time){0};
}

bool expiry_time_has_passed(const struct log_head *head, struct wall_time expiry, struct hybrid_time written) {
    return expiry.ms <= head->time.ms || expiry.ms <= expiry_time_rewound_from(head, written).ms;
}

/* An element with a timestamp before the log's time would count as expired with its collection. */
struct hybrid_time expiry_time_floor(const struct log_head *head) {
    return head->rewind_count > 0 ? head->rewinds[head->rewind_count - 1].written_until
                                  : hybrid_time_of_wall(head->time);
}
