/* What goes wrong in a run: each seed draws which classes of fault are on (each off in about half of the seeds) and
 * then when and to whom they happen. */
#ifndef GRAMME_SIM_FAULTS_NEMESIS_H
#define GRAMME_SIM_FAULTS_NEMESIS_H

#include "sim/world/cluster.h"
#include "sim/faults/steward.h"

enum fault_class {
    FAULT_LOSS,      /* frames lost, doubled, overtaken */
    FAULT_PIECES,    /* streams in pieces, connections that break */
    FAULT_SLOW,      /* long tails, one slow node */
    FAULT_PARTITION, /* symmetric, one-way, isolating one or halving the cluster; or single links */
    FAULT_CRASH,     /* with loss of unsynced writes */
    FAULT_CRASH_ALL, /* every node at once */
    FAULT_STOP,      /* clean restarts, most of them of nodes that take their leave first */
    FAULT_PAUSE,
    FAULT_CLOCK,      /* offsets, drift, steps */
    FAULT_DISK,       /* slow syncs; an EIO that stops a store until its node restarts */
    FAULT_READ_ERROR, /* a read from disk fails once */
    FAULT_WIPE,       /* a node loses its disk, once in a run */
    FAULT_CORRUPT,    /* records of a node turn bad on its disk */
    FAULT_FORGET,     /* records of a node vanish from its disk */
    FAULT_RESTORE,    /* a node's disk is as it was some time ago, once in a run: it is told so, and wiped */
    FAULT_MEMORY,     /* a node's memory is short: it takes no values for a while */
    FAULT_MEMBERS,    /* nodes join, leave, are replaced and weigh more or less */
    FAULT_MOVE,       /* a node crashes and starts again at another address, of which only it knows */
    /* These are in sim/faults/machine_faults.h. They have a random stream and a schedule of their own. */
    FAULT_FAR_CLOCK, /* of one node or all, until it is corrected */
    FAULT_FULL_DISK,
    FAULT_HUNG_DISK, /* or a very slow one */
    FAULT_NARROW,
    FAULT_CLASSES
};

enum { FAULT_BASIC_CLASSES = FAULT_FAR_CLOCK };

/* Sets of classes have a bit for each. */
#define FAULT_BIT(name) (UINT32_C(1) << FAULT_##name)

/* The account of losses: WIPE, CORRUPT, FORGET and RESTORE all hit the same node in a run, so that of W holders of a
 * value one is left. */
struct nemesis;

/* A lost tree node always counts as damage, because its parent still names it. */
enum record_loss { LOST_TO_DAMAGE, LOST_SILENTLY, LOST_TREE_NODE };

/* When a node comes back. */
struct nemesis_mend {
    struct world_event event;
    struct nemesis *nemesis;
    struct node *node;
};

/* A node that said that it stops, and has not yet. */
struct nemesis_leave {
    struct world_event event;
    struct nemesis *nemesis;
    struct node *node; /* NULL: nobody */
    uint64_t runs;
    struct instant until; /* it is cut short */
};

/* After the first minute, about ten seconds of every thirty have no faults within a region. */
struct nemesis_lull {
    bool is_on;
    struct network_faults network; /* these two are restored when it ends */
    struct disk_faults disk;
};

struct nemesis {
    struct world *world;
    struct cluster *cluster;
    struct rng rng;
    bool enabled[FAULT_CLASSES];
    uint64_t fired[FAULT_CLASSES];
    struct node *victim; /* of whatever loses data; NULL: nothing lost so far */
    struct node *mover;  /* NULL: nobody moved so far; with several, none might know where any other is */
    bool has_wiped;
    struct memory_leaf *copy;        /* of the victim's disk; NULL: none yet */
    struct hybrid_time copied_bound; /* of its clocks, then */
    struct instant remembered_since; /* that it was further since, by all other nodes; 0: not by all */
    bool has_restored;
    bool awaits_verdict;      /* the victim runs on the copy */
    struct instant last_loss; /* WIPE, CORRUPT, FORGET or RESTORE */
    struct instant disk_lost; /* the last WIPE or RESTORE */
    uint64_t interval_ns;
    struct instant started;
    struct nemesis_lull lull;
    struct steward steward;
    struct world_event next;
    struct rng machine_rng;
    struct world_event next_machine_fault;
    struct nemesis_mend mend[SIM_NODES_MOST];
    struct nemesis_leave leave[SIM_NODES_MOST];
    /* A node's memory is gone, or it is there again: the account must know. */
    void (*node_gone)(void *self, struct node *node);
    void (*node_back)(void *self, struct node *node);
    void (*node_wiped)(void *self, struct node *node);
    /* A record of the object family; forgotten, or damaged, which its reader will notice. */
    void (*record_lost)(void *self, struct node *node, struct view key, enum record_loss loss);
    void *self;
};

const char *fault_text(enum fault_class fault);
/* The node runs on what its disk once was, and nobody has told it so yet. */
bool nemesis_tries(const struct nemesis *nemesis, const struct node *node);
void nemesis_release(struct nemesis *nemesis);
/* Draws the classes, unless `faults` has some, and sets the network's and disks' knobs. */
void nemesis_init(struct nemesis *nemesis, struct world *world, struct cluster *cluster, uint32_t faults,
                  struct rng rng);
/* Adds the classes of sim/faults/machine_faults.h that the seed draws, for a run that names no classes. */
void nemesis_draw_machine_faults(struct nemesis *nemesis);
void nemesis_start(struct nemesis *nemesis);
/* For a run that changes its members without the fault class `members`. */
void nemesis_start_steward(struct nemesis *nemesis);
/* These four return false if the node is not in a state to be hit. A crash or a pause ends within that time. */
bool nemesis_crash(struct nemesis *nemesis, struct node *node, uint64_t down_ms_max);
bool nemesis_pause(struct nemesis *nemesis, struct node *node, uint64_t pause_ms_max);
/* With these two the node becomes the victim if there is none yet. They do nothing to any other node. */
bool nemesis_wipe(struct nemesis *nemesis, struct node *node);
bool nemesis_damage_redo_records(struct nemesis *nemesis, struct node *node);
/* Cuts that direction, and perhaps the other too. Packets are dropped, or answered with resets. */
void nemesis_cut_link(struct nemesis *nemesis, const struct node *from, const struct node *to);
/* Stops the node cleanly, and starts it again a little later. Returns false if it is down, paused or stopping. */
bool nemesis_restart(struct nemesis *nemesis, struct node *node);
/* No more faults, everything mended, every node up. */
void nemesis_heal(struct nemesis *nemesis);

#endif
