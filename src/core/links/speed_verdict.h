/* Decides whether a machine is much slower than its peers. These functions are pure; links/speed.h feeds them.
 *
 * Load must never make a node look slow, because the load follows the keys to the next node. Queues are therefore not
 * compared, and each rule excludes the ways in which load changes its measurement. */
#ifndef GRAMME_CORE_LINKS_SPEED_VERDICT_H
#define GRAMME_CORE_LINKS_SPEED_VERDICT_H

#include "base/identity.h"
#include "wire/links/impaired_message.h"
#include "wire/links/speed_message.h"

enum { SPEED_WINDOW_MS = 500, SPEED_FACTOR = 3 };

struct speed_comparison {
    struct speed_report own; /* its `units_per_s` is that of the last window, and not the peak */
    uint32_t busy_percent;
    uint32_t fsync_ms_min; /* a faster disk is never slow */
    const struct speed_report *peers;
    size_t peer_count;
};

/* Judges one window. `present` is the lasting verdict so far, which takes less evidence to keep than to reach. */
enum slowness speed_judge(const struct speed_comparison *comparison, enum slowness present);
/* The wait for a disk that load or shared storage can explain. */
uint32_t speed_common_disk_wait_ms(const struct speed_report *peers, size_t count);

/* Turns the verdicts of single windows into one that does not flap. A node that has yielded has less to do, which can
 * hide a CPU limit. Each relapse therefore keeps the verdict for longer. */
struct lasting_slowness {
    enum slowness verdict;
    enum slowness latest;
    uint32_t streak; /* of windows that were judged like the latest */
    uint32_t hold_ms;
    struct instant changed;
};

void lasting_slowness_observe(struct lasting_slowness *lasting, enum slowness window, struct instant now);

#endif
