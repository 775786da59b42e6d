#include "base/text/time_text.h"
#include "cli/copy/libraries.h"
#include "cli/dynamodb/transfer.h"
#include "cli/export/follow_gramme.h"
#include "cli/export/live_keys.h"
#include "cli/export/omissions.h"
#include "cli/export/snapshot_keys.h"
#include "cli/import/redis_endpoint.h"
#include "cli/remote/topology.h"
#include "rdb/format.h"
#include "server/system/clock.h"

enum {
    TARGET,
    SCOPE = TARGET + ENDPOINT_OPTION_COUNT,
    VERSION = SCOPE + SCOPE_OPTION_COUNT,
    TABLE,
    AT,
    TIMEOUT,
    LOGIN
};

struct export_call {
    const struct command *command;
    const struct option *options;
    struct import *import; /* has the job, and the options for a server */
    struct redis_endpoint target;
    struct export_options file;
    const char *node; /* may be NULL */
    bool follows;
    bool verifies;
};

/* Leaves 0 without --at. Returns false after a usage error. */
static bool read_time(const struct command *command, const char *text, const char *table, uint64_t *ret_time_s) {
    struct written_time time = {0};
    const char *problem = text != NULL ? time_text_parse(view_of_string(text), (int64_t)unix_time_ms(), &time) : NULL;
    *ret_time_s = (uint64_t)time.ms / 1000;
    if (problem != NULL) {
        command_usage_error(command, "--at '%s' %s", text, problem);
    } else if (text != NULL && (table == NULL || *ret_time_s == 0)) {
        command_usage_error(command, "--at needs --table, and a time such as 2027-01-31T09:30:00Z");
    } else {
        return true;
    }
    return false;
}

static void write_file(struct remote *gramme, const struct address *address, const struct export_options *options) {
    struct rdb_file file;
    struct buffer libraries = {0};
    if (rdb_file_open(&file, gramme->job, options)) {
        (void)libraries_fetch(gramme, &libraries);
        rdb_file_add_libraries(&file, buffer_view(&libraries));
        if (job_ok(gramme->job) && (options->is_live || !snapshot_keys_export(address, &file))) {
            live_keys_export(gramme, &file);
        }
        if (rdb_file_finish(&file)) {
            omissions_name_tables(gramme);
            rdb_file_report(&file);
        }
    }
    rdb_file_close(&file);
    buffer_release(&libraries);
}

/* Returns false after a usage error. */
static bool check_file_options(struct export_call *call) {
    const struct export_options *file = &call->file;
    const char *misplaced = call->follows ? "--follow" : call->verifies ? "--verify" : NULL;
    misplaced = misplaced != NULL ? misplaced : redis_endpoint_find_option(&call->target, &call->options[TARGET]);
    if (misplaced != NULL) {
        command_usage_error(call->command, "%s needs a running server as the target: redis://HOST:PORT", misplaced);
    } else if (call->options[TABLE].value != NULL && (file->replaces || file->omits_padding || file->version != 0 ||
                                                      file->is_live || key_scope_is_limited(&file->scope))) {
        command_usage_error(call->command, "--replace, --rdb-version, --new-listpacks, --live, --prefix and --database "
                                           "are for keys, and cannot be used with --table");
    } else if (file->version > RDB_VERSION_REDIS_7 && file->version != RDB_VERSION_REDIS_7_4 &&
               file->version != RDB_VERSION_VALKEY_9) {
        command_usage_error(call->command, "--rdb-version must be 9, 10, 12 or 80");
    } else {
        return option_is_local(call->command, file->path, "export to this machine, and upload the result");
    }
    return false;
}

