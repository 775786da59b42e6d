/* What becomes of commands, and how long they take: counts and histograms of each, errors by their first word, a slow
 * log, and the latency events of LATENCY. Each thread keeps its own; the commands ask all of them (threads.h). Times
 * are those of the thread's clock, which is read once a turn: what is answered within the turn takes none. Sources:
 * Redis command reference, SLOWLOG, LATENCY, INFO. */
#ifndef GRAMME_FRONT_MONITORING_LATENCY_H
#define GRAMME_FRONT_MONITORING_LATENCY_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "wire/result.h"

struct answer;
struct call;
struct command;
struct front;
struct pending;

enum {
    LATENCY_BUCKETS = 32, /* bucket i: up to 2^i microseconds */
    LATENCY_SAMPLES = 160,
    SLOW_MOST = 65536,             /* entries, whatever is set */
    SLOW_ARGUMENTS_MAX = 32,       /* of an entry, as in Redis; the last one counts those that were left out */
    SLOW_ARGUMENT_BYTES_MAX = 128, /* as in Redis */
    ERROR_NAME_BYTES = 31,
    ERROR_NAMES_MOST = 64, /* more than there are; what comes then is counted as OTHER */
};

struct command_times {
    struct map_node node;
    const struct command *command;
    uint64_t calls;
    uint64_t total_us;
    uint64_t rejected; /* wrong before they began: no calls */
    uint64_t failed;   /* of the calls, those that were answered with an error */
    uint64_t buckets[LATENCY_BUCKETS];
};

/* Error replies that begin with that word. */
struct error_count {
    char name[ERROR_NAME_BYTES + 1];
    uint64_t count;
};

/* Of a second in which some command took as long as latency-monitor-threshold; the longest. */
struct latency_sample {
    uint64_t second;
    uint32_t ms;
};

struct latency {
    int64_t slow_us; /* negative: none is slow */
    uint32_t slow_most;
    struct list slow; /* oldest first */
    uint32_t slow_count;
    uint64_t slow_next;
    struct buffer text; /* of an entry that is being made: operations may still be borrowed from the front's buffers */
    struct pool slow_pool;
    struct map times;
    struct command_times *last; /* of the command that was counted last: often it is the next one, too */
    struct pool times_pool;
    struct error_count errors[ERROR_NAMES_MOST];
    uint32_t error_names;
    const struct view *typed; /* the command that runs, as it was typed */
    size_t typed_count;
    bool has_begun;         /* it waits for results, or has had them: it is measured with them */
    struct pending *begun;  /* while it waits, and what was typed can still be seen */
    uint64_t errors_before; /* it ran */
    uint32_t threshold_ms;  /* 0: no samples are taken */
    struct latency_sample samples[LATENCY_SAMPLES];
    uint32_t sample_count; /* all time */
    uint32_t longest_ms;
    uint32_t tracked_keys;  /* tracking-table-max-keys */
    int64_t bootstrap_rate; /* bootstrap-rate-limit */
    uint32_t script_ms;     /* busy-reply-threshold */
};

/* What CONFIG SET can set while a node runs, in each of its threads, within these bounds. */
enum latency_setting {
    LATENCY_SLOW_US,
    LATENCY_SLOW_MOST,
    LATENCY_THRESHOLD_MS,
    LATENCY_SCRIPT_MS,
    LATENCY_TRACKED_KEYS,
    LATENCY_BOOTSTRAP_RATE,
    LATENCY_SETTINGS
};

struct latency_bounds {
    const char *name;
    int64_t least;
    int64_t most;
    const char *other_name; /* or NULL */
    uint32_t unit_us;       /* of a time; otherwise 0 */
    bool is_size;
};

extern const struct latency_bounds latency_settings[LATENCY_SETTINGS];
int64_t latency_get(const struct front *front, enum latency_setting setting);
/* An entry too many goes at once. */
void latency_set(struct front *front, enum latency_setting setting, int64_t number);

void latency_init(struct front *front);
void latency_release(struct front *front);
/* Around each command that runs: what is answered at once is measured here. `did_run`: it was neither refused nor
 * queued.
 */
void latency_begin(struct front *front, const struct view *arguments, size_t count);
void latency_end(const struct call *call, bool did_run);
/* The command has become a pending one, which keeps what was typed for the slow log if it isn't answered at once. */
static inline void latency_follow(struct latency *latency, struct pending *pending) {
    latency->has_begun = true;
    latency->begun = pending;
}
/* The pending command is gone. */
static inline void latency_lose(struct latency *latency, const struct pending *pending) {
    latency->begun = latency->begun == pending ? NULL : latency->begun;
}
/* For a command that was neither dispatched nor counted by a transaction. */
void latency_count(struct front *front, const struct command *command, bool has_failed);
/* A pending command is over. */
void latency_measure(struct answer *answer, bool has_failed);
/* Every error reply, "WORD and so on". */
void latency_error(struct front *front, struct view text);

struct slow_client {
    struct view address;
    struct view name;
};

/* Offers the slow log a request of another front end. */
void latency_log_if_slow(struct front *front, struct slow_client client, struct wall_time wall, uint64_t took_us,
                         const struct view *words, size_t count);
uint32_t latency_bucket(uint64_t us);

struct slow {
    uint64_t id;
    uint64_t second;
    uint64_t us;
    struct view typed;
    struct view address;
    struct view client;
    struct view phases;
};

/* Entries as threads tell them to each other, the oldest first: sized { u64 id, u64 second, u64 us, sized typed
 * (latency_read_typed()), sized address, sized client name, sized phases }. */
void latency_tell_slow(const struct front *front, struct buffer *text);
bool latency_read_slow(struct view text, struct slow *ret);
void latency_forget_slow(struct front *front);
/* What was typed: so many arguments, and of each its size and the bytes that are kept of it, while some are. */
size_t latency_typed_count(struct reader *typed);
bool latency_read_typed(struct reader *typed, size_t *ret_bytes, struct view *ret_start);
/* { sized name, u64 calls, total_us, rejected, failed, u64 bucket * LATENCY_BUCKETS } */
void latency_tell_times(const struct front *front, struct buffer *text);
void latency_forget_times(struct front *front);
/* { sized name, u64 count } */
void latency_tell_errors(const struct front *front, struct buffer *text);
/* { u32 longest ms, then u64 second, u32 ms of each sample, oldest first } */
void latency_tell_samples(const struct front *front, struct buffer *text);
void latency_forget_samples(struct front *front);

#endif
