/* The clients' part in queues: items are pushed, popped at either end, waited for, moved from one list to the next and
 * read. What became of each is judged at the end (sim/checkers/queues.h). */
#include "sim/clients/client_parts.h"

#include "members/tables/users.h"
#include "shared/shard_state.h"

static enum operation_name draw_operation(struct client *client) {
    static const enum operation_name names[] = {OP_PUSH, OP_PUSH, OP_PUSH,       OP_PUSH, OP_PUSH,       OP_POP,
                                                OP_POP,  OP_MOVE, OP_AWAIT_ITEM, OP_MOVE, OP_QUEUE_READ, OP_QUEUE_READ};
    return names[rng_below(&client->rng, sizeof(names) / sizeof(names[0]))];
}

/* Items go on to the next list, and never back to the first: what lies there has only been pushed. */
static uint32_t draw_target(struct client *client, uint32_t source) {
    uint32_t first = history_first_queue(client->workload->history);
    return source + 1 < first + QUEUE_KEYS ? source + 1 : first + 1 + (uint32_t)rng_below(&client->rng, QUEUE_KEYS - 1);
}

/* A reliable worker moves an item to another list, and removes it from there when the work is done. */
static void ask_discard(struct client *client) {
    struct history *history = client->workload->history;
    struct view text = blob_view(&client->moved_item);
    client->operation =
        history_begin(history, OP_DISCARD, client->index, client->moved_to, client->workload->world->now);
    history->operations[client->operation].number = value_id_of(text);
    client_ask(client, (struct view[]){VIEW("LREM"), client_name_of(&history->keys[client->moved_to]), VIEW("1"), text},
               4);
    blob_give(&client->workload->world->blobs, &client->moved_item);
}

/* Some clients hang up right after sending, and some while they are blocked. */
static void plan_hang_up(struct client *client) {
    enum { HANG_UPS_PER_MILLION = 250000, DELAY_MS_MAX = 100 };
    if (client->workload->has_all_commands && rng_chance(&client->rng, HANG_UPS_PER_MILLION)) {
        const uint64_t delay_ms = rng_chance(&client->rng, 500000) ? 0 : rng_below(&client->rng, DELAY_MS_MAX);
        client->session.hangs_up_at = instant_after_ms(client->workload->world->now, delay_ms);
        client->must_move = true;
    }
}

/* A starting node closes all connections at the moment when it learns that its configured users are out of date. */
static bool has_just_revoked_users(const struct node *node) {
    const struct shard *shard = node->shards[0].shard;
    return shard->users->table->version > 0 &&
           shard->users->opens_at.ns > instant_after_ms(shard_now(shard), USERS_PATIENCE_MS - 1).ns;
}

bool queue_was_abandoned(struct client *client) {
    if (!client->is_busy || client->session.hangs_up_at.ns == 0) {
        return false;
    }
    const struct op_record *operation = &client->workload->history->operations[client->operation];
    const bool is_up = client->workload->cluster->nodes[operation->node].is_up;
    if (is_up && operation->name != OP_AWAIT_ITEM && operation->name != OP_MOVE) {
        if (has_just_revoked_users(&client->workload->cluster->nodes[operation->node])) {
            return false;
        }
        client_violate(client->workload, "G22", operation, "a command was dropped because its client had hung up");
    }
    return is_up;
}

void queue_begin(struct client *client, uint32_t key) {
    plan_hang_up(client);
    if (client->moved_item.size > 0 && rng_chance(&client->rng, 500000)) {
        ask_discard(client);
    } else {
        queue_ask(client, key, draw_operation(client));
    }
}

void queue_ask(struct client *client, uint32_t key, enum operation_name name) {
    struct history *history = client->workload->history;
    const struct view sides[] = {VIEW("LEFT"), VIEW("RIGHT")};
    const size_t side = rng_below(&client->rng, 2);
    const struct view own = client_name_of(&history->keys[key]);
    client->operation = history_begin(history, name, client->index, key, client->workload->world->now);
    struct op_record *operation = &history->operations[client->operation];
    operation->is_at_right = side == 1;
    if (name == OP_PUSH) {
        struct view item = client_value_text(client, operation->value_id);
        client_ask(client, (struct view[]){side == 0 ? VIEW("LPUSH") : VIEW("RPUSH"), own, item}, 3);
    } else if (name == OP_POP) {
        client_ask(client, (struct view[]){side == 0 ? VIEW("LPOP") : VIEW("RPOP"), own}, 2);
    } else if (name == OP_AWAIT_ITEM) {
        history_add_operation_key(history, client->operation, history_first_queue(history));
        struct view other = client_name_of(&history->keys[history_first_queue(history)]);
        client_ask(client, (struct view[]){side == 0 ? VIEW("BLPOP") : VIEW("BRPOP"), own, other, VIEW("0.4")}, 4);
    } else if (name == OP_MOVE) {
        uint32_t drawn = draw_target(client, key);
        struct view target = client_name_of(&history->keys[drawn]);
        operation->is_rotation = drawn == key;
        history_add_operation_key(history, client->operation, drawn);
        bool blocks = client->workload->has_all_commands && rng_chance(&client->rng, 500000);
        operation->text = blocks ? "BLMOVE" : "LMOVE";
        client_ask(
            client,
            (struct view[]){view_of_string(operation->text), own, target, sides[side], VIEW("RIGHT"), VIEW("0.4")},
            blocks ? 6 : 5);
    } else {
        client_ask(client, (struct view[]){VIEW("LRANGE"), own, VIEW("0"), VIEW("-1")}, 4);
    }
}

/* ---- answers ---- */

static void take_item(struct client *client, struct op_record *operation, struct view text) {
    struct history *history = client->workload->history;
    uint32_t id = value_id_of(text);
    bool is_known = id != 0 && id <= history->value_count;
    const struct op_record *push = is_known ? &history->operations[history->writer_of[id]] : NULL;
    if (push == NULL || push->name != OP_PUSH) {
        client_violate(client->workload, "G3", operation, "an item that nobody pushed");
    } else if (push->outcome == OP_FAILED) {
        client_violate(client->workload, "G3", operation, "an item whose push was said to have certainly failed");
    } else if (client->session.has_blocked && client->session.hangs_up_at.ns != 0 &&
               client->session.hangs_up_at.ns < push->start.ns) {
        client_violate(client->workload, "G22", operation,
                       "a blocked client took an item that was pushed after it hung up");
    }
    history_add_read(history, client->operation, id);
}

bool queue_take_answer(struct client *client, struct op_record *operation, const struct resp_reply *reply) {
    bool is_of_queue = operation->name >= OP_PUSH && operation->name <= OP_QUEUE_READ;
    if (!is_of_queue || operation->name == OP_PUSH || reply->kind == RESP_REPLY_NULL) {
        return is_of_queue;
    }
    if (operation->name == OP_AWAIT_ITEM) {
        take_item(client, operation, reply->items[1].text);
    } else if (operation->name == OP_QUEUE_READ) {
        for (size_t at = 0; at < reply->count; at++) {
            take_item(client, operation, reply->items[at].text);
        }
    } else if (operation->name != OP_DISCARD) {
        take_item(client, operation, reply->text);
    } else if (reply->integer == 1) {
        history_add_read(client->workload->history, client->operation, (uint32_t)operation->number);
    }
    if (operation->name == OP_MOVE && client->workload->has_all_commands) {
        blob_give(&client->workload->world->blobs, &client->moved_item);
        client->moved_item = blob_copy(&client->workload->world->blobs, reply->text);
        client->moved_to = operation->keys[1];
    }
    return true;
}
