#include "queries/thread_questions.h"

#include "links/gateway.h"
#include "links/lane.h"
#include "queries/barriers.h"
#include "queries/commit_polls.h"
#include "queries/gathering.h"
#include "regions/shipping_report.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "wire/operation.h"
#include "wire/operations/thread_question.h"

/* What one node asks the threads of others. Nothing else is answered to them. */
struct thread_rule {
    enum thread_question question;
    bool takes_first; /* the first answer that is not empty is enough */
    bool needs_all;   /* it changes something, so it fails unless every thread that was asked has answered */
    bool reaches_all_regions;
    bool awaits_all_regions;
};

static const struct thread_rule thread_rules[] = {
    {.question = THREAD_CHANNELS},
    {.question = THREAD_TEXT, .reaches_all_regions = true},
    {.question = THREAD_NO_TEXTS, .needs_all = true, .reaches_all_regions = true},
    {.question = THREAD_TEXT_WANTED, .takes_first = true},
    {.question = THREAD_TEXTS_KNOWN},
    {.question = THREAD_LOADED_TEXTS},
    {.question = THREAD_KILL_SCRIPTS, .needs_all = true},
    {.question = THREAD_KILL_FUNCTIONS, .needs_all = true},
    {.question = THREAD_LONG_FUNCTION, .takes_first = true},
    {.question = THREAD_LIBRARY_WANTED, .takes_first = true},
    {.question = THREAD_CLIENTS},
    {.question = THREAD_KILL, .needs_all = true},
    {.question = THREAD_UNBLOCK, .needs_all = true},
    {.question = THREAD_PAUSE, .needs_all = true},
    {.question = THREAD_SETTING, .needs_all = true},
    {.question = THREAD_REWRITE, .needs_all = true},
    {.question = THREAD_RESETSTAT, .needs_all = true},
    {.question = THREAD_SLOW_RESET, .needs_all = true},
    {.question = THREAD_EVENTS_RESET, .needs_all = true},
    {.question = THREAD_DENIALS_RESET, .needs_all = true},
    {.question = THREAD_HOT_KEYS_RESET, .needs_all = true},
    {.question = THREAD_MASTER_NAME},
    {.question = THREAD_SHIPPING},
    {.question = THREAD_BARRIER},
    {.question = THREAD_COMMITS, .awaits_all_regions = true},
};

static const struct thread_rule *rule_of(struct view text) {
    for (size_t i = 0; text.size > 0 && i < sizeof(thread_rules) / sizeof(thread_rules[0]); i++) {
        if (thread_rules[i].question == text.data[0]) {
            return &thread_rules[i];
        }
    }
    return NULL;
}

void thread_questions_answer(struct shard *shard, const struct share_ask *ask, const struct origin *origin) {
    if (ask->text.size == 1 && ask->text.data[0] == THREAD_BARRIER) {
        barriers_begin(shard, origin);
        return;
    }
    struct buffer answer = {0};
    bool is_known = rule_of(ask->text) != NULL;
    if (is_known && ask->text.data[0] == THREAD_SHIPPING) {
        shipping_report_write(shard, view_slice(ask->text, 1, ask->text.size - 1), &answer);
    } else if (is_known && ask->text.data[0] == THREAD_COMMITS) {
        commit_polls_report(shard, view_slice(ask->text, 1, ask->text.size - 1), &answer);
    } else if (is_known) {
        is_known = listeners_ask(shard, ask->text, &answer);
    }
    buffer_clear(&shard->encoded);
    write_sized(&shard->encoded, buffer_view(&answer));
    buffer_release(&answer);
    origin_answer(
        shard, origin,
        &(struct result){.outcome = is_known ? OUTCOME_DONE : OUTCOME_REFUSED, .object = buffer_view(&shard->encoded)});
}

/* ---- asking ---- */

struct inquiry {
    struct gathering gathering;
    const struct thread_rule *rule; /* NULL if another node has asked an unknown question */
    bool is_of_front;
};

static bool suffices(const struct gathering *gathering, struct view answers) {
    const struct thread_rule *rule = CONTAINER_OF(gathering, const struct inquiry, gathering)->rule;
    struct reader threads = reader_of(answers);
    for (struct view of_thread; rule != NULL && rule->takes_first && threads_read(&threads, &of_thread);) {
        if (of_thread.size > 0) {
            return true;
        }
    }
    return false;
}

