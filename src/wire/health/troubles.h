/* The findings (wire/health/finding.h) that a member gossips as single bits. Apart from notes and lost data, they make
 * it unsafe to stop another node, so `wait-healthy` waits for them to clear. */
#ifndef GRAMME_WIRE_HEALTH_TROUBLES_H
#define GRAMME_WIRE_HEALTH_TROUBLES_H

#include "wire/health/finding.h"

enum {
    TROUBLE_STORAGE_FAILED = 1 << FINDING_STORAGE_FAILED,
    TROUBLE_STORAGE_FULL = 1 << FINDING_STORAGE_FULL,
    TROUBLE_MEMORY_SHORT = 1 << FINDING_MEMORY_SHORT,
    TROUBLE_DISK_SLOW = 1 << FINDING_DISK_SLOW,
    TROUBLE_CLOCK_OFF = 1 << FINDING_CLOCK_OFF,
    TROUBLE_CLIENTS_FULL = 1 << FINDING_CLIENTS_FULL,
    TROUBLE_BEGAN_EMPTY = 1 << FINDING_BEGAN_EMPTY, /* its folder was empty, and the others remember one with data */
    /* Never gossiped, but found in the handshake. */
    TROUBLE_OTHER_SECRET = 1 << FINDING_OTHER_SECRET,
    /* About the cluster, so a node shows it only for itself: members/gossip/data_loss.h. */
    TROUBLE_DATA_LOST = 1 << FINDING_DATA_LOST,
};

enum { TROUBLE_COUNT = FINDING_DATA_LOST + 1 };

#endif
