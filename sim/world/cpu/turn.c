#include "sim/world/cpu/turn.h"

#include "base/numbers.h"
#include "base/load/work_window.h"
#include "dynamodb/transport/session.h"
#include "front/session.h"
#include "sim/world/cpu/cost.h"
#include "sim/checkers/invariants.h"
#include "sim/world/node_parts.h"

enum { READ_BYTES = 64 * 1024, LINK_READ_MS_MAX = 2, PAUSE_POLL_MS = 50 };

static struct world *world_of(const struct sim_shard *shard) {
    return shard->node->cluster->world;
}

struct moment turn_step(struct sim_shard *shard) {
    cost_add(shard, PRICE_STEP_NS);
    return shard->turn.is_busy ? shard->turn.moment : node_moment(shard->node);
}

/* ---- input ---- */

void socket_input_add(struct socket_input *input, struct list *readable, struct view bytes) {
    buffer_append_view(&input->bytes, bytes);
    input->messages++;
    if (!list_node_linked(&input->readable)) {
        list_push_back(readable, &input->readable);
    }
}

void socket_input_drop(struct socket_input *input) {
    list_remove_if_linked(&input->readable);
    buffer_release(&input->bytes);
    *input = (struct socket_input){0};
}

/* A slow cluster has a smaller buffer than the server, so that a full one takes as long to handle. */
static struct view read_socket(struct sim_shard *shard, struct socket_input *input, uint64_t byte_ns) {
    const struct view all = buffer_view(&input->bytes);
    const size_t size = min_u64(all.size, 1 + READ_BYTES / shard->node->cluster->options.cpu_slowdown);
    const size_t messages = size < all.size ? input->messages * size / all.size : input->messages;
    const struct view bytes = arena_copy(&world_of(shard)->scratch, view_truncated(all, size));
    cost_add(shard, PRICE_SYSTEM_CALL_NS + messages * PRICE_MESSAGE_NS + size * byte_ns);
    input->messages -= messages;
    buffer_consume(&input->bytes, size);
    if (size == all.size) {
        socket_input_drop(input);
    }
    return bytes;
}

/* A step may close any link, which then leaves its list. */
static void read_links(struct sim_shard *shard) {
    struct turn *turn = &shard->turn;
    struct list unread;
    list_init(&unread);
    list_append(&unread, &turn->readable_links);
    for (struct list_node *first; (first = list_first(&unread)) != NULL;) {
        struct link_handle *handle = CONTAINER_OF(first, struct link_handle, input.readable);
        const uint64_t until_ns = turn->owed_ns + LINK_READ_MS_MAX * NS_PER_MS;
        while (list_first(&unread) == first && turn->owed_ns < until_ns) {
            const struct view bytes = read_socket(shard, &handle->input, PRICE_BYTE_NS);
            shard_link_input(shard->shard, handle->link, bytes, turn_step(shard));
        }
        if (list_first(&unread) == first) {
            list_push_back(&turn->readable_links, list_take_first(&unread));
            turn->is_woken = turn->has_unread_input = true;
            turn->has_backlog |= shard_link_has_requests(handle->link);
        }
    }
}

static void read_mail(struct sim_shard *shard) {
    for (uint32_t from = 0; from < shard->node->shard_count; from++) {
        struct buffer *mail = &shard->turn.mail[from];
        if (buffer_size(mail) > 0) {
            cost_add(shard, PRICE_MESSAGE_NS + buffer_size(mail) * PRICE_BYTE_NS);
            shard_mail_input(shard->shard, from, buffer_view(mail), turn_step(shard));
            buffer_clear(mail);
        }
    }
}

static bool can_read(const struct sim_session *session) {
    return (buffer_size(&session->input.bytes) > 0 || session->input_end == INPUT_END_UNREAD) &&
           (session->is_http ? http_session_wants_input(session->http) : session_wants_input(session->session));
}

