/* Checks the DynamoDB API under faults (--dynamodb). Its only excuses are that tokens and iterators expire when
 * clocks jump by hours, and that a backup can lack a write which overlaps it.
 *
 * Writers transfer money between accounts, raise counters with conditions, and put and delete notes. A reader follows
 * the table's stream all the while (table_model.h). In some runs an operator adds and deletes an index and switches the
 * TTL, a tenant creates and deletes another table again and again, and a Redis client sends FLUSHALL. After healing,
 * the table and each of its indexes must equal the replayed stream.
 *
 * In most runs the table grows, with buckets of a few items. A pager scans it and its indexes, and must find each of
 * the items that nobody changes exactly once. Half of the runs also take backups (table_backups.h). */
#include "base/numbers.h"
#include "sim/faults/ambush.h"
#include "sim/features/table_backups.h"
#include "sim/features/table_model.h"
#include "sim/clients/line_client.h"
#include "sim/faults/recent_faults.h"

#include <inttypes.h>
#include <stdio.h>

enum { HALF = 500000, WRITERS = 4, TABLE_BUCKETS_MAX = 4, PARTITION_KEYS = 11, NAME_SIZE = 256, RECOVERY_S = 40 };
enum { TOKEN_LIFE_MS = 10 * 60 * 1000, ITERATOR_LIFE_MS = 15 * 60 * 1000, SHARDS_MAX = 100 };

#define TABLE               "'TableName':'shop'"
#define KEY                 "'pk':{'S':'p%u'},'sk':{'N':'%u'}"
#define KEY_OF(item)        (item) % PARTITION_KEYS, (item)
#define HASH_KEY(name)      "{'AttributeName':'" name "','KeyType':'HASH'}"
#define SORT_KEY(name)      "{'AttributeName':'" name "','KeyType':'RANGE'}"
#define DEFINE(name, type)  "{'AttributeName':'" name "','AttributeType':'" type "'}"
#define TAG(key, value)     "{'Key':'gramme:" key "','Value':'" value "'}"
#define TAG_TABLE(tags)     "{'ResourceArn':'arn:aws:dynamodb:us-east-1:000000000000:table/shop','Tags':[" tags "]}"
#define BUCKETS_AND_BILLING "'Tags':[" TAG("buckets", "%u") "],'BillingMode':'PAY_PER_REQUEST'"

static const enum trace_kind ambushed_steps[] = {TRACE_STAMPED, TRACE_STORED, TRACE_VOTED, TRACE_AGREED,
                                                 TRACE_PREPARED};

enum writer_task {
    TASK_TRANSFER,
    TASK_READ_ACCOUNT,
    TASK_TOTAL,
    TASK_READ_COUNTER,
    TASK_RAISE_COUNTER,
    TASK_PUT,
    TASK_DELETE,
    TASKS
};

enum { ABANDONED_ATTEMPT_MS = 10000 };
/* A token lasts ten minutes. This leaves room for clocks that are two minutes apart, and for a slow last attempt. */
enum { REPEATING_MS = 7 * 60 * 1000 };

struct writer {
    struct api_client client;
    struct shop *shop;
    enum writer_task task;
    bool goes_on; /* the next call belongs to the same task */
    uint32_t write;
    uint32_t item;
    uint32_t payee;
    int64_t number; /* an amount, or a value of the counter */
    struct instant repeats_until;
    /* The last transfer with an attempt in doubt. That attempt can still be running after a later one has succeeded. */
    uint32_t doubtful_write;
    struct instant doubtful_until;
};

enum tenant_step { TENANT_CREATES, TENANT_FINDS_NOTHING, TENANT_PUTS, TENANT_FINDS_ITEM, TENANT_DELETES, TENANT_STEPS };

struct stream_position {
    char shard_id[NAME_SIZE];
    char iterator[NAME_SIZE]; /* empty: it has expired */
    uint64_t issued_ms;       /* the earliest time that the iterator can carry */
    char sequence[NAME_SIZE]; /* of the last record that was read */
    const struct stream_position *parent;
    bool has_ended;
};

struct shop {
    struct feature_run *run;
    struct ambush ambush;
    struct table_model model;
    struct table_backups backups;
    uint32_t bucket_count;
    int64_t last_expiry_s; /* no short-lived note has a later time */
    bool is_stopping;
    struct writer writers[WRITERS];
    int64_t counters[TABLE_COUNTERS]; /* the highest values that a client has been told */
    int64_t paid[TABLE_ACCOUNTS];     /* the sum of the ids of an account's acknowledged transfers */

    struct api_client reader;
    uint32_t shard_count;
    struct clock_range stream_clocks; /* all times that the nodes have used since ask_stream() */
    bool needs_shards;                /* a shard has ended since the stream was described */
    uint32_t shard;                   /* that the reader asks for */
    char arn[NAME_SIZE];
    struct stream_position positions[SHARDS_MAX];

    struct api_client pager;
    bool wants_growth; /* the pager has yet to set the tags */
    uint32_t scans;
    uint64_t scanned; /* a bit for each constant item that this scan has found */
    char start_key[NAME_SIZE];

    struct api_client operator_client;
    bool has_late_index; /* as far as the operator knows */
    bool has_ttl;
    bool changes_ttl; /* in the call in progress */

    struct api_client tenant;
    uint32_t tenant_steps;

    struct line_client flusher;
    bool has_flusher;

    struct api_client clerk; /* sets up and audits */
    const char *clerk_operation;
    char clerk_body[4 * NAME_SIZE];
    const struct json_value *clerk_reply;
};

static uint32_t draw_below(struct shop *shop, uint32_t limit) {
    return (uint32_t)rng_below(&shop->run->rng, limit);
}

