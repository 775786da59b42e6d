#include "cli/backup/node_copy.h"

#include "cli/backup/layers.h"
#include "cli/login.h"
#include "cli/random_number.h"
#include "cli/remote/remote.h"
#include "cli/cluster/troubles.h"
#include "rocksdb/backup/files.h"
#include "server/storage/backup.h"
#include "server/system/clock.h"
#include "server/storage/folder.h"
#include "wire/resp/resp_writer.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <uv.h>

enum { BUSY_PAUSE_MS = 100 };

struct transfer {
    struct node_copy *copy;
    struct client client;
    struct compressor compressor;
    uint64_t snapshot;
    struct buffer manifest;
    struct buffer checksums; /* the manifest's lines for the attachments */
    struct mirror *mirror;
    struct layers layers;
};

__attribute__((format(printf, 2, 3))) static bool fail(struct transfer *transfer, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(transfer->copy->error, sizeof(transfer->copy->error), format, arguments);
    va_end(arguments);
    return false;
}

static bool fail_to_write(struct transfer *transfer, const char *reason) {
    return fail(transfer, "cannot write to %s: %s", transfer->copy->folder.text, reason);
}

static bool fail_as_refused(struct transfer *transfer, struct view error) {
    return fail(transfer, "it %s", trouble_of_error(error).text);
}

/* ---- requests ---- */

/* Returns NULL on a failure. */
static const struct resp_reply *ask(struct transfer *transfer, int timeout_ms, const struct view *words, size_t count) {
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    const struct resp_reply *reply;
    for (;; uv_sleep(BUSY_PAUSE_MS)) {
        if (!client_ask(&transfer->client, words, count, timeout_ms, &reply)) {
            fail(transfer, "%s", transfer->client.error);
            return NULL;
        }
        if (!reply_is_error(reply)) {
            return reply;
        }
        if (!reply_has_code(reply, "BUSY") || clock_now_ms() > deadline_ms) {
            break;
        }
    }
    fail_as_refused(transfer, reply->text);
    return NULL;
}

static const struct resp_reply *ask_snapshot(struct transfer *transfer, struct snapshot_request request) {
    struct buffer encoded = {0};
    request.id = transfer->snapshot;
    snapshot_request_encode(&encoded, &request);
    const struct resp_reply *reply =
        ask(transfer, (int)transfer->copy->timeout_s * 1000, WORDS(VIEW("GRAMME.SNAPSHOT"), buffer_view(&encoded)));
    transfer->copy->copied_bytes += buffer_size(&encoded) + (reply != NULL ? reply->text.size : 0);
    buffer_release(&encoded);
    return reply;
}

static bool fetch_page(void *self, struct snapshot_request request, struct buffer *page) {
    struct transfer *transfer = self;
    for (bool has_more = true; has_more; request = (struct snapshot_request){.verb = SNAPSHOT_MORE}) {
        const struct resp_reply *reply = ask_snapshot(transfer, request);
        if (reply == NULL) {
            return false;
        }
        if (!snapshot_piece_decode(reply->text, &transfer->compressor, page, &has_more)) {
            return fail(transfer, "its data was damaged on the way");
        }
    }
    return true;
}

/* Saves a command's reply as text, with `columns` items on each line. */
static bool attach(struct transfer *transfer, const char *name, size_t columns, const struct view *words,
                   size_t count) {
    int timeout_ms = (int)transfer->copy->timeout_s * 1000;
    const struct resp_reply *reply =
        ask(transfer, timeout_ms < REMOTE_REPLY_MS ? timeout_ms : REMOTE_REPLY_MS, words, count);
    struct buffer text = {0};
    if (reply == NULL) {
        return false;
    }
    for (size_t i = 0; i < reply->count; i++) {
        buffer_append_view(&text, reply->items[i].text);
        buffer_append_byte(&text, (i + 1) % columns == 0 ? '\n' : ' ');
    }
    bool is_written = attachment_write(transfer->copy->folder.text, &transfer->checksums, name, buffer_view(&text)) ||
                      fail_to_write(transfer, strerrordesc_np(errno));
    buffer_release(&text);
    return is_written;
}

/* ---- the mirror ---- */

static void close_mirror(struct transfer *transfer) {
    if (transfer->mirror != NULL) {
        mirror_close(transfer->mirror);
    }
    transfer->mirror = NULL;
}

static bool open_empty_mirror(struct transfer *transfer) {
    struct node_copy *copy = transfer->copy;
    const struct backup_path path = backup_path(copy->folder.text, "db");
    close_mirror(transfer);
    folder_remove(path.text);
    if (!folder_make(path.text)) {
        return fail_to_write(transfer, strerrordesc_np(errno));
    }
    copy->totals = (struct sync_totals){0};
    transfer->layers = (struct layers){0};
    transfer->mirror = mirror_open(path.text, NULL);
    return mirror_error(transfer->mirror) == NULL || fail_to_write(transfer, mirror_error(transfer->mirror));
}

static bool replace_damaged_mirror(struct transfer *transfer) {
    transfer->copy->previous_is_damaged = open_empty_mirror(transfer);
    return transfer->copy->previous_is_damaged;
}

static bool open_mirror(struct transfer *transfer) {
    struct node_copy *copy = transfer->copy;
    if (copy->previous.text[0] == '\0') {
        return open_empty_mirror(transfer);
    }
    transfer->mirror = layers_inherit(&transfer->layers, copy->folder.text, copy->previous.text);
    return mirror_error(transfer->mirror) == NULL || replace_damaged_mirror(transfer);
}

