/* The verbs that inject and end faults of nodes and of the network. */
#include "base/codec.h"
#include "sim/world/disk_size.h"
#include "ring/slot.h"
#include "shared/shard_state.h"
#include "sim/play/player.h"
#include "sim/faults/machine_faults.h"
#include "sim/world/salvage.h"
#include "tables/layout.h"

/* ---- nodes ---- */

static bool expect_up(struct player *player, const struct node *node, bool is_up) {
    if (node->is_up != is_up) {
        play_fail(player, "node %u is %s", node->index, node->is_up ? "running already" : "not running");
    }
    return !player->world.failed;
}

static void start(struct player *player, struct node *node) {
    if (expect_up(player, node, false)) {
        node_start(node);
    }
}

static void crash(struct player *player, struct node *node) {
    if (expect_up(player, node, true)) {
        node_crash(node, 0);
    }
}

static void stop(struct player *player, struct node *node) {
    if (!expect_up(player, node, true)) {
        return;
    }
    node_leave(node);
    for (uint32_t ms = 0; ms < 2 * player->cluster.options.deadline_ms && node->is_up && !node_has_left(node); ms++) {
        play_pass_ms(player, 1);
    }
    if (node->is_up) {
        node_stop(node);
    }
}

static void downgrade(struct player *player, struct node *node) {
    stop(player, node);
    node->upgraded.ns = UINT64_MAX;
    start(player, node);
}

static void upgrade(struct player *player, struct node *node) {
    stop(player, node);
    node->upgraded = player->world.now;
    start(player, node);
}

static void wipe(struct player *player, struct node *node) {
    if (node->is_up) {
        crash(player, node);
    }
    memory_leaf_wipe(node->leaf);
}

static bool list_record(void *self, struct view key, struct view value) {
    (void)value;
    write_sized(self, key);
    return true;
}

static void forget(struct player *player, struct node *node) {
    struct buffer keys = {0};
    (void)player;
    memory_leaf_each(node->leaf, LEAF_OBJECTS, list_record, &keys);
    for (struct reader reader = reader_of(buffer_view(&keys)); reader_left(&reader) > 0;) {
        memory_leaf_forget(node->leaf, LEAF_OBJECTS, read_sized(&reader));
    }
    buffer_release(&keys);
}

static void damage_family(struct node *node, enum leaf_family family) {
    struct buffer keys = {0};
    memory_leaf_each(node->leaf, family, list_record, &keys);
    for (struct reader reader = reader_of(buffer_view(&keys)); reader_left(&reader) > 0;) {
        memory_leaf_corrupt(node->leaf, family, read_sized(&reader), 0);
    }
    buffer_release(&keys);
}

/* A `TableId` begins and ends with the digits of the table's id, which chooses the slot of its first bucket. */
static struct partition take_partition_of_table(struct player *player, struct view *line) {
    enum { FIRST_DIGITS = 8, LAST_DIGITS = 12 };
    const struct view uuid = play_take_word(line);
    uint64_t id = 0;
    for (size_t at = 0; at < uuid.size; at++) {
        id = at < FIRST_DIGITS || at + LAST_DIGITS >= uuid.size ? 10 * id + uuid.data[at] - '0' : id;
    }
    const struct slot slot = {(uint16_t)((id + play_take_number(player, line)) % SLOT_COUNT)};
    return partition_of_slot(slot, ring_partition_count(player->cluster.ring));
}

static void damage(struct player *player, struct node *node) {
    (void)player;
    damage_family(node, LEAF_OBJECTS);
}

static void damage_hints(struct player *player, struct node *node) {
    (void)player;
    damage_family(node, LEAF_HINTS);
}

static struct partition take_partition_of_key(struct player *player, struct view *line) {
    struct arena arena = {0};
    const struct view key = play_take_if(line, "@catalogue") ? catalogue_key(VIEW(""), &arena) : play_take_word(line);
    const struct partition partition = ring_partition_of_key(player->cluster.ring, key);
    arena_release(&arena);
    return partition;
}