/* ---- writers ---- */

/* Most writes move their item within the indexes, so that a row which is wrongly kept is not overwritten later. */
static void write_update(struct writer *writer, const char *operation, uint32_t item, const char *action, int64_t n) {
    const uint32_t w = writer->write;
    api_client_write(&writer->client, operation,
                     TABLE ",'Key':{" KEY "},'UpdateExpression':'SET w=:w, g=:g, l=:w, h=:g%s',"
                           "'ExpressionAttributeValues':{':w':{'N':'%u'},':g':{'S':'%u'},':n':{'N':'%" PRId64 "'}",
                     KEY_OF(item), action, w, w % 3 == 0 ? 0 : w, n);
}

/* The condition of every eighth transfer fails, whatever the accounts hold. */
static bool is_cancelled(const struct writer *writer) {
    return writer->write % 8 == 0;
}

static void ask_transfer(struct writer *writer) {
    const char *operation = "TransactWriteItems";
    api_client_write(&writer->client, operation, "{'ClientRequestToken':'t%u','TransactItems':[{'Update':{",
                     writer->write);
    write_update(writer, operation, writer->item, " ADD n :n, paid :w", -writer->number);
    api_client_write(&writer->client, operation, "}}},{'Update':{");
    write_update(writer, operation, writer->payee, " ADD n :n, paid :w", writer->number);
    api_client_write(&writer->client, operation, "},'ConditionExpression':'attribute_%s(absent)'}}]}",
                     is_cancelled(writer) ? "exists" : "not_exists");
}

static void ask_total(struct api_client *client) {
    for (uint32_t item = 0; item < TABLE_ACCOUNTS; item++) {
        api_client_write(client, "TransactGetItems", "%s{'Get':{" TABLE ",'Key':{" KEY "}}}%s",
                         item == 0 ? "{'TransactItems':[" : ",", KEY_OF(item), item + 1 == TABLE_ACCOUNTS ? "]}" : "");
    }
}

static void ask_raise(struct writer *writer) {
    api_client_write(&writer->client, "UpdateItem", "{");
    write_update(writer, "UpdateItem", writer->item, ", n=:n", writer->number + 1);
    api_client_write(&writer->client, "UpdateItem", ",':seen':{'N':'%" PRId64 "'}},'ConditionExpression':'%s'}",
                     writer->number, "attribute_not_exists(n) OR n = :seen");
}

static void ask_put(struct writer *writer) {
    static const char *const attributes[] = {"'g':{'S':", "'h':{'S':", "'l':{'N':"};
    struct shop *shop = writer->shop;
    const int64_t now_s = (int64_t)((WORLD_EPOCH_MS + shop->run->world.now.ns / NS_PER_MS) / 1000);
    shop->last_expiry_s = now_s + 2;
    api_client_write(&writer->client, "PutItem", "{" TABLE ",'Item':{" KEY, KEY_OF(writer->item));
    for (size_t i = 0; i < 3; i++) {
        if (draw_below(shop, 4) != 0) {
            api_client_write(&writer->client, "PutItem", ",%s'%u'}", attributes[i], draw_below(shop, 30));
        }
    }
    api_client_write(&writer->client, "PutItem", ",'w':{'N':'%u'},'expires':{'N':'%" PRId64 "'}}}", writer->write,
                     draw_below(shop, 3) == 0 ? now_s + draw_below(shop, 3) : DISTANT_EXPIRY_S);
}

static void draw_task(struct writer *writer) {
    static const enum writer_task tasks[] = {TASK_TRANSFER, TASK_TOTAL, TASK_READ_COUNTER,
                                             TASK_PUT,      TASK_PUT,   TASK_DELETE};
    struct shop *shop = writer->shop;
    writer->task = tasks[draw_below(shop, sizeof(tasks) / sizeof(tasks[0]))];
    if (writer->task == TASK_TRANSFER) {
        writer->write = table_model_add_write(&shop->model, 2);
        writer->item = draw_below(shop, TABLE_ACCOUNTS);
        writer->payee = (writer->item + 1 + draw_below(shop, TABLE_ACCOUNTS - 1)) % TABLE_ACCOUNTS;
        writer->number = 1 + draw_below(shop, 1000);
        writer->repeats_until = instant_after_ms(shop->run->world.now, REPEATING_MS);
    } else if (writer->task == TASK_READ_COUNTER) {
        writer->item = TABLE_ACCOUNTS + draw_below(shop, TABLE_COUNTERS);
        writer->number = shop->counters[writer->item - TABLE_ACCOUNTS];
    } else {
        writer->item = TABLE_FIRST_NOTE + draw_below(shop, TABLE_FIRST_CONSTANT - TABLE_FIRST_NOTE);
    }
}

static void writer_ask(struct api_client *client) {
    struct writer *writer = CONTAINER_OF(client, struct writer, client);
    if (writer->task == TASK_TRANSFER && client->run->world.now.ns > writer->repeats_until.ns) {
        writer->goes_on = false;
    }
    if (!writer->goes_on) {
        if (writer->shop->is_stopping) {
            return;
        }
        draw_task(writer);
    }
    writer->goes_on = false;
    if (writer->task == TASK_RAISE_COUNTER || writer->task == TASK_PUT) {
        writer->write = table_model_add_write(&writer->shop->model, 1);
        (writer->task == TASK_PUT ? ask_put : ask_raise)(writer);
    } else if (writer->task == TASK_TRANSFER) {
        ask_transfer(writer);
    } else if (writer->task == TASK_TOTAL) {
        ask_total(client);
    } else {
        const bool deletes = writer->task == TASK_DELETE;
        api_client_write(client, deletes ? "DeleteItem" : "GetItem", "{" TABLE ",'Key':{" KEY "},%s}",
                         KEY_OF(writer->item), deletes ? "'ReturnValues':'ALL_OLD'" : "'ConsistentRead':true");
    }
}

