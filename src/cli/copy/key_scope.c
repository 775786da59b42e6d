#include "cli/copy/key_scope.h"

#include "ring/database.h"
#include "ring/keyspace_name.h"

static const char *find_problem(const struct option *options) {
    const char *prefix = options[SCOPE_PREFIX].value;
    /* An unset shell variable must not turn the copy of one prefix into that of all keys. */
    if (prefix != NULL && prefix[0] == '\0') {
        return "--prefix is empty; leave it out to copy all keys";
    }
    if (prefix != NULL && prefix_is_pattern(view_of_string(prefix))) {
        return "--prefix: " PREFIX_IS_NO_PATTERN;
    }
    if (options[SCOPE_INTO_DATABASE].value != NULL && options[SCOPE_DATABASE].value == NULL) {
        return "--into-database needs --database to say which database it copies, which is usually 0";
    }
    return NULL;
}

bool key_scope_read(const struct command *command, const struct option *options, struct key_scope *ret_scope) {
    const char *problem = find_problem(options);
    const bool moves = options[SCOPE_INTO_DATABASE].value != NULL;
    struct key_selection *source = &ret_scope->source;
    if (problem != NULL) {
        command_usage_error(command, "%s", problem);
        return false;
    }
    *source = (struct key_selection){
        .prefix = view_of_string(options[SCOPE_PREFIX].value != NULL ? options[SCOPE_PREFIX].value : ""),
        .has_database = options[SCOPE_DATABASE].value != NULL};
    if (!option_number(command, &options[SCOPE_DATABASE], 0, moves ? INT32_MAX : DATABASE_COUNT - 1,
                       &source->database)) {
        return false;
    }
    ret_scope->target = *source;
    return option_number(command, &options[SCOPE_INTO_DATABASE], 0, DATABASE_COUNT - 1, &ret_scope->target.database);
}
