/* What one replica knows about the leader of a partition. GRAMME.EXPLAIN collects it from all replicas. */
#ifndef GRAMME_WIRE_LOG_LEADERSHIP_H
#define GRAMME_WIRE_LOG_LEADERSHIP_H

#include "base/buffer.h"
#include "base/view.h"

struct leadership {
    bool leads;       /* by its own account: an idle leader does not notice that it has been replaced */
    uint64_t term;    /* the counter of the greatest term that it has promised; 0: none */
    uint64_t intents; /* the entries in its log */
};

void leadership_encode(struct buffer *buffer, const struct leadership *leadership);
/* False: malformed, and *ret_leadership is untouched. */
bool leadership_decode(struct view bytes, struct leadership *ret_leadership);

#endif
