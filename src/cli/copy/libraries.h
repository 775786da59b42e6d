/* Copies function libraries. A *list* of libraries holds the sized code of each. */
#ifndef GRAMME_CLI_COPY_LIBRARIES_H
#define GRAMME_CLI_COPY_LIBRARIES_H

#include "cli/copy/copier.h"

/* Appends a server's list. Returns false if the server has no functions, or does not show them. */
bool libraries_fetch(struct remote *remote, struct buffer *list);
/* Does with the libraries in `list` what the pass does with keys. One that the job has not loaded itself is never
 * deleted, and only replaced with consent (losses.h), because an application may depend on it. */
void libraries_copy(struct copier *copier, struct pass *pass, struct view list);

#endif
