#include "front/commands/comparisons.h"

#include "base/hash.h"
#include "front/commands/commands.h"
#include "front/joint.h"
#include "types/type_call.h"

enum { DIGEST_DIGITS = 16 };

/* Clients can compute it too: it is the 64-bit XXH3 hash of the value. */
static struct view digest_of(struct view value, struct arena *arena) {
    uint8_t *digits = arena_take(arena, DIGEST_DIGITS);
    uint64_t hash = hash64(value, 0);
    for (size_t i = DIGEST_DIGITS; i-- > 0; hash >>= 4) {
        digits[i] = (uint8_t) "0123456789abcdef"[hash & 15];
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

/* The pending command's `extra`. A command in a transaction ends before its handler returns, so the views can point
 * into its arguments. */
struct compared_write {
    struct comparison comparison;
    struct operation write;
};

static const struct compared_write *write_of(const struct answer *answer) {
    return (const struct compared_write *)(const void *)answer->pending->extra.data;
}

static bool is_delete(const struct answer *answer) {
    return (write_of(answer)->write.flags & OPERATION_TOMBSTONE) != 0;
}

static bool refuse(struct answer *answer, struct view error) {
    answer_count_failure(answer, OUTCOME_REFUSED, error);
    return false;
}

/* As in Redis, a malformed comparison is an error only if the key exists. */
static bool comparison_holds(struct answer *answer, const struct value *value) {
    const struct comparison comparison = write_of(answer)->comparison;
    const bool wants_equal = comparison.kind == IF_EQUAL || comparison.kind == IF_DIGEST_EQUAL;
    if (value == NULL) {
        return !wants_equal && !is_delete(answer);
    }
    if (value_is_element(value)) {
        return refuse(answer, answer->pending->command->run == run_delex
                                  ? VIEW("ERR Key should be of string type if conditions are specified")
                                  : VIEW(TYPE_WRONG));
    }
    if (comparison.kind == COMPARE_NOTHING) {
        return refuse(answer, VIEW("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"));
    }
    if (comparison.kind == IF_EQUAL || comparison.kind == IF_NOT_EQUAL) {
        return view_equal(value->bytes, comparison.operand) == wants_equal;
    }
    if (comparison.operand.size != DIGEST_DIGITS) {
        return refuse(answer, VIEW("ERR must be exactly 16 hexadecimal characters"));
    }
    return view_equal_ignoring_case(comparison.operand, digest_of(value->bytes, answer->arena)) == wants_equal;
}

static bool write_if_it_holds(struct answer *answer, struct operation *ret_operation) {
    if (answer->part > 0) {
        answer_count(answer);
        return false;
    }
    const struct value *value = answer_count_shown(answer);
    *ret_operation = write_of(answer)->write;
    return answer->pending->tally.failed == 0 && comparison_holds(answer, value);
}

/* For SET with GET, the last result has the old value, whether it is that of the read or of the write. */
static void finish_compared(struct answer *answer) {
    const bool has_written = answer->part > 0;
    const bool returns_old = (write_of(answer)->write.flags & OPERATION_RETURN_OLD) != 0;
    const struct value *old = NULL;
    if (!answer_all_good(answer) || (returns_old && !answer_string(answer, &old))) {
        return;
    }
    if (is_delete(answer)) {
        resp_write_integer(answer->reply, has_written ? 1 : 0);
    } else if (old != NULL) {
        resp_write_bulk(answer->reply, old->bytes);
    } else if (has_written && !returns_old) {
        resp_write_simple(answer->reply, VIEW("OK"));
    } else {
        resp_write_null(answer->reply, answer->pending->protocol);
    }
}

void compare_and_write(struct call *call, struct comparison comparison, const struct operation *write) {
    static const struct pending_kind kind = {.next = write_if_it_holds, .finish = finish_compared};
    const struct compared_write compared = {comparison, *write};
    if (!call_value_fits(call, write->value)) {
        return;
    }
    if (call->session->is_on_copies) {
        call_submit_with(call, &kind, view_of(&compared, sizeof(compared)),
                         &(struct operation){.kind = OPERATION_READ, .key = write->key});
    } else {
        joint_run_on_key(call);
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
