/* SCAN, KEYS, DBSIZE and RANDOMKEY: of the whole cluster (queries/census.h), or, to clients that ask each node, of the
 * keys that this one shows (queries/listing.h). Each is a chain of questions, a part of the keys at a time. */
#include "base/text/pattern.h"
#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "front/pending/answer.h"
#include "front/threads.h"
#include "front/access/users.h"
#include "ring/database.h"
#include "ring/slot.h"
#include "types/scan.h"
#include "types/type_call.h"
#include "wire/operations/listing_message.h"

enum {
    SCAN_COUNT = 10, /* keys that SCAN looks at unless told */
    KEYS_AT_ONCE = 1024,
    KEYS_AT_ONCE_OF_CLUSTER = 8192, /* each time costs a way over the network */
    RANDOM_ASKS_MOST = 128,         /* that RANDOMKEY looks for a key which its user may read */
    SCAN_ASKS_MOST = 16, /* a store with few keys has many empty partitions: they are passed over, so many asks long */
};

/* What a chain has come to. */
struct chain {
    enum listing_question question;
    uint64_t cursor;
    uint64_t count; /* keys that were found, whether they match or not */
    uint64_t most;
    uint32_t asks_left;
    struct instant until; /* of SCAN, which can return its cursor early: no question begins after that. 0: no limit */
    bool awaits_barrier;  /* before its first question (core/queries/barriers.h) */
    bool is_of_cluster;
    uint8_t database;
    bool is_random;
    bool is_at_start; /* random: nothing was found up to the end */
    bool is_failed;   /* and the answer at hand tells why */
    bool is_too_long;
    bool has_type; /* SCAN TYPE */
    enum value_type type;
    uint32_t matched;
    uint32_t choice; /* of RANDOMKEY: the cluster answers with several keys, always in the same order */
    struct slot slot;
    uint64_t wanted; /* keys of the slot to return; 0: only count them */
    bool has_pattern;
    struct pattern_budget budget;
    size_t pattern_bytes; /* behind this */
};

static struct chain chain_of(const struct pending *pending) {
    struct chain chain;
    memcpy(&chain, pending->extra.data, sizeof(chain));
    return chain;
}

static struct view pattern_of(const struct pending *pending, const struct chain *chain) {
    return view_of(pending->extra.data + sizeof(*chain), chain->pattern_bytes);
}

/* Passing a pattern on spares the replicas from reading the values of the keys that it rejects. */
static bool is_worth_passing_on(struct view pattern) {
    return pattern.size <= LISTING_PATTERN_BYTES_MAX && !view_equal(pattern, VIEW("*"));
}

static struct operation ask(struct front *front, const struct chain *chain, struct view pattern) {
    struct listing_ask ask = {.question = chain->question,
                              .cursor = chain->cursor,
                              .is_of_cluster = chain->is_of_cluster,
                              .database = chain->database,
                              .slot = chain->slot,
                              .text = is_worth_passing_on(pattern) ? pattern : VIEW("")};
    uint64_t left = chain->most - chain->count;
    uint32_t at_once = chain->is_of_cluster ? KEYS_AT_ONCE_OF_CLUSTER : KEYS_AT_ONCE;
    ask.most = left < at_once ? (uint32_t)left : at_once;
    buffer_clear(&front->encoding);
    listing_ask_encode(&front->encoding, &ask);
    return (struct operation){.kind = OPERATION_LIST, .value = buffer_view(&front->encoding)};
}

static void begin(struct call *call, const struct pending_kind *kind, struct chain *chain, struct view pattern) {
    struct front *front = call->front;
    if (call_must_wait_alone(call)) {
        return;
    }
    chain->is_of_cluster = call_is_for_cluster(call) || chain->question == LISTING_SLOT;
    chain->database = call->session->database;
    chain->budget = pattern_budget_for(pattern);
    chain->awaits_barrier = front_has_leaders(front) && (chain->cursor == 0 || chain->is_random);
    struct pending *pending = pending_begin(front, call->session, kind, 1);
    pending->extra = blob_take(&front->blobs, sizeof(*chain) + pattern.size);
    memcpy(pending->extra.data, chain, sizeof(*chain));
    view_store(pending->extra.data + sizeof(*chain), pattern);
    if (chain->awaits_barrier) {
        threads_submit_to_all(front, pending, 0, 0, view_of(&(uint8_t){THREAD_BARRIER}, 1));
    } else {
        const struct operation operation = ask(front, chain, pattern);
        pending_submit(front, pending, 0, &operation);
    }
}

