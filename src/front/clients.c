#include "front/clients.h"

#include "front/tracking/cache_clients.h"
#include "front/access/users.h"
#include "front/node_names.h"

enum { FLAGS_MAX = 7 };

uint64_t clients_next_id(struct front *front) {
    return ++front->next_session;
}

void client_count_output(struct session *session, size_t bytes) {
    session->sent_bytes += bytes;
}

/* ---- descriptions ---- */

static void append_text_field(struct buffer *text, struct view name, struct view value) {
    buffer_append_byte(text, ' ');
    buffer_append_view(text, name);
    buffer_append_byte(text, '=');
    buffer_append_view(text, value);
}

static void append_number_field(struct buffer *text, struct view name, uint64_t value) {
    append_text_field(text, name, (struct view){0});
    text_append_number(text, value);
}

static uint64_t seconds_since(struct instant then, struct instant now) {
    return now.ns > then.ns ? (now.ns - then.ns) / NS_PER_S : 0;
}

static struct view flags_of(const struct session *session, uint8_t letters[FLAGS_MAX]) {
    const struct {
        bool is_set;
        struct view letter;
    } flags[FLAGS_MAX] = {
        {session_monitors(session), VIEW("O")},
        {listening_count(&session->listening) > 0, VIEW("P")},
        {session->batch != NULL, VIEW("x")},
        {session_is_blocked(session) || session->waits_paused, VIEW("b")},
        {session_tracking_mode(session) != TRACK_OFF, VIEW("t")},
        {session_redirect_is_broken(session), VIEW("R")},
        {session_tracking_mode(session) == TRACK_BCAST, VIEW("B")},
    };
    size_t count = 0;
    for (size_t i = 0; i < FLAGS_MAX; i++) {
        if (flags[i].is_set) {
            letters[count++] = flags[i].letter.data[0];
        }
    }
    return view_of(letters, count);
}

/* Memory for the views of a description. */
struct client_texts {
    char command[COMMAND_NAME_BYTES];
    uint8_t flags[FLAGS_MAX];
};

static struct client_info describe(const struct session *session, struct client_texts *texts) {
    const struct command *command = session->last_command;
    const bool is_tracking = session_tracking_mode(session) != TRACK_OFF;
    return (struct client_info){
        .id = session->id,
        .api = VIEW("redis"),
        .address = blob_view(&session->address),
        .local_address = blob_view(&session->local_address),
        .descriptor = session->descriptor,
        .name = blob_view(&session->name),
        .library_name = blob_view(&session->library_name),
        .library_version = blob_view(&session->library_version),
        .user = session->user != NULL ? session_user_name(session) : VIEW(""),
        .command = view_of(texts->command, command != NULL ? command_full_name(command, texts->command) : 0),
        .flags = flags_of(session, texts->flags),
        .capabilities = session->follows_redirects ? VIEW("r") : VIEW(""),
        .opened = session->opened,
        .last_input = session->last_input,
        .database = session->database,
        .protocol = (uint8_t)session->protocol,
        .channels = session->listening.counts[CHANNEL_PLAIN],
        .patterns = session->listening.counts[CHANNEL_PATTERN],
        .shard_channels = session->listening.counts[CHANNEL_SHARDED],
        .is_subscriber = listening_count(&session->listening) > 0,
        .is_in_multi = session->batch != NULL,
        .is_tracking = is_tracking,
        .queued_commands = session->batch != NULL ? session->batch->count : 0,
        .commands_in_flight = session->in_flight,
        .redirect = is_tracking ? session->cache->redirect : 0,
        .input_bytes = buffer_size(&session->input),
        .free_input_bytes = session->input.capacity - session->input.end,
        .argument_bytes = session->parser.places.capacity + session->parser.unquoted.capacity,
        .queued_bytes = session->batch != NULL ? session->batch->commands.capacity : 0,
        .output_bytes = buffer_size(&session->output),
        .output_capacity = session->output.capacity,
        .held_output_bytes = session->held_bytes,
        .memory_bytes = sizeof(*session) + session->input.capacity + session->output.capacity + session->held_bytes,
        .totals = {session->received_bytes, session->sent_bytes, session->commands, session->flow.used_ns},
    };
}

