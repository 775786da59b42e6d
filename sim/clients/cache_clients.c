#include "sim/clients/cache_clients.h"

#include "replica/replica.h"
#include "shared/shard_state.h"
#include "sim/checkers/final.h"
#include "wire/resp/resp_reader.h"

#include <inttypes.h>
#include <stdio.h>

enum { THINK_MS = 40, PATIENCE_MS = 4000, SHARED_KEYS = 30, LINE_SIZE = 160, ONE_IN_FIVE = 200000 };

static const struct keyspace *keyspace_of(const struct cache_clients *all, const struct cache_key *key) {
    return keyspace_of_key(&all->cluster->keyspaces, view_of_string(key->name));
}

/* The first key of each type is in the default keyspace, which has no policy. */
static void replace_key(struct cache_client *client, struct cache_key *key) {
    size_t index = (size_t)(key - client->keys);
    *key = (struct cache_key){.type = (enum cache_key_type)(index % CACHE_KEY_TYPES)};
    (void)snprintf(key->name, sizeof(key->name), "%s:%u", index < CACHE_KEY_TYPES ? "kept" : "cache",
                   ++client->all->next_number);
}

/* ---- checking ---- */

static void excuse(struct cache_clients *all, struct cache_key *key) {
    key->doubt = key->doubt != EXCUSE_NONE ? key->doubt : EXCUSE_OTHER_REGION;
    all->excuses.granted[key->doubt]++;
    all->excuses.excused_operations++;
}

static void violate(struct cache_clients *all, struct cache_key *key, const char *what, int64_t found) {
    if (key->doubt != EXCUSE_NONE || key->has_remote_delete) {
        excuse(all, key);
    } else if (!all->cluster->world->failed) {
        (void)snprintf(all->violation, sizeof(all->violation),
                       "G24 key %s at %.6f s: %s (found %" PRId64 "; it has the sum %" PRId64 " and %" PRId64 " items)",
                       key->name, (double)all->cluster->world->now.ns / NS_PER_S, what, found, key->sum, key->length);
        all->cluster->world->failed = true;
    }
}

static void check_found(struct cache_clients *all, struct cache_key *key, int64_t found, int64_t expected) {
    const struct keyspace *keyspace = keyspace_of(all, key);
    bool may_be_evicted = keyspace_is_cache(keyspace) && (key->has_ttl || !policy_is_volatile(keyspace->policy));
    if (found != expected && found != 0) {
        violate(all, key, "it has an older value, or only a part", found);
    } else if (found != expected && !may_be_evicted) {
        violate(all, key, "it is gone, although its policy protects it", found);
    }
}

static void clear(struct cache_key *key) {
    key->sum = 0;
    key->length = 0;
    key->has_ttl = false;
    key->has_remote_delete = false;
}

/* Once a write has found the key missing, the old value may not return. */
static void check_written_over(struct cache_clients *all, struct cache_key *key, int64_t found, int64_t expected) {
    check_found(all, key, found, expected);
    if (found == 0) {
        clear(key);
    }
}

static int64_t number_of(const struct resp_reply *reply) {
    int64_t number = 0;
    return reply->kind == RESP_REPLY_BULK && !view_to_int64(reply->text, &number) ? -1 : number;
}

static void check_read(struct cache_clients *all, struct cache_key *key, const struct resp_reply *reply) {
    int64_t sum = number_of(reply);
    for (size_t i = 0; i < reply->count; i++) {
        sum += number_of(&reply->items[i]);
    }
    check_found(all, key, sum, key->sum);
    all->hits += sum != 0 ? 1 : 0;
    all->misses += sum != key->sum ? 1 : 0;
}

static void check_write(struct cache_client *client, struct cache_key *key, int64_t reply) {
    if (key->type == CACHE_STRING) {
        clear(key);
        key->has_ttl = client->verb == CACHE_WRITE;
    } else if (key->type == CACHE_COUNTER) {
        check_written_over(client->all, key, reply - client->number, key->sum);
    } else {
        check_written_over(client->all, key, reply - 1, key->length);
        key->length++;
    }
    key->sum += client->number;
}