/* ---- gathering ---- */

/* Nobody is told of keys that he may not read. */
static bool is_shown(const struct session *session, struct view key) {
    return session == NULL || !session->is_restricted || session->user == NULL ||
           rights_have_key(session->user, USER_READS, key);
}

static bool has_all_wanted(const struct chain *chain) {
    return chain->wanted > 0 && chain->matched == chain->wanted;
}

static void take_keys(struct answer *answer, struct chain *chain, struct view keys) {
    struct pending *pending = answer->pending;
    struct view pattern = pattern_of(pending, chain);
    struct reader reader = reader_of(keys);
    enum value_type type;
    struct view stored;
    const bool is_of_slot = chain->question == LISTING_SLOT;
    while (!has_all_wanted(chain) && listing_next_key(&reader, &type, &stored)) {
        struct view key = database_strip(stored);
        bool matches = (!is_of_slot || slot_of_key(key).value == chain->slot.value) &&
                       (!chain->has_type || type == chain->type) &&
                       (!chain->has_pattern || pattern_matches_within(pattern, key, CASE_COUNTS, &chain->budget)) &&
                       is_shown(pending->session, key);
        chain->matched += matches ? 1 : 0;
        if (matches && (!is_of_slot || chain->wanted > 0)) {
            pending_add_piece(answer->front, pending, key);
        }
    }
}

static void gather(struct answer *answer) {
    struct chain chain = chain_of(answer->pending);
    struct listing_answer told;
    if (chain.awaits_barrier) {
        return;
    }
    if (answer->result->outcome != OUTCOME_DONE || !listing_answer_decode(answer->result->object, &told)) {
        chain.is_failed = true;
    } else {
        chain.cursor = told.cursor;
        chain.count += told.count;
        chain.asks_left -= chain.asks_left > 0 ? 1 : 0;
        pattern_budget_extend(&chain.budget, (uint32_t)told.count);
        take_keys(answer, &chain, told.keys);
        if (chain.is_random) {
            chain.count = chain.matched > 0 ? chain.most : 0;
        }
        chain.is_too_long = answer->pending->pieces_bytes > LIMIT_OUTPUT_BYTES;
    }
    memcpy(answer->pending->extra.data, &chain, sizeof(chain));
}

/* RANDOMKEY found nothing behind the place that was drawn: it goes on, and then from the beginning. */
static bool looks_on(struct chain *chain) {
    if (!chain->is_random || chain->count > 0 || chain->is_at_start || chain->asks_left == 0) {
        return false;
    }
    chain->question = LISTING_KEYS;
    chain->is_at_start = !chain->is_of_cluster || chain->cursor == 0;
    chain->cursor = chain->is_at_start ? 0 : chain->cursor;
    return true;
}

static bool next(struct answer *answer, struct operation *ret_operation) {
    struct chain chain = chain_of(answer->pending);
    const bool may_ask = chain.asks_left > 0 && (chain.until.ns == 0 || answer->front->now.ns < chain.until.ns);
    bool wants_more = chain.cursor != 0 && chain.count < chain.most && may_ask && !has_all_wanted(&chain);
    bool has_given_up = chain.is_failed || chain.is_too_long || pattern_budget_is_spent(&chain.budget);
    if (!chain.awaits_barrier && (has_given_up || (!looks_on(&chain) && !wants_more))) {
        return false;
    }
    chain.awaits_barrier = false;
    memcpy(answer->pending->extra.data, &chain, sizeof(chain));
    *ret_operation = ask(answer->front, &chain, pattern_of(answer->pending, &chain));
    return true;
}

