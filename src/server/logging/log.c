#include "server/logging/log.h"

#include "wire/health/finding.h"
#include "base/hashing/hash.h"
#include "base/text/time_text.h"
#include "base/text/utf8.h"
#include "server/system/clock.h"
#include "server/logging/repeats.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINE_BYTES_MOST = 1024 };

static enum config_log_level lowest_level = CONFIG_LOG_INFO;
static bool is_socket; /* as under systemd */
static _Atomic uint32_t lines_lost;
static pthread_mutex_t repeats_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct repeats repeats;

/* ---- the stream ---- */

/* Opened anew, a pipe or terminal gets flags of its own: O_NONBLOCK on the stream that was inherited would be on that
 * of all who share it, the shell among them. In its place, since others than this file write there too. */
static void never_wait_for(int stream) {
    char path[32];
    struct stat about;
    if (fstat(stream, &about) != 0 || !(S_ISFIFO(about.st_mode) || S_ISCHR(about.st_mode))) {
        return;
    }
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", stream);
    int descriptor = open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_APPEND | O_CLOEXEC);
    if (descriptor >= 0) {
        (void)dup2(descriptor, stream);
        close(descriptor);
    }
}

void log_open(enum config_log_level level) {
    struct stat about;
    lowest_level = level;
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++) {
        if (fcntl(stream, F_GETFD) < 0) {
            (void)open("/dev/null", O_RDWR); /* gets the lowest number that is free: this one */
        }
    }
    never_wait_for(STDOUT_FILENO);
    never_wait_for(STDERR_FILENO);
    is_socket = fstat(STDERR_FILENO, &about) == 0 && S_ISSOCK(about.st_mode);
}

/* It is looked at first, since a stream that belongs to another user can't be opened anew. */
static bool write_line(const char *line, size_t size) {
    struct pollfd stream = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&stream, 1, 0) == 0) {
        return false;
    }
    ssize_t written =
        is_socket ? send(STDERR_FILENO, line, size, MSG_DONTWAIT | MSG_NOSIGNAL) : write(STDERR_FILENO, line, size);
    return written > 0 || errno != EAGAIN; /* of another error nobody could be told */
}

/* ---- lines ---- */

bool log_wants(enum config_log_level level) {
    return level >= lowest_level;
}

/* How much of the `size` bytes snprintf() used of them, if any. */
static size_t printed(int result, size_t size) {
    if (result < 0 || size == 0) {
        return 0;
    }
    return (size_t)result < size ? (size_t)result : size - 1;
}

static size_t line_begin(char *line, size_t size, enum config_log_level level, const char *event) {
    const struct time_text now = time_text_of_ms(unix_time_ms());
    return printed(snprintf(line, size, "time=%s level=%s event=%s", now.text, log_level_names[level], event), size);
}

static void write_event(enum config_log_level level, const char *event, const char *pairs, uint32_t left_out) {
    char line[LINE_BYTES_MOST + 1]; /* and the end of the line */
    char count[32] = "";
    if (left_out > 0) {
        (void)snprintf(count, sizeof(count), " held_back=%u", left_out);
    }
    size_t room = LINE_BYTES_MOST - strlen(count);
    size_t used = line_begin(line, room, level, event);
    used += printed(snprintf(line + used, room - used, "%s%s", pairs[0] != '\0' ? " " : "", pairs), room - used);
    used += printed(snprintf(line + used, LINE_BYTES_MOST - used + 1, "%s", count), LINE_BYTES_MOST - used + 1);
    for (size_t index = 0; index < used; index++) {
        if ((unsigned char)line[index] < ' ' || line[index] == 0x7f) {
            line[index] = '?';
        }
    }
    line[used++] = '\n';
    if (!write_line(line, used)) {
        atomic_fetch_add_explicit(&lines_lost, 1, memory_order_relaxed);
    }
}

