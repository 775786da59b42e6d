#include "consensus/merging.h"

#include "base/numbers.h"
#include "consensus/log_store.h"
#include "consensus/terms.h"
#include "replica/label.h"
#include "replica/replica_answers.h"
#include "replica/sync/missed_writes.h"
#include "shared/shard_state.h"

/* More writes of one entry at a time would keep other clients waiting. */
enum { MERGE_WINDOW = 256 };
enum { SALVAGE_MS_MAX = 30000 };

void merging_continue_later(struct shard *shard, struct acceptor *acceptor) {
    if (!list_node_linked(&acceptor->mergeable)) {
        list_push_back(&shard->acceptors->mergeable, &acceptor->mergeable);
    }
    acceptors_schedule(shard);
}

static bool has_begun_all(const struct log_entry *entry) {
    return entry->merge.offset == entry->change.writes.size;
}

static void end_write(struct shard *shard, struct log_entry *entry, bool is_stored) {
    struct acceptor *acceptor = &shard->acceptors->of[entry->partition.value];
    entry->merge.has_failed |= !is_stored;
    shard->acceptors->has_merged = true;
    shard->acceptors->has_failed_merges |= entry->merge.has_failed;
    if (log_entry_end_merge(&shard->acceptors->memory, entry) && !acceptor->is_merging) {
        merging_continue_later(shard, acceptor);
    }
}

/* ---- one write ---- */

static parked_handler on_key_loaded;

static void merge_as_leader(struct shard *shard, struct log_entry *entry, const struct log_write *write) {
    const enum storage_status status = shard->leaders->host->merge(shard, entry, write);
    if (status == STORAGE_PENDING) {
        replica_park(shard, write->key, on_key_loaded, (uintptr_t)entry)->body =
            blob_copy(&shard->blobs, view_of(write, sizeof(*write)));
    } else {
        if (status == STORAGE_FOUND && entry->merge.running == 1 && has_begun_all(entry) && !entry->merge.has_failed) {
            shard->leaders->host->ship(shard, entry);
        }
        end_write(shard, entry, status == STORAGE_FOUND);
    }
}

/* The write points into its entry, which stays allocated while the merge is running. */
static void on_key_loaded(struct shard *shard, const struct parked *parked) {
    struct log_write write;
    ENSURE(parked->body.size == sizeof(write));
    memcpy(&write, parked->body.data, sizeof(write));
    merge_as_leader(shard, (struct log_entry *)(uintptr_t)parked->id, &write);
}

static void merge_as_follower(struct shard *shard, const struct acceptor *acceptor, struct log_entry *entry,
                              const struct log_write *write) {
    struct source source = acceptor->following.source;
    source.is_from_log = true;
    load_asked(shard);
    replica_put(shard, &source,
                &(struct message_put){.request = (uintptr_t)entry,
                                      .partition = acceptor->partition,
                                      .placement_mark = acceptor->following.placement_mark,
                                      .fence = acceptor->following.epoch,
                                      .key = write->key,
                                      .object = write->delta});
}

void merging_on_answer(struct shard *shard, uint64_t request, bool is_stored) {
    end_write(shard, (struct log_entry *)(uintptr_t)request, is_stored);
}

/* ---- entries ---- */

static void begin_writes(struct shard *shard, struct acceptor *acceptor, struct log_entry *entry, bool leads) {
    struct reader writes = reader_of(entry->change.writes);
    writes.position = entry->merge.offset;
    for (uint32_t count = 0; !has_begun_all(entry) && entry->merge.running < MERGE_WINDOW; count++) {
        struct log_write write;
        if (count == MERGE_WINDOW || load_step_is_full(shard)) {
            merging_continue_later(shard, acceptor);
            return;
        }
        const bool is_valid = log_write_read(&writes, &write);
        ENSURE(is_valid);
        entry->merge.offset = writes.position;
        entry->merge.running++;
        if (leads) {
            merge_as_leader(shard, entry, &write);
        } else if (write.delta.size == 0) {
            end_write(shard, entry, true);
        } else {
            merge_as_follower(shard, acceptor, entry, &write);
        }
    }
}

