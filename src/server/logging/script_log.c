#include "server/logging/script_log.h"

#include "server/system/clock.h"
#include "server/logging/log.h"

#include <pthread.h>

enum { LINES_PER_WINDOW = 100, WINDOW_MS = 10 * 1000, TEXT_BYTES_MAX = 800 };

static pthread_mutex_t window_mutex = PTHREAD_MUTEX_INITIALIZER;
static int64_t window_end_ms;
static int window_lines;

static bool window_admits_line(void) {
    int64_t now_ms = clock_now_ms();
    pthread_mutex_lock(&window_mutex);
    if (now_ms >= window_end_ms) {
        window_end_ms = now_ms + WINDOW_MS;
        window_lines = 0;
    }
    bool admits = window_lines < LINES_PER_WINDOW;
    window_lines += admits ? 1 : 0;
    pthread_mutex_unlock(&window_mutex);
    return admits;
}

void script_log(int level, struct view text) {
    enum config_log_level own_level = level >= 3 ? CONFIG_LOG_WARNING : level == 2 ? CONFIG_LOG_INFO : CONFIG_LOG_DEBUG;
    char escaped[TEXT_BYTES_MAX];
    if (!log_wants(own_level)) {
        return;
    }
    if (!window_admits_line()) {
        log_repeated(CONFIG_LOG_WARNING, "script-log-dropped", (struct log_subject){.kind = "scripts"},
                     "why=\"scripts may log %d lines in %d seconds\"", LINES_PER_WINDOW, WINDOW_MS / 1000);
        return;
    }
    log_escape(text, escaped, sizeof(escaped));
    log_event(own_level, "script-log", "text=\"%s\"", escaped);
}
