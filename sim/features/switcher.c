#include "sim/features/switcher.h"

#include "shared/shard_state.h"
#include "sim/serial/requests.h"
#include "wire/resp/text.h"

#include <stdio.h>

enum { LINEARIZABLE_MS_MAX = 4000, EVENTUAL_MS_MAX = 1500 };

/* ---- the shards' tables ---- */

static const struct keyspace *checked_keyspace(const struct keyspace_table *table) {
    return keyspace_of_key(table, VIEW(SERIAL_PREFIX));
}

/* The tables decide and the operator's replies do not, because a command in doubt may take effect later. */
void switcher_watch(struct switcher *switcher, const struct node *node, const struct trace_record *record) {
    for (uint32_t i = 0; switcher->run != NULL && record->kind == TRACE_KEYSPACES && i < node->shard_count; i++) {
        const struct shard *shard = node->shards[i].shard;
        if (shard != NULL && shard->options.keyspaces->version > switcher->table_version) {
            const struct keyspace *keyspace = checked_keyspace(shard->options.keyspaces);
            switcher->table_version = shard->options.keyspaces->version;
            switcher->is_suspended = keyspace->is_switching || !keyspace_is_linearizable(keyspace);
        }
    }
}

/* The version of the latest table if every shard of every member is switching by it, or else 0. */
static uint64_t busy_version(const struct switcher *switcher) {
    const struct cluster *cluster = &switcher->run->cluster;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (!node->is_up && node->standing == NODE_IN) {
            return 0;
        }
        for (uint32_t i = 0; node->is_up && i < node->shard_count; i++) {
            const struct keyspace_table *table = node->shards[i].shard->options.keyspaces;
            if (table->version != switcher->table_version || !checked_keyspace(table)->is_switching) {
                return 0;
            }
        }
    }
    return switcher->table_version;
}

/* ---- the operator ---- */

static void ask_to_switch(struct line_client *client, struct buffer *request) {
    const struct switcher *switcher = CONTAINER_OF(client, struct switcher, operator_client);
    buffer_append_view(request, VIEW("GRAMME.KEYSPACE SET " SERIAL_PREFIX " consistency "));
    buffer_append_view(request, switcher->wants_eventual ? VIEW("eventual\n") : VIEW("linearizable\n"));
}

/* The operator sometimes turns back from a switch to `eventual` that was interrupted. */
static void take_switch_reply(struct line_client *client, const struct resp_reply *reply) {
    struct switcher *switcher = CONTAINER_OF(client, struct switcher, operator_client);
    if (reply != NULL && reply->kind != RESP_REPLY_ERROR) {
        world_trace(&switcher->run->world, "the operator has switched %s", switcher->wants_eventual ? "off" : "on");
        world_schedule(&switcher->run->world, &switcher->rest, 0);
    } else if (reply == NULL && rng_below(&switcher->rng, 8) == 0) {
        switcher->wants_eventual = false;
    }
}

static void on_rest(struct world *world, struct world_event *event) {
    struct switcher *switcher = CONTAINER_OF(event, struct switcher, rest);
    switcher->is_resting = !switcher->is_resting;
    if (switcher->is_resting) {
        const uint64_t rest_ms_max = switcher->wants_eventual ? EVENTUAL_MS_MAX : LINEARIZABLE_MS_MAX;
        line_client_stop(&switcher->operator_client);
        world_schedule(world, event, rng_below(&switcher->rng, rest_ms_max * NS_PER_MS));
    } else {
        switcher->wants_eventual = !switcher->wants_eventual && !switcher->is_stopping;
        line_client_start(&switcher->operator_client);
    }
}

/* ---- the sets ---- */

static void fail(struct switcher *switcher, uint32_t member, const char *problem) {
    char text[160];
    (void)snprintf(text, sizeof(text), "switching: member %u of set %u %s", member, switcher->set, problem);
    feature_run_fail(switcher->run, text);
}

static void ask_about_set(struct line_client *client, struct buffer *request) {
    struct switcher *switcher = CONTAINER_OF(client, struct switcher, set_client);
    switcher->is_reading = switcher->is_auditing || switcher->member_count == SWITCHER_MEMBERS_MAX ||
                           (!switcher->is_suspended && rng_below(&switcher->rng, 4) != 0);
    switcher->set = switcher->is_auditing  ? switcher->audited_sets % SWITCHER_SETS
                    : switcher->is_reading ? (uint32_t)rng_below(&switcher->rng, SWITCHER_SETS)
                                           : switcher->member_count % SWITCHER_SETS;
    switcher->version_at_start = switcher->is_reading ? switcher->table_version : busy_version(switcher);
    buffer_append_view(request, switcher->is_reading ? VIEW("SMEMBERS ") : VIEW("SADD "));
    buffer_append_view(request, VIEW(SERIAL_PREFIX "switched:"));
    text_append_number(request, switcher->set);
    if (!switcher->is_reading) {
        buffer_append_byte(request, ' ');
        text_append_number(request, switcher->member_count);
    }
    buffer_append_byte(request, '\n');
}

