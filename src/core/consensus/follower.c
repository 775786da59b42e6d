#include "consensus/follower.h"

#include "base/numbers.h"
#include "consensus/leader.h"
#include "consensus/log_store.h"
#include "consensus/lookahead.h"
#include "consensus/merging.h"
#include "consensus/stream.h"
#include "links/lane.h"
#include "links/progress.h"
#include "replica/label.h"
#include "replica/sync/missed_writes.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

enum { REPORTS_AHEAD = 4 };

/* ---- sections ---- */

/* The sender of an APPEND. */
struct sender {
    const struct source *source;
    const struct peer *peer;
    uint64_t epoch;
};

/* Returns false if the image is malformed. */
static bool take_whole_log(struct shard *shard, struct acceptor *acceptor, const struct term *term, struct view bytes) {
    struct log_image image;
    if (!log_image_decode(bytes, &image) || term_compare(&image.head.term, term) != 0) {
        return false;
    }
    ENSURE(term_compare(term, &acceptor->promise) >= 0);
    if (log_head_is_later(&image.head, &acceptor->log.head)) {
        /* An opening adds one to the index. Any other entry that this replica lacks may have been retired. */
        if (image.head.index > acceptor->log.head.index + 1 || !list_empty(&acceptor->log.entries)) {
            missed_writes_note(shard, acceptor->partition);
        }
        acceptor->promise = *term;
        term_end_if_outdated(shard, leader_find(shard, acceptor->partition));
        acceptor_replace_log(shard, acceptor, &image);
        log_store_add_whole(shard, acceptor);
        acceptor_mark_unreported(shard, acceptor);
    }
    return term_compare(&acceptor->log.head.term, term) == 0;
}

/* A follower that cannot keep up with its merges leaves the rest to anti-entropy, by way of the whole log. */
static bool take_changes(struct shard *shard, struct acceptor *acceptor, const struct term *term,
                         const struct append_section *section) {
    const struct partition_log *log = &acceptor->log;
    const uint64_t before = log->head.index;
    struct reader changes = reader_of(section->payload);
    if (term_compare(&log->head.term, term) != 0 || section->index > before ||
        log->entry_bytes + section->payload.size > LOG_FOLLOWER_BYTES_MAX) {
        return false;
    }
    for (uint64_t index = section->index; index < before && reader_left(&changes) > 0; index++) {
        (void)read_sized(&changes);
    }
    const size_t first = changes.position;
    size_t end = first;
    while (reader_left(&changes) > 0 && acceptor_apply(shard, acceptor, read_sized(&changes))) {
        end = changes.position;
    }
    if (end > first) {
        log_store_add_changes(shard, acceptor, before, view_slice(section->payload, first, end - first),
                              (section->flags & APPEND_UNSYNCED) != 0);
        log_store_ask_for_flush(shard);
    }
    return end == section->payload.size;
}

static enum root_verdict compare_roots(struct shard *shard, const struct append_section *section) {
    const struct hash_tree *tree =
        (section->flags & APPEND_HAS_ROOT) != 0 ? trees_known(shard, section->partition) : NULL;
    if (tree == NULL || !acceptor_is_in_sync(shard, section->partition)) {
        return ROOT_NOT_COMPARED;
    }
    return digest_equal(tree->sum, section->root) ? ROOT_SAME : ROOT_DIFFERS;
}

static void follow(struct shard *shard, struct acceptor *acceptor, const struct sender *sender,
                   const struct append_section *section) {
    struct following *following = &acceptor->following;
    acceptor->has_followed = true;
    following->source = *sender->source;
    following->probe = max_u64(following->probe, section->probe);
    following->placement_mark = section->placement_mark;
    following->epoch = sender->epoch;
    following->is_urgent |=
        (section->flags & APPEND_URGENT) != 0 && list_node_linked(&acceptor->unreported) && acceptor->is_report_due;
    acceptor->commit = max_u64(acceptor->commit, min_u64(section->commit, acceptor->log.head.index));
    acceptor->retired = max_u64(acceptor->retired, min_u64(section->retired, acceptor->commit));
    merging_advance(shard, acceptor);
    (void)merging_drop_retired(shard, acceptor);
    acceptor_note_activity(shard, acceptor);
    following->root = compare_roots(shard, section);
    if ((section->flags & APPEND_SYNC) != 0 && list_node_linked(&acceptor->unreported)) {
        following->is_urgent = true;
        acceptor_mark_unreported(shard, acceptor);
        log_store_ask_for_sync(shard);
    }
}

