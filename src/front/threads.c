#include "front/threads.h"

#include "base/numbers.h"
#include "front/clients.h"
#include "front/commands/collections/blocking.h"
#include "front/commands/commands.h"
#include "front/commands/transactions/functions.h"
#include "front/access/denials.h"
#include "front/monitoring/figures.h"
#include "front/monitoring/latency.h"
#include "front/pending/answer.h"
#include "front/scripts/lookup.h"
#include "front/monitoring/monitors.h"
#include "front/sentinel_clients.h"
#include "front/usage/sessions.h"
#include "wire/operations/listing_message.h"

/* ---- asking ---- */

static struct operation ask(const struct pending *pending, uint32_t thread) {
    return (struct operation){.kind = OPERATION_THREAD, .thread.index = thread, .value = blob_view(&pending->extra)};
}

bool call_is_for_cluster(const struct call *call) {
    return call->front->options.answers_for_cluster && !call->session->redirects;
}

enum redis_mode call_redis_mode(const struct call *call) {
    return call->session->redirects ? REDIS_MODE_CLUSTER : call->front->options.redis_mode;
}

void call_ask_threads(struct call *call, const struct pending_kind *kind, struct view question) {
    call_ask_threads_with(call, kind, 0, question);
}

static struct pending *begin(struct call *call, const struct pending_kind *kind, struct view question) {
    struct pending *pending = pending_begin(call->front, call->session, kind, 1);
    pending->extra = blob_copy(&call->front->blobs, question);
    return pending;
}

static void submit_to_first_thread(struct front *front, struct pending *pending) {
    const struct operation operation = ask(pending, 0);
    pending_submit(front, pending, 0, &operation);
}

