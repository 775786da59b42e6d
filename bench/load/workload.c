#include "load/workload.h"

#include "load/histogram.h"
#include "load/collections.h"
#include "load/cpu.h"
#include "load/history.h"
#include "load/report.h"
#include "load/scripts.h"
#include "load/transactions.h"
#include "load/value.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

/* The state of one run. Operation number n of an open loop is due at start_ns + n / rate. */
struct workload {
    const struct options *options;
    struct results results;
    struct key_choice key_choice;
    FILE *history;
    char *value;
    uint64_t random;
    uint64_t read_threshold; /* a random 32-bit number below it makes a read */
    uint64_t issued;
    uint64_t queued;    /* pushes sent, less what was popped */
    bool *in_turn;      /* by client: it has its lock, has pushed, or has set */
    uint64_t *last_key; /* by client */
    uint64_t start_ns;
    uint64_t stop_ns;
};

static volatile sig_atomic_t is_asked_to_stop;

static void ask_to_stop(int signal_number) {
    (void)signal_number;
    is_asked_to_stop = 1;
}

static uint64_t due_ns(const struct workload *workload, uint64_t number) {
    uint64_t rate = workload->options->rate;
    return workload->start_ns + number / rate * 1000000000ULL + number % rate * 1000000000ULL / rate;
}

static bool is_over(const struct workload *workload, uint64_t at_ns) {
    const struct options *options = workload->options;
    return (options->operations > 0 && workload->issued >= options->operations) ||
           (options->seconds > 0.0 && at_ns >= workload->stop_ns);
}

static enum command choose_command(struct workload *workload, uint32_t client, uint64_t draw) {
    switch (workload->options->mix) {
    case MIX_TURNS:
    case MIX_REREAD:
        workload->in_turn[client] = !workload->in_turn[client];
        return workload->in_turn[client] ? COMMAND_SET : COMMAND_GET;
    case MIX_INCR:
        return COMMAND_INCR;
    case MIX_DEL:
        return COMMAND_DEL;
    case MIX_MGET:
        return COMMAND_MGET;
    case MIX_HSET:
        return COMMAND_HSET;
    case MIX_HGET:
        return COMMAND_HGET;
    case MIX_SADD:
        return workload->options->in_order || (draw & 1) == 0 ? COMMAND_SADD : COMMAND_SREM;
    case MIX_ZADD:
        return COMMAND_ZADD;
    case MIX_ZRANK:
        return COMMAND_ZRANK;
    case MIX_ZRANGE:
        return COMMAND_ZRANGE;
    case MIX_XADD:
        return COMMAND_XADD;
    case MIX_PUSH:
        return COMMAND_PUSH;
    case MIX_LIST:
        workload->in_turn[client] = !workload->in_turn[client];
        return workload->in_turn[client] ? COMMAND_PUSH : COMMAND_POP;
    case MIX_QUEUE:
        return client < workload->options->connections / 2 ? COMMAND_LPUSH : COMMAND_BRPOP;
    case MIX_LOCK:
        workload->in_turn[client] = !workload->in_turn[client];
        return workload->in_turn[client] ? COMMAND_LOCK : COMMAND_UNLOCK;
    case MIX_LIMIT:
        return COMMAND_LIMIT;
    case MIX_TRANSFER:
    case MIX_TRANSFER_SCRIPT:
    case MIX_MSET:
    case MIX_MULTI_SET:
        return COMMAND_TRANSACTION;
    case MIX_STRINGS:
        break;
    }
    return (draw & 0xffffffffULL) < workload->read_threshold ? COMMAND_GET : COMMAND_SET;
}

static uint64_t choose_key(const struct workload *workload, uint64_t issued, uint64_t draw) {
    const struct options *options = workload->options;
    return options->first_key + (options->in_order
                                     ? issued % options->keys
                                     : key_choice_next(&workload->key_choice, issued, (uint32_t)(draw >> 32)));
}

static void write_mget(struct workload *workload, struct octets *output) {
    uint64_t count = workload->options->elements;
    octets_append_command(output, 1 + (unsigned)count);
    octets_append_bulk(output, "MGET", 4);
    for (uint64_t i = 0; i < count; i++) {
        char key[KEY_BYTES];
        key_write(key, choose_key(workload, workload->issued * count + i, random_next(&workload->random)));
        octets_append_bulk(output, key, KEY_BYTES);
    }
}