static enum ack_kind take_section(struct shard *shard, const struct sender *sender,
                                  const struct append_section *section) {
    const struct term term = {section->term, sender->peer->id, sender->peer->run};
    struct acceptor *acceptor = acceptor_of(shard, section->partition);
    if (!acceptor_may_vote(shard, section->partition, section->placement_mark) || shard->log_store->is_stalled) {
        return ACK_ABSTAINS;
    }
    if (term_compare(&term, &acceptor->promise) < 0) {
        return ACK_OUTDATED;
    }
    const bool follows = (section->flags & APPEND_WHOLE) != 0 ? take_whole_log(shard, acceptor, &term, section->payload)
                                                              : take_changes(shard, acceptor, &term, section);
    if (term_compare(&term, &acceptor->promise) == 0) {
        acceptor->served_at = shard_now(shard);
    }
    if (!follows) {
        return ACK_GAP;
    }
    if (section->payload.size > 0) {
        shard_trace_peer(shard, TRACE_VOTED, sender->peer->member, NULL);
    }
    follow(shard, acceptor, sender, section);
    return ACK_FOLLOWS;
}

static void answer_at_once(struct shard *shard, const struct sender *sender, const struct append_section *section,
                           enum ack_kind kind) {
    const struct acceptor *acceptor = acceptor_of(shard, section->partition);
    struct ack_section ack = {
        .partition = section->partition, .kind = kind, .term = section->term, .probe = section->probe};
    if (kind == ACK_FOLLOWS) {
        ack.root = acceptor->following.root;
        ack.durable = acceptor->following.durable;
        ack.written = acceptor->following.written;
        ack.merged = acceptor->following.merged;
    }
    ack.is_in_sync = kind != ACK_ABSTAINS && acceptor_is_in_sync(shard, section->partition);
    ack.promise = kind == ACK_OUTDATED ? acceptor->promise.counter : 0;
    stream_add_ack(shard, sender->peer->member, &ack, true);
}

/* A message from a passed epoch could bring back a purged key. The successor of an ended process does not hold back
 * the epoch of that process's entries. */
void follower_on_append(struct shard *shard, const struct source *source, struct view body) {
    struct reader sections = reader_of(body);
    const struct lane *lane = source->lane;
    const uint64_t epoch = read_varint(&sections);
    if (lane == NULL || (lane->link != NULL && lane->link->run != lane->peer->run) ||
        epoch < label_oldest_safe(shard)) {
        return;
    }
    const struct sender sender = {source, lane->peer, epoch};
    struct append_section run[LOOKAHEAD_SECTIONS];
    for (size_t count; (count = lookahead_read_appends(shard, &sections, run)) > 0;) {
        for (const struct append_section *section = run; section < run + count; section++) {
            const enum ack_kind kind = take_section(shard, &sender, section);
            if (kind != ACK_FOLLOWS || (section->flags & APPEND_ANSWER) != 0) {
                answer_at_once(shard, &sender, section, kind);
            }
        }
    }
    streams_flush(shard);
}

/* ---- reports ---- */

struct report {
    struct ack_section ack;
    struct term term;
    bool is_urgent;
};

/* The reports that wait for one log record. It is at the start of its own memory. */
struct reports {
    struct blob memory;
    size_t stored_bytes;
    size_t count;
    struct report all[];
};

