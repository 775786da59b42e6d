#include "wire/log/vote_message.h"

#include "wire/frame.h"

enum { WANTS_ROOT = 1 << 7 };
enum { KIND_MASK = 0x3, IS_IN_SYNC = 1 << 2, HAS_PROMISE = 1 << 3, HAS_ROOT = 1 << 4, MAY_LACK_UNSYNCED = 1 << 5 };
enum { HAS_LEASE_HOLDERS = 1 << 6 };

void ballot_encode(struct buffer *buffer, const struct leader_ballot *ballot) {
    const size_t begun = frame_begin(buffer, MESSAGE_BALLOT);
    write_u8(buffer, (uint8_t)((uint8_t)ballot->kind | (ballot->wants_root ? WANTS_ROOT : 0)));
    write_u16(buffer, ballot->partition.value);
    write_varint(buffer, ballot->id);
    write_varint(buffer, ballot->placement_mark);
    if (ballot->kind == BALLOT_ELECT) {
        term_write(buffer, &ballot->term);
    }
    (void)frame_end(buffer, begun);
}

bool ballot_decode(struct view body, struct leader_ballot *ret_ballot) {
    struct reader reader = reader_of(body);
    const uint8_t first = read_u8(&reader);
    struct leader_ballot ballot = {.kind = (enum ballot_kind)(first & ~WANTS_ROOT),
                                   .wants_root = (first & WANTS_ROOT) != 0};
    ballot.partition.value = read_u16(&reader);
    ballot.id = read_varint(&reader);
    ballot.placement_mark = read_varint(&reader);
    if (ballot.kind == BALLOT_ELECT) {
        ballot.term = term_read(&reader);
    }
    if (!reader_finished(&reader) || ballot.kind < BALLOT_PRE_VOTE || ballot.kind > BALLOT_TAKE_OVER) {
        return false;
    }
    *ret_ballot = ballot;
    return true;
}

void vote_encode(struct buffer *buffer, const struct vote *vote) {
    const size_t begun = frame_begin(buffer, MESSAGE_VOTE);
    write_u8(buffer, (uint8_t)((uint8_t)vote->kind | (vote->is_in_sync ? IS_IN_SYNC : 0) |
                               (vote->has_promise ? HAS_PROMISE : 0) | (vote->has_root ? HAS_ROOT : 0) |
                               (vote->may_lack_unsynced ? MAY_LACK_UNSYNCED : 0) |
                               (vote->lease_holders != 0 ? HAS_LEASE_HOLDERS : 0)));
    write_u16(buffer, vote->partition.value);
    write_varint(buffer, vote->id);
    if (vote->lease_holders != 0) {
        write_u8(buffer, vote->lease_holders);
    }
    if (vote->has_promise) {
        term_write(buffer, &vote->promise);
    }
    if (vote->has_root) {
        write_digest(buffer, vote->root);
    }
    (void)frame_end_with(buffer, begun, vote->log);
}

bool vote_decode(struct view body, struct vote *ret_vote) {
    struct reader reader = reader_of(body);
    const uint8_t first = read_u8(&reader);
    struct vote vote = {.kind = (enum vote_kind)(first & KIND_MASK),
                        .is_in_sync = (first & IS_IN_SYNC) != 0,
                        .may_lack_unsynced = (first & MAY_LACK_UNSYNCED) != 0,
                        .has_promise = (first & HAS_PROMISE) != 0,
                        .has_root = (first & HAS_ROOT) != 0};
    vote.partition.value = read_u16(&reader);
    vote.id = read_varint(&reader);
    vote.lease_holders = (first & HAS_LEASE_HOLDERS) != 0 ? read_u8(&reader) : 0;
    if (vote.has_promise) {
        vote.promise = term_read(&reader);
    }
    if (vote.has_root) {
        vote.root = read_digest(&reader);
    }
    struct log_image image;
    vote.log = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || first >= 2 * HAS_LEASE_HOLDERS || (vote.log.size > 0 && !log_image_decode(vote.log, &image))) {
        return false;
    }
    *ret_vote = vote;
    return true;
}
