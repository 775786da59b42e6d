#include "load/options.h"

#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char usage[] =
    "gramme-load: measures a server that speaks RESP.\n"
    "\n"
    "  gramme-load --target HOST:PORT[,HOST:PORT...] --seconds N | --operations N   [options]\n"
    "      --connections 50     connections, spread over the targets\n"
    "      --pipeline 1         operations in flight on each\n"
    "      --keys 100000        different keys, key:000000000000 and on\n"
    "      --elements 10        of a collection: so many keys' numbers are those of one\n"
    "      --in-order           take the keys one after another instead of at random\n"
    "      --distribution D     uniform (the default), zipfian, or shuffled: each key once, in a scattered order\n"
    "      --first-key 0        the number of the first key\n"
    "      --expire-at-ms T     each SET expires at this Unix time\n"
    "      --value-bytes 64     of each value; 16 at least with --history\n"
    "      --mix set            set, get, or mixed:SHARE with that share of reads (mixed:0.9);\n"
    "                           turns: SET and GET in turns; reread: the same, GET of the key just set;\n"
    "                           incr: INCR, of keys count:0 and on; del: DEL; mget: MGET of --elements keys;\n"
    "                           hset, hget, sadd, zadd or zrank of one element (every other sadd is an SREM);\n"
    "                           zrange: the ten highest scores; xadd: XADD with MAXLEN as --elements;\n"
    "                           push: LPUSH; list: LPUSH and RPOP in turns;\n"
    "                           queue: half of the connections LPUSH to one list, the others BRPOP;\n"
    "                           lock: each connection takes a lock and gives it back by a script;\n"
    "                           limit: a script counts a key up and lets it expire;\n"
    "                           transfer: DECRBY and INCRBY of two keys in MULTI; transfer-script: in a script;\n"
    "                           mset: MSET of as many keys as --elements; multi-set: as many SETs in MULTI\n"
    "      --one-slot           the two keys of a transfer share a hash tag\n"
    "      --rate 0             operations a second on a fixed schedule (open loop): latency counts from when an\n"
    "                           operation was due, however late it was sent; 0: each connection sends when its\n"
    "                           answers came (closed loop)\n"
    "      --wait 0             after each write sends WAIT with so many replicas, and counts the two as one\n"
    "      --pids P1,P2         processes, with their children, whose CPU time is reported per operation\n"
    "      --history FILE       writes down every operation\n"
    "      --seed 1             of keys and value ids\n"
    "      --timeout-ms 5000    an operation without an answer for so long breaks its connection\n"
    "      --give-up-ms 10000   ends the run when no target could be reached for so long\n"
    "      --json               prints one JSON object instead of text\n"
    "\n"
    "  gramme-load --target ... --load-file RECORDS --acked FILE    SETs each record of a file once (pipeline 64\n"
    "      unless told), and writes down the keys that were acknowledged\n"
    "  gramme-load --target ... --verify-file RECORDS --acked FILE  reads each acknowledged record back from each\n"
    "      target, and compares every byte\n"
    "\n"
    "A record is KEY<TAB>LENGTH<LF>, LENGTH bytes, <LF>. Keys are all different and hold no tab or line feed.\n"
    "SIGUSR1 ends a run with --seconds early, and the results are printed as usual.\n"
    "Exit codes: 0 done, 1 failure, 2 usage, 4 no target reachable, 5 a record is missing or different.\n";

[[noreturn]] static void refuse(const char *format, ...) __attribute__((format(printf, 1, 2)));

[[noreturn]] static void refuse(const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    fprintf(stderr, "gramme-load: ");
    vfprintf(stderr, format, arguments);
    fprintf(stderr, " (see --help)\n");
    va_end(arguments);
    exit(EXIT_USAGE);
}

static uint64_t number_option(const char *name, const char *text, uint64_t least, uint64_t most) {
    char *end = NULL;
    errno = 0;
    unsigned long long number = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || *text == '-' || number < least || number > most) {
        refuse("--%s %s: a number from %llu to %llu is needed", name, text, (unsigned long long)least,
               (unsigned long long)most);
    }
    return number;
}

static double fraction_option(const char *name, const char *text, double most) {
    char *end = NULL;
    double number = strtod(text, &end);
    if (end == text || *end != '\0' || !(number >= 0.0 && number <= most)) {
        refuse("--%s %s: a number from 0 to %g is needed", name, text, most);
    }
    return number;
}

static void add_target(struct options *options, const char *text) {
    if (options->target_count == TARGETS_MOST) {
        refuse("more than %d targets", TARGETS_MOST);
    }
    struct target *target = &options->targets[options->target_count++];
    int written = snprintf(target->name, sizeof target->name, "%s", text);
    char host[sizeof target->name];
    memcpy(host, target->name, sizeof host);
    char *colon = strrchr(host, ':');
    if (colon == NULL || written >= (int)sizeof target->name) {
        refuse("--target %s: HOST:PORT is needed", text);
    }
    *colon = '\0';
    uint64_t port = number_option("target", colon + 1, 1, 65535);
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int error = getaddrinfo(host, NULL, &hints, &found);
    if (error != 0) {
        refuse("--target %s: %s", text, gai_strerror(error));
    }
    memcpy(&target->address, found->ai_addr, sizeof target->address);
    target->address.sin_port = htons((uint16_t)port);
    freeaddrinfo(found);
}

