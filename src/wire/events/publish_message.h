/* Published messages and keyspace events, on their way to the shards of their subscribers (queries/publish.h). */
#ifndef GRAMME_WIRE_EVENTS_PUBLISH_MESSAGE_H
#define GRAMME_WIRE_EVENTS_PUBLISH_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"

enum publish_message_kind {
    MESSAGE_TO_GATEWAY = 94,   /* a publication of another region, for the gateway to publish in its own */
    MESSAGE_FEED_RECEIPT = 95, /* how much of a feed a node has */
    MESSAGE_SHOWN = 96,        /* within a node: the body is a note (core_send_note()) */
    MESSAGE_TO_SEQUENCE = 181, /* a publication, for the sequencer to pass on to every node */
    MESSAGE_PUBLICATION = 182, /* a publication, for the subscribers of a node or a shard */
    MESSAGE_SUBSCRIBERS = 183, /* its answer */
};

struct message_publish {
    bool is_sharded; /* the channels of SPUBLISH are separate from those of PUBLISH */
    struct view channel;
    struct view payload;
};

/* A series of these is the value of an OPERATION_PUBLISH, and the contents of a publication. */
void published_add(struct buffer *series, const struct message_publish *message);
/* Returns false at the end, or if the series is malformed. */
bool published_read(struct reader *series, struct message_publish *ret_message);

/* Each node numbers what it publishes, in two separate feeds (queries/feed.h). */
enum feed_kind { FEED_MESSAGES, FEED_EVENTS, FEED_KINDS };

struct feed_position {
    struct node_id origin;
    uint64_t run;            /* the origin's incarnation */
    uint64_t number;         /* from 1, without gaps; 0 in a probe, which only reports `settled` */
    uint64_t settled;        /* the origin will not send the numbers up to this one again */
    uint64_t settled_age_ms; /* since that one was published */
};

enum publication_kind {
    PUBLICATION_DELIVERS,
    PUBLICATION_COUNTS, /* the subscribers, who get nothing */
    PUBLICATION_LOSS,   /* something was lost before it had a number */
};

struct message_publication {
    enum feed_kind feed;
    enum publication_kind kind;
    struct feed_position position;
    struct feed_position remote; /* where a gateway has it from; its `run` is 0 for a publication of this region */
    uint64_t age_ms;
    uint32_t channels;    /* of keyspace events (wire/events/event_message.h) */
    struct view contents; /* a series of messages, or records of events */
};

void message_encode_publication(struct buffer *buffer, enum publish_message_kind kind,
                                const struct message_publication *message);
bool message_decode_publication(struct view body, struct message_publication *ret_message);

struct message_subscribers {
    uint64_t run;
    uint64_t number;
    uint32_t count;
};

void message_encode_subscribers(struct buffer *buffer, const struct message_subscribers *message);
bool message_decode_subscribers(struct view body, struct message_subscribers *ret_message);

struct message_feed_receipt {
    enum feed_kind feed;
    uint64_t run;
    uint64_t number; /* the node needs none up to this one */
};

void message_encode_feed_receipt(struct buffer *buffer, const struct message_feed_receipt *message);
bool message_decode_feed_receipt(struct view body, struct message_feed_receipt *ret_message);

#endif
