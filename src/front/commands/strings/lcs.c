/* LCS: a longest common subsequence of two values, as in Redis 7.0. */
#include "base/values/lcs.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/pending/scatter.h"

struct lcs_options {
    bool wants_length;
    bool wants_runs;
    bool wants_sizes;  /* of the runs */
    int64_t least;     /* shorter runs are not told */
    const char *error; /* that they are wrong is told where both keys hold strings */
};

static void gather_lcs(struct answer *answer) {
    const struct value *value = answer_count_shown(answer);
    if (value != NULL && value_is_element(value)) {
        answer_count_failure(answer, OUTCOME_REFUSED, VIEW("ERR The specified keys must contain string values"));
    } else if (value != NULL) {
        (void)answer_keep(answer, value->bytes);
    }
}

static void write_ends(struct buffer *reply, size_t first, size_t size) {
    resp_write_array(reply, 2);
    resp_write_integer(reply, (int64_t)first);
    resp_write_integer(reply, (int64_t)(first + size - 1));
}

static void write_runs(struct answer *answer, const struct lcs *whole, const struct lcs_options *options) {
    struct buffer *reply = answer->reply;
    struct lcs_run run;
    size_t count = 0;
    for (struct lcs lcs = *whole; lcs_next_run(&lcs, &run);) {
        count += (int64_t)run.size >= options->least ? 1 : 0;
    }
    resp_write_map(reply, 2, answer->pending->protocol);
    resp_write_bulk(reply, VIEW("matches"));
    resp_write_array(reply, count);
    for (struct lcs lcs = *whole; lcs_next_run(&lcs, &run);) {
        if ((int64_t)run.size >= options->least) {
            resp_write_array(reply, options->wants_sizes ? 3 : 2);
            write_ends(reply, run.in_a, run.size);
            write_ends(reply, run.in_b, run.size);
            if (options->wants_sizes) {
                resp_write_integer(reply, (int64_t)run.size);
            }
        }
    }
    resp_write_count_field(reply, VIEW("len"), whole->length);
}

static void write_subsequence(struct answer *answer, struct lcs *lcs) {
    uint8_t *bytes = arena_take(answer->arena, lcs->length);
    size_t left = lcs->length;
    struct lcs_run run;
    while (lcs_next_run(lcs, &run)) {
        left -= run.size;
        memcpy(bytes + left, lcs->a.data + run.in_a, run.size);
    }
    resp_write_bulk(answer->reply, view_of(bytes, lcs->length));
}

static void finish_lcs(struct answer *answer) {
    struct lcs_options options;
    struct lcs lcs;
    if (!answer_all_good(answer)) {
        return;
    }
    memcpy(&options, answer->pending->extra.data, sizeof(options));
    if (options.error != NULL) {
        answer_error(answer, view_of_string(options.error));
        return;
    }
    struct view a = blob_view(&pending_part(answer->pending, 0)->bytes);
    struct view b = blob_view(&pending_part(answer->pending, 1)->bytes);
    if (!lcs_fits(a, b)) {
        answer_limit_error(
            answer, VIEW("ERR the values are too long for LCS: the product of their lengths can be at most 134217728"));
        return;
    }
    lcs_begin(&lcs, a, b, answer->arena);
    if (options.wants_runs) {
        write_runs(answer, &lcs, &options);
    } else if (options.wants_length) {
        resp_write_integer(answer->reply, (int64_t)lcs.length);
    } else {
        write_subsequence(answer, &lcs);
    }
}

static_assert(LCS_BITS_MOST == 134217728, "this number is said in words");

static const struct pending_kind lcs_kind = {
    .gather = gather_lcs,
    .finish = finish_lcs,
    .operation.kind = OPERATION_READ,
};

/* What is wrong with them, or NULL. */
static const char *read_options(const struct call *call, struct lcs_options *options) {
    for (size_t i = 3; i < call->count; i++) {
        if (call_is(call, i, VIEW("idx"))) {
            options->wants_runs = true;
        } else if (call_is(call, i, VIEW("len"))) {
            options->wants_length = true;
        } else if (call_is(call, i, VIEW("withmatchlen"))) {
            options->wants_sizes = true;
        } else if (call_is(call, i, VIEW("minmatchlen")) && i + 1 < call->count) {
            if (!view_to_int64(call->arguments[++i], &options->least)) {
                return "ERR value is not an integer or out of range";
            }
        } else {
            return "ERR syntax error";
        }
    }
    bool wants_both = options->wants_length && options->wants_runs;
    return wants_both ? "ERR If you want both the length and indexes, please just use IDX." : NULL;
}

/* LCS a b [LEN] [IDX] [MINMATCHLEN size] [WITHMATCHLEN] */
void run_lcs(struct call *call) {
    struct lcs_options options = {0};
    options.error = read_options(call, &options);
    if (!call_key_fits(call, call->arguments[1]) || !call_key_fits(call, call->arguments[2])) {
        return;
    }
    struct front *front = call->front;
    struct pending *pending = pending_begin(front, call->session, &lcs_kind, 2);
    pending->extra = blob_copy(&front->blobs, view_of(&options, sizeof(options)));
    pending_gather_parts(front, pending, 2);
    scatter_begin(front, pending, call->arguments + 1);
}
