/* Options of a subcommand: `--name value` or `--name=value`, in any order, and words between them. `--` ends them. */
#ifndef GRAMME_CLI_OPTIONS_H
#define GRAMME_CLI_OPTIONS_H

#include "cli/address.h"
#include "cli/command.h"

#include <stddef.h>
#include <stdint.h>

struct option {
    const char *name;  /* with its dashes */
    const char *value; /* NULL: not given; borrowed from argv */
};

enum options_status {
    OPTIONS_OK,
    OPTIONS_HELP,  /* --help or -h: the help was printed */
    OPTIONS_WRONG, /* and said so */
};

/* `options` ends with a NULL name. The words that are no options go to `words`, which has room for `words_most`; more
 * are an error. */
enum options_status options_parse(const struct command *command, struct option *options, int argc, char **argv,
                                  const char **words, size_t words_most, size_t *ret_word_count);

/* True when the flag, an option without a value, is among the words; takes it out of them. */
bool options_take_flag(int *argc, char **argv, const char *name);

/* `*ret` is left alone when the option wasn't given. False, and said so, when its value is no number in the range. */
bool option_number(const struct command *command, const struct option *option, uint32_t low, uint32_t high,
                   uint32_t *ret);

/* Prints an error and returns false if the option has a value that is not among `choices`, which ends with NULL. */
bool option_choice(const struct command *command, const struct option *option, const char *const *choices,
                   const char *expected);

/* Prints an error and returns false if the path is a URL. `path` and `advice` may be NULL. */
bool option_is_local(const struct command *command, const char *path, const char *advice);

struct config;
/* Loads the configuration that an option names. Prints the error and returns false if it is invalid. */
bool option_config(const char *path, struct config *ret_config);

/* Where to ask, in either of the ways that all commands take: HOST:PORT as `word`, or --host and --port, where one may
 * be left out. `*ret_address` is left alone when nothing was told. False, and said so, when it is no address, or was
 * told in both ways. */
bool option_address(const struct command *command, const char *word, const struct option *host,
                    const struct option *port, struct address *ret_address);

#endif
