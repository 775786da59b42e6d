#include "server/probe.h"

#include "server/loop.h"

enum readiness_state probe_state(const struct node *node) {
    const struct loop *loops = atomic_load(&node->loops);
    enum readiness_state least = loops == NULL ? READINESS_STARTING : READINESS_READY;
    for (uint32_t index = 0; loops != NULL && index < node->shard_count; index++) {
        enum readiness_state state = atomic_load_explicit(&loops[index].figures.readiness, memory_order_relaxed);
        least = state < least ? state : least;
    }
    return least;
}

bool probe_is_isolated(const struct node *node) {
    const struct loop *loops = atomic_load(&node->loops);
    for (uint32_t index = 0; loops != NULL && index < node->shard_count; index++) {
        if (atomic_load_explicit(&loops[index].figures.is_isolated, memory_order_relaxed)) {
            return true;
        }
    }
    return false;
}

const char *probe_explanation(enum readiness_state state) {
    switch (state) {
    case READINESS_STARTING:
        return "is starting";
    case READINESS_JOINING:
        return "is joining the cluster and does not own its partitions yet; 'gramme cluster watch' shows the progress";
    case READINESS_COMPARING:
        return "may lack recent writes and is comparing its data with the other replicas";
    case READINESS_REFILLING:
        return "lost its data and is being refilled, which needs every other replica; start any that is down, or "
               "follow "
               "the advice of 'gramme cluster status' if it will never come back";
    case READINESS_AWAITING_REGIONS:
        return "may lack data that only other regions have; start any region or replica that is down, or follow the "
               "advice of 'gramme cluster status' if it will never come back";
    case READINESS_AWAITING_HINTS:
        return "has been refilled and is waiting for other nodes to hand off their hints";
    case READINESS_READY:
        break;
    }
    return "has caught up";
}