static void write_pairs(enum config_log_level level, const char *event, const char *pairs, uint32_t left_out) {
    uint32_t lost = atomic_exchange_explicit(&lines_lost, 0, memory_order_relaxed);
    if (lost > 0) {
        char count[64];
        (void)snprintf(count, sizeof(count), "count=%u why=\"standard error was not accepting output\"", lost);
        write_event(CONFIG_LOG_WARNING, "log-lines-lost", count, 0);
        if (atomic_load_explicit(&lines_lost, memory_order_relaxed) > 0) {
            atomic_fetch_add_explicit(&lines_lost, lost, memory_order_relaxed); /* that one too, and this one */
            return;
        }
    }
    write_event(level, event, pairs, left_out);
}

void log_event(enum config_log_level level, const char *event, const char *format, ...) {
    char pairs[LINE_BYTES_MOST];
    va_list arguments;
    if (!log_wants(level)) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(pairs, sizeof(pairs), format, arguments);
    va_end(arguments);
    write_pairs(level, event, pairs, 0);
}

/* ---- what repeats itself ---- */

static uint64_t hash_text(const char *text, uint64_t seed) {
    return text == NULL ? seed : hash64(view_of_string(text), seed);
}

void log_repeated(enum config_log_level level, const char *event, struct log_subject subject, const char *format, ...) {
    char pairs[LINE_BYTES_MOST];
    va_list arguments;
    uint32_t left_out = 0;
    if (!log_wants(level)) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(pairs, sizeof(pairs), format, arguments);
    va_end(arguments);
    struct repeats_line line = {(int)level, event, pairs, hash_text(subject.variant, hash_text(event, 0))};
    pthread_mutex_lock(&repeats_mutex);
    bool passes =
        repeats_pass(&repeats, hash_text(subject.name, hash_text(subject.kind, 0)), line, clock_now_ms(), &left_out);
    pthread_mutex_unlock(&repeats_mutex);
    if (passes) {
        write_pairs(level, event, pairs, left_out);
    }
}

static void write_kept(int64_t now_ms) {
    struct repeats_line line;
    uint32_t left_out;
    pthread_mutex_lock(&repeats_mutex);
    while (repeats_next(&repeats, now_ms, &line, &left_out)) {
        write_pairs((enum config_log_level)line.level, line.event, line.text, left_out);
    }
    pthread_mutex_unlock(&repeats_mutex);
}

void log_older_peer(const char *address) {
    log_repeated(CONFIG_LOG_ERROR, "older-peer", (struct log_subject){.kind = "older-peer", .name = address},
                 "peer=%s why=\"the peer " OLDER_RELEASE_PROBLEM "\" do=\"" OLDER_RELEASE_ADVICE "\"", address);
}

void log_other_secret(const char *address, bool is_member) {
    log_repeated(CONFIG_LOG_ERROR, "secret-differs",
                 (struct log_subject){.kind = "secret-differs", .name = is_member ? address : NULL},
                 "peer=%s why=\"the peer and this node have a different cluster-secret, so they refuse each other\" "
                 "do=\"correct cluster-secret on the node that has the wrong one, and restart it\"",
                 address);
}

void log_tick(void) {
    write_kept(clock_now_ms());
}

void log_close(void) {
    write_kept(INT64_MAX);
}

/* Some readers of logs also end a line at U+0085, U+2028 and U+2029. */
static bool is_printable(uint32_t character) {
    return character >= ' ' && (character < 0x7f || character > 0x9f) && character != 0x2028 && character != 0x2029;
}

size_t log_escape(struct view text, char *escaped, size_t capacity) {
    size_t used = 0;
    size_t at = 0;
    while (at < text.size && used + UTF8_BYTES_MAX + sizeof("...") <= capacity) {
        size_t size = 1;
        const uint32_t character = utf8_first(view_from(text, at), &size);
        if (character == '"' || character == '\\') {
            escaped[used++] = '\\';
        }
        if (is_printable(character) && utf8_is_valid(view_slice(text, at, size))) {
            memcpy(escaped + used, text.data + at, size);
            used += size;
        } else {
            escaped[used++] = '?';
        }
        at += size;
    }
    (void)snprintf(escaped + used, capacity - used, "%s", at < text.size ? "..." : "");
    return at;
}
