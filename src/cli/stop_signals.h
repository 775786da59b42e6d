/* Gives a command a few seconds to clean up after SIGINT, SIGTERM or SIGHUP. The process then ends by that signal, as
 * it does at once if a second one comes. */
#ifndef GRAMME_CLI_STOP_SIGNALS_H
#define GRAMME_CLI_STOP_SIGNALS_H

void stop_signals_defer(void);
bool stop_signals_have_come(void);
/* Ends the process if a signal has come. */
void stop_signals_deliver(void);

#endif
