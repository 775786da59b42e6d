/* The verb that gives replicas a collection in the format of release 0.2.0. */
#include "replica/label.h"
#include "replica/replica.h"
#include "shared/shard_state.h"
#include "sim/clients/old_elements.h"
#include "sim/play/player.h"
#include "types/type_call.h"

enum { WORDS_MAX = 32 };

struct old_collection {
    struct view key;
    struct object object;
    struct stamp stamp;
    struct rng rng;
};

static void run_command(struct player *player, struct old_collection *collection, struct view text) {
    struct view words[WORDS_MAX];
    struct buffer reply = {0};
    struct type_call call = {.arguments = words,
                             .object = &collection->object,
                             .now = hybrid_time_wall(collection->stamp.time),
                             .rng = &collection->rng,
                             .arena = &player->texts,
                             .reply = &reply,
                             .protocol = 2};
    while (text.size > 0 && call.count < WORDS_MAX) {
        words[call.count++] = play_take_word(&text);
    }
    const struct type_command *command = call.count > 2 && text.size == 0 ? type_command_find(words[0]) : NULL;
    struct element_write write;
    struct object delta;
    if (command != NULL && type_run(&call, command, &write)) {
        collection->key = words[1];
        collection->object = elements_write(call.object, &collection->stamp, &write, call.now, call.arena, &delta);
        collection->stamp.dot.n += elements_count_dots(&write);
        collection->stamp.time.value++;
    } else {
        play_fail(player, "expected a lowercase command of at most %d words that writes a collection", WORDS_MAX);
    }
    if (object_needs_migration(&collection->object)) {
        play_fail(player, "no node stores counters in this format, so an increment cannot be planted");
    }
    buffer_release(&reply);
}

static void deliver(struct player *player, struct node *node, const struct old_collection *collection) {
    if (!node->is_up) {
        play_fail(player, "node %u is not running", node->index);
        return;
    }
    const struct partition partition = ring_partition_of_key(player->cluster.ring, collection->key);
    const uint32_t index = partition_shard(partition, node->shard_count);
    struct shard *shard = node->shards[index].shard;
    struct buffer object = {0};
    struct buffer frames = {0};
    object_encode(&object, &collection->object);
    struct message_put put = replica_put_message(shard, shard->ring, partition, collection->key, buffer_view(&object));
    put.flags = PUT_REPAIR;
    message_encode_put(&frames, &put);
    node_mail_input(node, index, buffer_view(&frames));
    buffer_release(&object);
    buffer_release(&frames);
}

static void plant(struct player *player, struct view *line) {
    struct node *writer = play_take_node(player, &(struct view){line->data, line->size});
    const uint32_t nodes = play_take_nodes(player, line, ":");
    struct old_collection collection = {.object = object_empty(),
                                        .stamp = {.dot = {player->line_number, 1},
                                                  .time = hybrid_time_of_wall(node_wall(writer)),
                                                  .mark = LABEL_FIRST}};
    rng_init(&collection.rng, player->line_number);
    do {
        run_command(player, &collection, play_take_until(line, ";"));
    } while (line->size > 0 && !player->world.failed);
    for (uint32_t index = 0; index < player->cluster.node_count && !player->world.failed; index++) {
        if ((nodes >> index & 1) != 0) {
            deliver(player, &player->cluster.nodes[index], &collection);
        }
    }
}

const struct verb play_old_data_verbs[] = {
    {"plant", .run = plant},
    {0},
};
