/* Reads backups (server/storage/backup.h) of nodes of one cluster as one: each key once, with what all of them held of
 * it merged. Nothing in them is changed. */
#ifndef GRAMME_CLI_BACKUP_READER_H
#define GRAMME_CLI_BACKUP_READER_H

#include "base/identity.h"
#include "cli/backup/manifest.h"
#include "cli/restore/report.h"
#include "store/store.h"
#include "version/object.h"

enum { BACKUP_ERROR_SIZE = 1024 };

struct backup_reader;

/* Damage is skipped and added to the report, which must outlive the reader. So is a whole backup, if there are others.
 * Returns NULL, with an error, if a folder is not a backup, none can be read, or they are from different clusters. */
struct backup_reader *backup_reader_open(const char *const *folders, size_t count, struct restore_report *report,
                                         char ret_error[BACKUP_ERROR_SIZE]);

/* A node's data folder, whose store the caller has opened. */
struct open_store {
    const char *path;
    struct rocksdb_leaf *leaf;
    struct leaf_port *port;
};
/* A reader that only looks keys up, and sees what the caller writes meanwhile. It borrows the stores. Returns NULL,
 * with an error, if one has no readable metadata, or they are from different clusters. */
struct backup_reader *backup_reader_of_stores(const struct open_store *stores, size_t count,
                                              struct restore_report *report, char ret_error[BACKUP_ERROR_SIZE]);
void backup_reader_close(struct backup_reader *reader);

/* Raises this process's limit on open files as far as it may, because it opens the tables of all nodes at once. */
void backup_allow_many_files(void);
/* Reads every record of every folder, and reports a folder whose records are not those that its manifest describes. */
void backup_reader_check_digests(struct backup_reader *reader);

struct backup_folder {
    const char *path;
    struct node_id node;
    size_t members; /* of the cluster, according to the manifest */
    struct buffer manifest;
    struct buffer users; /* what ACL LIST showed; empty unless the backup was collected */
    bool is_readable;
    struct store_birth metadata; /* empty if it cannot be read */
};
size_t backup_reader_count(const struct backup_reader *reader);
const struct backup_folder *backup_reader_folder(const struct backup_reader *reader, size_t index);
/* The newest table of keyspaces in any backup, or NULL. */
const struct keyspace_table *backup_reader_keyspaces(const struct backup_reader *reader);

struct backup_copy {
    size_t folder;
    struct object object;
};

struct backup_key {
    struct view name;
    struct partition partition;
    struct object object; /* the values of the intact copies, merged; absent if there are none, or all were flushed */
    const struct backup_copy *copies; /* the intact ones */
    uint32_t copy_count;              /* 0 unless one of them has a collection part (cli/restore/collection.h) */
    struct hybrid_time flushed_until;
    uint32_t intact_copies;
    uint32_t damaged_copies;
    bool was_read_before; /* so any damage of its collection has been reported */
};
/* The next key in the order of the store; valid until the next call. False at the end. Its counters are converted.
 */
bool backup_reader_next(struct backup_reader *reader, struct backup_key *ret_key);
/* Looks up one key, which lives in the arena. Its damage is not counted, because backup_reader_next() meets it too. */
struct backup_key backup_reader_find(struct backup_reader *reader, struct partition partition, struct view name,
                                     struct arena *arena);
/* Merges one more copy into a key that was looked up. Its collection part has no stored nodes. */
void backup_reader_add_copy(const struct backup_reader *reader, struct backup_key *key, const struct object *object,
                            struct arena *arena);
/* Moves the counters that release 0.2.0 kept for elements out of the key's values, into a copy of their own. The key
 * must be neither a page nor the root of pages. */
void backup_key_convert_counters(struct backup_key *key, struct wall_time now, struct arena *arena);
/* Whether the folder has a record of the key that is not a hint, damaged or not. */
bool backup_reader_has_object(struct backup_reader *reader, size_t folder, struct partition partition,
                              struct view name);
/* The key under which a store has that record, which is valid until the next lookup, and the seed of its checksum. */
struct view backup_reader_place(struct backup_reader *reader, struct partition partition, struct view name,
                                uint64_t *ret_hash);

/* A tree node of a collection part (replica/collections/tree_nodes.h). */
struct backup_node {
    size_t folder;
    struct partition partition; /* of the key */
    uint64_t generation;
    uint64_t id;
};
/* Copies the node to the arena. False if it is missing or damaged. */
bool backup_reader_node(struct backup_reader *reader, struct backup_node node, struct arena *arena,
                        struct view *ret_node);
/* Reports that a folder's copy of the key has a missing or damaged node. */
void backup_reader_report_collection(struct backup_reader *reader, size_t folder, struct view key);

struct backup_reading {
    uint64_t records;      /* hints among them */
    uint64_t damaged;      /* passed over: what other backups hold of the key counts alone */
    uint64_t failed_reads; /* lookups that met an I/O error */
};
struct backup_reading backup_reader_figures(const struct backup_reader *reader);

#endif
