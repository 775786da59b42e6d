/* Reconciles a node's configuration with its cluster while the node starts:
 *
 *      prepare --> create --> check --> (the store is opened) --> record --> join, if the node is not a member yet
 *
 * What the configuration leaves out comes from the cluster (inherited.h). A line that was edited since the last start,
 * and that the cluster would ignore, stops the node (lines.h). The data folder's file `recorded-lines` has the lines of
 * the last start. Without that file, nothing counts as edited. */
#ifndef GRAMME_SERVER_CLUSTER_SETTINGS_START_H
#define GRAMME_SERVER_CLUSTER_SETTINGS_START_H

#include "server/cluster_settings/inherited.h"
#include "server/cluster_settings/lines.h"
#include "store/leaf.h"

#define RECORDED_LINES_FILE "recorded-lines"

struct start_settings {
    struct inherited inherited;
    enum inherited_source source;
    struct buffer own_users; /* the table of the configuration (users/table.h) */
    struct buffer lines;
    /* What the node starts with. Its store's users and keyspaces take precedence once a command has changed them. */
    struct view users;
    struct keyspace_table keyspaces;
    struct buffer offer; /* to the nodes that join */
};

/* Call it before the node listens, because an inherited setting can open a port. It writes nothing. Returns false
 * after logging that the cluster would ignore the node's password. */
bool start_settings_prepare(struct start_settings *start, struct config *config);
/* Call it before the database is created, which could otherwise be mistaken for that of an earlier release. Returns
 * false after logging why the folder cannot be written. */
bool start_settings_create(const struct start_settings *start, const struct config *config);
/* Reads the store's metadata without changing it. Returns false after logging the edit that would be ignored. */
bool start_settings_check(const struct start_settings *start, const struct config *config, struct leaf_port *port);
/* Stores the lines for the next start, and what the node has inherited. */
void start_settings_record(const struct start_settings *start, const struct config *config);
/* Call it whenever `config` has been read again. */
void start_settings_refresh(struct start_settings *start, struct config *config);
/* Inherits from the member that has admitted this node. Returns false as start_settings_create() does. */
bool start_settings_join(struct start_settings *start, struct config *config, const struct cluster_answer *answer);
void start_settings_release(struct start_settings *start);

/* The texts of lines_judge_edits(), escaped for the log. */
struct edit_text {
    char line[160];
    char command[320];
};

struct edit_text edit_text_of(struct view what, struct view command);

#endif
