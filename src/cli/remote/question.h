/* Asks the user before a command discards data. A script cannot be asked. */
#ifndef GRAMME_CLI_REMOTE_QUESTION_H
#define GRAMME_CLI_REMOTE_QUESTION_H

/* Whether the command runs in the foreground of a terminal. */
bool question_can_be_asked(void);
/* Prints "Continue?" on standard error, and returns whether the answer is yes. */
bool question_continue(void);

#endif
