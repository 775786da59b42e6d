#include "front/commands/strings/comparisons.h"

#include "base/hashing/hash.h"
#include "front/pending/answer.h"
#include "front/transactions/call_apply.h"
#include "front/commands/commands.h"
#include "front/transactions/joint.h"
#include "types/type_call.h"

enum { DIGEST_DIGITS = 16 };

/* Clients can compute it too: it is the 64-bit XXH3 hash of the value. */
static struct view digest_of(struct view value, struct arena *arena) {
    uint8_t *digits = arena_take(arena, DIGEST_DIGITS);
    uint64_t hash = hash64(value, 0);
    for (size_t i = DIGEST_DIGITS; i-- > 0; hash >>= 4) {
        digits[i] = (uint8_t)"0123456789abcdef"[hash & 15];
    }
    return view_of(digits, DIGEST_DIGITS);
}

static void finish_digest(struct answer *answer) {
    const struct value *value;
    if (!answer_is_good(answer) || !answer_string(answer, &value)) {
        return;
    }
    answer_count_hit(answer, value != NULL);
    if (value != NULL) {
        resp_write_bulk(answer->reply, digest_of(value->bytes, answer->arena));
    } else {
        resp_write_null(answer->reply, answer->pending->protocol);
    }
}

void run_digest(struct call *call) {
    static const struct pending_kind kind = {.finish = finish_digest};
    call_submit(call, &kind, 0, &(struct operation){.kind = OPERATION_READ, .key = call->arguments[1]});
}

/* ---- comparing ---- */

enum comparison_kind comparison_named(struct view word) {
    static const char *const names[] = {
        [IF_EQUAL] = "ifeq", [IF_NOT_EQUAL] = "ifne", [IF_DIGEST_EQUAL] = "ifdeq", [IF_DIGEST_NOT_EQUAL] = "ifdne"};
    for (enum comparison_kind kind = IF_EQUAL; kind <= IF_DIGEST_NOT_EQUAL; kind++) {
        if (view_equal_ignoring_case(word, view_of_string(names[kind]))) {
            return kind;
        }
    }
    return COMPARE_NOTHING;
}

static bool refuse(struct call *call, struct view error) {
    call_fail(call, error);
    return false;
}

/* As in Redis, a malformed comparison is an error only if the key exists. */
static bool comparison_holds(struct call *call, struct comparison comparison, const struct value *value, bool deletes) {
    const bool wants_equal = comparison.kind == IF_EQUAL || comparison.kind == IF_DIGEST_EQUAL;
    if (value == NULL) {
        return !wants_equal && !deletes;
    }
    if (value_is_element(value)) {
        return refuse(call, call->command->run == run_delex
                                ? VIEW("ERR Key should be of string type if conditions are specified")
                                : VIEW(TYPE_WRONG));
    }
    if (comparison.kind == COMPARE_NOTHING) {
        return refuse(call, VIEW("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"));
    }
    if (comparison.kind == IF_EQUAL || comparison.kind == IF_NOT_EQUAL) {
        return view_equal(value->bytes, comparison.operand) == wants_equal;
    }
    if (comparison.operand.size != DIGEST_DIGITS) {
        return refuse(call, VIEW("ERR must be exactly 16 hexadecimal characters"));
    }
    return view_equal_ignoring_case(comparison.operand, digest_of(value->bytes, call->turn->arena)) == wants_equal;
}

void compare_and_write(struct call *call, struct comparison comparison, const struct operation *write) {
    if (!call_value_fits(call, write->value)) {
        return;
    }
    if (!call->session->is_on_copies) {
        joint_run_on_key(call);
        return;
    }
    if (!call_key_fits(call, write->key)) {
        return;
    }
    const bool deletes = (write->flags & OPERATION_TOMBSTONE) != 0;
    const bool returns_old = (write->flags & OPERATION_RETURN_OLD) != 0;
    const struct value *old = key_read(call, write->key, NULL);
    const bool has_written =
        !call->has_failed && comparison_holds(call, comparison, old, deletes) && key_write(call, write);
    if (call->has_failed) {
        return;
    }
    if (deletes) {
        resp_write_integer(call->reply, has_written ? 1 : 0);
    } else if (returns_old && old != NULL) {
        resp_write_bulk(call->reply, old->bytes);
    } else if (has_written && !returns_old) {
        call_ok(call);
    } else {
        resp_write_null(call->reply, call_protocol(call));
    }
}

/* ---- deleting ---- */

static void delete_if(struct call *call, struct comparison comparison) {
    const uint32_t flags = OPERATION_PLAIN | OPERATION_TOMBSTONE | OPERATION_IF_PRESENT;
    compare_and_write(call, comparison,
                      &(struct operation){.kind = OPERATION_PUT, .flags = flags, .key = call->arguments[1]});
}

void run_delifeq(struct call *call) {
    delete_if(call, (struct comparison){IF_EQUAL, call->arguments[2]});
}

void run_delex(struct call *call) {
    if (call->count == 2) {
        run_del(call);
    } else if (call->count == 4) {
        delete_if(call, (struct comparison){comparison_named(call->arguments[2]), call->arguments[3]});
    } else {
        call_wrong_arity(call, call->command);
    }
}
