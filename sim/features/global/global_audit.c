/* Compares the replicas of a global table with each other, with their indexes and streams, and with the history. */
#include "sim/features/global/global_state.h"

#include "sim/features/table_model.h"

enum { SHARDS_MAX = 100, PURGE_POLL_S = 5 };

static_assert((int)GLOBAL_ITEMS <= (int)TABLE_ITEMS, "a table_model holds the items of a replica");

/* The result of a consistent Scan. */
struct replica_items {
    struct table_model model;
    uint32_t values[GLOBAL_ITEMS];
};

static uint32_t serving_regions(const struct global_run *global) {
    return cluster_serving_regions(&global->run->cluster);
}

static uint32_t first_region(const struct global_run *global) {
    return (uint32_t)__builtin_ctz(serving_regions(global));
}

static const struct json_value *describe(struct global_run *global, uint32_t region) {
    return json_at(global_call(global, region, "DescribeTable", "{" GLOBAL_TABLE "}"), "Table");
}

static struct attribute item_of(struct global_run *global, const struct json_value *json) {
    return json != NULL ? item_from_json(&(struct item_reader){.arena = &global->replies}, json) : NO_ATTRIBUTE;
}

/* Returns the first problem of any region that serves. */
static const char *check_regions(struct global_run *global,
                                 const char *(*check)(struct global_run *global, uint32_t region)) {
    const char *problem = NULL;
    for (uint32_t region = 0; region < SIM_REGIONS_MAX && problem == NULL && !global->run->world.failed; region++) {
        if (has_region(serving_regions(global), region)) {
            problem = global_problem_in(global, region, check(global, region));
        }
    }
    return problem;
}

/* ---- descriptions ---- */

static uint32_t count_indexes(const struct json_value *table, bool only_active) {
    uint32_t count = 0;
    for (const struct json_value *index = json_first_at(table, "GlobalSecondaryIndexes"); index != NULL;
         index = index->next) {
        count += !only_active || view_equal(json_text_at(index, "IndexStatus"), VIEW("ACTIVE")) ? 1 : 0;
    }
    return count;
}

/* A region without a replica gets the description of the original, which is the home's replica until the home moves.
 * A region that becomes the home may be listed without having asked for a replica. */
static const char *check_description(struct global_run *global, uint32_t region) {
    const uint32_t regional = global->replicas & serving_regions(global);
    const bool sees_first_home = !has_region(regional, region) && global->home == FIRST_HOME;
    const uint32_t others = serving_regions(global) & ~(1U << (sees_first_home ? FIRST_HOME : region));
    const uint32_t expected = regional != 0 ? (regional | 1U << FIRST_HOME) & others : 0;
    const uint32_t index_count = count_indexes(describe(global, first_region(global)), false);
    const struct json_value *table = describe(global, region);
    const uint32_t listed = global_listed_regions(table, NULL);
    if ((expected & ~listed) != 0 || (listed & ~(global->home != FIRST_HOME ? others : expected)) != 0) {
        return "global: DescribeTable lists other replicas than the table has";
    }
    if (listed != global_listed_regions(table, "ACTIVE") ||
        !view_equal(json_text_at(table, "TableStatus"), VIEW("ACTIVE"))) {
        return "liveness: a table or one of its replicas does not become ACTIVE";
    }
    if (count_indexes(table, false) != index_count || count_indexes(table, true) != index_count) {
        return "liveness: a change of the indexes does not reach a replica";
    }
    return NULL;
}

static const char *check_descriptions(struct global_run *global) {
    return check_regions(global, check_description);
}

void global_await_active(struct global_run *global) {
    global_await(global, check_descriptions, 2);
}

/* ---- items and indexes ---- */

static const struct json_value *scan(struct global_run *global, uint32_t region, const char *fields) {
    return json_at(global_call(global, region, "Scan", "{" GLOBAL_TABLE ",%s}", fields), "Items");
}

static struct replica_items scan_items(struct global_run *global, uint32_t region) {
    struct replica_items items = {0};
    const struct json_value *list = scan(global, region, "'ConsistentRead':true");
    for (const struct json_value *json = list != NULL ? list->first : NULL; json != NULL; json = json->next) {
        const uint64_t item = (uint64_t)json_integer_at(json, "sk.N");
        if (item >= GLOBAL_ITEMS || items.values[item] != 0) {
            feature_run_fail(global->run, "global: a Scan returns an unknown item, or one item twice");
            break;
        }
        items.values[item] = global_value_of(json);
        items.model.items[item] = item_of(global, json);
        global_fail_item(global, (uint32_t)item, items.values[item],
                         global_history_check_value(&global->history, (uint32_t)item, items.values[item]));
    }
    return items;
}