static void read_end(struct sim_shard *shard, struct sim_session *session) {
    session->input_end = INPUT_END_READ;
    shard_begin_step(shard->shard, turn_step(shard));
    if (session->is_http) {
        http_session_hang_up(session->http);
    } else {
        session_abandon(session->session);
    }
}

static void read_sessions(struct sim_shard *shard) {
    LIST_DRAIN (struct sim_session, session, input.readable, &shard->turn.readable_sessions) {
        node_session_mark_dirty(session);
        while (can_read(session)) {
            const struct view bytes = read_socket(shard, &session->input, PRICE_CLIENT_BYTE_NS);
            if (bytes.size == 0) {
                read_end(shard, session);
            } else if (session->is_http) {
                assembly_http_input(&shard->assembly, session->http, bytes, turn_step(shard));
            } else {
                assembly_input(&shard->assembly, session->session, bytes, turn_step(shard));
            }
        }
    }
}

/* ---- output ---- */

static void send_mail(struct sim_shard *shard) {
    struct node *node = shard->node;
    for (struct sim_shard *to = node->shards; to < node->shards + node->shard_count; to++) {
        struct buffer *output = to != shard ? shard_mail_output(shard->shard, to->index) : NULL;
        if (output != NULL && buffer_size(output) > 0) {
            cost_add(shard, buffer_size(output) * PRICE_BYTE_NS);
            buffer_append_view(&to->turn.mail[shard->index], buffer_view(output));
            buffer_clear(output);
            turn_wake(to);
        }
    }
}

static void send_replies(struct sim_shard *shard, struct sim_session *session) {
    struct buffer *output = node_session_output(session);
    const struct view bytes = arena_copy(&world_of(shard)->scratch, buffer_view(output));
    if (bytes.size == 0) {
        return;
    }
    buffer_clear(output);
    session->charged_bytes = 0;
    cost_add(shard, PRICE_SYSTEM_CALL_NS);
    if (session->is_http) {
        http_session_sent(session->http, bytes.size);
    }
    world_note(world_of(shard), "reply", shard->node->index, shard->index, bytes);
    session->received(session, bytes);
}

static bool is_over(const struct sim_session *session) {
    const bool is_at_end = session->input_end == INPUT_END_READ;
    if (session->is_http) {
        return http_session_wants_close(session->http) || (is_at_end && http_session_is_idle(session->http));
    }
    return session_wants_close(session->session) || (is_at_end && session_is_idle(session->session));
}

static void continue_session(struct sim_shard *shard, struct sim_session *session) {
    if (is_over(session)) {
        node_session_close(session);
        session->ended(session);
        return;
    }
    if (session->is_http && http_session_has_more(session->http)) {
        node_session_mark_dirty(session);
        assembly_http_resume(&shard->assembly, session->http, turn_step(shard));
    } else if (!session->is_http && session_has_more(session->session)) {
        assembly_resume(&shard->assembly, session->session, turn_step(shard));
    }
    if (can_read(session) && !list_node_linked(&session->input.readable)) {
        list_push_back(&shard->turn.readable_sessions, &session->input.readable);
    }
}

/* A session that is marked again meanwhile waits for the next turn. */
static void flush_sessions(struct sim_shard *shard) {
    struct list marked;
    list_init(&marked);
    list_append(&marked, &shard->dirty_sessions);
    LIST_DRAIN (struct sim_session, session, dirty, &marked) {
        session->is_dirty = false;
        if (session->is_stalled && !session_must_close(session->session)) {
            continue;
        }
        send_replies(shard, session);
        if (session->node != NULL) {
            continue_session(shard, session);
        }
    }
}

/* ---- the turn ---- */

