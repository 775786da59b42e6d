/* SUBSCRIBE, PUBLISH and their kin, as in Redis 7.0: at most once, to whoever listens at any node just now. */
#include "front/commands/commands.h"
#include "front/pending/answer.h"

/* ---- listening ---- */

struct verb {
    struct view begins;
    struct view ends;
};

static struct verb verb_of(enum channel_kind kind) {
    switch (kind) {
    case CHANNEL_PATTERN:
        return (struct verb){VIEW("psubscribe"), VIEW("punsubscribe")};
    case CHANNEL_SHARDED:
        return (struct verb){VIEW("ssubscribe"), VIEW("sunsubscribe")};
    case CHANNEL_PLAIN:
    case CHANNEL_MONITOR:
    case CHANNEL_KINDS:
        break;
    }
    return (struct verb){VIEW("subscribe"), VIEW("unsubscribe")};
}

/* Channels and patterns are counted together, sharded ones apart. */
static int64_t count_of(const struct session *session, enum channel_kind kind) {
    const uint32_t *counts = session->listening.counts;
    return kind == CHANNEL_SHARDED ? counts[CHANNEL_SHARDED] : counts[CHANNEL_PLAIN] + counts[CHANNEL_PATTERN];
}

/* No reply, but a message of its own kind: CLIENT REPLY does not hide it. */
static void write_change(struct call *call, struct view word, const struct view *name, enum channel_kind kind) {
    call->is_message = true;
    resp_write_push(call->reply, 3, call_protocol(call));
    resp_write_bulk(call->reply, word);
    if (name != NULL) {
        resp_write_bulk(call->reply, *name);
    } else {
        resp_write_null(call->reply, call_protocol(call));
    }
    resp_write_integer(call->reply, count_of(call->session, kind));
}

enum channel_kind command_subscribes_to(const struct command *command) {
    return command->run == run_subscribe    ? CHANNEL_PLAIN
           : command->run == run_psubscribe ? CHANNEL_PATTERN
           : command->run == run_ssubscribe ? CHANNEL_SHARDED
                                            : CHANNEL_KINDS;
}

static void begin(struct call *call, enum channel_kind kind) {
    for (size_t i = 1; i < call->count; i++) {
        if (!call_key_fits(call, call->arguments[i])) {
            return;
        }
    }
    for (size_t i = 1; i < call->count; i++) {
        subscription_begin(call->front, call->session, kind, call->arguments[i]);
        write_change(call, verb_of(kind).begins, &call->arguments[i], kind);
    }
}

static void end(struct call *call, enum channel_kind kind) {
    struct session *session = call->session;
    struct view word = verb_of(kind).ends;
    const struct channel *channel;
    for (size_t i = 1; i < call->count; i++) {
        subscription_end(call->front, session, kind, call->arguments[i]);
        write_change(call, word, &call->arguments[i], kind);
    }
    if (call->count > 1) {
        return;
    }
    if (session->listening.counts[kind] == 0) {
        write_change(call, word, NULL, kind);
    }
    while ((channel = subscription_first(session, kind)) != NULL) {
        struct view name = arena_copy(call->turn->arena, blob_view(&channel->name));
        subscription_end(call->front, session, kind, name);
        write_change(call, word, &name, kind);
    }
}

void run_subscribe(struct call *call) {
    begin(call, CHANNEL_PLAIN);
}

void run_unsubscribe(struct call *call) {
    end(call, CHANNEL_PLAIN);
}

void run_psubscribe(struct call *call) {
    begin(call, CHANNEL_PATTERN);
}

void run_punsubscribe(struct call *call) {
    end(call, CHANNEL_PATTERN);
}

void run_ssubscribe(struct call *call) {
    begin(call, CHANNEL_SHARDED);
}

void run_sunsubscribe(struct call *call) {
    end(call, CHANNEL_SHARDED);
}

/* ---- publishing ---- */

static void finish_publish(struct answer *answer) {
    struct reader count = reader_of(answer->result->object);
    if (answer_is_good(answer)) {
        resp_write_integer(answer->reply, read_u32(&count));
    }
}

static void publish(struct call *call, bool is_sharded) {
    static const struct pending_kind kind = {.finish = finish_publish};
    const struct message_publish message = {is_sharded, call->arguments[1], call->arguments[2]};
    if (!call_key_fits(call, message.channel) || !call_value_fits(call, message.payload)) {
        return;
    }
    struct buffer series = {0};
    published_add(&series, &message);
    pending_submit(call->front, pending_begin(call->front, call->session, &kind, 1), 0,
                   &(struct operation){.kind = OPERATION_PUBLISH, .value = buffer_view(&series)});
    buffer_release(&series);
}

void run_publish(struct call *call) {
    publish(call, false);
}

void run_spublish(struct call *call) {
    publish(call, true);
}