static const char *check_items(struct global_run *global, uint32_t region) {
    const struct replica_items first = scan_items(global, first_region(global));
    const struct replica_items items = region == first_region(global) ? first : scan_items(global, region);
    for (uint32_t item = 0; item < GLOBAL_ITEMS && !global->run->world.failed; item++) {
        if (items.values[item] != 0 && global->history.writes[items.values[item]].expires_s != 0) {
            return "liveness: an expired item is not deleted";
        }
        if (!attribute_equal(items.model.items[item], first.model.items[item])) {
            world_trace(&global->run->world, "sk %u has w %u in r%u, and w %u in r%u", item, items.values[item], region,
                        first.values[item], first_region(global));
            return "global: the replicas stay different";
        }
    }
    return NULL;
}

static const char *check_all_items(struct global_run *global) {
    return check_regions(global, check_items);
}

static bool index_matches(struct global_run *global, uint32_t region, const struct replica_items *items,
                          const char *fields, struct view key) {
    const struct json_value *rows = scan(global, region, fields);
    return rows != NULL && table_model_matches(&items->model, rows, key, false, &global->replies);
}

static const char *check_indexes(struct global_run *global, uint32_t region) {
    const bool has_late_index = count_indexes(describe(global, region), false) == 2;
    const struct replica_items items = scan_items(global, region);
    if (!index_matches(global, region, &items, "'IndexName':'by_l','ConsistentRead':true", VIEW("l"))) {
        return "global: a local index differs from its replica";
    }
    return index_matches(global, region, &items, "'IndexName':'by_g'", VIEW("g")) &&
                   (!has_late_index || index_matches(global, region, &items, "'IndexName':'by_h'", VIEW("h")))
               ? NULL
               : "global: a global index differs from its replica";
}

static const char *check_all_indexes(struct global_run *global) {
    return check_regions(global, check_indexes);
}

/* ---- streams ---- */

struct shard_reader {
    struct view id;
    struct view iterator;
    bool has_ended;
};

struct stream_replay {
    struct global_run *global;
    uint32_t region;
    struct view arn;
    uint64_t unknown; /* a bit for each item that may be older than the stream, and has had no record yet */
    struct attribute items[GLOBAL_ITEMS];
    uint32_t last_values[GLOBAL_ITEMS]; /* a removal does not reset them */
    struct shard_reader shards[SHARDS_MAX];
    uint32_t shard_count;
};

/* Replicas can disagree about who marks an expiry only while one of them leaves or is repaired, or the home moves. */
static const char *check_expiry(struct global_run *global, struct global_write *write,
                                const struct json_value *record) {
    const uint64_t mark = hash64(json_text_at(record, "eventID"), 0);
    const bool is_second = write->expiry_mark != 0 && write->expiry_mark != mark;
    write->expiry_mark = mark;
    if (write->expires_s == 0) {
        return "an item has expired before its time";
    }
    return is_second && global->admin.leaver == 0 && global->history.damaged == 0 && global->home == FIRST_HOME
               ? "two streams mark one expiry"
               : NULL;
}

static const char *replay_record(struct stream_replay *replay, uint32_t item, const struct json_value *record) {
    struct global_history *history = &replay->global->history;
    const struct json_value *old = json_at(record, "dynamodb.OldImage");
    const struct json_value *new = json_at(record, "dynamodb.NewImage");
    const uint32_t value = global_value_of(new != NULL ? new : old);
    const char *problem = global_history_check_value(history, item, value);
    if (problem != NULL) {
        return problem;
    }
    if ((replay->unknown >> item & 1) == 0 && !attribute_equal(item_of(replay->global, old), replay->items[item])) {
        return "an OldImage is not the previous NewImage";
    }
    if (json_at(record, "userIdentity") != NULL) {
        problem = check_expiry(replay->global, &history->writes[value], record);
    } else if (new != NULL) {
        problem = global_history_order(history, replay->last_values[item], value);
    }
    replay->unknown &= ~(UINT64_C(1) << item);
    replay->items[item] = item_of(replay->global, new);
    replay->last_values[item] = value;
    return problem;
}

/* Reads up to the shard's end, or to its latest record. */
static void read_shard(struct stream_replay *replay, struct shard_reader *shard) {
    struct global_run *global = replay->global;
    if (shard->iterator.size == 0) {
        shard->iterator =
            json_text_at(global_call(global, replay->region, "GetShardIterator",
                                     "{'StreamArn':'%.*s','ShardId':'%.*s','ShardIteratorType':'TRIM_HORIZON'}",
                                     TEXT_OF(replay->arn), TEXT_OF(shard->id)),
                         "ShardIterator");
    }
    for (bool has_records = true; has_records && !shard->has_ended;) {
        const struct json_value *reply =
            global_call(global, replay->region, "GetRecords", "{'ShardIterator':'%.*s'}", TEXT_OF(shard->iterator));
        const struct json_value *record = json_first_at(reply, "Records");
        has_records = record != NULL;
        for (; record != NULL && !global->run->world.failed; record = record->next) {
            const uint32_t item = (uint32_t)json_integer_at(record, "dynamodb.Keys.sk.N");
            global_fail_item(global, item, global_value_of(json_at(record, "dynamodb.NewImage")),
                             global_problem_in(global, replay->region, replay_record(replay, item, record)));
        }
        shard->iterator = json_text_at(reply, "NextShardIterator");
        shard->has_ended = shard->iterator.size == 0;
    }
}