static int run_to_file(struct export_call *call) {
    const struct option *options = call->options;
    const char *table = options[TABLE].value;
    struct job *job = &call->import->job;
    struct address address = address_default();
    struct remote gramme = {0};
    uint64_t time_s;
    if (!option_number(call->command, &options[VERSION], RDB_VERSION_REDIS_5, RDB_VERSION_VALKEY_9,
                       &call->file.version) ||
        !check_file_options(call) || !read_time(call->command, options[AT].value, table, &time_s)) {
        return EXIT_CODE_USAGE;
    }
    job->exit_code = login_read(call->command, call->node, &options[LOGIN], &address);
    if (job_ok(job) && remote_open_gramme(&gramme, job, &address)) {
        if (table != NULL) {
            table_export(&gramme, table, call->file.path, time_s);
        } else {
            write_file(&gramme, &address, &call->file);
        }
    }
    remote_close(&gramme);
    return job->exit_code;
}

static int run_to_server(struct export_call *call) {
    const struct option *options = call->options;
    struct import *import = call->import;
    struct job *job = &import->job;
    struct server_import server = {.import = import};
    struct address address = address_default();
    if (options[TABLE].value != NULL || options[AT].value != NULL || options[VERSION].value != NULL ||
        call->file.omits_padding || call->file.is_live) {
        return command_usage_error(call->command, "--table, --at, --rdb-version, --new-listpacks and --live are for "
                                                  "files, and cannot be used with a server as the target");
    }
    if (call->verifies && (call->follows || call->file.replaces)) {
        return command_usage_error(call->command, "--verify writes nothing, so it cannot be used with --follow or "
                                                  "--replace");
    }
    import->goal = call->follows ? GOAL_FOLLOW : call->verifies ? GOAL_VERIFY : GOAL_COPY;
    import->replaces = import->copier.losses.are_wanted = call->file.replaces;
    import->scope = call->file.scope;
    import->target_address = call->target.url.address;
    job->exit_code = redis_endpoint_read(&call->target, call->command, &options[TARGET]);
    job->exit_code = job_ok(job) ? login_read(call->command, call->node, &options[LOGIN], &address) : job->exit_code;
    if (job_ok(job) && server_export_open(&server, &address, &call->target.login)) {
        (call->follows ? follow_gramme_until_cut_over : server_import_once)(&server);
    }
    server_import_close(&server);
    return job->exit_code;
}

static void take_flags(struct export_call *call, int *argc, char **argv) {
    redis_endpoint_take(&call->target, argc, argv);
    call->file.replaces = options_take_flag(argc, argv, "--replace");
    call->file.omits_padding = options_take_flag(argc, argv, "--new-listpacks");
    call->file.is_live = options_take_flag(argc, argv, "--live");
    call->follows = options_take_flag(argc, argv, "--follow");
    call->verifies = options_take_flag(argc, argv, "--verify");
    call->import->is_quick = options_take_flag(argc, argv, "--quick");
    call->import->copier.losses.has_consent = options_take_flag(argc, argv, "--yes");
    login_take_flag(argc, argv);
}

static int parse_and_run(struct export_call *call, struct option *options, int argc, char **argv) {
    const struct command *command = call->command;
    const char *words[2] = {NULL};
    struct address mistaken;
    size_t count;
    take_flags(call, &argc, argv);
    enum options_status status = options_parse(command, options, argc, argv, words, 2, &count);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (count == 0 || words[0][0] == '\0' || strcmp(words[0], "-") == 0 ||
        (words[0] != call->target.word && address_parse(words[0], &mistaken) && mistaken.port != 0)) {
        return command_usage_error(command, "the first argument must be the %s",
                                   options[TABLE].value != NULL ? "FOLDER to write"
                                                                : "FILE to write, or redis://HOST:PORT");
    }
    if (call->import->is_quick && !call->follows) {
        return command_usage_error(command, "--quick needs --follow");
    }
    if (!option_number(command, &options[TIMEOUT], 1, JOB_TIMEOUT_S_MAX, &call->import->job.timeout_s) ||
        !key_scope_read(command, &options[SCOPE], &call->file.scope)) {
        return EXIT_CODE_USAGE;
    }
    call->file.path = words[0];
    call->node = words[1];
    const bool is_server = words[0] == call->target.word &&
                           text_is_among(text_after(view_of_string(words[0]), "", ':'), "redis rediss valkey valkeys");
    return is_server ? run_to_server(call) : run_to_file(call);
}

