#include "cli/migrate/folders.h"

#include "base/sort.h"
#include "cli/backup/coverage.h"
#include "ring/regional_key.h"
#include "server/storage/backup.h"
#include "server/storage/old_data.h"
#include "server/security/secrecy.h"
#include "store/object_buffer.h"
#include "store/seal.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { OPEN_ATTEMPTS_MAX = 8 };

/* ---- opening ---- */

static bool add_old_name(void *self, struct view name) {
    struct data_folders *folders = self;
    folders->old_names = arena_grow(&folders->arena, folders->old_names, folders->old_name_count, sizeof(name));
    folders->old_names[folders->old_name_count++] = arena_copy(&folders->arena, name);
    return true;
}

static int compare_names(const void *a, const void *b) {
    return view_compare(*(const struct view *)a, *(const struct view *)b);
}

static void sort_old_names(struct data_folders *folders) {
    struct view *names =
        sort_stable(folders->old_names, folders->old_name_count, sizeof(*names), compare_names, &folders->arena);
    size_t kept = 0;
    for (size_t i = 0; i < folders->old_name_count; i++) {
        if (kept == 0 || !view_equal(names[kept - 1], names[i])) {
            names[kept++] = names[i];
        }
    }
    folders->old_names = names;
    folders->old_name_count = kept;
}

static bool close_store(struct open_store *store) {
    if (store->leaf == NULL) {
        return true;
    }
    rocksdb_leaf_close_port(store->port);
    const bool is_closed = rocksdb_leaf_close(store->leaf);
    store->leaf = NULL;
    return is_closed;
}

/* Opening would create a missing database, and would give new files to the wrong user. */
static bool may_open(struct job *job, const char *folder, const char *database) {
    struct stat status;
    char current[ROCKSDB_LEAF_PATH_BYTES + sizeof("/CURRENT")];
    (void)snprintf(current, sizeof(current), "%s/CURRENT", database);
    if (stat(current, &status) != 0) {
        return job_fail(job, "%s is not a node's data folder: %s: %s", folder, current, strerrordesc_np(errno));
    }
    if (status.st_uid != geteuid()) {
        return job_fail(job,
                        "%s belongs to another user, who could not read the new files; run this as that user, "
                        "for example with sudo -u '#%u'",
                        folder, (unsigned)status.st_uid);
    }
    (void)snprintf(current, sizeof(current), "%s/" BACKUP_MANIFEST, folder);
    return access(current, F_OK) != 0 ||
           job_fail(job, "%s is a backup, which 'gramme restore' reads without a migration", folder);
}

/* The scan can meet a damaged table, which opening the store again repairs. */
static bool open_and_scan(struct data_folders *folders, struct open_store *store) {
    char database[ROCKSDB_LEAF_PATH_BYTES];
    char error[ROCKSDB_LEAF_TEXT_BYTES];
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    options.writes_inline = true;
    (void)snprintf(database, sizeof(database), "%s/db", store->path);
    for (int attempt = 1; may_open(folders->job, store->path, database); attempt++) {
        store->leaf = rocksdb_leaf_open(database, &options, error);
        if (store->leaf == NULL) {
            return job_fail(folders->job,
                            "cannot open %s: %s. Check that every node is stopped, and that each folder "
                            "is named once",
                            store->path, error);
        }
        store->port = rocksdb_leaf_open_port(store->leaf, NULL, NULL);
        const struct view losses = view_trimmed(rocksdb_leaf_report(store->leaf));
        if (rocksdb_leaf_recovery(store->leaf) == ROCKSDB_LEAF_MENDED) {
            job_notify(folders->job, "%s was damaged, and has lost records:\n%.*s", store->path, (int)losses.size,
                       (const char *)losses.data);
        }
        job_progress(folders->job, "reading %s", store->path);
        if (old_data_scan(store->port, add_old_name, folders) == LEAF_DONE) {
            return true;
        }
        if (!rocksdb_leaf_is_damaged(store->leaf) || attempt == OPEN_ATTEMPTS_MAX) {
            return job_fail(folders->job, "cannot read %s; check its disk", store->path);
        }
        (void)close_store(store);
    }
    return false;
}