/* A transfer is repeated until it has an answer, and sometimes once more, as if that answer had been lost. */
static void take_transfer(struct writer *writer, const struct api_answer *answer) {
    struct shop *shop = writer->shop;
    const bool is_answered = answer->outcome <= CALL_REJECTED;
    api_client_expect(&writer->client, answer, is_cancelled(writer) ? "TransactionCanceledException" : "");
    if (answer->outcome == CALL_ACCEPTED && is_cancelled(writer)) {
        feature_run_fail(shop->run, "dynamodb: a transaction has succeeded although its condition fails");
    }
    if (answer->outcome == CALL_ACCEPTED && shop->model.writes[writer->write].outcome != CALL_ACCEPTED) {
        shop->paid[writer->item] += writer->write;
        shop->paid[writer->payee] += writer->write;
    }
    if (is_answered) {
        shop->model.writes[writer->write].outcome = answer->outcome;
    }
    if (answer->outcome == CALL_IN_DOUBT) {
        writer->doubtful_write = writer->write;
        writer->doubtful_until = instant_after_ms(shop->run->world.now, ABANDONED_ATTEMPT_MS);
    }
    writer->goes_on = !is_answered || draw_below(shop, 8) == 0;
    if (!writer->goes_on && draw_below(shop, 2) == 0) {
        /* The account's leader may not know the outcome yet. */
        writer->task = TASK_READ_ACCOUNT;
        writer->item = writer->payee;
        writer->number = shop->paid[writer->payee];
        writer->goes_on = true;
    }
}

static void check_total(struct shop *shop, const struct json_value *reply) {
    const struct json_value *responses = json_at(reply, "Responses");
    int64_t total = 0;
    for (const struct json_value *response = responses->first; response != NULL; response = response->next) {
        total += json_integer_at(response, "Item.n.N");
    }
    feature_run_fail(shop->run, total != 0 ? "dynamodb: the accounts have lost their total" : NULL);
}

static void take_counter(struct writer *writer, const struct api_answer *answer) {
    int64_t *known = &writer->shop->counters[writer->item - TABLE_ACCOUNTS];
    const bool has_read = writer->task == TASK_READ_COUNTER;
    const int64_t value = has_read ? json_integer_at(answer->json, "Item.n.N") : writer->number + 1;
    feature_run_fail(writer->shop->run, value < writer->number ? "dynamodb: a consistent read is stale" : NULL);
    *known = value > *known ? value : *known;
    writer->number = value;
    writer->task = TASK_RAISE_COUNTER;
    writer->goes_on = has_read;
}

static void writer_take(struct api_client *client, const struct api_answer *answer) {
    struct writer *writer = CONTAINER_OF(client, struct writer, client);
    struct table_model *model = &writer->shop->model;
    if (writer->task == TASK_TRANSFER) {
        take_transfer(writer, answer);
        return;
    }
    api_client_expect(client, answer, writer->task == TASK_RAISE_COUNTER ? "ConditionalCheckFailedException" : "");
    if (writer->task == TASK_RAISE_COUNTER || writer->task == TASK_PUT) {
        model->writes[writer->write].outcome = answer->outcome;
    }
    if (answer->outcome != CALL_ACCEPTED) {
        return;
    }
    struct table_write *deleted = table_model_write_of(model, json_at(answer->json, "Attributes"));
    if (writer->task == TASK_TOTAL) {
        check_total(writer->shop, answer->json);
    } else if (writer->task == TASK_READ_ACCOUNT) {
        const bool is_stale = json_integer_at(answer->json, "Item.paid.N") < writer->number;
        feature_run_fail(writer->shop->run, is_stale ? "dynamodb: a consistent read misses a transaction" : NULL);
    } else if (writer->task == TASK_READ_COUNTER || writer->task == TASK_RAISE_COUNTER) {
        take_counter(writer, answer);
    } else if (deleted != NULL) {
        feature_run_fail(writer->shop->run, deleted->was_deleted ? "dynamodb: an item was deleted twice" : NULL);
        deleted->was_deleted = true;
    }
}

/* ---- the reader of the stream ---- */

static void keep_text(struct shop *shop, const struct json_value *json, char *to) {
    feature_run_fail(shop->run, json == NULL ? "dynamodb: a reply about the stream lacks a field" : NULL);
    if (json != NULL) {
        (void)snprintf(to, NAME_SIZE, "%.*s", (int)json->text.size, (const char *)json->text.data);
    }
}

static struct stream_position *find_position(struct shop *shop, const struct json_value *id) {
    for (uint32_t i = 0; id != NULL && i < shop->shard_count; i++) {
        if (view_equal(id->text, view_of_string(shop->positions[i].shard_id))) {
            return &shop->positions[i];
        }
    }
    return NULL;
}

static void add_shards(struct shop *shop, const struct json_value *shards) {
    shop->needs_shards = false;
    for (const struct json_value *shard = shards->first; shard != NULL; shard = shard->next) {
        if (find_position(shop, json_at(shard, "ShardId")) == NULL) {
            ENSURE(shop->shard_count < SHARDS_MAX);
            struct stream_position *position = &shop->positions[shop->shard_count++];
            keep_text(shop, json_at(shard, "ShardId"), position->shard_id);
            position->parent = find_position(shop, json_at(shard, "ParentShardId"));
        }
    }
}

static bool is_readable(const struct stream_position *position) {
    return !position->has_ended && (position->parent == NULL || position->parent->has_ended);
}

