#include "consensus/lookahead.h"

#include "base/prefetch.h"
#include "consensus/terms.h"
#include "replica/replica_answers.h"
#include "shared/shard_state.h"

/* Enough for the key and the value of a small write. */
enum { ENTRY_BYTES = sizeof(struct log_entry) + 192, USUAL_VOTERS = 3 };

/* ---- each of these needs what the one before has loaded ---- */

static void prefetch_acceptor(const struct shard *shard, struct partition partition) {
    prefetch_bytes(&shard->acceptors->of[partition.value], sizeof(struct acceptor));
}

static void prefetch_entries(const struct acceptor *acceptor) {
    if (acceptor != NULL && !list_empty(&acceptor->log.entries)) {
        prefetch_bytes(acceptor->log.entries.head.next, sizeof(struct log_entry));
        prefetch_bytes(acceptor->log.entries.head.previous, ENTRY_BYTES);
    }
    if (acceptor != NULL && !list_empty(&acceptor->log.prepared)) {
        prefetch_bytes(acceptor->log.prepared.head.next, ENTRY_BYTES);
    }
}

/* A partition seldom has more than one write to merge at a time. */
static void prefetch_key(struct shard *shard, const struct acceptor *acceptor, uint64_t commit) {
    if (acceptor == NULL || commit <= acceptor->commit || list_empty(&acceptor->log.entries)) {
        return;
    }
    const struct log_entry *last = CONTAINER_OF(acceptor->log.entries.head.previous, struct log_entry, link);
    struct reader writes = reader_of(last->change.writes);
    struct log_write write;
    if (last->merge.offset == 0 && log_write_read(&writes, &write)) {
        replica_prefetch(shard, acceptor->partition, write.key);
    }
}

/* ---- messages ---- */

/* The id whose origin the section's first change will look up, or all zeros. */
static struct attempt_id first_id(const struct append_section *section) {
    struct reader changes = reader_of(section->payload);
    struct log_change change;
    struct receipt receipt;
    if (section->payload.size == 0 || (section->flags & APPEND_WHOLE) != 0 ||
        !log_change_decode(read_sized(&changes), &change)) {
        return (struct attempt_id){0};
    }
    struct reader receipts = reader_of(change.receipts);
    return change.kind == LOG_WRITE && receipt_read(&receipts, &receipt) ? receipt.id : change.id;
}

size_t lookahead_read_appends(struct shard *shard, struct reader *reader, struct append_section *ret_sections) {
    const struct log_memory *memory = &shard->acceptors->memory;
    struct attempt_id ids[LOOKAHEAD_SECTIONS];
    size_t count = 0;
    while (count < LOOKAHEAD_SECTIONS && append_section_read(reader, &ret_sections[count])) {
        count += ret_sections[count].partition.value < ring_partition_count(shard->ring) ? 1 : 0;
    }
    if (count == 1) {
        return count;
    }
    for (size_t i = 0; i < count; i++) {
        prefetch_acceptor(shard, ret_sections[i].partition);
        ids[i] = first_id(&ret_sections[i]);
        log_receipts_prefetch(memory, ret_sections[i].partition, ids[i], RECEIPTS_BUCKET);
    }
    for (size_t i = 0; i < count; i++) {
        prefetch_entries(acceptor_of(shard, ret_sections[i].partition));
        log_receipts_prefetch(memory, ret_sections[i].partition, ids[i], RECEIPTS_ORIGIN);
    }
    for (size_t i = 0; i < count; i++) {
        prefetch_key(shard, acceptor_of(shard, ret_sections[i].partition), ret_sections[i].commit);
        log_receipts_prefetch(memory, ret_sections[i].partition, ids[i], RECEIPTS_OLDEST);
    }
    return count;
}

static void prefetch_leader(const struct leader *leader) {
    if (leader != NULL) {
        prefetch_bytes(leader, offsetof(struct leader, progress) + USUAL_VOTERS * sizeof(struct voter_progress));
    }
}

void lookahead_partition(const struct shard *shard, struct partition partition) {
    prefetch_acceptor(shard, partition);
    prefetch_leader(leader_find(shard, partition));
}

void lookahead_leased_read(const struct shard *shard, struct partition partition) {
    const struct leader *leader = leader_find(shard, partition);
    const struct acceptor *acceptor = &shard->acceptors->of[partition.value];
    if (leader != NULL) {
        prefetch_bytes(leader, offsetof(struct leader, ready));
        prefetch_bytes(leader->progress, USUAL_VOTERS * sizeof(struct voter_progress));
        prefetch_bytes(acceptor, offsetof(struct acceptor, served_at));
        prefetch_bytes(&acceptor->log.entries, 3 * sizeof(struct list));
    }
}

size_t lookahead_read_acks(struct shard *shard, struct reader *reader, struct ack_section *ret_sections) {
    size_t count = 0;
    while (count < LOOKAHEAD_SECTIONS && ack_section_read(reader, &ret_sections[count])) {
        count += ret_sections[count].partition.value < ring_partition_count(shard->ring) ? 1 : 0;
    }
    if (count == 1) {
        return count;
    }
    for (size_t i = 0; i < count; i++) {
        lookahead_partition(shard, ret_sections[i].partition);
    }
    for (size_t i = 0; i < count; i++) {
        prefetch_entries(acceptor_of(shard, ret_sections[i].partition));
    }
    for (size_t i = 0; i < count; i++) {
        prefetch_key(shard, acceptor_of(shard, ret_sections[i].partition), ret_sections[i].durable);
    }
    return count;
}
