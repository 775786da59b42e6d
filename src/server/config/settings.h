/* The settings, one row each: a setting is added by a field of struct config and a row of the table in settings.c,
 * and is described by a row in reference.c. Internal to the configuration reader. */
#ifndef GRAMME_SERVER_CONFIG_SETTINGS_H
#define GRAMME_SERVER_CONFIG_SETTINGS_H

#include "server/config/parser.h"

/* Before the first line: what holds for settings that aren't said. */
void settings_init(struct parser *parser);
/* The line whose words were split. */
bool settings_read_line(struct parser *parser);
/* Reads a setting that has one value, as if the value stood in double quotes. */
bool settings_read_value(struct parser *parser, const char *name, struct view value);
/* After the last one. */
bool settings_check_presence(struct parser *parser);
/* Where the file says it; 0 when it doesn't. `name` must be a setting. */
size_t settings_line_of(const struct parser *parser, const char *name);

enum { SETTING_FACT_BYTES = 160 };

/* What the parser accepts for one setting, as Markdown for the reference page. */
struct setting_facts {
    char values[SETTING_FACT_BYTES];   /* empty for a line of several words */
    char standard[SETTING_FACT_BYTES]; /* the default; empty if there is none, or if it depends on something else */
    bool is_required;
    bool is_live;
};

/* The name of each setting in turn, and NULL after the last. */
const char *settings_name_at(size_t index);
/* The number of settings if `name` is none of them. */
size_t settings_index_of(struct view name);
bool settings_is_repeatable(size_t index);
/* `name` must be a setting. */
struct setting_facts settings_facts(const char *name);

/* Whether the setting should be equal on all nodes, and is no secret, so that a node can take it from another. */
bool settings_is_inheritable(struct view name);
/* Gives such a setting the value, unless the configuration sets it or the value is invalid. */
bool settings_inherit(struct config *config, struct view name, struct view value);

/* The name itself, unless it is another name of a setting. */
struct view settings_main_name(struct view name);

#endif
