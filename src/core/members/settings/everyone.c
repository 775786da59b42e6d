#include "members/settings/everyone.h"

#include "links/lane.h"
#include "links/progress.h"
#include "members/settings/absence.h"
#include "members/membership/cluster_version.h"
#include "members/settings/flush.h"
#include "members/settings/keyspace_switch.h"
#include "members/settings/keyspaces.h"
#include "shared/shard_state.h"

static alarm_handler on_deadline;

void everyone_init(struct shard *shard) {
    struct everyone *everyone = shard->everyone;
    everyone->deadline.ring = on_deadline;
    everyone->has_answered = ARENA_ARRAY(&shard->permanent, bool, shard_member_capacity(shard));
}

void everyone_release(struct shard *shard) {
    buffer_release(&shard->everyone->postponed_payload);
}

/* ---- the one that asks ---- */

static const char unreached[] =
    "NOREPLICAS this command needs every member of the cluster, and some are unreachable; nothing was done";
static const char too_few[] =
    "NOREPLICAS this command needs all members but one, and more are unreachable; nothing was done";
static const char not_cut_off[] =
    "NOREPLICAS a member is unreachable, and the others could not go on without it; nothing was done. Retry shortly, "
    "and run 'gramme cluster check' if this lasts";

/* Returns the number of unreachable members, and one of them. */
static uint32_t count_absent(struct shard *shard, struct member_index *ret_member) {
    uint32_t count = 0;
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (ring_is_awaited(shard->ring, member) &&
            (!peer_is_alive(shard, member) ||
             (!member_index_equal(member, shard->self) && lane_first_output(shard, member) == NULL))) {
            *ret_member = member;
            count++;
        }
    }
    return count;
}

bool everyone_begin(struct shard *shard, enum attendance attendance, struct instant deadline,
                    const struct origin *origin) {
    struct everyone *everyone = shard->everyone;
    if (everyone_is_busy(everyone)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "BUSY another cluster-wide change is in progress; nothing was done. Retry shortly");
        return false;
    }
    struct member_index absent = shard->self;
    const uint32_t absent_count = count_absent(shard, &absent);
    const bool tolerates_one = absent_count > 0 && attendance == ATTENDANCE_ALL_BUT_ONE && !shard->is_leaving &&
                               absence_is_tolerable(shard, absent);
    if (absent_count > (tolerates_one ? 1 : 0)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, tolerates_one ? too_few : unreached);
        return false;
    }
    everyone->has_absent = absent_count > 0;
    everyone->absent = absent;
    everyone->is_cut_off = false;
    keyspace_switch_suspend(shard);
    everyone->attempt = shard->next_request++;
    everyone->origin = *origin;
    everyone->ends = deadline;
    timers_schedule(&shard->timers, &everyone->deadline.timer, everyone->ends);
    return true;
}

struct instant everyone_usual_deadline(const struct shard *shard) {
    return instant_after_ms(shard_now(shard), progress_cluster_deadline_ms(shard, shard->options.deadline_ms));
}

void everyone_renew(struct shard *shard) {
    struct everyone *everyone = shard->everyone;
    everyone->attempt = shard->next_request++;
    everyone->ends = everyone_usual_deadline(shard);
    timers_schedule(&shard->timers, &everyone->deadline.timer, everyone->ends);
    progress_report(shard, &everyone->origin, PROGRESS_WORK, 0);
}

void everyone_finish(struct shard *shard, enum outcome outcome, const char *detail) {
    struct everyone *everyone = shard->everyone;
    everyone->attempt = 0;
    timers_cancel(&shard->timers, &everyone->deadline.timer);
    const struct origin origin = everyone->origin;
    origin_answer_outcome(shard, &origin, outcome, detail);
    flush_begin_waiting(shard);
}

