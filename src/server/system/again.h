/* A node that starts itself again: the same program with the same words takes the place of this process, which keeps
 * its number, its log and its limits. For what only a start mends, when nobody needs to be asked. */
#ifndef GRAMME_SERVER_SYSTEM_AGAIN_H
#define GRAMME_SERVER_SYSTEM_AGAIN_H

/* Returns only if it can't be done, with errno. Everything must be closed. */
void start_again(void);

#endif
