/* Words of an owner that fills itself from another one (repair/filling.h): what it asks for, and what it gets. */
#ifndef GRAMME_WIRE_REPAIR_FILLING_MESSAGE_H
#define GRAMME_WIRE_REPAIR_FILLING_MESSAGE_H

#include "base/codec.h"
#include "base/compression/compress.h"
#include "base/identity.h"

enum filling_message_kind {
    MESSAGE_MEASURE = 90,    /* u16 range: how large is it? (repair/copy_estimate.h) */
    MESSAGE_RANGE_SIZE = 91, /* u16 range, varint bytes */
    MESSAGE_FILL = 92,       /* send me what you have from this place on */
    MESSAGE_PARCEL = 93,     /* some of it */
};

/* `partition` can also name the range of a partition's tree nodes, whose records are sent as they are. */
struct message_fill {
    struct partition partition;
    uint64_t pull; /* the asker's number of it, echoed */
    uint64_t place_from;
};

/* Objects in the order of their places, as a list of parcel_object. On its way it is compressed where that is shorter.
 */
struct message_parcel {
    struct partition partition;
    uint64_t pull;
    uint64_t placement_mark; /* as of a put */
    uint64_t fence;          /* as of a put */
    bool is_end;             /* there is no more */
    uint64_t place_next;     /* to be asked for next */
    struct view list;
};

struct parcel_object {
    struct view key;
    struct view object; /* canonical encoding */
};

struct message_size {
    struct partition range;
    uint64_t bytes; /* an estimate */
};

void message_encode_measure(struct buffer *buffer, struct partition range);
bool message_decode_measure(struct view body, struct partition *ret_range);
void message_encode_size(struct buffer *buffer, const struct message_size *message);
bool message_decode_size(struct view body, struct message_size *ret_message);

void message_encode_fill(struct buffer *buffer, const struct message_fill *message);
bool message_decode_fill(struct view body, struct message_fill *ret_message);

void parcel_add(struct buffer *list, const struct parcel_object *object);
/* False at the end, and at what is no object; then reader_finished() tells whether it was the end. */
bool parcel_next(struct reader *list, struct parcel_object *ret_object);

/* False: it is too long for a message, and nothing was appended. */
bool message_encode_parcel(struct buffer *buffer, const struct message_parcel *message, struct compressor *compressor);
/* The list is borrowed from the body, or from `room`, which is cleared first. False on anything malformed, the list
 * included. */
bool message_decode_parcel(struct view body, struct compressor *compressor, struct buffer *room,
                           struct message_parcel *ret_message);

#endif