/* A member that was asked for the last thing may have done it, and then it is done everywhere by and by. */
static void give_up(struct shard *shard) {
    enum question asking = shard->everyone->asking;
    if (asking == QUESTION_CUT_OFF) {
        keyspace_switch_suspend(shard);
        everyone_finish(shard, OUTCOME_REFUSED, not_cut_off);
        return;
    }
    if (keyspace_switch_is_running(shard)) {
        keyspace_switch_give_up(shard);
        return;
    }
    if (asking == QUESTION_FLUSH_HOLD && clocks_differ(shard)) {
        everyone_finish(
            shard, OUTCOME_REFUSED,
            "NOREPLICAS the members' clocks differ by over a minute; nothing was flushed. Correct the clock "
            "that 'gramme cluster check' names, and retry");
        return;
    }
    bool is_begun = asking == QUESTION_FLUSH_DO || asking == QUESTION_FLUSH_SOME || asking == QUESTION_KEYSPACES ||
                    asking == QUESTION_CLUSTER_VERSION;
    const char *refusal = shard->everyone->has_absent ? not_cut_off : unreached;
    everyone_finish(shard, is_begun ? OUTCOME_INDOUBT : OUTCOME_REFUSED, is_begun ? "" : refusal);
}

static void on_deadline(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    give_up(shard);
}

static void part_begin(struct shard *shard, const struct source *source, const struct message_question *message);

static void ask_members(struct shard *shard, enum question question, struct hybrid_time time, struct view payload) {
    struct everyone *everyone = shard->everyone;
    const struct message_question message = {.question = question,
                                             .attempt = everyone->attempt,
                                             .time = time,
                                             .payload = payload,
                                             .has_absent = everyone->has_absent,
                                             .absent = ring_member(shard->ring, everyone->absent)->id,
                                             .asker = ring_member(shard->ring, shard->self)->id};
    if (everyone->is_cut_off && !absence_renew(shard, &message)) {
        give_up(shard);
        return;
    }
    uint32_t members = (uint32_t)ring_member_count(shard->ring);
    everyone->asking = question;
    everyone->time = time;
    everyone->missing = lanes_awaited_members(shard);
    memset(everyone->has_answered, 0, sizeof(*everyone->has_answered) * shard_member_capacity(shard));
    if (everyone->has_absent && ring_is_awaited(shard->ring, everyone->absent)) {
        everyone->has_answered[everyone->absent.value] = true;
        everyone->missing--;
    }
    for (uint16_t index = 0; index < (uint16_t)members; index++) {
        struct member_index member = {index};
        bool is_other = !member_index_equal(member, shard->self) && ring_is_awaited(shard->ring, member) &&
                        !everyone->has_answered[index];
        struct buffer *output = is_other ? lane_first_output(shard, member) : NULL;
        if (output != NULL) {
            struct message_question sent = message;
            sent.deadline.ns = ring_is_local(shard->ring, member) ? 0 : everyone->ends.ns;
            message_encode_question(output, MESSAGE_QUESTION, &sent);
        }
    }
    part_begin(shard, &(struct source){.shard = shard->options.shard_index}, &message);
}

void everyone_ask(struct shard *shard, enum question question, struct hybrid_time time, struct view payload) {
    struct everyone *everyone = shard->everyone;
    if (!everyone->has_absent || everyone->is_cut_off) {
        ask_members(shard, question, time, payload);
        return;
    }
    everyone->postponed = question;
    everyone->postponed_time = time;
    buffer_clear(&everyone->postponed_payload);
    buffer_append_view(&everyone->postponed_payload, payload);
    ask_members(shard, QUESTION_CUT_OFF, (struct hybrid_time){shard->options.keyspaces->version}, (struct view){0});
}

/* The question takes its payload along, because an objection can start the next attempt before it has been asked. */
static void ask_postponed(struct shard *shard) {
    struct everyone *everyone = shard->everyone;
    ENSURE(everyone->has_absent && !everyone->is_cut_off);
    everyone->is_cut_off = true;
    struct buffer payload = everyone->postponed_payload;
    everyone->postponed_payload = (struct buffer){0};
    ask_members(shard, everyone->postponed, everyone->postponed_time, buffer_view(&payload));
    buffer_release(&payload);
}

/* In a process that was stopped, answers may be read before its timers are looked at: whoever wanted this has been told
 * that it was given up, and nothing may begin after that. (Found by a seed.) */
static void all_answered(struct shard *shard) {
    struct everyone *everyone = shard->everyone;
    if (shard_now(shard).ns >= everyone->ends.ns) {
        give_up(shard);
    } else if (everyone->asking == QUESTION_CUT_OFF) {
        ask_postponed(shard);
    } else if (everyone->asking == QUESTION_KEYSPACES && keyspaces_on_stored(shard)) {
        return;
    } else if (everyone->asking == QUESTION_AWAIT_KEYSPACES) {
        keyspaces_on_awaited(shard);
    } else if (keyspace_switch_is_running(shard)) {
        keyspace_switch_all_answered(shard, everyone->time.value == 0);
    } else if (everyone->asking == QUESTION_KEYSPACES || everyone->asking == QUESTION_CLUSTER_VERSION) {
        everyone_finish(shard, OUTCOME_DONE, "");
    } else {
        flush_all_answered(shard, everyone->asking, everyone->time);
    }
}

