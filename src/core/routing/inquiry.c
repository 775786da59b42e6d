#include "routing/inquiry.h"

#include "base/mutant.h"
#include "coordinator/region_choice.h"
#include "coordinator/repeats.h"
#include "coordinator/rerouting.h"
#include "links/lane.h"
#include "links/progress.h"
#include "members/flush.h"
#include "regions/shipping.h"
#include "routing/router.h"
#include "shared/shard_state.h"

enum { RETRY_MS = 20, DEADLINES_MAX = 4, ROUND_TRIPS_MAX = 8 };

/* A token has the inquiry's id, and the index of a respondent. */
enum { TOKEN_INDEX_BITS = 8 };

enum inquiry_state { ASKING, FINISHING, FINISHED, FAILED };
enum response { NOT_ASKED, ASKED, HAS_NONE, HAS_RECEIPT, CANNOT_TELL };

/* A witness. */
struct respondent {
    uint64_t process;
    enum response response;
    struct blob found; /* the writes in its answer */
};

struct inquiry {
    struct map_node node; /* its hash is the id */
    struct alarm alarm;
    struct inquiry_job job;
    enum inquiry_state state;
    struct instant until;
    struct instant first_try; /* the time limit of a found write's merge counts from here */
    struct wall_time renewal_deadline;
    uint8_t regions; /* as in `struct result` */
    uint32_t count;
    struct respondent respondents[WITNESSES_MAX];
};

struct inquiries {
    struct map by_id;
    struct pool pool;
    uint64_t verdicts[INQUIRY_VERDICTS];
};

void inquiries_init(struct shard *shard) {
    shard->inquiries = ARENA_ZEROED(&shard->permanent, struct inquiries, 1);
    map_init(&shard->inquiries->by_id, 0);
    pool_init(&shard->inquiries->pool, sizeof(struct inquiry), 16);
}

void inquiries_release(struct shard *shard) {
    map_release(&shard->inquiries->by_id);
    pool_release(&shard->inquiries->pool);
}

void inquiries_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_inquiries_found"), shard->inquiries->verdicts[INQUIRY_FOUND]);
    figure_count(list, VIEW("gramme_inquiries_void"), shard->inquiries->verdicts[INQUIRY_VOID]);
    figure_count(list, VIEW("gramme_inquiries_unsettled"), shard->inquiries->verdicts[INQUIRY_UNSETTLED]);
}

static uint32_t count_with(const struct inquiry *inquiry, enum response response) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < inquiry->count; i++) {
        count += inquiry->respondents[i].response == response ? 1 : 0;
    }
    return count;
}

/* ---- ending ---- */

void inquiry_cancel(struct shard *shard, struct inquiry *inquiry) {
    for (uint32_t i = 0; i < inquiry->count; i++) {
        blob_give(&shard->blobs, &inquiry->respondents[i].found);
    }
    map_remove(&shard->inquiries->by_id, &inquiry->node);
    timers_cancel(&shard->timers, &inquiry->alarm.timer);
    pool_give(&shard->inquiries->pool, inquiry);
}

static void end(struct shard *shard, struct inquiry *inquiry, enum inquiry_verdict verdict,
                const struct result *result) {
    const struct inquiry_job job = inquiry->job;
    shard->inquiries->verdicts[verdict]++;
    inquiry_cancel(shard, inquiry);
    job.ended(shard, job.owner, verdict, result);
}

/* The body is in scratch memory. Returns false if no respondent has kept more than the id. */
static bool find_body(struct shard *shard, const struct inquiry *inquiry, struct receipt_body *ret_body) {
    for (uint32_t i = 0; i < inquiry->count; i++) {
        struct reader writes = reader_of(blob_view(&inquiry->respondents[i].found));
        struct found_write write;
        if (found_write_read(&writes, &write) &&
            receipt_body_decode(arena_copy(&shard->scratch, write.body), ret_body)) {
            return true;
        }
    }
    return false;
}

static void end_found(struct shard *shard, struct inquiry *inquiry, struct receipt_body *body) {
    repeats_publish(shard, body);
    body->result.regions = inquiry->regions;
    end(shard, inquiry, INQUIRY_FOUND, &body->result);
}

/* ---- answers. They only record what has happened, because they can come before their question returns. ---- */

static struct inquiry *find(const struct shard *shard, uint64_t token) {
    return ITEM_OF(map_first(&shard->inquiries->by_id, token >> TOKEN_INDEX_BITS), struct inquiry, node);
}

static struct origin origin_for(const struct inquiry *inquiry, const struct requester *requester, uint32_t index) {
    return origin_of(requester, inquiry->node.hash << TOKEN_INDEX_BITS | index);
}

