/* A connection on which one Redis server reports its changes, either as to a replica or as keyspace notifications.
 *
 *      PSYNC:       AWAITING_SYNC -> AWAITING_SNAPSHOT -> SKIPPING_SNAPSHOT -> REPLICATING
 *      PSUBSCRIBE:  SUBSCRIBED
 *
 * Any state can lead to LOST. The snapshot is discarded, because the import reads keys with DUMP. */
#ifndef GRAMME_CLI_FOLLOW_FEED_H
#define GRAMME_CLI_FOLLOW_FEED_H

#include "cli/follow/changes.h"
#include "cli/remote/remote.h"
#include "rdb/format.h"

enum feed_state {
    FEED_AWAITING_SYNC,
    FEED_AWAITING_SNAPSHOT,
    FEED_SKIPPING_SNAPSHOT,
    FEED_REPLICATING,
    FEED_SUBSCRIBED,
    FEED_LOST
};

struct feed {
    struct feed *next;
    struct remote *source;
    struct remote_node *node;
    struct changes *changes;
    struct client client;
    struct client probe; /* asks whether the server is shutting down, which a replica's connection cannot do */
    enum feed_state state;
    struct stream_position position; /* of what has arrived; in a subscription, the offset counts the replies to PING */
    uint64_t database;
    uint64_t snapshot_bytes_left; /* UINT64_MAX: the snapshot ends with `end_mark` */
    uint8_t end_mark[RDB_END_MARK_BYTES];
    struct buffer snapshot_start;
    int64_t heard_at_ms;
    int64_t acknowledged_at_ms;
};

/* Fails the job if the server forbids this kind of feed. After other failures the feed is LOST, which sets the source's
 * `problem` and the `gap` of the changes. */
struct feed *feed_new(struct remote *source, struct remote_node *node, struct changes *changes,
                      bool uses_notifications);
void feed_free(struct feed *feed);
/* Notes the changes that have arrived. Call it often: the server drops a connection that falls far behind. */
void feed_poll(struct feed *feed);
/* Waits until all changes that the server has made so far have arrived. Returns false if the feed is LOST. */
bool feed_catch_up(struct feed *feed);

#endif