static void member_answered(struct shard *shard, struct member_index member, const struct message_question *reply) {
    struct everyone *everyone = shard->everyone;
    if (reply->attempt == 0 || reply->attempt != everyone->attempt || reply->question != everyone->asking ||
        everyone->has_answered[member.value]) {
        return;
    }
    if (reply->time.value == EVERYONE_OBJECTION.value) {
        give_up(shard);
        return;
    }
    everyone->has_answered[member.value] = true;
    everyone->missing--;
    everyone->time = reply->time.value > everyone->time.value ? reply->time : everyone->time;
    if (everyone->missing == 0) {
        all_answered(shard);
    }
}

/* ---- a node's answer: that of all its shards ---- */

/* This may also answer a question from before the member's last return. The shard objects to that asker's next one. */
void everyone_tick(struct shard *shard) {
    if (absence_advance(shard)) {
        everyone_settle(shard, QUESTION_CUT_OFF, &shard->everyone->cut_offs, (struct hybrid_time){0});
    }
}

static void cut_off(struct shard *shard, const struct message_question *message, uint64_t id) {
    if (keyspaces_are_settled(shard, message->time.value) && absence_cut_off(shard, message)) {
        everyone_owe(shard, &shard->everyone->cut_offs, (struct everyone_debt){.id = id});
        everyone_tick(shard);
    } else {
        everyone_answer(shard, QUESTION_CUT_OFF, id, EVERYONE_OBJECTION);
    }
}

static void act(struct shard *shard, const struct message_question *message, uint64_t id) {
    if (message->has_absent && message->question != QUESTION_CUT_OFF && !absence_renew(shard, message)) {
        everyone_answer(shard, message->question, id, EVERYONE_OBJECTION);
        if (message->question == QUESTION_FLUSH_ASK) {
            return; /* increments would wait for a second round that never comes */
        }
    }
    if (message->question == QUESTION_CUT_OFF) {
        cut_off(shard, message, id);
    } else if (message->question == QUESTION_KEYSPACES) {
        keyspaces_asked(shard, id, message->payload);
    } else if (message->question == QUESTION_AWAIT_KEYSPACES) {
        keyspaces_await(shard, id, message->time.value);
    } else if (message->question == QUESTION_CLUSTER_VERSION) {
        cluster_version_on_question(shard, id, message->time.value);
    } else if (message->question >= QUESTION_SWITCH_DRAINED) {
        const bool is_so = shard->up.switch_has_reached(shard, message);
        everyone_answer(shard, message->question, id, (struct hybrid_time){is_so ? 0 : 1});
    } else {
        flush_asked(shard, message->question, id, message->time, message->payload);
    }
}

/* Each member asks one question at a time. Any further open questions belong to attempts that have failed. */
static bool may_add_slot(const struct shard *shard, uint32_t count) {
    enum { SPARE_SLOTS = 8 };
    return count < ring_member_count(shard->ring) + SPARE_SLOTS;
}

/* Returns an unused part, or the oldest one if there may be no more. */
static struct everyone_part *free_part(struct shard *shard) {
    struct everyone *everyone = shard->everyone;
    struct everyone_part *oldest = everyone->parts;
    for (uint32_t index = 0; index < everyone->part_count; index++) {
        struct everyone_part *part = &everyone->parts[index];
        if (!part->is_used) {
            return part;
        }
        oldest = part->id < oldest->id ? part : oldest;
    }
    if (!may_add_slot(shard, everyone->part_count)) {
        return oldest;
    }
    everyone->parts = arena_grow(&shard->permanent, everyone->parts, everyone->part_count, sizeof(*oldest));
    return &everyone->parts[everyone->part_count++];
}

static struct everyone_part *find_part(struct everyone *everyone, uint64_t id) {
    for (uint32_t index = 0; index < everyone->part_count; index++) {
        if (everyone->parts[index].is_used && everyone->parts[index].id == id) {
            return &everyone->parts[index];
        }
    }
    return NULL;
}

