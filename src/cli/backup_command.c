/* The arguments of `gramme backup`. */
#include "base/limits.h"
#include "cli/backup/actions.h"
#include "cli/login.h"

enum { TO, KEEP, TIMEOUT, LOGIN };
enum { TIMEOUT_S_DEFAULT = 600, TIMEOUT_S_MAX = 86400, KEEP_MAX = 1000000, PATH_BYTES_MAX = 1024 };

static int back_up(struct job *job, struct backup_options *chosen, const struct option *options,
                   const char *const *words, size_t count) {
    const struct command *command = job->command;
    bool collects = options[TO].value != NULL;
    chosen->folder = collects ? options[TO].value : words[--count];
    if (count > 1) {
        return command_usage_error(command, "unexpected argument '%s'", words[collects ? 1 : 2]);
    }
    int code = login_read(command, count == 1 ? words[0] : NULL, &options[LOGIN], &chosen->address);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    if (chosen->address.text[0] == '\0' || chosen->folder[0] == '\0') {
        return command_usage_error(command, "HOST:PORT or FOLDER is missing");
    }
    if (!collects && (chosen->folder[0] != '/' || strlen(chosen->folder) > PATH_BYTES_MAX)) {
        return command_usage_error(command,
                                   "FOLDER must be an absolute path of at most %d bytes, because the node writes it on "
                                   "its own machine; to write to this machine, use --to FOLDER",
                                   PATH_BYTES_MAX);
    }
    if (!option_number(command, &options[TIMEOUT], 1, TIMEOUT_S_MAX, &job->timeout_s) ||
        !option_number(command, &options[KEEP], 1, KEEP_MAX, &chosen->keep)) {
        return EXIT_CODE_USAGE;
    }
    if (collects) {
        backup_collect(job, chosen);
    } else {
        backup_on_nodes(job, chosen);
    }
    return job->exit_code;
}

static int run_backup(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--to", NULL}, {"--keep", NULL}, {"--timeout", NULL}, LOGIN_OPTIONS, {NULL, NULL}};
    struct job job = {.command = command, .timeout_s = TIMEOUT_S_DEFAULT};
    struct backup_options chosen = {0};
    const char *words[LIMIT_MEMBERS];
    size_t count;
    login_take_flag(&argc, argv);
    chosen.json = options_take_flag(&argc, argv, "--json");
    chosen.is_of_cluster = options_take_flag(&argc, argv, "--cluster");
    chosen.is_full = options_take_flag(&argc, argv, "--full");
    chosen.scope = options_take_flag(&argc, argv, "--regions") ? MEMBERS_ALL : MEMBERS_LOCAL;
    bool verifies = options_take_flag(&argc, argv, "--verify");
    bool lists = options_take_flag(&argc, argv, "--list");
    enum options_status parsed = options_parse(command, options, argc, argv, words, lists ? 1 : LIMIT_MEMBERS, &count);
    bool collects = options[TO].value != NULL;
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if ((collects || chosen.is_of_cluster) + verifies + lists > 1) {
        return command_usage_error(command, "--verify and --list read existing backups; run each on its own");
    }
    if (!collects && (chosen.is_full || options[KEEP].value != NULL)) {
        return command_usage_error(command, "--full and --keep can only be used with --to");
    }
    if (!collects && !chosen.is_of_cluster && chosen.scope == MEMBERS_ALL) {
        return command_usage_error(command, "--regions can only be used with --to or --cluster");
    }
    if (!collects && count == 0) {
        return command_usage_error(command, "FOLDER is missing");
    }
    if (verifies) {
        backup_verify(&job, words, count, chosen.json);
    } else if (lists) {
        backup_list(&job, words[0], chosen.json);
    } else {
        return back_up(&job, &chosen, options, words, count);
    }
    return job.exit_code;
}

const struct command command_backup = {
    .name = "backup",
    .arguments = "[HOST:PORT] [--to | --verify | --list | --cluster] FOLDER",
    .summary = "back up a running cluster, or verify or list its backups",
    .help = "With --to, copies all nodes over the network into a new backup in FOLDER on this\n"
            "machine. Later backups to the same FOLDER copy only what has changed. A backup\n"
            "has every write that was acknowledged before it began, except in keyspaces with\n"
            "durability 'none'. It also has the users with their password hashes, and the\n"
            "keyspaces, members and settings, but no cluster secret and no TLS key.\n"
            "\n"
            "Without --to, --verify or --list, the node writes a copy of its own data to\n"
            "FOLDER, a new folder on the node's machine, with hard links if possible.\n"
            "\n"
            "  HOST:PORT    any node; optional if the package runs a node on this machine\n"
            "  --to FOLDER  collect a backup of the whole cluster in FOLDER\n"
            "  --keep N     with --to: afterwards, keep only the N newest complete backups\n"
            "  --full       with --to: copy everything, and share no files with other backups\n"
            "  --verify     read and check the backup in FOLDER, or the newest one if FOLDER\n"
            "               has several; needs no cluster\n"
            "  --list       list the backups in FOLDER\n"
            "  --cluster    have each member write to FOLDER/NODE-ID on its own machine\n"
            "  --regions    back up every region. By default only that of HOST:PORT is\n"
            "               copied, which lacks the writes that are still on their way to it.\n"
            "  --timeout S  seconds to wait for each reply of a node (default: 600)\n"
            "  --json       print the result as JSON\n" LOGIN_HELP "\n"
            "Exit codes: 0 the backup is complete, 1 it is incomplete or damaged, 2 usage\n"
            "error, 4 no node is reachable.\n",
    .run = run_backup,
};
