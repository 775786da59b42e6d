#include "members/settings/flush.h"

#include "links/lane.h"
#include "members/settings/absence.h"
#include "members/clock_bound.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

static write_handler on_durable;

static enum question question_of(uint16_t databases) {
    return databases == DATABASES_ALL ? QUESTION_FLUSH_DO : QUESTION_FLUSH_SOME;
}

void flush_init(struct shard *shard) {
    struct flush *flush = shard->flush;
    flush->durable = shard->floor.of;
    flush->carried = shard->options.clock_floor;
}

void flush_release(struct shard *shard) {
    buffer_release(&shard->flush->running);
    buffer_release(&shard->flush->waiting);
}

/* ---- the floors ---- */

/* DOs whose floor is durable. */
static void settle_done(struct shard *shard) {
    struct flush *flush = shard->flush;
    for (uint32_t index = 0; index < flush->done.count; index++) {
        struct everyone_debt debt = flush->done.slots[index];
        if (debt.id != 0 && floors_reach(&flush->durable, debt.databases, debt.time)) {
            flush->done.slots[index].id = 0;
            everyone_answer(shard, question_of(debt.databases), debt.id, debt.time);
        }
    }
}

static void keep_floor(struct shard *shard) {
    struct flush *flush = shard->flush;
    struct storage *storage = &shard->options.storage;
    if (flush->is_wanted || memcmp(&flush->durable, &shard->floor.of, sizeof(shard->floor.of)) == 0) {
        return;
    }
    flush->wanted = shard->floor.of;
    flush->is_wanted = true;
    enum storage_status status =
        storage->remember_flush(storage->self, &flush->wanted, write_token(shard, on_durable, 0));
    if (status != STORAGE_PENDING) {
        on_durable(shard, 0, status == STORAGE_FOUND);
    }
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    (void)id;
    struct flush *flush = shard->flush;
    flush->is_wanted = false; /* a store that failed says so itself; the next beat asks again */
    if (!is_durable) {
        return;
    }
    flush->durable = flush->wanted;
    settle_done(shard);
    keep_floor(shard); /* a greater one may have come meanwhile */
}

static void trace_risen(struct shard *shard, uint16_t databases) {
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        struct dot risen = {.actor = database, .n = shard->floor.of.of[database].value};
        if ((databases >> database & 1) != 0) {
            shard_trace(shard, &(struct trace_record){.kind = TRACE_FLUSHED, .dot = risen, .peer = shard->self});
        }
    }
}

static void keep_held(struct flush *flush, struct hybrid_time time) {
    if (time.value > flush->latest.value) {
        flush->earlier = flush->latest;
        flush->latest = time;
    } else if (time.value < flush->latest.value && time.value > flush->earlier.value) {
        flush->earlier = time;
    }
}

void flush_hear(struct shard *shard, struct floors floors) {
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        floors.of[database].value = hybrid_time_is_possible(floors.of[database]) ? floors.of[database].value : 0;
    }
    uint16_t risen = floors_raise(&shard->floor.of, &floors);
    if (risen == 0) {
        return;
    }
    clock_advance(&shard->clock, floors_greatest(&shard->floor.of)); /* a new disk has not held the floor */
    if (floors_raise(&shard->flush->told, &floors) != 0) {
        keep_held(shard->flush, floors_greatest(&floors)); /* nor has a member that was absent */
    }
    shard->flush->words++;
    const bool was_swept = !floor_is_mixed(&shard->floor);
    shard->floor.is_any = true;
    floor_sweep_again(&shard->floor);
    shard->up.flushed(shard, risen, was_swept);
    trace_risen(shard, risen);
    keep_floor(shard);
}

void flush_beat(struct shard *shard) {
    struct flush *flush = shard->flush;
    keep_floor(shard);
    if (flush->asked > 0 && !flush_is_asked(shard)) {
        flush->asked = 0; /* who asked has given up */
        shard_wake_for_versions(shard);
    }
    if (flush->undone > 0 && !flush_is_held(shard)) {
        flush->undone = 0;
        shard_wake_for_versions(shard);
    }
}

/* ---- a shard's answers ---- */

void flush_clock_extended(struct shard *shard) {
    struct flush *flush = shard->flush;
    struct hybrid_time before_bound = {shard->clock.bound.value == 0 ? 0 : shard->clock.bound.value - 1};
    everyone_settle(shard, QUESTION_FLUSH_HOLD, &flush->held, before_bound);
}

