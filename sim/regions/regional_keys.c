#include "sim/regions/regional_keys.h"

#include "ring/regional_key.h"
#include "sim/world/cluster.h"
#include "wire/log/append_message.h"
#include "wire/repair/fence_message.h"
#include "wire/transactions/group_message.h"
#include "wire/regions/region_message.h"
#include "wire/log/vote_message.h"

#include <stdio.h>

static void check(const struct node *node, struct view key, const char *verb) {
    const struct cluster *cluster = node->cluster;
    const struct view region = regional_key_region(key);
    if (region.size == 0 || view_equal(region, sim_region_name(node->region))) {
        return;
    }
    char problem[128];
    (void)snprintf(problem, sizeof(problem), "regions: node %u %s a regional key of %.*s", node->index, verb,
                   (int)region.size, (const char *)region.data);
    ENSURE(cluster->report != NULL);
    cluster->report(cluster->watcher, problem);
}

void regional_keys_check_stored(const struct node *node, struct view key) {
    check(node, key, "stores");
}

static void check_group(const struct node *to, struct view group) {
    struct message_put put;
    for (struct reader puts = reader_of(group); group_next_put(&puts, &put);) {
        check(to, put.key, "is sent");
    }
}

static void check_shipment(const struct node *to, struct view body) {
    struct compressor compressor = {0};
    struct buffer room = {0};
    struct message_shipment shipment;
    struct view group;
    if (message_decode_shipment(body, &compressor, &room, &shipment)) {
        for (struct reader groups = reader_of(shipment.groups); shipment_next_group(&groups, &group);) {
            check_group(to, group);
        }
    }
    buffer_release(&room);
    compressor_release(&compressor);
}

static void check_change(const struct node *to, struct view bytes) {
    struct log_change change;
    struct log_write write;
    if (log_change_decode(bytes, &change)) {
        for (struct reader writes = reader_of(change.writes); log_write_read(&writes, &write);) {
            check(to, write.key, "is sent a log entry with");
        }
    }
}

static void check_image(const struct node *to, struct view bytes) {
    struct log_image image;
    struct log_item item;
    if (log_image_decode(bytes, &image)) {
        for (struct reader items = reader_of(image.items); log_item_read(&items, &item);) {
            if (item.kind == LOG_ITEM_ENTRY || item.kind == LOG_ITEM_PREPARED) {
                check_change(to, item.bytes);
            }
        }
    }
}

static void check_append(const struct node *to, struct view body) {
    struct reader sections = reader_of(body);
    (void)read_varint(&sections);
    for (struct append_section section; append_section_read(&sections, &section);) {
        if ((section.flags & APPEND_WHOLE) != 0) {
            check_image(to, section.payload);
            continue;
        }
        for (struct reader changes = reader_of(section.payload); reader_left(&changes) > 0 && !changes.failed;) {
            check_change(to, read_sized(&changes));
        }
    }
}

static void check_proof(const struct node *to, struct view body) {
    struct message_proof message;
    struct proof_key key;
    if (message_decode_proof(body, &message)) {
        for (struct reader list = reader_of(message.list); proof_next_key(&list, &key);) {
            check(to, key.key, "is asked to purge or free");
        }
    }
}

/* Only a cluster with tables can have regional keys, so the other runs need not unpack their shipments twice. */
static bool has_tables(const struct node *node) {
    return !node->is_up || key_is_internal(keyspace_prefix(
                               keyspace_of_name(core_cluster(node->shards[0].shard).keyspaces, internal_key_mark())));
}

void regional_keys_check_sent(const struct node *to, uint8_t kind, struct view body) {
    struct message_put put;
    struct vote vote = {0};
    if (kind == MESSAGE_PUT && message_decode_put(body, &put)) {
        check(to, put.key, "is sent");
    } else if (kind == MESSAGE_GROUP) {
        check_group(to, body);
    } else if (kind == MESSAGE_SHIPMENT && has_tables(to)) {
        check_shipment(to, body);
    } else if (kind == MESSAGE_APPEND) {
        check_append(to, body);
    } else if (kind == MESSAGE_VOTE && vote_decode(body, &vote)) {
        check_image(to, vote.log);
    } else if (kind == MESSAGE_PROVE || kind == MESSAGE_CONFIRM || kind == MESSAGE_REAP ||
               kind == MESSAGE_EXPIRED_ASK || kind == MESSAGE_EXPIRED_FREE) {
        check_proof(to, body);
    }
}
