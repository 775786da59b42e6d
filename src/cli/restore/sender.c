#include "cli/restore/sender.h"

#include "cli/information.h"
#include "cli/login.h"
#include "cli/remote/reply.h"
#include "cli/cluster/troubles.h"
#include "server/system/clock.h"
#include "wire/resp/resp_writer.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

enum {
    ASK_MS = 30000,
    WINDOW_REQUESTS = 256,
    WINDOW_BYTES = 4 * 1024 * 1024,
    PAUSE_FIRST_MS = 20,
    PAUSE_MOST_MS = 1000,
};

void restore_init(struct restore *restore, const struct address *address, struct restore_report *report,
                  uint32_t timeout_s) {
    memset(restore, 0, sizeof(*restore));
    restore->report = report;
    restore->patience_ms = (int64_t)timeout_s * 1000;
    client_init(&restore->client);
    restore->nodes = calloc(LIMIT_MEMBERS + 1, sizeof(*restore->nodes));
    if (restore->nodes == NULL) {
        abort();
    }
    restore->nodes[restore->node_count++] = *address;
}

void restore_release(struct restore *restore) {
    client_release(&restore->client);
    buffer_release(&restore->batch);
    buffer_release(&restore->left);
    buffer_release(&restore->requests);
    buffer_release(&restore->deleted.requests);
    buffer_release(&restore->kept.requests);
    free(restore->nodes);
}

/* ---- connections ---- */

static bool connect_somewhere(struct restore *restore) {
    for (size_t tries = 0; !restore->is_connected && tries < restore->node_count; tries++) {
        const struct address *node = &restore->nodes[restore->node];
        restore->is_connected = login_connect(&restore->client, node, ASK_MS);
        restore->node = restore->is_connected ? restore->node : (restore->node + 1) % restore->node_count;
    }
    return restore->is_connected;
}

static void leave_node(struct restore *restore) {
    restore->is_connected = false;
    restore->node = (restore->node + 1) % restore->node_count;
}

bool restore_ask(struct restore *restore, const struct view *words, size_t count, const struct resp_reply **ret_reply) {
    for (size_t tries = 0; tries <= restore->node_count && connect_somewhere(restore); tries++) {
        if (client_ask(&restore->client, words, count, ASK_MS, ret_reply)) {
            return true;
        }
        leave_node(restore);
    }
    return false;
}

uint64_t restore_ask_info(struct restore *restore, const char *name) {
    const struct view words[] = {VIEW("INFO"), VIEW("all")};
    const struct resp_reply *info;
    return restore_ask(restore, words, 2, &info) ? text_number(reply_info(info, name)) : 0;
}

static bool learn_members(struct restore *restore) {
    char *at = information_ask(&restore->client, "members", ASK_MS);
    const char *line;
    while (at != NULL && restore->node_count <= LIMIT_MEMBERS &&
           (line = information_next_member_in(&at, MEMBERS_LOCAL)) != NULL) {
        restore->node_count +=
            address_parse(information_field(line, "address").text, &restore->nodes[restore->node_count]) ? 1 : 0;
    }
    return at != NULL;
}

bool restore_begin(struct restore *restore, char ret_cluster[64]) {
    const struct view words[] = {VIEW("CONFIG"), VIEW("GET"), VIEW("cluster-id")};
    const struct resp_reply *reply;
    if (!connect_somewhere(restore) || !learn_members(restore) || !restore_ask(restore, words, 3, &reply)) {
        return false;
    }
    if (reply->count != 2 || reply->items[1].kind != RESP_REPLY_BULK || reply->items[1].text.size > 63) {
        snprintf(restore->client.error, sizeof(restore->client.error),
                 "the server does not report a cluster-id: check that it is a Gramme node");
        return false;
    }
    snprintf(ret_cluster, 64, "%.*s", (int)reply->items[1].text.size, (const char *)reply->items[1].text.data);
    return true;
}

/* ---- batches ---- */

void restore_fail_key(struct restore *restore, struct view key, struct view why) {
    if (restore->failed++ == 0) {
        memcpy(restore->why, printable(why, "\"\\").text, sizeof(restore->why) - 1);
    }
    restore_report_item(restore->report, FINDING_MISSING, "refused-keys", finding_key(key),
                        "the cluster refused these keys (first error: '%s')", restore->why);
}

