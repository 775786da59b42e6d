/* Takes keyspace events from the shard that raises them to the node's first shard, which publishes them
 * (queries/publish.h, docs/internals/notifications.md). The events of one shard keep their order. */
#ifndef GRAMME_CORE_LINKS_NOTIFICATIONS_H
#define GRAMME_CORE_LINKS_NOTIFICATIONS_H

#include "base/figure.h"
#include "shared/origin.h"
#include "wire/events/event_message.h"

struct shard;

/* Events that a member was sent to publish. They get their number only there, so nobody else would miss them. */
struct forwarding {
    struct instant last_at;    /* 0: none can be on their way */
    uint64_t doubted_run;      /* the member's incarnation, if a connection was lost soon afterwards; otherwise 0 */
    struct instant doubted_at; /* its other connections may outlive that one for a moment */
};

struct notifications {
    void (*publish)(struct shard *shard, const struct message_events *message); /* in the first shard */
    struct forwarding *forwardings;                                             /* by member; NULL until the first */
    bool has_loss; /* that subscribers have not been told of */
    enum event_scope loss_scope;
    struct instant loss_reported_at;
    uint64_t raised;
    uint64_t dropped;
};

void notifications_publish(struct shard *shard, struct view records);
/* Has the partition's coordinator publish the events, after it has received what this shard has sent it so far. */
void notifications_publish_at_coordinator(struct shard *shard, struct partition partition, struct view records);
/* For what happens in each region by itself: expiry and eviction. */
void notifications_publish_in_region(struct shard *shard, enum key_event event, struct view key);
/* An event will not be raised, or may have been lost. Its subscribers are disconnected within a second. */
void notifications_report_loss(struct shard *shard, enum event_scope scope);
/* MESSAGE_EVENTS. */
void notifications_receive(struct shard *shard, const struct source *source, struct view body);
void notifications_peer_lost(struct shard *shard, struct member_index member);
void notifications_tick(struct shard *shard);

void notifications_figures(const struct shard *shard, const struct figure_list *list);

#endif