static void check_reply(struct cache_client *client, struct cache_key *key, const struct resp_reply *reply) {
    switch (client->verb) {
    case CACHE_READ:
        check_read(client->all, key, reply);
        break;
    case CACHE_WRITE:
    case CACHE_WRITE_FOR_EVER:
        check_write(client, key, reply->integer);
        break;
    case CACHE_DELETE:
        check_found(client->all, key, reply->integer, key->sum != 0);
        clear(key);
        break;
    case CACHE_EXPIRE:
    case CACHE_PERSIST:
        /* A concurrent DEL removes the TTL but not the newer elements, so this reply does not prove the key absent. */
        if (client->verb == CACHE_PERSIST && reply->integer == 0 && key->has_remote_delete) {
            excuse(client->all, key);
            break;
        }
        check_written_over(client->all, key, reply->integer, key->sum != 0);
        key->has_ttl = key->sum != 0 && client->verb == CACHE_EXPIRE;
        break;
    }
}

static void watch_key(struct cache_client *client, struct cache_key *key, const struct trace_record *record) {
    if (record->kind == TRACE_UNREAD) {
        key->doubt = EXCUSE_UNREAD;
    } else {
        if (key->eviction.n != 0 || (client->replies_left > 0 && client->key == key)) {
            key->doubt = EXCUSE_EVICTING_DELETE;
        }
        key->eviction = record->dot;
    }
}

/* A pinned key is evicted by a delete, which is a second writer until it has reached its quorum. */
void cache_clients_watch(struct cache_clients *all, struct node *node, const struct trace_record *record) {
    bool matters = record->kind == TRACE_UNREAD || record->is_eviction;
    for (uint32_t at = 0; matters && at < CACHE_CLIENTS * CACHE_CLIENT_KEYS; at++) {
        struct cache_client *client = &all->clients[at / CACHE_CLIENT_KEYS];
        struct cache_key *key = &client->keys[at % CACHE_CLIENT_KEYS];
        if (view_equal(record->key, view_of_string(key->name))) {
            watch_key(client, key, record);
            key->has_remote_delete |= record->is_eviction && node->region != client->region &&
                                      !final_replicas_agree(all->cluster, node, record->key);
        }
    }
}

/* ---- replies ---- */

static void end_command(struct cache_client *client, bool is_in_doubt) {
    struct cache_clients *all = client->all;
    all->in_doubt += is_in_doubt ? 1 : 0;
    if (is_in_doubt && client->key != NULL && client->verb != CACHE_READ) {
        client->key->doubt = EXCUSE_IN_DOUBT;
    }
    client->replies_left = 0;
    world_schedule(all->cluster->world, &client->next, 1 + rng_below(&all->rng, THINK_MS * NS_PER_MS));
}

static void take_reply(struct cache_client *client, const struct resp_reply *reply) {
    reply = client->is_transaction && reply->count > 0 ? &reply->items[0] : reply;
    bool is_error = reply->kind == RESP_REPLY_ERROR;
    bool is_in_doubt = is_error && view_starts_with(reply->text, VIEW("INDOUBT"));
    world_trace(client->all->cluster->world, "reply for %s: %.*s, %zu items",
                client->key != NULL ? client->key->name : "a shared key", (int)reply->text.size,
                reply->text.size > 0 ? (const char *)reply->text.data : "", reply->count);
    client->all->ok += is_error ? 0 : 1;
    client->all->failed += is_error && !is_in_doubt ? 1 : 0;
    if (!is_error && client->key != NULL) {
        check_reply(client, client->key, reply);
    }
    end_command(client, is_in_doubt);
}

static void on_received(struct sim_session *session, struct view bytes) {
    struct cache_client *client = session->client;
    const struct resp_reply *reply;
    size_t consumed;
    buffer_append_view(&client->input, bytes);
    while (client->replies_left > 0 &&
           resp_read(&(struct resp_reader){0}, buffer_view(&client->input), &client->all->cluster->world->scratch,
                     &consumed, &reply) == RESP_REPLY_READY) {
        if (--client->replies_left == 0) {
            take_reply(client, reply);
        }
        buffer_consume(&client->input, consumed);
    }
}

