/* The peers' part in elections and logs. Each peer grants every ballot, and stores and merges every change. */
#include "consensus/election.h"
#include "consensus/leader.h"
#include "coordinator/coordinator.h"
#include "core/shard.h"
#include "core_harness.h"
#include "links/lane.h"
#include "replica/label.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"

/* ---- lines ---- */

static void print_changes(struct rig *rig, struct view payload) {
    static const char *const kinds[] = {
        [LOG_WRITE] = "write", [LOG_PREPARE] = "prepare", [LOG_COMMIT] = "commit",           [LOG_ABORT] = "abort",
        [LOG_UNPIN] = "unpin", [LOG_FORGET] = "forget",   [LOG_DROP_ORIGIN] = "drop origin", [LOG_TIME] = "time"};
    for (struct reader changes = reader_of(payload); reader_left(&changes) > 0;) {
        struct log_change change;
        assert_true(log_change_decode(read_sized(&changes), &change));
        print_format(&rig->log, " %s", kinds[change.kind]);
        struct reader writes = reader_of(change.writes);
        for (struct log_write write; log_write_read(&writes, &write);) {
            struct object delta = object_empty();
            assert_true(write.delta.size == 0 || object_decode(write.delta, &rig->notation.arena, &delta));
            print_format(&rig->log, " ");
            line_of_key(rig, write.key);
            print_format(&rig->log, " ");
            print_object(&rig->notation, &rig->log, &delta);
        }
    }
}

static void print_append(struct rig *rig, const struct append_section *section) {
    if ((section->flags & APPEND_WHOLE) != 0) {
        print_format(&rig->log, "whole log");
    } else if (section->payload.size > 0) {
        print_format(&rig->log, "append");
        print_changes(rig, section->payload);
    } else if ((section->flags & APPEND_ANSWER) != 0) {
        print_format(&rig->log, "confirm the term");
    } else {
        print_format(&rig->log, "committed up to %u", (unsigned)section->commit);
    }
    print_format(&rig->log, (section->flags & APPEND_UNSYNCED) != 0 ? ", unsynced" : "");
}

static void write_lines(struct rig *rig, const char *who, const struct frame *frame) {
    static const char *const ballots[] = {"", "pre-vote", "elect", "copy the vote", "resign", "take over"};
    struct reader sections = reader_of(frame->body);
    struct leader_ballot ballot;
    if (frame->kind == MESSAGE_APPEND) {
        (void)read_varint(&sections);
        for (struct append_section section; append_section_read(&sections, &section); line_end(rig)) {
            line_begin(rig, who);
            print_append(rig, &section);
        }
    } else if (frame->kind == MESSAGE_ACK) {
        (void)read_u64(&sections);
        for (struct ack_section ack; ack_section_read(&sections, &ack); line_end(rig)) {
            line_begin(rig, who);
            print_format(&rig->log, ack.kind == ACK_FOLLOWS ? "ack, durable up to %u" : "ack, does not follow",
                         (unsigned)ack.durable);
        }
    } else if (frame->kind == MESSAGE_VOTE) {
        print_format(&rig->log, "%s: vote\n", who);
    } else if (ballot_decode(frame->body, &ballot) && ballot.kind != BALLOT_COPY) {
        print_format(&rig->log, "%s: %s\n", who, ballots[ballot.kind]);
    }
}

/* ---- peers as followers ---- */

static void queue_vote(struct fake_link *fake, const struct leader_ballot *ballot) {
    if (ballot->kind != BALLOT_RESIGN && ballot->kind != BALLOT_TAKE_OVER) {
        vote_encode(
            &fake->own_answers,
            &(struct vote){.kind = VOTE_GRANTED, .partition = ballot->partition, .id = ballot->id, .is_in_sync = true});
    }
}

static uint64_t index_after(const struct append_section *section) {
    struct log_image image;
    if ((section->flags & APPEND_WHOLE) != 0) {
        assert_true(log_image_decode(section->payload, &image));
        return image.head.index;
    }
    uint64_t index = section->index;
    for (struct reader changes = reader_of(section->payload); reader_left(&changes) > 0; index++) {
        (void)read_sized(&changes);
    }
    return index;
}

static void note_time(struct rig *rig, const struct append_section *section) {
    struct reader changes = reader_of(section->payload);
    struct log_change change;
    while ((section->flags & APPEND_WHOLE) == 0 && reader_left(&changes) > 0 &&
           log_change_decode(read_sized(&changes), &change)) {
        rig->last_time = change.writes.size > 0 ? change.latest : rig->last_time;
    }
}