bool flush_is_asked(const struct shard *shard) {
    return shard->flush->asked > 0 && shard_now(shard).ns < shard->flush->asked_until.ns;
}

bool flush_is_held(const struct shard *shard) {
    return shard->flush->undone > 0 && shard_now(shard).ns < shard->flush->undone_until.ns;
}

bool flush_was_under_way(const struct shard *shard, uint64_t words) {
    return flush_is_asked(shard) || flush_is_held(shard) || shard->flush->words != words;
}

bool flush_may_be_missed(const struct shard *shard, struct view key) {
    return shard->flush->latest.value != 0 &&
           floors_of_key(&shard->flush->told, key).value > floor_of_key(&shard->floor, key).value;
}

void flush_sum_carried(struct shard *shard, struct hybrid_time time) {
    struct flush *flush = shard->flush;
    bool is_of_clock = time.value <= shard_time(shard).value; /* no flush takes what lies far ahead of all clocks */
    flush->carried = is_of_clock && time.value > flush->carried.value ? time : flush->carried;
}

/* Of all floors before the latest only the greatest is known: what was stamped below that is held anew as well. */
bool flush_may_part(const struct flush *flush, struct hybrid_time first, struct hybrid_time last) {
    bool is_parted = first.value <= flush->latest.value && last.value > flush->latest.value;
    return is_parted || first.value <= flush->earlier.value;
}

/* An empty or malformed payload stands for all databases. */
static uint16_t databases_in(struct view payload) {
    struct reader reader = reader_of(payload);
    return payload.size == sizeof(uint16_t) ? read_u16(&reader) : DATABASES_ALL;
}

static void raise_told(struct flush *flush, uint16_t databases, struct hybrid_time time) {
    struct floors floors = floors_at(databases, time);
    (void)floors_raise(&flush->told, &floors);
}

static void tell_time(struct shard *shard, uint64_t id, uint16_t databases) {
    struct flush *flush = shard->flush;
    flush->asked = flush_is_asked(shard) ? flush->asked + 1 : 1;
    flush->asked_until = instant_after_ms(shard_now(shard), FLUSH_ASKED_MS);
    struct hybrid_time time = hybrid_time_max(shard_time(shard), shard->clock.ahead);
    raise_told(flush, databases, time);
    everyone_answer(shard, QUESTION_FLUSH_ASK, id, time);
}

/* A shard holds no time that its clock may not pass, and none that is below an increment which has gone on since. */
static void hold(struct shard *shard, uint64_t id, struct hybrid_time time, uint16_t databases) {
    struct flush *flush = shard->flush;
    if (time.value < flush->carried.value || !clocks_pass(shard, time)) {
        return; /* the attempt ends at its deadline */
    }
    flush->asked -= flush->asked > 0 ? 1 : 0;
    flush->undone = flush_is_held(shard) ? flush->undone + 1 : 1;
    flush->undone_until = instant_after_ms(shard_now(shard), FLUSH_ASKED_MS);
    keep_held(flush, time);
    raise_told(flush, databases, time);
    shard_wake_for_versions(shard);
    everyone_owe(shard, &flush->held, (struct everyone_debt){id, time, databases});
    clock_bound_keep(shard);
    flush_clock_extended(shard);
}

void flush_tell_held(struct shard *shard, struct link *link) {
    const struct flush *flush = shard->flush;
    uint16_t databases = 0;
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        const uint64_t floor = shard->floor.of.of[database].value;
        databases |= flush->told.of[database].value > floor && flush->latest.value > floor ? 1U << database : 0;
    }
    if (databases != 0) {
        databases = htole16(databases);
        link_wake(shard, link);
        message_encode_question(&link->output, MESSAGE_QUESTION,
                                &(struct message_question){.question = QUESTION_FLUSH_HELD,
                                                           .time = flush->latest,
                                                           .payload = view_of(&databases, sizeof(databases))});
    }
}

void flush_on_held(struct shard *shard, struct hybrid_time time, struct view payload) {
    if (clocks_pass(shard, time)) {
        shard->flush->words++;
        keep_held(shard->flush, time);
        raise_told(shard->flush, databases_in(payload), time);
    }
}

