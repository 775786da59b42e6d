#include "server/storage/backup.h"

#include "base/ensure.h"
#include "base/heap.h"
#include "base/text/time_text.h"
#include "rocksdb/backup/pinned_files.h"
#include "rocksdb/backup/snapshots.h"
#include "rocksdb/backup/staged_checkpoint.h"
#include "server/network/dynamodb_protocol.h"
#include "server/storage/folder.h"
#include "server/storage/node_leaf.h"
#include "server/buffer_printf.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { PATH_SIZE = CONFIG_PATH_SIZE + 1024 };

struct backup {
    uv_work_t work;
    struct loop *loop;
    struct ring *ring; /* when it began */
    uint64_t token;
    struct instant since;
    uint64_t checkpoint; /* the id of a staged one, or 0 */
    unsigned marks;
    enum backup_place place;
    char path[PATH_SIZE];
    char partial[PATH_SIZE];
    char problem[PATH_SIZE + NODE_LEAF_TEXT_SIZE + 64]; /* an error line; empty: it was made */
    struct buffer argument;                             /* of GRAMME.SNAPSHOT; `request` points into it */
    struct snapshot_request request;
    struct buffer reply;
};

/* ---- the manifest ---- */

static void describe(struct backup *backup, time_t began) {
    const struct node *node = backup->loop->node;
    const struct config *config = node->config;
    struct buffer *text = &backup->reply;
    struct digest ring = ring_digest(backup->ring);
    struct rocksdb_leaf_statistics usage;
    struct node_id cluster;
    char id[NODE_ID_TEXT_SIZE];
    rocksdb_leaf_statistics(node_leaf_engine(node->leaf), &usage);
    buffer_printf(text, BACKUP_FORMAT_PREFIX "%d\n", DATA_FORMAT_LATEST);
    buffer_printf(text, "gramme-version %s\n", GRAMME_VERSION);
    memcpy(cluster.bytes, config->secrets.cluster.bytes, sizeof(cluster.bytes));
    node_id_to_text(cluster, id);
    buffer_printf(text, "cluster-id %s\n", id);
    node_id_to_text(config->node, id);
    buffer_printf(text, "node-id %s\n", id);
    buffer_printf(text, "store %016llx\n", (unsigned long long)node->store_id);
    buffer_printf(text, "time %s\n", time_text_of(began).text);
    buffer_printf(text, "ring %016llx%016llx\n", (unsigned long long)ring.high, (unsigned long long)ring.low);
    buffer_printf(text, "ring-version %llu\n", (unsigned long long)ring_version(backup->ring));
    buffer_printf(text, "members %zu\n", ring_present_count(backup->ring));
    buffer_printf(text, "partitions %u\n", ring_partition_count(backup->ring));
    buffer_printf(text, "replicas %u\n", ring_configured_replica_count(backup->ring));
    buffer_printf(text, "records-about %llu\n", (unsigned long long)usage.objects_about);
    dynamodb_write_fingerprint(config, BACKUP_LINE_DYNAMODB_FINGERPRINT " ", "\n", text);
    for (size_t i = 0; i < ring_present_count(backup->ring); i++) {
        const struct member *member = ring_member(backup->ring, ring_nth_by_id(backup->ring, i));
        node_id_to_text(member->id, id);
        buffer_printf(text, "member %s %s %u %s %s\n", id, member->zone, member->weight, member->client_address,
                      member->peer_address);
    }
}

/* ---- on a thread of its own ---- */

static void fail(struct backup *backup, const char *what, const char *why) {
    (void)snprintf(backup->problem, sizeof(backup->problem), "ERR backup failed: %s: %s", what, why);
}

/* Copying takes long, and only a copy from a staged checkpoint can be cancelled. */
static bool copy_database(struct backup *backup, const char *path, char ret_error[ROCKSDB_LEAF_TEXT_BYTES]) {
    struct rocksdb_leaf *leaf = node_leaf_engine(backup->loop->node->leaf);
    const bool is_staged = backup->checkpoint != 0;
    backup->place = pinned_files_place(leaf, backup->partial);
    if (!pinned_files_admit(leaf, backup->place, ret_error)) {
        return false;
    }
    if (backup->place == BACKUP_LINKED && !is_staged) {
        return rocksdb_leaf_checkpoint(leaf, path, ret_error);
    }
    const uint64_t id = is_staged ? backup->checkpoint : backup->since.ns | 1;
    return (is_staged || staged_checkpoint_make(leaf, id, ret_error)) &&
           staged_checkpoint_move(leaf, id, path, backup->place != BACKUP_ON_OTHER_DISK, ret_error);
}

