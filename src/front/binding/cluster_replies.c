/* A slot's primary is its coordinator. Only reachable nodes are listed, and no replicas, because clients that fan out
 * over the primaries would skip a node that is listed as both. Source: Redis' reference for CLUSTER. */
#include "front/binding/cluster_replies.h"

#include "ring/default_quorums.h"
#include "base/limits.h"
#include "front/node_names.h"
#include "ring/keyspace_name.h"
#include "ring/regions.h"
#include "ring/slot.h"
#include "wire/resp/resp_writer.h"
#include "wire/resp/text.h"

static void append_address(struct buffer *text, const char *address, uint32_t port_offset) {
    struct view whole = view_of_string(address);
    size_t port = whole.size;
    while (port > 0 && whole.data[port - 1] != ':') {
        port--;
    }
    buffer_append_view(text, view_slice(whole, 0, port));
    text_append_number(text, node_address_parse(address, port_offset).port);
}

/* ---- who serves what ---- */

/* Cluster clients connect to every node that they hear of, so other regions are left out unless they serve this one. */
static bool is_listed(const struct shard *shard, struct member_index member) {
    return core_member(shard, member).is_nearby;
}

static bool is_listed_and_alive(const struct shard *shard, struct member_index member) {
    return is_listed(shard, member) && core_member(shard, member).is_reachable;
}

static uint32_t count_members(const struct shard *shard, bool (*counts)(const struct shard *, struct member_index)) {
    uint32_t count = 0;
    const uint16_t members = (uint16_t)ring_member_count(core_cluster(shard).ring);
    for (struct member_index member = {0}; member.value < members; member.value++) {
        count += counts(shard, member) ? 1 : 0;
    }
    return count;
}

struct slot_range {
    uint16_t first;
    uint16_t last;
    struct member_index primary;
};

/* Neighbouring partitions of one primary as one range; ranges that nobody serves are left out. */
static size_t slot_ranges(struct shard *shard, struct slot_range **ret_ranges) {
    uint32_t partitions = ring_partition_count(core_cluster(shard).ring);
    struct slot_range *ranges = ARENA_ARRAY(core_scratch(shard), struct slot_range, partitions);
    size_t count = 0;
    for (uint32_t index = 0; index < partitions; index++) {
        struct partition partition = {(uint16_t)index};
        struct member_index primary;
        uint16_t first = partition_first_slot(partition, partitions).value;
        uint16_t last = partition_last_slot(partition, partitions).value;
        if (!core_find_coordinator(shard, partition, &primary)) {
            continue;
        }
        bool extends =
            count > 0 && ranges[count - 1].last + 1 == first && member_index_equal(ranges[count - 1].primary, primary);
        if (extends) {
            ranges[count - 1].last = last;
        } else {
            ranges[count++] = (struct slot_range){first, last, primary};
        }
    }
    *ret_ranges = ranges;
    return count;
}

static uint32_t served_slots(struct shard *shard) {
    struct slot_range *ranges;
    size_t count = slot_ranges(shard, &ranges);
    uint32_t slots = 0;
    for (size_t index = 0; index < count; index++) {
        slots += (uint32_t)(ranges[index].last - ranges[index].first + 1);
    }
    return slots;
}

/* ---- CLUSTER ---- */

static void reply_slots(struct shard *shard, uint32_t port_offset, int protocol, struct buffer *reply) {
    struct slot_range *ranges;
    size_t count = slot_ranges(shard, &ranges);
    char name[NODE_NAME_BYTES];
    resp_write_array(reply, count);
    for (size_t index = 0; index < count; index++) {
        struct node_address address =
            node_address_parse(core_member(shard, ranges[index].primary).client_address, port_offset);
        resp_write_array(reply, 3);
        resp_write_integer(reply, ranges[index].first);
        resp_write_integer(reply, ranges[index].last);
        resp_write_array(reply, 4);
        resp_write_bulk(reply, address.host);
        resp_write_integer(reply, (int64_t)address.port);
        resp_write_bulk(reply, node_name(ring_member(core_cluster(shard).ring, ranges[index].primary)->id, name));
        resp_write_map(reply, 0, protocol);
    }
}

