/* What a node has taken from its cluster because its own configuration leaves it out. The data folder keeps it in the
 * file `inherited-settings`.
 *
 * A setting that should be equal on all nodes, such as `redis-mode`, becomes this node's default, so a line in the
 * configuration still overrides it. Users and keyspaces are inherited only while the members have them from their own
 * configurations. The node then makes the cluster store them as if a command had set them, so that a later edit of the
 * members' files cannot leave this node with a revoked password. */
#ifndef GRAMME_SERVER_CLUSTER_SETTINGS_INHERITED_H
#define GRAMME_SERVER_CLUSTER_SETTINGS_INHERITED_H

#include "server/cluster_settings/inquiry.h"

#define INHERITED_FILE "inherited-settings"

struct inherited {
    struct buffer settings;  /* a sized name and a sized value each */
    struct buffer keyspaces; /* an encoded table, or empty */
    struct buffer users;     /* a table, or empty */
};

enum inherited_source {
    INHERITED_FROM_FILE,
    INHERITED_FROM_OLD_DATA, /* a release without the file has used the folder, so its defaults stay */
    INHERITED_NOTHING,       /* the node has no data */
    INHERITED_UNREADABLE,
};

/* Reads the data folder's file into an empty `inherited`. */
enum inherited_source inherited_load(struct inherited *inherited, const struct config *config);
/* Returns false with errno. */
bool inherited_store(const struct inherited *inherited, const struct config *config);
void inherited_release(struct inherited *inherited);

/* Gives each setting that the configuration leaves out its inherited value. */
void inherited_apply(const struct inherited *inherited, struct config *config);
/* Appends the settings that other nodes can inherit from this one. */
void inherited_offer(const struct config *config, struct buffer *settings);
/* Takes the settings from a member's offer, and applies them. */
void inherited_take_settings(struct inherited *inherited, struct config *config, struct view offer);

/* Whether the node's `lines` (lines.h) contradict the users or keyspaces that the members have from their own
 * configurations. Appends what differs to `why`. */
bool inherited_contradicts(struct view lines, struct node_id node, const struct cluster_answer *answer,
                           struct buffer *why);
/* Takes the users and keyspaces that the node's own `users` and configuration lack. */
void inherited_take_tables(struct inherited *inherited, const struct config *config, struct view users,
                           const struct cluster_answer *answer);

#endif
