/* MSETNX and MSETEX write all their keys or none. With several keys they run in a transaction
 * (front/transactions/joint.h). With one key they are a single write. */
#include "front/pending/answer.h"
#include "front/transactions/call_apply.h"
#include "front/commands/commands.h"

enum { CONDITIONS = OPERATION_IF_ABSENT | OPERATION_IF_PRESENT };

static bool all_keys_meet(struct call *call, size_t first, size_t end, uint32_t condition) {
    for (size_t i = first; condition != 0 && i < end; i += 2) {
        const bool exists = key_read(call, call->arguments[i], NULL) != NULL;
        if (call->has_failed || exists != (condition == OPERATION_IF_PRESENT)) {
            return false;
        }
    }
    return true;
}

static struct operation set_of(const struct call *call, size_t key, struct operation set, unsigned expiry_form) {
    set.key = call->arguments[key];
    set.value = call->arguments[key + 1];
    call_keep_duration(call, expiry_form, &set);
    return set;
}

void set_pairs(struct call *call, size_t first, size_t count, struct operation set, unsigned expiry_form) {
    static const struct pending_kind one_key_kind = {.finish = finish_with_done, .is_alone = true};
    const size_t end = first + 2 * count;
    for (size_t i = first; i < end; i += 2) {
        if (!call_key_fits(call, call->arguments[i]) || !call_value_fits(call, call->arguments[i + 1])) {
            return;
        }
    }
    if (count == 1) {
        if (!call_must_wait_alone(call)) {
            set = set_of(call, first, set, expiry_form);
            call_submit(call, &one_key_kind, 0, &set);
        }
        return;
    }
    const bool writes = all_keys_meet(call, first, end, set.flags & CONDITIONS);
    set.flags &= ~(uint32_t)CONDITIONS; /* a key can be named twice */
    for (size_t i = first; writes && i < end && !call->has_failed; i += 2) {
        const struct operation one = set_of(call, i, set, expiry_form);
        (void)key_write(call, &one);
    }
    if (!call->has_failed) {
        resp_write_integer(call->reply, writes ? 1 : 0);
    }
}

void run_msetnx(struct call *call) {
    if (call->count % 2 == 0) {
        call_wrong_arity(call, call->command);
        return;
    }
    const struct operation set = {.kind = OPERATION_PUT, .flags = OPERATION_PLAIN | OPERATION_IF_ABSENT};
    set_pairs(call, 1, call->count / 2, set, 0);
}
