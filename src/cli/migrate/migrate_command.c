/* The arguments of `gramme migrate`. */
#include "cli/migrate/migration.h"
#include "cli/options.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static int migrate(const struct command *command, const char *const *paths, size_t count, bool accepts_missing) {
    struct job job = {.command = command, .hides_progress = isatty(STDERR_FILENO) == 0};
    struct restore_report report;
    struct data_folders folders;
    restore_report_init(&report);
    const bool is_open = data_folders_open(&folders, &job, paths, count, accepts_missing, &report);
    const uint64_t keys = is_open ? migration_run(&folders, &report) : 0;
    data_folders_close(&folders);
    restore_report_print(&report, command);
    const char *next =
        folders.missing_count > 0
            ? "empty the folders of the missing members, create the file new-node in each, and start the nodes"
            : "start the nodes";
    if (job_ok(&job) && keys == 0) {
        job_print(&job, "nothing is left to migrate; %s", next);
    } else if (job_ok(&job)) {
        job_print(&job, "migrated %" PRIu64 " key%s in %zu folder%s; %s", keys, plural(keys), count, plural(count),
                  next);
    }
    if (!restore_report_is_complete(&report)) {
        job_fail(&job, "damage may have cost keys or elements; restore them from a backup after the start");
    }
    restore_report_release(&report);
    return job.exit_code;
}

static int run_migrate(const struct command *command, int argc, char **argv) {
    struct option options[] = {{NULL, NULL}};
    const char *paths[LIMIT_MEMBERS];
    size_t count;
    const bool accepts_missing = options_take_flag(&argc, argv, "--accept-missing");
    const enum options_status parsed = options_parse(command, options, argc, argv, paths, LIMIT_MEMBERS, &count);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (count == 0) {
        return command_usage_error(command, "name the data folder of every member");
    }
    for (size_t i = 0; i < count; i++) {
        if (!option_is_local(command, paths[i], "copy or mount each node's data folder on this machine")) {
            return EXIT_CODE_USAGE;
        }
    }
    return migrate(command, paths, count, accepts_missing);
}

const struct command command_migrate = {
    .name = "migrate",
    .arguments = "FOLDER... [--accept-missing]",
    .summary = "convert the collections of release 0.2.0 in a stopped cluster",
    .help = "Converts the large collections and the increments that release 0.2.0 stored. You\n"
            "need it only if a node refuses to start and logs 'data-needs-migration'.\n"
            "\n"
            "Stop all nodes, and name the data folder of every member, because each may have\n"
            "writes that the others lack. Copy or mount the folders on one machine first.\n"
            "They are changed in place, and older releases cannot open them afterwards. If\n"
            "the command is interrupted, run it again.\n"
            "\n"
            "  --accept-missing   go on without members whose folders are lost for good;\n"
            "                     afterwards, refill them as after a failed disk\n"
            "\n"
            "Example:\n"
            "  gramme migrate node1/data node2/data node3/data\n",
    .run = run_migrate,
};
