/* Arbitrary bytes as a ballot, a vote, the sections of an APPEND or an ACK, a step of a commit, a question to a leader,
 * or a report of leadership. The first byte says which. What decodes must stay the same when it is encoded again. */
#include "wire/log/append_message.h"
#include "wire/transactions/commit_message.h"
#include "wire/frame.h"
#include "wire/log/leadership.h"
#include "wire/log/vote_message.h"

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

static bool copy_append(struct view bytes, struct buffer *copy) {
    struct reader sections = reader_of(bytes);
    for (struct append_section section; append_section_read(&sections, &section);) {
        ENSURE(section.retired <= section.commit);
        append_section_add(copy, &section);
    }
    return reader_finished(&sections);
}

static bool copy_ack(struct view bytes, struct buffer *copy) {
    struct reader sections = reader_of(bytes);
    for (struct ack_section section; ack_section_read(&sections, &section);) {
        ack_section_add(copy, &section);
    }
    return reader_finished(&sections);
}

static void copy_locks(struct view bytes, struct buffer *copy) {
    struct reader locks = reader_of(bytes);
    for (struct commit_lock lock; commit_lock_read(&locks, &lock);) {
        ENSURE((lock.change.size == 0) == (commit_change_decode(lock.change).delta.size == 0));
        commit_lock_add(copy, &lock);
    }
    ENSURE(reader_finished(&locks));
}

static bool copy_step(struct view bytes, struct buffer *copy) {
    struct commit_step step;
    if (!commit_step_decode(bytes, &step)) {
        return false;
    }
    ENSURE(step.lowest_open > 0 && step.lowest_open <= step.id.number && partition_list_count(step.partitions) > 0);
    struct reader parts = reader_of(step.parts);
    step.parts = (struct view){0};
    commit_step_write(copy, &step);
    for (struct commit_part part; commit_part_read(&parts, &part);) {
        struct buffer locks = {0};
        copy_locks(part.locks, &locks);
        commit_part_add(copy, &(struct commit_part){part.partition, part.time, buffer_view(&locks)});
        buffer_release(&locks);
    }
    ENSURE(reader_finished(&parts));
    return true;
}

static bool copy_question(struct view bytes, struct buffer *copy) {
    struct leader_question question;
    ENSURE(commit_status_of(&(struct result){.outcome = OUTCOME_DONE, .object = bytes}) <= STATUS_UNKNOWN);
    if (!leader_question_decode(bytes, &question)) {
        return false;
    }
    leader_question_write(copy, &question);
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
    static bool (*const copiers[])(struct view, struct buffer *) = {copy_ballot,     copy_vote, copy_append,  copy_step,
                                                                    copy_leadership, copy_ack,  copy_question};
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
