/* What the operations on single items share, whether they come alone, in a batch, in a transaction or as PartiQL. */
#ifndef GRAMME_DYNAMODB_OPERATIONS_ITEM_ACCESS_H
#define GRAMME_DYNAMODB_OPERATIONS_ITEM_ACCESS_H

#include "dynamodb/request/fields.h"
#include "items/statement.h"
#include "tables/programs.h"

#define CONDITION_FAILED_MESSAGE "The conditional request failed"

enum { TOKEN_BYTES_MAX = 36 };

/* An action, and what its caller wants to hear of it. */
struct item_request {
    struct action action;
    struct view table_name;
    struct expression *projection; /* of a GET */
    enum returned returned;
    bool returns_old_on_failure;
    bool is_consistent;                          /* a GET outside a transaction */
    bool is_insert;                              /* its failed condition means a duplicate item */
    struct result outcome;                       /* of the core, for a request in a batch */
    const struct throughput_limit *throttled_by; /* NULL unless a limit has kept it from running */
};

/* Reads a request that has the fields of GetItem, PutItem and so on, except ReturnValues. Returns call_is_valid(). */
bool item_request_read(struct fields fields, enum action_kind kind, struct item_request *ret_request);
/* The right of a single operation or a part of a batch. */
struct dynamodb_right item_right(enum action_kind kind, struct view table);
/* Fails the call if the reply could show the item, and the user may not read it. Call this before anything is written.
 * `reading` is the right to get the item; NULL stands for GetItem. */
bool item_request_check_returned(struct api_call *call, const struct item_request *request,
                                 const struct dynamodb_right *reading);
/* Finds its table, and checks the item or the key and the update against that. */
bool item_request_prepare(struct api_call *call, struct item_request *request);
struct view item_request_problem(struct api_call *call, const struct item_request *request);
bool item_requests_have_duplicates(struct api_call *call, const struct item_request *requests, size_t count);

/* Each of these sets the `outcome` and the action's `result` of every request. The requests are independent. */
void items_get(struct api_call *call, struct item_request *requests, size_t count);
void items_write(struct api_call *call, struct item_request *requests, size_t count);
/* All or nothing. Returns false if the call has failed. */
bool items_transact(struct api_call *call, struct item_request *requests, size_t count, struct view token);

/* After items_get() or items_write(). Fails the call unless the request has succeeded. */
bool item_request_check_outcome(struct api_call *call, const struct item_request *request);
/* What a GET has found, or what a write was asked to return. It may be missing. */
struct attribute item_request_answer(struct api_call *call, const struct item_request *request);
/* Fails the call with the reason of each request. As in DynamoDB, an empty key is a ValidationException instead. */
bool call_cancel(struct api_call *call, const struct item_request *requests, size_t count);

/* Reads ReturnItemCollectionMetrics. */
bool call_wants_collection_metrics(struct api_call *call);
/* With `by_table`, as batches and transactions report them. */
void call_write_collection_metrics(struct api_call *call, const struct item_request *requests, size_t count,
                                   bool by_table);

#endif
