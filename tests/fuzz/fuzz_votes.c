/* Arbitrary bytes as a ballot, a vote, an intent, a step of a two-phase commit, or a report of leadership. The first
 * byte says which. What decodes must stay the same when it is encoded again. */
#include "wire/frame.h"
#include "wire/leadership.h"
#include "wire/two_phase_message.h"
#include "wire/vote_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void keep_body(struct buffer *frame) {
    struct frame_reader reader = {0};
    struct frame found;
    struct view rest = buffer_view(frame);
    ENSURE(frame_reader_next(&reader, &rest, &found) == FRAME_READY);
    buffer_consume(frame, buffer_size(frame) - found.body.size);
    frame_reader_release(&reader);
}

/* Each of these returns false if the bytes are malformed. */
static bool copy_ballot(struct view bytes, struct buffer *copy) {
    struct leader_ballot ballot;
    if (!ballot_decode(bytes, &ballot)) {
        return false;
    }
    ENSURE(ballot.kind >= BALLOT_PRE_VOTE && ballot.kind <= BALLOT_TAKE_OVER);
    ballot_encode(copy, &ballot);
    keep_body(copy);
    return true;
}

static bool copy_vote(struct view bytes, struct buffer *copy) {
    struct vote vote;
    if (!vote_decode(bytes, &vote)) {
        return false;
    }
    ENSURE(vote.kind <= VOTE_ABSTAINS);
    vote_encode(copy, &vote);
    keep_body(copy);
    return true;
}

static bool copy_intent(struct view bytes, struct buffer *copy) {
    struct intent_body body;
    struct intent_write write;
    if (!intent_body_decode(bytes, &body)) {
        return false;
    }
    struct reader writes = reader_of(body.writes);
    intent_body_begin(copy, &body);
    while (intent_write_read(&writes, &write)) {
        intent_write_add(copy, &write);
    }
    ENSURE(reader_finished(&writes));
    return true;
}

static bool copy_step(struct view bytes, struct buffer *copy) {
    struct two_phase_message message;
    struct two_phase_lock lock;
    if (!two_phase_message_decode(bytes, &message)) {
        return false;
    }
    struct reader locks = reader_of(message.locks);
    two_phase_message_begin(copy, &message);
    while (two_phase_lock_read(&locks, &lock)) {
        ENSURE((lock.change.size == 0) == (two_phase_change_decode(lock.change).delta.size == 0));
        two_phase_lock_add(copy, &lock);
    }
    ENSURE(reader_finished(&locks));
    return true;
}

static bool copy_leadership(struct view bytes, struct buffer *copy) {
    struct leadership leadership;
    if (!leadership_decode(bytes, &leadership)) {
        return false;
    }
    leadership_encode(copy, &leadership);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static bool (*const copiers[])(struct view, struct buffer *) = {copy_ballot, copy_vote, copy_intent, copy_step,
                                                                    copy_leadership};
    struct buffer once = {0};
    struct buffer twice = {0};
    if (size == 0) {
        return 0;
    }
    bool (*const copy)(struct view, struct buffer *) = copiers[data[0] % (sizeof(copiers) / sizeof(copiers[0]))];
    if (copy(view_of(data + 1, size - 1), &once)) {
        ENSURE(copy(buffer_view(&once), &twice) && view_equal(buffer_view(&once), buffer_view(&twice)));
    }
    buffer_release(&once);
    buffer_release(&twice);
    return 0;
}
