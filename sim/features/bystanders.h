/* Clients at every node write the same few counters, queues, carts and table items while one machine goes bad and
 * returns (G35). The clients of the other nodes, the *bystanders*, must get no error, and each of their writes must
 * count once. The clients of the bad machine share their keys and batches, but write in a way that the audit ignores.
 */
#ifndef GRAMME_SIM_FEATURES_BYSTANDERS_H
#define GRAMME_SIM_FEATURES_BYSTANDERS_H

#include "sim/features/feature_run.h"

struct bystanders;

/* Needs the keyspaces and the table of probes.h. `number` keeps the keys of different calls apart. Without a
 * `victim`, all clients are bystanders. */
struct bystanders *bystanders_start(struct feature_run *run, struct node *victim, uint32_t number);
/* The mean time between a reply and the client's next request is half of this. */
void bystanders_set_think_ms(struct bystanders *bystanders, uint32_t think_ms);
/* Fails the run if a bystander has waited longer than this for a reply since the previous call. */
void bystanders_limit_waits(struct bystanders *bystanders, uint32_t wait_ms_max);
/* All nodes must be up. Stops the clients, lets the replicas converge, audits the keys, and frees the bystanders. */
void bystanders_finish(struct bystanders *bystanders);

#endif
