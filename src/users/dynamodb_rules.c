#include "users/dynamodb_rules.h"

#include "base/text/pattern.h"
#include "users/words.h"

/* A misspelt rule must be refused: -dynamodb|deletetabel would otherwise deny nothing. */
static const char operations[] =
    "BatchExecuteStatement BatchGetItem BatchWriteItem CreateBackup CreateGlobalTable CreateTable DeleteBackup "
    "DeleteItem DeleteResourcePolicy DeleteTable DescribeBackup DescribeContinuousBackups DescribeContributorInsights "
    "DescribeEndpoints DescribeExport DescribeGlobalTable DescribeGlobalTableSettings DescribeImport "
    "DescribeKinesisStreamingDestination DescribeLimits DescribeStream DescribeTable DescribeTableReplicaAutoScaling "
    "DescribeTimeToLive DisableKinesisStreamingDestination EnableKinesisStreamingDestination ExecuteStatement "
    "ExecuteTransaction ExportTableToPointInTime GetItem GetRecords GetResourcePolicy GetShardIterator ImportTable "
    "ListBackups ListContributorInsights ListExports ListGlobalTables ListImports ListStreams ListTables "
    "ListTagsOfResource PutItem PutResourcePolicy Query RestoreTableFromBackup RestoreTableToPointInTime Scan "
    "TagResource TransactGetItems TransactWriteItems UntagResource UpdateContinuousBackups UpdateContributorInsights "
    "UpdateGlobalTable UpdateGlobalTableSettings UpdateItem UpdateKinesisStreamingDestination UpdateTable "
    "UpdateTableReplicaAutoScaling UpdateTimeToLive "
    "CancelBulkOperation DescribeBulkOperation ListBulkOperations SearchVectors StartBulkPutItems "
    "ConditionCheckItem PartiQLDelete PartiQLInsert PartiQLSelect PartiQLUpdate ";

/* Returns false for another command. The operation is empty if the name stands for all of them. */
static bool read_command(struct view name, struct view *ret_operation) {
    const size_t bar = view_find(name, '|');
    *ret_operation = bar < name.size ? view_slice(name, bar + 1, name.size - bar - 1) : VIEW("");
    return view_equal_ignoring_case(view_slice(name, 0, bar), VIEW("dynamodb")) && bar + 1 != name.size;
}

bool dynamodb_command_exists(struct view name) {
    struct view operation;
    if (!read_command(name, &operation)) {
        return false;
    }
    struct view rest = view_of_string(operations);
    bool exists = operation.size == 0;
    for (struct view known; !exists && words_next(&rest, &known);) {
        exists = view_equal_ignoring_case(known, operation);
    }
    return exists;
}

static bool is_in_category(struct view name, enum dynamodb_category category) {
    if (category == DYNAMODB_ADMIN) {
        return view_equal(name, VIEW("@admin")) || view_equal(name, VIEW("@dangerous"));
    }
    return view_equal(name, category == DYNAMODB_READ ? VIEW("@read") : VIEW("@write"));
}

enum verdict { NOT_ALLOWED, ALLOWED, DENIED_BY_NAME };

/* The last rule that covers the operation decides. */
static enum verdict judge(const struct selector *selector, struct view operation, enum dynamodb_category category) {
    if (operation.size == 0) {
        return NOT_ALLOWED;
    }
    struct view rest = buffer_view(&selector->commands);
    enum verdict verdict = selector->begins_with_all ? ALLOWED : NOT_ALLOWED;
    for (struct view rule; words_next(&rest, &rule);) {
        const struct view name = view_slice(rule, 1, rule.size - 1);
        const bool allows = rule.data[0] == '+';
        struct view named;
        const bool is_command = read_command(name, &named);
        if (is_command && view_equal_ignoring_case(named, operation)) {
            verdict = allows ? ALLOWED : DENIED_BY_NAME;
        } else if (is_command ? named.size == 0 : is_in_category(name, category)) {
            if (allows || verdict == ALLOWED) {
                verdict = allows ? ALLOWED : NOT_ALLOWED;
            }
        }
    }
    return verdict;
}

static bool allows_operation(const struct selector *selector, const struct dynamodb_right *right) {
    const enum verdict operation = judge(selector, right->operation, right->category);
    const enum verdict action = judge(selector, right->action, right->category);
    const enum verdict equivalent = judge(selector, right->equivalent, right->category);
    if (operation == DENIED_BY_NAME || action == DENIED_BY_NAME || equivalent == DENIED_BY_NAME) {
        return false;
    }
    return operation == ALLOWED || action == ALLOWED;
}

static bool allows_table(const struct selector *selector, unsigned needed, struct view table) {
    if (selector->has_all_keys || table.size == 0) {
        return true;
    }
    struct buffer key = {0};
    buffer_append_view(&key, VIEW("dynamodb:"));
    buffer_append_view(&key, table);
    struct view rest = buffer_view(&selector->keys);
    bool is_allowed = false;
    for (struct view rule; !is_allowed && words_next(&rest, &rule);) {
        unsigned uses;
        struct view pattern;
        is_allowed = key_rule_read(rule, &uses, &pattern) && (uses & needed) == needed &&
                     pattern_matches(pattern, buffer_view(&key), CASE_COUNTS);
    }
    buffer_release(&key);
    return is_allowed;
}

static bool allows_any_operation(const struct selector *selector, enum dynamodb_category category) {
    struct view rest = view_of_string(operations);
    for (struct view operation; words_next(&rest, &operation);) {
        if (judge(selector, operation, category) == ALLOWED) {
            return true;
        }
    }
    return false;
}

static bool allows_any_use(const struct selector *selector, struct view table) {
    return (allows_table(selector, USER_READS, table) && allows_any_operation(selector, DYNAMODB_READ)) ||
           (allows_table(selector, USER_WRITES, table) &&
            (allows_any_operation(selector, DYNAMODB_WRITE) || allows_any_operation(selector, DYNAMODB_ADMIN)));
}

bool dynamodb_is_allowed(const struct user *user, const struct dynamodb_right *right) {
    const unsigned needed = right->category == DYNAMODB_READ ? USER_READS : USER_WRITES;
    for (size_t i = 0; i < user_selector_count(user); i++) {
        const struct selector *selector = user_selector(user, i);
        if (right->category == DYNAMODB_ANY
                ? allows_any_use(selector, right->table)
                : allows_operation(selector, right) && allows_table(selector, needed, right->table)) {
            return true;
        }
    }
    return false;
}
