/* Decides where a transaction runs, and builds its operation. Commands describe their transaction in a request, and
 * leave its flags to this module. The planner is a pure function of that request.
 *
 * A transaction in one slot is cheapest at that slot's coordinator. A transaction on several slots gains nothing there,
 * and the failure of that node would leave it in doubt. It therefore runs in the client's shard, unless
 * the core moves it to its rivals in another shard of that node.
 *
 * Invariants:
 * - Only a transaction at the client's node may take many steps or fall back to single commands.
 * - A transaction whose payload does not fit into a message between nodes is not forwarded. */
#ifndef GRAMME_FRONT_TRANSACTIONS_TRANSACTION_PLAN_H
#define GRAMME_FRONT_TRANSACTIONS_TRANSACTION_PLAN_H

#include "ring/slot.h"
#include "wire/operation.h"

struct transaction_request {
    struct view key;     /* the stored name of its first key */
    struct view payload; /* encoded: wire/transactions/script_message.h, or a recipe (types/recipe.h) */
    bool is_bulk;        /* a pipeline, with or without MULTI, or an MSET or DEL: it may have very many keys */
    bool may_split; /* if it exceeds a limit, the caller runs it in parts. Only with `is_bulk`, and never for EXEC */
    bool is_recipe;
    bool if_absent;        /* a recipe that must not replace an existing key */
    bool uses_other_keys;  /* besides `key` */
    bool spans_slots;      /* its keys, including watched keys, are in several slots */
    bool must_run_locally; /* it names no key, selects a database, or may need a transfer */
    bool may_be_throttled; /* it has neither scripts nor watched keys */
    bool has_few_keys;     /* a pipeline with few distinct keys, which is as cheap to forward as a short transaction */
    bool is_read_only;
    bool may_skip_read; /* it only sets or adds, so it can run without a read quorum */
    bool allows_oom;    /* a script with the flag allow-oom */
};

enum transaction_route {
    TRANSACTION_FORWARDED, /* to the coordinator of its first key */
    TRANSACTION_LOCAL,     /* it runs in the client's shard */
    TRANSACTION_THROTTLED, /* it runs in the client's shard, once that shard has room for its locks */
};

struct transaction_plan {
    enum transaction_route route;
    struct operation operation; /* borrows the request's key and payload */
};

struct transaction_plan transaction_plan(const struct transaction_request *request);

#endif