/* ---- the members ---- */

static struct node_id node_of(const struct data_folders *folders, size_t folder) {
    return backup_reader_folder(folders->reader, folder)->node;
}

static size_t count_folders_of(const struct data_folders *folders, struct node_id node) {
    size_t count = 0;
    for (size_t i = 0; i < folders->count; i++) {
        count += node_id_equal(node_of(folders, i), node) ? 1 : 0;
    }
    return count;
}

/* A folder that the cluster has given up may hold elements whose deletion the others have forgotten. */
static bool are_all_members(const struct data_folders *folders) {
    for (size_t i = 0; i < folders->count; i++) {
        struct member_index member;
        if (!ring_find_member(folders->ring, node_of(folders, i), &member) || !ring_is_awaited(folders->ring, member)) {
            return job_fail(folders->job,
                            "%s belongs to a node that is not a member, or was declared dead; leave it out",
                            folders->stores[i].path);
        }
        if (count_folders_of(folders, node_of(folders, i)) > 1) {
            return job_fail(folders->job,
                            "%s and another folder belong to the same node; name only the one that the "
                            "node will use",
                            folders->stores[i].path);
        }
    }
    return true;
}

static size_t report_missing_members(const struct data_folders *folders) {
    size_t missing = 0;
    for (struct member_index index = {0}; index.value < ring_member_count(folders->ring); index.value++) {
        if (ring_is_awaited(folders->ring, index) &&
            count_folders_of(folders, ring_member(folders->ring, index)->id) == 0) {
            const struct member *member = ring_member(folders->ring, index);
            char id[NODE_ID_TEXT_SIZE];
            node_id_to_text(member->id, id);
            job_notify(folders->job, "the folder of member %s (%s) is missing", id, member->client_address);
            missing++;
        }
    }
    return missing;
}

/* Without a majority, the other members could be migrated separately. Both results would then count each increment. */
static bool has_enough_members(const struct data_folders *folders, bool accepts_missing) {
    const size_t missing = folders->missing_count;
    if (missing == 0 || (accepts_missing && missing < folders->count)) {
        return true;
    }
    return job_fail(folders->job, "nothing was migrated, because the folders of %zu of %zu members are missing. %s",
                    missing, missing + folders->count,
                    missing >= folders->count
                        ? "Name the folders of all members, or restore a backup into a new cluster"
                        : "Name all folders, or pass --accept-missing if the missing ones are lost for good");
}

/* A store remembers its damaged partitions until a node has repaired them, so a repeated migration reports them too. A
 * folder that was still being filled is no sign of damage, but cannot make up for any. */
static void report_damaged_folders(const struct data_folders *folders, struct restore_report *report) {
    size_t incomplete = folders->missing_count;
    bool has_damage = false;
    for (size_t i = 0; i < folders->count; i++) {
        const struct store_birth *metadata = &backup_reader_folder(folders->reader, i)->metadata;
        const bool is_damaged =
            metadata->damaged.count > 0 || rocksdb_leaf_recovery(folders->stores[i].leaf) == ROCKSDB_LEAF_MENDED;
        has_damage = has_damage || is_damaged;
        incomplete += is_damaged || metadata->doubts_all ? 1 : 0;
    }
    if (has_damage && incomplete > ring_replica_count(folders->ring) / 2) {
        (void)restore_report_add(report, FINDING_MISSING, "damaged-folders",
                                 "too many folders are damaged or missing for the others to have every write");
    }
}

