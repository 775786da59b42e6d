/* The state of a scenario that is being played, and what its verbs share. The first failure ends the scenario. */
#ifndef GRAMME_SIM_PLAY_PLAYER_H
#define GRAMME_SIM_PLAY_PLAYER_H

#include "sim/clients/backup.h"
#include "sim/run.h"
#include "sim/world/self_checks.h"

enum { PLAY_NAMES_MAX = 64, PLAY_CONNECTIONS_MAX = 8, PLAY_PATIENCE_MS = 180000 };

struct play_connection {
    struct sim_session session;
    struct buffer input;
    struct api_call *call; /* its last `signed-for` request, until the reply */
};

struct play_variable {
    struct view name;
    struct view value;
};

struct play_node_name {
    struct view name;
    uint32_t index;
};

struct player {
    const struct run_options *options;
    struct run_result *result;
    struct arena texts; /* lasts as long as the scenario */
    uint32_t line_number;
    struct world world;
    struct cluster cluster; /* has no nodes before the verb `nodes` */
    struct steward steward;
    struct sim_backup backup;
    struct self_checks self_checks[SIM_PLACES];
    struct play_node_name names[PLAY_NAMES_MAX];
    uint32_t name_count;
    struct play_variable variables[PLAY_NAMES_MAX];
    uint32_t variable_count;
    uint64_t load_rounds; /* that the clients of all loads have been given */
    struct play_connection connections[SIM_NODES_MOST][PLAY_CONNECTIONS_MAX];
};

/* A verb has one of the two functions. `run` takes its arguments from the line; `on_node` gets each node named. */
struct verb {
    const char *name;
    void (*run)(struct player *player, struct view *line);
    void (*on_node)(struct player *player, struct node *node);
};

/* Each table ends with a row that has no name. */
extern const struct verb play_backup_verbs[];
extern const struct verb play_cluster_verbs[];
extern const struct verb play_client_verbs[];
extern const struct verb play_fault_verbs[];
extern const struct verb play_finding_verbs[];
extern const struct verb play_load_verbs[];
extern const struct verb play_old_data_verbs[];

/* A line that starts with the name of a connection. */
void play_client_line(struct player *player, struct view *line);

#define VIEW_PRINTF(view) (int)(view).size, ((view).size > 0 ? (const char *)(view).data : "")

void play_fail(struct player *player, const char *format, ...) __attribute__((format(printf, 2, 3)));
void play_pass_ms(struct player *player, uint64_t ms);

/* Returns an empty view if the variable is not set. */
struct view play_variable(const struct player *player, struct view name);
void play_set_variable(struct player *player, struct view name, struct view value);
void play_name_node(struct player *player, struct view name, uint32_t index);

/* These take their argument from the front of the line. If it is wrong, they fail the scenario and return a harmless
 * value. */
struct view play_take_word(struct view *line);
bool play_take_if(struct view *line, const char *word);
/* Returns the text before the separator, or all of it, without the spaces around it. */
struct view play_take_until(struct view *line, const char *separator);
uint64_t play_take_number(struct player *player, struct view *line);
uint64_t play_take_duration_ms(struct player *player, struct view *line);
struct node *play_take_node(struct player *player, struct view *line);
/* Returns a bit for each node that is named before the separator. `*` names all members. */
uint32_t play_take_nodes(struct player *player, struct view *line, const char *separator);

#endif
