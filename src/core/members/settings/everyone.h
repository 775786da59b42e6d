/* Questions to every shard of every member, for what changes the whole cluster at once (members/settings/flush.h,
 * members/settings/keyspaces.h).
 *
 *      asker --QUESTION--> first shard of each member --mail--> its other shards
 *        ^                     |   ^                                  |
 *        +--REPLY, when all ---+   +------------- REPLY --------------+
 *           its shards have
 *
 * A node's first shard asks one question at a time, and goes on to the next when every member has answered; it ends
 * with one answer to whoever wanted it, at the latest at the deadline. What holds: a member's answer counts once, and
 * only when all its shards gave theirs; an answer to an earlier question or attempt counts for nothing.
 *
 * Some changes can do without one unreachable member. Their first question then waits until all others have cut that
 * member off (absence.h). A single shard's objection ends the attempt. */
#ifndef GRAMME_CORE_MEMBERS_SETTINGS_EVERYONE_H
#define GRAMME_CORE_MEMBERS_SETTINGS_EVERYONE_H

#include "shared/alarm.h"
#include "shared/origin.h"
#include "version/clock.h"
#include "wire/members/question_message.h"

/* In place of an answer's time. */
#define EVERYONE_OBJECTION ((struct hybrid_time){UINT64_MAX})

enum attendance { ATTENDANCE_ALL, ATTENDANCE_ALL_BUT_ONE };

/* A question that came, until all shards of this node have answered it. */
struct everyone_part {
    bool is_used;
    enum question question;
    struct source source; /* its lane NULL: this node asks itself */
    uint64_t attempt;
    uint64_t id; /* within this node */
    struct hybrid_time time;
    uint32_t missing; /* shards */
};

/* What a shard owes its node's first shard. */
struct everyone_debt {
    uint64_t id; /* of the part; 0: nothing */
    struct hybrid_time time;
    uint16_t databases; /* of a flush; a bit for each */
};

struct everyone_debts {
    struct everyone_debt *slots;
    uint32_t count;
};

struct everyone {
    struct everyone_debts cut_offs; /* the answers to QUESTION_CUT_OFF that wait for elections */

    /* Only at the first shard. */
    uint64_t attempt; /* 0: none under way */
    enum question asking;
    struct hybrid_time time; /* the greatest that was answered */
    struct origin origin;
    struct alarm deadline;
    struct instant ends;
    bool *has_answered; /* by member */
    uint32_t missing;   /* members */
    struct everyone_part *parts;
    uint32_t part_count;
    bool has_absent; /* the attempt leaves out `absent` */
    struct member_index absent;
    bool is_cut_off;
    enum question postponed; /* the first question, until then */
    struct hybrid_time postponed_time;
    struct buffer postponed_payload;
};

void everyone_init(struct shard *shard);
void everyone_release(struct shard *shard);
void everyone_tick(struct shard *shard);
/* A resumed switch has no client, and gives way to any other change. */
static inline bool everyone_is_busy(const struct everyone *everyone) {
    return everyone->attempt != 0 && everyone->origin.kind != ORIGIN_NOBODY;
}
/* Returns false and refuses the request if another change is in progress, or if a member that it needs is unreachable.
 */
bool everyone_begin(struct shard *shard, enum attendance attendance, struct instant deadline,
                    const struct origin *origin);
void everyone_ask(struct shard *shard, enum question question, struct hybrid_time time, struct view payload);
/* When a change that begins now fails, unless a client has given it a deadline. */
struct instant everyone_usual_deadline(const struct shard *shard);
/* Gives the change such a deadline, and lets it ask a question again. */
void everyone_renew(struct shard *shard);
void everyone_finish(struct shard *shard, enum outcome outcome, const char *detail);
/* A shard has done what a question asked of it. */
void everyone_answer(struct shard *shard, enum question question, uint64_t id, struct hybrid_time time);
/* To be answered later, when what was asked is durable up to `time`. */
void everyone_owe(struct shard *shard, struct everyone_debts *debts, struct everyone_debt debt);
/* Answers those that are. */
void everyone_settle(struct shard *shard, enum question question, struct everyone_debts *debts,
                     struct hybrid_time time);
/* QUESTION and REPLY. */
void everyone_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

#endif