/* A refused member stays ABSENT. Its number is used again if every node was switching, so that numbers last. */
static void take_addition(struct switcher *switcher, const struct resp_reply *reply) {
    const uint32_t member = switcher->member_count;
    const bool was_busy = switcher->version_at_start != 0 && switcher->version_at_start == busy_version(switcher);
    if (reply == NULL) {
        switcher->fates[switcher->member_count++] = switcher->is_suspended ? MEMBER_SETTLED : MEMBER_PENDING;
    } else if (reply->kind == RESP_REPLY_ERROR) {
        switcher->member_count += was_busy ? 0 : 1;
    } else if (was_busy) {
        fail(switcher, member, "was added while every node was switching");
    } else {
        switcher->fates[switcher->member_count++] = MEMBER_PRESENT;
    }
}

static void take_members(struct switcher *switcher, const struct resp_reply *reply) {
    bool is_shown[SWITCHER_MEMBERS_MAX] = {false};
    for (size_t i = 0; i < reply->count; i++) {
        int64_t member = 0;
        if (!view_to_int64(reply->items[i].text, &member) || member < 0 || member >= switcher->member_count ||
            member % SWITCHER_SETS != switcher->set) {
            fail(switcher, (uint32_t)member, "was never added");
            return;
        }
        is_shown[member] = true;
    }
    for (uint32_t member = switcher->set; member < switcher->member_count; member += SWITCHER_SETS) {
        const enum member_fate fate = switcher->fates[member];
        if (fate == MEMBER_PRESENT && !is_shown[member]) {
            fail(switcher, member, "is missing, although it was acknowledged or read");
        } else if (fate == MEMBER_ABSENT && is_shown[member]) {
            fail(switcher, member, "has appeared, although it was refused or was missing after the switch");
        } else if (is_shown[member] || fate == MEMBER_SETTLED) {
            switcher->fates[member] = is_shown[member] ? MEMBER_PRESENT : MEMBER_ABSENT;
        }
    }
    switcher->audited_sets += switcher->is_auditing && switcher->set == switcher->audited_sets ? 1 : 0;
}

static void take_set_reply(struct line_client *client, const struct resp_reply *reply) {
    struct switcher *switcher = CONTAINER_OF(client, struct switcher, set_client);
    if (!switcher->is_reading) {
        take_addition(switcher, reply);
    } else if (reply != NULL && reply->kind == RESP_REPLY_ARRAY && !switcher->is_suspended &&
               switcher->version_at_start == switcher->table_version) {
        take_members(switcher, reply);
    }
}

/* ---- phases of the run ---- */

void switcher_start(struct switcher *switcher, struct feature_run *run) {
    switcher->run = run;
    rng_init(&switcher->rng, ~run->options->seed);
    switcher->table_version = run->keyspaces.version;
    switcher->operator_client = (struct line_client){
        .cluster = &run->cluster, .rng = &switcher->rng, .ask = ask_to_switch, .take = take_switch_reply};
    switcher->set_client = (struct line_client){
        .cluster = &run->cluster, .rng = &switcher->rng, .ask = ask_about_set, .take = take_set_reply};
    switcher->rest.happen = on_rest;
    world_schedule(&run->world, &switcher->rest, 0);
    line_client_start(&switcher->operator_client); /* the first rest stops it before it asks */
    line_client_start(&switcher->set_client);
}

static bool is_switched_on(const struct switcher *switcher) {
    return switcher->is_resting && !switcher->wants_eventual && !switcher->is_suspended;
}

static bool is_audited(const struct switcher *switcher) {
    return switcher->audited_sets == SWITCHER_SETS;
}

static void await(struct switcher *switcher, bool (*is_done)(const struct switcher *switcher), const char *problem) {
    struct feature_run *run = switcher->run;
    for (uint32_t waited = 0; waited < FEATURE_RUN_SETTLE_S_MAX && !is_done(switcher) && !run->world.failed; waited++) {
        feature_run_pass_s(run, 1);
    }
    feature_run_fail(run, is_done(switcher) ? NULL : problem);
}

void switcher_finish(struct switcher *switcher) {
    if (switcher->run == NULL) {
        return;
    }
    switcher->is_stopping = true;
    await(switcher, is_switched_on, "liveness: a switch does not finish after healing");
    world_cancel(&switcher->run->world, &switcher->rest);
    switcher->is_auditing = true;
    await(switcher, is_audited, "liveness: a set is not served after the last switch");
    line_client_stop(&switcher->set_client);
}

void switcher_release(struct switcher *switcher) {
    if (switcher->run != NULL) {
        line_client_stop(&switcher->operator_client);
        line_client_stop(&switcher->set_client);
        world_cancel(&switcher->run->world, &switcher->rest);
    }
}
