#include "wire/troubles.h"

#include "base/ensure.h"

const char *trouble_name(uint32_t nth) {
    static const char *const names[TROUBLE_COUNT] = {"storage-failed", "storage-full", "memory-short",
                                                     "disk-slow",      "clock-off",    "clients-full",
                                                     "began-empty",    "other-secret", "data-lost"};
    ENSURE(nth < TROUBLE_COUNT);
    return names[nth];
}

const char *trouble_meaning(uint32_t nth) {
    static const char *const meanings[TROUBLE_COUNT] = {
        "has a store that failed: see its log and its disk, then start it again",
        "has a full disk, and keeps no writes: make room on it, and it takes them again by itself",
        "has no memory left for new values: delete some, raise its memory-limit, or add a node",
        "has a slow disk: each fsync takes over 200 ms; look for what else uses it, or replace it",
        "has a clock that is over a minute off the others': see to its time service (chronyd, ntpd); a node "
        "whose clock most of them contradict leaves writes to them",
        "is full: it has as many clients as its max-clients allows, and turns others away: find who keeps "
        "connections open (CLIENT LIST), or raise max-clients",
        "began with an empty folder, though the others remember data of it, and is filled by them: if its disk "
        "is not mounted, or 'data' names the wrong folder, stop it, set that right, and start it once with "
        "'accept-older-data yes-i-know'; if the folder was lost or emptied on purpose, there is nothing to do",
        "has another cluster-secret than the others, so what GRAMME.GET gives at the one is an invalid context "
        "at the other: set it right in its configuration, and start it again",
        "reports lost data: every replica of some partitions was wiped or damaged before any was refilled; restore a "
        "backup or accept the loss, then run 'gramme cluster acknowledge-loss'",
    };
    ENSURE(nth < TROUBLE_COUNT);
    return meanings[nth];
}
