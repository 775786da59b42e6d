/* The operations about features that only AWS has. Tools such as Terraform describe them for every table, so those
 * calls say that the feature is off. */
#include "dynamodb/operations/operations.h"
#include "dynamodb/request/fields.h"
#include "items/text.h"

void api_describe_endpoints(struct api_call *call) {
    json_begin(&call->output, VIEW("Endpoints"), '[');
    json_begin(&call->output, JSON_NO_NAME, '{');
    json_text(&call->output, VIEW("Address"), call->request.host);
    json_number(&call->output, VIEW("CachePeriodInMinutes"), 1440);
    json_end(&call->output, '}');
    json_end(&call->output, ']');
}

/* These are DynamoDB's usual quotas. Gramme enforces none. */
void api_describe_limits(struct api_call *call) {
    json_number(&call->output, VIEW("AccountMaxReadCapacityUnits"), 80000);
    json_number(&call->output, VIEW("AccountMaxWriteCapacityUnits"), 80000);
    json_number(&call->output, VIEW("TableMaxReadCapacityUnits"), 40000);
    json_number(&call->output, VIEW("TableMaxWriteCapacityUnits"), 40000);
}

void api_describe_continuous_backups(struct api_call *call) {
    (void)call_latest_table(call, field_table_name(fields_of(call)));
    json_as_is(&call->output, VIEW("ContinuousBackupsDescription"),
               VIEW("{\"ContinuousBackupsStatus\":\"DISABLED\",\"PointInTimeRecoveryDescription\":{"
                    "\"PointInTimeRecoveryStatus\":\"DISABLED\"}}"));
}

static void describe_feature(struct api_call *call, struct view name, struct view json) {
    const struct table *table = call_latest_table(call, field_table_name(fields_of(call)));
    if (table != NULL) {
        json_text(&call->output, VIEW("TableName"), table->name);
        json_as_is(&call->output, name, json);
    }
}

void api_describe_contributor_insights(struct api_call *call) {
    describe_feature(call, VIEW("ContributorInsightsStatus"), VIEW("\"DISABLED\""));
}

void api_describe_kinesis_streaming_destination(struct api_call *call) {
    describe_feature(call, VIEW("KinesisDataStreamDestinations"), VIEW("[]"));
}

void api_refuse(struct api_call *call) {
    (void)api_fail(call, API_UNKNOWN_OPERATION,
                   FORMAT(call->arena, "Gramme does not support %, which needs services of AWS",
                          view_of_string(call->operation->name)));
}
