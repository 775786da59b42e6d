/* Copies function libraries. A *list* of libraries holds the sized code of each. */
#ifndef GRAMME_CLI_COPY_LIBRARIES_H
#define GRAMME_CLI_COPY_LIBRARIES_H

#include "cli/copy/copier.h"

/* Appends a server's list. Returns false if the server has no functions, or does not show them. */
bool libraries_fetch(struct remote *remote, struct buffer *list);
/* Does with the libraries in `list` what the pass does with keys. Those that are only in `previous`, the source's list
 * at the last call, are deleted. The target's other libraries stay, because an application may have loaded them. For
 * that reason, one with other code is only replaced with consent (losses.h). */
void libraries_copy(struct copier *copier, struct pass *pass, struct view list, struct view previous);

#endif