static void on_ended(struct sim_session *session) {
    struct cache_client *client = session->client;
    if (client->replies_left > 0) {
        end_command(client, true);
    }
}

/* ---- commands ---- */

static void format_command(const struct cache_client *client, const struct cache_key *key, char line[LINE_SIZE]) {
    static const char *const writes[CACHE_KEY_TYPES] = {"SET", "INCRBY", "RPUSH"};
    bool is_list = key->type == CACHE_LIST;
    switch (client->verb) {
    case CACHE_READ:
        (void)snprintf(line, LINE_SIZE, "%s %s%s", is_list ? "LRANGE" : "GET", key->name, is_list ? " 0 -1" : "");
        break;
    case CACHE_WRITE:
    case CACHE_WRITE_FOR_EVER:
        (void)snprintf(line, LINE_SIZE, "%s %s %" PRId64 "%s", writes[key->type], key->name, client->number,
                       key->type == CACHE_STRING && client->verb == CACHE_WRITE ? " EX 100000" : "");
        break;
    case CACHE_EXPIRE:
        (void)snprintf(line, LINE_SIZE, "EXPIRE %s 100000", key->name);
        break;
    case CACHE_DELETE:
    case CACHE_PERSIST:
        (void)snprintf(line, LINE_SIZE, "%s %s", client->verb == CACHE_DELETE ? "DEL" : "PERSIST", key->name);
        break;
    }
}

static struct cache_key *choose_own_key(struct cache_client *client) {
    struct cache_clients *all = client->all;
    struct cache_key *key =
        &client->keys[rng_below(&all->rng, 1 + rng_below(&all->rng, CACHE_CLIENT_KEYS + 6)) % CACHE_CLIENT_KEYS];
    const struct view name = view_of_string(key->name);
    const uint32_t replicas = cluster_has_regions(all->cluster)
                                  ? (uint32_t)__builtin_popcount(cluster_replicas(all->cluster, name))
                                  : all->cluster->options.replica_count;
    /* A delete is still in progress until the replicas of both placements of a move have it. */
    const bool is_being_evicted =
        key->eviction.n != 0 && (ring_phase(all->cluster->ring) != RING_REST ||
                                 final_durable_copies_of_dot(all->cluster, 0, name, key->eviction).owners < replicas);
    if (key->doubt != EXCUSE_NONE || is_being_evicted) {
        replace_key(client, key);
    }
    key->eviction.n = 0;
    return key;
}

/* Most keys soon get a TTL, or a volatile policy would have nothing to evict. */
static enum cache_verb choose_verb(struct rng *rng, const struct cache_key *key) {
    uint64_t draw = rng_below(rng, 40);
    if (draw < 16) {
        return key->sum != 0 && !key->has_ttl && draw < 10 ? CACHE_EXPIRE : CACHE_READ;
    }
    if (draw < 34) {
        return draw == 16 ? CACHE_WRITE_FOR_EVER : CACHE_WRITE;
    }
    return draw < 38 ? CACHE_DELETE : key->has_ttl ? CACHE_PERSIST : CACHE_EXPIRE;
}

static void send_command(struct cache_client *client) {
    struct cache_clients *all = client->all;
    struct cache_key shared = {.type = (enum cache_key_type)rng_below(&all->rng, CACHE_KEY_TYPES)};
    char line[LINE_SIZE];
    char text[2 * LINE_SIZE];
    (void)snprintf(shared.name, sizeof(shared.name), "shared:%u", (unsigned)rng_below(&all->rng, SHARED_KEYS));
    client->key = rng_chance(&all->rng, ONE_IN_FIVE) ? NULL : choose_own_key(client);
    client->verb = choose_verb(&all->rng, client->key != NULL ? client->key : &shared);
    client->number = ++all->next_number;
    client->is_transaction = client->verb != CACHE_READ && rng_chance(&all->rng, ONE_IN_FIVE);
    client->replies_left = client->is_transaction ? 4 : 1;
    format_command(client, client->key != NULL ? client->key : &shared, line);
    if (client->is_transaction) {
        (void)snprintf(text, sizeof(text), "MULTI\r\n%s\r\nAPPEND %s 1\r\nEXEC\r\n", line, shared.name);
    } else {
        (void)snprintf(text, sizeof(text), "%s\r\n", line);
    }
    world_trace(all->cluster->world, "node %u is asked%s: %s", client->session.node->index,
                client->is_transaction ? " in MULTI" : "", line);
    world_schedule(all->cluster->world, &client->next, PATIENCE_MS * NS_PER_MS);
    node_session_send(&client->session, view_of_string(text));
}

