#include "cli/dynamodb/aws/aws_client.h"
#include "cli/dynamodb/live_table.h"
#include "cli/dynamodb/read_limit.h"
#include "cli/dynamodb/transfer.h"
#include "cli/follow/follow.h"
#include "cli/import/from_file.h"
#include "cli/import/misplaced_url.h"
#include "cli/import/redis_endpoint.h"
#include "cli/remote/topology.h"

#include <stdlib.h>
#include <sys/stat.h>

enum {
    SOURCE,
    SCOPE = SOURCE + ENDPOINT_OPTION_COUNT,
    SOURCE_TABLE = SCOPE + SCOPE_OPTION_COUNT,
    READ_LIMIT,
    TABLE,
    TIMEOUT,
    LOGIN
};

/* Returns NULL, or why the flags do not go together. */
static const char *take_flags(int *argc, char **argv, struct import *import) {
    bool checks = options_take_flag(argc, argv, "--check");
    bool verifies = options_take_flag(argc, argv, "--verify");
    bool follows = options_take_flag(argc, argv, "--follow");
    import->replaces = options_take_flag(argc, argv, "--replace");
    import->copier.losses.are_wanted = import->replaces;
    import->copier.losses.has_consent = options_take_flag(argc, argv, "--yes");
    import->copies_users = options_take_flag(argc, argv, "--users");
    import->uses_notifications = options_take_flag(argc, argv, "--scan");
    import->is_quick = options_take_flag(argc, argv, "--quick");
    import->trusts_replica = options_take_flag(argc, argv, "--trust-replica");
    import->goal = follows ? GOAL_FOLLOW : checks ? GOAL_CHECK : verifies ? GOAL_VERIFY : GOAL_COPY;
    login_take_flag(argc, argv);
    if (checks && (verifies || follows)) {
        return "--check cannot be used with --verify or --follow";
    }
    if ((import->replaces || import->copies_users) && !follows && (checks || verifies)) {
        return "--check and --verify write nothing, so they cannot be used with --replace or --users";
    }
    if (import->is_quick && (!follows || verifies || import->uses_notifications)) {
        return "--quick needs --follow, and cannot be used with --verify or --scan";
    }
    return NULL;
}

static int run_from_server(struct import *import, const struct option *options, struct redis_endpoint *source) {
    struct server_import server = {.import = import};
    import->job.exit_code = redis_endpoint_read(source, import->job.command, &options[SOURCE]);
    if (job_ok(&import->job) && server_import_open(&server, &source->url.address, &source->login)) {
        (import->goal == GOAL_FOLLOW ? follow_until_cut_over : server_import_once)(&server);
    }
    server_import_close(&server);
    redis_endpoint_release(source);
    return import->job.exit_code;
}

static int run_into_table(struct import *import, const char *table, const char *path) {
    if (import->goal == GOAL_VERIFY) {
        return command_usage_error(import->job.command, "files cannot be compared with a table; leave out --verify");
    }
    if (remote_open_gramme(&import->target, &import->job, &import->target_address)) {
        table_import(&import->target, &import->copier.losses, table, path, import->goal == GOAL_CHECK);
    }
    return import->job.exit_code;
}

static int run_from_dynamodb(struct import *import, const struct option *options, const struct redis_endpoint *source) {
    const char *table = options[TABLE].value;
    const char *authority =
        options[SOURCE + ENDPOINT_CA].value != NULL ? options[SOURCE + ENDPOINT_CA].value : getenv("AWS_CA_BUNDLE");
    bool is_for_redis = import->goal == GOAL_CHECK || import->is_quick || import->uses_notifications ||
                        import->trusts_replica || import->copies_users || source->accepts_any_name;
    for (int i = 0; i < ENDPOINT_OPTION_COUNT; i++) {
        is_for_redis |= i != ENDPOINT_CA && options[SOURCE + i].value != NULL;
    }
    if (is_for_redis || table == NULL || strpbrk(source->word, "@?") != NULL) {
        return command_usage_error(import->job.command,
                                   "a DynamoDB endpoint needs --table NAME. It takes neither credentials in the URL, "
                                   "nor --check, --scan, --quick, --users or the options for logging in to Redis");
    }
    struct live_source live = {.table = options[SOURCE_TABLE].value != NULL ? options[SOURCE_TABLE].value : table};
    if (!option_number(import->job.command, &options[READ_LIMIT], 1, READ_LIMIT_MAX, &live.read_units_per_s)) {
        return EXIT_CODE_USAGE;
    }
    live.client = aws_client_new(&import->job, source->word, authority);
    if (live.client != NULL) {
        if (remote_open_gramme(&import->target, &import->job, &import->target_address)) {
            live_table_import(import, &live, table);
        }
        aws_client_free(live.client);
    }
    return import->job.exit_code;
}