static void reply_shard(struct shard *shard, struct member_index member, const struct slot_range *ranges, size_t count,
                        uint32_t port_offset, int protocol, struct buffer *reply) {
    char name[NODE_NAME_BYTES];
    struct node_address address = node_address_parse(core_member(shard, member).client_address, port_offset);
    size_t own = 0;
    for (size_t index = 0; index < count; index++) {
        own += member_index_equal(ranges[index].primary, member) ? 1 : 0;
    }
    resp_write_map(reply, 2, protocol);
    resp_write_bulk(reply, VIEW("slots"));
    resp_write_array(reply, own * 2);
    for (size_t index = 0; index < count; index++) {
        if (member_index_equal(ranges[index].primary, member)) {
            resp_write_integer(reply, ranges[index].first);
            resp_write_integer(reply, ranges[index].last);
        }
    }
    resp_write_bulk(reply, VIEW("nodes"));
    resp_write_array(reply, 1);
    resp_write_map(reply, 7, protocol);
    resp_write_text_field(reply, VIEW("id"), node_name(ring_member(core_cluster(shard).ring, member)->id, name));
    resp_write_count_field(reply, VIEW("port"), address.port);
    resp_write_text_field(reply, VIEW("ip"), address.host);
    resp_write_text_field(reply, VIEW("endpoint"), address.host);
    resp_write_text_field(reply, VIEW("role"), VIEW("master"));
    resp_write_bulk(reply, VIEW("replication-offset"));
    resp_write_integer(reply, 0);
    resp_write_text_field(reply, VIEW("health"), VIEW("online"));
}

static void reply_shards(struct shard *shard, uint32_t port_offset, int protocol, struct buffer *reply) {
    struct slot_range *ranges;
    size_t count = slot_ranges(shard, &ranges);
    resp_write_array(reply, count_members(shard, is_listed_and_alive));
    for (uint16_t index = 0; index < (uint16_t)ring_member_count(core_cluster(shard).ring); index++) {
        struct member_index member = {index};
        if (is_listed_and_alive(shard, member)) {
            reply_shard(shard, member, ranges, count, port_offset, protocol, reply);
        }
    }
}

static void append_node_line(struct shard *shard, struct member_index member, const struct slot_range *ranges,
                             size_t count, uint32_t port_offset, struct buffer *text) {
    char name[NODE_NAME_BYTES];
    const struct member_view state = core_member(shard, member);
    const struct member *described = ring_member(core_cluster(shard).ring, member);
    buffer_append_view(text, node_name(described->id, name));
    buffer_append_byte(text, ' ');
    append_address(text, core_member(shard, member).client_address, port_offset);
    buffer_append_byte(text, '@');
    text_append_number(text, node_address_parse(core_member(shard, member).peer_address, 0).port);
    buffer_append_view(text,
                       member_index_equal(member, core_cluster(shard).self) ? VIEW(" myself,master") : VIEW(" master"));
    /* As in Redis: a node that is unreachable or suspect is `fail?`, and a dead one is `fail`. */
    if (state.is_dead) {
        buffer_append_view(text, VIEW(",fail"));
    } else if (state.is_suspect || !state.is_reachable) {
        buffer_append_view(text, VIEW(",fail?"));
    }
    buffer_append_view(text, VIEW(" - 0 0 "));
    text_append_number(text, ring_placement_mark(core_cluster(shard).ring, (struct partition){0}));
    buffer_append_view(text, state.is_reachable ? VIEW(" connected") : VIEW(" disconnected"));
    for (size_t index = 0; index < count; index++) {
        if (!member_index_equal(ranges[index].primary, member)) {
            continue;
        }
        buffer_append_byte(text, ' ');
        text_append_number(text, ranges[index].first);
        if (ranges[index].last != ranges[index].first) {
            buffer_append_byte(text, '-');
            text_append_number(text, ranges[index].last);
        }
    }
    buffer_append_byte(text, '\n');
}

static void reply_nodes(struct shard *shard, uint32_t port_offset, int protocol, struct buffer *reply) {
    struct slot_range *ranges;
    size_t count = slot_ranges(shard, &ranges);
    struct buffer text = {0};
    for (uint16_t index = 0; index < (uint16_t)ring_member_count(core_cluster(shard).ring); index++) {
        if (is_listed(shard, (struct member_index){index})) {
            append_node_line(shard, (struct member_index){index}, ranges, count, port_offset, &text);
        }
    }
    resp_write_verbatim(reply, "txt", buffer_view(&text), protocol);
    buffer_release(&text);
}

