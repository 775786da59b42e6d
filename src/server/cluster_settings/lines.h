/* Some lines of a configuration describe values that belong to the whole cluster: its users, keyspaces, members and
 * regions, and the settings that CONFIG SET changes everywhere. The lines give those values at first, and commands
 * change them later. This module lists such lines in a form that ignores their spelling and order, and compares them
 * with the cluster and with the lines of an earlier start. */
#ifndef GRAMME_SERVER_CLUSTER_SETTINGS_LINES_H
#define GRAMME_SERVER_CLUSTER_SETTINGS_LINES_H

#include "base/codec.h"
#include "core/health.h"
#include "server/config/config.h"

/* The values are stored. */
enum line_kind { LINE_PASSWORD, LINE_USER, LINE_KEYSPACE, LINE_SETTING, LINE_MEMBER, LINE_REGION, LINE_KIND_COUNT };

/* A line with options has one entry for itself, with an empty `option`, and then one for each option. */
struct line {
    enum line_kind kind;
    struct view subject; /* the user, prefix, setting, node id or region */
    struct view option;
    struct view value; /* has hashes in place of passwords */
    bool is_set;       /* false: the configuration leaves it out, and `value` is the default */
};

/* Appends the list. `users` is the table that config_users() makes of `config`. */
void lines_of_config(const struct config *config, struct view users, struct buffer *lines);
/* Returns false at the end of the list. */
bool lines_next(struct reader *lines, struct line *ret_line);

/* Appends the line as a configuration begins it, such as "user shop". */
void lines_append_name(const struct line *line, struct buffer *text);

/* Finds a line of that kind that the configuration sets, and that the cluster contradicts. What a command has added to
 * the cluster contradicts nothing. */
bool lines_find_contradiction(struct view lines, enum line_kind kind, const struct cluster_settings *cluster,
                              struct line *ret_line);

/* Whether the lines close the default user, while the cluster would ignore them and admit everybody. A node without a
 * record of its lines cannot tell whether they were edited, and must not start on the guess that they were not. */
bool lines_would_leave_open(struct view lines, const struct cluster_settings *cluster);
#define LINES_OPEN_PROBLEM                                                                                             \
    "this configuration asks for a password, but the cluster admits clients without one until you run ACL SETUSER "    \
    "default resetpass '>PASSWORD' on a member"

enum edit_status {
    EDIT_AGREES,      /* the cluster has every edited value */
    EDIT_NEEDS_START, /* no command has changed the others yet, so a start takes them from the configuration */
    EDIT_IS_IGNORED,
};

/* Judges the differences between two lists. Removing a line counts as an edit only if the cluster agreed with that
 * line, so an outdated one can always go. For EDIT_IS_IGNORED, appends what was edited to `what`, and the command that
 * makes the same change in the cluster to `command`. Neither gets a secret. */
enum edit_status lines_judge_edits(struct view before, struct view now, const struct cluster_settings *cluster,
                                   struct buffer *what, struct buffer *command);

#endif
