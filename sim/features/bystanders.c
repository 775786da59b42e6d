#include "sim/features/bystanders.h"

#include "base/heap.h"
#include "sim/features/probes.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { KEYSPACES = 2, CLIENTS_PER_NODE = 4, COUNTERS = 6, TABLE_ITEMS = 4, TEXT_SIZE = 400, DRAIN_S_MAX = 10 };
enum { CLIENTS_MAX = CLIENTS_PER_NODE * SIM_NODES_MOST, FIRST_TABLE_KEY = 1000 };

/* What the victim's clients add, so that the low bits of a total are the bystanders' alone. */
enum { VICTIM_AMOUNT = 1 << 24 };

/* An element of a queue or a cart, named by its index. The victim's clients add only element 0. */
struct element {
    uint32_t owner; /* the only client that removes it */
    bool is_queued;
    uint32_t sightings; /* how often it was popped, removed from its cart, or found by the audit */
};

struct bystander {
    struct line_client client;
    struct bystanders *all;
    uint32_t index;
    uint32_t keyspace;
    struct instant sent;
    bool is_popping;
    uint32_t in_cart; /* the element that it has added last, unless it has removed that; or 0 */
    char request[TEXT_SIZE];
};

struct table_bystander {
    struct api_client client;
    struct bystanders *all;
    struct instant sent;
};

struct bystanders {
    struct feature_run *run;
    struct node *victim;
    uint32_t number;
    bool is_draining;
    uint32_t client_count, node_count;
    struct bystander clients[CLIENTS_MAX];
    struct table_bystander table_clients[SIM_NODES_MOST];
    /* A bystander's error fails the run, so these count requests when they are sent. */
    int64_t strings[KEYSPACES][COUNTERS], fields[KEYSPACES][COUNTERS], items[TABLE_ITEMS];
    struct buffer elements;
    uint64_t longest_wait_ns;
    char slowest[2 * TEXT_SIZE];
    uint32_t audited; /* replies of the present part of the audit */
};

static const char *const prefixes[KEYSPACES] = {PROBE_EVENTUAL, PROBE_LINEARIZABLE};

__attribute__((format(printf, 2, 3))) static void fail(const struct bystanders *all, const char *format, ...) {
    char text[2 * TEXT_SIZE] = "G35: ";
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + strlen(text), sizeof(text) - strlen(text), format, arguments);
    va_end(arguments);
    feature_run_fail(all->run, text);
}

static uint32_t element_count(const struct bystanders *all) {
    return (uint32_t)(buffer_size(&all->elements) / sizeof(struct element));
}

static struct element *element_at(const struct bystanders *all, uint32_t index) {
    return (struct element *)(void *)all->elements.data + index;
}

static uint32_t add_element(struct bystanders *all, struct element element) {
    buffer_append_view(&all->elements, view_of(&element, sizeof(element)));
    return element_count(all) - 1;
}

static void note_sighting(struct bystanders *all, struct view name) {
    int64_t index;
    if (!view_to_int64(name, &index) || index < 0 || index >= element_count(all)) {
        fail(all, "nobody has added the element %.*s", (int)name.size, (const char *)name.data);
    } else {
        element_at(all, (uint32_t)index)->sightings++;
    }
}

static void note_wait(struct bystanders *all, struct instant sent, const char *request) {
    const uint64_t wait_ns = all->run->world.now.ns - sent.ns;
    all->run->result->ok++;
    if (wait_ns > all->longest_wait_ns) {
        all->longest_wait_ns = wait_ns;
        (void)snprintf(all->slowest, sizeof(all->slowest), "sent at %.6f: %s", (double)sent.ns / 1e9, request);
    }
}

/* ---- Redis ---- */

