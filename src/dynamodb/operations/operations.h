/* The operations of the API. Each reads its call's input, and writes the fields of its reply or fails the call. */
#ifndef GRAMME_DYNAMODB_OPERATIONS_OPERATIONS_H
#define GRAMME_DYNAMODB_OPERATIONS_OPERATIONS_H

#include "dynamodb/call.h"

/* items.c */
void api_get_item(struct api_call *call);
void api_put_item(struct api_call *call);
void api_update_item(struct api_call *call);
void api_delete_item(struct api_call *call);

/* batches.c */
void api_batch_get_item(struct api_call *call);
void api_batch_write_item(struct api_call *call);

/* transactions.c */
void api_transact_get_items(struct api_call *call);
void api_transact_write_items(struct api_call *call);

/* queries.c */
void api_query(struct api_call *call);
void api_scan(struct api_call *call);

/* partiql.c */
void api_execute_statement(struct api_call *call);
void api_batch_execute_statement(struct api_call *call);
void api_execute_transaction(struct api_call *call);

/* create_table.c, change_table.c and describe_table.c */
void api_create_table(struct api_call *call);
void api_update_table(struct api_call *call);
void api_delete_table(struct api_call *call);
void api_update_time_to_live(struct api_call *call);
void api_tag_resource(struct api_call *call);
void api_untag_resource(struct api_call *call);
void api_describe_table(struct api_call *call);
void api_describe_time_to_live(struct api_call *call);
void api_list_tables(struct api_call *call);
void api_list_tags_of_resource(struct api_call *call);

/* backups.c and restores.c */
void api_create_backup(struct api_call *call);
void api_delete_backup(struct api_call *call);
void api_describe_backup(struct api_call *call);
void api_list_backups(struct api_call *call);
void api_restore_table_from_backup(struct api_call *call);
void api_restore_table_to_point_in_time(struct api_call *call);
void api_describe_continuous_backups(struct api_call *call);
void api_update_continuous_backups(struct api_call *call);

/* streams.c */
void api_list_streams(struct api_call *call);
void api_describe_stream(struct api_call *call);
void api_get_shard_iterator(struct api_call *call);
void api_get_records(struct api_call *call);

/* cloud.c: what only AWS has */
void api_describe_endpoints(struct api_call *call);
void api_describe_limits(struct api_call *call);
void api_describe_contributor_insights(struct api_call *call);
void api_describe_kinesis_streaming_destination(struct api_call *call);
void api_update_contributor_insights(struct api_call *call);
void api_get_resource_policy(struct api_call *call);
void api_delete_resource_policy(struct api_call *call);
void api_find_nothing(struct api_call *call);
void api_refuse(struct api_call *call);

#endif