static bool is_folder(const char *path) {
    struct stat status;
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

static int run_from_file(struct import *import, const struct option *options, const struct redis_endpoint *source,
                         const char *path) {
    const char *misplaced = import->goal == GOAL_FOLLOW ? "--follow" : import->uses_notifications ? "--scan" : NULL;
    misplaced = import->trusts_replica ? "--trust-replica" : import->copies_users ? "--users" : misplaced;
    misplaced = misplaced != NULL ? misplaced : redis_endpoint_find_option(source, &options[SOURCE]);
    if (misplaced != NULL) {
        return command_usage_error(import->job.command, "%s needs a running server as the source: redis://HOST:PORT",
                                   misplaced);
    }
    if (options[TABLE].value != NULL) {
        return run_into_table(import, options[TABLE].value, path);
    }
    import_from_file(import, path);
    if (!job_ok(&import->job) && is_folder(path)) {
        command_complain(import->job.command, "if the folder has a DynamoDB export, add --table NAME");
    }
    return import->job.exit_code;
}

static int parse_and_run(struct import *import, int argc, char **argv) {
    const struct command *command = import->job.command;
    struct option options[] = {ENDPOINT_OPTIONS("source"),
                               SCOPE_OPTIONS,
                               {"--source-table", NULL},
                               {"--read-limit", NULL},
                               {"--table", NULL},
                               {"--timeout", NULL},
                               LOGIN_OPTIONS,
                               {NULL, NULL}};
    struct redis_endpoint source = {.role = "source"};
    const char *words[2] = {NULL};
    size_t count;
    redis_endpoint_take(&source, &argc, argv);
    const char *conflict = take_flags(&argc, argv, import);
    enum options_status status = options_parse(command, options, argc, argv, words, 2, &count);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (count == 0 || conflict != NULL) {
        return command_usage_error(command, "%s",
                                   count == 0 ? "the source is missing: FILE or redis://HOST:PORT" : conflict);
    }
    const bool is_dynamodb =
        words[0] == source.word && text_is_among(text_after(view_of_string(words[0]), "", ':'), "http https");
    for (int i = SOURCE_TABLE; i <= READ_LIMIT && !is_dynamodb; i++) {
        if (options[i].value != NULL) {
            return command_usage_error(command, "%s needs a DynamoDB endpoint as the source: https://HOST",
                                       options[i].name);
        }
    }
    if (words[0] == source.word && misplaced_url_refuse(command, words[0], options[TABLE].value != NULL)) {
        return EXIT_CODE_USAGE;
    }
    if (!option_number(command, &options[TIMEOUT], 1, JOB_TIMEOUT_S_MAX, &import->job.timeout_s) ||
        !key_scope_read(command, &options[SCOPE], &import->scope)) {
        return EXIT_CODE_USAGE;
    }
    if (options[TABLE].value != NULL && key_scope_is_limited(&import->scope)) {
        return command_usage_error(command, "--prefix and --database choose keys, and cannot be used with --table");
    }
    int code = login_read(command, words[1], &options[LOGIN], &import->target_address);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    if (is_dynamodb) {
        return run_from_dynamodb(import, options, &source);
    }
    return words[0] == source.word ? run_from_server(import, options, &source)
                                   : run_from_file(import, options, &source, words[0]);
}

static int run_import(const struct command *command, int argc, char **argv) {
    struct import *import = import_new(command, "Gramme");
    int code = parse_and_run(import, argc, argv);
    import_free(import);
    return code;
}

const struct command command_import = {
    .name = "import",
    .arguments = "SOURCE [--check | --verify | --replace] [HOST:PORT]\n"
                 "       gramme import URL --follow [--scan | --quick] [--replace] [HOST:PORT]\n"
                 "       gramme import PATH --table NAME [--check | --replace] [HOST:PORT]\n"
                 "       gramme import ENDPOINT --table NAME [--follow | --verify] [HOST:PORT]",
    .summary = "copy data from Redis, Valkey or DynamoDB, or from their files",
    .help = "Copies all databases into Gramme, with TTLs, groups and functions, and names\n"
            "everything that Gramme cannot store. If an import is interrupted, run the same\n"
            "command again. Keys of other applications stay, and the import refuses only if\n"
            "it has a key of the same name. It asks before it deletes or overwrites what a\n"
            "client may have written. Without a terminal, the answer is no.\n"
            "\n"
            "  SOURCE       an RDB file such as dump.rdb[.gz], or a URL\n"
            "  URL          redis://[[USER]:PASSWORD@]HOST[:PORT], or rediss:// for TLS; of a\n"
            "               Redis Cluster, any node\n"
            "  HOST:PORT    any node of Gramme (default: the node that the package runs on\n"
            "               this machine, or else 127.0.0.1:7001)\n"
            "  --table NAME\n"
            "               import items into this DynamoDB table; see below\n"
            "  --check      only read the source, and name what cannot be imported\n"
            "  --verify     only compare, and name the keys that differ\n"
            "  --replace    overwrite keys of the same name. With a URL, also delete all\n"
            "               other keys, or those that --prefix and --database select.\n"
            "  --yes        answer yes to the import's question\n"
            "  --users      also create the source's users that Gramme lacks\n"
            "  --follow     keep applying the source's changes, and show the lag. To cut\n"
            "               over, stop the writers and press Enter, or send SIGUSR1. The\n"
            "               import then compares all keys, and ends once they are equal.\n"
            "  --scan       follow keyspace notifications, for hosts that forbid PSYNC\n"
            "  --quick      cut over without comparing, unless the import saw a fault\n"
            "  --timeout S  give up when a server has failed for S seconds (default: 300)\n" SCOPE_HELP "\n"
            "With --table NAME, it reads a downloaded DynamoDB export, or files of items,\n"
            "into that table, which must exist.\n"
            "\n"
            "With an ENDPOINT such as https://dynamodb.eu-west-1.amazonaws.com, it copies a\n"
            "live table, and creates it if necessary. --follow, --verify, --replace and\n"
            "--source-ca work as for a URL. Credentials come from the AWS_ variables in the\n"
            "environment, or from ~/.aws.\n"
            "\n"
            "  --source-table NAME          the table's name at the source, if that differs\n"
            "  --read-limit UNITS           use at most this many of the source's read\n"
            "                               capacity units a second (default: no limit)\n"
            "\n"
            "Options for a URL:\n"
            "\n"
            "  --trust-replica              if the source is a replica, do not ask its\n"
            "                               primary whether it has every write\n" ENDPOINT_HELP("source") LOGIN_HELP
    "\n"
    "Exit codes: 0 success, 1 failure, or something differs or cannot be imported, 2\n"
    "usage error, 4 a server is unreachable at the start.\n",
    .run = run_import,
};
