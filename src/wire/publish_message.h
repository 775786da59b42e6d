/* What clients publish, on its way to the shards of its subscribers (queries/publish.h). */
#ifndef GRAMME_WIRE_PUBLISH_MESSAGE_H
#define GRAMME_WIRE_PUBLISH_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"

enum publish_message_kind {
    MESSAGE_PUBLISH = 94,      /* one message without an answer, between regions */
    MESSAGE_SHOWN = 96,        /* within a node: the payload is a note (core_send_note()) */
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

void message_encode_publish(struct buffer *buffer, enum publish_message_kind kind,
                            const struct message_publish *message);
bool message_decode_publish(struct view body, struct message_publish *ret_message);

struct message_publication {
    struct node_id origin;
    uint64_t run;     /* the origin's incarnation */
    uint64_t number;  /* rises within that */
    bool only_counts; /* nothing is delivered */
    struct view series;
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

#endif