static void note_stream_clocks(struct shop *shop) {
    const struct clock_range now = corrected_clocks(&shop->run->cluster);
    shop->stream_clocks.slowest_ms = min_u64(shop->stream_clocks.slowest_ms, now.slowest_ms);
    shop->stream_clocks.fastest_ms = max_u64(shop->stream_clocks.fastest_ms, now.fastest_ms);
}

/* An iterator may expire only if some clock is now far ahead of one at the time when it was issued. */
static void check_expiry(struct shop *shop, const struct stream_position *position) {
    if (position->iterator[0] != '\0' && shop->stream_clocks.fastest_ms > position->issued_ms + ITERATOR_LIFE_MS) {
        shop->run->result->excuses.granted[EXCUSE_CLOCKS_JUMPED]++;
    } else {
        feature_run_fail(shop->run,
                         "dynamodb: an iterator has expired, although no clock has jumped since it was issued");
    }
}

/* Takes the reply to ask_stream(), and returns false if the shard has no more records. */
static bool replay(struct shop *shop, const struct json_value *reply) {
    struct stream_position *position = &shop->positions[shop->shard];
    const struct json_value *records = json_at(reply, "Records");
    const struct json_value *error = json_at(reply, "__type");
    note_stream_clocks(shop);
    if (error != NULL) {
        if (view_ends_with(error->text, VIEW("#ExpiredIteratorException"))) {
            check_expiry(shop, position);
        }
        position->iterator[0] = '\0';
        return true;
    }
    const struct json_value *shards = json_at(reply, "StreamDescription.Shards");
    if (shards != NULL) {
        add_shards(shop, shards);
        return !position->has_ended;
    }
    position->issued_ms = shop->stream_clocks.slowest_ms;
    if (records == NULL) {
        keep_text(shop, json_at(reply, "ShardIterator"), position->iterator);
        return reply != NULL;
    }
    feature_run_fail(shop->run, table_model_replay(&shop->model, records));
    for (const struct json_value *record = records->first; record != NULL; record = record->next) {
        keep_text(shop, json_at(record, "dynamodb.SequenceNumber"), position->sequence);
        const bool has_fallen = position->parent != NULL && strcmp(position->sequence, position->parent->sequence) <= 0;
        feature_run_fail(shop->run, has_fallen ? "dynamodb: a shard's numbers are below its parent's" : NULL);
    }
    if (json_at(reply, "NextShardIterator") == NULL) {
        position->has_ended = shop->needs_shards = true;
        return true;
    }
    keep_text(shop, json_at(reply, "NextShardIterator"), position->iterator);
    return records->count > 0;
}

static void ask_stream(struct shop *shop, struct api_client *client, uint32_t limit) {
    const struct stream_position *position = &shop->positions[shop->shard];
    shop->stream_clocks = corrected_clocks(&shop->run->cluster);
    if (shop->needs_shards) {
        api_client_write(client, "DescribeStream", "{'StreamArn':'%s'}", shop->arn);
        return;
    }
    if (position->iterator[0] != '\0') {
        api_client_write(client, "GetRecords", "{'ShardIterator':'%s','Limit':%u}", position->iterator, limit);
        return;
    }
    api_client_write(client, "GetShardIterator", "{'StreamArn':'%s','ShardId':'%s','ShardIteratorType':'%s%s'}",
                     shop->arn, position->shard_id,
                     position->sequence[0] != '\0' ? "AFTER_SEQUENCE_NUMBER','SequenceNumber':'" : "TRIM_HORIZON",
                     position->sequence);
}

static void reader_ask(struct api_client *client) {
    struct shop *shop = CONTAINER_OF(client, struct shop, reader);
    shop->shard = draw_below(shop, shop->shard_count);
    if (!shop->is_stopping && (shop->needs_shards || is_readable(&shop->positions[shop->shard]))) {
        ask_stream(shop, client, 1 + draw_below(shop, 40));
    }
}

static void reader_take(struct api_client *client, const struct api_answer *answer) {
    struct shop *shop = CONTAINER_OF(client, struct shop, reader);
    api_client_expect(client, answer, "ExpiredIteratorException");
    if (answer->outcome <= CALL_REJECTED) {
        (void)replay(shop, answer->json);
    }
}

/* ---- the pager ---- */

static void pager_ask(struct api_client *client) {
    static const char *const kinds[] = {"'ConsistentRead':true", "'IndexName':'by_g'", "'ConsistentRead':false",
                                        "'IndexName':'by_l','ConsistentRead':true"};
    struct shop *shop = CONTAINER_OF(client, struct shop, pager);
    if (!shop->is_stopping && shop->wants_growth) {
        api_client_write(client, "TagResource", TAG_TABLE(TAG("buckets", "auto") "," TAG("split-bytes", "%u")),
                         draw_below(shop, 150));
    } else if (!shop->is_stopping) {
        api_client_write(client, "Scan", "{" TABLE ",%s,'Limit':%u%s}", kinds[shop->scans % 4],
                         1 + draw_below(shop, 30), shop->start_key);
    }
}

static void keep_start_key(struct shop *shop, const struct json_value *key) {
    struct buffer text = {0};
    json_item(&(struct json){.output = &text}, VIEW("ExclusiveStartKey"),
              item_from_json(&(struct item_reader){.arena = &shop->model.arena}, key));
    (void)snprintf(shop->start_key, NAME_SIZE, ",%.*s", (int)buffer_size(&text), (const char *)buffer_view(&text).data);
    buffer_release(&text);
}