/* Each @ in the format stands for the start of a key. */
__attribute__((format(printf, 3, 4))) static void say(const struct bystander *bystander, struct buffer *request,
                                                      const char *format, ...) {
    char text[TEXT_SIZE];
    char prefix[TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (void)snprintf(prefix, sizeof(prefix), "%s%u:", prefixes[bystander->keyspace], bystander->all->number);
    for (const char *at = text; *at != '\0'; at++) {
        buffer_append_view(request, *at == '@' ? view_of_string(prefix) : view_of(at, 1));
    }
}

static bool is_victim(const struct bystander *bystander) {
    return bystander->client.only_node == bystander->all->victim;
}

static uint32_t count_one(const struct bystander *bystander, int64_t totals[KEYSPACES][COUNTERS]) {
    const uint32_t counter = (uint32_t)rng_below(bystander->client.rng, COUNTERS);
    totals[bystander->keyspace][counter] += is_victim(bystander) ? 0 : 1;
    return counter;
}

static void ask_increment(struct bystander *bystander, struct buffer *request) {
    struct bystanders *all = bystander->all;
    const int amount = is_victim(bystander) ? VICTIM_AMOUNT : 1;
    const uint64_t form = rng_below(bystander->client.rng, 7);
    const uint32_t first = count_one(bystander, form == 0 ? all->fields : all->strings);
    if (form == 0) {
        say(bystander, request, "HINCRBY @h%u f %d\n", first, amount);
    } else if (form == 1) {
        say(bystander, request, "INCRBY @n%u %d\n", first, amount);
    } else if (form == 2) {
        say(bystander, request, "EVAL \"return redis.call('INCRBY', KEYS[1], %d)\" 1 @n%u\n", amount, first);
    } else if (form == 3) {
        say(bystander, request, "MULTI\nINCRBY @n%u %d\nEXPIRE @n%u 9000\nEXEC\n", first, amount, first);
    } else if (form == 4) {
        say(bystander, request, "MULTI\nINCRBY @n%u %d\nHINCRBY @h%u f %d\nEXEC\n", first, amount,
            count_one(bystander, all->fields), amount);
    } else {
        say(bystander, request, "INCRBY @n%u %d\n", first, amount);
        for (uint64_t more = form == 5 ? 1 : 4; more > 0; more--) {
            say(bystander, request, "INCRBY @n%u %d\n", count_one(bystander, all->strings), amount);
        }
    }
}

/* Two clients of an eventually consistent queue may get the same element, so each queue has one reader. */
static void ask_queue(struct bystander *bystander, struct buffer *request) {
    struct bystanders *all = bystander->all;
    const uint64_t form = rng_below(bystander->client.rng, 6);
    if (form < 3 || is_victim(bystander)) {
        const uint32_t owner =
            (uint32_t)rng_below(bystander->client.rng, all->client_count / KEYSPACES) * KEYSPACES + bystander->keyspace;
        say(bystander, request, "RPUSH @q%u %u\n", owner,
            is_victim(bystander) ? 0 : add_element(all, (struct element){.owner = owner, .is_queued = true}));
    } else if (form == 3) {
        say(bystander, request, "LMOVE @q%u @moved%u LEFT RIGHT\n", bystander->index, bystander->index);
    } else {
        say(bystander, request, form == 4 ? "LPOP @q%u\n" : "BRPOP @q%u 0.01\n", bystander->index);
        bystander->is_popping = true;
    }
}

/* An addition that only the victim had would come back with its disk, after the removal. */
static void ask_cart(struct bystander *bystander, struct buffer *request) {
    struct bystanders *all = bystander->all;
    const uint32_t cart = bystander->index / CLIENTS_PER_NODE % 2;
    if (bystander->in_cart != 0 && rng_below(bystander->client.rng, 4) != 0) {
        say(bystander, request, "HDEL @cart%u %u\n", cart, bystander->in_cart);
        element_at(all, bystander->in_cart)->sightings++;
        bystander->in_cart = 0;
    } else {
        bystander->in_cart = is_victim(bystander) ? 0 : add_element(all, (struct element){.owner = bystander->index});
        say(bystander, request, "HSET @cart%u %u v\n", cart, bystander->in_cart);
    }
}

static void ask(struct line_client *client, struct buffer *request) {
    struct bystander *bystander = CONTAINER_OF(client, struct bystander, client);
    const uint64_t kind = rng_below(client->rng, 8);
    bystander->sent = client->cluster->world->now;
    bystander->is_popping = false;
    if (bystander->all->is_draining) {
        return;
    }
    if (kind < 3) {
        ask_increment(bystander, request);
    } else if (kind < 6) {
        ask_queue(bystander, request);
    } else if (kind == 6) {
        ask_cart(bystander, request);
    } else {
        const uint32_t key = (uint32_t)rng_below(client->rng, COUNTERS);
        say(bystander, request, "SET @s%u a\nSET @s%u b\nSET @s%u c\n", key, key, key + key % 2);
    }
    const struct view text = buffer_view(request);
    (void)snprintf(bystander->request, sizeof(bystander->request), "%.*s at node %u", (int)text.size - 1,
                   (const char *)text.data, client->only_node->index);
    for (char *end = bystander->request; (end = strchr(end, '\n')) != NULL;) {
        *end = ';';
    }
}

static void expect_no_error(struct line_client *client, const struct resp_reply *reply) {
    const struct bystander *bystander = CONTAINER_OF(client, struct bystander, client);
    if (is_victim(bystander)) {
        return;
    }
    if (reply == NULL || reply->kind == RESP_REPLY_ERROR) {
        const struct view error = reply != NULL ? reply->text : VIEW("INDOUBT, or no reply");
        fail(bystander->all, "a bystander gets an error: %.*s; sent at %.6f: %s", (int)error.size,
             (const char *)error.data, (double)bystander->sent.ns / 1e9, bystander->request);
    }
    for (size_t i = 0; reply != NULL && i < reply->count; i++) {
        expect_no_error(client, &reply->items[i]);
    }
}

static void take(struct line_client *client, const struct resp_reply *reply) {
    struct bystander *bystander = CONTAINER_OF(client, struct bystander, client);
    expect_no_error(client, reply);
    if (is_victim(bystander) || client->cluster->world->failed) {
        return;
    }
    note_wait(bystander->all, bystander->sent, bystander->request);
    if (bystander->is_popping && reply->kind != RESP_REPLY_NULL) {
        note_sighting(bystander->all, reply->count == 2 ? reply->items[1].text : reply->text);
    }
}

/* ---- DynamoDB ---- */

#define ITEM   "'TableName':'probes','Key':{'k':{'N':'%u'}}"
#define UPDATE ITEM ",'UpdateExpression':'ADD n :n','ExpressionAttributeValues':{':n':{'N':'%d'}}"

static uint32_t table_key(const struct bystanders *all, uint32_t item) {
    return FIRST_TABLE_KEY + all->number * TABLE_ITEMS + item;
}

static void call_table(struct api_client *client) {
    struct table_bystander *bystander = CONTAINER_OF(client, struct table_bystander, client);
    struct bystanders *all = bystander->all;
    const int amount = client->only_node == all->victim ? VICTIM_AMOUNT : 1;
    const uint32_t item = (uint32_t)rng_below(&all->run->rng, TABLE_ITEMS);
    const uint32_t other = (item + 1) % TABLE_ITEMS;
    if (all->is_draining) {
        return;
    }
    bystander->sent = all->run->world.now;
    all->items[item] += amount % VICTIM_AMOUNT;
    if (rng_below(&all->run->rng, 3) != 0) {
        api_client_write(client, "UpdateItem", "{" UPDATE "}", table_key(all, item), amount);
    } else {
        all->items[other] += amount % VICTIM_AMOUNT;
        api_client_write(client, "TransactWriteItems",
                         "{'TransactItems':[{'Update':{" UPDATE "}},{'Update':{" UPDATE "}}]}", table_key(all, item),
                         amount, table_key(all, other), amount);
    }
}

static void take_answer(struct api_client *client, const struct api_answer *answer) {
    struct table_bystander *bystander = CONTAINER_OF(client, struct table_bystander, client);
    if (client->only_node == bystander->all->victim) {
        return;
    }
    if (answer->outcome != CALL_ACCEPTED) {
        fail(bystander->all, "a bystander gets an error: %.*s; sent at %.6f: %s at node %u", (int)answer->text.size,
             (const char *)answer->text.data, (double)bystander->sent.ns / 1e9, client->operation,
             client->only_node->index);
    }
    note_wait(bystander->all, bystander->sent, client->operation);
}

/* ---- the audit ---- */

static void audit_total(const struct bystanders *all, const char *kind, uint32_t index, int64_t total, int64_t wanted) {
    if (total % VICTIM_AMOUNT != wanted) {
        fail(all, "%s %u of episode %u has %" PRId64 " of the bystanders' %" PRId64 " increments", kind, index,
             all->number, total % VICTIM_AMOUNT, wanted);
    }
}

static void ask_audit(struct line_client *client, struct buffer *request) {
    const struct bystander *auditor = CONTAINER_OF(client, struct bystander, client);
    if (auditor->all->audited > 0) {
        return;
    }
    for (uint32_t i = 0; i < COUNTERS; i++) {
        say(auditor, request, "GET @n%u\nHGET @h%u f\n", i, i);
    }
    say(auditor, request, "HKEYS @cart0\nHKEYS @cart1\n");
    for (uint32_t i = auditor->keyspace; i < auditor->all->client_count; i += KEYSPACES) {
        say(auditor, request, "LRANGE @q%u 0 -1\nLRANGE @moved%u 0 -1\n", i, i);
    }
}

static void take_audit(struct line_client *client, const struct resp_reply *reply) {
    const struct bystander *auditor = CONTAINER_OF(client, struct bystander, client);
    struct bystanders *all = auditor->all;
    const uint32_t position = all->audited++;
    int64_t total = 0;
    if (reply == NULL || reply->kind == RESP_REPLY_ERROR) {
        fail(all, "a read fails after the machine has returned");
    } else if (position < 2 * COUNTERS) {
        const int64_t *wanted = (position % 2 == 0 ? all->strings : all->fields)[auditor->keyspace];
        (void)view_to_int64(reply->text, &total);
        audit_total(all, position % 2 == 0 ? "counter" : "hash", position / 2, total, wanted[position / 2]);
    } else {
        for (size_t i = 0; i < reply->count; i++) {
            note_sighting(all, reply->items[i].text);
        }
    }
}

static void call_audit(struct api_client *client) {
    const struct bystanders *all = CONTAINER_OF(client, struct table_bystander, client)->all;
    if (all->audited < TABLE_ITEMS) {
        api_client_write(client, "GetItem", "{" ITEM ",'ConsistentRead':true}", table_key(all, all->audited));
    }
}

static void take_item(struct api_client *client, const struct api_answer *answer) {
    struct bystanders *all = CONTAINER_OF(client, struct table_bystander, client)->all;
    audit_total(all, "table item", all->audited, json_integer_at(answer->json, "Item.n.N"), all->items[all->audited]);
    all->audited++;
}

static bool is_waiting(const struct bystanders *all) {
    bool is_waiting = false;
    for (uint32_t i = 0; i < all->client_count; i++) {
        is_waiting |= all->clients[i].client.replies_left > 0 || all->table_clients[i % all->node_count].client.node;
    }
    return is_waiting;
}

static void await_replies(struct bystanders *all, uint32_t audited_min) {
    enum { STEP_MS = 50, STEPS_MAX = DRAIN_S_MAX * 1000 / STEP_MS };
    struct world *world = &all->run->world;
    for (uint32_t steps = 0; !world->failed && (is_waiting(all) || all->audited < audited_min); steps++) {
        world_run(world, instant_after_ms(world->now, STEP_MS));
        if (steps == STEPS_MAX) {
            fail(all, "a request is not answered after the machine has returned");
        }
    }
}

static void audit(struct bystanders *all) {
    for (struct bystander *auditor = all->clients; auditor < all->clients + KEYSPACES; auditor++) {
        all->audited = 0;
        auditor->client.ask = ask_audit;
        auditor->client.take = auditor->client.take_earlier = take_audit;
        await_replies(all, 1);
        line_client_stop(&auditor->client);
    }
    all->audited = 0;
    all->table_clients[0].client.ask = call_audit;
    all->table_clients[0].client.take = take_item;
    await_replies(all, TABLE_ITEMS);
    for (uint32_t i = 1; i < element_count(all); i++) {
        const struct element *element = element_at(all, i);
        if (element->sightings != 1) {
            fail(all, "element %u of episode %u, in a %s of client %u (%s), counts %u times", i, all->number,
                 element->is_queued ? "queue" : "cart", element->owner, prefixes[element->owner % KEYSPACES],
                 element->sightings);
        }
    }
}

/* ---- an episode ---- */

static void start_clients_of(struct bystanders *all, struct node *node) {
    struct table_bystander *table = &all->table_clients[all->node_count++];
    *table = (struct table_bystander){
        .client = {.run = all->run, .is_patient = true, .only_node = node, .ask = call_table, .take = take_answer},
        .all = all};
    for (uint32_t i = 0; i < CLIENTS_PER_NODE; i++) {
        struct bystander *bystander = &all->clients[all->client_count];
        *bystander = (struct bystander){.client = {.cluster = node->cluster,
                                                   .rng = &all->run->rng,
                                                   .only_node = node,
                                                   .patience_ms = PROBE_PATIENCE_MS,
                                                   .ask = ask,
                                                   .take = take,
                                                   .take_earlier = expect_no_error},
                                        .all = all,
                                        .index = all->client_count++,
                                        .keyspace = i % KEYSPACES};
        line_client_start(&bystander->client);
    }
    table->client.think_ms = 1;
    api_client_start(&table->client);
}

struct bystanders *bystanders_start(struct feature_run *run, struct node *victim, uint32_t number) {
    struct bystanders *all = heap_take_zeroed(sizeof(*all));
    all->run = run;
    all->victim = victim;
    all->number = number;
    (void)add_element(all, (struct element){0});
    for (struct node *node = run->cluster.nodes; node < run->cluster.nodes + run->cluster.node_count; node++) {
        if (node_takes_part(node)) {
            start_clients_of(all, node);
        }
    }
    return all;
}

void bystanders_set_think_ms(struct bystanders *bystanders, uint32_t think_ms) {
    for (uint32_t i = 0; i < bystanders->client_count; i++) {
        bystanders->clients[i].client.think_ms = think_ms;
        bystanders->table_clients[i % bystanders->node_count].client.think_ms = think_ms;
    }
}

void bystanders_limit_waits(struct bystanders *bystanders, uint32_t wait_ms_max) {
    if (bystanders->longest_wait_ns > wait_ms_max * NS_PER_MS) {
        fail(bystanders, "a bystander waits for %" PRIu64 " ms; %s", bystanders->longest_wait_ns / NS_PER_MS,
             bystanders->slowest);
    }
    bystanders->longest_wait_ns = 0;
}

void bystanders_finish(struct bystanders *bystanders) {
    bystanders->is_draining = true;
    await_replies(bystanders, 0);
    feature_run_await_equal_replicas(bystanders->run);
    audit(bystanders);
    for (uint32_t i = 0; i < bystanders->client_count; i++) {
        line_client_stop(&bystanders->clients[i].client);
    }
    for (uint32_t i = 0; i < bystanders->node_count; i++) {
        api_client_stop(&bystanders->table_clients[i].client);
    }
    buffer_release(&bystanders->elements);
    heap_give(bystanders);
}