static void append_optional_field(struct buffer *text, struct view name, bool is_present, uint64_t value) {
    if (is_present) {
        append_number_field(text, name, value);
    } else {
        append_text_field(text, name, VIEW("-1"));
    }
}

static struct view shown_flags(const struct client_info *client) {
    return client->flags.size > 0 ? client->flags : VIEW("N");
}

/* Every line has all fields, because client libraries fail on a line that lacks one. */
static void append_line(struct buffer *text, const struct client_info *client, struct instant now) {
    buffer_append_view(text, VIEW("id="));
    text_append_number(text, client->id);
    append_text_field(text, VIEW("addr"), client->address);
    append_text_field(text, VIEW("laddr"), client->local_address);
    append_number_field(text, VIEW("fd"), client->descriptor < 0 ? 0 : (uint64_t)client->descriptor);
    append_text_field(text, VIEW("name"), client->name);
    append_number_field(text, VIEW("age"), seconds_since(client->opened, now));
    append_number_field(text, VIEW("idle"), seconds_since(client->last_input, now));
    append_text_field(text, VIEW("flags"), shown_flags(client));
    append_number_field(text, VIEW("db"), client->database);
    append_number_field(text, VIEW("sub"), client->channels);
    append_number_field(text, VIEW("psub"), client->patterns);
    append_number_field(text, VIEW("ssub"), client->shard_channels);
    append_optional_field(text, VIEW("multi"), client->is_in_multi, client->queued_commands);
    append_number_field(text, VIEW("qbuf"), client->input_bytes);
    append_number_field(text, VIEW("qbuf-free"), client->free_input_bytes);
    append_number_field(text, VIEW("argv-mem"), client->argument_bytes);
    append_number_field(text, VIEW("multi-mem"), client->queued_bytes);
    append_number_field(text, VIEW("rbs"), client->output_capacity);
    append_number_field(text, VIEW("rbp"), client->output_capacity);
    append_number_field(text, VIEW("obl"), client->output_bytes);
    append_number_field(text, VIEW("oll"), client->commands_in_flight);
    append_number_field(text, VIEW("omem"), client->output_capacity + client->held_output_bytes);
    append_number_field(text, VIEW("tot-mem"), client->memory_bytes);
    append_text_field(text, VIEW("events"), VIEW("r"));
    append_text_field(text, VIEW("cmd"), client->command.size > 0 ? client->command : VIEW("NULL"));
    append_text_field(text, VIEW("user"), client->user.size > 0 ? client->user : VIEW("default"));
    append_optional_field(text, VIEW("redir"), client->is_tracking, client->redirect);
    append_number_field(text, VIEW("resp"), client->protocol);
    append_text_field(text, VIEW("lib-name"), client->library_name);
    append_text_field(text, VIEW("lib-ver"), client->library_version);
    append_text_field(text, VIEW("capa"), client->capabilities);
    append_number_field(text, VIEW("tot-net-in"), client->totals.input_bytes);
    append_number_field(text, VIEW("tot-net-out"), client->totals.output_bytes);
    append_number_field(text, VIEW("tot-cmds"), client->totals.commands);
    append_number_field(text, VIEW("tot-work-us"), client->totals.work_ns / NS_PER_US);
    append_text_field(text, VIEW("api"), client->api);
    buffer_append_byte(text, '\n');
}

void client_append(struct buffer *text, const struct session *session, struct instant now) {
    struct client_texts texts;
    const struct client_info client = describe(session, &texts);
    append_line(text, &client, now);
}

/* ---- filters ---- */

static void condition_write(struct buffer *question, struct client_criterion condition) {
    write_u8(question, condition.is_set ? 1 : 0);
    write_sized(question, condition.value);
}

static struct client_criterion condition_read(struct reader *question) {
    const bool is_set = read_u8(question) != 0;
    return (struct client_criterion){is_set, read_sized(question)};
}

void client_filter_write(struct buffer *question, const struct client_filter *filter) {
    write_u8(question, filter->skips_asker ? 1 : 0);
    write_u64(question, filter->asker);
    for (size_t i = 0; i < CLIENT_PROPERTY_COUNT; i++) {
        condition_write(question, filter->required[i]);
        condition_write(question, filter->excluded[i]);
    }
}

