/* How the thread that answers visitors (server/monitor/monitor.h) comes to know what the shards know, without their
 * waiting for it: it asks, and each loop lays what it has to tell (core/snapshot.h) on a seat of its own, as soon as it
 * has its next turn. A loop that is busy for long keeps nobody waiting: what it told last is still there. */
#ifndef GRAMME_SERVER_MONITOR_WATCH_H
#define GRAMME_SERVER_MONITOR_WATCH_H

#include "base/buffer.h"
#include "ring/ring.h"

struct loop;
struct node;
struct table_metrics;
struct watch;

struct watch *watch_new(uint32_t shard_count);
void watch_free(struct watch *watch); /* NULL: nothing */

/* Readable when a loop has answered; reading it is up to who waits. */
int watch_descriptor(const struct watch *watch);
/* Asks all loops. False while there are none. */
bool watch_ask(struct watch *watch, struct node *node);
/* So many have answered what was asked last. */
uint32_t watch_answered(const struct watch *watch);
/* What the shard told last replaces the text, which stays as it is when there is nothing newer. Of the first, the ring
 * too: to be freed, like the one that it replaces. The shard's new DynamoDB counts are added to `tables`. */
void watch_take(struct watch *watch, uint32_t shard, struct buffer *text, struct ring **ring,
                struct table_metrics *tables);

/* On the loop's thread, whenever it was woken. */
void watch_answer(struct loop *loop);

#endif