static void pager_take(struct api_client *client, const struct api_answer *answer) {
    struct shop *shop = CONTAINER_OF(client, struct shop, pager);
    if (shop->wants_growth) { /* it is rejected while a member is old, or has not been met */
        api_client_expect(client, answer, "ValidationException");
        shop->wants_growth = answer->outcome != CALL_ACCEPTED;
        return;
    }
    api_client_expect(client, answer, "");
    if (answer->outcome != CALL_ACCEPTED) {
        return;
    }
    for (const struct json_value *json = json_at(answer->json, "Items")->first; json != NULL; json = json->next) {
        const int64_t item = json_integer_at(json, "sk.N");
        const uint64_t bit = item >= TABLE_FIRST_CONSTANT && item < TABLE_ITEMS ? UINT64_C(1) << item : 0;
        feature_run_fail(shop->run, (shop->scanned & bit) != 0 ? "dynamodb: a scan returns an item twice" : NULL);
        shop->scanned |= bit;
    }
    if (json_at(answer->json, "LastEvaluatedKey") != NULL) {
        keep_start_key(shop, json_at(answer->json, "LastEvaluatedKey"));
        return;
    }
    const bool has_all = __builtin_popcountll(shop->scanned) == TABLE_ITEMS - TABLE_FIRST_CONSTANT;
    feature_run_fail(shop->run, has_all ? NULL : "dynamodb: a scan misses an unchanged item");
    shop->scans++;
    shop->scanned = 0;
    shop->start_key[0] = '\0';
}

/* ---- the operator changes the schema, without waiting for earlier changes to finish ---- */

static void operator_ask(struct api_client *client) {
    struct shop *shop = CONTAINER_OF(client, struct shop, operator_client);
    if (shop->is_stopping) {
        return;
    }
    shop->changes_ttl = draw_below(shop, 3) == 0;
    if (shop->changes_ttl) {
        api_client_write(client, "UpdateTimeToLive",
                         "{" TABLE ",'TimeToLiveSpecification':{'AttributeName':'expires','Enabled':%s}}",
                         shop->has_ttl ? "false" : "true");
    } else if (!shop->has_late_index) {
        api_client_write(client, "UpdateTable",
                         "{" TABLE ",'AttributeDefinitions':[%s],'GlobalSecondaryIndexUpdates':[{'Create':{"
                         "'IndexName':'by_h','KeySchema':[%s],'Projection':{'ProjectionType':'KEYS_ONLY'}}}]}",
                         DEFINE("h", "S"), HASH_KEY("h"));
    } else if (draw_below(shop, 3) == 0) {
        api_client_write(client, "UpdateTable",
                         "{" TABLE ",'GlobalSecondaryIndexUpdates':[{'Delete':{'IndexName':'by_h'}}]}");
    }
}

/* A rejection means that the change has been made already, or that the index is still being deleted. */
static void operator_take(struct api_client *client, const struct api_answer *answer) {
    struct shop *shop = CONTAINER_OF(client, struct shop, operator_client);
    api_client_expect(client, answer,
                      !shop->changes_ttl && shop->has_late_index ? "ResourceNotFoundException" : "ValidationException");
    *(shop->changes_ttl ? &shop->has_ttl : &shop->has_late_index) ^= answer->outcome <= CALL_REJECTED;
}

/* ---- the tenant reuses a table's name, so that the nodes' caches have definitions of deleted tables ---- */

static void tenant_ask(struct api_client *client) {
    struct shop *shop = CONTAINER_OF(client, struct shop, tenant);
    const enum tenant_step step = (enum tenant_step)(shop->tenant_steps % TENANT_STEPS);
    if (step == TENANT_CREATES) {
        if (!shop->is_stopping) {
            api_client_write(client, "CreateTable",
                             "{'TableName':'rented','AttributeDefinitions':[%s],'KeySchema':[%s]," BUCKETS_AND_BILLING
                             "}",
                             DEFINE("k", "N"), HASH_KEY("k"), 2U);
        }
    } else if (step == TENANT_PUTS) {
        api_client_write(client, "PutItem", "{'TableName':'rented','Item':{'k':{'N':'1'},'step':{'N':'%u'}}}",
                         shop->tenant_steps);
    } else if (step == TENANT_DELETES) {
        api_client_write(client, "DeleteTable", "{'TableName':'rented'}");
    } else {
        api_client_write(client, "GetItem", "{'TableName':'rented','Key':{'k':{'N':'1'}},'ConsistentRead':true}");
    }
}

/* A deletion is repeated until the table is not found. */
static void tenant_take(struct api_client *client, const struct api_answer *answer) {
    struct shop *shop = CONTAINER_OF(client, struct shop, tenant);
    const enum tenant_step step = (enum tenant_step)(shop->tenant_steps % TENANT_STEPS);
    if (step == TENANT_DELETES) {
        const bool is_gone = view_equal(answer->error, VIEW("ResourceNotFoundException"));
        api_client_expect(client, answer, is_gone ? "ResourceNotFoundException" : "ResourceInUseException");
        shop->tenant_steps += is_gone ? 1 : 0;
        return;
    }
    api_client_expect(client, answer, step == TENANT_CREATES ? "ResourceInUseException" : "");
    if (answer->outcome == CALL_ACCEPTED &&
        json_integer_at(answer->json, "Item.step.N") != (step == TENANT_FINDS_ITEM ? shop->tenant_steps - 1 : 0)) {
        feature_run_fail(shop->run, "dynamodb: a new table has lost its item, or has that of a deleted table");
    }
    shop->tenant_steps += answer->outcome <= CALL_REJECTED ? 1 : 0;
}