static void part_begin(struct shard *shard, const struct source *source, const struct message_question *message) {
    uint64_t id = shard->next_request++;
    *free_part(shard) = (struct everyone_part){
        .is_used = true,
        .question = message->question,
        .source = *source,
        .attempt = message->attempt,
        .id = id,
        .time = message->time,
        .missing = shard->options.shard_count,
    };
    if (message->question == QUESTION_CUT_OFF && !absence_is_confirmed(shard, message)) {
        everyone_answer(shard, message->question, id, EVERYONE_OBJECTION);
        return;
    }
    struct message_question within = *message;
    within.attempt = id;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_question(mail_output(shard, index), MESSAGE_QUESTION, &within);
    }
    act(shard, message, id);
}

static void part_answered(struct shard *shard, const struct message_question *reply) {
    struct everyone_part *part = find_part(shard->everyone, reply->attempt);
    if (part == NULL || part->question != reply->question) {
        return;
    }
    part->time = reply->time.value > part->time.value ? reply->time : part->time;
    part->missing--;
    if (part->missing > 0 && part->time.value != EVERYONE_OBJECTION.value) {
        return;
    }
    part->is_used = false;
    struct message_question whole = {.question = part->question, .attempt = part->attempt, .time = part->time};
    struct source source = part->source;
    if (source.lane == NULL) {
        member_answered(shard, shard->self, &whole);
        return;
    }
    struct buffer *output = source_output(shard, &source, 0);
    if (output != NULL) {
        message_encode_question(output, MESSAGE_REPLY, &whole);
    }
}

void everyone_answer(struct shard *shard, enum question question, uint64_t id, struct hybrid_time time) {
    struct message_question reply = {.question = question, .attempt = id, .time = time};
    if (shard_is_first(shard)) {
        part_answered(shard, &reply);
    } else {
        message_encode_question(mail_output(shard, 0), MESSAGE_REPLY, &reply);
    }
}

void everyone_owe(struct shard *shard, struct everyone_debts *debts, struct everyone_debt debt) {
    uint32_t chosen = 0; /* an unused slot, or else the oldest */
    for (uint32_t index = 1; index < debts->count; index++) {
        chosen = debts->slots[index].id < debts->slots[chosen].id ? index : chosen;
    }
    if (debts->count == 0 || (debts->slots[chosen].id != 0 && may_add_slot(shard, debts->count))) {
        debts->slots = arena_grow(&shard->permanent, debts->slots, debts->count, sizeof(debt));
        chosen = debts->count++;
    }
    debts->slots[chosen] = debt;
}

void everyone_settle(struct shard *shard, enum question question, struct everyone_debts *debts,
                     struct hybrid_time time) {
    for (uint32_t index = 0; index < debts->count; index++) {
        struct everyone_debt debt = debts->slots[index];
        if (debt.id != 0 && debt.time.value <= time.value) {
            debts->slots[index].id = 0;
            everyone_answer(shard, question, debt.id, debt.time);
        }
    }
}

/* ---- words ---- */

/* A link that heals can deliver a round of a flush that has long failed. Increments and transactions would then wait
 * for a next round that never comes. */
static bool is_of_failed_flush(const struct shard *shard, const struct source *source,
                               const struct message_question *message) {
    return (message->question == QUESTION_FLUSH_ASK || message->question == QUESTION_FLUSH_HOLD) &&
           source->lane != NULL && message->deadline.ns != 0 &&
           peer_age_ns(shard, source->lane->peer, message->deadline) > 0;
}

void everyone_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct message_question message;
    if (!message_decode_question(body, &message) || is_of_failed_flush(shard, source, &message)) {
        return;
    }
    bool is_mail = source->lane == NULL;
    if (message.question == QUESTION_FLUSH_HELD) {
        flush_on_held(shard, message.time, message.payload);
    } else if (is_mail && kind == MESSAGE_QUESTION) {
        act(shard, &message, message.attempt);
    } else if (is_mail) {
        part_answered(shard, &message);
    } else if (shard_is_first(shard) && kind == MESSAGE_QUESTION) {
        part_begin(shard, source, &message);
    } else if (shard_is_first(shard)) {
        member_answered(shard, source->lane->peer->member, &message);
    }
}
