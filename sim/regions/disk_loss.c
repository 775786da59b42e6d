#include "sim/regions/disk_loss.h"

#include "core/health.h"
#include "ring/database.h"
#include "sim/clients/client_parts.h"
#include "sim/clients/line_client.h"
#include "sim/regions/region_state.h"

#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS = 2, SURVEY_MS = 3000, DOWN_MS_MAX = 1500, FAULTS_MS_MAX = 4000, POLL_MS = 50, REFILL_MS_MAX = 90000 };

struct disk_loss {
    struct region_run *run;
    struct line_client reader;
    uint32_t key;       /* that the reader has asked for */
    bool *is_permanent; /* by key: it was seen to exist without a TTL */
};

static void violate(struct region_run *run, const char *key, const char *what) {
    if (!run->world->failed) {
        account_report(run->elements->account, what, "regions", key, (struct dot){0}, 0);
    }
}

static void ask(struct line_client *client, struct buffer *request) {
    struct disk_loss *loss = CONTAINER_OF(client, struct disk_loss, reader);
    char line[KEY_NAME_SIZE + 32];
    loss->key = (loss->key + 1) % loss->run->history->key_count;
    const struct key_record *key = &loss->run->history->keys[loss->key];
    const struct view name = client_name_of(key);
    (void)snprintf(line, sizeof(line), "SELECT %u\nTTL %.*s\n", database_of_key(view_of_string(key->name)),
                   (int)name.size, (const char *)name.data);
    buffer_append_view(request, view_of_string(line));
}

static void take(struct line_client *client, const struct resp_reply *reply) {
    struct disk_loss *loss = CONTAINER_OF(client, struct disk_loss, reader);
    const struct key_record *key = &loss->run->history->keys[loss->key];
    if (reply == NULL || reply->kind != RESP_REPLY_INTEGER || !key->is_durable) {
        return;
    }
    if (reply->integer == -1) {
        loss->is_permanent[loss->key] = true;
    } else if (loss->is_permanent[loss->key]) {
        violate(loss->run, key->name, "a key reads as missing after the loss of a region's disks");
    }
}

static void pass_ms(struct world *world, uint64_t ms) {
    world_run(world, instant_after_ms(world->now, ms));
}

static bool all_are_ready(const struct cluster *cluster) {
    bool are_ready = true;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node_takes_part(node) && i < node->shard_count; i++) {
            const struct shard_health health =
                node->is_up ? shard_health(node->shards[i].shard) : (struct shard_health){0};
            are_ready = are_ready && health.readiness == READINESS_READY && health.members_missing == 0 &&
                        health.uninformed == 0;
        }
    }
    return are_ready;
}

const char *disk_loss_await_ready(struct cluster *cluster) {
    for (uint32_t waited = 0; waited <= REFILL_MS_MAX; waited += POLL_MS) {
        for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
            if (node->is_up && shard_lost_partitions(node->shards[0].shard) > 0) {
                return "a node reports lost data, although another region has it";
            }
        }
        if (all_are_ready(cluster) || cluster->world->failed) {
            return NULL;
        }
        pass_ms(cluster->world, POLL_MS);
    }
    return "a region that lost its disks does not become ready";
}

void disk_loss_strike(struct link_faults *faults, uint32_t region) {
    struct cluster *cluster = faults->cluster;
    world_trace(faults->world, "region r%u loses its disks", region);
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node->region == region && node_takes_part(node) && rng_chance(&faults->plan->rng, 850000) &&
            nemesis_crash(faults->nemesis, node, DOWN_MS_MAX)) {
            faults->nemesis->node_wiped(faults->nemesis->self, node);
            memory_leaf_wipe(node->leaf);
        }
    }
    link_faults_start(faults);
    pass_ms(faults->world, rng_below(&faults->plan->rng, FAULTS_MS_MAX));
    link_faults_heal(faults);
}

static void await_ready(struct region_run *run) {
    const char *problem = disk_loss_await_ready(run->cluster);
    if (problem != NULL) {
        violate(run, "(any)", problem);
    }
}

/* A founder's configuration does not name a region that was added later. Without its disk and its neighbours, such a
 * node cannot know that there is a region to wait for. */
static uint32_t regions_to_wipe(const struct region_run *run) {
    const uint32_t serving = cluster_serving_regions(run->cluster);
    const uint32_t founders = (1U << run->plan.layout.founders) - 1;
    return __builtin_popcount(serving) < 2 ? 0 : run->plan.layout.founders > 1 ? serving : serving & ~founders;
}

bool disk_loss_run(struct region_run *run) {
    const uint32_t regions = regions_to_wipe(run);
    if ((run->plan.faults & REGION_FAULT_BIT(WIPE)) == 0 || regions == 0) {
        return false;
    }
    struct disk_loss loss = {.run = run,
                             .reader = {.cluster = run->cluster, .rng = &run->plan.rng, .ask = ask, .take = take},
                             .is_permanent = calloc(run->history->key_count, sizeof(bool))};
    ENSURE(loss.is_permanent != NULL);
    await_ready(run);
    line_client_start(&loss.reader);
    pass_ms(run->world, SURVEY_MS);
    for (uint32_t round = 0; round < ROUNDS && !run->world->failed; round++) {
        const uint32_t region = region_draw(&run->plan, regions);
        run->refilling = 1U << region;
        disk_loss_strike(&run->faults, region);
        await_ready(run);
    }
    run->refilling = 0;
    line_client_stop(&loss.reader);
    free(loss.is_permanent);
    return true;
}
