#include "server/health/condition.h"

#include "core/health.h"
#include "links/impairment.h"
#include "members/gossip/data_loss.h"
#include "members/gossip/troubles.h"
#include "server/loop/loop.h"
#include "server/storage/node_leaf.h"
#include "server/health/probe.h"
#include "server/system/service_manager.h"
#include "server/information.h"

static uint64_t storage_troubles(const struct node *node) {
    switch (node_leaf_state(node->leaf)) {
    case NODE_LEAF_OK:
        break;
    case NODE_LEAF_FULL:
        return TROUBLE_STORAGE_FULL;
    case NODE_LEAF_FAILED:
        return TROUBLE_STORAGE_FAILED;
    }
    return 0;
}

/* A write that waits for room on the disk is not slow. */
static uint64_t disk_troubles(struct condition *condition, const struct node *node) {
    bool was_slow = condition->slow_looks >= CONDITION_SLOW_LOOKS;
    bool is_slow = node_leaf_state(node->leaf) == NODE_LEAF_OK &&
                   node_leaf_sync_delay_ns(node->leaf) >= CONDITION_SLOW_SYNC_MS * NS_PER_MS;
    condition->slow_looks = !is_slow ? 0 : was_slow ? CONDITION_SLOW_LOOKS : condition->slow_looks + 1;
    if (!was_slow && condition->slow_looks >= CONDITION_SLOW_LOOKS) {
        log_repeated(CONFIG_LOG_WARNING, "disk-slow", (struct log_subject){.kind = "disk"},
                     "why=\"each fsync takes over %d ms\" do=\"check whether another program is using the disk, or the "
                     "disk is failing\"",
                     CONDITION_SLOW_SYNC_MS);
    } else if (was_slow && !is_slow) {
        log_repeated(CONFIG_LOG_INFO, "disk-well", (struct log_subject){.kind = "disk"}, "%s", "");
    }
    return condition->slow_looks >= CONDITION_SLOW_LOOKS ? TROUBLE_DISK_SLOW : 0;
}

static uint64_t client_troubles(struct condition *condition, const struct node *node, struct instant now) {
    if (atomic_load_explicit(&node->clients, memory_order_relaxed) >= node->max_clients) {
        condition->full_until = instant_after_ms(now, CONDITION_FULL_MS);
    }
    return now.ns < condition->full_until.ns ? TROUBLE_CLIENTS_FULL : 0;
}

static void log_empty_folder(struct condition *condition, const struct loop *loop, uint64_t own) {
    if (!condition->has_told_of_empty_folder && (own & TROUBLE_BEGAN_EMPTY) != 0) {
        condition->has_told_of_empty_folder = true;
        log_event(CONFIG_LOG_WARNING, "data-folder-was-empty",
                  "data=\"%s\" meaning=\"this node had data before but started with an empty folder; the other "
                  "replicas are refilling it\" do=\"" BEGAN_EMPTY_ADVICE "\"",
                  loop->node->config->data);
    }
}

static void log_data_loss(struct condition *condition, const struct loop *loop, uint64_t own) {
    if ((own & TROUBLE_DATA_LOST) == 0) {
        if (condition->loss_looks > 0) {
            log_event(CONFIG_LOG_INFO, "loss-acknowledged", "meaning=\"an operator has acknowledged the lost data\"");
        }
        condition->loss_looks = 0;
    } else if (condition->loss_looks++ % CONDITION_LOSS_LOOKS == 0) {
        log_event(
            CONFIG_LOG_ERROR, "all-replicas-lost",
            "partitions_found_here=%u meaning=\"every replica of some partitions was wiped or damaged before any "
            "was refilled\" do=\"restore a backup or accept the loss, then run 'gramme cluster acknowledge-loss'\"",
            shard_lost_partitions(loop->shard));
    }
}

static void log_majority_loss(struct condition *condition, const struct loop *loop) {
    const uint64_t lost_ms = data_loss_majority_found_ms(loop->shard);
    if (lost_ms != condition->logged_majority_loss_ms && data_loss_majority_is_open(loop->shard)) {
        condition->logged_majority_loss_ms = lost_ms;
        log_event(CONFIG_LOG_ERROR, "majority-lost", "meaning=\"the cluster %s\"",
                  finding_template(FINDING_MAJORITY_LOST));
    }
}

static void tell_readiness(struct condition *condition, const struct node *node) {
    enum readiness_state state = node_figures(node).health.readiness;
    enum readiness_state told = condition->told_readiness;
    if (state == told || condition->looks < CONDITION_START_LOOKS || node_phase(node) != NODE_RUNNING) {
        return;
    }
    condition->told_readiness = state;
    if (state != READINESS_READY) {
        log_event(CONFIG_LOG_INFO, "catching-up", "why=\"this node %s\"", probe_explanation(state));
        service_manager_tell("STATUS=%s", probe_explanation(state));
    } else if (told != READINESS_STARTING) {
        log_event(CONFIG_LOG_INFO, "caught-up", "meaning=\"this node passes its readiness probe\"");
        service_manager_tell("STATUS=serving clients at %s", node->config->members[node->config->self].client_address);
    }
}

/* Hints that are not counted yet make this at least one. */
static uint64_t hints_of_node(const struct node *node) {
    const struct shard_health health = node_figures(node).health;
    return health.hints_held + health.hints_uncounted;
}

void condition_look(struct loop *loop) {
    struct node *node = loop->node;
    struct condition *condition = &loop->condition;
    uint64_t found =
        storage_troubles(node) | disk_troubles(condition, node) | client_troubles(condition, node, loop_now(loop));
    found |= atomic_load_explicit(&node->memory_is_short, memory_order_relaxed) ? TROUBLE_MEMORY_SHORT : 0;
    found |= impairment_slowness(loop->shard) == SLOWNESS_DISK ? TROUBLE_DISK_SLOW : 0;
    troubles_tell(loop->shard, found);
    troubles_tell_hints(loop->shard, hints_of_node(node));
    uint64_t own = troubles_own(loop->shard);
    atomic_store_explicit(&node->troubles, own, memory_order_relaxed);
    log_data_loss(condition, loop, own);
    log_majority_loss(condition, loop);
    tell_readiness(condition, node);
    if (condition->looks++ % CONDITION_COMPARE_LOOKS == 0) {
        log_empty_folder(condition, loop, own);
    }
}
