#include "cli/dynamodb/table_extras.h"

#include "cli/dynamodb/definition.h"
#include "cli/dynamodb/export_files.h"
#include "cli/remote/reply.h"
#include "dynamodb/operations/backups.h"

/* A table has at most 50 tags of its user. The limit stops a source whose pages never end. */
enum { TAG_PAGES_MAX = 100 };

/* Returns what went wrong, or NULL. */
static const char *read_source_tags(struct remote *source, struct view arn, struct arena *arena,
                                    struct attribute *ret_tags) {
    struct attribute tags = *ret_tags;
    struct view token = VIEW("");
    for (int page = 0; page == 0 || (token.size > 0 && page < TAG_PAGES_MAX); page++) {
        struct buffer body = {0};
        struct json json = request_begin(&body, "ResourceArn", arn);
        if (token.size > 0) {
            json_text(&json, VIEW("NextToken"), token);
        }
        const struct table_request request =
            table_request_try(source, "ListTagsOfResource", request_end(&json, arena), arena);
        if (request.reply == NULL) {
            return table_request_problem(&request, arena);
        }
        for (const struct json_value *tag = member_first(request.reply, "Tags"); tag != NULL; tag = tag->next) {
            const struct view key = member_text(tag, "Key");
            if (!view_starts_with(key, VIEW("aws:")) && !view_starts_with(key, VIEW("gramme:"))) {
                tags = attribute_map_with(tags, key, (struct attribute){ATTRIBUTE_STRING, member_text(tag, "Value")},
                                          arena);
            }
        }
        token = member_text(request.reply, "NextToken");
    }
    *ret_tags = tags;
    return NULL;
}

/* Returns what went wrong, or NULL. A source that names no period keeps the longest. */
static const char *read_source_recovery(struct remote *source, struct view name, struct arena *arena,
                                        uint32_t *ret_days) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", name);
    const struct table_request request =
        table_request_try(source, "DescribeContinuousBackups", request_end(&json, arena), arena);
    const struct json_value *recovery =
        member(member(request.reply, "ContinuousBackupsDescription"), "PointInTimeRecoveryDescription");
    if (view_equal(member_text(recovery, "PointInTimeRecoveryStatus"), VIEW("ENABLED"))) {
        const uint64_t days = text_number(member_text(recovery, "RecoveryPeriodInDays"));
        *ret_days = days > 0 && days < RECOVERY_DAYS_MAX ? (uint32_t)days : RECOVERY_DAYS_MAX;
    }
    return request.reply == NULL ? table_request_problem(&request, arena) : NULL;
}

static void warn(struct job *job, const char *what, const char *problem) {
    if (problem != NULL && job_ok(job)) {
        job_notify(job, "warning: the import goes on without copying the source's %s, because %s", what, problem);
    }
}

static void announce(struct job *job, const char *what, bool will_be_copied) {
    job_notify(job, "note: the source has %s, which the import copies %s", what,
               will_be_copied ? "when it ends" : "only to a table that it has created");
}

struct table_extras table_extras_read(struct remote *source, struct view name, struct view arn, bool will_be_copied,
                                      struct arena *arena) {
    struct table_extras extras = {.tags = {ATTRIBUTE_MAP, VIEW("")}};
    const char *tags_problem = read_source_tags(source, arn, arena, &extras.tags);
    const char *recovery_problem = read_source_recovery(source, name, arena, &extras.recovery_days);
    const size_t count = attribute_count(extras.tags);
    if (will_be_copied) {
        warn(source->job, "tags", tags_problem);
        warn(source->job, "recovery settings", recovery_problem);
    }
    if (count > 0) {
        announce(source->job, arena_printf(arena, "%zu tag%s", count, plural(count)), will_be_copied);
    }
    if (extras.recovery_days > 0) {
        announce(source->job,
                 arena_printf(arena, "point-in-time recovery for %u day%s", extras.recovery_days,
                              plural(extras.recovery_days)),
                 will_be_copied);
    }
    return extras;
}

void table_extras_copy_recovery(const struct table_extras *extras, struct remote *target, struct view name,
                                struct arena *arena) {
    warn(target->job, "recovery settings", definition_enable_recovery(target, name, extras->recovery_days, arena));
}

void table_extras_copy_tags(const struct table_extras *extras, struct remote *target, struct view name,
                            struct arena *arena) {
    if (attribute_count(extras->tags) == 0) {
        return;
    }
    struct buffer body = {0};
    struct json json =
        request_begin(&body, "ResourceArn", member_text(table_describe(target, name, "", arena), "TableArn"));
    definition_write_tags(&json, extras->tags);
    const struct table_request request = table_request_run(target, "TagResource", request_end(&json, arena), arena);
    warn(target->job, "tags", request.reply == NULL ? table_request_problem(&request, arena) : NULL);
}