static void queue_ack(struct rig *rig, struct fake_link *fake, struct view append) {
    struct reader sections = reader_of(append);
    (void)read_varint(&sections);
    const size_t frame = frame_begin(&fake->own_answers, MESSAGE_ACK);
    write_u64(&fake->own_answers, rig->shard->options.run);
    for (struct append_section section; append_section_read(&sections, &section);) {
        note_time(rig, &section);
        const bool has_root = (section.flags & APPEND_HAS_ROOT) != 0;
        ack_section_add(&fake->own_answers, &(struct ack_section){.partition = section.partition,
                                                                  .root = has_root ? ROOT_SAME : ROOT_NOT_COMPARED,
                                                                  .is_in_sync = true,
                                                                  .term = section.term,
                                                                  .probe = section.probe,
                                                                  .durable = index_after(&section),
                                                                  .merged = section.commit});
    }
    assert_true(frame_end(&fake->own_answers, frame));
}

void take_log_frame(struct rig *rig, struct fake_link *fake, const char *who, const struct frame *frame) {
    struct leader_ballot ballot;
    if (rig->shows_log) {
        write_lines(rig, who, frame);
    }
    if (rig->options.keeps_messages) {
        return; /* a real peer answers */
    }
    if (frame->kind == MESSAGE_BALLOT) {
        assert_true(ballot_decode(frame->body, &ballot));
        queue_vote(fake, &ballot);
    } else if (frame->kind == MESSAGE_APPEND) {
        queue_ack(rig, fake, frame->body);
    }
}

static void give_frame(struct shard *shard, const struct source *source, const struct frame *frame) {
    switch (frame->kind) {
    case MESSAGE_VOTE:
        election_on_vote(shard, source, frame->body);
        break;
    case MESSAGE_ACK:
        leaders_on_ack(shard, source, frame->body);
        break;
    case MESSAGE_RESULT:
        router_on_result(shard, source, frame->body, frame->tagged);
        break;
    default:
        coordinator_on_read_answer(shard, source, frame->body);
    }
}

/* The answers bypass the link, where they would count as signs of life. */
static bool give_answers(struct rig *rig, struct fake_link *fake) {
    if (fake->state != FAKE_OPEN || buffer_size(&fake->own_answers) == 0) {
        return false;
    }
    const struct source source = {.lane = fake->link->lane};
    struct view bytes = buffer_view(&fake->own_answers);
    struct frame_reader reader = {0};
    shard_begin_step(rig->shard, rig->moment);
    for (struct frame frame; frame_reader_next(&reader, &bytes, &frame) == FRAME_READY;) {
        give_frame(rig->shard, &source, &frame);
    }
    frame_reader_release(&reader);
    buffer_clear(&fake->own_answers);
    return true;
}

bool followers_answer(struct rig *rig) {
    bool has_answered = false;
    for (size_t i = 0; i < RIG_LINKS && !rig->holds_acks; i++) {
        struct fake_link *fake = &rig->links[i];
        has_answered |= fake->state == FAKE_OPEN && !rig->is_silent[fake->peer - 'A'] && give_answers(rig, fake);
    }
    return has_answered;
}

void peer_acks(struct rig *rig, char peer) {
    step_begin(rig);
    for (size_t i = 0; i < RIG_LINKS; i++) {
        if (rig->links[i].peer == peer) {
            (void)give_answers(rig, &rig->links[i]);
        }
    }
    step_end(rig);
}

/* ---- a peer as the leader ---- */

static void peer_sends_section(struct rig *rig, char peer, const char *key, struct append_section section) {
    struct buffer frames = {0};
    section.partition = rig_partition(rig, key);
    section.placement_mark = ring_placement_mark(rig->ring, section.partition);
    section.term = PEER_TERM;
    section.index = rig->peer_log_index;
    const size_t frame = frame_begin(&frames, MESSAGE_APPEND);
    write_varint(&frames, LABEL_FIRST);
    append_section_add(&frames, &section);
    assert_true(frame_end(&frames, frame));
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

void peer_opens_term(struct rig *rig, char peer, const char *key) {
    struct buffer image = {0};
    rig->peer_log_index = 1;
    log_head_write(
        &image,
        &(struct log_head){.term = {PEER_TERM, rig->ids[peer - 'A'], PEER_RUN + (uint64_t)(peer - 'A')}, .index = 1});
    peer_sends_section(rig, peer, key,
                       (struct append_section){.flags = APPEND_WHOLE | APPEND_URGENT, .payload = buffer_view(&image)});
    buffer_release(&image);
}

void peer_appends(struct rig *rig, char peer, const char *key, const char *delta) {
    struct buffer change = {0};
    struct buffer changes = {0};
    log_change_write(&change, &(struct log_change){.kind = LOG_WRITE, .epoch = LABEL_FIRST});
    log_write_add(&change, &(struct log_write){rig_key_name(rig, key), notation_object_bytes(&rig->notation, delta)});
    write_sized(&changes, buffer_view(&change));
    peer_sends_section(rig, peer, key,
                       (struct append_section){.flags = APPEND_URGENT, .payload = buffer_view(&changes)});
    rig->peer_log_index++;
    buffer_release(&changes);
    buffer_release(&change);
}

void peer_commits(struct rig *rig, char peer, const char *key) {
    peer_sends_section(rig, peer, key, (struct append_section){.commit = rig->peer_log_index});
}