static enum sync_status sync_families(struct transfer *transfer) {
    enum sync_status status = SYNC_DONE;
    for (unsigned family = 0; family < LEAF_FAMILY_COUNT && status == SYNC_DONE; family++) {
        status = family_sync(transfer->mirror, (enum leaf_family)family, fetch_page, transfer, &transfer->copy->totals);
    }
    return status;
}

/* ---- the steps ---- */

static bool prepare(struct transfer *transfer) {
    struct node_copy *copy = transfer->copy;
    if (!login_connect(&transfer->client, &copy->route, REMOTE_CONNECT_MS)) {
        return fail(transfer, "%s", transfer->client.error);
    }
    (void)setsockopt(transfer->client.descriptor, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (!folder_make(backup_path(copy->folder.text, "db").text)) {
        return fail_to_write(transfer, strerrordesc_np(errno));
    }
    return (copy->omits_attachments ||
            (attach(transfer, BACKUP_USERS, 1, WORDS(VIEW("ACL"), VIEW("LIST"))) &&
             attach(transfer, BACKUP_SETTINGS, 2, WORDS(VIEW("CONFIG"), VIEW("GET"), VIEW("*"))))) &&
           open_mirror(transfer);
}

static bool copy_records(struct transfer *transfer) {
    if (!view_equal(manifest_value(buffer_view(&transfer->manifest), "node-id"),
                    view_of_string(transfer->copy->node.text))) {
        return fail(transfer, "another node answers at its address");
    }
    enum sync_status status = sync_families(transfer);
    if (status == SYNC_MIRROR_DAMAGED && replace_damaged_mirror(transfer)) {
        status = sync_families(transfer);
    }
    if (status == SYNC_WRITE_FAILED) {
        return fail_to_write(transfer, mirror_error(transfer->mirror));
    }
    return status == SYNC_WRONG_PAGE ? fail(transfer, "its data was damaged on the way") : status == SYNC_DONE;
}

static void join_cut(struct transfer *transfer) {
    struct cut_node *cut = &transfer->copy->cut;
    struct buffer request = {0};
    snapshot_request_encode(&request, &(struct snapshot_request){.verb = SNAPSHOT_OPEN, .id = transfer->snapshot});
    resp_write_command(&cut->request, WORDS(VIEW("GRAMME.SNAPSHOT"), buffer_view(&request)));
    buffer_release(&request);
    cut->client = &transfer->client;
    cut->state = CUT_NODE_READY;
}

static bool copy_snapshot(struct transfer *transfer) {
    const struct cut_node *cut = &transfer->copy->cut;
    const struct resp_reply *reply;
    struct buffer request = {0};
    if (cut->state != CUT_NODE_READY) {
        return cut->state == CUT_NODE_REFUSED ? fail_as_refused(transfer, buffer_view(&cut->reply))
                                              : fail(transfer, "%s", transfer->client.error);
    }
    buffer_append_view(&transfer->manifest, buffer_view(&cut->reply));
    backup_manifest_mark(&transfer->manifest, transfer->copy->marks);
    bool is_copied = copy_records(transfer);
    snapshot_request_encode(&request, &(struct snapshot_request){.verb = SNAPSHOT_CLOSE, .id = transfer->snapshot});
    if (transfer->client.descriptor >= 0) {
        (void)client_ask(&transfer->client, WORDS(VIEW("GRAMME.SNAPSHOT"), buffer_view(&request)), REMOTE_CONNECT_MS,
                         &reply);
    }
    buffer_release(&request);
    return is_copied;
}

static bool finish(struct transfer *transfer) {
    struct sync_totals *totals = &transfer->copy->totals;
    struct buffer *manifest = &transfer->manifest;
    const char *folder = transfer->copy->folder.text;
    layers_finish(&transfer->layers, transfer->mirror, totals, folder, manifest);
    close_mirror(transfer);
    files_remove_options(backup_path(folder, "db").text); /* 20 kB, which is more than a small increment */
    manifest_add_number(manifest, "records", totals->records);
    manifest_add_number(manifest, "records-digest", totals->digest);
    manifest_add_number(manifest, "cut-ms", transfer->copy->cut_ms);
    manifest_add_number(manifest, "copied-bytes", transfer->copy->copied_bytes);
    buffer_append_view(manifest, buffer_view(&transfer->checksums));
    bool is_durable = folder_sync(backup_path(folder, "db").text) &&
                      folder_write_file(backup_path(folder, BACKUP_MANIFEST).text, buffer_view(manifest)) &&
                      folder_sync(folder);
    return is_durable || fail_to_write(transfer, strerrordesc_np(errno));
}

void *node_copy_run(void *copy) {
    struct transfer transfer = {.copy = copy, .snapshot = random_number()};
    client_init(&transfer.client);
    bool is_prepared = prepare(&transfer);
    if (is_prepared) {
        join_cut(&transfer);
    }
    (void)pthread_barrier_wait(transfer.copy->start);
    (void)pthread_barrier_wait(transfer.copy->start);
    if (!is_prepared || !copy_snapshot(&transfer) || !finish(&transfer)) {
        ENSURE(transfer.copy->error[0] != '\0');
        close_mirror(&transfer);
        folder_remove(transfer.copy->folder.text);
    }
    transfer.copy->cut.client = NULL;
    buffer_release(&transfer.copy->cut.request);
    buffer_release(&transfer.copy->cut.reply);
    client_release(&transfer.client);
    compressor_release(&transfer.compressor);
    buffer_release(&transfer.manifest);
    buffer_release(&transfer.checksums);
    return NULL;
}
