/* Arbitrary bytes as a membership log. A log that is accepted survives being stored and folded. */
#include "ring/ring.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct membership log = {0};
    struct membership again = {0};
    struct buffer bytes = {0};
    struct ring *ring = NULL;
    if (!membership_decode(view_of(data, size), &log)) {
        return 0;
    }
    membership_encode(&bytes, &log, 0);
    ENSURE(membership_decode(buffer_view(&bytes), &again));
    ENSURE(again.count == log.count && membership_merge(&again, &log) == 0);
    if (ring_new(&log, (struct ring_options){.partition_count = 16, .replica_count = 3}, &ring) == RING_OK) {
        ring_free(ring);
    }
    buffer_release(&bytes);
    membership_release(&again);
    membership_release(&log);
    return 0;
}
