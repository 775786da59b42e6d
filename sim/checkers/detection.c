#include "sim/checkers/detection.h"

#include "sim/faults/recent_faults.h"

#include <stdio.h>

/* A node that has just started had no time to be heard. */
static const uint64_t settled_ns = UINT64_C(2000) * NS_PER_MS;

bool detection_holds(const struct cluster *cluster, struct history *history, const struct node *observer,
                     const struct trace_record *record, char *sentence, size_t sentence_bytes) {
    if (record->kind != TRACE_DIED) {
        return true;
    }
    const struct node *subject = &cluster->nodes[record->peer.value];
    if (!subject->is_up || !node_takes_part(subject) || cluster->world->now.ns < subject->started.ns + settled_ns ||
        excuse_grant(history, silence_is_recent(cluster, history, observer, subject) ? EXCUSE_SILENT_NODE : EXCUSE_NONE,
                     NULL)) {
        return true;
    }
    snprintf(sentence, sentence_bytes, "G13: node %u marks node %u dead, although it could hear that node",
             observer->index, subject->index);
    return false;
}