static struct report report_of(struct shard *shard, struct acceptor *acceptor, bool is_synced) {
    const struct log_head *head = &acceptor->log.head;
    const struct report report = {
        .ack = {.partition = acceptor->partition,
                .root = acceptor->following.root,
                .is_in_sync = acceptor_is_in_sync(shard, acceptor->partition),
                .term = head->term.counter,
                .probe = acceptor->following.probe,
                .durable = is_synced ? head->index : acceptor->following.durable,
                .written = head->index,
                .merged = is_synced ? merging_position(acceptor) : acceptor->following.merged},
        .term = head->term,
        .is_urgent = acceptor->following.is_urgent};
    acceptor->following.is_urgent = false;
    return report;
}

static struct reports *take_reports(struct shard *shard) {
    struct list *unreported = &shard->acceptors->unreported;
    size_t count = 0;
    LIST_FOR_EACH (const struct acceptor, acceptor, unreported, unreported) {
        count++;
    }
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct reports) + count * sizeof(struct report));
    struct reports *reports = (void *)memory.data;
    *reports = (struct reports){.memory = memory};
    LIST_DRAIN (struct acceptor, acceptor, unreported, unreported) {
        reports->all[reports->count++] = report_of(shard, acceptor, log_store_needs_sync(shard));
        if (!log_store_needs_sync(shard)) {
            acceptor_report_at_tick(shard, acceptor);
        }
    }
    return reports;
}

/* A replica that has lost its data may have copied a greater promise since, which an election has counted without these
 * changes. */
static void deliver(struct shard *shard, struct report *report) {
    struct acceptor *acceptor = acceptor_of(shard, report->ack.partition);
    if (acceptor == NULL || term_compare(&acceptor->log.head.term, &report->term) != 0 ||
        term_compare(&acceptor->promise, &report->term) > 0) {
        return;
    }
    struct following *following = &acceptor->following;
    following->durable = max_u64(following->durable, report->ack.durable);
    following->written = max_u64(following->written, report->ack.written);
    following->merged = max_u64(following->merged, report->ack.merged);
    report->ack.is_in_sync = report->ack.is_in_sync && acceptor_is_in_sync(shard, acceptor->partition);
    if (following->source.lane == NULL) {
        leader_take_ack(shard, shard->self, &report->ack);
    } else if (following->source.lane->peer->run == report->term.run) {
        stream_add_ack(shard, following->source.lane->peer->member, &report->ack, report->is_urgent);
    }
}

static void end_reports(struct shard *shard, struct reports *reports, bool is_durable) {
    for (size_t i = 0, ahead = 0; i < reports->count; i++) {
        for (; ahead < min_u64(i + REPORTS_AHEAD, reports->count); ahead++) {
            lookahead_partition(shard, reports->all[ahead].ack.partition);
        }
        struct acceptor *acceptor = acceptor_of(shard, reports->all[i].ack.partition);
        if (is_durable) {
            deliver(shard, &reports->all[i]);
        } else if (acceptor != NULL) {
            acceptor_mark_unreported(shard, acceptor);
        }
    }
    struct blob memory = reports->memory;
    blob_give(&shard->blobs, &memory);
    streams_flush(shard);
}

static void on_stored(struct shard *shard, uint64_t address, bool is_durable) {
    struct reports *reports = (struct reports *)(uintptr_t)address;
    if (!is_durable) {
        shard_note_failed_store(shard);
    }
    progress_disk_moved(shard);
    progress_answer_given(shard, reports->stored_bytes);
    end_reports(shard, reports, is_durable);
}

void follower_store_and_report(struct shard *shard) {
    if (!log_store_needs_flush(shard)) {
        return;
    }
    struct reports *reports = take_reports(shard);
    const enum storage_status status =
        log_store_flush(shard, write_token(shard, on_stored, (uintptr_t)reports), &reports->stored_bytes);
    if (status == STORAGE_PENDING) {
        progress_answer_owed(shard);
        progress_disk_owes(shard, reports->stored_bytes);
    } else {
        end_reports(shard, reports, status == STORAGE_FOUND);
    }
}
