/* Sends objects to a cluster: many at once, answered in order, sent again while nodes are busy or out of reach. What is
 * sent twice is there once (apply/apply.c), so nothing is lost by sending again. */
#ifndef GRAMME_CLI_RESTORE_SENDER_H
#define GRAMME_CLI_RESTORE_SENDER_H

#include "base/codec.h"
#include "base/identity.h"
#include "cli/address.h"
#include "cli/restore/report.h"
#include "cli/restore/room.h"
#include "server/network/client.h"

enum { RESTORE_WHY_SIZE = 256 };

struct restore_request {
    struct partition partition; /* in the backup */
    bool is_checked;            /* wire/operations/restore_message.h */
    struct view key;
    struct view object;
};

/* The keys of checked requests that the cluster has not merged, each once. */
struct declined_keys {
    struct buffer requests; /* without their objects */
    size_t last;            /* the offset of the last one */
    uint64_t count;
};

/* Returns false after the last one. */
bool restore_request_read(struct reader *requests, struct restore_request *ret_request);

struct restore {
    struct client client;
    struct address *nodes; /* owned; the first is the one that was named */
    size_t node_count;
    size_t node; /* that is spoken to */
    bool is_connected;
    struct buffer batch; /* of requests */
    uint32_t count;      /* in the batch */
    struct buffer left;  /* of the batch, to be sent again */
    struct buffer requests;
    int64_t patience_ms; /* with a cluster that takes nothing */
    struct declined_keys deleted;
    struct declined_keys kept;
    uint64_t again;
    uint64_t failed;
    char why[RESTORE_WHY_SIZE]; /* of the first failure */
    struct restore_report *report;
    struct restore_room room;
};

void restore_init(struct restore *restore, const struct address *address, struct restore_report *report,
                  uint32_t timeout_s);
void restore_release(struct restore *restore);
/* Learns the members, and the cluster's id as text; false, with client.error. */
bool restore_begin(struct restore *restore, char ret_cluster[64]);
/* False when no node takes it any more: client.error says why of the last. */
bool restore_add(struct restore *restore, const struct restore_request *request);
/* Records that the key is not restored, and why. */
void restore_fail_key(struct restore *restore, struct view key, struct view why);
bool restore_flush(struct restore *restore);
/* Asks any node, the next one should this one be gone. */
bool restore_ask(struct restore *restore, const struct view *words, size_t count, const struct resp_reply **ret_reply);
/* A number in INFO, or 0 if it cannot be read. */
uint64_t restore_ask_info(struct restore *restore, const char *name);

#endif
