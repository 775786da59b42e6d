#include "base/text/pattern.h"
#include "front/subscriptions.h"

#include "front/state.h"
#include "wire/resp/resp_writer.h"

enum { CHANNELS_PER_SLAB = 256 };

void subscriptions_init(struct subscriptions *subscriptions) {
    *subscriptions = (struct subscriptions){0};
    map_init(&subscriptions->channels, CHANNELS_PER_SLAB);
    list_init(&subscriptions->patterns);
    pool_init(&subscriptions->channel_pool, sizeof(struct channel), CHANNELS_PER_SLAB);
    pool_init(&subscriptions->pool, sizeof(struct subscription), CHANNELS_PER_SLAB);
}

void subscriptions_release(struct subscriptions *subscriptions) {
    map_release(&subscriptions->channels);
    pool_release(&subscriptions->channel_pool);
    pool_release(&subscriptions->pool);
}

/* ---- channels ---- */

static uint64_t hash_of(enum channel_kind kind, struct view name) {
    return hash64(name, (uint64_t)kind);
}

struct channel *channel_find(const struct subscriptions *subscriptions, enum channel_kind kind, struct view name) {
    if (subscriptions->channels.size == 0) {
        return NULL;
    }
    MAP_FOR_EACH_MATCH (struct channel, channel, node, &subscriptions->channels, hash_of(kind, name)) {
        if (channel->kind == kind && view_equal(blob_view(&channel->name), name)) {
            return channel;
        }
    }
    return NULL;
}

static struct channel *channel_new(struct front *front, enum channel_kind kind, struct view name) {
    struct subscriptions *subscriptions = &front->subscriptions;
    struct channel *channel = pool_take(&subscriptions->channel_pool);
    *channel = (struct channel){.kind = kind};
    channel->name = blob_copy(&front->blobs, name);
    list_init(&channel->subscriptions);
    map_insert(&subscriptions->channels, &channel->node, hash_of(kind, name));
    if (kind == CHANNEL_PATTERN) {
        list_push_back(&subscriptions->patterns, &channel->pattern);
    }
    subscriptions->counts[kind]++;
    return channel;
}

static void channel_free(struct front *front, struct channel *channel) {
    struct subscriptions *subscriptions = &front->subscriptions;
    map_remove(&subscriptions->channels, &channel->node);
    if (channel->kind == CHANNEL_PATTERN) {
        list_remove(&channel->pattern);
    }
    subscriptions->counts[channel->kind]--;
    blob_give(&front->blobs, &channel->name);
    pool_give(&subscriptions->channel_pool, channel);
}

/* ---- subscriptions ---- */

static struct subscription *of_node(struct list_node *node) {
    return CONTAINER_OF(node, struct subscription, of_session);
}

static struct subscription *find(const struct session *session, const struct channel *channel) {
    if (channel == NULL) {
        return NULL;
    }
    /* One of the two lists is mostly short. A batch may have added many subscriptions that are not counted yet. */
    bool by_session = session->batch == NULL && listening_count(&session->listening) < channel->count;
    const struct list *list = by_session ? &session->listening.subscriptions : &channel->subscriptions;
    for (struct list_node *node = list_first(list); node != NULL; node = list_next(list, node)) {
        struct subscription *at = by_session ? of_node(node) : CONTAINER_OF(node, struct subscription, of_channel);
        if (at->channel == channel && at->session == session) {
            return at;
        }
    }
    return NULL;
}

struct subscription *subscription_prepare(struct front *front, struct session *session, enum channel_kind kind,
                                          struct view name) {
    struct channel *channel = channel_find(&front->subscriptions, kind, name);
    struct subscription *subscription = find(session, channel);
    if (subscription != NULL) {
        return subscription;
    }
    channel = channel != NULL ? channel : channel_new(front, kind, name);
    subscription = pool_take(&front->subscriptions.pool);
    *subscription = (struct subscription){.channel = channel, .session = session, .is_tentative = true};
    list_push_back(&channel->subscriptions, &subscription->of_channel);
    list_push_back(&session->listening.subscriptions, &subscription->of_session);
    channel->count++;
    return subscription;
}

void subscription_begin(struct front *front, struct session *session, enum channel_kind kind, struct view name) {
    struct subscription *subscription = subscription_prepare(front, session, kind, name);
    session->listening.counts[kind] += subscription->is_tentative ? 1 : 0;
    subscription->is_tentative = false;
}

static void end(struct front *front, struct subscription *subscription) {
    struct channel *channel = subscription->channel;
    subscription->session->listening.counts[channel->kind] -= subscription->is_tentative ? 0 : 1;
    list_remove(&subscription->of_channel);
    list_remove(&subscription->of_session);
    pool_give(&front->subscriptions.pool, subscription);
    channel->count--;
    if (channel->count == 0) {
        channel_free(front, channel);
    }
}

void subscription_end(struct front *front, struct session *session, enum channel_kind kind, struct view name) {
    struct subscription *subscription = find(session, channel_find(&front->subscriptions, kind, name));
    if (subscription != NULL && !subscription->is_tentative) {
        end(front, subscription);
    }
}