/* A write that keeps failing, or waits for a catch-up, must not keep the replica from its partition for ever. */
static void salvage(struct shard *shard, struct acceptor *acceptor) {
    bool is_done = true;
    acceptor->following.placement_mark = ring_placement_mark(shard->ring, acceptor->partition);
    acceptor->following.epoch = shard->label->now;
    acceptor->is_merging = true;
    for (struct log_entry *entry = NULL; (entry = partition_log_next(&acceptor->log, entry)) != NULL;) {
        begin_writes(shard, acceptor, entry, false);
        is_done = is_done && (log_entry_is_merged(entry) || shard_has_elapsed(shard, entry->since, SALVAGE_MS_MAX));
        if (!has_begun_all(entry)) {
            break;
        }
    }
    acceptor->is_merging = false;
    if (is_done) {
        log_store_end_salvage(shard, acceptor);
    }
}

/* A leader that serves has locked the keys of its entries, so no two of them have the same key. */
void merging_advance(struct shard *shard, struct acceptor *acceptor) {
    const struct leader *leader = leader_find(shard, acceptor->partition);
    const bool leads = leader_owns_log(leader);
    const bool is_in_order = !leads || leader->role < LEADER_SERVES;
    if (acceptor->is_merging) {
        merging_continue_later(shard, acceptor);
        return;
    }
    if (acceptor->state == ACCEPTOR_SALVAGING) {
        salvage(shard, acceptor);
        return;
    }
    if (!leads && acceptor->following.source.lane == NULL) {
        return;
    }
    ENSURE(acceptor->commit <= acceptor->log.head.index);
    acceptor->is_merging = true;
    for (struct log_entry *entry = partition_log_first_unmerged(&acceptor->log); entry != NULL;
         entry = ITEM_OF(list_next(&acceptor->log.entries, &entry->link), struct log_entry, link)) {
        if (entry->index <= acceptor->commit || (entry->merge.is_certain && !is_in_order)) {
            begin_writes(shard, acceptor, entry, leads);
        }
        if (is_in_order && !has_begun_all(entry)) {
            break;
        }
    }
    acceptor->is_merging = false;
    partition_log_skip_merged(&acceptor->log);
    if (!list_empty(&acceptor->log.entries) && merging_position(acceptor) > acceptor->following.merged) {
        acceptor_report_merges(shard, acceptor);
    }
}

uint64_t merging_position(const struct acceptor *acceptor) {
    const struct log_entry *unmerged = partition_log_first_unmerged(&acceptor->log);
    return unmerged != NULL ? min_u64(acceptor->commit, unmerged->index - 1) : acceptor->commit;
}

bool merging_drop_retired(struct shard *shard, struct acceptor *acceptor) {
    bool has_dropped = false;
    ENSURE(!acceptor->is_merging && acceptor->retired <= acceptor->commit);
    LIST_FOR_EACH_SAFE (struct log_entry, entry, link, &acceptor->log.entries) {
        if (entry->index > acceptor->retired || !has_begun_all(entry)) {
            break;
        }
        if (entry->merge.has_failed) {
            missed_writes_note(shard, acceptor->partition);
        }
        partition_log_drop(&acceptor->log, entry);
        has_dropped = true;
    }
    if (has_dropped) {
        log_store_note_retired(shard, acceptor);
        acceptor_note_activity(shard, acceptor);
    }
    return has_dropped;
}

bool merging_retry(struct shard *shard, struct acceptor *acceptor) {
    bool is_overdue = false;
    for (struct log_entry *entry = NULL; (entry = partition_log_next(&acceptor->log, entry)) != NULL;) {
        if (entry->merge.has_failed && entry->merge.running == 0 && has_begun_all(entry)) {
            entry->due =
                entry->due.ns != 0 ? entry->due : instant_after_ms(shard_now(shard), shard->options.deadline_ms);
            is_overdue = is_overdue || entry->due.ns <= shard_now(shard).ns;
            entry->merge.has_failed = false;
            entry->merge.offset = 0;
            merging_continue_later(shard, acceptor);
        }
    }
    return is_overdue;
}
