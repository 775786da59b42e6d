/* HyperLogLogs: strings that count different elements (base/values/hyperloglog.h). What writes is done where the key is
 * held (wire/operations/edit.h); logs that were written at the same time on two sides are read as one
 * (version/shown.h). */
#include "front/pending/answer.h"
#include "front/pending/scatter.h"
#include "front/table_parts.h"
#include "types/type_call.h"
#include "wire/operations/edit.h"

enum { EDIT_FLAGS = OPERATION_RETURN_OLD | OPERATION_KEEP_EXPIRY };

/* ---- PFADD ---- */

static void finish_pfadd(struct answer *answer) {
    if (answer_is_good(answer)) {
        struct reader told = reader_of(answer->result->object);
        resp_write_integer(answer->reply, read_u8(&told));
    }
}

static const struct pending_kind pfadd_kind = {.finish = finish_pfadd};

static void run_pfadd(struct call *call) {
    struct buffer *edit = &call->front->encoding;
    buffer_clear(edit);
    edit_write_elements(edit, call->arguments + 2, call->count - 2);
    call_submit(
        call, &pfadd_kind, 0,
        &(struct operation){
            .kind = OPERATION_EDIT, .flags = EDIT_FLAGS, .key = call->arguments[1], .value = buffer_view(edit)});
}

/* ---- PFCOUNT, PFMERGE ---- */

/* What the keys come to, in `extra`. */
struct gathered {
    struct hyperloglog log;
    const char *problem; /* a whole error line, of the first key that has one */
    uint32_t problem_part;
    bool is_written; /* PFMERGE: the target is being written */
};

static struct gathered *gathered_of(const struct pending *pending) {
    return (struct gathered *)(void *)pending->extra.data;
}

static void gather_log(struct answer *answer) {
    struct gathered *gathered = gathered_of(answer->pending);
    if (gathered->is_written) {
        return;
    }
    const struct value *value = answer_count_shown(answer);
    answer_count_hit(answer, value != NULL);
    if (value == NULL) {
        return;
    }
    struct hyperloglog *log = ARENA_ARRAY(answer->arena, struct hyperloglog, 1);
    const char *problem = value_is_element(value) ? TYPE_WRONG : edit_read_log(value->bytes, log);
    if (problem == NULL) {
        hyperloglog_merge(&gathered->log, log);
    } else if (gathered->problem == NULL || answer->part < gathered->problem_part) {
        gathered->problem = problem;
        gathered->problem_part = answer->part;
    }
}

/* False, with the error written, unless all keys could be read. */
static bool has_gathered(struct answer *answer) {
    const char *problem = gathered_of(answer->pending)->problem;
    if (!answer_all_good(answer)) {
        return false;
    }
    if (problem != NULL) {
        answer_error(answer, view_of_string(problem));
    }
    return problem == NULL;
}

static void finish_pfcount(struct answer *answer) {
    if (has_gathered(answer)) {
        resp_write_integer(answer->reply, (int64_t)hyperloglog_count(&gathered_of(answer->pending)->log));
    }
}

static const struct pending_kind pfcount_kind = {
    .gather = gather_log,
    .finish = finish_pfcount,
    .operation.kind = OPERATION_READ,
};

/* All keys are here: what they have seen goes into the first. */
static bool next_pfmerge(struct answer *answer, struct operation *ret_operation) {
    struct pending *pending = answer->pending;
    struct gathered *gathered = gathered_of(pending);
    struct buffer *edit = &answer->front->encoding;
    if (gathered->is_written || pending->answered < pending->parts || pending->tally.failed > 0 ||
        gathered->problem != NULL) {
        return false;
    }
    gathered->is_written = true;
    buffer_clear(edit);
    edit_write_log(edit, &gathered->log);
    *ret_operation = (struct operation){
        .kind = OPERATION_EDIT,
        .flags = EDIT_FLAGS,
        .key = arena_copy(answer->arena, blob_view(&pending->key)),
        .value = buffer_view(edit),
    };
    return true;
}

static void finish_pfmerge(struct answer *answer) {
    if (has_gathered(answer) && answer_is_good(answer)) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    }
}

static const struct pending_kind pfmerge_kind = {
    .gather = gather_log,
    .next = next_pfmerge,
    .finish = finish_pfmerge,
    .operation.kind = OPERATION_READ,
    .is_alone = true,
};

/* PFMERGE too reads its target: what is wrong with that is said first. */
static void gather_keys(struct call *call, const struct pending_kind *kind) {
    struct front *front = call->front;
    for (size_t i = 1; i < call->count; i++) {
        if (!call_key_fits(call, call->arguments[i])) {
            return;
        }
    }
    if (kind->is_alone && call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = pending_begin(front, call->session, kind, (uint32_t)(call->count - 1));
    pending->extra = blob_take(&front->blobs, sizeof(struct gathered));
    memset(pending->extra.data, 0, sizeof(struct gathered));
    pending->key = blob_copy(&front->blobs, call->arguments[1]);
    scatter_begin(front, pending, call->arguments + 1);
}

static void run_pfcount(struct call *call) {
    gather_keys(call, &pfcount_kind);
}

static void run_pfmerge(struct call *call) {
    gather_keys(call, &pfmerge_kind);
}

/* ---- the table ---- */

static const struct command rows[] = {
    {"pfadd", run_pfadd, -2, ADD_FLAGS, GROUP_HYPERLOGLOG, ONE_KEY(KEY_RW | KEY_INSERT), NULL, "2.8.9",
     "Adds elements and reports whether the estimate may have changed", "O(N) for N elements",
     "Elements added concurrently are all counted, including those added on both sides of a network partition. A value "
     "takes 12 KiB from its first element.",
     LEAF},
    {"pfcount", run_pfcount, -2, COMMAND_READONLY | COMMAND_MAY_REPLICATE, GROUP_HYPERLOGLOG,
     ALL_KEYS(KEY_RW | KEY_ACCESS), NULL, "2.8.9", "Estimates the number of distinct elements across keys",
     "O(N) for N keys", "The standard error is about 0.8%. " NOTE_READS_TOGETHER, LEAF},
    {"pfmerge", run_pfmerge, -2, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_HYPERLOGLOG,
     ALL_KEYS(KEY_RW | KEY_ACCESS | KEY_INSERT), NULL, "2.8.9", "Merges HyperLogLogs into the first key",
     "O(N) for N keys", NOTE_ATOMIC, SOURCES_BEHIND_FIRST(KEY_RO | KEY_ACCESS)},
};

const struct command_part hyperloglog_command_part = PART_OF_ROWS(rows);