/* False, with the error written, when the chain broke. */
static bool is_good(struct answer *answer, const struct chain *chain) {
    if (chain->is_too_long) {
        answer_error(answer, VIEW("ERR the matching keys total more than 64 MiB; use SCAN instead"));
        return false;
    }
    if (pattern_budget_is_spent(&chain->budget)) {
        answer_limit_error(answer, VIEW(PATTERN_TOO_COMPLEX));
        return false;
    }
    if (chain->is_failed && answer_is_good(answer)) {
        answer_error(answer, VIEW("ERR internal error: a node's list of keys could not be decoded"));
        return false;
    }
    return !chain->is_failed;
}

static void write_keys(struct answer *answer, const struct chain *chain) {
    struct reader reader = pending_pieces(answer->pending);
    resp_write_array(answer->reply, chain->matched);
    for (uint32_t i = 0; i < chain->matched; i++) {
        resp_write_bulk(answer->reply, read_sized(&reader));
    }
}

/* ---- SCAN ---- */

static void finish_scan(struct answer *answer) {
    struct chain chain = chain_of(answer->pending);
    struct buffer *text = &answer->front->encoding;
    if (is_good(answer, &chain)) {
        buffer_clear(text);
        text_append_number(text, chain.cursor);
        resp_write_array(answer->reply, 2);
        resp_write_bulk(answer->reply, buffer_view(text));
        write_keys(answer, &chain);
    }
}

static const struct pending_kind scan_kind = {.gather = gather, .next = next, .finish = finish_scan, .is_alone = true};

/* A type that no key has, of a name that there is not. */
static enum value_type type_named(struct view name) {
    for (enum value_type type = VALUE_STRING; type <= VALUE_ENTRY; type++) {
        if (view_equal_ignoring_case(name, type_name(type))) {
            return type;
        }
    }
    return VALUE_TOMBSTONE;
}

/* SCAN cursor [MATCH pattern] [COUNT count] [TYPE type] */
void run_scan(struct call *call) {
    struct chain chain = {.question = LISTING_KEYS, .most = SCAN_COUNT, .asks_left = SCAN_ASKS_MOST};
    struct view pattern = {0};
    if (!scan_read_cursor(call->arguments[1], &chain.cursor)) {
        call_error(call, VIEW("ERR invalid cursor"));
        return;
    }
    for (size_t i = 2; i < call->count; i += 2) {
        int64_t count = 0;
        bool has_value = i + 1 < call->count;
        if (has_value && call_is(call, i, VIEW("match"))) {
            pattern = call->arguments[i + 1];
            chain.has_pattern = true;
        } else if (has_value && call_is(call, i, VIEW("type"))) {
            chain.has_type = true;
            chain.type = type_named(call->arguments[i + 1]);
        } else if (call_is(call, i, VIEW("novalues"))) {
            call_error(call, VIEW(SCAN_NOVALUES_NEEDS_HASH));
            return;
        } else if (!has_value || !call_is(call, i, VIEW("count"))) {
            call_syntax_error(call);
            return;
        } else if (!call_integer(call, i + 1, &count)) {
            return;
        } else if (count < 1) {
            call_syntax_error(call);
            return;
        }
        chain.most = count > 0 ? (uint64_t)count : chain.most;
    }
    chain.pattern_bytes = pattern.size;
    chain.until = instant_after_ms(call->front->now, call->front->options.deadline_ms);
    begin(call, &scan_kind, &chain, pattern);
}

/* ---- KEYS ---- */

static void finish_keys(struct answer *answer) {
    struct chain chain = chain_of(answer->pending);
    if (is_good(answer, &chain)) {
        write_keys(answer, &chain);
    }
}

static const struct pending_kind keys_kind = {.gather = gather, .next = next, .finish = finish_keys, .is_alone = true};

void run_keys(struct call *call) {
    struct view pattern = call->arguments[1];
    struct chain chain = {.question = LISTING_KEYS,
                          .most = UINT64_MAX,
                          .asks_left = UINT32_MAX,
                          .has_pattern = true,
                          .pattern_bytes = pattern.size};
    begin(call, &keys_kind, &chain, pattern);
}

