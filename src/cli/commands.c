#include "cli/command.h"
#include "cli/options.h"
#include "front/reference.h"
#include "server/config/reference.h"

#include <stdio.h>

static int print_page(const struct command *command, int argc, char **argv, void (*write_page)(struct buffer *)) {
    struct option options[] = {{NULL, NULL}};
    const char *words[1];
    size_t count;
    struct buffer text = {0};
    enum options_status parsed = options_parse(command, options, argc, argv, words, 0, &count);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    write_page(&text);
    size_t size = buffer_size(&text);
    bool is_written = fwrite(buffer_view(&text).data, 1, size, stdout) == size && fflush(stdout) == 0;
    buffer_release(&text);
    if (!is_written) {
        command_complain(command, "cannot write to standard output");
    }
    return is_written ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
}

static int run_commands(const struct command *command, int argc, char **argv) {
    return print_page(command, argc, argv, reference_write);
}

static int run_settings(const struct command *command, int argc, char **argv) {
    return print_page(command, argc, argv, config_reference_write);
}

const struct command command_commands = {
    .name = "commands",
    .arguments = "",
    .summary = "print the reference of the commands that clients can send",
    .help = "Prints the command reference, docs/reference/commands.md, as Markdown. It\n"
            "describes what each supported command does, what it costs and how it differs\n"
            "from Redis, and lists the unsupported commands with the reason for each.\n",
    .run = run_commands,
};

const struct command command_settings = {
    .name = "settings",
    .arguments = "",
    .summary = "print the reference of a node's settings",
    .help = "Prints the configuration reference, docs/reference/configuration.md, as Markdown.\n"
            "It describes each setting with its values and its default.\n",
    .run = run_settings,
};