static void write_command(struct workload *workload, struct operation *operation, struct octets *output) {
    char key[KEY_BYTES];
    key_write(key, operation->key);
    if (operation->command == COMMAND_MGET) {
        write_mget(workload, output);
        return;
    }
    if (operation->command == COMMAND_GET || operation->command == COMMAND_DEL) {
        octets_append_command(output, 2);
        octets_append_bulk(output, operation->command == COMMAND_GET ? "GET" : "DEL", 3);
        octets_append_bulk(output, key, KEY_BYTES);
        return;
    }
    if (operation->command == COMMAND_INCR) {
        char counter[32];
        octets_append_command(output, 2);
        octets_append_bulk(output, "INCR", 4);
        octets_append_bulk(output, counter,
                           (size_t)snprintf(counter, sizeof counter, "count:%" PRIu64, operation->key));
        return;
    }
    size_t value_bytes = workload->options->value_bytes;
    value_write(workload->value, value_bytes, operation->value_id);
    if (workload->options->mix == MIX_LOCK || workload->options->mix == MIX_LIMIT) {
        scripts_write(output, operation);
        return;
    }
    if (operation->command == COMMAND_TRANSACTION) {
        operation->answers_due = transactions_write(output, workload->options, operation->key, workload->value);
        return;
    }
    if (operation->command != COMMAND_SET) {
        collections_write(output, operation, workload->options->elements, workload->value, value_bytes);
        return;
    }
    uint64_t expire_at_ms = workload->options->expire_at_ms;
    octets_append_command(output, expire_at_ms == 0 ? 3 : 5);
    octets_append_bulk(output, "SET", 3);
    octets_append_bulk(output, key, KEY_BYTES);
    octets_append_bulk(output, workload->value, value_bytes);
    if (expire_at_ms != 0) {
        char digits[24];
        octets_append_bulk(output, "PXAT", 4);
        octets_append_bulk(output, digits, (size_t)snprintf(digits, sizeof digits, "%" PRIu64, expire_at_ms));
    }
}

static enum next_kind workload_next(void *context, uint64_t now_ns, struct operation *ret_operation,
                                    struct octets *output, uint64_t *ret_later_ns) {
    struct workload *workload = context;
    const struct options *options = workload->options;
    uint64_t intended_ns = options->rate == 0 ? now_ns : due_ns(workload, workload->issued);
    if (is_asked_to_stop && now_ns < workload->stop_ns) {
        workload->stop_ns = now_ns;
    }
    /* The clock ends the run too: a schedule that is behind would else go on for as long as it is behind. */
    if (is_over(workload, intended_ns) || (options->seconds > 0.0 && now_ns >= workload->stop_ns)) {
        return NEXT_NEVER;
    }
    if (intended_ns > now_ns) {
        *ret_later_ns = intended_ns;
        return NEXT_LATER;
    }
    uint64_t draw = random_next(&workload->random);
    ret_operation->intended_ns = intended_ns;
    ret_operation->command = choose_command(workload, ret_operation->client, draw);
    if (ret_operation->command == COMMAND_LPUSH) {
        /* Or the longer the run, the longer the queue, and the figures would be of its length. */
        if (workload->queued >= options->connections / 2) {
            return NEXT_OTHER;
        }
        workload->queued++;
    }
    ret_operation->key = choose_key(workload, workload->issued, draw);
    if (options->mix == MIX_REREAD && ret_operation->command == COMMAND_GET) {
        ret_operation->key = workload->last_key[ret_operation->client];
    }
    workload->last_key[ret_operation->client] = ret_operation->key;
    ret_operation->value_id = options->seed << 40 | workload->issued;
    write_command(workload, ret_operation, output);
    workload->issued++;
    histogram_record(&workload->results.lateness_ns, now_ns - intended_ns);
    return NEXT_COMMAND;
}

/* The id that the history shows: of the value written, or of the one read. */
static void note(struct workload *workload, const struct operation *operation, const struct reply *reply,
                 uint64_t end_ns, const char *outcome) {
    if (workload->history == NULL) {
        return;
    }
    char name[VALUE_ID_BYTES + 1] = "-";
    uint64_t id = operation->value_id;
    bool has_id = operation->command == COMMAND_SET;
    if (!has_id && reply != NULL && reply->type == REPLY_BULK) {
        has_id = value_read(reply->bytes, reply->byte_count, &id) == 0;
        name[0] = '?';
    }
    if (has_id) {
        snprintf(name, sizeof name, "%016" PRIx64, id);
    }
    history_write(workload->history, operation, end_ns, name, outcome);
}

