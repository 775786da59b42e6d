/* One shard's part in a commit poll (wire/transactions/commit_poll.h). A backup pauses commits while the nodes open
 * their snapshots, so that it has each transaction whole or not at all (store/backup_cut.h). Fallback nodes also keep
 * their delivered hints meanwhile, because a write that moves between two nodes could be in neither snapshot.
 *
 * A pause only makes it likely that nothing commits. It ends by itself, and a transaction that has used half of its
 * time ignores it, so no client gets an error because of a backup. The backup finds out from the fingerprints.
 *
 * Invariant: if two reports of a shard have the same fingerprint and the first is not committing, then the shard has
 * not begun a commit, written a batch, kept a redo record, appended a transaction's entry or handed a hint off
 * between them. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_PAUSE_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_PAUSE_H

#include "wire/transactions/commit_poll.h"

struct shard;
struct transaction;

struct commit_activity commit_pause_poll(struct shard *shard, enum poll_verb verb, uint32_t pause_ms);
bool commit_pause_holds_back(const struct shard *shard, const struct transaction *transaction);

#endif