static struct client_filter filter_read(struct reader *question) {
    struct client_filter filter = {.skips_asker = read_u8(question) != 0};
    filter.asker = read_u64(question);
    for (size_t i = 0; i < CLIENT_PROPERTY_COUNT; i++) {
        filter.required[i] = condition_read(question);
        filter.excluded[i] = condition_read(question);
    }
    return filter;
}

static bool is_listed(const struct client_info *client, struct view ids) {
    struct reader list = reader_of(ids);
    bool is_there = false;
    while (!is_there && reader_left(&list) > 0 && !list.failed) {
        uint64_t id;
        is_there = view_to_uint64(read_sized(&list), &id) && id == client->id;
    }
    return is_there;
}

static bool has_letters(struct view letters, struct view wanted) {
    for (size_t i = 0; i < wanted.size; i++) {
        if (view_find(letters, wanted.data[i]) == letters.size) {
            return false;
        }
    }
    return true;
}

static bool has_property(const struct client_info *client, enum client_property property, struct view value,
                         struct instant now) {
    uint64_t number;
    switch (property) {
    case CLIENT_ID:
        return is_listed(client, value);
    case CLIENT_TYPE:
        return view_equal_ignoring_case(value, client->is_subscriber ? VIEW("pubsub") : VIEW("normal"));
    case CLIENT_USER:
        return view_equal(value, client->user);
    case CLIENT_ADDRESS:
        return view_equal(value, client->address);
    case CLIENT_LOCAL_ADDRESS:
        return view_equal(value, client->local_address);
    case CLIENT_HOST:
        return view_equal(value, node_address_split(client->address).host);
    case CLIENT_NAME:
        return value.size > 0 && view_equal(value, client->name);
    case CLIENT_LIBRARY_NAME:
        return value.size > 0 && view_equal(value, client->library_name);
    case CLIENT_LIBRARY_VERSION:
        return value.size > 0 && view_equal(value, client->library_version);
    case CLIENT_DATABASE:
        return view_to_uint64(value, &number) && number == client->database;
    case CLIENT_FLAGS:
        return has_letters(shown_flags(client), value);
    case CLIENT_CAPABILITIES:
        return has_letters(client->capabilities, value);
    case CLIENT_AGE:
        return view_to_uint64(value, &number) && seconds_since(client->opened, now) >= number;
    case CLIENT_IDLE_TIME:
        return view_to_uint64(value, &number) && seconds_since(client->last_input, now) >= number;
    case CLIENT_PROPERTY_COUNT:
        break;
    }
    return false;
}

static bool is_meant(const struct client_info *client, const struct client_filter *filter, struct instant now) {
    for (enum client_property i = 0; i < CLIENT_PROPERTY_COUNT; i++) {
        if ((filter->required[i].is_set && !has_property(client, i, filter->required[i].value, now)) ||
            (filter->excluded[i].is_set && has_property(client, i, filter->excluded[i].value, now))) {
            return false;
        }
    }
    return !filter->skips_asker || client->id != filter->asker;
}

/* ---- listing and closing ---- */

struct search {
    struct client_filter filter;
    struct instant now;
    struct buffer *lines;
    uint64_t killed;
};

static void visit_clients(struct front *front, client_visitor *visitor, struct search *search) {
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        struct client_texts texts;
        const struct client_info client = describe(session, &texts);
        if (visitor(search, &client)) {
            session_kill(front, session, session->id == search->filter.asker);
        }
    }
    if (front->other_clients.visit != NULL) {
        front->other_clients.visit(front->other_clients.self, visitor, search);
    }
}

static bool list_client(void *context, const struct client_info *client) {
    const struct search *search = context;
    if (is_meant(client, &search->filter, search->now)) {
        append_line(search->lines, client, search->now);
    }
    return false;
}

void clients_list(struct front *front, struct reader *question, struct buffer *text) {
    struct search search = {.filter = filter_read(question), .now = front->now, .lines = text};
    visit_clients(front, list_client, &search);
}

static bool kill_client(void *context, const struct client_info *client) {
    struct search *search = context;
    const bool kills = is_meant(client, &search->filter, search->now);
    search->killed += kills ? 1 : 0;
    return kills;
}

uint64_t clients_kill(struct front *front, struct reader *question) {
    struct search search = {.filter = filter_read(question), .now = front->now};
    if (!question->failed) {
        visit_clients(front, kill_client, &search);
    }
    return search.killed;
}
