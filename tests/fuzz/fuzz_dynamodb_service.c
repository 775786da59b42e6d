/* Whole DynamoDB requests on a cluster of three nodes. Each line of the input is an operation, a space and a body, and
 * must get a reply in JSON. The table `tab` exists at first. A line that begins with a digit is the message of one of
 * the programs in tables/programs.h or global/exchange.h instead, without the schema, as if another node had sent it.
 * After the digit 8, it is a call of tables/indexes/delivery.h.
 *
 * A new cluster is slow to start, so one serves many inputs. A finding may therefore need some inputs before it. */
#include "dynamodb/request/json_value.h"
#include "dynamodb/service.h"
#include "items/text.h"
#include "tables/programs.h"

#include "../unit/api/tiny_cluster.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { INPUTS_PER_CLUSTER = 1000, LINES_MAX = 16, PATIENCE_MS = 60 * 1000, PROGRAMS = 8 };

#define CREATION                                                                                                       \
    "CreateTable {'TableName':'tab','BillingMode':'PAY_PER_REQUEST','Tags':[{'Key':'gramme:buckets','Value':'2'}],"    \
    "'AttributeDefinitions':[{'AttributeName':'p','AttributeType':'S'},{'AttributeName':'s','AttributeType':'N'},"     \
    "{'AttributeName':'g','AttributeType':'B'}],"                                                                      \
    "'KeySchema':[{'AttributeName':'p','KeyType':'HASH'},{'AttributeName':'s','KeyType':'RANGE'}],"                    \
    "'GlobalSecondaryIndexes':[{'IndexName':'gsi','KeySchema':[{'AttributeName':'g','KeyType':'HASH'}],"               \
    "'Projection':{'ProjectionType':'KEYS_ONLY'}}],'LocalSecondaryIndexes':[{'IndexName':'lsi','KeySchema':["          \
    "{'AttributeName':'p','KeyType':'HASH'},{'AttributeName':'g','KeyType':'RANGE'}],"                                 \
    "'Projection':{'ProjectionType':'ALL'}}],"                                                                         \
    "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_AND_OLD_IMAGES'}}"

static struct tiny_cluster *cluster;
static struct service *services[TINY_NODES];
static struct arena arena;
static bool is_answered;

static bool may_do_anything(void *self, const struct dynamodb_right *right) {
    (void)self;
    (void)right;
    return true;
}

static void on_reply(void *self, int status, struct view text) {
    const struct json_value *json;
    (void)self;
    ENSURE(json_value_parse(text, SIZE_MAX, &arena, &json) == NULL);
    ENSURE((status == 200) == (json_value_field(json, VIEW("__type")) == NULL));
    is_answered = true;
}

static void on_result(void *self, uint64_t token, const struct result *result) {
    (void)self;
    (void)token;
    (void)result;
    is_answered = true;
}

static void call(struct view line) {
    const size_t space = view_find(line, ' ');
    const struct api_request request = {.target = FORMAT(&arena, "DynamoDB_20120810.%", view_slice(line, 0, space)),
                                        .body = view_slice(line, space, line.size - space)};
    (void)service_call(services[0], &request, &(struct api_caller){.may = may_do_anything, .reply = on_reply});
}

/* The programs get a table of their own, so that the rows which they make up do not reach the requests. */
static void submit_program(struct view line) {
    static const struct core_client client = {.complete = on_result};
    const enum table_program program = (enum table_program)(PROGRAM_ACTIONS + (line.data[0] - '0') % PROGRAMS);
    const struct key_attribute key = {.name = VIEW("p"), .type = ATTRIBUTE_STRING};
    struct table_index indexes[] = {
        {.kind = INDEX_PRIMARY, .keys = {key}, .key_count = 1, .partition_key_count = 1},
        {.kind = INDEX_GLOBAL, .id = 1, .keys = {key}, .key_count = 1, .partition_key_count = 1, .added_in = 1}};
    struct table_replica members[] = {{.bucket_count = 1, .phase = REPLICA_ACTIVE},
                                      {VIEW("west"), .id = 1, .bucket_count = 1, .phase = REPLICA_ACTIVE}};
    const struct table table = {.bucket_count = 1,
                                .replicas = {.resync = 1,
                                             .members = members,
                                             .count = line.size % 2 == 0 && program != PROGRAM_EXCHANGE ? 0 : 2},
                                .version = 1,
                                .rebuilt_in = 1,
                                .indexes = indexes,
                                .index_count = 2,
                                .stream.is_enabled = true,
                                .ttl_attribute = VIEW("t")};
    const struct view bucket = bucket_key(&table, &indexes[0], 0, &arena);
    struct buffer text = {0};
    write_bytes(&text, program == PROGRAM_ACTIONS ? VIEW("\0\1") : VIEW(""));
    if (program <= PROGRAM_UPKEEP || program == PROGRAM_EXCHANGE) {
        write_sized(&text, table_encode_schema(&table, &arena));
    }
    write_bytes(&text, view_slice(line, 1, line.size - 1));
    struct operation operation = program_operation(program, arena_adopt(&arena, &text), &bucket, 1, &arena);
    if (line.data[0] == '8') {
        operation = (struct operation){.kind = OPERATION_CALL, .key = bucket, .value = view_from(line, 1)};
    }
    operation.deadline_ms = 1000;
    core_submit(cluster->nodes[0].shard, &client, &operation, 0);
}

static void run_line(struct view line) {
    is_answered = false;
    shard_begin_client_step(cluster->nodes[0].shard, cluster->moment);
    (line.size > 0 && line.data[0] >= '0' && line.data[0] <= '9' ? submit_program : call)(line);
    shard_end_client_step(cluster->nodes[0].shard);
    for (uint32_t waited = 0; !is_answered; waited++) {
        ENSURE(waited < PATIENCE_MS);
        tiny_cluster_run(cluster, 1);
    }
    arena_reset(&arena);
}

static void replace_cluster(void) {
    for (uint32_t i = 0; cluster != NULL && i < TINY_NODES; i++) {
        shard_stop(cluster->nodes[i].shard);
        service_free(services[i]);
        shard_free(cluster->nodes[i].shard);
        cluster->nodes[i].shard = NULL;
    }
    if (cluster != NULL) {
        tiny_cluster_free(cluster);
    }
    cluster = tiny_cluster_new();
    for (uint32_t i = 0; i < TINY_NODES; i++) {
        services[i] = service_new(cluster->nodes[i].shard, NULL, true);
    }
}

/* It fails harmlessly if no input has deleted the table. */
static void create_table(void) {
    char line[] = CREATION;
    for (size_t i = 0; i < sizeof(line); i++) {
        line[i] = (char)(line[i] == '\'' ? '"' : line[i]);
    }
    run_line(view_of_string(line));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static uint32_t inputs;
    struct reader reader = reader_of(view_of(data, size));
    if (inputs++ % INPUTS_PER_CLUSTER == 0) {
        replace_cluster();
    }
    create_table();
    for (uint32_t line = 0; line < LINES_MAX && reader_left(&reader) > 0; line++) {
        run_line(read_bytes(&reader, view_find(view_slice(reader.bytes, reader.position, reader_left(&reader)), '\n')));
        (void)read_u8(&reader);
    }
    return 0;
}
