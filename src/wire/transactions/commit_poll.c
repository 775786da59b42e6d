#include "wire/transactions/commit_poll.h"

struct view poll_verb_name(enum poll_verb verb) {
    return verb == POLL_PEEK ? VIEW("peek") : verb == POLL_PAUSE ? VIEW("pause") : VIEW("resume");
}

bool commit_poll_decode(struct view bytes, struct commit_poll *ret_poll) {
    struct reader reader = reader_of(bytes);
    const uint8_t verb = read_u8(&reader);
    const uint8_t region = read_u8(&reader);
    if (!reader_finished(&reader) || verb >= POLL_VERB_COUNT) {
        return false;
    }
    *ret_poll = (struct commit_poll){(enum poll_verb)verb, region};
    return true;
}

static void write_activity(struct buffer *buffer, struct commit_activity activity) {
    write_u64(buffer, activity.fingerprint);
    write_u8(buffer, activity.is_committing);
}

static struct commit_activity read_activity(struct reader *reader) {
    const uint64_t fingerprint = read_u64(reader);
    return (struct commit_activity){fingerprint, read_u8(reader) != 0};
}

void commit_report_encode(struct buffer *buffer, const struct commit_report *report) {
    write_bytes(buffer, view_of(report->node.bytes, sizeof(report->node.bytes)));
    write_u8(buffer, report->shard_count);
    write_activity(buffer, report->activity);
    write_u32(buffer, report->lag_ms);
    write_u8(buffer, report->owes_hints);
    write_u64(buffer, report->neighbours);
}

bool commit_report_decode(struct view bytes, struct commit_report *ret_report) {
    struct reader reader = reader_of(bytes);
    read_into(&reader, ret_report->node.bytes, sizeof(ret_report->node.bytes));
    ret_report->shard_count = read_u8(&reader);
    ret_report->activity = read_activity(&reader);
    ret_report->lag_ms = read_u32(&reader);
    ret_report->owes_hints = read_u8(&reader) != 0;
    ret_report->neighbours = read_u64(&reader);
    return reader_finished(&reader) && ret_report->shard_count > 0;
}

void commit_summary_encode(struct buffer *buffer, const struct commit_summary *summary) {
    write_activity(buffer, summary->local);
    write_activity(buffer, summary->remote);
    write_u32(buffer, summary->lag_ms);
    write_u32(buffer, summary->pause_ms);
    write_u8(buffer, summary->owes_hints);
    write_u8(buffer, summary->has_other_regions);
    write_u8(buffer, 0); /* reserved */
    write_u8(buffer, summary->lacks_local_quorum);
    write_u8(buffer, summary->lacks_remote_quorum);
    write_sized(buffer, summary->nodes);
}

bool commit_summary_decode(struct view bytes, struct commit_summary *ret_summary) {
    struct reader reader = reader_of(bytes);
    ret_summary->local = read_activity(&reader);
    ret_summary->remote = read_activity(&reader);
    ret_summary->lag_ms = read_u32(&reader);
    ret_summary->pause_ms = read_u32(&reader);
    ret_summary->owes_hints = read_u8(&reader) != 0;
    ret_summary->has_other_regions = read_u8(&reader) != 0;
    (void)read_u8(&reader); /* reserved */
    ret_summary->lacks_local_quorum = read_u8(&reader) != 0;
    ret_summary->lacks_remote_quorum = read_u8(&reader) != 0;
    ret_summary->nodes = read_sized(&reader);
    return reader_finished(&reader) && ret_summary->nodes.size % sizeof(struct node_id) == 0;
}

void commit_activity_add(struct commit_activity *sum, struct commit_activity activity) {
    sum->fingerprint += activity.fingerprint;
    sum->is_committing |= activity.is_committing;
}

void commit_summary_add(struct commit_summary *sum, const struct commit_summary *summary) {
    commit_activity_add(&sum->local, summary->local);
    commit_activity_add(&sum->remote, summary->remote);
    sum->lag_ms = summary->lag_ms > sum->lag_ms ? summary->lag_ms : sum->lag_ms;
    sum->pause_ms = summary->pause_ms > sum->pause_ms ? summary->pause_ms : sum->pause_ms;
    sum->owes_hints |= summary->owes_hints;
    sum->has_other_regions |= summary->has_other_regions;
    sum->lacks_local_quorum |= summary->lacks_local_quorum;
    sum->lacks_remote_quorum |= summary->lacks_remote_quorum;
}

bool commit_summary_covers(const struct commit_summary *summary, struct node_id node) {
    for (size_t at = 0; at < summary->nodes.size; at += sizeof(node.bytes)) {
        if (memcmp(summary->nodes.data + at, node.bytes, sizeof(node.bytes)) == 0) {
            return true;
        }
    }
    return false;
}