static struct shard_reader *find_shard(struct stream_replay *replay, struct view id) {
    for (uint32_t i = 0; i < replay->shard_count; i++) {
        if (view_equal(replay->shards[i].id, id)) {
            return &replay->shards[i];
        }
    }
    ENSURE(replay->shard_count < SHARDS_MAX);
    replay->shards[replay->shard_count] = (struct shard_reader){.id = id, .has_ended = id.size == 0};
    return &replay->shards[replay->shard_count++];
}

/* Returns whether a shard has ended, because its children may be new. */
static bool read_shards(struct stream_replay *replay) {
    const struct json_value *reply =
        global_call(replay->global, replay->region, "DescribeStream", "{'StreamArn':'%.*s'}", TEXT_OF(replay->arn));
    bool has_any_ended = false;
    for (const struct json_value *json = json_first_at(reply, "StreamDescription.Shards"); json != NULL;
         json = json->next) {
        struct shard_reader *shard = find_shard(replay, json_text_at(json, "ShardId"));
        if (!shard->has_ended && find_shard(replay, json_text_at(json, "ParentShardId"))->has_ended) {
            read_shard(replay, shard);
            has_any_ended = has_any_ended || shard->has_ended;
        }
    }
    return has_any_ended;
}

/* A replica that has lost data gets a new stream, which lacks the earlier changes. Any other replica keeps its own. */
static const char *check_stream(struct global_run *global, uint32_t region) {
    const struct view arn = json_text_at(describe(global, region), "LatestStreamArn");
    const bool is_new = global->streams[region].size > 0 && !view_equal(arn, global->streams[region]);
    const bool is_damaged = has_region(global->history.damaged, region);
    struct stream_replay replay = {
        .global = global, .region = region, .arn = arn, .unknown = is_new && is_damaged ? UINT64_MAX : 0};
    if (is_new && !is_damaged && !has_region(global->history.switching, region)) {
        return "global: a replica that has lost no data has lost its stream";
    }
    global->streams[region] = arn;
    for (bool goes_on = true; goes_on;) {
        goes_on = read_shards(&replay);
    }
    const struct replica_items items = scan_items(global, region);
    for (uint32_t item = 0; item < GLOBAL_ITEMS; item++) {
        if ((replay.unknown >> item & 1) == 0 && !attribute_equal(replay.items[item], items.model.items[item])) {
            global_fail_item(global, item, items.values[item],
                             global_problem_in(global, region, "a replica differs from its stream"));
        }
    }
    return NULL;
}

/* ---- the audit ---- */

static const char *check_stores(struct global_run *global) {
    const bool is_global = json_at(describe(global, first_region(global)), "GlobalTableVersion") != NULL;
    if (is_global && global->replicas == 0) {
        return "global: a table without replicas is not plain again";
    }
    return global_stores_check_tidy(global, is_global);
}

static void check_history(struct global_run *global) {
    struct global_history *history = &global->history;
    const struct replica_items items = scan_items(global, first_region(global));
    for (uint32_t item = 0; item < GLOBAL_ITEMS && !global->run->world.failed; item++) {
        const uint32_t value = items.values[item];
        if (global_history_check_final(history, item, value, false) != NULL) {
            global_fail_item(global, item, value, global_history_check_final(history, item, value, true));
            global->run->result->excuses.granted[EXCUSE_REGION_LOST] += global->run->world.failed ? 0 : 1;
        }
    }
    global_history_settle(history, items.values);
}

void global_audit(struct global_run *global, bool awaits_purge) {
    struct feature_run *run = global->run;
    global_await_active(global);
    global_await(global, check_all_items, 2);
    if (awaits_purge) {
        global_await(global, check_stores, PURGE_POLL_S);
    }
    if (!run->world.failed) {
        feature_run_await_equal_replicas(run);
    }
    /* After a loss, a late copy can bring back writes, which then have to spread. */
    if (global->history.damaged != 0) {
        global_await_active(global);
        global_await(global, check_all_items, 2);
    }
    feature_run_fail(run, check_all_items(global));
    global_await(global, check_all_indexes, 2);
    feature_run_fail(run, check_regions(global, check_stream));
    check_history(global);
}
