/* What the server alone knows of a running node, as Redis' clients ask for it: lines of INFO and the settings of CONFIG
 * GET. Sources: Redis command reference, INFO and CONFIG GET. */
#ifndef GRAMME_SERVER_INFORMATION_H
#define GRAMME_SERVER_INFORMATION_H

#include "server/loop/loop.h"

/* Appends "name:value\r\n" lines of the section. On any loop's thread. */
void information_describe(const struct node *node, const struct keyspace *default_keyspace, struct view section,
                          struct buffer *text);

/* The numbers among them. From any thread, while there are loops. */
void information_list(const struct node *node, const struct figure_list *list);

/* Every so often, on the loop's thread: copies what other threads may be asked about. */
void information_publish(struct loop *loop);
/* Adds up the counts of all loops, and takes the worst of their states. Any thread may call this. */
struct loop_figures node_figures(const struct node *node);

/* Every setting: Redis' names that clients look for, then Gramme's own. N and the options of the default keyspace are
 * the cluster's present ones. On the loop's thread. */
void configuration_describe(const struct loop *loop, void (*emit)(void *context, struct view name, struct view value),
                            void *context);

#endif
