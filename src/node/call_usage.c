#include "node/call_usage.h"

#include "dynamodb/service.h"
#include "dynamodb/used_keys.h"
#include "front/usage/usage.h"

void usage_count_call(struct usage *usage, const struct call_report *report) {
    const struct api_request *request = report->request;
    const struct usage_client client = {
        .address = request->address, .user = request->user, .uses_http = request->source == SOURCE_HTTP};
    /* A Redis session counts its GRAMME.DYNAMODB commands itself, but does not know their work. */
    usage_charge_client(usage, &client, report->work_ns, client.uses_http ? 1 : 0);
    for (size_t i = 0; i < report->table_count; i++) {
        if (report->tables[i].is_known) {
            usage_charge_table(usage, report->tables[i].name, report->work_ns / report->table_count);
        }
    }
    for (size_t i = 0; i < report->key_count; i++) {
        if (sampler_is_due(&usage->items)) {
            struct buffer name = {0};
            used_key_write_name(&report->keys[i], &name);
            usage_count_key(usage, USAGE_ITEM_DATABASE, buffer_view(&name), sampler_take(&usage->items));
            buffer_release(&name);
        }
    }
}