static void run_steps(struct sim_shard *shard) {
    struct turn *turn = &shard->turn;
    turn->is_busy = true;
    turn->is_woken = turn->has_sent = turn->has_unread_input = turn->has_backlog = false;
    turn->moment = node_moment(shard->node);
    turn->began = turn->unreported_ns == 0 ? world_of(shard)->now : turn->began;
    turn->work_ns = 0;
    cost_add(shard, PRICE_SYSTEM_CALL_NS);
    shard_begin_step(shard->shard, turn_step(shard));
    read_links(shard);
    read_mail(shard);
    read_sessions(shard);
    node_drain_store(shard);
    if (shard_next_deadline(shard->shard).ns <= turn->moment.now.ns) {
        shard_tick(shard->shard, turn_step(shard));
    }
    if (shard_awaits_end_of_turn(shard->shard)) {
        shard_end_turn(shard->shard, turn_step(shard));
    }
}

static void send_output(struct sim_shard *shard) {
    shard->turn.has_sent = true;
    node_submit_to_disk(shard);
    node_drain_store(shard);
    disk_watch_report(shard);
    send_mail(shard);
    node_flush_links(shard);
    flush_sessions(shard);
    node_submit_to_disk(shard);
}

static void finish(struct sim_shard *shard) {
    struct turn *turn = &shard->turn;
    struct cluster *cluster = shard->node->cluster;
    turn->is_busy = false;
    cluster->longest_turn_ns = max_u64(cluster->longest_turn_ns, turn->work_ns);
    turn->unreported_ns += turn->work_ns;
    turn->total_ns += turn->work_ns;
    const uint64_t took_ns = cluster->world->now.ns - turn->began.ns;
    if (!turn->has_unread_input || took_ns >= WINDOW_INTERVAL_NS) {
        shard_report_turn(shard->shard, turn->unreported_ns, took_ns, turn->has_backlog);
        turn->unreported_ns = 0;
    }
    invariants_ensure(shard->shard);
    send_mail(shard);
    const bool has_work = turn->is_woken || !list_empty(&turn->readable_sessions) || !list_empty(&shard->dirty_links) ||
                          !list_empty(&shard->dirty_sessions) || shard_awaits_end_of_turn(shard->shard);
    const uint64_t now_ns = node_moment(shard->node).now.ns;
    const uint64_t due_ns = max_u64(shard_next_deadline(shard->shard).ns, now_ns);
    world_schedule(cluster->world, &turn->event, has_work ? 0 : due_ns - now_ns);
}

static void advance(struct world *world, struct world_event *event) {
    struct sim_shard *shard = CONTAINER_OF(event, struct sim_shard, turn.event);
    struct turn *turn = &shard->turn;
    if (shard->node->is_paused) {
        world_schedule(world, event, PAUSE_POLL_MS * NS_PER_MS);
        return;
    }
    if (!turn->is_busy) {
        run_steps(shard);
    } else if (!turn->has_sent) {
        send_output(shard);
    } else {
        finish(shard);
        return;
    }
    disk_watch_report(shard);
    cost_add_output(shard);
    turn->busy_until = instant_after_ns(world->now, turn->owed_ns);
    turn->work_ns += turn->owed_ns;
    world_schedule(world, event, turn->owed_ns);
    turn->owed_ns = 0;
}

void turn_wake(struct sim_shard *shard) {
    shard->turn.is_woken = true;
    if (!shard->turn.is_busy) {
        world_schedule(world_of(shard), &shard->turn.event, 0);
    }
}

void turn_init(struct sim_shard *shard) {
    shard->turn = (struct turn){.event.happen = advance};
    list_init(&shard->turn.readable_links);
    list_init(&shard->turn.readable_sessions);
}

void turn_release(struct sim_shard *shard) {
    world_cancel(world_of(shard), &shard->turn.event);
    LIST_DRAIN (struct socket_input, input, readable, &shard->turn.readable_links) {
        socket_input_drop(input);
    }
    for (uint32_t from = 0; from < SIM_SHARDS_MOST; from++) {
        buffer_release(&shard->turn.mail[from]);
    }
}