static int run_export(const struct command *command, int argc, char **argv) {
    struct option options[] = {ENDPOINT_OPTIONS("target"),
                               SCOPE_OPTIONS,
                               {"--rdb-version", NULL},
                               {"--table", NULL},
                               {"--at", NULL},
                               {"--timeout", NULL},
                               LOGIN_OPTIONS,
                               {NULL, NULL}};
    struct export_call call = {.command = command,
                               .options = options,
                               .import = import_new(command, "the target"),
                               .target = {.role = "target"}};
    const int code = parse_and_run(&call, options, argc, argv);
    import_free(call.import);
    redis_endpoint_release(&call.target);
    return code;
}

const struct command command_export = {
    .name = "export",
    .arguments = "FILE [--replace] [--live] [--rdb-version N] [HOST:PORT]\n"
                 "       gramme export URL [--follow [--quick] | --verify] [--replace] [HOST:PORT]\n"
                 "       gramme export FOLDER --table NAME [--at TIME] [HOST:PORT]",
    .summary = "copy keys to an RDB file, Redis or Valkey, or a table to files",
    .help = "Writes all databases to FILE, with TTLs and consumer groups. FILE appears only\n"
            "when it is complete. It is a snapshot, for which the command keeps a temporary\n"
            "backup beside it. If the nodes or the user can have none, it warns and reads\n"
            "the live keys. Of a key's siblings, it has the value that GET returns.\n"
            "\n"
            "With a URL such as redis://HOST:PORT, it copies the keys into that Redis or\n"
            "Valkey. If it is interrupted, run the same command again.\n"
            "\n"
            "An RDB file has no DynamoDB tables. With --table, the command writes one table\n"
            "to a new folder in FOLDER/AWSDynamoDB, in the format of DynamoDB's export to S3.\n"
            "That is a snapshot, for which the cluster keeps a temporary copy of the table.\n"
            "Without the right or the disk space for that copy, the command warns and reads\n"
            "the live table.\n"
            "\n"
            "  HOST:PORT        any node of the cluster (default: the node that the package\n"
            "                   runs on this machine, or else 127.0.0.1:7001)\n"
            "  --table NAME     export this DynamoDB table instead of the keys\n"
            "  --at TIME        export the table as it was then, as in 2027-01-31T09:30:00Z;\n"
            "                   it needs point-in-time recovery\n"
            "  --replace        overwrite FILE if it exists. With a URL, overwrite the keys\n"
            "                   there, and delete those that Gramme lacks\n"
            "  --live           take no snapshot; the file can have a part of a transaction\n"
            "  --rdb-version N  9 for Redis 5 and later, or 10 for Redis 7 and Valkey. Hashes\n"
            "                   with field TTLs need 12 for Redis 7.4, or 80 for Valkey 9\n"
            "                   (default: the oldest that can hold the data)\n"
            "  --new-listpacks  store stream values of two rare lengths as Redis 8.8 and\n"
            "                   Valkey 9 expect them; a warning says if the file has any\n"
            "  --timeout S      give up when reads have failed for S seconds (default: 300)\n" SCOPE_HELP "\n"
            "Options for a URL:\n"
            "\n"
            "  --follow                     keep the target current, and show the lag. To cut\n"
            "                               over, stop the writers and press Enter, or send\n"
            "                               SIGUSR1. The export ends once both are equal.\n"
            "  --quick                      cut over without comparing, unless it saw a fault\n"
            "  --verify                     only compare, and name the keys that differ\n"
            "  --yes                        replace function libraries that have other code\n" ENDPOINT_HELP("target")
                LOGIN_HELP "\n"
                           "Exit codes: 0 success, 1 failure, or a key differs or was left out, 2 usage\n"
                           "error, 4 a server is unreachable at the start.\n",
    .run = run_export,
};
