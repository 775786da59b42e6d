#include "store/group_commit.h"

void group_commit_init(struct group_commit *group, struct leaf_port *port, size_t pacing_bytes) {
    *group =
        (struct group_commit){.port = port, .pacing_bytes = pacing_bytes, .number = 1, .durability = DURABILITY_NONE};
}

static void release_tokens(struct batch_tokens *tokens) {
    buffer_release(&tokens->own);
    buffer_release(&tokens->aside);
}

void group_commit_release(struct group_commit *group) {
    leaf_batch_release(&group->batch);
    release_tokens(&group->tokens);
    for (size_t i = 0; i < FLIGHTS; i++) {
        release_tokens(&group->flights[i].tokens);
    }
    buffer_release(&group->aside.waiting);
    buffer_release(&group->aside.syncing);
    buffer_release(&group->done_tokens);
    buffer_release(&group->failed_tokens);
}

/* The enumeration goes from the strongest to the weakest. */
static enum durability strongest(enum durability a, enum durability b) {
    return a < b ? a : b;
}

static bool is_collecting(const struct group_commit *group) {
    return group->batch.count > 0 || buffer_size(&group->tokens.own) > 0;
}

static bool is_syncing_aside(const struct group_commit *group) {
    return buffer_size(&group->aside.syncing) > 0;
}

static enum storage_status wait_among(struct buffer *tokens, uint64_t token) {
    if (token != 0) {
        buffer_append(tokens, &token, sizeof(token));
    }
    return STORAGE_PENDING;
}

static void move_tokens(struct buffer *to, struct buffer *from) {
    if (buffer_size(to) == 0) {
        buffer_swap(to, from);
    } else if (from->data != NULL) {
        buffer_append_view(to, buffer_view(from));
    }
    buffer_clear(from);
}

static void fail_tokens(struct group_commit *group, struct batch_tokens *tokens) {
    move_tokens(&group->failed_tokens, &tokens->own);
    move_tokens(&group->failed_tokens, &tokens->aside);
}

static void fail(struct group_commit *group) {
    group->failed = true;
    for (size_t i = 0; i < group->flight_count; i++) {
        fail_tokens(group, &group->flights[i].tokens);
    }
    group->flight_count = 0;
    fail_tokens(group, &group->tokens);
    move_tokens(&group->failed_tokens, &group->aside.syncing);
    move_tokens(&group->failed_tokens, &group->aside.waiting);
    leaf_batch_clear(&group->batch);
}

uint8_t *group_commit_put(struct group_commit *group, enum leaf_family family, struct view key, size_t value_bytes,
                          enum durability durability) {
    ENSURE(!group->failed);
    group->durability = strongest(group->durability, durability);
    group->writes++;
    return leaf_batch_put_room(&group->batch, family, key, value_bytes);
}

void group_commit_delete(struct group_commit *group, enum leaf_family family, struct view key,
                         enum durability durability) {
    ENSURE(!group->failed);
    group->durability = strongest(group->durability, durability);
    group->writes++;
    leaf_batch_delete(&group->batch, family, key);
}

enum storage_status group_commit_ask(struct group_commit *group, enum durability durability, uint64_t token) {
    bool is_paced = token != 0 && group->pacing_bytes != 0 && group_commit_backlog(group) > group->pacing_bytes;
    if (durability == DURABILITY_NONE && !is_paced) {
        return STORAGE_FOUND;
    }
    group->durability = strongest(group->durability, durability);
    return wait_among(&group->tokens.own, token);
}

static void sync_aside_if_due(struct group_commit *group) {
    if (buffer_size(&group->aside.waiting) == 0 || is_syncing_aside(group)) {
        return;
    }
    if (!group->lags) {
        move_tokens(&group->done_tokens, &group->aside.waiting);
        return;
    }
    group->lags = false;
    move_tokens(&group->aside.syncing, &group->aside.waiting);
    group->port->operations->sync(group->port);
}

enum storage_status group_commit_ask_aside(struct group_commit *group, uint64_t token) {
    ENSURE(token != 0);
    if (is_collecting(group)) {
        return wait_among(&group->tokens.aside, token);
    }
    if (group->flight_count > 0) {
        return wait_among(&group->flights[group->flight_count - 1].tokens.aside, token);
    }
    if (!group->lags) {
        return is_syncing_aside(group) ? wait_among(&group->aside.syncing, token) : STORAGE_FOUND;
    }
    enum storage_status status = wait_among(&group->aside.waiting, token);
    sync_aside_if_due(group);
    return status;
}