static bool fill(struct backup *backup) {
    char inside[PATH_SIZE + 32];
    char text[NODE_LEAF_TEXT_SIZE];
    time_t began = time(NULL);
    (void)snprintf(inside, sizeof(inside), "%s/db", backup->partial);
    if (!copy_database(backup, inside, text)) {
        fail(backup, "cannot copy the database", text);
        return false;
    }
    describe(backup, began); /* after the copy, because the format of the store can change meanwhile */
    backup_manifest_mark(&backup->reply, backup->marks);
    bool is_synced = folder_sync(inside);
    (void)snprintf(inside, sizeof(inside), "%s/" BACKUP_MANIFEST, backup->partial);
    is_synced = is_synced && folder_write_file(inside, buffer_view(&backup->reply)) && folder_sync(backup->partial);
    if (!is_synced) {
        fail(backup, "cannot sync the copy to disk", strerrordesc_np(errno));
    }
    return is_synced;
}

static void make(uv_work_t *work) {
    struct backup *backup = work->data;
    if (access(backup->path, F_OK) == 0) {
        fail(backup, backup->path, "already exists; choose a new folder");
        return;
    }
    if (!folder_make_parent(backup->path) || !folder_make(backup->partial)) {
        fail(backup, backup->partial, strerrordesc_np(errno));
        return;
    }
    bool is_made = fill(backup);
    if (is_made && !(folder_rename(backup->partial, backup->path) && folder_sync_parent(backup->path))) {
        fail(backup, backup->path, strerrordesc_np(errno));
        is_made = false;
    }
    if (!is_made) {
        folder_remove(backup->partial);
    }
}

static void stage(uv_work_t *work) {
    struct backup *backup = work->data;
    char error[ROCKSDB_LEAF_TEXT_BYTES];
    if (!staged_checkpoint_make(node_leaf_engine(backup->loop->node->leaf), backup->checkpoint, error)) {
        fail(backup, "cannot copy the database", error);
    }
}

static void serve(uv_work_t *work) {
    struct backup *backup = work->data;
    char error[ROCKSDB_LEAF_TEXT_BYTES];
    time_t began = time(NULL);
    if (!snapshots_serve(node_leaf_engine(backup->loop->node->leaf), &backup->request, &backup->reply, error)) {
        fail(backup, "cannot read the node's snapshot", error);
    } else if (backup->request.verb == SNAPSHOT_OPEN) {
        describe(backup, began);
    }
}

/* ---- on the loop's thread ---- */

#define IN_MEMORY  "ERR this node keeps its data in memory and cannot be backed up; backups need 'storage rocksdb'"
#define IS_RUNNING "BUSY a backup of this node is already running; try again when it has finished"

static struct backup *backup_new(struct loop *loop, uint64_t token) {
    struct backup *backup = heap_take_zeroed(sizeof(*backup));
    backup->work.data = backup;
    backup->loop = loop;
    backup->ring = ring_retain(shard_ring(loop->shard));
    backup->token = token;
    backup->since = loop_now(loop);
    return backup;
}

static void answer_and_free(struct backup *backup) {
    struct loop *loop = backup->loop;
    bool is_done = backup->problem[0] == '\0';
    struct view text = is_done ? buffer_view(&backup->reply) : view_of_string(backup->problem);
    if (loop->phase != NODE_ENDING) {
        const struct result result = {.outcome = is_done ? OUTCOME_DONE : OUTCOME_REFUSED, .detail = text};
        assembly_complete(&loop->assembly, backup->token, &result, loop_step(loop));
    }
    buffer_release(&backup->argument);
    buffer_release(&backup->reply);
    ring_free(backup->ring);
    heap_give(backup);
}

/* A finished backup may be all that is left of some data, so only its owner deletes it. */
static void warn_of_growth(const struct backup *backup) {
    const struct disk_space space = node_leaf_space(backup->loop->node->leaf);
    const uint64_t room = disk_space_until(&space, SPACE_LOW);
    if (backup->place == BACKUP_LINKED && space.data_bytes > room) {
        log_event(CONFIG_LOG_WARNING, "backup-can-fill-disk", "path=\"%s\" bytes=%llu room=%llu", backup->path,
                  (unsigned long long)space.data_bytes, (unsigned long long)room);
    }
}

