/* What one member tells of the cluster, for the subcommands that show and change its members: GRAMME.MEMBERS as JSON,
 * the membership log, and nodes by the names that people give them. */
#ifndef GRAMME_CLI_CLUSTER_CLUSTER_STATE_H
#define GRAMME_CLI_CLUSTER_CLUSTER_STATE_H

#include "cli/address.h"
#include "cli/command.h"
#include "cli/information.h"
#include "ring/regions.h"
#include "server/network/client.h"

#include <jansson.h>

enum { CLUSTER_TIMEOUT_MS = 5000, CLUSTER_COMMIT_TIMEOUT_MS = 15000, CLUSTER_PROBLEM_SIZE = 640 };

struct cluster_state {
    const struct command *command;
    struct address address;
    struct client client;
    json_t *status;        /* NULL before it was told */
    struct membership log; /* both are set by cluster_read_log() */
    struct ring *ring;
    char problem[CLUSTER_PROBLEM_SIZE]; /* after a failure to read it: "loads its data", behind the node's address */
};

void cluster_state_init(struct cluster_state *state, const struct command *command, const struct address *address);
void cluster_state_release(struct cluster_state *state);

/* Connects, if that is not so yet, and asks for the status. An exit code; what went wrong was said, unless `quiet`. */
int cluster_state_read(struct cluster_state *state, bool quiet);
/* One command; its answer's text, borrowed until the next one. An exit code, as above; an error that was answered is
 * said too. Without `ret_text` the command is a change, and a lost reply is reported as INDOUBT. */
int cluster_state_ask(struct cluster_state *state, const struct view *words, size_t count, struct view *ret_text);

const char *cluster_text(const json_t *object, const char *name); /* "" when it is not there */
uint64_t cluster_number(const json_t *object, const char *name);
bool cluster_is(const json_t *object, const char *name); /* false when it is not there */
/* The members, those that wait to join, and what is staged: arrays, empty when they are not there. */
const json_t *cluster_list(const struct cluster_state *state, const char *name);

/* Loops over a JSON array, which may be NULL. */
#define FOR_EACH(item, array)                                                                                          \
    for (json_t * (item), *item##_list = (json_t *)(array); item##_list != NULL; item##_list = NULL)                   \
        for (size_t item##_at = 0; ((item) = json_array_get(item##_list, item##_at)) != NULL; item##_at++)

bool member_is_dead(const json_t *member);        /* as declared by an operator */
bool member_is_unreachable(const json_t *member); /* and not declared dead */
/* Returns NULL if no member has exactly that id. */
const json_t *cluster_member(const struct cluster_state *state, const char *id);
struct information member_information(const json_t *member, const char *section, int timeout_ms);
/* Prints the value on one line, and takes the reference. */
void cluster_print_json(json_t *value);

/* Finds a node by its id, a unique prefix of that, or its client address. Complains and returns NULL on failure. */
enum cluster_among { AMONG_MEMBERS = 1, AMONG_WAITING };
const json_t *cluster_find(const struct cluster_state *state, const char *name, enum cluster_among among);

/* The entry of `regions` with that name, or NULL. */
const json_t *cluster_region_named(const json_t *status, const char *name);
/* Like cluster_region_named(), but complains if there is no such region. */
const json_t *cluster_find_region(const struct cluster_state *state, const char *name);
/* A new reference to the ring as seen from the region, or NULL if reads use no replicas there. */
struct ring *cluster_region_ring(struct ring *ring, struct region region);

/* The whole log, and the ring of it. An exit code. */
int cluster_read_log(struct cluster_state *state);
struct ring_options cluster_shape(const struct cluster_state *state);
/* The log with what is staged done to its end; an exit code. */
int cluster_after(struct cluster_state *state, const struct membership *log, struct ring **ret_ring);
/* Whether only the membership log still knows that name, as when a removal is repeated. */
bool cluster_member_has_left(struct cluster_state *state, const char *name);
bool cluster_region_has_left(struct cluster_state *state, const char *name);

#endif