void subscriptions_end_tentative(struct front *front, struct session *session) {
    const struct list *list = &session->listening.subscriptions;
    for (struct list_node *node = list_first(list); node != NULL;) {
        struct subscription *subscription = of_node(node);
        node = list_next(list, node);
        if (subscription->is_tentative) {
            end(front, subscription);
        }
    }
}

void subscriptions_end_all(struct front *front, struct session *session) {
    struct list_node *node;
    while ((node = list_first(&session->listening.subscriptions)) != NULL) {
        end(front, of_node(node));
    }
}

const struct channel *subscription_first(const struct session *session, enum channel_kind kind) {
    const struct list *list = &session->listening.subscriptions;
    for (struct list_node *node = list_first(list); node != NULL; node = list_next(list, node)) {
        if (of_node(node)->channel->kind == kind && !of_node(node)->is_tentative) {
            return of_node(node)->channel;
        }
    }
    return NULL;
}

/* ---- telling ---- */

struct told {
    enum channel_kind kind;
    struct view pattern; /* CHANNEL_PATTERN */
    struct view channel;
    struct view payload;
    bool skips_cluster_clients;
};

static void write_message(struct buffer *output, const struct told *told, int protocol) {
    bool is_pattern = told->kind == CHANNEL_PATTERN;
    if (told->kind == CHANNEL_MONITOR) {
        resp_write_raw(output, told->payload);
        return;
    }
    resp_write_push(output, is_pattern ? 4 : 3, protocol);
    resp_write_bulk(output, is_pattern                      ? VIEW("pmessage")
                            : told->kind == CHANNEL_SHARDED ? VIEW("smessage")
                                                            : VIEW("message"));
    if (is_pattern) {
        resp_write_bulk(output, told->pattern);
    }
    resp_write_bulk(output, told->channel);
    resp_write_bulk(output, told->payload);
}

/* Behind the replies to all commands that were begun. */
static void put_in_line(struct front *front, struct session *session, const struct told *told) {
    if (session->head == NULL) {
        write_message(&session->output, told, session->protocol);
    } else {
        write_message(&front->scratch, told, session->protocol);
        session_hold_reply(front, session);
    }
}

/* Within a batch, and behind a command whose operations are not all submitted, nothing can be put. An EXEC that is in
 * flight and has kept its batch may yet begin it. */
static bool is_in_the_middle(const struct session *session) {
    return session->scatter != NULL ||
           (session->batch != NULL && (session->batch->is_running || session->batch->is_submitted));
}

static struct told read_told(struct reader *reader, uint64_t *ret_sent_bytes) {
    *ret_sent_bytes = read_u64(reader);
    struct told told = {.kind = read_u8(reader)};
    told.pattern = read_sized(reader);
    told.channel = read_sized(reader);
    told.payload = read_sized(reader);
    ENSURE(!reader->failed);
    return told;
}

static void write_told(struct buffer *to, const struct told *told, uint64_t sent_bytes) {
    write_u64(to, sent_bytes);
    write_u8(to, (uint8_t)told->kind);
    write_sized(to, told->pattern);
    write_sized(to, told->channel);
    write_sized(to, told->payload);
}

/* What a batch tells its own session comes before all that was sent behind the batch. */
static void keep_own(struct session *session, const struct told *told) {
    struct view kept = buffer_view(&session->told);
    struct reader reader = reader_of(kept);
    struct buffer merged = {0};
    size_t own_bytes = 0;
    uint64_t sent_bytes = 0;
    while (reader_left(&reader) > 0 && sent_bytes == 0) {
        own_bytes = reader.position;
        (void)read_told(&reader, &sent_bytes);
    }
    own_bytes = sent_bytes == 0 ? reader.position : own_bytes;
    buffer_append_view(&merged, view_slice(kept, 0, own_bytes));
    write_told(&merged, told, 0);
    buffer_append_view(&merged, view_slice(kept, own_bytes, kept.size - own_bytes));
    buffer_swap(&merged, &session->told);
    buffer_release(&merged);
}

/* The message may be its own, which must come before the commands behind its PUBLISH. Those have not begun. */
static bool is_publishing(const struct session *session) {
    return session->in_flight > 0 && session->order.overlap == OVERLAP_MESSAGES;
}

static void tell_session(struct front *front, const struct subscription *subscription, const struct told *told) {
    struct session *session = subscription->session;
    if (is_in_the_middle(session) && session->is_running) {
        keep_own(session, told);
    } else if (session->is_running || ((!session->has_more || is_publishing(session)) && !is_in_the_middle(session))) {
        put_in_line(front, session, told);
    } else {
        /* What an EXEC that subscribes has collected, such as its own messages, directly follows its reply. */
        const bool is_of_exec = is_in_the_middle(session) && session->batch != NULL && session->batch->subscribes;
        write_told(&session->told, told, is_of_exec || subscription->is_tentative ? 0 : session->received_bytes);
    }
}