static void reply_info(struct shard *shard, int protocol, struct buffer *reply) {
    uint32_t served = served_slots(shard);
    uint64_t members = count_members(shard, is_listed);
    struct buffer lines = {0};
    struct buffer *text = &lines;
    buffer_append_view(text, served == SLOT_COUNT ? VIEW("cluster_state:ok\r\n") : VIEW("cluster_state:fail\r\n"));
    text_append_line(text, VIEW("cluster_slots_assigned"), SLOT_COUNT);
    text_append_line(text, VIEW("cluster_slots_ok"), served);
    text_append_line(text, VIEW("cluster_slots_pfail"), SLOT_COUNT - served);
    text_append_line(text, VIEW("cluster_slots_fail"), 0);
    text_append_line(text, VIEW("cluster_known_nodes"), members);
    text_append_line(text, VIEW("cluster_size"), members);
    text_append_line(text, VIEW("cluster_current_epoch"),
                     ring_placement_mark(core_cluster(shard).ring, (struct partition){0}));
    text_append_line(text, VIEW("cluster_my_epoch"),
                     ring_placement_mark(core_cluster(shard).ring, (struct partition){0}));
    text_append_line(text, VIEW("cluster_stats_messages_sent"), 0);
    text_append_line(text, VIEW("cluster_stats_messages_received"), 0);
    resp_write_verbatim(reply, "txt", buffer_view(text), protocol);
    buffer_release(text);
}

bool cluster_reply(struct shard *shard, const struct view *arguments, size_t count, uint32_t port_offset, int protocol,
                   struct buffer *reply) {
    char name[NODE_NAME_BYTES];
    struct view subcommand = count >= 2 ? arguments[1] : (struct view){0};
    if (count == 2 && view_equal_ignoring_case(subcommand, VIEW("slots"))) {
        reply_slots(shard, port_offset, protocol, reply);
    } else if (count == 2 && view_equal_ignoring_case(subcommand, VIEW("shards"))) {
        reply_shards(shard, port_offset, protocol, reply);
    } else if (count == 2 && view_equal_ignoring_case(subcommand, VIEW("nodes"))) {
        reply_nodes(shard, port_offset, protocol, reply);
    } else if (count == 2 && view_equal_ignoring_case(subcommand, VIEW("info"))) {
        reply_info(shard, protocol, reply);
    } else if (count == 2 && (view_equal_ignoring_case(subcommand, VIEW("myid")) ||
                              view_equal_ignoring_case(subcommand, VIEW("myshardid")))) {
        resp_write_bulk(reply, node_name(ring_member(core_cluster(shard).ring, core_cluster(shard).self)->id, name));
    } else if (count == 3 && view_equal_ignoring_case(subcommand, VIEW("keyslot"))) {
        resp_write_integer(reply, slot_of_key(arguments[2]).value);
    } else {
        return false;
    }
    return true;
}

bool cluster_find_redirect(const struct shard *shard, struct view key, uint32_t port_offset, struct buffer *text) {
    struct partition partition = ring_partition_of_key(core_cluster(shard).ring, key);
    struct member_index primary;
    if (!core_find_coordinator(shard, partition, &primary) ||
        ring_is_owner(core_cluster(shard).ring, partition, core_cluster(shard).self)) {
        return false;
    }
    struct node_address address =
        node_address_parse(core_member(shard, primary).client_address, port_offset); /* as Redis, no brackets */
    text_append_number(text, slot_of_key(key).value);
    buffer_append_byte(text, ' ');
    buffer_append_view(text, address.host);
    buffer_append_byte(text, ':');
    text_append_number(text, address.port);
    return true;
}

/* ---- GRAMME.EXPLAIN ---- */

static void note_consistency(const struct ring *ring, const struct keyspace *keyspace, struct placement *placement) {
    placement->is_linearizable = keyspace_is_linearizable(keyspace);
    placement->is_switching = keyspace->is_switching;
    if (!placement->is_linearizable) {
        return;
    }
    placement->read_quorum = (uint8_t)(placement->replica_count / 2 + 1);
    placement->write_quorum = placement->read_quorum;
    if (ring_has_regions(ring) && ring_has_serving_region(ring, view_of_string(keyspace->regions.home))) {
        const struct region region = ring_region_of(ring, ring_preference(ring, placement->partition)[0]);
        memcpy(placement->home, keyspace->regions.home, sizeof(placement->home));
        placement->is_led_elsewhere =
            !view_equal(view_of_string(placement->home), view_of_string(ring_region_name(ring, region)));
    }
}