static void advance_soon(struct shard *shard, struct inquiry *inquiry) {
    timers_schedule(&shard->timers, &inquiry->alarm.timer, instant_after_ns(shard_now(shard), 1));
}

static void on_response(struct shard *shard, uint64_t token, const struct result *result) {
    struct inquiry *inquiry = find(shard, token);
    if (inquiry == NULL) {
        return;
    }
    struct respondent *respondent = &inquiry->respondents[token % (1 << TOKEN_INDEX_BITS)];
    respondent->response = result->outcome == OUTCOME_DONE        ? HAS_RECEIPT
                           : result->outcome == OUTCOME_UNCHANGED ? HAS_NONE
                           : result->outcome == OUTCOME_REFUSED   ? CANNOT_TELL
                                                                  : NOT_ASKED;
    if (respondent->response == HAS_RECEIPT && MUTANT(RECEIPT_IGNORED)) {
        respondent->response = HAS_NONE;
    }
    if (respondent->response == HAS_RECEIPT) {
        respondent->found = blob_copy(&shard->blobs, result->object);
    }
    if (respondent->response != NOT_ASKED) {
        advance_soon(shard, inquiry);
    }
}

static void on_finished(struct shard *shard, uint64_t token, const struct result *result) {
    struct inquiry *inquiry = find(shard, token);
    if (inquiry != NULL) {
        const bool is_done =
            result->outcome == OUTCOME_DONE && !expiry_is_due(inquiry->renewal_deadline, shard_wall(shard));
        inquiry->state = is_done ? FINISHED : FAILED;
        inquiry->regions = result->regions;
        advance_soon(shard, inquiry);
    }
}

/* ---- questions ---- */

static void ask_respondent(struct shard *shard, struct inquiry *inquiry, uint32_t index) {
    static const struct requester requester = {.answer = on_response};
    struct respondent *respondent = &inquiry->respondents[index];
    struct member_index member;
    if (!process_find_member(shard, respondent->process, &member)) {
        respondent->response = CANNOT_TELL;
        return;
    }
    const struct origin origin = origin_for(inquiry, &requester, index);
    struct buffer question = {0};
    inquiry_question_encode(&question,
                            &(struct inquiry_question){inquiry->job.attempt->attempt.id, respondent->process});
    const struct operation operation = {.kind = OPERATION_INQUIRE,
                                        .key = inquiry->job.operation->key,
                                        .value = buffer_view(&question),
                                        .target = ring_member(shard->ring, member)->id,
                                        .deadline_ms = shard->options.deadline_ms};
    respondent->response = ASKED;
    router_route(shard, &operation, &origin);
    buffer_release(&question);
}

/* Collects the deltas of all rounds. Returns false if a witness has kept only the id. */
static bool collect_deltas(struct inquiry *inquiry, struct buffer *entries) {
    for (uint32_t i = 0; i < inquiry->count; i++) {
        const struct view found = blob_view(&inquiry->respondents[i].found);
        const bool is_repeated = i > 0 && view_equal(found, blob_view(&inquiry->respondents[0].found));
        struct reader writes = reader_of(found);
        for (struct found_write write; !is_repeated && found_write_read(&writes, &write);) {
            if (write.body.size == 0 || write.entries.size == 0) {
                return false;
            }
            inquiry->renewal_deadline =
                write.renewal_deadline.ms != 0 ? write.renewal_deadline : inquiry->renewal_deadline;
            buffer_append_view(entries, write.entries);
        }
    }
    return true;
}

/* The coordinator has read its keys after the attempt began, so their deltas are no older than the attempt's epoch. */
static void finish(struct shard *shard, struct inquiry *inquiry) {
    static const struct requester requester = {.answer = on_finished};
    const struct origin origin = origin_for(inquiry, &requester, 0);
    struct buffer entries = {0};
    inquiry->state = collect_deltas(inquiry, &entries) ? FINISHING : FAILED;
    if (inquiry->state == FINISHING) {
        struct operation operation = *inquiry->job.operation;
        operation.first_try = inquiry->first_try;
        shard->up.finish_write(shard, &operation, buffer_view(&entries), inquiry->job.attempt->epoch, &origin);
    }
    buffer_release(&entries);
}

/* ---- the states ---- */