static void made(uv_work_t *work, int status) {
    struct backup *backup = work->data;
    unsigned long long ms = (loop_now(backup->loop).ns - backup->since.ns) / NS_PER_MS;
    ENSURE(status == 0); /* the work is never cancelled */
    if (backup->problem[0] != '\0') {
        log_event(CONFIG_LOG_ERROR, "backup-failed", "path=\"%s\" why=\"%s\"", backup->path, backup->problem);
    } else if (backup->path[0] != '\0') {
        log_event(CONFIG_LOG_INFO, "backup-made", "path=\"%s\" ms=%llu", backup->path, ms);
        warn_of_growth(backup);
    }
    atomic_store(&backup->loop->node->is_backing_up, false);
    answer_and_free(backup);
}

const char *backup_begin(struct loop *loop, struct view argument, uint64_t token) {
    struct node *node = loop->node;
    const uint8_t *slash = memchr(argument.data, '/', argument.size);
    const size_t digits = slash != NULL ? (size_t)(slash - argument.data) : argument.size;
    const struct view path = view_slice(argument, digits, argument.size - digits);
    if (node_leaf_engine(node->leaf) == NULL) {
        return IN_MEMORY;
    }
    if (path.size >= CONFIG_PATH_SIZE) {
        return "ERR the backup folder's path is too long; the limit is 1023 bytes";
    }
    if (atomic_exchange(&node->is_backing_up, true)) {
        return IS_RUNNING;
    }
    struct backup *backup = backup_new(loop, token);
    (void)snprintf(backup->path, sizeof(backup->path), "%.*s", (int)path.size, (const char *)path.data);
    (void)snprintf(backup->partial, sizeof(backup->partial), "%.*s.partial-%016llx%08x", (int)path.size,
                   (const char *)path.data, (unsigned long long)node->run, atomic_fetch_add(&node->backups, 1));
    const bool has_marks = digits > 0 && path.size > 0;
    backup->marks = has_marks ? (unsigned)(argument.data[digits - 1] - '0') : 0;
    (void)view_to_uint64(view_slice(argument, 0, has_marks ? digits - 1 : digits), &backup->checkpoint);
    if (path.size > 0) {
        log_event(CONFIG_LOG_INFO, "backup-begun", "path=\"%s\"", backup->path);
    }
    int status = uv_queue_work(&loop->uv, &backup->work, path.size > 0 ? make : stage, made);
    ENSURE(status == 0);
    return NULL;
}

static void served(uv_work_t *work, int status) {
    struct backup *backup = work->data;
    enum snapshot_verb verb = backup->request.verb;
    unsigned long long id = backup->request.id;
    ENSURE(status == 0);
    if (backup->problem[0] != '\0') {
        log_event(CONFIG_LOG_ERROR, "backup-failed", "snapshot=%016llx why=\"%s\"", id, backup->problem);
    } else if (verb == SNAPSHOT_OPEN || verb == SNAPSHOT_CLOSE) {
        log_event(CONFIG_LOG_INFO, verb == SNAPSHOT_OPEN ? "snapshot-opened" : "snapshot-closed", "snapshot=%016llx",
                  id);
    }
    if (verb == SNAPSHOT_OPEN) {
        atomic_store(&backup->loop->node->is_backing_up, false);
    }
    answer_and_free(backup);
}

static_assert((int)SNAPSHOT_REQUEST_OPENS == (int)SNAPSHOT_OPEN,
              "the front end finds the requests that need a barrier");

const char *backup_serve(struct loop *loop, struct view argument, uint64_t token) {
    struct snapshot_request request;
    if (node_leaf_engine(loop->node->leaf) == NULL) {
        return IN_MEMORY;
    }
    if (!snapshot_request_decode(argument, &request)) {
        return "ERR the argument is not a valid snapshot request; use 'gramme backup --to FOLDER'";
    }
    if (request.verb == SNAPSHOT_OPEN && atomic_exchange(&loop->node->is_backing_up, true)) {
        return IS_RUNNING;
    }
    struct backup *backup = backup_new(loop, token);
    buffer_append_view(&backup->argument, argument);
    (void)snapshot_request_decode(buffer_view(&backup->argument), &backup->request);
    int status = uv_queue_work(&loop->uv, &backup->work, serve, served);
    ENSURE(status == 0);
    return NULL;
}
