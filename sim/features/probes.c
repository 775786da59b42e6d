#include "sim/features/probes.h"

#include <stdio.h>

enum { KEYS = 40, TABLE_THINK_MS = 300 };

/* Each @ stands for a prefix and a random number. */
static const char *const forms[] = {
    "SET @s v\n",
    "GET @s\n",
    "DEL @s\n",
    "SET @s v NX PX 500\n",
    "INCR @n\n",
    "HSET @h f v\n",
    "HGETALL @h\n",
    "RPUSH @q v\n",
    "BLPOP @q 0.02\n",
    "LMOVE @q @q LEFT RIGHT\n",
    "MSET @s v @s v\n",
    "MGET @s @s\n",
    "MULTI\nINCR @n\nHSET @h f v\nEXEC\n",
    "EVAL \"return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])\" 2 @n @n\n",
    "PUBLISH @c v\n",
    "SCAN 0\n",
    "DBSIZE\n",
};

static void note_success(struct probe *probe) {
    probe->successes++;
    probe->run->result->ok++;
}

static void note_failure(struct probe *probe, struct instant sent, const char *keys, const char *request,
                         struct view error) {
    probe->failures++;
    probe->run->result->failed++;
    if (sent.ns >= probe->failure_sent.ns) {
        probe->failure_sent = sent;
        (void)snprintf(probe->failure, sizeof(probe->failure), "%.*s on %s, sent at %.6f: %.*s",
                       (int)view_find(view_of_string(request), '\n'), request, keys, (double)sent.ns / 1e9,
                       (int)error.size, (const char *)error.data);
    }
}

/* ---- Redis ---- */

static void ask(struct line_client *client, struct buffer *request) {
    struct probe_connection *connection = CONTAINER_OF(client, struct probe_connection, client);
    char key[PROBE_TEXT_SIZE];
    connection->sent = client->cluster->world->now;
    connection->form = forms[rng_below(client->rng, sizeof(forms) / sizeof(forms[0]))];
    for (const char *at = connection->form; *at != '\0'; at++) {
        if (*at == '@') {
            (void)snprintf(key, sizeof(key), "%s%u", connection->prefix, (unsigned)rng_below(client->rng, KEYS));
        }
        buffer_append_view(request, *at == '@' ? view_of_string(key) : view_of(at, 1));
    }
}

static void take(struct line_client *client, const struct resp_reply *reply) {
    const struct probe_connection *connection = CONTAINER_OF(client, struct probe_connection, client);
    if (reply != NULL && reply->kind == RESP_REPLY_ARRAY && reply->count > 0) {
        reply = &reply->items[0];
    }
    if (reply == NULL || reply->kind == RESP_REPLY_ERROR) {
        note_failure(connection->probe, connection->sent, connection->prefix, connection->form,
                     reply != NULL ? reply->text : VIEW("INDOUBT, or no reply"));
    } else {
        note_success(connection->probe);
    }
}

/* ---- DynamoDB ---- */

#define TABLE "'TableName':'probes'"
#define KEY   "{'k':{'N':'%u'}}"

static void call_table(struct api_client *client) {
    struct probe *probe = CONTAINER_OF(client, struct probe, table_client);
    const unsigned key = (unsigned)rng_below(&client->run->rng, KEYS);
    const uint64_t kind = rng_below(&client->run->rng, 4);
    probe->table_call_sent = client->run->world.now;
    if (!probe->has_table) {
        api_client_write(client, "CreateTable",
                         "{" TABLE ",'AttributeDefinitions':[{'AttributeName':'k','AttributeType':'N'}],"
                         "'KeySchema':[{'AttributeName':'k','KeyType':'HASH'}],"
                         "'Tags':[{'Key':'gramme:buckets','Value':'8'}],'BillingMode':'PAY_PER_REQUEST'}");
    } else if (kind == 0) {
        api_client_write(client, "PutItem", "{" TABLE ",'Item':" KEY "}", key);
    } else if (kind == 1) {
        api_client_write(client, "TransactWriteItems",
                         "{'TransactItems':[{'Put':{" TABLE ",'Item':" KEY "}},{'Delete':{" TABLE ",'Key':" KEY "}}]}",
                         key, key + 1);
    } else {
        api_client_write(client, "GetItem", "{" TABLE ",'Key':" KEY ",'ConsistentRead':%s}", key,
                         kind == 2 ? "true" : "false");
    }
}

static void take_answer(struct api_client *client, const struct api_answer *answer) {
    struct probe *probe = CONTAINER_OF(client, struct probe, table_client);
    if (answer->outcome == CALL_ACCEPTED || view_equal(answer->error, VIEW("ResourceInUseException"))) {
        probe->has_table = true;
        note_success(probe);
    } else {
        note_failure(probe, probe->table_call_sent, "a table", client->operation, answer->text);
    }
}

void probe_start(struct probe *probe, struct feature_run *run, struct node *node) {
    probe->run = run;
    probe->table_client = (struct api_client){.run = run,
                                              .think_ms = TABLE_THINK_MS,
                                              .patience_ms = PROBE_PATIENCE_MS,
                                              .only_node = node,
                                              .ask = call_table,
                                              .take = take_answer};
    api_client_start(&probe->table_client);
    for (uint32_t i = 0; i < PROBE_CONNECTIONS; i++) {
        probe->connections[i] = (struct probe_connection){.client = {.cluster = &run->cluster,
                                                                     .rng = &run->rng,
                                                                     .only_node = node,
                                                                     .patience_ms = PROBE_PATIENCE_MS,
                                                                     .ask = ask,
                                                                     .take = take},
                                                          .probe = probe,
                                                          .prefix = i % 2 == 0 ? PROBE_EVENTUAL : PROBE_LINEARIZABLE};
        line_client_start(&probe->connections[i].client);
    }
}

void probe_stop(struct probe *probe) {
    api_client_stop(&probe->table_client);
    for (uint32_t i = 0; i < PROBE_CONNECTIONS; i++) {
        line_client_stop(&probe->connections[i].client);
    }
}
