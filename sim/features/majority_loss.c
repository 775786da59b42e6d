#include "sim/features/majority_loss.h"

#include "sim/features/api_client.h"
#include "sim/clients/line_client.h"
#include "sim/world/node_findings.h"
#include "sim/serial/requests.h"

#include <stdarg.h>
#include <stdio.h>

enum { COUNTERS = 32, TEXT_SIZE = 1024, PATIENCE_S = 90, POLL_MS = 20 };

#define TABLE "'TableName':'ledger'"

/* One client raises them, so a reply that is not above the last one shows a lost write. */
struct counters {
    int64_t values[COUNTERS];
    uint32_t asked;
    uint32_t replies;
    bool has_gone_back;
};

struct loss {
    struct feature_run *run;
    struct arena replies;
    struct line_client key_writer;
    struct counters keys;
    struct api_client item_writer;
    struct counters items;
    uint32_t writes;
    uint32_t region; /* of the victims */
    uint32_t dead;   /* a bit for each node */
    struct view iterator;

    struct api_client clerk;
    const char *operation;
    char body[TEXT_SIZE];
    const struct json_value *reply;
};

static uint32_t draw_below(struct loss *loss, uint32_t limit) {
    return (uint32_t)rng_below(&loss->run->rng, limit);
}

static void pass_ms(struct loss *loss, uint64_t ms) {
    world_run(&loss->run->world, instant_after_ms(loss->run->world.now, ms));
}

static void await(struct loss *loss, bool (*holds)(struct loss *loss), const char *problem) {
    for (uint32_t waited = 0; !loss->run->world.failed && !holds(loss); waited++) {
        feature_run_fail(loss->run, waited < PATIENCE_S ? NULL : problem);
        feature_run_pass_s(loss->run, 1);
    }
}

/* ---- clients ---- */

static void note_value(struct counters *counters, int64_t value) {
    counters->has_gone_back |= value <= counters->values[counters->asked];
    counters->values[counters->asked] = value;
    counters->replies++;
}

static uint32_t next_counter(struct counters *counters) {
    counters->asked = (counters->asked + 1) % COUNTERS;
    return counters->asked;
}

static void raise_key(struct line_client *client, struct buffer *request) {
    char line[TEXT_SIZE];
    (void)snprintf(line, sizeof(line), "INCR " SERIAL_PREFIX "id%u\n",
                   next_counter(&CONTAINER_OF(client, struct loss, key_writer)->keys));
    buffer_append_view(request, view_of_string(line));
}

static void take_key(struct line_client *client, const struct resp_reply *reply) {
    if (reply != NULL && reply->kind == RESP_REPLY_INTEGER) {
        note_value(&CONTAINER_OF(client, struct loss, key_writer)->keys, reply->integer);
    }
}

/* Each write moves its item within the index, so a wrong row is never overwritten. */
static void raise_item(struct api_client *client) {
    struct loss *loss = CONTAINER_OF(client, struct loss, item_writer);
    api_client_write(client, "UpdateItem",
                     "{" TABLE
                     ",'Key':{'k':{'N':'%u'}},'UpdateExpression':'SET g=:g ADD n :one','ReturnValues':'ALL_NEW',"
                     "'ExpressionAttributeValues':{':g':{'N':'%u'},':one':{'N':'1'}}}",
                     next_counter(&loss->items), ++loss->writes);
}

static void take_item(struct api_client *client, const struct api_answer *answer) {
    api_client_expect(client, answer, "");
    if (answer->outcome == CALL_ACCEPTED) {
        note_value(&CONTAINER_OF(client, struct loss, item_writer)->items,
                   json_integer_at(answer->json, "Attributes.n.N"));
    }
}

static void clerk_ask(struct api_client *client) {
    struct loss *loss = CONTAINER_OF(client, struct loss, clerk);
    if (loss->reply == NULL) {
        api_client_write(client, loss->operation, "%s", loss->body);
    }
}

static void clerk_take(struct api_client *client, const struct api_answer *answer) {
    struct loss *loss = CONTAINER_OF(client, struct loss, clerk);
    api_client_expect(client, answer, "TrimmedDataAccessException");
    if (answer->outcome <= CALL_REJECTED) {
        (void)json_value_parse(arena_copy(&loss->replies, answer->text), SIZE_MAX, &loss->replies, &loss->reply);
    }
}

