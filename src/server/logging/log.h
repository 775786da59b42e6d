/* The log: logfmt lines on standard error, one write each, so that lines of several threads never mix.
 *
 *     time=2025-01-31T12:00:00.123Z level=info event=listening address=127.0.0.1:7001
 *
 * Only this layer logs. Levels below the one that was set cost a comparison.
 *
 * What happens once, or when somebody asks for it, is a log_event(). All that can come again by itself, or as often as
 * a stranger likes, is a log_repeated(): one line a minute of each cause (server/logging/repeats.h).
 *
 * No reader of the log holds a node up: what a full pipe, a terminal that was stopped with Ctrl-S, or a journal that
 * hangs does not take at once is dropped, and counted in the next line that gets through (`log-lines-lost`). */
#ifndef GRAMME_SERVER_LOGGING_LOG_H
#define GRAMME_SERVER_LOGGING_LOG_H

#include "server/config/config.h"

/* Before threads start. Makes sure that there are standard streams: or the first file that is opened, which may be the
 * database's, would get the log's lines. */
void log_open(enum config_log_level level);
/* Logs what was kept. */
void log_close(void);
bool log_wants(enum config_log_level level);

/* `format` makes the pairs after the event: "peer=%s why=\"%s\"". What is not printable becomes '?'; a line too long is
 * cut. */
__attribute__((format(printf, 3, 4))) void log_event(enum config_log_level level, const char *event, const char *format,
                                                     ...);

/* Writes the inside of a quoted logfmt value. Text that does not fit ends with "...". Returns how many bytes of the
 * text it has written. */
size_t log_escape(struct view text, char *escaped, size_t capacity);

/* What a line is about, so that the log's last word on it is always said. Where one event may befall it in several ways
 * that are no repetition of each other, `variant` tells them apart. NULL: there is nothing to say. */
struct log_subject {
    const char *kind; /* "link" */
    const char *name; /* "127.0.0.1:7001" */
    const char *variant;
};

/* The same of what may repeat itself. A line after others that were left out ends with how many: "held_back=17". */
__attribute__((format(printf, 4, 5))) void log_repeated(enum config_log_level level, const char *event,
                                                        struct log_subject subject, const char *format, ...);
/* Tells the operator what to do about a node that speaks no protocol of this release. */
void log_older_peer(const char *address);
/* The same for a node whose proof of the cluster's secret has failed, or that has rejected this node's. The limit on
 * repeated lines applies to each member, and to all other peers together. */
void log_other_secret(const char *address, bool is_member);
/* Every so often, from one thread: logs what was kept, once its minute is over. */
void log_tick(void);

#endif