static bool may_yet_settle(const struct shard *shard, const struct inquiry *inquiry) {
    const bool is_patient = shard_now(shard).ns < inquiry->job.waits_until.ns;
    uint32_t available = 0;
    bool expects_answer = false;
    for (const struct respondent *at = inquiry->respondents; at < inquiry->respondents + inquiry->count; at++) {
        struct member_index member;
        const bool may_answer = at->response <= ASKED && process_find_member(shard, at->process, &member) &&
                                (is_patient || peer_is_reachable(shard, member, inquiry->job.attempt->partition));
        available += may_answer || at->response == HAS_NONE || at->response == HAS_RECEIPT ? 1 : 0;
        expects_answer |= may_answer;
    }
    return expects_answer && available == inquiry->count && shard_now(shard).ns < inquiry->until.ns;
}

static void ask_all(struct shard *shard, struct inquiry *inquiry) {
    for (uint32_t i = 0; i < inquiry->count && inquiry->state == ASKING; i++) {
        if (inquiry->respondents[i].response == NOT_ASKED) {
            ask_respondent(shard, inquiry, i);
        }
    }
}

/* A found write also waits for all witnesses, because one without a fence could still accept its second round. A
 * flush can split a record that is replayed. */
static void advance(struct shard *shard, struct alarm *alarm) {
    struct inquiry *inquiry = CONTAINER_OF(alarm, struct inquiry, alarm);
    const uint32_t without = count_with(inquiry, HAS_NONE);
    const uint32_t with = count_with(inquiry, HAS_RECEIPT);
    struct receipt_body body;
    timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), RETRY_MS));
    if (inquiry->state == FINISHED && find_body(shard, inquiry, &body)) {
        end_found(shard, inquiry, &body);
    } else if (without == inquiry->count) {
        end(shard, inquiry, INQUIRY_VOID, NULL);
    } else if (inquiry->state == FINISHING) {
        timers_cancel(&shard->timers, &alarm->timer);
    } else if (inquiry->state == ASKING && with + without == inquiry->count &&
               !flush_was_under_way(shard, inquiry->job.attempt->flush_words)) {
        finish(shard, inquiry);
    } else if (may_yet_settle(shard, inquiry)) {
        ask_all(shard, inquiry);
    } else {
        end(shard, inquiry, INQUIRY_UNSETTLED, NULL);
    }
}

/* An inquiry outlasts the seconds until a slow coordinator is impaired, but keeps the limit of a request. That limit
 * also covers the try before it, which took a deadline and a round trip, and the merge of a found write after it. */
static struct instant end_of_inquiry(const struct shard *shard, const struct inquiry_job *job) {
    const uint64_t deadline_ms = shard->options.deadline_ms;
    const uint64_t wanted_ms = DEADLINES_MAX * deadline_ms + (uint64_t)ROUND_TRIPS_MAX * job->distance_ms;
    const uint64_t excess_ms = rerouting_excess_distance_ms(shard, job->distance_ms);
    const uint64_t most_ms = (DEADLINES_MOST - 2) * deadline_ms;
    const struct instant wanted = instant_after_ms(
        shard_now(shard), min_u64(wanted_ms, most_ms - min_u64(most_ms, job->distance_ms + excess_ms)));
    const uint64_t distance_ns = (job->distance_ms - excess_ms) * NS_PER_MS;
    return (struct instant){
        min_u64(wanted.ns - min_u64(wanted.ns, distance_ns), rerouting_limit(shard, job->operation).ns) + distance_ns};
}

/* A first try that took longer than its deadline was given more time for long work, which does not count. */
static struct instant start_of_limit(const struct shard *shard, const struct inquiry_job *job) {
    if (job->operation->first_try.ns != 0) {
        return job->operation->first_try;
    }
    const uint64_t usual_ns = ((uint64_t)job->operation->deadline_ms + job->distance_ms) * NS_PER_MS;
    return (struct instant){max_u64(job->began.ns + usual_ns, shard_now(shard).ns) - usual_ns};
}

struct inquiry *inquiry_begin(struct shard *shard, const struct inquiry_job *job) {
    const struct attempt *attempt = &job->attempt->attempt;
    struct inquiry *inquiry = pool_take(&shard->inquiries->pool);
    inquiry->job = *job;
    inquiry->alarm.ring = advance;
    inquiry->until = end_of_inquiry(shard, job);
    inquiry->first_try = start_of_limit(shard, job);
    inquiry->regions = (uint8_t)(shipping_is_on(shard) ? 1U << region_serving(job->ring).value : 0U);
    for (uint32_t i = 0; i < WITNESSES_MAX && attempt->witnesses[i] != 0; i++) {
        inquiry->respondents[inquiry->count++].process = attempt->witnesses[i];
    }
    map_insert(&shard->inquiries->by_id, &inquiry->node, shard->next_request++);
    advance_soon(shard, inquiry);
    return inquiry;
}
