/* What a shard waits for before its node passes the readiness probe (repair/readiness.h). */
#ifndef GRAMME_CORE_SHARED_READINESS_STATE_H
#define GRAMME_CORE_SHARED_READINESS_STATE_H

enum readiness_state {
    READINESS_STARTING,
    READINESS_JOINING,
    READINESS_COMPARING,
    READINESS_REFILLING,
    READINESS_AWAITING_REGIONS,
    READINESS_AWAITING_HINTS,
    READINESS_READY,
};

#endif
