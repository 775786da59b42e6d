/* Serves the operations that are not one request at a key's coordinator. The router (routing/router.h) has brought
 * each of them to the shard that its kind calls for. */
#include "coordinator/coordinator.h"
#include "coordinator/locks/node_reads.h"
#include "core/steps.h"
#include "members/settings/flush.h"
#include "members/settings/keyspaces.h"
#include "admin/operator.h"
#include "members/tables/table_changes.h"
#include "queries/list_operation.h"
#include "queries/publish.h"
#include "queries/remote_copies.h"
#include "shared/shard_state.h"
#include "transactions/commit/settle.h"
#include "transactions/commit/leader_answers.h"
#include "transactions/commit/participant.h"
#include "transactions/commit/redo.h"
#include "transactions/transaction_queue.h"
#include "transactions/transactions.h"
#include "wire/operation.h"

/* The answer has a buffer of its own, because a front end may submit an operation that uses the shard's. */
static void ask_listeners(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct buffer answer = {0};
    const bool is_known = listeners_ask(shard, operation->value, &answer);
    const struct result result = {.outcome = is_known ? OUTCOME_DONE : OUTCOME_REFUSED, .object = buffer_view(&answer)};
    origin_answer(shard, origin, &result);
    buffer_release(&answer);
}

typedef void operation_server(struct shard *shard, const struct operation *operation, const struct origin *origin);

static operation_server *const servers[OPERATION_KIND_COUNT] = {
    [OPERATION_STORE] = transactions_begin,
    [OPERATION_PROGRAM] = transaction_queue_submit,
    [OPERATION_CALL] = listeners_call,
    [OPERATION_INSPECT] = coordinator_begin_inspection,
    [OPERATION_READ_NODES] = node_reads_answer,
    [OPERATION_TRANSFER_STEP] = node_reads_answer,
    [OPERATION_SETTLE] = settle_begin,
    [OPERATION_REDO] = redo_serve,
    [OPERATION_COMMIT_STEP] = participant_take_step,
    [OPERATION_ASK_LEADER] = leader_answers_take,
    [OPERATION_FLUSH] = flush_begin,
    [OPERATION_KEYSPACES] = keyspaces_begin,
    [OPERATION_MEMBERS] = members_asked,
    [OPERATION_TABLE] = table_changes_begin,
    [OPERATION_WAIT] = remote_copies_await,
    [OPERATION_LIST] = list_operation_serve,
    [OPERATION_PUBLISH] = publish_begin,
    [OPERATION_THREAD] = ask_listeners,
};

void shard_dispatch(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    ENSURE(servers[operation->kind] != NULL);
    servers[operation->kind](shard, operation, origin);
}
