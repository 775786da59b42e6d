/* The arguments of `gramme restore`. */
#include "cli/login.h"
#include "cli/restore/run.h"
#include "ring/database.h"
#include "ring/keyspace_name.h"
#include "server/config/config.h"

enum { INTO, PREFIX, DATABASE, TABLE, AS, TIMEOUT, SOURCE, LOGIN = SOURCE + SOURCE_OPTION_COUNT };
enum { TIMEOUT_S_DEFAULT = 60 };

static void take_flags(struct restore_options *options, int *argc, char **argv) {
    login_take_flag(argc, argv);
    options->json = options_take_flag(argc, argv, "--json");
    options->accepts_missing = options_take_flag(argc, argv, "--accept-missing");
    options->ignores_unseen = options_take_flag(argc, argv, "--ignore-unseen");
    options->ignores_space = options_take_flag(argc, argv, "--ignore-space");
    options->replaces = options_take_flag(argc, argv, "--replace");
    options->omits_ttl = options_take_flag(argc, argv, "--no-ttl");
    options->sets_settings = options_take_flag(argc, argv, "--settings");
}

/* Returns NULL if the options fit together. */
static const char *find_conflict(const struct option *options) {
    if (options[INTO].value == NULL && !login_tells_place(&options[LOGIN]) && !config_is_in_environment()) {
        return "--into HOST:PORT is missing";
    }
    /* An unset shell variable must not turn the restore of one prefix into that of all keys. */
    if (options[PREFIX].value != NULL && options[PREFIX].value[0] == '\0') {
        return "--prefix is empty; leave it out to restore all keys";
    }
    if (options[PREFIX].value != NULL && prefix_is_pattern(view_of_string(options[PREFIX].value))) {
        return "--prefix: " PREFIX_IS_NO_PATTERN;
    }
    if (options[TABLE].value != NULL && options[TABLE].value[0] == '\0') {
        return "--table is empty; leave it out to restore all keys and tables";
    }
    if (options[TABLE].value != NULL && (options[PREFIX].value != NULL || options[DATABASE].value != NULL)) {
        return "--table restores no keys, so it cannot be used with --prefix or --database";
    }
    if (options[AS].value != NULL && (options[TABLE].value == NULL || options[AS].value[0] == '\0')) {
        return "--as needs a name, and --table to choose the table";
    }
    return NULL;
}

static int run_restore(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--into", NULL},  {"--prefix", NULL}, {"--database", NULL},
                               {"--table", NULL}, {"--as", NULL},     {"--timeout", NULL},
                               SOURCE_OPTIONS,    LOGIN_OPTIONS,      {NULL, NULL}};
    struct restore_run run = {.job = {.command = command, .timeout_s = TIMEOUT_S_DEFAULT},
                              .options = {.database = ALL_DATABASES}};
    struct archive_address archive;
    const char *folders[LIMIT_MEMBERS];
    if (!archive_address_take(command, argc, argv, &archive)) {
        return EXIT_CODE_USAGE;
    }
    take_flags(&run.options, &argc, argv);
    struct source_options source = {
        .archive = archive_address_is_set(&archive) ? &archive : NULL, .folders = folders, .reuses_download = true};
    enum options_status parsed =
        options_parse(command, options, argc, argv, folders, LIMIT_MEMBERS, &source.folder_count);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (!source_options_read(command, &options[SOURCE], &source)) {
        return EXIT_CODE_USAGE;
    }
    if (find_conflict(options) != NULL) {
        return command_usage_error(command, "%s", find_conflict(options));
    }
    if (!option_number(command, &options[DATABASE], 0, DATABASE_COUNT - 1, &run.options.database) ||
        !option_number(command, &options[TIMEOUT], 1, JOB_TIMEOUT_S_MAX, &run.job.timeout_s)) {
        return EXIT_CODE_USAGE;
    }
    run.options.has_timeout = options[TIMEOUT].value != NULL;
    run.options.prefix = view_of_string(options[PREFIX].value != NULL ? options[PREFIX].value : "");
    run.options.table = view_of_string(options[TABLE].value != NULL ? options[TABLE].value : "");
    run.options.new_name = view_of_string(options[AS].value != NULL ? options[AS].value : "");
    int code = login_read(command, options[INTO].value, &options[LOGIN], &run.options.address);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    restore_run(&run, &source);
    return run.job.exit_code;
}

const struct command command_restore = {
    .name = "restore",
    .arguments = "FOLDER... --into HOST:PORT [OPTIONS]\n"
                 "       gramme restore [FOLDER] --archive ADDRESS --into HOST:PORT [OPTIONS]",
    .summary = "restore a backup into its own cluster or into a new one",
    .help = "Writes the keys of a backup, with their TTLs, to a running cluster. FOLDER is\n"
            "one backup, or the folder of 'gramme backup --to' for its newest backup. You can\n"
            "also name the folders of single nodes. To complete an interrupted restore, run\n"
            "the same command again.\n"
            "\n"
            "In the cluster that the backup came from, the restore brings back the keys that\n"
            "are missing now, also after DEL or FLUSHALL. Keys that exist stay as they are.\n"
            "A collection or table that exists makes the restore incomplete if it lacks\n"
            "elements or items of the backup.\n"
            "\n"
            "A new cluster can have any number of nodes, and should be empty: its values are\n"
            "merged with the restored ones. It also gets missing users, keyspaces and\n"
            "functions.\n"
            "\n"
            "Each DynamoDB table is created again and filled with its items. A table that\n"
            "exists stays as it is. A global table is restored as a plain one, and --replace\n"
            "does not delete a global table.\n"
            "\n"
            "The restore brings back all that it can, lists what is missing, and exits with 1\n"
            "if anything is. It changes nothing if the disks lack room for it, and pauses if\n"
            "one runs low, until there is room again or a given --timeout has passed.\n"
            "\n"
            "  --into HOST:PORT  any node of the cluster; optional in a node's container\n"
            "  --at TIME         take the newest complete backup up to that time, such as\n"
            "                    2027-03-01T09:30:00Z or '2 hours ago'\n"
            "  --archive ADDRESS\n"
            "                    take the backup from the archive of 'gramme backup', and\n"
            "                    download it to FOLDER (default: $TMPDIR or /var/tmp)\n"
            "  --cluster-id ID   choose among the clusters that the archive has\n"
            "  --prefix TEXT     restore only the keys that start with TEXT\n"
            "  --database N      restore only the keys of database N\n"
            "  --table NAME      restore only this DynamoDB table\n"
            "  --as NAME         give that table another name, and leave the original alone\n"
            "  --no-ttl          leave the TTL of tables off, so that expired items stay\n"
            "  --replace         also overwrite keys that exist, and delete tables that exist\n"
            "                    before restoring them\n"
            "  --settings        also set users, keyspaces and functions as in the backup\n"
            "  --accept-missing  exit with 0 even if something is missing; keys that the\n"
            "                    cluster refuses are still an error\n"
            "  --ignore-unseen   do not wait for unreachable nodes and regions; this can hide\n"
            "                    writes that only they have\n"
            "  --timeout S       seconds to wait for those, or to retry a write (default: 60)\n"
            "  --ignore-space    also use the disk space that is kept for clients\n"
            "  --json            print the result and what is missing as JSON\n" LOGIN_HELP "\n"
            "Exit codes: 0 everything was restored, 1 the restore is incomplete, 2 usage\n"
            "error, 4 the cluster is unreachable.\n",
    .run = run_restore,
};
