#include "wire/members/entry_message.h"

#include "base/codec.h"

void message_encode_entry_vote(struct buffer *buffer, const struct entry_vote *vote) {
    size_t frame = frame_begin(buffer, MESSAGE_ENTRY_VOTE);
    write_u8(buffer, (uint8_t)vote->fitness);
    write_u8(buffer, vote->is_confirmed ? 1 : 0);
    write_bytes(buffer, view_of(vote->choice.bytes, sizeof(vote->choice.bytes)));
    frame_end(buffer, frame);
}

bool message_decode_entry_vote(struct view body, struct entry_vote *ret_vote) {
    struct reader reader = reader_of(body);
    const uint8_t fitness = read_u8(&reader);
    const uint8_t is_confirmed = read_u8(&reader);
    struct node_id choice;
    read_into(&reader, choice.bytes, sizeof(choice.bytes));
    if (!reader_finished(&reader) || fitness > FITNESS_READY || is_confirmed > 1) {
        return false;
    }
    *ret_vote = (struct entry_vote){(enum fitness)fitness, is_confirmed == 1, choice};
    return true;
}
