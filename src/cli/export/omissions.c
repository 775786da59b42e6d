#include "cli/export/omissions.h"

#include "dynamodb/request/json_value.h"

/* The request has a job of its own, because it must not fail a finished export. */
static const struct resp_reply *list_tables(struct remote *gramme) {
    struct job *export = gramme->job;
    struct job listing = {.command = export->command, .timeout_s = export->timeout_s};
    gramme->job = &listing;
    const struct resp_reply *reply =
        remote_ask(gramme, NULL, 0, WORDS(VIEW("GRAMME.DYNAMODB"), VIEW("ListTables"), VIEW("{}")));
    gramme->job = export;
    return reply;
}

void omissions_name_tables(struct remote *gramme) {
    const struct resp_reply *reply = list_tables(gramme);
    const int64_t status = reply_item(reply, 0)->integer;
    const struct json_value *json = NULL;
    struct arena arena = {0};
    if (status >= 500) {
        job_notify(gramme->job, "warning: the file lacks any DynamoDB tables, which the cluster cannot list now");
    } else if (status == 200 && json_value_parse(reply_item(reply, 1)->text, SIZE_MAX, &arena, &json) == NULL) {
        const struct json_value *names = json_value_field(json, VIEW("TableNames"));
        for (const struct json_value *name = names != NULL ? names->first : NULL; name != NULL; name = name->next) {
            job_notify(gramme->job, "warning: the file lacks the DynamoDB table %s; export it with --table",
                       quote(name->text).text);
        }
        if (json_value_field(json, VIEW("LastEvaluatedTableName")) != NULL) {
            job_notify(gramme->job, "warning: the file also lacks all further tables");
        }
    }
    arena_release(&arena);
}
