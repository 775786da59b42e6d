/* FLUSHALL and FLUSHDB: everything that was written is gone, everywhere, for good, in all databases or in one; what is
 * written from now on stays.
 *
 * A flush is a time, the *floor*: what was stamped at or below it is gone. Each database has its own
 * (version/floors.h), and a key belongs to one database for ever, so of a key only that one counts. Each shard keeps
 * the greatest floors it knows of and shows, takes and sends nothing from below them, so nothing old comes back,
 * however long it lay in a socket, a hint or a node that was away; a sweep gives its space back (shared/floor.h,
 * repair/purge/flush_sweep.h). Who asks:
 *
 *      ASK   every shard of every member  --> TIME  the greatest time that it has issued or merged
 *      HOLD  the greatest of those        --> HELD  its clock is beyond that, durably: what it stamps from now on stays
 *      DO    all hold                     --> DONE  the floor is durable here
 *
 * Until DO nothing has happened. After the first DO the floor spreads by itself, with greetings and the words of
 * fences, so a flush that lost its asker is in doubt, but never half done.
 *
 * A member that had not heard of the flush would stamp below the floor, and lose what it acknowledged. So one member
 * may be absent only if no keyspace lets it serve alone (absence.h). Each of its acknowledged writes is then on another
 * member, whose clock has passed it. Its next handshake gives it the floor, or the time that the others hold.
 *
 * A node runs one flush at a time. The requests that arrive meanwhile share the next one, which covers all their
 * databases. They cannot join the running flush, because its floor may lie below writes that preceded them.
 *
 * What is stamped lies above the floor that its shard keeps, too: a store that was wiped, and hears of the floor again,
 * has forgotten that it held it.
 *
 * Flushes of one database and of another may run at once and be heard of in any order: floors rise each by itself, and
 * no word of one says anything of another. ASK and HOLD delay additions in every database, but they name the databases
 * being flushed, so that counters in the others keep their actors.
 *
 * A counter's sum (version/counter.h) contains what its actor added before, so one above the floor must contain nothing
 * from below. From ASK to HOLD, when no shard knows the floor yet, additions wait; from then on they begin with new
 * actors; and a floor is not held that lies below an addition which went on.
 *
 * What a transaction writes (transactions/transactions.h) has several times, and goes or stays as a whole; and it reads
 * all as it was before a flush, or after it. So none runs between ASK and DO, nor on keys that were held before and
 * after these; and who holds its keys writes none of them where a floor lies between their times.
 *
 * What holds: a floor that anybody keeps was held by all that can serve, so no write that began after a flush was
 * answered (or given up) lies below it; and all that was acknowledged before a flush began does, unless it was stamped
 * more than a minute ahead of all clocks. An object that has no value above the floor has no event there either, since
 * each event's time is above all that it replaces: it is as if it had never been. (The paper has no flush; a tombstone
 * for each key would be one, but neither at once nor for keys that lie elsewhere.) */
#ifndef GRAMME_CORE_MEMBERS_SETTINGS_FLUSH_H
#define GRAMME_CORE_MEMBERS_SETTINGS_FLUSH_H

#include "members/settings/everyone.h"
#include "version/clock.h"
#include "version/floors.h"

struct link;
struct shard;

enum {
    FLUSH_ASKED_MS = 1000,
};

struct flush {
    struct floors told;          /* for each database, the highest time that a flush of it may remove */
    struct hybrid_time carried;  /* of the latest addition whose sum contains earlier ones, or of this shard's start */
    struct hybrid_time latest;   /* of the floors held here the greatest, ... */
    struct hybrid_time earlier;  /* ... and the next */
    uint32_t undone;             /* so many were held, and are not done, ... */
    struct instant undone_until; /* ... unless whoever asked has given up */
    uint64_t words;              /* of any, that came */
    uint32_t asked;              /* so many were told a time, and have not named their floor yet, ... */
    struct instant asked_until;  /* ... and until then additions wait for them */
    struct floors durable;
    struct floors wanted; /* on its way to the disk, if ... */
    bool is_wanted;
    struct everyone_debts held; /* HOLDs, to be answered when the clock's bound is beyond them */
    struct everyone_debts done; /* DOs, when the floor is durable */
    uint16_t begun;             /* databases of the flush that this node asks for; 0: none */
    struct buffer running;      /* the requests that this flush serves */
    struct buffer waiting;      /* the requests that the next one will serve */
};

void flush_init(struct shard *shard);
void flush_release(struct shard *shard);
/* OPERATION_FLUSH, at the node's first shard. */
void flush_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Starts one flush for all waiting requests, unless the node is still asking for another change. */
void flush_begin_waiting(struct shard *shard);
/* A question to this shard, and all answers to one that its node asked (members/settings/everyone.h). */
void flush_asked(struct shard *shard, enum question question, uint64_t id, struct hybrid_time time,
                 struct view payload);
void flush_all_answered(struct shard *shard, enum question question, struct hybrid_time time);
void flush_beat(struct shard *shard);
/* Another shard keeps these floors. */
void flush_hear(struct shard *shard, struct floors floors);
/* For a member that was cut off: tells it of the flushes that this shard has held, but not done. */
void flush_tell_held(struct shard *shard, struct link *link);
void flush_on_held(struct shard *shard, struct hybrid_time time, struct view payload);
/* The clock's bound was extended. */
void flush_clock_extended(struct shard *shard);

/* An addition has to wait: it cannot be known yet whether what it goes on from will be flushed. */
bool flush_is_asked(const struct shard *shard);
/* A floor is known, and will soon remove what lies below it. */
bool flush_is_held(const struct shard *shard);
/* Since so many words had come, or still, some shards may have gone by a floor, and others not. */
bool flush_was_under_way(const struct shard *shard, uint64_t words);
/* Whether this shard has taken part in a flush of the key's database that others may have finished without it. */
bool flush_may_be_missed(const struct shard *shard, struct view key);
/* An addition was stamped whose sum contains those before it. */
void flush_sum_carried(struct shard *shard, struct hybrid_time time);
/* Of what was stamped from `first` to `last` a flush that is under way may take a part, and leave the rest. */
bool flush_may_part(const struct flush *flush, struct hybrid_time first, struct hybrid_time last);
/* Whether a flush that is or was under way may delete what was written at that time. */
static inline bool flush_may_take(const struct flush *flush, struct view key, struct hybrid_time time) {
    return time.value <= floors_of_key(&flush->told, key).value;
}

#endif