static void workload_answered(void *context, const struct operation *operation, const struct reply *reply,
                              uint64_t now_ns) {
    struct workload *workload = context;
    struct results *results = &workload->results;
    if (operation->failure[0] != '\0') {
        tally_add(&results->failures, operation->failure);
        note(workload, operation, NULL, now_ns, operation->failure);
        return;
    }
    results->misses += operation->is_miss;
    if (operation->command == COMMAND_BRPOP) {
        /* When nothing was there, what is still counted is under way or was lost. */
        workload->queued = operation->is_miss || workload->queued == 0 ? 0 : workload->queued - 1;
    }
    histogram_record(&results->latency_ns, now_ns - operation->intended_ns);
    note(workload, operation, reply, now_ns, "ok");
}

static void workload_lost(void *context, const struct operation *operation, uint64_t now_ns) {
    struct workload *workload = context;
    tally_add(&workload->results.failures, "LOST");
    note(workload, operation, NULL, now_ns, "LOST");
}

/*
 * A schedule that the server could not keep up with leaves operations that were due and never sent. Leaving them out
 * would be the omission that a schedule is there to prevent, so they count with the time that they had waited.
 */
static void count_unsent(struct workload *workload, uint64_t end_ns) {
    const struct options *options = workload->options;
    if (options->rate == 0) {
        return;
    }
    uint64_t stop_ns = options->seconds > 0.0 ? workload->stop_ns : end_ns;
    for (uint64_t number = workload->issued; options->operations == 0 || number < options->operations; number++) {
        uint64_t intended_ns = due_ns(workload, number);
        if (intended_ns >= stop_ns) {
            break;
        }
        histogram_record(&workload->results.latency_ns, stop_ns - intended_ns);
        workload->results.unsent++;
    }
}

static void workload_init(struct workload *workload, const struct options *options) {
    *workload = (struct workload){.options = options, .random = options->seed};
    key_choice_init(&workload->key_choice, options->distribution, options->keys);
    histogram_init(&workload->results.latency_ns);
    histogram_init(&workload->results.lateness_ns);
    workload->read_threshold = (uint64_t)(options->read_share * 4294967296.0);
    workload->history = history_open(options->history_path);
    workload->value = malloc(options->value_bytes + 1);
    workload->in_turn = calloc(options->connections, sizeof *workload->in_turn);
    workload->last_key = calloc(options->connections, sizeof *workload->last_key);
    if (workload->value == NULL || workload->in_turn == NULL || workload->last_key == NULL) {
        fprintf(stderr, "gramme-load: out of memory\n");
        exit(1);
    }
}

/* The measured part: what the servers' CPU time is read around. */
static enum engine_result workload_measure(struct workload *workload, struct engine *engine) {
    const struct options *options = workload->options;
    struct results *results = &workload->results;
    struct cpu_time before = {0};
    struct cpu_time after = {0};
    int failed = cpu_time_read(options->pids, options->pid_count, &before);
    workload->start_ns = now_ns_read();
    workload->stop_ns = workload->start_ns + (uint64_t)(options->seconds * 1e9);
    enum engine_result result = engine_run(engine);
    uint64_t end_ns = now_ns_read();
    failed |= cpu_time_read(options->pids, options->pid_count, &after);
    results->elapsed_ns = end_ns - workload->start_ns;
    results->reconnects = engine->reconnects;
    results->answered = histogram_count(&results->latency_ns);
    results->has_cpu = options->pid_count > 0 && failed == 0;
    results->cpu_us = after.all_us - before.all_us;
    results->storage_us = after.storage_us - before.storage_us;
    count_unsent(workload, end_ns);
    return result;
}

int workload_run(const struct options *options) {
    static struct workload workload;
    workload_init(&workload, options);
    signal(SIGUSR1, ask_to_stop);
    struct engine_hooks hooks = {
        .context = &workload, .next = workload_next, .answered = workload_answered, .lost = workload_lost};
    struct engine_settings settings = options_settings(options);
    struct engine engine;
    enum engine_result result = engine_open(&engine, &settings, &hooks);
    if (result == ENGINE_DONE) {
        result = workload_measure(&workload, &engine);
        report_print(&workload.results, options->json, stdout);
    }
    engine_release(&engine);
    free(workload.value);
    free(workload.in_turn);
    free(workload.last_key);
    if (history_close(workload.history) != 0) {
        fprintf(stderr, "gramme-load: the history could not be written whole\n");
        return 1;
    }
    if (result == ENGINE_UNREACHABLE) {
        fprintf(stderr, "gramme-load: no target can be reached\n");
        return EXIT_UNREACHABLE;
    }
    return workload.results.answered > 0 ? 0 : 1;
}