static void flusher_ask(struct line_client *client, struct buffer *request) {
    const uint32_t draw = draw_below(CONTAINER_OF(client, struct shop, flusher), 64);
    buffer_append_view(request, draw == 0 ? VIEW("FLUSHALL\n") : draw == 1 ? VIEW("FLUSHDB\n") : VIEW("PING\n"));
}

static void flusher_take(struct line_client *client, const struct resp_reply *reply) {
    (void)client;
    (void)reply;
}

/* ---- the clerk ---- */

static void clerk_ask(struct api_client *client) {
    struct shop *shop = CONTAINER_OF(client, struct shop, clerk);
    if (shop->clerk_reply == NULL) {
        api_client_write(client, shop->clerk_operation, "%s", shop->clerk_body);
    }
}

static void clerk_take(struct api_client *client, const struct api_answer *answer) {
    struct shop *shop = CONTAINER_OF(client, struct shop, clerk);
    api_client_expect(client, answer, "ExpiredIteratorException");
    if (answer->outcome <= CALL_REJECTED) {
        (void)json_value_parse(arena_copy(&shop->model.arena, answer->text), SIZE_MAX, &shop->model.arena,
                               &shop->clerk_reply);
    }
}

/* Repeats the call whose body is in `clerk_body` until it succeeds. Returns NULL if the run has failed. */
static const struct json_value *clerk_call(struct shop *shop, const char *operation) {
    struct world *world = &shop->run->world;
    const struct instant limit = instant_after_ms(world->now, RECOVERY_S * UINT64_C(1000));
    shop->clerk_operation = operation;
    shop->clerk_reply = NULL;
    api_client_start(&shop->clerk);
    while (shop->clerk_reply == NULL && world->now.ns < limit.ns && !world->failed) {
        world_run(world, instant_after_ms(world->now, shop->clerk.think_ms));
    }
    api_client_stop(&shop->clerk);
    feature_run_fail(shop->run,
                     shop->clerk_reply == NULL ? "liveness: a healthy cluster does not serve a table" : NULL);
    return world->failed ? NULL : shop->clerk_reply;
}

#define CLERK_CALL(shop, operation, ...)                                                                               \
    ((void)snprintf((shop)->clerk_body, sizeof((shop)->clerk_body), __VA_ARGS__), clerk_call((shop), (operation)))

/* Makes the call that was written with api_client_write(). */
static const struct json_value *clerk_call_written(struct shop *shop) {
    const struct view body = buffer_view(&shop->clerk.body);
    return CLERK_CALL(shop, shop->clerk.operation, "%.*s", (int)body.size, (const char *)body.data);
}

static void open_stream(struct shop *shop, const struct json_value *created) {
    char *arn = shop->arn;
    keep_text(shop, json_at(created, "TableDescription.LatestStreamArn"), arn);
    const struct json_value *shards =
        json_at(CLERK_CALL(shop, "DescribeStream", "{'StreamArn':'%s'}", arn), "StreamDescription.Shards");
    shop->shard_count = shop->bucket_count;
    const struct json_value *shard = shards != NULL ? shards->first : NULL;
    for (uint32_t bucket = 0; bucket < shop->bucket_count; bucket++, shard = shard != NULL ? shard->next : NULL) {
        char *shard_id = shop->positions[bucket].shard_id;
        keep_text(shop, json_at(shard, "ShardId"), shard_id);
        const struct json_value *reply =
            CLERK_CALL(shop, "GetShardIterator", "{'StreamArn':'%s','ShardId':'%s','ShardIteratorType':'%s'}", arn,
                       shard_id, draw_below(shop, 2) == 0 ? "LATEST" : "TRIM_HORIZON");
        keep_text(shop, json_at(reply, "ShardIterator"), shop->positions[bucket].iterator);
    }
}

static void put_constant_items(struct shop *shop) {
    for (uint32_t item = TABLE_FIRST_CONSTANT; item < TABLE_ITEMS; item++) {
        (void)CLERK_CALL(shop, "PutItem",
                         "{" TABLE ",'Item':{" KEY ",'g':{'S':'%u'},'h':{'S':'0'},'l':{'N':'0'},'w':{'N':'%u'}}}",
                         KEY_OF(item), item, table_model_add_write(&shop->model, 1));
    }
}

/* The first table's region becomes the home of all tables, and only the first region has three replicas for sure. */
static void create_table(struct shop *shop) {
    shop->clerk.stays_in_region = true;
    const struct json_value *created = CLERK_CALL(
        shop, "CreateTable",
        "{" TABLE ",'AttributeDefinitions':[%s,%s,%s,%s],'KeySchema':[%s,%s]," BUCKETS_AND_BILLING ","
        "'GlobalSecondaryIndexes':[{'IndexName':'by_g','KeySchema':[%s],'Projection':{'ProjectionType':'ALL'}}],"
        "'LocalSecondaryIndexes':[{'IndexName':'by_l','KeySchema':[%s,%s],'Projection':{'ProjectionType':'ALL'}}],"
        "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_AND_OLD_IMAGES'}}",
        DEFINE("pk", "S"), DEFINE("sk", "N"), DEFINE("g", "S"), DEFINE("l", "N"), HASH_KEY("pk"), SORT_KEY("sk"),
        shop->bucket_count, HASH_KEY("g"), HASH_KEY("pk"), SORT_KEY("l"));
    shop->clerk.stays_in_region = false;
    open_stream(shop, created);
    put_constant_items(shop);
}

/* ---- the audit ---- */

static bool has_text(const struct json_value *json, const char *path, const char *text) {
    json = json_at(json, path);
    return json != NULL && view_equal(json->text, view_of_string(text));
}

