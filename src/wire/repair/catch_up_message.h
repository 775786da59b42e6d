/* How a replica fetches what it lacks of a large collection (replica/collections/catch_ups.h). */
#ifndef GRAMME_WIRE_REPAIR_CATCH_UP_MESSAGE_H
#define GRAMME_WIRE_REPAIR_CATCH_UP_MESSAGE_H

#include "base/codec.h"

enum { MESSAGE_CATCH_UP = 110, MESSAGE_CATCH_UP_ANSWER = 111 };

struct message_catch_up {
    uint64_t request;
    struct partition partition;
    bool wants_cells;
    struct view key;
    struct view first; /* of the range of elements (orset/keys.h) */
    struct view end;
};

struct message_catch_up_answer {
    uint64_t request;
    uint64_t epoch;     /* under which the update was read, as for a put */
    struct view update; /* empty: the sender cannot answer. Between regions it is wrapped by compress_write() */
};

void message_encode_catch_up(struct buffer *buffer, const struct message_catch_up *message);
void message_encode_catch_up_answer(struct buffer *buffer, const struct message_catch_up_answer *message);
bool message_decode_catch_up(struct view body, struct message_catch_up *ret_message);
bool message_decode_catch_up_answer(struct view body, struct message_catch_up_answer *ret_message);

#endif