/* Repeats the call until it is answered. Returns NULL if the run has failed. */
__attribute__((format(printf, 3, 4))) static const struct json_value *call(struct loss *loss, const char *operation,
                                                                           const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(loss->body, sizeof(loss->body), format, arguments);
    va_end(arguments);
    loss->operation = operation;
    loss->reply = NULL;
    api_client_start(&loss->clerk);
    for (uint32_t ms = 0; loss->reply == NULL && !loss->run->world.failed; ms += POLL_MS) {
        feature_run_fail(loss->run, ms < PATIENCE_S * 1000 ? NULL : "liveness: a table is not served");
        pass_ms(loss, POLL_MS);
    }
    api_client_stop(&loss->clerk);
    return loss->reply;
}

static void create_table(struct loss *loss) {
    const struct json_value *reply = call(
        loss, "CreateTable",
        "{" TABLE ",'AttributeDefinitions':[{'AttributeName':'k','AttributeType':'N'},"
        "{'AttributeName':'g','AttributeType':'N'}],'KeySchema':[{'AttributeName':'k','KeyType':'HASH'}],"
        "'GlobalSecondaryIndexes':[{'IndexName':'by_g','KeySchema':[{'AttributeName':'g','KeyType':'HASH'}],"
        "'Projection':{'ProjectionType':'ALL'}}],'Tags':[{'Key':'gramme:buckets','Value':'4'}],"
        "'BillingMode':'PAY_PER_REQUEST','StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'}}");
    const struct view arn = json_text_at(reply, "TableDescription.LatestStreamArn");
    reply = call(loss, "DescribeStream", "{'StreamArn':'%.*s'}", (int)arn.size, (const char *)arn.data);
    const struct view shard = json_text_at(json_first_at(reply, "StreamDescription.Shards"), "ShardId");
    reply = call(loss, "GetShardIterator", "{'StreamArn':'%.*s','ShardId':'%.*s','ShardIteratorType':'TRIM_HORIZON'}",
                 (int)arn.size, (const char *)arn.data, (int)shard.size, (const char *)shard.data);
    loss->iterator = json_text_at(reply, "ShardIterator");
    feature_run_await_equal_replicas(loss->run);
}

/* ---- the loss ---- */

/* Every partition keeps a replica, in the home region or in another. */
static uint32_t draw_victims(struct loss *loss, bool takes_region) {
    struct cluster *cluster = &loss->run->cluster;
    struct region region;
    const bool is_named = ring_find_region(cluster->ring, sim_region_name(loss->region), &region);
    struct ring *home = ring_seen_from(cluster->ring, is_named ? region : (struct region){0});
    const struct partition partition = {(uint16_t)draw_below(loss, ring_partition_count(home))};
    const size_t count = takes_region ? ring_preference_length(home) : ring_replica_count(home) / 2 + 1;
    uint32_t victims = 0;
    for (size_t i = 0; i < count; i++) {
        victims |= 1U << cluster_node_of_member(cluster, ring_preference(home, partition)[i])->index;
    }
    ring_free(home);
    return victims;
}

/* Nodes that stay connected to the victims. Their hints and copies can bring back lost writes later. */
static uint32_t draw_bystanders(struct loss *loss) {
    const struct cluster *cluster = &loss->run->cluster;
    const uint32_t region = (loss->region + 1 + draw_below(loss, 2)) % SIM_REGIONS_MAX;
    uint32_t bystanders = 0;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        bystanders |= node->region == region || (node->region == loss->region && draw_below(loss, 4) == 0)
                          ? 1U << node->index
                          : 0;
    }
    return draw_below(loss, 2) == 0 ? bystanders : 0;
}

static void set_cut(struct cluster *cluster, uint32_t side) {
    for (uint32_t from = 0; from < cluster->node_count; from++) {
        for (uint32_t to = 0; to < cluster->node_count; to++) {
            cluster->network.cut[from][to] = (side >> from & 1) != (side >> to & 1);
        }
    }
}