void subscriptions_tell_due(struct front *front, struct session *session, uint64_t end_bytes) {
    while (buffer_size(&session->told) > 0 && !is_in_the_middle(session)) {
        struct reader reader = reader_of(buffer_view(&session->told));
        uint64_t sent_bytes;
        struct told told = read_told(&reader, &sent_bytes);
        if (sent_bytes >= end_bytes) {
            return;
        }
        /* It may have stopped to listen since: by a command that was sent before the message came. */
        struct view name = told.kind == CHANNEL_PATTERN ? told.pattern : told.channel;
        if (find(session, channel_find(&front->subscriptions, told.kind, name)) != NULL) {
            put_in_line(front, session, &told);
        }
        buffer_consume(&session->told, reader.position);
        buffer_shrink(&session->told, 0);
    }
}

static uint32_t tell(struct front *front, const struct channel *channel, struct told told) {
    uint32_t count = 0;
    told.kind = channel->kind;
    told.pattern = channel->kind == CHANNEL_PATTERN ? blob_view(&channel->name) : (struct view){0};
    LIST_FOR_EACH (const struct subscription, subscription, of_channel, &channel->subscriptions) {
        struct session *session = subscription->session;
        if (!session->is_closing && !session->is_dismissed && !(told.skips_cluster_clients && session->redirects)) {
            bool had_output = buffer_size(&session->output) > 0;
            tell_session(front, subscription, &told);
            session_told(front, session, had_output);
            count++;
        }
    }
    return count;
}

static uint32_t deliver(struct front *front, bool is_sharded, struct told told) {
    const struct subscriptions *subscriptions = &front->subscriptions;
    const struct view channel = told.channel;
    const struct channel *listened = channel_find(subscriptions, is_sharded ? CHANNEL_SHARDED : CHANNEL_PLAIN, channel);
    uint32_t count = listened == NULL ? 0 : tell(front, listened, told);
    for (struct list_node *node = list_first(&subscriptions->patterns); !is_sharded && node != NULL;
         node = list_next(&subscriptions->patterns, node)) {
        const struct channel *pattern = CONTAINER_OF(node, struct channel, pattern);
        if (pattern_matches(blob_view(&pattern->name), channel, CASE_COUNTS)) {
            count += tell(front, pattern, told);
        }
    }
    return count;
}

uint32_t front_deliver(struct front *front, bool is_sharded, struct view channel, struct view payload) {
    return deliver(front, is_sharded, (struct told){.channel = channel, .payload = payload});
}

void subscriptions_notify(struct front *front, struct view channel, struct view payload, bool is_own_slot) {
    (void)deliver(front, false,
                  (struct told){.channel = channel, .payload = payload, .skips_cluster_clients = !is_own_slot});
}

uint32_t subscriptions_count(const struct subscriptions *subscriptions, bool is_sharded, struct view channel) {
    const struct channel *listened = channel_find(subscriptions, is_sharded ? CHANNEL_SHARDED : CHANNEL_PLAIN, channel);
    uint32_t count = listened == NULL ? 0 : listened->count;
    for (struct list_node *node = list_first(&subscriptions->patterns); !is_sharded && node != NULL;
         node = list_next(&subscriptions->patterns, node)) {
        const struct channel *pattern = CONTAINER_OF(node, struct channel, pattern);
        count += pattern_matches(blob_view(&pattern->name), channel, CASE_COUNTS) ? pattern->count : 0;
    }
    return count;
}

uint32_t subscriptions_show(struct front *front, struct view line) {
    const struct channel *monitors = channel_find(&front->subscriptions, CHANNEL_MONITOR, (struct view){0});
    return monitors == NULL ? 0 : tell(front, monitors, (struct told){.payload = line});
}

static void tell_channel(const struct channel *channel, struct buffer *text) {
    write_sized(text, blob_view(&channel->name));
    write_u32(text, channel->count);
}

/* Each once: where its first subscription is. */
static void tell_matching(const struct front *front, unsigned kind, const struct view *pattern, struct buffer *text) {
    const struct list *sessions = &front->sessions;
    LIST_FOR_EACH (struct session, session, link, sessions) {
        const struct list *list = &session->listening.subscriptions;
        LIST_FOR_EACH (struct subscription, subscription, of_session, list) {
            const struct channel *channel = subscription->channel;
            bool is_first = list_first(&channel->subscriptions) == &subscription->of_channel;
            if (channel->kind == kind && is_first &&
                (pattern == NULL || pattern_matches(*pattern, blob_view(&channel->name), CASE_COUNTS))) {
                tell_channel(channel, text);
            }
        }
    }
}

void subscriptions_tell(const struct front *front, struct reader *question, struct buffer *text) {
    unsigned kind = read_u8(question);
    bool is_by_name = read_u8(question) != 0;
    if (!is_by_name) {
        bool has_pattern = reader_left(question) > 0;
        struct view pattern = has_pattern ? read_sized(question) : (struct view){0};
        tell_matching(front, kind, has_pattern ? &pattern : NULL, text);
        return;
    }
    while (kind < CHANNEL_KINDS && reader_left(question) > 0 && !question->failed) {
        const struct channel *channel =
            channel_find(&front->subscriptions, (enum channel_kind)kind, read_sized(question));
        if (channel != NULL) {
            tell_channel(channel, text);
        }
    }
}