void group_commit_synced(struct group_commit *group, enum leaf_status status) {
    if (group->failed) {
        return;
    }
    if (status != LEAF_DONE) {
        fail(group);
        return;
    }
    ENSURE(is_syncing_aside(group));
    move_tokens(&group->done_tokens, &group->aside.syncing);
    sync_aside_if_due(group);
}

enum storage_status group_commit_barrier(struct group_commit *group, enum durability durability, uint64_t token) {
    if (group->failed) {
        return STORAGE_ERROR;
    }
    if (durability == DURABILITY_NONE) {
        return STORAGE_FOUND;
    }
    if (durability == DURABILITY_SYNC) {
        return token == 0 ? STORAGE_PENDING : group_commit_ask_aside(group, token);
    }
    if (is_collecting(group)) {
        return group_commit_ask(group, durability, token);
    }
    if (group->flight_count == 0) {
        return STORAGE_FOUND;
    }
    struct flight *last = &group->flights[group->flight_count - 1];
    if (last->durability <= durability) {
        return wait_among(&last->tokens.own, token);
    }
    return token == 0 ? STORAGE_PENDING : group_commit_ask(group, durability, token);
}

bool group_commit_can_wait(const struct group_commit *group) {
    enum { WAITING_BYTES_MAX = 16 * 1024 };
    return group->durability == DURABILITY_NONE && buffer_size(&group->tokens.own) == 0 &&
           buffer_size(&group->tokens.aside) == 0 && buffer_size(&group->batch.entries) < WAITING_BYTES_MAX;
}

uint64_t group_commit_end_turn(struct group_commit *group) {
    if (group->failed || !is_collecting(group) || group->flight_count == FLIGHTS) {
        return 0;
    }
    struct flight *flight = &group->flights[group->flight_count++];
    flight->number = group->number++;
    flight->bytes = buffer_size(&group->batch.entries);
    flight->durability = group->durability;
    move_tokens(&flight->tokens.own, &group->tokens.own);
    move_tokens(&flight->tokens.aside, &group->tokens.aside);
    group->durability = DURABILITY_NONE;
    group->batches++;
    enum leaf_status status =
        group->port->operations->submit(group->port, &group->batch, flight->durability, flight->number);
    ENSURE(status == LEAF_FAILED || group->batch.count == 0);
    return status == LEAF_PENDING ? 0 : group_commit_complete(group, flight->number, status);
}

uint64_t group_commit_complete(struct group_commit *group, uint64_t number, enum leaf_status status) {
    if (group->failed) {
        return 0;
    }
    if (status != LEAF_DONE) {
        fail(group); /* also out of order: a leaf that has failed refuses a batch while others are under way */
        return 0;
    }
    ENSURE(group->flight_count > 0 && group->flights[0].number == number);
    struct flight first = group->flights[0];
    group->lags = first.durability != DURABILITY_SYNC;
    move_tokens(&group->done_tokens, &first.tokens.own);
    move_tokens(group->lags ? &group->aside.waiting : &group->done_tokens, &first.tokens.aside);
    group->flight_count--;
    memmove(&group->flights[0], &group->flights[1], group->flight_count * sizeof(struct flight));
    group->flights[group->flight_count].tokens = first.tokens;
    sync_aside_if_due(group);
    return number;
}

static bool take_token(struct buffer *tokens, uint64_t *ret_token) {
    if (buffer_size(tokens) == 0) {
        return false;
    }
    ENSURE(tokens->data != NULL);
    memcpy(ret_token, tokens->data + tokens->begin, sizeof(*ret_token));
    buffer_consume(tokens, sizeof(*ret_token));
    return true;
}

bool group_commit_next(struct group_commit *group, uint64_t *ret_token, enum storage_status *ret_status) {
    if (take_token(&group->done_tokens, ret_token)) {
        *ret_status = STORAGE_FOUND;
        return true;
    }
    if (take_token(&group->failed_tokens, ret_token)) {
        *ret_status = STORAGE_ERROR;
        return true;
    }
    return false;
}

size_t group_commit_backlog(const struct group_commit *group) {
    return group->flight_count == FLIGHTS ? buffer_size(&group->batch.entries) : 0;
}

size_t group_commit_unwritten_bytes(const struct group_commit *group) {
    size_t bytes = buffer_size(&group->batch.entries);
    for (size_t i = 0; i < group->flight_count; i++) {
        bytes += group->flights[i].bytes;
    }
    return bytes;
}

bool group_commit_is_idle(const struct group_commit *group) {
    return !is_collecting(group) && group->flight_count == 0 && !is_syncing_aside(group) &&
           buffer_size(&group->done_tokens) == 0 && buffer_size(&group->failed_tokens) == 0;
}
