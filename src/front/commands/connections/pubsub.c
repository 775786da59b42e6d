/* PUBSUB: who listens to what, in the whole cluster or, for clients that ask every node, at this one. */
#include "base/name_index.h"
#include "base/text/pattern.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/threads.h"

/* A channel of some thread, and those of the same name in others. */
struct told {
    struct view name;
    uint64_t count;
};

struct told_channels {
    struct name_index by_name;
    struct told *channels;
    uint32_t count;
};

static void add(struct told_channels *told, struct view name, uint32_t count) {
    const uint32_t place = name_index_add(&told->by_name, name);
    if (place == told->count) {
        told->channels = arena_grow(told->by_name.arena, told->channels, told->count, sizeof(*told->channels));
        told->channels[told->count++] = (struct told){.name = name};
    }
    told->channels[place].count += count;
}

static struct told_channels read_told(const struct answer *answer) {
    struct told_channels told = {.by_name = name_index_new(0, answer->wall.ms, answer->arena)};
    struct reader answers = pending_pieces(answer->pending);
    struct view of_thread;
    while (threads_read(&answers, &of_thread)) {
        struct reader list = reader_of(of_thread);
        while (reader_left(&list) > 0 && !list.failed) {
            struct view name = read_sized(&list);
            add(&told, name, read_u32(&list));
        }
    }
    return told;
}

/* The names that were asked for, behind the question's three bytes. */
static struct reader asked_of(const struct answer *answer) {
    struct view question = blob_view(&answer->pending->extra);
    return reader_of(view_slice(question, 3, question.size - 3));
}

/* Threads cannot report that they gave up on a complex pattern. So they are asked for `*`, and the pattern follows in
 * the question, where they ignore it. Returns false if matching it takes too long. */
static bool apply_complex_pattern(const struct answer *answer, struct told_channels *told) {
    struct reader asked = asked_of(answer);
    (void)read_sized(&asked);
    if (asked.failed || reader_left(&asked) == 0) {
        return true;
    }
    struct view pattern = read_sized(&asked);
    struct pattern_budget budget = pattern_budget_for(pattern);
    uint32_t count = 0;
    for (uint32_t i = 0; i < told->count; i++) {
        if (pattern_matches_within(pattern, told->channels[i].name, CASE_COUNTS, &budget)) {
            told->channels[count++] = told->channels[i];
        }
    }
    told->count = count;
    return !pattern_budget_is_spent(&budget);
}

static void finish_channels(struct answer *answer) {
    if (!answer_all_good(answer)) {
        return;
    }
    struct told_channels told = read_told(answer);
    if (!apply_complex_pattern(answer, &told)) {
        answer_limit_error(answer, VIEW(PATTERN_TOO_COMPLEX));
        return;
    }
    resp_write_array(answer->reply, told.count);
    for (uint32_t i = 0; i < told.count; i++) {
        resp_write_bulk(answer->reply, told.channels[i].name);
    }
}

static void finish_counts(struct answer *answer) {
    if (!answer_all_good(answer)) {
        return;
    }
    struct told_channels told = read_told(answer);
    struct reader asked = asked_of(answer);
    size_t count = 0;
    while (reader_left(&asked) > 0) {
        (void)read_sized(&asked);
        count++;
    }
    asked.position = 0;
    resp_write_array(answer->reply, 2 * count);
    while (reader_left(&asked) > 0) {
        struct view name = read_sized(&asked);
        const uint32_t place = name_index_find(&told.by_name, name);
        resp_write_bulk(answer->reply, name);
        resp_write_integer(answer->reply, place < told.count ? (int64_t)told.channels[place].count : 0);
    }
}

static void finish_patterns(struct answer *answer) {
    if (!answer_all_good(answer)) {
        return;
    }
    struct told_channels told = read_told(answer);
    resp_write_integer(answer->reply, told.count);
}

/* Of this node's threads, and of all. */
struct kinds {
    struct pending_kind of_node;
    struct pending_kind of_cluster;
    bool is_by_name;
};

static const struct kinds channels_kinds = {ASKS_THREADS(finish_channels), ASKS_ALL_THREADS(finish_channels), false};
static const struct kinds counts_kinds = {ASKS_THREADS(finish_counts), ASKS_ALL_THREADS(finish_counts), true};
static const struct kinds patterns_kinds = {ASKS_THREADS(finish_patterns), ASKS_ALL_THREADS(finish_patterns), false};

static void ask(struct call *call, const struct kinds *kinds, enum channel_kind channels) {
    struct buffer *question = &call->front->encoding;
    buffer_clear(question);
    write_u8(question, THREAD_CHANNELS);
    write_u8(question, (uint8_t)channels);
    write_u8(question, kinds->is_by_name ? 1 : 0);
    if (!kinds->is_by_name && call->count > 2 && pattern_is_complex(call->arguments[2])) {
        write_sized(question, VIEW("*"));
    }
    for (size_t i = 2; i < call->count; i++) {
        write_sized(question, call->arguments[i]);
    }
    if (call_is_for_cluster(call)) {
        call_ask_all_threads(call, &kinds->of_cluster, 0, buffer_view(question));
    } else {
        call_ask_threads(call, &kinds->of_node, buffer_view(question));
    }
}

static void ask_channels(struct call *call, enum channel_kind channels) {
    if (call->count > 3) {
        call_wrong_arity(call, call->command);
    } else {
        ask(call, &channels_kinds, channels);
    }
}

void run_pubsub_channels(struct call *call) {
    ask_channels(call, CHANNEL_PLAIN);
}

void run_pubsub_shardchannels(struct call *call) {
    ask_channels(call, CHANNEL_SHARDED);
}

void run_pubsub_numsub(struct call *call) {
    ask(call, &counts_kinds, CHANNEL_PLAIN);
}

void run_pubsub_shardnumsub(struct call *call) {
    ask(call, &counts_kinds, CHANNEL_SHARDED);
}

void run_pubsub_numpat(struct call *call) {
    ask(call, &patterns_kinds, CHANNEL_PATTERN);
}
