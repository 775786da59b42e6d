/* The leaf of a node, of the kind its configuration names: one RocksDB that all shards share, or a memory leaf for
 * each. */
#ifndef GRAMME_SERVER_STORAGE_NODE_LEAF_H
#define GRAMME_SERVER_STORAGE_NODE_LEAF_H

#include "base/load/disk_space.h"
#include "base/load/memory_budget.h"
#include "server/config/config.h"
#include "store/leaf.h"

struct node_leaf;

/* Opens or makes it, with a port for each shard; NULL after a failure that has been logged. `wake` is called on any
 * thread when a shard's port has completions. */
struct node_leaf *node_leaf_open(const struct config *config, uint32_t shard_count,
                                 void (*wake)(void *self, uint32_t shard), void *self);
/* The stores above are gone. False when something failed, now or earlier. */
bool node_leaf_close(struct node_leaf *leaf);

/* FULL: the disk has no room; writes are refused, and taken again by itself when there is some. FAILED: for good, until
 * the node starts again. */
enum node_leaf_state { NODE_LEAF_OK, NODE_LEAF_FULL, NODE_LEAF_FAILED };
/* From any thread. */
enum node_leaf_state node_leaf_state(const struct node_leaf *leaf);
/* The latest measurement of the disk. From any thread. */
struct disk_space node_leaf_space(const struct node_leaf *leaf);

/* Checks the free space and for errors, every so often, from a thread that may wait for a disk. */
void node_leaf_look(struct node_leaf *leaf, bool memory_is_short);
/* NULL, or why the node should start again: that will mend it. */
const char *node_leaf_wants_start(const struct node_leaf *leaf);
/* Damage to a file was found since the leaf was opened. Reopening the leaf repairs it. */
bool node_leaf_is_damaged(const struct node_leaf *leaf);
/* It is to be closed: what waits for room on the disk fails. */
void node_leaf_give_up(struct node_leaf *leaf);

/* Opening it has repaired a damaged file, with or without a loss. */
bool node_leaf_was_repaired(const struct node_leaf *leaf);
/* Also counts what the file scrub has found since. From any thread. */
bool node_leaf_has_found_damage(const struct node_leaf *leaf);

struct leaf_port *node_leaf_port(struct node_leaf *leaf, uint32_t shard);

/* How long its disk takes at least to make a write last; 0 of what is kept in memory. From any thread, and cheap. */
uint64_t node_leaf_sync_delay_ns(const struct node_leaf *leaf);

/* Counts the large values that wait for their flush as backlog, because a flush copies each of them twice. From any
 * thread, and cheap. */
void node_leaf_report_backlog(struct node_leaf *leaf, struct memory_budget *budget);

enum { NODE_LEAF_TEXT_SIZE = 512 };
/* NULL with `storage memory`. */
struct rocksdb_leaf *node_leaf_engine(struct node_leaf *leaf);
/* See rocksdb_leaf_mark_format(). */
bool node_leaf_mark_format(struct node_leaf *leaf, char ret_text[NODE_LEAF_TEXT_SIZE]);

/* What made the leaf fail; empty when nothing did. From any thread. */
void node_leaf_failure(struct node_leaf *leaf, char ret_text[NODE_LEAF_TEXT_SIZE]);

#endif
