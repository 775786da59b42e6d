#include "base/time_text.h"
#include "cli/copy/export.h"
#include "cli/dynamodb/transfer.h"
#include "cli/import/source_url.h"
#include "cli/remote/topology.h"
#include "rdb/format.h"
#include "server/clock.h"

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

static int run_export(const struct command *command, int argc, char **argv) {
    enum { VERSION, TABLE, AT, TIMEOUT, LOGIN };
    struct option options[] = {{"--rdb-version", NULL}, {"--table", NULL}, {"--at", NULL},
                               {"--timeout", NULL},     LOGIN_OPTIONS,     {NULL, NULL}};
    struct job job = {.command = command, .timeout_s = JOB_TIMEOUT_S_DEFAULT};
    struct export_options export = {.version = RDB_VERSION_REDIS_7,
                                    .replaces = options_take_flag(&argc, argv, "--replace")};
    struct address address = address_default();
    const char *words[2] = {NULL};
    size_t count;
    for (int i = 1; i < argc; i++) {
        source_url_mask(argv[i]);
    }
    export.omits_padding = options_take_flag(&argc, argv, "--new-listpacks");
    login_take_flag(&argc, argv);
    enum options_status status = options_parse(command, options, argc, argv, words, 2, &count);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    const char *table = options[TABLE].value;
    struct address mistaken;
    if (count == 0 || words[0][0] == '\0' || strcmp(words[0], "-") == 0 ||
        (address_parse(words[0], &mistaken) && mistaken.port != 0)) {
        return command_usage_error(command, "the first argument must be the %s to write",
                                   table != NULL ? "FOLDER" : "FILE");
    }
    if (table != NULL && (export.replaces || export.omits_padding || options[VERSION].value != NULL)) {
        return command_usage_error(command, "--replace, --rdb-version and --new-listpacks are for RDB files, and "
                                            "cannot be used with --table");
    }
    uint64_t time_s;
    if (!read_time(command, options[AT].value, table, &time_s) ||
        !option_is_local(command, words[0], "export to this machine, and upload the result") ||
        !option_number(command, &options[VERSION], RDB_VERSION_REDIS_5, RDB_VERSION_VALKEY_9, &export.version) ||
        !option_number(command, &options[TIMEOUT], 1, JOB_TIMEOUT_S_MAX, &job.timeout_s)) {
        return EXIT_CODE_USAGE;
    }
    if (export.version > RDB_VERSION_REDIS_7 && export.version != RDB_VERSION_REDIS_7_4 &&
        export.version != RDB_VERSION_VALKEY_9) {
        return command_usage_error(command, "--rdb-version must be 9, 10, 12 or 80");
    }
    struct remote gramme = {0};
    export.path = words[0];
    job.exit_code = login_read(command, words[1], &options[LOGIN], &address);
    if (job_ok(&job) && remote_open_gramme(&gramme, &job, &address)) {
        if (table != NULL) {
            table_export(&gramme, table, export.path, time_s);
        } else {
            export_to_file(&gramme, &export);
        }
    }
    remote_close(&gramme);
    return job.exit_code;
}

const struct command command_export = {
    .name = "export",
    .arguments = "FILE [--replace] [--rdb-version N] [--new-listpacks]\n"
                 "                     [HOST:PORT]\n"
                 "       gramme export FOLDER --table NAME [--at TIME] [HOST:PORT]",
    .summary = "write all keys to an RDB file, or a table to a DynamoDB export",
    .help = "Writes all databases to FILE, with TTLs and consumer groups. FILE appears only\n"
            "when it is complete. It is a snapshot only if no client writes meanwhile. Of a\n"
            "key's siblings, it has the value that GET returns.\n"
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
            "  --replace        overwrite FILE if it exists\n"
            "  --rdb-version N  10 for Redis 7 and later and for Valkey (the default), or 9,\n"
            "                   which Redis 5 and 6 load too. Hashes with field TTLs need 12\n"
            "                   for Redis 7.4 and later, or 80 for Valkey 9 and later\n"
            "  --new-listpacks  store stream values of two rare lengths as Redis 8.8 and\n"
            "                   Valkey 9 expect them; a warning says if the file has any\n"
            "  --timeout S      give up when reads have failed for S seconds (default: 300)\n" LOGIN_HELP "\n"
            "Exit codes: 0 success, 1 failure, 2 usage error, 4 the node is unreachable.\n",
    .run = run_export,
};