static void lose_partition(struct player *player, struct view *line) {
    const struct partition partition =
        play_take_if(line, "table") ? take_partition_of_table(player, line) : take_partition_of_key(player, line);
    const uint32_t nodes = play_take_nodes(player, line, "|");
    for (uint32_t index = 0; index < SIM_NODES_MOST; index++) {
        if ((nodes >> index & 1) != 0 && expect_up(player, &player->cluster.nodes[index], false)) {
            salvage_without_partition(&player->cluster.nodes[index], partition);
        }
    }
}

static void pause_node(struct player *player, struct node *node) {
    node_pause(node, expect_up(player, node, true));
}

static void stop_boot_clock(struct player *, struct node *node) {
    node->boot_clock_stopped_at.ns = node->now_last_ns;
}

static void resume_node(struct player *player, struct node *node) {
    (void)player;
    node_pause(node, false);
}

static void set_clock(struct player *player, struct view *line) {
    const struct node *only = play_take_if(line, "*") ? NULL : play_take_node(player, line);
    const int64_t offset_ms = (int64_t)play_take_duration_ms(player, line);
    const bool is_behind = !play_take_if(line, "ahead") && play_take_if(line, "behind");
    for (struct node *node = player->cluster.nodes; node < player->cluster.nodes + player->cluster.node_count; node++) {
        if (only == NULL || node == only) {
            node_set_clock(node, is_behind ? -offset_ms : offset_ms, 0);
        }
    }
}

static void set_disk(struct player *player, struct view *line) {
    struct node *node = play_take_node(player, line);
    if (play_take_if(line, "full")) {
        node_set_disk_full(node, true);
    } else if (play_take_if(line, "room")) {
        node_force_room(node, play_take_if(line, "ample") ? UINT64_MAX : play_take_number(player, line));
    } else if (play_take_if(line, "holds")) {
        node_set_disk_size(node, play_take_number(player, line) * 1000);
    } else if (play_take_if(line, "suffices")) {
        if (node_disk_overflows(node)) {
            play_fail(player, "the node has stored more than its disk holds");
        }
    } else {
        node_set_disk_delay(node,
                            play_take_if(line, "hangs") ? DISK_HANGS : play_take_duration_ms(player, line) * NS_PER_MS);
    }
}

static void repair(struct player *player, struct node *node) {
    (void)player;
    node_repair(node);
}

static void set_memory(struct player *player, struct view *line) {
    struct node *node = play_take_node(player, line);
    node_set_memory(node, !play_take_if(line, "enough") && play_take_if(line, "short"));
}

/* ---- the network ---- */

static void cut_between(struct player *player, uint32_t senders, uint32_t receivers, bool resets) {
    for (uint32_t from = 0; from < SIM_NODES_MOST; from++) {
        for (uint32_t to = 0; to < SIM_NODES_MOST; to++) {
            if ((senders >> from & receivers >> to & 1) != 0) {
                network_cut_link(&player->cluster.network, from, to, resets);
            }
        }
    }
}

static void split(struct player *player, struct view *line) {
    uint32_t earlier = play_take_nodes(player, line, "|");
    do {
        const uint32_t side = play_take_nodes(player, line, "|");
        cut_between(player, earlier, side, false);
        cut_between(player, side, earlier, false);
        earlier |= side;
    } while (line->size > 0);
}

static void block(struct player *player, struct view *line) {
    const uint32_t senders = play_take_nodes(player, line, ">");
    cut_between(player, senders, play_take_nodes(player, line, ">"), false);
}

static void reset(struct player *player, struct view *line) {
    const uint32_t senders = play_take_nodes(player, line, ">");
    cut_between(player, senders, play_take_nodes(player, line, ">"), true);
}

static void delay(struct player *player, struct view *line) {
    const uint64_t delay_ns = play_take_duration_ms(player, line) * NS_PER_MS;
    const uint32_t senders = play_take_nodes(player, line, ">");
    const uint32_t receivers = play_take_nodes(player, line, ">");
    for (uint32_t from = 0; from < SIM_NODES_MOST; from++) {
        for (uint32_t to = 0; to < SIM_NODES_MOST; to++) {
            if ((senders >> from & receivers >> to & 1) != 0) {
                player->cluster.network.slow_ns[from][to] = delay_ns;
            }
        }
    }
}