/* A policy seldom picks a key that is in use, and notices are seldom lost. The protocol must allow both, so a random
 * node silently evicts the key. */
static void evict_silently(struct cache_clients *all, const struct cache_key *key) {
    const struct node *node = &all->cluster->nodes[rng_below(&all->rng, all->cluster->node_count)];
    if (!all->evicts_silently || key == NULL || !node->is_up || node->is_paused) {
        return;
    }
    const struct view name = view_of_string(key->name);
    const struct partition partition = ring_partition_of_key(all->cluster->ring, name);
    struct shard *shard = node->shards[partition_shard(partition, node->shard_count)].shard;
    struct copy copy;
    if (replica_role(shard, partition) == ROLE_HOLDER && replica_load(shard, partition, name, &copy) == STORAGE_FOUND &&
        !lifetime_is_pinned(copy.object.lifetime)) {
        (void)replica_evict(shard, partition, name, &copy, (struct hybrid_time){0}, DURABILITY_NONE, NULL);
    }
}

static void disconnect(struct cache_client *client) {
    on_ended(&client->session);
    if (client->session.node != NULL) {
        node_session_close(&client->session);
    }
    buffer_clear(&client->input);
}

static void on_next(struct world *world, struct world_event *event) {
    struct cache_client *client = CONTAINER_OF(event, struct cache_client, next);
    struct cache_clients *all = client->all;
    struct node *node = &all->cluster->nodes[rng_below(&all->rng, all->cluster->node_count)];
    evict_silently(all, all->clients[rng_below(&all->rng, CACHE_CLIENTS)].key);
    disconnect(client);
    client->session = (struct sim_session){.received = on_received, .ended = on_ended, .client = client};
    if (node_takes_part(node) && node->region == client->region && !node->is_paused &&
        node_session_open(node, (uint32_t)rng_below(&all->rng, SIM_SHARDS_MOST), &client->session)) {
        send_command(client);
    } else {
        world_schedule(world, event, NS_PER_MS);
    }
}

void cache_clients_start(struct cache_clients *all, struct cluster *cluster, struct rng rng) {
    *all = (struct cache_clients){.cluster = cluster, .rng = rng};
    for (struct cache_client *client = all->clients; client < all->clients + CACHE_CLIENTS; client++) {
        *client = (struct cache_client){.all = all, .session = {.client = client}, .next = {.happen = on_next}};
        client->region =
            cluster_has_regions(cluster) ? (uint32_t)(client - all->clients) % cluster->options.regions.founders : 0;
        for (uint32_t index = 0; index < CACHE_CLIENT_KEYS; index++) {
            replace_key(client, &client->keys[index]);
        }
        end_command(client, false);
    }
}

void cache_clients_resume_in_next_region(struct cache_clients *all) {
    for (struct cache_client *client = all->clients; client < all->clients + CACHE_CLIENTS; client++) {
        client->region = client->region + 1 < all->cluster->options.regions.founders ? client->region + 1 : 0;
        end_command(client, false);
    }
}

void cache_clients_stop(struct cache_clients *all) {
    for (struct cache_client *client = all->clients; client < all->clients + CACHE_CLIENTS; client++) {
        disconnect(client);
        world_cancel(all->cluster->world, &client->next);
        buffer_release(&client->input);
    }
}
