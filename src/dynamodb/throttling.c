#include "dynamodb/throttling.h"

#include "base/load/rate_limiter.h"
#include "dynamodb/operations/table_fields.h"
#include "items/text.h"

enum direction { READS, WRITES };

/* The read or write limit of a table or a global index, with what one attempt owes it. */
struct throughput_limit {
    struct throughput_limit *next;
    struct rate_limit rate; /* in capacity units; `per_s` is 0 if there is no limit */
    struct view table;
    struct view index; /* empty for the table */
    enum direction direction;
    bool is_provisioned;
    uint32_t paid_halves;
    uint32_t used_halves;
};

/* ---- users ---- */

/* UpdateTable must get through, because it lifts a table's limit. */
bool throttling_admit_user(struct api_call *call) {
    const struct api_request *request = &call->request;
    if (request->user_rate_per_s == 0 || call->operation->access == API_ADMINISTERS) {
        return true;
    }
    const struct rate_limit limit = {user_limit_id(request->user), request->user_rate_per_s, RATE_REFUSES};
    if (rate_limiter_available(call->limiter, limit) > 0) {
        rate_limiter_take(call->limiter, limit, 1);
        return true;
    }
    call->limiter->refused_requests++;
    return api_fail(call, API_THROTTLED,
                    FORMAT(call->arena,
                           "The user has exceeded its ratelimit of % requests a second; nothing was done. Retry later",
                           text_of_integer(call->arena, request->user_rate_per_s)));
}

/* ---- tables ---- */

/* Applications cannot exempt themselves, because GRAMME.DYNAMODB is an administrative command. */
bool throttling_exempts(const struct api_call *call) {
    return call->request.source == SOURCE_STATUS_PAGE ||
           (call->request.source == SOURCE_REDIS && json_value_field(call->input, VIEW("GrammeUnlimited")) != NULL);
}

/* A local index uses the capacity of its table. A backup, which an export reads, has no limit. */
static struct throughput_limit *limit_of(struct api_call *call, const struct table *table,
                                         const struct table_index *index, enum direction direction) {
    index = index->kind == INDEX_LOCAL ? table_primary(table) : index;
    const uint64_t id = hash64(direction == READS ? VIEW("reads") : VIEW("writes"), index->id);
    for (struct throughput_limit *known = call->attempt.limits; known != NULL; known = known->next) {
        if (known->rate.id == id) {
            return known;
        }
    }
    struct throughput units = {0};
    if (!table_is_backup(table)) {
        units = table_is_provisioned(table) ? index->throughput : on_demand_throughput(table, index, call->arena);
        tables_refresh_definition(call->tables, table->name);
    }
    struct throughput_limit *limit = arena_take(call->arena, sizeof(*limit));
    *limit = (struct throughput_limit){.next = call->attempt.limits,
                                       .rate = {id, direction == READS ? units.reads : units.writes, RATE_REFUSES},
                                       .table = client_name(table->name),
                                       .index = index->name,
                                       .direction = direction,
                                       .is_provisioned = table_is_provisioned(table)};
    call->attempt.limits = limit;
    return limit;
}

static bool throttles(struct api_call *call, const struct throughput_limit *limit) {
    const bool is_exhausted = limit->rate.per_s != 0 && rate_limiter_available(call->limiter, limit->rate) == 0;
    call->limiter->throttled_accesses += is_exhausted ? 1 : 0;
    return is_exhausted;
}

static void pay_up_to(struct api_call *call, struct throughput_limit *limit, uint32_t halves) {
    if (limit->rate.per_s != 0 && halves != limit->paid_halves) {
        rate_limiter_take(call->limiter, limit->rate, ((double)halves - limit->paid_halves) / 2);
        limit->paid_halves = halves;
    }
}

bool throttling_admit_page(struct api_call *call, const struct table *table, const struct table_index *index) {
    if (!call->enforces_limits) {
        return true;
    }
    struct throughput_limit *limit = limit_of(call, table, index, READS);
    if (throttles(call, limit)) {
        return throttling_fail(call, limit);
    }
    pay_up_to(call, limit, limit->paid_halves + 1);
    return true;
}