size_t cluster_find_placement(const struct shard *shard, struct view key, struct placement *ret_placement) {
    struct partition partition = ring_partition_of_key(core_cluster(shard).ring, key);
    const struct keyspace *keyspace = keyspace_of_key(core_cluster(shard).keyspaces, key);
    const struct member_index *list = ring_preference(core_cluster(shard).ring, partition);
    uint32_t owners = ring_replica_count(core_cluster(shard).ring);
    struct placement placement = {
        .slot = slot_of_key(key),
        .partition = partition,
        .mark = ring_placement_mark(core_cluster(shard).ring, partition),
        .read_quorum = keyspace->read_quorum,
        .write_quorum = keyspace->write_quorum,
        .replica_count = owners,
    };
    for (uint32_t place = 0; place < owners; place++) {
        const struct member *member = ring_member(core_cluster(shard).ring, list[place]);
        placement.replicas[place] = (struct placement_replica){
            .node = member->id,
            .address = view_of_string(core_member(shard, list[place]).client_address),
            .is_owner = true,
            .is_reachable = core_member(shard, list[place]).is_reachable,
        };
    }
    note_consistency(core_cluster(shard).ring, keyspace, &placement);
    *ret_placement = placement;
    return owners;
}

/* ---- GRAMME.KEYSPACES ---- */

static void describe_quorum(struct buffer *reply, struct view name, uint8_t quorum, bool is_named) {
    if (is_named) {
        resp_write_text_field(reply, name, VIEW(KEYSPACE_MAJORITY_NAME));
    } else {
        resp_write_count_field(reply, name, quorum);
    }
}

/* Programs may expect the first seven options at fixed places, so the others appear only where they are used. */
static void describe(const struct keyspace *keyspace, bool names_defaults, int protocol, struct buffer *reply) {
    size_t region_options = region_options_are_default(&keyspace->regions) ? 0 : REGION_OPTION_COUNT;
    const bool has_consistency = keyspace_is_linearizable(keyspace) || keyspace->is_switching;
    resp_write_map(reply, (keyspace_limits_memory(keyspace) ? 9U : 7U) + region_options + (has_consistency ? 2U : 0U),
                   protocol);
    resp_write_text_field(reply, VIEW("prefix"), keyspace_name(keyspace));
    describe_quorum(reply, VIEW("read-quorum"), keyspace->read_quorum,
                    names_defaults && !keyspace->is_read_quorum_fixed);
    describe_quorum(reply, VIEW("write-quorum"), keyspace->write_quorum,
                    names_defaults && !keyspace->is_write_quorum_fixed);
    resp_write_count_field(reply, VIEW("primary-read-quorum"), keyspace->primary_read_quorum);
    resp_write_count_field(reply, VIEW("primary-write-quorum"), keyspace->primary_write_quorum);
    resp_write_text_field(reply, VIEW("conflict"), view_of_string(conflict_names[keyspace->conflict]));
    resp_write_text_field(reply, VIEW("durability"), view_of_string(durability_names[keyspace->durability]));
    if (keyspace_limits_memory(keyspace)) {
        resp_write_count_field(reply, VIEW("maxmemory"), keyspace->max_bytes);
        resp_write_text_field(reply, VIEW("maxmemory-policy"), view_of_string(policy_names[keyspace->policy]));
    }
    for (size_t option = 0; option < region_options; option++) {
        resp_write_bulk(reply, view_of_string(region_option_names[option]));
        resp_write_bulk(reply, view_of_string(region_option_text(&keyspace->regions, option)));
    }
    if (has_consistency) {
        resp_write_text_field(reply, VIEW("consistency"), view_of_string(consistency_names[keyspace->consistency]));
        resp_write_text_field(reply, VIEW("switching"), keyspace->is_switching ? VIEW("yes") : VIEW("no"));
    }
}

void cluster_reply_keyspaces(const struct shard *shard, bool names_defaults, int protocol, struct buffer *reply) {
    const struct keyspace_table *table = core_cluster(shard).keyspaces;
    resp_write_array(reply, table->count + 1);
    resp_write_integer(reply, (int64_t)table->version);
    for (size_t index = 0; index < table->count; index++) {
        struct keyspace keyspace = table->keyspaces[index];
        default_quorums_mark_others(&keyspace, default_quorums_replicas(table, core_cluster(shard).ring));
        describe(&keyspace, names_defaults, protocol, reply);
    }
}
