/* A simulated cluster with regions and the tables' keyspace, whose cores get operations on regional keys directly. */
#ifndef GRAMME_TESTS_SIM_REGIONAL_RIG_H
#define GRAMME_TESTS_SIM_REGIONAL_RIG_H

#include "sim/faults/steward.h"
#include "wire/operation.h"

/* Region r0 is the home of the tables. r1 has a fallback node, and r2 is not a member at first. */
enum { R0 = 0, R1 = 3, R2 = 7, RIG_NODES = 10, NODES_OF_R0 = 0x7, NODES_OF_R1 = 0x78, NODES_OF_R2 = 0x380 };

struct rig {
    struct world world;
    struct cluster cluster;
    struct steward steward;
    struct arena arena; /* has the keys and results */
    struct core_client client;
    uint64_t tokens;
    bool has_result; /* of the latest operation */
    struct result result;
    uint64_t runs_with_program[RIG_NODES];
    char violation[160];
};

struct rig *rig_new(void **state);
/* A cmocka teardown. */
int rig_free(void **state);
/* Fails the test if a checker of the cluster reports anything. */
void rig_pass_ms(struct rig *rig, uint64_t ms);
void rig_converge(struct rig *rig);

/* An empty region gives an internal key that is not regional. The numbers from ONE_SLOT on share a hash slot. */
enum { ONE_SLOT = 1000000 };
struct view rig_key(struct rig *rig, const char *region, uint32_t number);
void rig_submit(struct rig *rig, uint32_t node, struct operation operation);
/* Submits the operation, and waits for `rig->result`. */
enum outcome rig_call(struct rig *rig, uint32_t node, struct operation operation);
/* A transaction that sets both keys. */
struct operation rig_set_both(struct rig *rig, struct view first, struct view second, struct view value);
/* Submits the change of the keyspace, and does not wait. */
void rig_set_home(struct rig *rig, const char *region);

/* These take a bit for each node. */
void rig_cut_off(struct rig *rig, uint32_t nodes);
void rig_crash(struct rig *rig, uint32_t nodes, bool wipes);
void rig_start(struct rig *rig, uint32_t nodes);
/* Sends GRAMME.MEMBERS CHANGE with `verb` for each of the nodes, and waits until the ring changes. */
void rig_change_members(struct rig *rig, const char *head, const char *verb, uint32_t nodes);
/* The nodes whose disks have a record of the key, a tombstone included. */
uint32_t rig_holders(struct rig *rig, struct view key);

#endif