static bool is_splitting(const struct json_value *index) {
    const struct json_value *bucket = json_at(index, "GrammeBuckets")->first;
    while (bucket != NULL && !has_text(bucket, "Activity", "splitting")) {
        bucket = bucket->next;
    }
    return bucket != NULL;
}

/* Also finds out what the operator has achieved. */
static bool has_finished_changes(struct shop *shop) {
    const struct json_value *table =
        json_at(CLERK_CALL(shop, "DescribeTable", "{" TABLE ",'GrammeBuckets':true}"), "Table");
    const struct json_value *indexes = json_at(table, "GlobalSecondaryIndexes");
    const struct json_value *ttl =
        json_at(CLERK_CALL(shop, "DescribeTimeToLive", "{" TABLE "}"), "TimeToLiveDescription");
    shop->has_ttl = has_text(ttl, "TimeToLiveStatus", "ENABLED");
    shop->has_late_index = indexes != NULL && indexes->count == 2;
    bool has_finished = indexes != NULL && has_text(table, "TableStatus", "ACTIVE") && !is_splitting(table) &&
                        (shop->has_ttl || has_text(ttl, "TimeToLiveStatus", "DISABLED"));
    for (const struct json_value *index = has_finished ? indexes->first : NULL; index != NULL; index = index->next) {
        has_finished = has_finished && has_text(index, "IndexStatus", "ACTIVE") && !is_splitting(index);
    }
    return has_finished;
}

static bool has_no_expired_items(struct shop *shop) {
    for (shop->shard = 0; shop->shard < shop->shard_count; shop->shard++) {
        for (bool goes_on = shop->needs_shards || is_readable(&shop->positions[shop->shard]); goes_on;) {
            ask_stream(shop, &shop->clerk, 1000);
            goes_on = replay(shop, clerk_call_written(shop));
        }
    }
    return !shop->has_ttl || !table_model_has_expired_items(&shop->model);
}

static bool scan_matches(struct shop *shop, const char *fields, struct view key) {
    const struct json_value *items = json_at(CLERK_CALL(shop, "Scan", "{" TABLE ",%s}", fields), "Items");
    return items != NULL &&
           table_model_matches(&shop->model, items, key, view_equal(key, VIEW("h")), &shop->model.arena);
}

static bool global_indexes_match(struct shop *shop) {
    return scan_matches(shop, "'IndexName':'by_g'", VIEW("g")) &&
           (!shop->has_late_index || scan_matches(shop, "'IndexName':'by_h'", VIEW("h")));
}

static void require(struct shop *shop, bool holds, const char *problem) {
    feature_run_fail(shop->run, holds ? NULL : problem);
}

static void await(struct shop *shop, bool (*holds)(struct shop *shop), const char *problem) {
    for (uint32_t waited = 0; !shop->run->world.failed && !holds(shop); waited++) {
        require(shop, waited < RECOVERY_S, problem);
        feature_run_pass_s(shop->run, 1);
    }
}

/* Each node judges expiry by its own clock, and healing does not set a slow clock right. */
static void await_slowest_clock(struct shop *shop) {
    while (shop->has_ttl && !shop->run->world.failed &&
           cluster_clocks(&shop->run->cluster).slowest_ms / 1000 <= (uint64_t)shop->last_expiry_s) {
        feature_run_pass_s(shop->run, 1);
    }
}

static void audit(struct feature_run *run, void *state) {
    struct shop *shop = state;
    (void)CLERK_CALL(shop, "TagResource", TAG_TABLE(TAG("buckets", "1"))); /* no further split begins */
    await(shop, has_finished_changes, "liveness: a change of a table does not finish");
    await_slowest_clock(shop);
    await(shop, has_no_expired_items, "liveness: an expired item is not deleted");
    feature_run_fail(run, table_model_check_writes(&shop->model));
    require(shop, scan_matches(shop, "'ConsistentRead':true", VIEW("pk")), "dynamodb: a table differs from its stream");
    require(shop, scan_matches(shop, "'IndexName':'by_l','ConsistentRead':true", VIEW("l")),
            "dynamodb: a local index differs from its table");
    await(shop, global_indexes_match, "dynamodb: a global index differs from its table");
    if (!run->world.failed) {
        feature_run_await_equal_replicas(run);
    }
    require(shop, global_indexes_match(shop), "dynamodb: a global index has changed without a write");
    ask_total(&shop->clerk);
    const struct json_value *accounts = clerk_call_written(shop);
    if (accounts != NULL) {
        check_total(shop, accounts);
    }
}

/* ---- the other phases ---- */

/* The pager also reads single replicas, so all must have the constant items first. */
static void prepare(struct feature_run *run, void *state) {
    struct shop *shop = state;
    create_table(shop);
    (void)has_no_expired_items(shop);
    await(shop, global_indexes_match, "dynamodb: a global index differs from its table");
    if (!run->world.failed) {
        feature_run_await_equal_replicas(run);
    }
    if (draw_below(shop, 4) != 0) {
        feature_run_describe(run, " splits");
        shop->wants_growth = true;
    }
}