bool data_folders_open(struct data_folders *folders, struct job *job, const char *const *paths, size_t count,
                       bool accepts_missing, struct restore_report *report) {
    char error[BACKUP_ERROR_SIZE];
    *folders = (struct data_folders){.job = job, .count = count};
    folders->stores = ARENA_ZEROED(&folders->arena, struct open_store, count);
    backup_allow_many_files();
    for (size_t i = 0; i < count; i++) {
        folders->stores[i].path = paths[i];
        if (!open_and_scan(folders, &folders->stores[i])) {
            return false;
        }
        if (!secrecy_close_data(paths[i])) {
            return job_fail(job, "%s: " SECRECY_DATA_IS_OPEN, paths[i]);
        }
    }
    sort_old_names(folders);
    folders->reader = backup_reader_of_stores(folders->stores, count, report, error);
    if (folders->reader == NULL) {
        return job_fail(job, "%s", error);
    }
    folders->ring = backup_newest_ring(folders->reader);
    if (folders->ring == NULL) {
        return job_fail(job, "none of the folders has a readable list of the cluster's members");
    }
    if (!are_all_members(folders)) {
        return false;
    }
    folders->missing_count = report_missing_members(folders);
    report_damaged_folders(folders, report);
    return has_enough_members(folders, accepts_missing);
}

void data_folders_fail(struct data_folders *folders, size_t folder, const char *reason) {
    job_fail(folders->job, "cannot write to %s: %s. Fix that, and run the same command again",
             folders->stores[folder].path, reason);
}

void data_folders_close(struct data_folders *folders) {
    ring_free(folders->ring);
    if (folders->reader != NULL) {
        backup_reader_close(folders->reader);
    }
    for (size_t i = 0; i < folders->count; i++) {
        if (!close_store(&folders->stores[i])) {
            data_folders_fail(folders, i, "closing its database has failed");
        }
    }
    leaf_batch_release(&folders->batch);
    arena_release(&folders->arena);
}

/* ---- records ---- */

bool data_folders_holds(struct data_folders *folders, size_t folder, struct view key) {
    struct member_index replicas[ALL_REPLICAS_MAX];
    const uint32_t count = ring_key_replicas(folders->ring, key, replicas);
    for (uint32_t i = 0; i < count; i++) {
        if (node_id_equal(ring_member(folders->ring, replicas[i])->id, node_of(folders, folder))) {
            return true;
        }
    }
    return backup_reader_has_object(folders->reader, folder, ring_partition_of_key(folders->ring, key), key);
}

void data_folders_put(struct data_folders *folders, enum leaf_family family, struct partition partition,
                      struct view key, struct view record) {
    uint64_t hash;
    const struct view place = backup_reader_place(folders->reader, partition, key, &hash);
    if (record.size == 0) {
        leaf_batch_delete(&folders->batch, family, place);
    } else {
        seal_write(leaf_batch_put_room(&folders->batch, family, place, SEAL_BYTES + record.size), record, hash);
    }
}

/* A write to a full disk would wait for space without a word. */
static void check_room(struct data_folders *folders) {
    enum { CHECK_EVERY_BYTES = 4 * 1024 * 1024 };
    const size_t checks = folders->written_bytes / CHECK_EVERY_BYTES;
    const bool is_first = folders->written_bytes == 0;
    folders->written_bytes += buffer_size(&folders->batch.entries);
    for (size_t i = 0; i < folders->count && (is_first || folders->written_bytes / CHECK_EVERY_BYTES > checks); i++) {
        rocksdb_leaf_look_for_room(folders->stores[i].leaf, false);
        if (rocksdb_leaf_is_full(folders->stores[i].leaf)) {
            rocksdb_leaf_give_up(folders->stores[i].leaf);
            data_folders_fail(folders, i, "its disk is full");
        }
    }
}

/* A read that has failed may have left elements out of the batch. */
void data_folders_write(struct data_folders *folders, size_t folder, enum durability durability) {
    const struct open_store *store = &folders->stores[folder];
    check_room(folders);
    if (backup_reader_figures(folders->reader).failed_reads > 0) {
        job_fail(folders->job, "a read has failed; check the disks, and run the same command again");
    }
    if (job_ok(folders->job) && leaf_submit_and_wait(store->port, &folders->batch, durability) != LEAF_DONE) {
        char reason[ROCKSDB_LEAF_TEXT_BYTES];
        rocksdb_leaf_failure(store->leaf, reason);
        data_folders_fail(folders, folder, reason);
    }
    leaf_batch_clear(&folders->batch);
}