static void do_flush(struct shard *shard, uint64_t id, struct hybrid_time time, uint16_t databases) {
    flush_hear(shard, floors_at(databases, time));
    shard->flush->undone -= shard->flush->undone > 0 ? 1 : 0;
    everyone_owe(shard, &shard->flush->done, (struct everyone_debt){id, time, databases});
    settle_done(shard);
    shard_wake_for_versions(shard);
}

void flush_asked(struct shard *shard, enum question question, uint64_t id, struct hybrid_time time,
                 struct view payload) {
    shard->flush->words++;
    if (question == QUESTION_FLUSH_ASK) {
        tell_time(shard, id, databases_in(payload));
    } else if (question == QUESTION_FLUSH_HOLD) {
        hold(shard, id, time, databases_in(payload));
    } else if (question == QUESTION_FLUSH_DO) {
        do_flush(shard, id, time, DATABASES_ALL);
    } else if (payload.size == sizeof(uint16_t)) {
        do_flush(shard, id, time, databases_in(payload));
    }
}

/* ---- the one that asks ---- */

static void ask(struct shard *shard, enum question question, struct hybrid_time time) {
    uint16_t databases = htole16(shard->flush->begun);
    bool is_all = shard->flush->begun == DATABASES_ALL;
    everyone_ask(shard, question, time, is_all ? (struct view){0} : view_of(&databases, sizeof(databases)));
}

struct flush_request {
    struct origin origin;
    struct instant deadline;
    uint16_t databases;
};

static bool take_request(struct buffer *requests, struct flush_request *ret) {
    if (buffer_size(requests) == 0) {
        return false;
    }
    memcpy(ret, buffer_view(requests).data, sizeof(*ret));
    buffer_consume(requests, sizeof(*ret));
    return true;
}

/* A client may send another flush as soon as it has its answer. That request waits until all have been answered. */
static void answer_running(struct shard *shard, uint64_t token, const struct result *result) {
    (void)token;
    struct flush *flush = shard->flush;
    for (struct flush_request request; take_request(&flush->running, &request);) {
        origin_answer(shard, &request.origin, result);
    }
    flush->begun = 0;
}

static const struct requester shared_flush = {.answer = answer_running};

/* A keyspace has keys in every database. */
static enum attendance needed_attendance(const struct keyspace_table *table) {
    for (size_t i = 0; i < table->count; i++) {
        if (absence_leaves_quorum(&table->keyspaces[i])) {
            return ATTENDANCE_ALL;
        }
    }
    return ATTENDANCE_ALL_BUT_ONE;
}

/* The flush ends at the earliest deadline of its requests, so it starts no deletion after one has failed. */
static void begin_shared(struct shard *shard) {
    struct flush *flush = shard->flush;
    struct instant deadline = {UINT64_MAX};
    for (struct flush_request request; take_request(&flush->waiting, &request);) {
        flush->begun |= request.databases;
        deadline.ns = request.deadline.ns < deadline.ns ? request.deadline.ns : deadline.ns;
        buffer_append(&flush->running, &request, sizeof(request));
    }
    const struct origin origin = origin_of(&shared_flush, 0);
    if (everyone_begin(shard, needed_attendance(shard->options.keyspaces), deadline, &origin)) {
        ask(shard, QUESTION_FLUSH_ASK, (struct hybrid_time){0});
    }
}

void flush_begin_waiting(struct shard *shard) {
    const struct flush *flush = shard->flush;
    while (buffer_size(&flush->waiting) > 0 && flush->begun == 0 && !everyone_is_busy(shard->everyone)) {
        begin_shared(shard);
    }
}

void flush_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct reader reader = reader_of(operation->value);
    const struct flush_request request = {
        .origin = *origin,
        .deadline = instant_after_ms(shard_now(shard), operation->deadline_ms),
        .databases = operation->value.size == 0 ? DATABASES_ALL : read_u16(&reader),
    };
    if (request.databases == 0) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "ERR internal error: the flush names no database");
        return;
    }
    buffer_append(&shard->flush->waiting, &request, sizeof(request));
    flush_begin_waiting(shard);
}

void flush_all_answered(struct shard *shard, enum question question, struct hybrid_time time) {
    if (question == QUESTION_FLUSH_DO || question == QUESTION_FLUSH_SOME) {
        everyone_finish(shard, OUTCOME_DONE, "");
    } else if (question == QUESTION_FLUSH_HOLD) {
        ask(shard, question_of(shard->flush->begun), time);
    } else {
        ask(shard, QUESTION_FLUSH_HOLD, time);
    }
}