/* The others sometimes catch up in part, which leaves each key at another point in time. */
static void destroy(struct loss *loss, uint32_t victims, enum loss_kind kind) {
    struct cluster *cluster = &loss->run->cluster;
    set_cut(cluster, victims | draw_bystanders(loss));
    pass_ms(loss, draw_below(loss, 4000));
    set_cut(cluster, 0);
    pass_ms(loss, draw_below(loss, 2) == 0 ? 0 : draw_below(loss, 400));
    feature_run_enter(loss->run, FEATURE_LOSS);
    if (kind != LOSS_OF_DISKS) {
        const bool all_die = kind == LOSS_OF_REGION || draw_below(loss, 2) == 0;
        loss->dead = victims & (all_die ? UINT32_MAX : draw_below(loss, UINT32_MAX));
    }
    world_trace(&loss->run->world, "nodes %#x lose their disks, and %#x stay down", victims, loss->dead);
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if ((victims >> node->index & 1) != 0) {
            node_crash(node, 0);
            memory_leaf_wipe(node->leaf);
            node->standing = (loss->dead >> node->index & 1) != 0 ? NODE_OUT : NODE_IN;
        }
    }
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) && !node->is_up) {
            pass_ms(loss, draw_below(loss, 2000));
            node_start(node);
        }
    }
}

/* Takes the next step of `gramme cluster remove-lost`, and returns whether none is left. */
static bool remove_dead(struct loss *loss) {
    struct cluster *cluster = &loss->run->cluster;
    struct buffer line = {0};
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        struct member_index member;
        char id[NODE_ID_TEXT_SIZE];
        if ((loss->dead >> node->index & 1) == 0 || !ring_find_member(cluster->ring, node->id, &member)) {
            continue;
        }
        const bool is_declared = ring_is_excused(cluster->ring, member);
        if (buffer_size(&line) == 0) {
            buffer_append_view(&line,
                               is_declared ? VIEW("GRAMME.MEMBERS CHANGE") : VIEW("GRAMME.MEMBERS CHANGE FORCE"));
        }
        node_id_to_text(node->id, id);
        buffer_append_view(&line, is_declared ? VIEW(" LEAVE ") : VIEW(" DEAD "));
        buffer_append_view(&line, view_of_string(id));
    }
    const bool has_dead = buffer_size(&line) > 0;
    buffer_append(&line, "\r\n", sizeof("\r\n"));
    for (uint32_t tries = 0; has_dead && tries < SIM_NODES_MOST; tries++) {
        if (steward_send(&loss->run->nemesis.steward, (const char *)buffer_view(&line).data)) {
            break;
        }
    }
    buffer_release(&line);
    return !has_dead && steward_is_done(&loss->run->nemesis.steward);
}

/* ---- the checks ---- */

static bool all_nodes_say(const struct cluster *cluster, bool is_lost) {
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) && node_has_finding(node, FINDING_MAJORITY_LOST) != is_lost) {
            return false;
        }
    }
    return true;
}

static bool writers_are_served(struct loss *loss) {
    return (!loss->run->options->is_linearizable || loss->keys.replies >= COUNTERS) &&
           (!loss->run->options->has_tables || loss->items.replies >= COUNTERS);
}

static uint64_t digest_of_items(const struct json_value *reply) {
    uint64_t digest = 0;
    for (const struct json_value *item = json_first_at(reply, "Items"); item != NULL; item = item->next) {
        digest +=
            hash64(json_text_at(item, "g.N"), hash64(json_text_at(item, "n.N"), hash64(json_text_at(item, "k.N"), 0)));
    }
    return digest;
}

/* The index is read during its rebuild too, which must not fail. */
static bool index_equals_table(struct loss *loss) {
    const struct view status = json_text_at(call(loss, "DescribeTable", "{" TABLE "}"), "Table.TableStatus");
    const uint64_t of_table = digest_of_items(call(loss, "Scan", "{" TABLE ",'ConsistentRead':true}"));
    return digest_of_items(call(loss, "Scan", "{" TABLE ",'IndexName':'by_g'}")) == of_table &&
           view_equal(status, VIEW("ACTIVE"));
}

