#include "sim/overload/requests.h"

#include <stdio.h>

#define FILLER "vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"
#define MARK   OVERLOAD_MARK "#."
#define HEAVY  "'TableName':'load0'"
#define QUIET  "'TableName':'load1'"

enum { ITEM_COLLECTIONS = 4, NUMBER_SIZE = 24 };

/* The linearizable keys make every partition elect its first leader. */
const struct request_form fill_keys = {.name = "SET",
                                       .head = "SET wide# " FILLER "\nSET " OVERLOAD_LINEARIZABLE "# v\n"};
const struct request_form create_table = {
    .name = "CreateTable",
    .operation = "CreateTable",
    .head = "{'TableName':'load#','BillingMode':'PAY_PER_REQUEST','Tags':[{'Key':'gramme:buckets','Value':'8'}],"
            "'AttributeDefinitions':[{'AttributeName':'p','AttributeType':'N'},"
            "{'AttributeName':'s','AttributeType':'N'}],"
            "'KeySchema':[{'AttributeName':'p','KeyType':'HASH'},{'AttributeName':'s','KeyType':'RANGE'}]}"};
const struct request_form fill_table = {
    .name = "PutItem",
    .operation = "PutItem",
    .head = "{" HEAVY ",'Item':{'p':{'N':'@'},'s':{'N':'#'},'v':{'S':'" FILLER FILLER FILLER FILLER FILLER "'}}}",
    .keys = ITEM_COLLECTIONS};

const struct request_form wide_mget = {
    .name = "MGET", .head = "MGET", .part = " wide@", .tail = "\n", .parts = 60, .keys = FILL_KEYS_REQUESTS};
const struct request_form linearizable_mset = {.name = "MSET",
                                               .head = "MSET",
                                               .part = " " OVERLOAD_LINEARIZABLE "#.% " MARK,
                                               .tail = "\n",
                                               .parts = 4,
                                               .is_marked = true};
const struct request_form table_query = {
    .name = "Query",
    .operation = "Query",
    .head = "{" HEAVY ",'KeyConditionExpression':'p = :p','ExpressionAttributeValues':{':p':{'N':'@'}}}",
    .keys = ITEM_COLLECTIONS};
const struct request_form table_scan = {.name = "Scan", .operation = "Scan", .head = "{" HEAVY "}"};
const struct request_form table_batch = {.name = "BatchWriteItem",
                                         .operation = "BatchWriteItem",
                                         .head = "{'RequestItems':{'load0':[",
                                         .part = "{'PutRequest':{'Item':{'p':{'N':'1#%'},'s':{'N':'0'},'v':{'S':'" MARK
                                                 "'}}}}",
                                         .separator = ",",
                                         .tail = "]}}",
                                         .parts = 6,
                                         .is_marked = true};

const struct request_form write_pipeline = {
    .name = "HSET-pipeline", .part = "HSET bulk@ f " FILLER "\n", .parts = 150, .keys = 500};
const struct request_form linearizable_pipeline = {
    .name = "SET-pipeline", .part = "SET " OVERLOAD_LINEARIZABLE "bulk@ " FILLER "\n", .parts = 100, .keys = 500};
const struct request_form read_pipeline = {
    .name = "GET-pipeline", .part = "GET wide@\n", .parts = 300, .keys = FILL_KEYS_REQUESTS};

const struct request_form quiet_forms[QUIET_FORMS] = {
    {.name = "GET", .head = "GET count@\n", .keys = 20},
    {.name = "INCR", .head = "INCR count@\n", .keys = 20},
    {.name = "LPOP", .head = "RPUSH jobs@ #\nLPOP jobs@\n", .keys = 6},
    {.name = "SET", .head = "SET " OVERLOAD_LINEARIZABLE "@ #\n", .keys = 20},
    {.name = "PutItem", .operation = "PutItem", .head = "{" QUIET ",'Item':{'p':{'N':'@'},'s':{'N':'0'}}}", .keys = 20},
};

static void append_number(struct buffer *output, size_t number) {
    char text[NUMBER_SIZE];
    buffer_append(output, text, (size_t)snprintf(text, sizeof(text), "%zu", number));
}

static void expand(const struct request_form *form, const char *text, uint32_t number, uint32_t part,
                   struct buffer *output) {
    for (; text != NULL && *text != '\0'; text++) {
        if (*text == '#' || *text == '%') {
            append_number(output, *text == '#' ? number : part);
        } else if (*text == '@') {
            append_number(output, (number * (form->parts + 1) + part) % form->keys);
        } else {
            buffer_append_byte(output, *text == '\'' ? '"' : (uint8_t)*text);
        }
    }
}

/* A node does not check the signature of an unknown key, and takes its client for the user `default`. */
static void write_http_head(const char *operation, size_t body_bytes, struct buffer *output) {
    buffer_append_string(output, "POST / HTTP/1.1\r\nHost: node\r\nX-Amz-Date: 20260101T000000Z\r\n"
                                 "Authorization: AWS4-HMAC-SHA256 Credential=sim/20260101/local/dynamodb/aws4_request, "
                                 "SignedHeaders=host, Signature=0\r\nX-Amz-Target: DynamoDB_20120810.");
    buffer_append_string(output, operation);
    buffer_append_string(output, "\r\nContent-Length: ");
    append_number(output, body_bytes);
    buffer_append_string(output, "\r\n\r\n");
}

uint32_t request_form_write(const struct request_form *form, uint32_t number, struct buffer *output) {
    struct buffer body = {0};
    uint32_t lines = 0;
    expand(form, form->head, number, 0, &body);
    for (uint32_t part = 0; part < form->parts; part++) {
        expand(form, part > 0 ? form->separator : NULL, number, part, &body);
        expand(form, form->part, number, part, &body);
    }
    expand(form, form->tail, number, 0, &body);
    if (form->operation != NULL) {
        write_http_head(form->operation, buffer_size(&body), output);
    }
    buffer_append_view(output, buffer_view(&body));
    for (struct view rest = buffer_view(&body); rest.size > 0; lines++) {
        (void)view_take_until(&rest, '\n');
    }
    buffer_release(&body);
    return lines;
}