static void write_request(struct buffer *requests, const struct restore_request *request) {
    write_u16(requests, request->partition.value);
    write_u8(requests, request->is_checked);
    write_sized(requests, request->key);
    write_sized(requests, request->object);
}

bool restore_request_read(struct reader *requests, struct restore_request *ret_request) {
    ret_request->partition.value = read_u16(requests);
    ret_request->is_checked = read_u8(requests) != 0;
    ret_request->key = read_sized(requests);
    ret_request->object = read_sized(requests);
    return !requests->failed;
}

/* The requests for one key follow each other. */
static void decline(struct declined_keys *keys, const struct restore_request *request) {
    struct reader reader = reader_of(buffer_view(&keys->requests));
    struct restore_request last;
    reader.position = keys->last;
    if (!restore_request_read(&reader, &last) || !view_equal(last.key, request->key)) {
        keys->last = buffer_size(&keys->requests);
        keys->count++;
        write_request(&keys->requests, &(struct restore_request){.partition = request->partition, .key = request->key});
    }
}

static bool send_batch(struct restore *restore) {
    struct reader reader = reader_of(buffer_view(&restore->batch));
    buffer_clear(&restore->requests);
    for (struct restore_request request; restore_request_read(&reader, &request);) {
        const struct view words[] = {VIEW("GRAMME.RESTORE"), request.key, request.object, VIEW("CHECKED")};
        resp_write_command(&restore->requests, words, request.is_checked ? 4 : 3);
    }
    return client_send(&restore->client, buffer_view(&restore->requests), ASK_MS);
}

/* What is to be sent again is left; true when anything was taken. */
static bool receive_batch(struct restore *restore, bool is_sent) {
    struct reader reader = reader_of(buffer_view(&restore->batch));
    bool is_any = false;
    uint32_t left = 0;
    buffer_clear(&restore->left);
    for (struct restore_request request; restore_request_read(&reader, &request);) {
        const struct resp_reply *reply = NULL;
        is_sent = is_sent && client_receive(&restore->client, ASK_MS, &reply);
        if (!is_sent || reply_has_code(reply, "BUSY NOREPLICAS INDOUBT NOQUORUM") ||
            (reply_has_code(reply, "IOERR") && text_contains(reply->text, "disk is full"))) {
            write_request(&restore->left, &request);
            restore->again++;
            left++;
            continue;
        }
        is_any = true;
        if (reply_has_code(reply, "DELETED")) {
            decline(&restore->deleted, &request);
        } else if (reply_is_error(reply)) {
            restore_fail_key(restore, request.key, reply->text);
        } else if (!view_equal(reply->text, VIEW("OK"))) {
            decline(&restore->kept, &request);
        }
    }
    if (!is_sent) {
        leave_node(restore);
    }
    buffer_swap(&restore->batch, &restore->left);
    restore->count = left;
    return is_any;
}

bool restore_flush(struct restore *restore) {
    int64_t patient_until_ms = clock_now_ms() + restore->patience_ms;
    int64_t wait_ms = PAUSE_FIRST_MS;
    while (restore->count > 0) {
        bool is_any = connect_somewhere(restore) && receive_batch(restore, send_batch(restore));
        if (is_any) {
            patient_until_ms = clock_now_ms() + restore->patience_ms;
            wait_ms = PAUSE_FIRST_MS;
        } else if (clock_now_ms() > patient_until_ms) {
            return false;
        }
        if (restore->count > 0) {
            uv_sleep((unsigned)wait_ms);
            wait_ms = wait_ms * 2 > PAUSE_MOST_MS ? PAUSE_MOST_MS : wait_ms * 2;
        }
    }
    buffer_clear(&restore->batch);
    return true;
}

bool restore_add(struct restore *restore, const struct restore_request *request) {
    if (!restore_room_take(restore, request->key.size + request->object.size)) {
        return false;
    }
    write_request(&restore->batch, request);
    restore->count++;
    bool is_full = restore->count >= WINDOW_REQUESTS || buffer_size(&restore->batch) >= WINDOW_BYTES;
    return !is_full || restore_flush(restore);
}