static bool stream_reader_is_told(struct loss *loss) {
    const struct json_value *reply = call(loss, "GetRecords", "{'ShardIterator':'%.*s'}", (int)loss->iterator.size,
                                          (const char *)loss->iterator.data);
    loss->iterator = json_text_at(reply, "NextShardIterator");
    return json_at(reply, "__type") != NULL;
}

static void check_aftermath(struct loss *loss) {
    struct feature_run *run = loss->run;
    /* With regions, the lag says what eventual keys can lose. */
    const bool reports_keys = !run->options->has_regions || !plan_checks_eventual_keys(run->options);
    if ((reports_keys && loss->keys.has_gone_back) || loss->items.has_gone_back) {
        feature_run_describe(run, " lost-writes");
        feature_run_fail(run,
                         all_nodes_say(&run->cluster, true)
                             ? NULL
                             : "status: an acknowledged linearizable write is gone, but a node does not report it");
    }
    if (run->options->has_tables) {
        await(loss, index_equals_table, "dynamodb: a global index differs from its table after a loss");
        feature_run_await_equal_replicas(run);
        await(loss, index_equals_table, "dynamodb: a global index lacks writes that were recovered after a loss");
    }
    if (loss->items.has_gone_back) {
        await(loss, stream_reader_is_told, "dynamodb: a stream goes on after it has lost records");
    }
}

static void lose_majority(struct loss *loss) {
    struct feature_run *run = loss->run;
    loss->key_writer =
        (struct line_client){.cluster = &run->cluster, .rng = &run->rng, .ask = raise_key, .take = take_key};
    loss->item_writer = (struct api_client){.run = run, .think_ms = 40, .ask = raise_item, .take = take_item};
    loss->clerk =
        (struct api_client){.run = run, .think_ms = POLL_MS, .is_patient = true, .ask = clerk_ask, .take = clerk_take};
    feature_run_enter(run, FEATURE_BEFORE_LOSS);
    if (run->options->has_tables) {
        create_table(loss);
        api_client_start(&loss->item_writer);
    }
    if (run->options->is_linearizable) {
        line_client_start(&loss->key_writer);
    }
    feature_run_pass_s(run, 1);
    const bool takes_region = cluster_serving_regions(&run->cluster) > 1 && draw_below(loss, 2) == 0;
    destroy(loss, draw_victims(loss, takes_region), LOSS_OF_MAJORITY);
    await(loss, remove_dead, "liveness: lost members cannot be removed");
    loss->keys.replies = loss->items.replies = 0;
    await(loss, writers_are_served, "liveness: linearizable keys are not served after a loss");
    api_client_stop(&loss->item_writer);
    if (run->options->is_linearizable) {
        line_client_stop(&loss->key_writer);
    }
    feature_run_pass_s(run, 1); /* for gossip */
    check_aftermath(loss);
    feature_run_enter(run, FEATURE_AFTER_LOSS);
}

void majority_loss_inflict(struct feature_run *run, uint32_t region, enum loss_kind kind) {
    struct loss loss = {.run = run, .region = region};
    destroy(&loss, draw_victims(&loss, kind != LOSS_OF_MAJORITY), kind);
    await(&loss, remove_dead, "liveness: lost members cannot be removed");
}

void majority_loss_check_unreported(struct feature_run *run) {
    if (!run->world.failed && !all_nodes_say(&run->cluster, false)) {
        feature_run_fail(run, "status: a majority is wrongly reported as lost");
    }
}

void majority_loss_run(struct feature_run *run) {
    struct loss loss = {.run = run};
    if (!run_has_linearizable_keys(run->options) || run->options->has_one_replica || run->options->has_global_tables ||
        run->world.failed) {
        return;
    }
    majority_loss_check_unreported(run);
    if (!run->options->is_quiet_network && run->options->serial_workloads == 0 &&
        !run_has_eventual_features(run->options) && !run->world.failed &&
        (draw_below(&loss, 3) == 0 || run->options->loses_majority)) {
        feature_run_describe(run, " majority-loss");
        lose_majority(&loss);
    }
    arena_release(&loss.replies);
}
