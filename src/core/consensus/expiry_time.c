#include "consensus/expiry_time.h"

#include "base/mutant.h"
#include "consensus/leader.h"
#include "links/lane.h"
#include "orset/part.h"
#include "shared/shard_state.h"

enum {
    STANDSTILL_MS_MAX = 4 * CLOCK_TOLERANCE_MS, /* a list's time that is no further ahead just waits for the clock */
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

void expiry_time_hear(struct shard *shard, struct member_index member, struct wall_time clock) {
    struct leaders *leaders = shard->leaders;
    const size_t count = shard_member_capacity(shard);
    const int64_t offset = (int64_t)(clock.ms % (UINT64_C(1) << 62)) - (int64_t)(shard_now(shard).ns / NS_PER_MS);
    if (leaders->clock_offsets == NULL) {
        leaders->clock_offsets = memset(ARENA_ARRAY(&shard->permanent, int64_t, count), 0, count * sizeof(int64_t));
    }
    leaders->clock_offsets[member.value] = offset;
    if (offset >= leaders->greatest_clock_offset - CLOCK_SKEW_LIMIT_MS / 2) {
        leaders->greatest_clock_offset =
            offset > leaders->greatest_clock_offset ? offset : leaders->greatest_clock_offset;
        return;
    }
    leaders->greatest_clock_offset = offset;
    for (size_t i = 0; i < count; i++) {
        if (leaders->clock_offsets[i] > leaders->greatest_clock_offset) {
            leaders->greatest_clock_offset = leaders->clock_offsets[i];
        }
    }
}

/* An expiry is final, so a fast clock that no majority corrects must not move the time far. */
static uint64_t plausible_until_ms(const struct shard *shard) {
    const struct leaders *leaders = shard->leaders;
    if (leaders->greatest_clock_offset <= 0 || ring_replica_count(shard->ring) == 1) {
        return UINT64_MAX;
    }
    return (uint64_t)leaders->greatest_clock_offset + shard_now(shard).ns / NS_PER_MS +
           2 * (uint64_t)CLOCK_SKEW_LIMIT_MS;
}

static struct wall_time plausible_clock(const struct shard *shard) {
    const uint64_t limit_ms = plausible_until_ms(shard);
    return (struct wall_time){shard_wall(shard).ms < limit_ms ? shard_wall(shard).ms : limit_ms};
}

struct wall_time expiry_time_now(const struct shard *shard, const struct leader *leader) {
    const struct wall_time clock = plausible_clock(shard);
    return clock.ms > leader->list.time.ms || MUTANT(EXPIRY_BY_OWN_CLOCK) ? clock : leader->list.time;
}

/* A rewind is no longer needed once the list's time has reached the old one again. */
static void raise_time(struct shard *shard, struct leader *leader, struct wall_time time) {
    struct intent_list *list = &leader->list;
    if (time.ms > list->time.ms) {
        list->time = time;
        while (list->rewind_count > 0 && list->rewinds[list->rewind_count - 1].from.ms <= time.ms) {
            list->rewind_count--;
        }
        leader_await_round(shard, leader, MUTANT(EXPIRY_TIME_UNSAVED) ? NEEDS_CONFIRM : NEEDS_ACCEPT, NULL);
    }
}

bool expiry_time_raise(struct shard *shard, struct leader *leader, struct wall_time time) {
    if (time.ms > leader->list.time.ms && time.ms > plausible_until_ms(shard)) {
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
    raise_time(shard, leader, expiry_time_between(object, leader->list.time, until, &shard->scratch));
    if (part != NULL && (part->flags & PART_HAS_EXPIRED) != 0 && part->form == PART_HEADER &&
        orset_header_decode(part->bytes, &shard->scratch, &header)) {
        const struct ttl ended = registers_ttl(&header.state.registers).ended.ttl;
        if (ended.at.ms > expiry_time_rewound_from(&leader->list, ended.stamp).ms) {
            raise_time(shard, leader, ended.at);
        }
    }
}

/* ---- rewinds ---- */

bool expiry_time_needs_rewind(const struct shard *shard, const struct intent_list *list) {
    return list->time.ms > plausible_clock(shard).ms + STANDSTILL_MS_MAX && list->rewind_count < REWINDS_MAX &&
           lanes_all_surely_speak(shard, PROTOCOL_WITH_REWINDS) && !MUTANT(TIME_STAYS_AHEAD);
}

/* The hybrid clock covers keys that were written before their keyspace became linearizable. */
void expiry_time_rewind(struct shard *shard, struct intent_list *list) {
    list->latest.value = hybrid_time_max(list->latest, expiry_time_floor(list)).value + UPKEEP_TIMESTAMPS;
    list->latest = hybrid_time_max(list->latest, shard_time(shard));
    list->rewinds[list->rewind_count++] = (struct rewind){list->time, list->latest};
    list->time = plausible_clock(shard);
    clock_advance(&shard->clock, list->latest); /* so that a flush covers the later writes */
}

struct wall_time expiry_time_rewound_from(const struct intent_list *list, struct hybrid_time written) {
    for (uint32_t i = 0; i < list->rewind_count && !MUTANT(REWIND_REVIVES); i++) {
        if (written.value <= list->rewinds[i].written_until.value) {
            return list->rewinds[i].from;
        }
    }
    return (struct wall_time){0};
}

/* An element with a timestamp before the list's time would count as expired with its collection. */
struct hybrid_time expiry_time_floor(const struct intent_list *list) {
    return list->rewind_count > 0 ? list->rewinds[list->rewind_count - 1].written_until
                                  : hybrid_time_of_wall(list->time);
}