/* Returns NULL if the action needs no capacity of that index. Only a put shows in advance which indexes it enters. */
static struct throughput_limit *needed_limit(struct api_call *call, const struct action *action, uint32_t place) {
    const struct table_index *index = &action->table->indexes[place];
    const bool is_needed =
        place == 0 ||
        (index_is_live_global(index) && action->kind < ACTION_CHECK &&
         (action->kind != ACTION_PUT || row_of_item(action->table, index, action->item, call->arena).size > 0));
    return is_needed ? limit_of(call, action->table, index, action->kind == ACTION_GET ? READS : WRITES) : NULL;
}

const struct throughput_limit *throttling_check(struct api_call *call, const struct action *action) {
    for (uint32_t place = 0; place < action->table->index_count; place++) {
        const struct throughput_limit *limit = needed_limit(call, action, place);
        if (limit != NULL && throttles(call, limit)) {
            return limit;
        }
    }
    return NULL;
}

void throttling_pay_estimate(struct api_call *call, const struct action *action, uint32_t halves_per_unit) {
    const uint32_t units = action->kind == ACTION_PUT ? capacity_write_units(attribute_item_size(action->item)) : 1;
    for (uint32_t place = 0; place < action->table->index_count; place++) {
        struct throughput_limit *limit = needed_limit(call, action, place);
        if (limit != NULL) {
            pay_up_to(call, limit, limit->paid_halves + (place == 0 ? units * halves_per_unit : 2));
        }
    }
}

/* As in DynamoDB, a write that fails its condition still costs capacity of the table, but none of its indexes. */
void throttling_settle(struct api_call *call) {
    const struct call_attempt *attempt = &call->attempt;
    for (size_t i = 0; attempt->limits != NULL && i < attempt->table_count; i++) {
        const struct used_table *used = &attempt->tables[i];
        for (uint32_t place = 0; place < used->table->index_count; place++) {
            const struct table_index *index = &used->table->indexes[place];
            if (used->read_halves[place] > 0) {
                limit_of(call, used->table, index, READS)->used_halves += used->read_halves[place];
            }
            if (used->write_halves[place] > 0) {
                limit_of(call, used->table, index, WRITES)->used_halves += used->write_halves[place];
            }
        }
    }
    for (struct throughput_limit *limit = attempt->limits; limit != NULL; limit = limit->next) {
        if (limit->used_halves > limit->paid_halves || limit->index.size > 0) {
            pay_up_to(call, limit, limit->used_halves);
        }
    }
}

/* ---- errors ---- */

struct view throttling_code(const struct throughput_limit *limit) {
    return limit->is_provisioned ? VIEW("ProvisionedThroughputExceeded") : VIEW("ThrottlingError");
}

/* Each message begins like DynamoDB's, because programs search for those words. */
struct view throttling_message(const struct throughput_limit *limit) {
    if (!limit->is_provisioned) {
        return VIEW("Throughput exceeds the maximum OnDemandThroughput configured on table or index");
    }
    return limit->index.size == 0
               ? VIEW("The level of configured provisioned throughput for the table was exceeded. Retry later, or "
                      "raise it with UpdateTable")
               : VIEW("The level of configured provisioned throughput for one or more global secondary indexes of the "
                      "table was exceeded. Retry later, or raise it with UpdateTable");
}

/* The API's model spells the list of reasons differently for the two errors. */
bool throttling_fail(struct api_call *call, const struct throughput_limit *limit) {
    const bool is_index = limit->index.size > 0;
    const struct view arn = call_arn_of_name(call, limit->table);
    struct buffer fields = {0};
    struct json json = {.output = &fields};
    json_begin(&json, limit->is_provisioned ? VIEW("ThrottlingReasons") : VIEW("throttlingReasons"), '[');
    json_begin(&json, JSON_NO_NAME, '{');
    json_text(&json, VIEW("reason"),
              FORMAT(call->arena, "%%%ThroughputExceeded", is_index ? VIEW("Index") : VIEW("Table"),
                     limit->direction == READS ? VIEW("Read") : VIEW("Write"),
                     limit->is_provisioned ? VIEW("Provisioned") : VIEW("MaxOnDemand")));
    json_text(&json, VIEW("resource"), is_index ? FORMAT(call->arena, "%/index/%", arn, limit->index) : arn);
    json_end(&json, '}');
    json_end(&json, ']');
    call->attempt.error_fields = arena_adopt(call->arena, &fields);
    return api_fail(call, limit->is_provisioned ? API_THROUGHPUT_EXCEEDED : API_THROTTLED, throttling_message(limit));
}