void call_ask_threads_with(struct call *call, const struct pending_kind *kind, uint32_t option, struct view question) {
    if (call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = begin(call, kind, question);
    pending->option = option;
    submit_to_first_thread(call->front, pending);
}

struct operation threads_operation_for_all(struct front *front, uint32_t deadline_ms, struct view question) {
    struct listing_ask ask = {.question = LISTING_THREADS, .is_of_cluster = true, .text = question};
    buffer_clear(&front->encoding);
    listing_ask_encode(&front->encoding, &ask);
    return (struct operation){
        .kind = OPERATION_LIST, .deadline_ms = deadline_ms, .value = buffer_view(&front->encoding)};
}

void threads_submit_to_all(struct front *front, struct pending *pending, uint32_t part, uint32_t most_ms,
                           struct view question) {
    const struct operation operation = threads_operation_for_all(front, most_ms, question);
    pending_submit(front, pending, part, &operation);
}

void call_ask_all_threads(struct call *call, const struct pending_kind *kind, uint32_t most_ms, struct view question) {
    if (call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = begin(call, kind, question);
    threads_submit_to_all(call->front, pending, 0, most_ms, blob_view(&pending->extra));
}

void call_ask_server(struct call *call, const struct server_kinds *kinds, const struct audit_note *note,
                     struct view question) {
    if (call_must_wait_alone(call)) {
        return;
    }
    const bool is_of_region = call_redis_mode(call) != REDIS_MODE_CLUSTER;
    struct pending *pending = begin(call, is_of_region ? &kinds->of_region : &kinds->of_node, question);
    if (note != NULL) {
        audit_begin(call, pending, note);
    }
    if (is_of_region) {
        threads_submit_to_all(call->front, pending, 0, 0, blob_view(&pending->extra));
    } else {
        submit_to_first_thread(call->front, pending);
    }
}

void call_tell_server(struct call *call, enum thread_question question) {
    static const struct server_kinds kinds = SERVER_KINDS(threads_finish_ok);
    call_ask_server(call, &kinds, NULL, view_of(&(uint8_t){(uint8_t)question}, 1));
}

void threads_gather_all(struct answer *answer) {
    struct listing_answer told;
    answer_count(answer);
    if (answer->result->outcome != OUTCOME_DONE || !listing_answer_decode(answer->result->object, &told)) {
        return; /* answer_all_good() says why */
    }
    struct reader threads = reader_of(told.keys);
    struct view of_thread;
    while (threads_read(&threads, &of_thread)) {
        pending_add_piece(answer->front, answer->pending, of_thread);
    }
}

void threads_gather(struct answer *answer) {
    answer_count(answer);
    pending_add_piece(answer->front, answer->pending, answer->result->object);
}

bool threads_next(struct answer *answer, struct operation *ret_operation) {
    const struct pending *pending = answer->pending;
    if (pending->parts == answer->front->options.shard_count || pending->tally.failed > 0) {
        return false;
    }
    *ret_operation = ask(pending, pending->parts);
    return true;
}

void threads_finish_ok(struct answer *answer) {
    if (answer_all_good(answer)) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    }
}

/* ---- answering ---- */

static uint64_t unblock(struct front *front, struct reader *question, const struct turn *turn) {
    uint64_t session_id = read_u64(question);
    bool with_error = read_u8(question) != 0;
    return !question->failed && blocking_end(front, session_id, with_error, turn) ? 1 : 0;
}

/* The question has a duration, because the nodes' clocks have nothing in common. */
static void pause_clients(struct front *front, struct reader *question) {
    const uint64_t ms = min_u64(read_u64(question), (UINT64_MAX - front->now.ns) / NS_PER_MS);
    front->paused_until.ns = front->now.ns + ms * NS_PER_MS;
    front->pauses_writes_alone = read_u8(question) != 0;
    front_wake_paused(front);
}

/* Another node may send any number. */
static bool change_settings(struct front *front, struct reader *question) {
    while (reader_left(question) > 0) {
        const uint8_t setting = read_u8(question);
        const int64_t number = (int64_t)read_u64(question);
        if (question->failed || setting >= LATENCY_SETTINGS || number < latency_settings[setting].least ||
            number > latency_settings[setting].most) {
            return false;
        }
        latency_set(front, setting, number);
    }
    return true;
}

static void reset_statistics(struct front *front) {
    latency_forget_times(front);
    front_drop_errors(front);
    figures_forget(front);
}

/* False: it is about something else. */
static bool asked_of_scripts(struct front *front, uint8_t kind, struct reader *question, struct buffer *answer) {
    switch (kind) {
    case THREAD_TEXT:
        lookup_keep(front, read_bytes(question, reader_left(question)), TEXT_LOADED);
        return true;
    case THREAD_NO_TEXTS:
        texts_clear(&front->texts, &front->blobs);
        front->script_copy.state = SCRIPT_COPY_FLUSHED;
        return true;
    case THREAD_LOADED_TEXTS:
        if (front->options.shard_index == 0) {
            texts_write_page(&front->texts, read_u32(question), answer);
        }
        return true;
    case THREAD_TEXT_WANTED:
        lookup_tell(front, question, answer);
        return true;
    case THREAD_TEXTS_KNOWN:
        lookup_tell_known(front, question, answer);
        return true;
    case THREAD_LONG_FUNCTION:
        functions_describe_long_call(front, answer);
        return true;
    case THREAD_LIBRARY_WANTED:
        functions_provide_library(front, question, answer);
        return true;
    case THREAD_KILL_SCRIPTS:
    case THREAD_KILL_FUNCTIONS:
        write_u8(answer, front->port.kill_scripts != NULL &&
                             front->port.kill_scripts(front->port.self, kind == THREAD_KILL_FUNCTIONS));
        return true;
    default:
        return false;
    }
}

/* The same. */
static bool asked_of_latency(struct front *front, uint8_t kind, struct buffer *answer) {
    switch (kind) {
    case THREAD_SLOW:
        latency_tell_slow(front, answer);
        return true;
    case THREAD_SLOW_RESET:
        latency_forget_slow(front);
        return true;
    case THREAD_HISTOGRAMS:
        latency_tell_times(front, answer);
        return true;
    case THREAD_EVENTS:
        latency_tell_samples(front, answer);
        return true;
    case THREAD_EVENTS_RESET:
        write_u8(answer, front->latency.sample_count > 0 ? 1 : 0);
        latency_forget_samples(front);
        return true;
    default:
        return false;
    }
}

bool front_asked(struct front *front, struct view bytes, struct instant now, struct wall_time wall, struct arena *arena,
                 struct buffer *answer) {
    struct reader question = reader_of(bytes);
    uint8_t kind = read_u8(&question);
    front->now = now;
    if (asked_of_scripts(front, kind, &question, answer) || asked_of_latency(front, kind, answer)) {
        return true;
    }
    switch (kind) {
    case THREAD_CLIENTS:
        clients_list(front, &question, answer);
        break;
    case THREAD_KILL:
        write_u64(answer, clients_kill(front, &question));
        break;
    case THREAD_UNBLOCK:
        write_u64(answer, unblock(front, &question, &(struct turn){now, wall, arena}));
        break;
    case THREAD_MASTER_NAME:
        sentinel_clients_take_report(front, read_bytes(&question, reader_left(&question)));
        break;
    case THREAD_SETTING:
        return change_settings(front, &question);
    case THREAD_REWRITE:
        config_rewrite_file(front, answer);
        break;
    case THREAD_RESETSTAT:
        reset_statistics(front);
        break;
    case THREAD_CHANNELS:
        subscriptions_tell(front, &question, answer);
        break;
    case THREAD_PAUSE:
        pause_clients(front, &question);
        break;
    case THREAD_FIGURES:
        figures_tell(front, answer);
        break;
    case THREAD_USAGE:
        front_report_usage(front, now, answer);
        break;
    case THREAD_HOT_KEYS_RESET:
        top_counts_release(&front->usage.top[USAGE_KEYS]);
        break;
    case THREAD_MONITOR:
        monitors_are_at(front, read_u8(&question));
        break;
    case THREAD_DENIALS:
        denials_tell(front, answer);
        break;
    case THREAD_DENIALS_RESET:
        denials_forget(front);
        break;
    default:
        return false;
    }
    return true;
}
