/* Questions to the shards of one node or of all nodes. A question begins with its number. Unless its comment says
 * otherwise, a shard's front end answers it (front/threads.h). */
#ifndef GRAMME_WIRE_OPERATIONS_THREAD_QUESTION_H
#define GRAMME_WIRE_OPERATIONS_THREAD_QUESTION_H

#include "base/codec.h"

enum thread_question {
    THREAD_CLIENTS = 1, /* a line of CLIENT LIST for each session that the filter lets pass */
    THREAD_KILL,        /* closes those: u64 how many */
    THREAD_UNBLOCK,     /* u64 id of a session, u8 with an error: u64 1 if it was blocked */
    THREAD_SLOW,        /* entries of the slow log */
    THREAD_SLOW_RESET,
    THREAD_SETTING, /* u8 of enum latency_setting, u64 number; again and again */
    THREAD_RESETSTAT,
    THREAD_HISTOGRAMS, /* of commands (latency.h) */
    THREAD_EVENTS,     /* latency events */
    THREAD_EVENTS_RESET,
    THREAD_CHANNELS, /* see subscriptions_tell() */
    THREAD_PAUSE,    /* u64 for how many milliseconds, u8 whether for writes alone */
    THREAD_FIGURES,  /* all that INFO tells of (figures.h) */
    THREAD_TEXT,     /* the text of a script, for SCRIPT LOAD */
    THREAD_NO_TEXTS, /* SCRIPT FLUSH */
    THREAD_MONITOR,  /* u8 thread: it has a connection that monitors */
    /* Other nodes ask these too, and those of texts above: the numbers stay. */
    THREAD_TEXT_WANTED, /* a script's name (texts.h): nothing, or u8 enum text_kind and its text */
    THREAD_TEXTS_KNOWN, /* names: a byte for each, 1 if the text is there */
    THREAD_DENIALS,     /* what users were refused (denials.h) */
    THREAD_DENIALS_RESET,
    THREAD_KILL_SCRIPTS, /* u8 1 if there were any */
    THREAD_SHIPPING,     /* a shipping_poll; the shard answers, not its front (regions/shipping_report.h) */
    THREAD_KILL_FUNCTIONS,
    THREAD_LONG_FUNCTION,  /* commands/functions.h */
    THREAD_LIBRARY_WANTED, /* likewise */
    THREAD_COMMITS,        /* a commit_poll; the shard answers, not its front (queries/commit_polls.h) */
    THREAD_MASTER_NAME,    /* what a Sentinel client has asked for (front/sentinel_clients.h) */
    THREAD_BARRIER,        /* the shard answers, when the stores have the writes of its logs (queries/barriers.h) */
    THREAD_LOADED_TEXTS,   /* u32 page; the first shard answers with texts_write_page() */
    THREAD_USAGE,          /* a report of front/usage/usage.h; only shards of the same node ask it */
    THREAD_HOT_KEYS_RESET,
    THREAD_REWRITE, /* CONFIG REWRITE; the first shard answers "+", or "-" and an error */
};

/* Reads the next shard's answer. Returns false after the last. */
static inline bool threads_read(struct reader *answers, struct view *ret_answer) {
    if (reader_left(answers) == 0 || answers->failed) {
        return false;
    }
    *ret_answer = read_sized(answers);
    return !answers->failed;
}

#endif