static void conclude(struct shard *shard, struct gathering *gathering) {
    const struct inquiry *inquiry = CONTAINER_OF(gathering, struct inquiry, gathering);
    const struct view answers = buffer_view(&gathering->answers);
    if (inquiry->rule != NULL && inquiry->rule->needs_all && gathering->lacks_answer) {
        gathering_refuse(shard, gathering, OUTCOME_REFUSED,
                         "INDOUBT a node of this region did not answer, so the command may have taken effect only on "
                         "the others; run it again");
    } else if (!inquiry->is_of_front) {
        gathering_pass_on(shard, gathering);
    } else if (inquiry->rule != NULL && inquiry->rule->question == THREAD_COMMITS) {
        const struct view summary = commit_polls_summarize(shard, answers);
        gathering_finish(shard, gathering, &(struct result){.outcome = OUTCOME_DONE, .object = summary});
    } else {
        gathering_finish_listing(shard, gathering, &(struct listing_answer){.keys = answers});
    }
}

static struct inquiry *inquiry_new(struct shard *shard, struct view question, uint32_t deadline_ms,
                                   const struct origin *origin) {
    static const struct gathering_kind kind = {
        .answer_here = thread_questions_answer, .conclude = conclude, .suffices = suffices};
    struct inquiry *inquiry = gathering_new(shard, &kind, sizeof(*inquiry), origin, deadline_ms);
    inquiry->rule = rule_of(question);
    return inquiry;
}

/* The question is copied, because this shard's answer may overwrite the buffer that it is in. */
static struct share_ask ask_of(struct shard *shard, struct view question) {
    return (struct share_ask){.question = SHARE_THREADS, .text = arena_copy(&shard->scratch, question)};
}

/* This node's threads are asked in any case, even while it leaves. */
static void ask_members(struct shard *shard, struct inquiry *inquiry, struct region region,
                        const struct share_ask *ask) {
    ENSURE(inquiry->rule != NULL);
    gathering_hold(&inquiry->gathering);
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if ((inquiry->rule->awaits_all_regions || ring_region_of(shard->ring, member).value == region.value) &&
            (member_index_equal(member, shard->self) || peer_is_alive(shard, member))) {
            gathering_ask(shard, &inquiry->gathering, member, ask);
        }
    }
    gathering_end_hold(shard, &inquiry->gathering);
}

static bool reaches_all_regions(const struct share_ask *ask) {
    const struct thread_rule *rule = rule_of(ask->text);
    return rule != NULL && rule->reaches_all_regions;
}

static void send_to_other_regions(struct shard *shard, const struct share_ask *ask) {
    struct member_index gateway;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (gateway_find(shard, region, &gateway)) {
            const struct operation operation = gathering_operation(shard, ask, shard->options.deadline_ms);
            router_ask_member(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY}, gateway);
        }
    }
}

void thread_questions_begin(struct shard *shard, struct view question, uint32_t deadline_ms,
                            const struct origin *origin) {
    const bool polls_commits = question.data[0] == THREAD_COMMITS;
    const struct share_ask ask = ask_of(shard, polls_commits ? commit_polls_add_region(shard, question) : question);
    struct inquiry *inquiry = inquiry_new(shard, ask.text, deadline_ms, origin);
    inquiry->is_of_front = true;
    if (reaches_all_regions(&ask)) {
        send_to_other_regions(shard, &ask);
    }
    ask_members(shard, inquiry, ring_home(shard->ring), &ask);
}

void thread_questions_ask_region(struct shard *shard, struct region region, struct view question,
                                 const struct origin *origin) {
    const struct share_ask ask = ask_of(shard, question);
    ask_members(shard, inquiry_new(shard, question, shard->options.deadline_ms, origin), region, &ask);
}

void thread_questions_relay(struct shard *shard, const struct share_ask *ask, uint32_t deadline_ms,
                            const struct origin *origin) {
    if (reaches_all_regions(ask) && !ring_is_local(shard->ring, origin->source.lane->peer->member)) {
        thread_questions_ask_region(shard, ring_home(shard->ring), ask->text, origin);
    } else {
        gathering_ask_own_shards(shard, &inquiry_new(shard, ask->text, deadline_ms, origin)->gathering, ask);
    }
}
