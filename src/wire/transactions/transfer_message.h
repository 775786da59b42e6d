/* The values of the operations that build a large collection in steps (transactions/execution/transfer.h).
 *
 *      elements = ([u8 0, varint expiry time of a field], sized (sized name, bytes))*
 *      step     = u8 1, varint lock, varint lease in ms, varint rank, varint cost,
 *                 sized selection                                                      SLICE; answered with elements
 *               | u8 2, u64 tree, u64 actor, varint n, u64 time, varint born, varint lease in ms, u8 kind,
 *                 u8 is last, u8 is for a log, varint rank, elements                   APPEND
 *               | u8 3, varint lease in ms, (varint lock)*                             RENEW
 *               | u8 4, u64 tree, dots                                               FIND; answered with a u8
 *      install  = u64 tree, u8 kind, varint expires at */
#ifndef GRAMME_WIRE_TRANSACTIONS_TRANSFER_MESSAGE_H
#define GRAMME_WIRE_TRANSACTIONS_TRANSFER_MESSAGE_H

#include "base/codec.h"
#include "version/object.h"

/* Limits on a step count each element as its bytes plus this, so that they also limit the number of elements. */
enum { ELEMENT_COST_BYTES = 64 };

struct listed_element {
    struct view name;
    struct view bytes;
    struct view value;           /* both, in the format of an object's value (version/element.h) */
    struct wall_time expires_at; /* 0: never */
};

static inline size_t listed_element_cost(struct view name, struct view bytes) {
    return name.size + bytes.size + ELEMENT_COST_BYTES;
}

void element_list_add(struct buffer *list, struct view name, struct view bytes);
void element_list_add_expiring(struct buffer *list, struct view name, struct view bytes, struct wall_time expires_at);
/* Returns false at the end of the list, or if it is malformed, which reader_finished() then shows. */
bool element_list_next(struct reader *list, struct listed_element *ret_element);
/* Returns false unless the list is well-formed and its elements can have that kind. */
bool element_list_check(struct view list, enum value_type kind, uint64_t *ret_count);
/* The longest start of the list that costs at most `cost_max`, but at least one element. */
struct view element_list_start(struct view list, size_t cost_max, uint64_t *ret_count);

/* Extends a lock, and reads some elements of the locked key. */
struct slice_request {
    uint64_t lock;
    uint32_t lease_ms;
    uint64_t rank;     /* of the first element, in the order of the tree */
    uint32_t cost_max; /* 0: only extend the lock */
    /* Optional: the encoded arguments of a ZRANGESTORE (types/type_call.h). `rank` then counts within its range. */
    struct view selection;
};

/* Adds elements to a replica's staged tree. */
struct append_request {
    uint64_t tree;    /* a random id, not 0 */
    struct dot first; /* of the tree's first element; the others follow without gaps */
    struct hybrid_time time;
    struct wall_time born;
    uint32_t lease_ms; /* the replica discards the tree if nothing more arrives for so long */
    enum value_type kind;
    bool is_last;
    bool is_for_log; /* the last chunk is answered when the tree is durable */
    uint64_t rank;   /* the number of elements that were sent before */
    struct view elements;
};

/* Extends the locks that any long transaction has in one partition (transactions/lock_leases.h). The answer is
 * UNCHANGED if one of them has ended. */
struct renew_request {
    uint32_t lease_ms;
    struct view locks;
};

/* Asks a replica for the tree that a committed write names (coordinator/log/tree_search.h). */
struct find_request {
    uint64_t tree;
    struct view dots; /* that the write applies (orset/dot_set.h) */
};

/* The values of both are sent. */
enum tree_finding { TREE_IS_ABSENT, TREE_IS_STAGED, TREE_IS_INSTALLED };
enum transfer_step_kind { TRANSFER_SLICE = 1, TRANSFER_APPEND = 2, TRANSFER_RENEW = 3, TRANSFER_FIND = 4 };

struct transfer_step {
    enum transfer_step_kind kind;
    union {
        struct slice_request slice;
        struct append_request append;
        struct renew_request renew;
        struct find_request find;
    };
};

void transfer_step_encode(struct buffer *buffer, const struct transfer_step *step);
/* Borrows `bytes`, and checks the elements too. */
bool transfer_step_decode(struct view bytes, struct transfer_step *ret_step);

/* Replaces a key with a staged tree. It is the key's only change in its transaction. */
struct install_request {
    uint64_t tree;
    enum value_type kind;
    struct wall_time expires_at; /* 0: never */
};

void install_request_encode(struct buffer *buffer, const struct install_request *install);
bool install_request_decode(struct view bytes, struct install_request *ret_install);

#endif
