#include "transactions/execution/drafts.h"

#include "orset/staged.h"
#include "wire/limit_errors.h"
#include "wire/operations/restore_message.h"
#include "wire/transactions/transfer_message.h"

struct result draft_apply(struct draft *draft, const struct operation *operation, const struct apply_env *env) {
    struct install_request install;
    if (operation->kind != OPERATION_INSTALL) {
        return apply(draft, operation, env);
    }
    if (!install_request_decode(operation->value, &install)) {
        return result_refused(REASON_NONE, VIEW("ERR internal error: the last step of a transfer is malformed"));
    }
    struct effect clear = {.kind = EFFECT_COLLECTION, .elements = {.kind = install.kind, .replaces_all = true}};
    clear.backdated_to = operation_backdated_to(operation);
    if (!apply_effect(draft, &clear, env)) {
        return result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_HISTORY));
    }
    struct orset *set = part_open(&draft->object, env->trees, env->arena);
    const struct hybrid_time after_clear = {set->header.state.registers.greatest.value + 1};
    staged_announce(set, after_clear, install.kind, install.expires_at);
    draft->stamp.time.value++;
    draft->object = part_commit(&draft->object, set);
    draft->arrivals = UINT32_MAX;
    return (struct result){.outcome = OUTCOME_DONE};
}

uint64_t operation_staged_tree(const struct operation *operation) {
    struct install_request install;
    return operation->kind == OPERATION_INSTALL && install_request_decode(operation->value, &install) ? install.tree
                                                                                                      : 0;
}

bool draft_make_delta(const struct draft *draft, struct hybrid_time locked_at, uint64_t staged_tree,
                      struct arena *arena, struct key_delta *ret_delta) {
    *ret_delta = (struct key_delta){.locked_at = locked_at,
                                    .next_dot = draft->stamp.dot,
                                    .next_time = draft->stamp.time,
                                    .arrivals = draft->arrivals,
                                    .staged_tree = staged_tree,
                                    .object = draft->object};
    return draft->object.collection == NULL || part_delta(&draft->object, draft->trees, arena, &ret_delta->object);
}
