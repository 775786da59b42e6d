#include "consensus/acceptor.h"

#include "base/numbers.h"
#include "replica/replica.h"
#include "replica/sync/informed.h"
#include "shared/shard_state.h"

/* A leader needs far less than this to retire an entry. */
enum { LINGER_MS = 2000 };
/* Larger entries are retired without delay, because each checkpoint stores those that are left. */
enum { IDLE_ENTRY_BYTES_MAX = 4096 };
/* A report of its own costs two more sections, and under load most partitions have another write within this time. */
enum { IDLE_REPORTS_PER_TICK = 16, IDLE_REPORT_MS = 500 };

struct acceptor *acceptor_of(const struct shard *shard, struct partition partition) {
    struct acceptor *all = shard->acceptors->of;
    const bool exists = all != NULL && partition.value < ring_partition_count(shard->ring);
    return exists && all[partition.value].state == ACCEPTOR_READY ? &all[partition.value] : NULL;
}

bool acceptor_is_in_sync(const struct shard *shard, struct partition partition) {
    return replica_is_informed(shard, NULL, partition);
}

bool acceptor_may_lack_unsynced(const struct shard *shard, const struct acceptor *acceptor) {
    return shard->informed->had_unsynced_keys && !acceptor->has_followed;
}

/* A former replica still answers a leader that has an earlier ring. */
bool acceptor_may_vote(const struct shard *shard, struct partition partition, uint64_t placement_mark) {
    if (acceptor_of(shard, partition) == NULL) {
        return false;
    }
    const uint64_t own_mark = ring_placement_mark(shard->ring, partition);
    if (replica_role(shard, partition) == ROLE_FORMER) {
        return placement_mark < own_mark && !shard->replica->former_is_closed;
    }
    return placement_mark <= own_mark;
}

struct view acceptor_image(struct shard *shard, const struct acceptor *acceptor) {
    buffer_clear(&shard->acceptors->image);
    partition_log_encode(&acceptor->log, &shard->acceptors->image);
    return buffer_view(&shard->acceptors->image);
}

void acceptor_note_activity(struct shard *shard, struct acceptor *acceptor) {
    struct acceptors *acceptors = shard->acceptors;
    if (!partition_log_has_entries(&acceptor->log)) {
        list_remove_if_linked(&acceptor->open);
        return;
    }
    acceptor->lingers_from = instant_after_ms(shard_now(shard), LINGER_MS);
    acceptors->first_lingering.ns = min_u64(acceptors->first_lingering.ns, acceptor->lingers_from.ns);
    if (!list_node_linked(&acceptor->open)) {
        list_push_back(&acceptors->open, &acceptor->open);
    }
}

static void hold_epoch(struct shard *shard, struct acceptor *acceptor, uint64_t epoch) {
    acceptor->stored.oldest_epoch = min_u64(acceptor->stored.oldest_epoch, epoch);
    shard->acceptors->oldest_epoch = min_u64(shard->acceptors->oldest_epoch, epoch);
}

/* A flush must remove the log's writes and all after a rewind, even if their leader has lost its clock. */
static void observe_head(struct shard *shard, const struct log_head *head) {
    if (head->time.ms > shard->acceptors->latest_time.ms) {
        shard->acceptors->latest_time = head->time;
    }
    if (head->rewind_count > 0) {
        clock_advance(&shard->clock, head->rewinds[head->rewind_count - 1].written_until);
    }
    clock_observe(&shard->clock, shard_wall(shard), head->latest);
}

void acceptor_replace_log(struct shard *shard, struct acceptor *acceptor, const struct log_image *image) {
    ENSURE(!acceptor->is_merging);
    if (term_compare(&image->head.term, &acceptor->log.head.term) != 0) {
        acceptor->following = (struct following){0};
    }
    acceptor->commit = 0;
    acceptor->retired = 0;
    partition_log_replace(&acceptor->log, image, shard_now(shard));
    hold_epoch(shard, acceptor, partition_log_oldest_epoch(&acceptor->log));
    observe_head(shard, &acceptor->log.head);
    acceptor_note_activity(shard, acceptor);
}

bool acceptor_apply(struct shard *shard, struct acceptor *acceptor, struct view bytes) {
    struct log_change change;
    if (!log_change_decode(bytes, &change)) {
        return false;
    }
    partition_log_apply(&acceptor->log, &change, bytes, shard_now(shard));
    if (change.kind == LOG_PREPARE || change.writes.size > 0) {
        hold_epoch(shard, acceptor, change.epoch);
    }
    observe_head(shard, &acceptor->log.head);
    acceptor_note_activity(shard, acceptor);
    return true;
}

void acceptor_mark_unreported(struct shard *shard, struct acceptor *acceptor) {
    if (!list_node_linked(&acceptor->unreported) || !acceptor->is_report_due) {
        list_remove_if_linked(&acceptor->unreported);
        list_push_back(&shard->acceptors->unreported, &acceptor->unreported);
        acceptor->is_report_due = true;
    }
}

void acceptor_report_at_tick(struct shard *shard, struct acceptor *acceptor) {
    if (!list_node_linked(&acceptor->unreported)) {
        list_push_back(&shard->acceptors->unreported_idle, &acceptor->unreported);
        acceptor->is_report_due = false;
        acceptor->idle_since = shard_now(shard);
    }
}

void acceptor_report_merges(struct shard *shard, struct acceptor *acceptor) {
    (acceptor->log.entry_bytes > IDLE_ENTRY_BYTES_MAX ? acceptor_mark_unreported : acceptor_report_at_tick)(shard,
                                                                                                            acceptor);
}

void acceptors_release_idle_reports(struct shard *shard) {
    uint32_t count = 0;
    LIST_FOR_EACH_SAFE (struct acceptor, acceptor, unreported, &shard->acceptors->unreported_idle) {
        if (++count > IDLE_REPORTS_PER_TICK && !shard_has_elapsed(shard, acceptor->idle_since, IDLE_REPORT_MS)) {
            return;
        }
        acceptor_mark_unreported(shard, acceptor);
    }
}

void acceptors_schedule(struct shard *shard) {
    struct timer *timer = &shard->acceptors->run.timer;
    if (!timer_is_scheduled(timer)) {
        timers_schedule(&shard->timers, timer, instant_after_ns(shard_now(shard), 1));
    }
}
