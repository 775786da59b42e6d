/* The keys that an import or an export copies, and the database that they go to. Nothing outside a scope is read,
 * written or deleted. Code that handles both sides names a database by its number in the target. */
#ifndef GRAMME_CLI_COPY_KEY_SCOPE_H
#define GRAMME_CLI_COPY_KEY_SCOPE_H

#include "cli/options.h"
#include "cli/remote/key_scan.h"

/* Rows in the table of a command's options. */
#define SCOPE_OPTIONS                                                                                                  \
    {"--prefix", NULL}, {"--database", NULL}, {                                                                        \
        "--into-database", NULL                                                                                        \
    }
enum { SCOPE_PREFIX, SCOPE_DATABASE, SCOPE_INTO_DATABASE, SCOPE_OPTION_COUNT };

#define SCOPE_HELP                                                                                                     \
    "\n"                                                                                                               \
    "Options that choose keys:\n"                                                                                      \
    "\n"                                                                                                               \
    "  --prefix TEXT      only the keys that start with TEXT\n"                                                        \
    "  --database N       only the keys of database N\n"                                                               \
    "  --into-database N  put the keys of that database into database N\n"

/* All zeros is the scope of all keys. */
struct key_scope {
    struct key_selection source;
    struct key_selection target;
};

/* `options` are the rows of SCOPE_OPTIONS. Returns false after a usage error. */
bool key_scope_read(const struct command *command, const struct option *options, struct key_scope *ret_scope);

static inline bool key_scope_is_limited(const struct key_scope *scope) {
    return scope->source.prefix.size > 0 || scope->source.has_database;
}

static inline uint64_t key_scope_target_database(const struct key_scope *scope, uint64_t source_database) {
    return scope->target.has_database ? scope->target.database : source_database;
}

static inline uint32_t key_scope_source_database(const struct key_scope *scope, uint32_t target_database) {
    return scope->source.has_database ? scope->source.database : target_database;
}

#endif
