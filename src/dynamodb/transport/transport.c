#include "dynamodb/transport/transport.h"

void transport_init(struct transport *transport, const struct transport_options *options) {
    *transport = (struct transport){
        .options = *options,
        .authenticator = {.cryptography = options->driver.cryptography, .secret = options->driver.secret}};
    list_init(&transport->sessions);
}

void transport_release(struct transport *transport) {
    ENSURE(transport->sessions_open == 0 && transport->held_bytes == 0);
    authenticator_release(&transport->authenticator);
    buffer_release(&transport->scratch);
}

void transport_set_users(struct transport *transport, struct view table) {
    authenticator_set_users(&transport->authenticator, table);
}

void transport_reject_client(struct transport *transport, enum rejection rejection, uint64_t now_s,
                             struct buffer *output) {
    const struct reply_options options = {
        .request_id = {transport->options.seed, ++transport->replies}, .time_s = now_s, .closes = true};
    http_reply_write_rejection(output, &options, rejection, VIEW(""));
}

static uint64_t count_rejections(const struct transport *transport, enum rejection first, enum rejection last) {
    uint64_t count = 0;
    for (enum rejection rejection = first; rejection <= last; rejection++) {
        count += transport->rejections[rejection];
    }
    return count;
}

void transport_list_metrics(const struct transport *transport, const struct figure_list *list) {
    figure_level(list, VIEW("gramme_dynamodb_connections"), transport->sessions_open);
    figure_count(list, VIEW("gramme_dynamodb_connections_accepted"), transport->sessions_opened);
    figure_count(list, VIEW("gramme_dynamodb_refused_signatures"),
                 count_rejections(transport, REJECT_UNSIGNED, REJECTION_COUNT - 1));
    figure_count(list, VIEW("gramme_dynamodb_bad_http_requests"),
                 count_rejections(transport, REJECT_MALFORMED, REJECT_ENCODING));
    figure_count(list, VIEW("gramme_dynamodb_memory_refusals"), transport->rejections[REJECT_NO_MEMORY]);
}

/* Returns what the clients of the whole node hold. */
static size_t report_memory(struct transport *transport) {
    return memory_budget_report(transport->options.memory, MEMORY_FOR_CLIENTS, &transport->account,
                                transport->held_bytes);
}

void transport_account(struct transport *transport, size_t before, size_t after) {
    transport->held_bytes = transport->held_bytes - before + after;
    (void)report_memory(transport);
}

size_t transport_body_bytes_max(const struct transport *transport) {
    const struct memory_budget *budget = transport->options.memory;
    return budget != NULL && budget->full_bytes < REQUEST_BYTES_MAX ? budget->full_bytes : REQUEST_BYTES_MAX;
}

/* A large body leaves room for its task and for small requests, unless it is nearly alone. */
bool transport_has_room(struct transport *transport, size_t received, size_t more) {
    const struct memory_budget *budget = transport->options.memory;
    if (budget == NULL) {
        return true;
    }
    const size_t used = report_memory(transport);
    if (received + more <= MEMORY_LARGE_BYTES) {
        return used + more <= budget->full_bytes + budget->tight_bytes;
    }
    return used <= received + budget->tight_bytes / 2 || used + more + budget->tight_bytes <= budget->full_bytes;
}
