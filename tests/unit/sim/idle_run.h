/* A simulation run with all its checkers, but without faults or working clients. A test sends the commands itself, or
 * makes up what a node reports. */
#ifndef GRAMME_TESTS_SIM_IDLE_RUN_H
#define GRAMME_TESTS_SIM_IDLE_RUN_H

#include "sim/run_watch.h"

enum { IDLE_KEYS_MAX = 3 };

/* A field that is 0 gets its default. */
struct idle_options {
    uint32_t replica_count; /* 3 */
    bool has_regions;       /* nodes 0 to 2 in r0 and 3 to 5 in r1, instead of three nodes */
    bool is_unwatched;      /* the checkers do not see what the nodes do, so commands may use any key */
    bool is_sloppy;         /* see sloppy_requests.h */
    enum eviction_policy policy;
    uint64_t max_bytes;
    struct key_record keys[IDLE_KEYS_MAX];
};

/* The nodes have been running for so long that their start excuses nothing. */
struct run *idle_run_new(const struct idle_options *options);
/* A cmocka teardown, for a state that is a run. */
int idle_run_free(void **state);

void idle_run_pass_ms(struct run *run, uint64_t ms);
/* Sends an inline command to the node, and does not wait. Only one command can be under way. */
void idle_run_send(struct run *run, uint32_t node, const char *command);
/* Sends an inline command and waits for its reply, which must start with the expected RESP. */
void idle_run_expect(struct run *run, uint32_t node, const char *command, const char *expected);

#endif