static void configure(struct feature_run *run, void *state) {
    struct shop *shop = state;
    shop->run = run;
    shop->bucket_count = 1 + draw_below(shop, TABLE_BUCKETS_MAX);
    if (run->options->is_quiet_network || rng_chance(&run->rng, HALF)) {
        run->cluster_options.deadline_ms = 1000; /* the default */
    }
    const uint32_t think_ms = rng_chance(&run->rng, HALF) ? 60 : 200;
    for (struct writer *writer = shop->writers; writer < shop->writers + WRITERS; writer++) {
        *writer = (struct writer){.client = {.run = run, .think_ms = think_ms, .ask = writer_ask, .take = writer_take},
                                  .shop = shop};
    }
    shop->reader = (struct api_client){.run = run, .think_ms = 200, .ask = reader_ask, .take = reader_take};
    shop->pager = (struct api_client){.run = run, .think_ms = 200, .ask = pager_ask, .take = pager_take};
    shop->operator_client = (struct api_client){
        .run = run, .think_ms = 1500, .is_patient = true, .ask = operator_ask, .take = operator_take};
    shop->tenant =
        (struct api_client){.run = run, .think_ms = 300, .is_patient = true, .ask = tenant_ask, .take = tenant_take};
    shop->clerk =
        (struct api_client){.run = run, .think_ms = 20, .is_patient = true, .ask = clerk_ask, .take = clerk_take};
    shop->flusher =
        (struct line_client){.cluster = &run->cluster, .rng = &run->rng, .ask = flusher_ask, .take = flusher_take};
}

static void start(struct feature_run *run, void *state) {
    struct shop *shop = state;
    if (!run->options->is_quiet_network && !run->options->is_linearizable) { /* that feature has an ambush too */
        ambush_start(&shop->ambush, &run->nemesis, NULL, run->options->seed);
        ambush_aim(&shop->ambush, ambushed_steps, sizeof(ambushed_steps) / sizeof(ambushed_steps[0]));
    }
    for (uint32_t i = 0; i < WRITERS; i++) {
        api_client_start(&shop->writers[i].client);
    }
    api_client_start(&shop->reader);
    api_client_start(&shop->pager);
    if (draw_below(shop, 3) != 0) {
        feature_run_describe(run, " schema-changes");
        api_client_start(&shop->operator_client);
    }
    if (draw_below(shop, 3) == 0) {
        feature_run_describe(run, " table-deletions");
        api_client_start(&shop->tenant);
    }
    shop->has_flusher = draw_below(shop, 3) == 0 && run->feature_count == 1; /* other features need their keys */
    if (shop->has_flusher) {
        feature_run_describe(run, " flushes");
        line_client_start(&shop->flusher);
    }
    if (draw_below(shop, 2) == 0) {
        feature_run_describe(run, " backups");
        table_backups_start(&shop->backups, run, VIEW("shop"));
    }
}

/* One wrong clock must not end a token. */
static void excuse_repeated_transfers(struct shop *shop) {
    const struct cluster *cluster = &shop->run->cluster;
    uint32_t far_clocks = 0;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        far_clocks += imaxabs(node->clock_offset_ms) >= TOKEN_LIFE_MS ? 1 : 0;
    }
    for (const struct writer *writer = shop->writers; far_clocks > 1 && writer < shop->writers + WRITERS; writer++) {
        if (writer->task == TASK_TRANSFER && (writer->goes_on || writer->client.node != NULL)) {
            shop->model.writes[writer->write].may_outlive_token = true;
        }
        if (shop->run->world.now.ns < writer->doubtful_until.ns) {
            shop->model.writes[writer->doubtful_write].may_outlive_token = true;
        }
    }
}

static void watch(struct feature_run *run, void *state, struct node *node, const struct trace_record *record) {
    if (run->cluster.has_had_far_clock) {
        note_stream_clocks(state);
    }
    excuse_repeated_transfers(state);
    ambush_watch(&((struct shop *)state)->ambush, node, record);
}

static void stop_new_tasks(struct feature_run *run, void *state) {
    struct shop *shop = state;
    (void)run;
    ambush_stop(&shop->ambush);
    if (shop->has_flusher) {
        line_client_stop(&shop->flusher);
    }
    shop->is_stopping = true;
}

static bool is_idle(struct shop *shop) {
    bool is_idle = shop->reader.node == NULL && shop->operator_client.node == NULL && shop->tenant.node == NULL &&
                   shop->tenant_steps % TENANT_STEPS == TENANT_CREATES;
    for (uint32_t i = 0; i < WRITERS; i++) {
        is_idle = is_idle && shop->writers[i].client.node == NULL && !shop->writers[i].goes_on;
    }
    return is_idle;
}

static void stop_clients(struct shop *shop) {
    await(shop, is_idle, "liveness: a DynamoDB client cannot finish after healing");
    for (uint32_t i = 0; i < WRITERS; i++) {
        api_client_stop(&shop->writers[i].client);
    }
    api_client_stop(&shop->reader);
    api_client_stop(&shop->pager);
    api_client_stop(&shop->operator_client);
    api_client_stop(&shop->tenant);
}

/* A writer that repeats its request needs room, which small disks have only after their own check. */
static void stop(struct feature_run *run, void *state) {
    struct shop *shop = state;
    if (!run->options->has_small_disks) {
        stop_clients(shop);
    }
    table_backups_stop(&shop->backups);
}

static void check(struct feature_run *run, void *state) {
    if (run->options->has_small_disks) {
        stop_clients(state);
    }
    audit(run, state);
}

static void release(struct feature_run *run, void *state) {
    struct table_model *model = &((struct shop *)state)->model;
    for (size_t i = 0; i < model->write_count; i++) {
        run->result->excuses.granted[EXCUSE_CLOCKS_JUMPED] +=
            model->writes[i].may_outlive_token && model->writes[i].records > model->writes[i].items ? 1 : 0;
    }
    table_model_release(model);
}

const struct feature dynamodb_feature = {
    .name = "dynamodb",
    .state_bytes = sizeof(struct shop),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_BEFORE_FAULTS] = prepare,
               [FEATURE_START] = start,
               [FEATURE_HEALING] = stop_new_tasks,
               [FEATURE_STOP] = stop,
               [FEATURE_CHECK] = check,
               [FEATURE_RELEASE] = release},
    .watch = watch,
};