static void add_pid(struct options *options, const char *text) {
    if (options->pid_count == PIDS_MOST) {
        refuse("more than %d processes", PIDS_MOST);
    }
    options->pids[options->pid_count++] = (long)number_option("pids", text, 1, 1U << 30);
}

/* Calls `add` for each word of a comma-separated list. */
static void each_word(struct options *options, char *list, void (*add)(struct options *, const char *)) {
    char *rest = NULL;
    for (char *word = strtok_r(list, ",", &rest); word != NULL; word = strtok_r(NULL, ",", &rest)) {
        add(options, word);
    }
}

static void read_mix(struct options *options, const char *text) {
    static const struct {
        const char *name;
        enum mix mix;
        double read_share;
    } mixes[] = {
        {"set", MIX_STRINGS, 0.0},   {"get", MIX_STRINGS, 1.0},        {"hset", MIX_HSET, 0.0},
        {"hget", MIX_HGET, 1.0},     {"sadd", MIX_SADD, 0.0},          {"zadd", MIX_ZADD, 0.0},
        {"zrank", MIX_ZRANK, 1.0},   {"zrange", MIX_ZRANGE, 1.0},      {"xadd", MIX_XADD, 0.0},
        {"push", MIX_PUSH, 0.0},     {"list", MIX_LIST, 0.0},          {"queue", MIX_QUEUE, 0.0},
        {"lock", MIX_LOCK, 0.0},     {"limit", MIX_LIMIT, 0.0},        {"turns", MIX_TURNS, 0.0},
        {"reread", MIX_REREAD, 0.0}, {"incr", MIX_INCR, 0.0},          {"del", MIX_DEL, 0.0},
        {"mget", MIX_MGET, 1.0},     {"transfer", MIX_TRANSFER, 0.0},  {"transfer-script", MIX_TRANSFER_SCRIPT, 0.0},
        {"mset", MIX_MSET, 0.0},     {"multi-set", MIX_MULTI_SET, 0.0}};
    for (size_t i = 0; i < sizeof mixes / sizeof mixes[0]; i++) {
        if (strcmp(text, mixes[i].name) == 0) {
            options->mix = mixes[i].mix;
            options->read_share = mixes[i].read_share;
            return;
        }
    }
    if (strncmp(text, "mixed:", 6) != 0) {
        refuse("--mix %s is unknown; --help lists the workloads", text);
    }
    options->mix = MIX_STRINGS;
    options->read_share = fraction_option("mix", text + 6, 1.0);
}

static enum distribution distribution_option(const char *text) {
    if (strcmp(text, "zipfian") == 0) {
        return DISTRIBUTION_ZIPFIAN;
    }
    if (strcmp(text, "shuffled") == 0) {
        return DISTRIBUTION_SHUFFLED;
    }
    if (strcmp(text, "uniform") != 0) {
        refuse("--distribution %s is unknown; use uniform, zipfian or shuffled", text);
    }
    return DISTRIBUTION_UNIFORM;
}

static const struct option names[] = {
    {"target", required_argument, NULL, 't'},
    {"connections", required_argument, NULL, 'c'},
    {"pipeline", required_argument, NULL, 'P'},
    {"keys", required_argument, NULL, 'k'},
    {"first-key", required_argument, NULL, 'f'},
    {"distribution", required_argument, NULL, 'd'},
    {"expire-at-ms", required_argument, NULL, 'x'},
    {"elements", required_argument, NULL, 'e'},
    {"value-bytes", required_argument, NULL, 'b'},
    {"mix", required_argument, NULL, 'm'},
    {"rate", required_argument, NULL, 'r'},
    {"seconds", required_argument, NULL, 's'},
    {"operations", required_argument, NULL, 'n'},
    {"pids", required_argument, NULL, 'p'},
    {"history", required_argument, NULL, 'H'},
    {"wait", required_argument, NULL, 'w'},
    {"json", no_argument, NULL, 'j'},
    {"in-order", no_argument, NULL, 'i'},
    {"one-slot", no_argument, NULL, 'o'},
    {"seed", required_argument, NULL, 'S'},
    {"timeout-ms", required_argument, NULL, 'T'},
    {"give-up-ms", required_argument, NULL, 'g'},
    {"load-file", required_argument, NULL, 'l'},
    {"verify-file", required_argument, NULL, 'v'},
    {"acked", required_argument, NULL, 'a'},
    {"help", no_argument, NULL, 'h'},
    {NULL, 0, NULL, 0},
};

