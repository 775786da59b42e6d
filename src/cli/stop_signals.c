#include "cli/stop_signals.h"

#include <signal.h>
#include <unistd.h>

static volatile sig_atomic_t deferred;

void stop_signals_deliver(void) {
    if (deferred != 0) {
        (void)signal(deferred, SIG_DFL);
        (void)raise(deferred);
    }
}

static void on_signal(int number) {
    enum { CLEAN_UP_S = 5 };
    stop_signals_deliver();
    deferred = number;
    (void)alarm(CLEAN_UP_S);
}

/* A signal that is ignored, as under nohup, stays so. */
void stop_signals_defer(void) {
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGALRM};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        struct sigaction old;
        if (sigaction(numbers[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN) {
            (void)sigaction(numbers[i], &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, NULL);
        }
    }
}

bool stop_signals_have_come(void) {
    return deferred != 0;
}
