/* The consumer group workload checks that no group skips an entry (G23).
 *
 * Clients add entries to a few streams, read them through two groups, claim them, and acknowledge most of what they
 * receive. An entry is *handled* once a reply has shown it to a client. The first group is never moved, so it must not
 * deliver an entry twice unless a fault explains that. XGROUP SETID sometimes rewinds the second group, which must then
 * deliver everything again.
 *
 * After healing, one client drains each group and claims what is pending. Every entry must have been handled by then.
 * That check accepts no excuse. */
#ifndef GRAMME_SIM_CLIENTS_GROUPS_H
#define GRAMME_SIM_CLIENTS_GROUPS_H

#include "sim/checkers/history.h"
#include "types/streams/stream_id.h"
#include "wire/resp/resp_reader.h"

struct client;
struct workload;

enum { GROUP_STREAMS = 3, STREAM_GROUPS = 2, GROUP_CLIENTS = 4, GROUP_READ_MAX = 3 };

enum group_action {
    ACTION_ADD,
    ACTION_CREATE,
    ACTION_REWIND,
    ACTION_READ_NEW,
    ACTION_READ_PENDING,
    ACTION_CLAIM,
    ACTION_ACKNOWLEDGE,
    ACTION_LIST,
};

struct group_request {
    enum group_action action;
    uint32_t key;
    uint32_t group;
};

struct group_client {
    struct group_request request; /* the last one */
    /* The first entries of its reply. */
    struct stream_id received[GROUP_READ_MAX];
    uint32_t received_values[GROUP_READ_MAX];
    uint32_t received_count;
};

/* What one group has done with one entry. */
struct entry_fate {
    struct instant delivered; /* when the last read began that returned it as new; 0: never */
    struct instant handled;   /* the last reply that showed it, or that confirmed its XACK */
    uint32_t open_acks;       /* an XACK without a reply may take effect at any later time */
};

struct groups {
    uint32_t first_key;
    struct entry_fate *fates; /* by value id and group */
    size_t fate_count;
    struct instant rewound[GROUP_STREAMS]; /* when the last acknowledged XGROUP SETID began */
    bool is_drained;
    struct group_request draining;
    struct stream_id claim_from; /* where the drain's next XAUTOCLAIM starts */
};

/* Adds the streams' keys to the history. */
void groups_init(struct groups *groups, struct history *history);
/* Also accepts a struct of all zeros. */
void groups_release(struct groups *groups);

/* Sends the client's next operation. */
void groups_begin(struct client *client);
/* For workload_insist(): a read lists the stream, and a write is the current step of groups_drain(). */
void groups_ask(struct client *client, uint32_t key, enum operation_name name);
void groups_take_answer(struct client *client, struct op_record *operation, const struct resp_reply *reply);
/* Drains every group and checks the result. The workload has stopped. */
void groups_drain(struct workload *workload);

#endif