/* The options that size the load; false for any other. */
static bool read_size(struct options *options, int letter, const char *name) {
    switch (letter) {
    case 'c':
        options->connections = number_option(name, optarg, 1, 20000);
        return true;
    case 'P':
        options->pipeline = number_option(name, optarg, 1, 100000);
        return true;
    case 'k':
        options->keys = number_option(name, optarg, 1, 1000000000000ULL);
        return true;
    case 'f':
        options->first_key = number_option(name, optarg, 0, 1000000000000ULL);
        return true;
    case 'x':
        options->expire_at_ms = number_option(name, optarg, 1, INT64_MAX);
        return true;
    case 'e':
        options->elements = number_option(name, optarg, 1, 1000000000000ULL);
        return true;
    case 'b':
        options->value_bytes = number_option(name, optarg, 0, 64U << 20);
        return true;
    case 'r':
        options->rate = number_option(name, optarg, 0, 10000000);
        return true;
    case 's':
        options->seconds = fraction_option(name, optarg, 1e6);
        return true;
    case 'n':
        options->operations = number_option(name, optarg, 1, UINT64_MAX);
        return true;
    case 'w':
        options->wait_replicas = (unsigned)number_option(name, optarg, 0, 100);
        return true;
    case 'S':
        options->seed = number_option(name, optarg, 0, (1U << 24) - 1);
        return true;
    case 'T':
        options->timeout_ms = number_option(name, optarg, 1, 1U << 30);
        return true;
    case 'g':
        options->give_up_ms = number_option(name, optarg, 0, 1U << 30);
        return true;
    default:
        return false;
    }
}

static void read_other(struct options *options, int letter) {
    switch (letter) {
    case 't':
        each_word(options, optarg, add_target);
        return;
    case 'p':
        each_word(options, optarg, add_pid);
        return;
    case 'm':
        read_mix(options, optarg);
        return;
    case 'd':
        options->distribution = distribution_option(optarg);
        return;
    case 'H':
        options->history_path = optarg;
        return;
    case 'l':
        options->load_path = optarg;
        return;
    case 'v':
        options->verify_path = optarg;
        return;
    case 'a':
        options->acked_path = optarg;
        return;
    case 'j':
        options->json = true;
        return;
    case 'i':
        options->in_order = true;
        return;
    case 'o':
        options->in_one_slot = true;
        return;
    case 'h':
        fputs(usage, stdout);
        exit(0);
    default:
        refuse("a wrong option");
    }
}

static void check(struct options *options) {
    bool is_file = options->load_path != NULL || options->verify_path != NULL;
    if (options->target_count == 0) {
        refuse("--target is needed");
    }
    if (options->load_path != NULL && options->verify_path != NULL) {
        refuse("--load-file and --verify-file are two runs");
    }
    if (is_file != (options->acked_path != NULL)) {
        refuse("--acked goes with --load-file or --verify-file, and they with it");
    }
    if (!is_file && options->seconds == 0.0 && options->operations == 0) {
        refuse("--seconds or --operations is needed");
    }
    if (options->history_path != NULL && options->value_bytes < 16) {
        refuse("--history needs values of 16 bytes at least: they carry their id");
    }
    if (options->history_path != NULL && options->mix != MIX_STRINGS) {
        refuse("--history is of SET and GET only");
    }
    if (options->mix == MIX_QUEUE && options->connections == 1) {
        refuse("--mix queue needs two connections at least");
    }
    if (options->distribution != DISTRIBUTION_UNIFORM && (options->in_order || options->keys > UINT32_MAX)) {
        refuse("--distribution cannot be used with --in-order, or with more than %u keys", UINT32_MAX);
    }
    if (options->pipeline == 0) {
        options->pipeline = is_file ? 64 : 1;
    }
    if (options->connections == 0) {
        options->connections = is_file ? 4 : 50;
    }
}

void options_read(struct options *ret_options, int argc, char **argv) {
    *ret_options = (struct options){
        .keys = 100000, .elements = 10, .value_bytes = 64, .seed = 1, .timeout_ms = 5000, .give_up_ms = 10000};
    int place = 0;
    for (;;) {
        int letter = getopt_long(argc, argv, "", names, &place);
        if (letter < 0) {
            break;
        }
        if (letter == '?') {
            refuse("a wrong option");
        }
        if (!read_size(ret_options, letter, names[place].name)) {
            read_other(ret_options, letter);
        }
    }
    if (optind < argc) {
        refuse("%s: what is that", argv[optind]);
    }
    check(ret_options);
}

struct engine_settings options_settings(const struct options *options) {
    return (struct engine_settings){
        .targets = options->targets,
        .target_count = options->target_count,
        .connections = options->connections,
        .pipeline = options->pipeline,
        .in_batches = options->rate == 0,
        .wait_replicas = options->wait_replicas,
        .timeout_ns = options->timeout_ms * 1000000ULL,
        .drain_ns = options->timeout_ms * 1000000ULL,
        .give_up_ns = options->give_up_ms * 1000000ULL,
    };
}