/* ---- CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT ---- */

static void list_slot(struct call *call, const struct pending_kind *kind, int64_t slot, int64_t wanted) {
    struct chain chain = {.question = LISTING_SLOT,
                          .most = UINT64_MAX,
                          .asks_left = UINT32_MAX,
                          .slot = {(uint16_t)slot},
                          .wanted = (uint64_t)wanted};
    begin(call, kind, &chain, (struct view){0});
}

static void finish_slot_count(struct answer *answer) {
    struct chain chain = chain_of(answer->pending);
    if (is_good(answer, &chain)) {
        resp_write_integer(answer->reply, chain.matched);
    }
}

void run_cluster_countkeysinslot(struct call *call) {
    static const struct pending_kind kind = {
        .gather = gather, .next = next, .finish = finish_slot_count, .is_alone = true};
    int64_t slot;
    if (!call_integer(call, 2, &slot)) {
        return;
    }
    if (slot < 0 || slot >= SLOT_COUNT) {
        call_error(call, VIEW("ERR Invalid slot"));
    } else {
        list_slot(call, &kind, slot, 0);
    }
}

void run_cluster_getkeysinslot(struct call *call) {
    int64_t slot;
    int64_t wanted;
    if (!call_integer(call, 2, &slot) || !call_integer(call, 3, &wanted)) {
        return;
    }
    if (slot < 0 || slot >= SLOT_COUNT || wanted < 0) {
        call_error(call, VIEW("ERR Invalid slot or number of keys"));
    } else if (wanted == 0) {
        resp_write_array(call->reply, 0);
    } else {
        list_slot(call, &keys_kind, slot, wanted);
    }
}

/* ---- DBSIZE ---- */

static void finish_dbsize(struct answer *answer) {
    struct chain chain = chain_of(answer->pending);
    if (is_good(answer, &chain)) {
        resp_write_integer(answer->reply, (int64_t)chain.count);
    }
}

static const struct pending_kind dbsize_kind = {
    .gather = gather, .next = next, .finish = finish_dbsize, .is_alone = true};

void run_dbsize(struct call *call) {
    struct chain chain = {.question = LISTING_COUNT, .most = UINT64_MAX, .asks_left = UINT32_MAX};
    begin(call, &dbsize_kind, &chain, (struct view){0});
}

/* ---- RANDOMKEY ---- */

static void finish_randomkey(struct answer *answer) {
    struct chain chain = chain_of(answer->pending);
    if (!is_good(answer, &chain)) {
        return;
    }
    if (chain.matched == 0) {
        resp_write_null(answer->reply, answer->pending->protocol);
    } else {
        struct reader reader = pending_pieces(answer->pending);
        for (uint32_t skipped = 0; chain.is_of_cluster && skipped < chain.choice % chain.matched; skipped++) {
            (void)read_sized(&reader);
        }
        resp_write_bulk(answer->reply, read_sized(&reader));
    }
}

static const struct pending_kind randomkey_kind = {
    .gather = gather, .next = next, .finish = finish_randomkey, .is_alone = true};

void run_randomkey(struct call *call) {
    /* A script that runs again must ask the same question, and its wall clock is the same in each run. */
    uint64_t drawn[2] = {call->session->is_script ? call->turn->wall.ms : call->turn->now.ns,
                         call->front->statistics.commands};
    bool may_read_all = !call->session->is_restricted || call->session->user->user.root.has_all_keys;
    struct chain chain = {.question = LISTING_RANDOM, .is_random = true, .most = 1, .asks_left = UINT32_MAX};
    if (!may_read_all) {
        chain.most = KEYS_AT_ONCE;
        chain.asks_left = RANDOM_ASKS_MOST;
    }
    chain.cursor = hash64(view_of(drawn, sizeof(drawn)), 0);
    chain.choice = (uint32_t)(chain.cursor >> 32);
    begin(call, &randomkey_kind, &chain, (struct view){0});
}