static void set_bandwidth(struct player *player, struct view *line) {
    struct node *node = play_take_node(player, line);
    node_set_bandwidth(node, (uint32_t)play_take_number(player, line));
}

static void set_cpu_slowdown(struct player *player, struct view *line) {
    struct node *node = play_take_node(player, line);
    const uint32_t slowdown = (uint32_t)play_take_number(player, line);
    if (slowdown == 0 || node->cpu_slowdown == 0) {
        play_fail(player, "the slowdown must be at least 1, both here and in the cluster's option cpu-slowdown");
    }
    node->cpu_slowdown = slowdown;
}

static void set_per_key_ordering(struct player *player, struct view *line) {
    struct node *node = play_take_node(player, line);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        node->shards[index].shard->options.ordering = ORDERING_PER_KEY;
    }
}

/* The build collects these NAME=NUMBER pairs from the headers in src/wire. Linters run without them. */
#ifndef MESSAGE_KINDS
#define MESSAGE_KINDS ""
#endif

static uint8_t take_message_kind(struct player *player, struct view *line) {
    const struct view name = play_take_word(line);
    for (struct view kinds = VIEW(MESSAGE_KINDS); kinds.size > 0;) {
        struct view kind = play_take_word(&kinds);
        if (view_equal(play_take_until(&kind, "="), name)) {
            return (uint8_t)play_take_number(player, &kind);
        }
    }
    play_fail(player, "src/wire has no MESSAGE_%.*s", VIEW_PRINTF(name));
    return 0;
}

static void add_rule(struct player *player, struct view *line, enum message_fate fate) {
    struct network *network = &player->cluster.network;
    if (network->rule_count == MESSAGE_RULES_MAX) {
        play_fail(player, "at most %d rules for messages can apply at a time", MESSAGE_RULES_MAX);
        return;
    }
    struct message_rule *rule = &network->rules[network->rule_count++];
    *rule = (struct message_rule){.fate = fate, .kind = take_message_kind(player, line)};
    rule->senders = play_take_nodes(player, line, ">");
    rule->receivers = play_take_nodes(player, line, ">");
}

static void hold(struct player *player, struct view *line) {
    add_rule(player, line, FATE_HELD);
}

static void drop(struct player *player, struct view *line) {
    add_rule(player, line, FATE_DROPPED);
}

static void duplicate(struct player *player, struct view *line) {
    add_rule(player, line, FATE_DUPLICATED);
}

static void release(struct player *player, struct view *line) {
    struct network *network = &player->cluster.network;
    const uint8_t kind = line->size > 0 ? take_message_kind(player, line) : 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; kind != 0 && i < network->rule_count; i++) {
        if (network->rules[i].kind != kind) {
            network->rules[kept++] = network->rules[i];
        }
    }
    network->rule_count = kept;
}

static void heal(struct player *player, struct view *line) {
    (void)line;
    network_heal(&player->cluster.network);
}

const struct verb play_fault_verbs[] = {
    {"start", .on_node = start},
    {"crash", .on_node = crash},
    {"stop", .on_node = stop},
    {"upgrade", .on_node = upgrade},
    {"downgrade", .on_node = downgrade},
    {"wipe", .on_node = wipe},
    {"forget", .on_node = forget},
    {"damage", .on_node = damage},
    {"damage-hints", .on_node = damage_hints},
    {"lose-partition", .run = lose_partition},
    {"pause", .on_node = pause_node},
    {"stop-boot-clock", .on_node = stop_boot_clock},
    {"resume", .on_node = resume_node},
    {"clock", .run = set_clock},
    {"disk", .run = set_disk},
    {"repair", .on_node = repair},
    {"memory", .run = set_memory},
    {"split", .run = split},
    {"block", .run = block},
    {"reset", .run = reset},
    {"delay", .run = delay},
    {"bandwidth", .run = set_bandwidth},
    {"cpu-slowdown", .run = set_cpu_slowdown},
    {"per-key-ordering", .run = set_per_key_ordering},
    {"hold", .run = hold},
    {"drop", .run = drop},
    {"duplicate", .run = duplicate},
    {"release", .run = release},
    {"heal", .run = heal},
    {0},
};
