#include "server/health/probe.h"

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
