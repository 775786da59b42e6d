#include "front_world.h"

#include "types/type_call.h"
#include "users/password.h"
#include "users/table.h"
#include "version/counter.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/message.h"
#include "wire/operations/listing_message.h"
#include "wire/resp/resp_writer.h"
#include "wire/transactions/script_message.h"
#include "sim/clients/old_elements.h"
#include "wire/operations/thread_question.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- the store ---- */

static struct world_entry *entry_of(struct world *world, struct view key) {
    for (size_t i = 0; i < world->entry_count; i++) {
        if (view_equal(buffer_view(&world->entries[i].key), key)) {
            return &world->entries[i];
        }
    }
    assert_true(world->entry_count < WORLD_ENTRIES);
    struct world_entry *entry = &world->entries[world->entry_count++];
    entry->key = (struct buffer){0};
    entry->object = (struct buffer){0};
    buffer_append_view(&entry->key, key);
    return entry;
}

static struct object object_of(struct world *world, const struct world_entry *entry) {
    struct object object = object_empty();
    if (buffer_size(&entry->object) > 0) {
        assert_true(object_decode(buffer_view(&entry->object), &world->arena, &object));
    }
    return object;
}

static void entry_write(struct world_entry *entry, const struct object *object) {
    struct buffer encoded = {0};
    object_encode(&encoded, object);
    buffer_swap(&encoded, &entry->object);
    buffer_release(&encoded);
}

static const struct value *shown(struct world *world, const struct object *object) {
    return object_shown(object, world->wall, &world->arena);
}

static bool shows(struct world *world, const struct object *object) {
    return shown(world, object) != NULL;
}

static struct hybrid_time next_time(struct world *world) {
    world->ticks++;
    return (struct hybrid_time){hybrid_time_of_wall(world->wall).value + world->ticks};
}

static struct stamp next_stamp(struct world *world, struct world_entry *entry) {
    return (struct stamp){.dot = {7, ++entry->events}, .time = next_time(world), .mark = 1};
}

static void do_put(struct world *world, struct world_entry *entry, const struct operation *operation,
                   struct result *result) {
    struct object object = object_of(world, entry);
    bool is_there = shows(world, &object);
    if (((operation->flags & OPERATION_IF_ABSENT) != 0 && is_there) ||
        ((operation->flags & OPERATION_IF_PRESENT) != 0 && !is_there)) {
        result->outcome = OUTCOME_UNCHANGED;
        return;
    }
    struct context past = object_past(&object, &world->arena);
    if ((operation->flags & OPERATION_PLAIN) == 0) {
        struct reader reader = reader_of(operation->context);
        past = context_empty();
        assert_true(operation->context.size == 0 || context_decode(&reader, &world->arena, &past));
    }
    struct stamp stamp = next_stamp(world, entry);
    bool keeps = (operation->flags & OPERATION_KEEP_EXPIRY) != 0 && is_there;
    uint64_t expires_at_ms = keeps ? shown(world, &object)->expiry.at.ms : operation->expires_at_ms;
    const struct value value = {
        .expiry = {.at = {expires_at_ms}, .stamp = {expires_at_ms == 0 ? 0 : stamp.time.value}},
        .type = (operation->flags & OPERATION_TOMBSTONE) != 0 ? VALUE_TOMBSTONE : VALUE_STRING,
        .format = VALUE_FORMAT,
        .hash = hash128(operation->value),
        .bytes = operation->value,
    };
    struct object written = object_put(&object, &past, &stamp, &value, CONFLICT_SIBLINGS, &world->arena);
    entry_write(entry, &written);
    struct context answered = context_add(&past, stamp.dot, &world->arena);
    buffer_clear(&world->scratch);
    context_encode(&world->scratch, &answered);
    result->context = arena_copy(&world->arena, buffer_view(&world->scratch));
}

static void do_expire(struct world *world, struct world_entry *entry, const struct operation *operation,
                      struct result *result) {
    struct object object = object_of(world, entry);
    if (!shows(world, &object)) {
        result->outcome = OUTCOME_UNCHANGED;
        return;
    }
    if (operation->expires_at_ms == 0 && (operation->flags & OPERATION_RETURN_OLD) == 0) {
        result->object = shown(world, &object)->expiry.at.ms != 0 ? VIEW(":1\r\n") : VIEW(":0\r\n");
    }
    struct expiry expiry = {.at = {operation->expires_at_ms}, .stamp = next_time(world)};
    struct object written = object_expire(&object, expiry, world->wall, &world->arena);
    entry_write(entry, &written);
}

/* As the coordinator does it: into what is shown, and following it. */
static void do_splice(struct world *world, struct world_entry *entry, const struct operation *operation,
                      struct result *result) {
    struct object object = object_of(world, entry);
    struct view before = shows(world, &object) ? shown(world, &object)->bytes : (struct view){0};
    size_t offset = operation->splice.offset == OPERATION_AT_END ? before.size : operation->splice.offset;
    size_t end = offset + operation->value.size;
    size_t size = end > before.size ? end : before.size;
    uint8_t *bytes = arena_take(&world->arena, size + 1);
    memset(bytes, 0, size + 1);
    memcpy(bytes, before.data == NULL ? bytes : before.data, before.size);
    memcpy(bytes + offset, operation->value.data == NULL ? bytes : operation->value.data, operation->value.size);
    struct operation whole = *operation;
    whole.value = view_of(bytes, size);
    whole.kind = OPERATION_PUT;
    whole.flags = operation->flags | OPERATION_PLAIN;
    do_put(world, entry, &whole, result);
    if (result->outcome == OUTCOME_DONE) {
        struct buffer reply = {0};
        resp_write_integer(&reply, (int64_t)size);
        result->object = arena_copy(&world->arena, buffer_view(&reply));
        buffer_release(&reply);
    }
}

static void do_add(struct world *world, struct world_entry *entry, const struct operation *operation,
                   struct result *result) {
    struct object object = object_of(world, entry);
    const struct value *before = shown(world, &object);
    int64_t number = 0;
    if (before != NULL && !view_to_int64(before->bytes, &number)) {
        *result =
            (struct result){.outcome = OUTCOME_REFUSED, .detail = VIEW("ERR value is not an integer or out of range")};
        return;
    }
    struct stamp stamp = next_stamp(world, entry);
    struct object written = counter_add(&object, &stamp, (struct fixed){operation->increment.addend, 0}, world->wall,
                                        CONFLICT_SIBLINGS, &world->arena);
    entry_write(entry, &written);
}

static bool expiry_allows(struct world *world, const struct world_entry *entry, const struct operation *operation) {
    struct object object = object_of(world, entry);
    uint64_t now_at = shows(world, &object) ? shown(world, &object)->expiry.at.ms : 0;
    uint64_t at = operation->expires_at_ms;
    return ((operation->ttl_conditions & TTL_IF_NONE) == 0 || now_at == 0) &&
           ((operation->ttl_conditions & TTL_IF_SOME) == 0 || now_at != 0) &&
           ((operation->ttl_conditions & TTL_IF_LATER) == 0 || (now_at != 0 && at > now_at)) &&
           ((operation->ttl_conditions & TTL_IF_EARLIER) == 0 || now_at == 0 || at < now_at);
}

/* A command on a collection. False: its answer comes with world_tell(). */
static bool do_type(struct world *world, struct world_entry *entry, const struct operation *operation,
                    struct result *result) {
    struct object object = object_of(world, entry);
    struct element_write write;
    struct type_call call = {
        .object = &object, .now = world->wall, .rng = &world->rng, .arena = &world->arena, .reply = &world->scratch};
    struct reader given = reader_of(operation->context);
    struct context follows = context_empty();
    call.follows = &follows;
    assert_true(operation->context.size == 0 || context_decode(&given, &world->arena, &follows));
    buffer_clear(&world->scratch);
    assert_true(type_arguments_decode(operation->value, operation->key, &world->arena, &call));
    if (type_run(&call, type_command_find(call.arguments[0]), &write)) {
        struct stamp stamp = next_stamp(world, entry);
        struct object alone;
        struct object written = elements_write(&object, &stamp, &write, world->wall, &world->arena, &alone);
        entry->events = stamp.dot.n + elements_count_dots(&write) - 1;
        entry_write(entry, &written);
        result->object = arena_copy(&world->arena, buffer_view(&world->scratch));
        struct context answered = context_add(&follows, stamp.dot, &world->arena);
        answered.greatest = stamp.time;
        buffer_clear(&world->scratch);
        context_encode(&world->scratch, &answered);
        result->context = arena_copy(&world->arena, buffer_view(&world->scratch));
        return true;
    }
    result->object = arena_copy(&world->arena, buffer_view(&world->scratch));
    result->reason = call.reason;
    return operation->kind != OPERATION_WAIT_FOR_ITEM || operation->wait_for_item.timeout_ms == 0 ||
           !view_equal(result->object, VIEW(":0\r\n"));
}

/* Answering can submit an operation, which uses the world's scratch buffer. */
static struct view ask_thread(struct world *world, struct front *front, struct view question) {
    struct buffer answer = {0};
    assert_true(front_asked(front, question, world->now, world->wall, &world->arena, &answer));
    const struct view kept = arena_copy(&world->arena, buffer_view(&answer));
    buffer_release(&answer);
    return kept;
}

static void do_ask_threads(struct world *world, struct view question, struct result *result) {
    struct front *fronts[] = {world->front, world->other};
    struct listing_answer answer = {0};
    struct buffer answers = {0};
    const bool is_for_core = question.size == 1 && question.data[0] == THREAD_BARRIER;
    for (size_t i = 0; i < 2 && fronts[i] != NULL && !is_for_core; i++) {
        write_sized(&answers, ask_thread(world, fronts[i], question));
    }
    answer.keys = buffer_view(&answers);
    buffer_clear(&world->scratch);
    listing_answer_encode(&world->scratch, &answer);
    result->object = arena_copy(&world->arena, buffer_view(&world->scratch));
    buffer_release(&answers);
}

static void do_users(struct world *world, const struct operation *operation, struct result *result) {
    struct buffer table = {0};
    buffer_clear(&world->scratch);
    if (users_apply(buffer_view(&world->users), operation->value, &table, &world->scratch)) {
        buffer_swap(&table, &world->users);
        front_take_users(world->front, ++world->users_version, buffer_view(&world->users));
    } else {
        *result = (struct result){.outcome = OUTCOME_REFUSED,
                                  .detail = arena_copy(&world->arena, buffer_view(&world->scratch))};
    }
    buffer_release(&table);
}

/* The cursor is the place in the table; a random key is looked for from the middle. */
static void do_list(struct world *world, const struct operation *operation, struct result *result) {
    struct listing_ask ask;
    struct buffer keys = {0};
    struct listing_answer answer = {0};
    assert_true(listing_ask_decode(operation->value, &ask));
    if (ask.question == LISTING_THREADS) {
        do_ask_threads(world, ask.text, result);
        return;
    }
    size_t at = ask.question == LISTING_RANDOM ? world->entry_count / 2 : (size_t)ask.cursor;
    for (; at < world->entry_count && (ask.question == LISTING_COUNT || answer.count < ask.most); at++) {
        struct object object = object_of(world, &world->entries[at]);
        if (shows(world, &object)) {
            answer.count++;
            if (ask.question != LISTING_COUNT) {
                listing_write_key(&keys, value_kind(shown(world, &object)), buffer_view(&world->entries[at].key));
            }
        }
        if (answer.count == world->listed_at_once) {
            at++;
            break;
        }
    }
    answer.cursor = at < world->entry_count ? at : 0;
    answer.keys = buffer_view(&keys);
    buffer_clear(&world->scratch);
    listing_answer_encode(&world->scratch, &answer);
    result->object = arena_copy(&world->arena, buffer_view(&world->scratch));
    buffer_release(&keys);
}

/* The commands of a transaction run in a front of their own, as at a coordinator. Scripts do not run at all. */
static struct view do_transaction(struct world *world, const struct operation *operation) {
    struct script_message message;
    assert_true(script_message_decode(operation->value, &world->arena, &message));
    if (world->fakes_transactions || message.kind == SCRIPT_IN_LUA || message.kind == SCRIPT_FUNCTION) {
        return view_of_string(world->script_reply);
    }
    if (message.watched_count > 0 && world->has_watched_change) {
        return VIEW("*-1\r\n");
    }
    struct buffer replies = {0};
    struct batch_entry entry;
    size_t count = 0;
    for (struct reader entries = reader_of(message.text); batch_read(&entries, &world->arena, &entry); count++) {
        const struct front_call call = {.arguments = entry.arguments,
                                        .count = entry.count,
                                        .protocol = message.protocol,
                                        .database = &message.database,
                                        .now = world->now,
                                        .wall = world->wall};
        if (entry.kind == BATCH_COMMAND) {
            (void)front_call(world->inner, world->inner_session, &call, &world->arena, &replies);
        } else {
            buffer_append_view(&replies, entry.kind == BATCH_REPLY ? entry.bytes : view_of_string(world->script_reply));
        }
    }
    buffer_clear(&world->scratch);
    if (message.kind == SCRIPT_BATCH) {
        resp_write_array(&world->scratch, count);
    }
    buffer_append_view(&world->scratch, buffer_view(&replies));
    buffer_release(&replies);
    return arena_copy(&world->arena, buffer_view(&world->scratch));
}

static struct view do_publish(struct world *world, const struct operation *operation) {
    struct message_publish message;
    struct reader series = reader_of(operation->value);
    assert_true(published_read(&series, &message) && reader_finished(&series));
    const uint32_t count = htole32(front_deliver(world->front, message.is_sharded, message.channel, message.payload));
    world->published++;
    return arena_copy(&world->arena, view_of(&count, sizeof(count)));
}

static void operate(struct world *world, struct front *front, const struct operation *operation, uint64_t token) {
    bool has_key = operation->kind != OPERATION_LIST && operation->kind != OPERATION_TABLE &&
                   operation->kind != OPERATION_THREAD && operation->kind != OPERATION_PUBLISH;
    struct world_entry none = {.object = {0}};
    struct world_entry *entry = has_key ? entry_of(world, operation->key) : &none;
    struct result result = {.outcome = OUTCOME_DONE};
    bool has_reply = operation_is(operation, TRAIT_COMMAND | TRAIT_TRANSACTION | TRAIT_RECIPE) &&
                     world->outcome == OUTCOME_UNCHANGED;
    bool fails = (world->failing == NULL || view_equal(operation->key, view_of_string(world->failing))) && !has_reply;
    result.object = arena_copy(&world->arena, buffer_view(&entry->object));
    if (world->outcome != OUTCOME_DONE && fails) {
        result = (struct result){
            .outcome = world->outcome, .reason = world->reason, .detail = view_of_string(world->detail)};
    } else if (operation->kind == OPERATION_LIST) {
        do_list(world, operation, &result);
    } else if (operation->kind == OPERATION_TABLE) {
        do_users(world, operation, &result);
    } else if (operation->kind == OPERATION_THREAD) {
        result.object = ask_thread(world, world->front, operation->value);
    } else if (operation->kind == OPERATION_PUBLISH) {
        result.object = do_publish(world, operation);
    } else if (operation_is(operation, TRAIT_RECIPE)) {
        result.object = view_of_string(world->script_reply);
    } else if (operation->kind == OPERATION_PROGRAM) {
        result.object = do_transaction(world, operation);
    } else if (operation_is(operation, TRAIT_COMMAND)) {
        if (!do_type(world, entry, operation, &result)) {
            assert_true(world->wait_count < WORLD_WAITS);
            world->waits[world->wait_count++] = token;
            return;
        }
    } else if (!expiry_allows(world, entry, operation)) {
        result.outcome = OUTCOME_UNCHANGED;
    } else if (operation->kind == OPERATION_SPLICE) {
        do_splice(world, entry, operation, &result);
    } else if (operation->kind == OPERATION_INCREMENT) {
        do_add(world, entry, operation, &result);
    } else if (operation_is(operation, TRAIT_WRITES_VALUE)) {
        do_put(world, entry, operation, &result);
    } else if (operation->kind == OPERATION_EXPIRE) {
        do_expire(world, entry, operation, &result);
    }
    front_complete(front, token, &result, world->now, world->wall, &world->arena);
}

/* ---- the port ---- */

static void port_submit_inside(void *self, const struct operation *operation, uint64_t token) {
    struct world *world = self;
    operate(world, world->inner, operation, token);
}

static void port_submit(void *self, const struct operation *operation, uint64_t token) {
    struct world *world = self;
    world->submitted++;
    world->last = *operation;
    if (!world->holds || operation->kind == OPERATION_PUBLISH) {
        operate(world, world->front, operation, token);
        return;
    }
    assert_true(world->held_count < WORLD_HELD);
    struct world_held *held = &world->held[world->held_count++];
    held->token = token;
    held->bytes = (struct buffer){0};
    operation_encode(&held->bytes, operation);
    world->most_held = world->held_count > world->most_held ? (uint32_t)world->held_count : world->most_held;
}

static enum client_presence port_session_presence(void *self, const struct session *session) {
    const struct world *world = self;
    return session == world->session ? world->presence : CLIENT_CONNECTED;
}

static void port_session_wake(void *self, struct session *session) {
    struct world *world = self;
    (void)session;
    world->woken++;
}

/* Of another node is what begins with a dash. */
static bool port_moved(void *self, struct view key, uint32_t port_offset, struct buffer *text) {
    (void)self;
    (void)port_offset;
    if (key.size == 0 || key.data[0] != '-') {
        return false;
    }
    buffer_append_view(text, VIEW("7 10.0.0.2:7102"));
    return true;
}

static bool port_cluster_command(void *self, const struct view *arguments, size_t count, uint32_t port_offset,
                                 int protocol, struct buffer *reply) {
    (void)self;
    (void)port_offset;
    (void)protocol;
    if (count == 2 && view_equal_ignoring_case(arguments[1], VIEW("myid"))) {
        buffer_append_view(reply, VIEW("$2\r\nme\r\n"));
        return true;
    }
    return false;
}

static void port_information(void *self, struct view section, struct buffer *text) {
    (void)self;
    if (view_equal_ignoring_case(section, VIEW("memory"))) {
        buffer_append_view(text, VIEW("used_memory:123\r\n"));
    }
}

static const char *port_rewrite(void *self, struct view settings) {
    struct world *world = self;
    buffer_clear(&world->scratch);
    buffer_append_view(&world->scratch, settings);
    return NULL;
}

static void port_sleep(void *self, uint64_t ms) {
    struct world *world = self;
    world->now.ns += ms * NS_PER_MS;
}

static uint8_t port_least_write_quorum(void *self) {
    (void)self;
    return 2;
}

static void port_configuration(void *self, void (*emit)(void *context, struct view name, struct view value),
                               void *context) {
    (void)self;
    emit(context, VIEW("port"), VIEW("7001"));
    emit(context, VIEW("maxclients"), VIEW("100"));
    emit(context, VIEW("maxmemory"), VIEW("0"));
}

static void port_keyspaces(void *self, bool names_defaults, int protocol, struct buffer *reply) {
    (void)names_defaults;
    (void)self;
    (void)protocol;
    buffer_append_view(reply, VIEW("*1\r\n:7\r\n"));
}

static void port_show(void *self, uint32_t thread, struct view line) {
    struct world *world = self;
    world->shown_to = thread;
    (void)snprintf(world->shown, sizeof(world->shown), "%.*s", (int)line.size, (const char *)line.data);
}

static size_t port_placement(void *self, struct view key, struct placement *ret_placement) {
    struct world *world = self;
    (void)key;
    *ret_placement = (struct placement){
        .slot = {12},
        .partition = {3},
        .mark = 9,
        .read_quorum = 2,
        .write_quorum = 2,
        .replica_count = world->replica_count,
    };
    for (size_t i = 0; i < world->replica_count; i++) {
        struct placement_replica *replica = &ret_placement->replicas[i];
        memset(replica->node.bytes, (int)(i + 1), sizeof(replica->node.bytes));
        replica->address = VIEW("127.0.0.1:7001");
        replica->is_owner = true;
        replica->is_reachable = (world->unreachable >> i & 1) == 0;
    }
    return world->replica_count;
}

static enum password_outcome port_ask_password(void *self, struct view question, uint64_t token,
                                               struct buffer *ret_answer) {
    struct world *world = self;
    struct password_question asked;
    (void)token;
    assert_true(password_question_read(question, &asked));
    password_answer_write(&asked, &password_means_of_nothing, ret_answer);
    world->passwords_asked++;
    return world->passwords_are_busy ? PASSWORD_BUSY : PASSWORD_ANSWERED;
}

static void port_draw(void *self, uint8_t *ret_bytes, size_t size) {
    (void)self;
    memset(ret_bytes, 0xa5, size);
}

static const char *port_backup(void *self, enum backup_kind kind, struct view argument, uint64_t token) {
    (void)kind;
    (void)argument;
    struct world *world = self;
    world->backups_asked++;
    world_complete(world, token, OUTCOME_BUSY);
    return NULL;
}

/* ---- the world ---- */

int world_setup(void **state) {
    struct world *world = calloc(1, sizeof(*world));
    struct front_port port = {
        .self = world,
        .driver = {.self = world,
                   .session_wake = port_session_wake,
                   .session_presence = port_session_presence,
                   .configuration = port_configuration,
                   .rewrite = port_rewrite,
                   .sleep = port_sleep,
                   .ask_password = port_ask_password,
                   .draw = port_draw,
                   .backup = port_backup},
        .submit = port_submit,
        .cluster_command = port_cluster_command,
        .moved = port_moved,
        .information = port_information,
        .least_write_quorum = port_least_write_quorum,
        .keyspaces = port_keyspaces,
        .placement = port_placement,
        .show = port_show,
    };
    struct front_options options = {.deadline_ms = 1000,
                                    .max_pipelined = 64,
                                    .shard_count = 1,
                                    .slow_us = 10000,
                                    .slow_most = 128,
                                    .ordering = ORDERING_PER_KEY};
    memset(options.secrets.current.bytes, 5, sizeof(options.secrets.current.bytes));
    world->arena = (struct arena){0};
    rng_init(&world->rng, 1);
    world->scratch = (struct buffer){0};
    world->now.ns = 5 * NS_PER_S;
    world->wall.ms = 1700000000123;
    world->replica_count = 3;
    world->listed_at_once = 3;
    world->script_reply = ":7\r\n";
    world->detail = "";
    world->front = front_new(options, port);
    world->session = world_open(world);
    port.submit = port_submit_inside;
    world->inner = front_new(options, port);
    front_describe_node_as(world->inner, world->front);
    world->inner_session = front_open(world->inner, NULL, &(struct client_ends){"", "", -1}, world->now);
    *state = world;
    return 0;
}

int world_teardown(void **state) {
    struct world *world = *state;
    front_free(world->front);
    front_free(world->inner);
    if (world->other != NULL) {
        front_free(world->other);
    }
    for (size_t i = 0; i < world->entry_count; i++) {
        buffer_release(&world->entries[i].key);
        buffer_release(&world->entries[i].object);
    }
    for (size_t i = 0; i < world->held_count; i++) {
        buffer_release(&world->held[i].bytes);
    }
    buffer_release(&world->scratch);
    buffer_release(&world->users);
    arena_release(&world->arena);
    free(world);
    return 0;
}

struct session *world_open(struct world *world) {
    const struct client_ends ends = {"127.0.0.1:5555", "127.0.0.1:6379", 9};
    return front_open(world->front, world, &ends, world->now);
}

void world_send_to(struct world *world, struct session *session, struct view bytes) {
    /* A copy of its own, so that a view kept too long is found. */
    uint8_t *copy = malloc(bytes.size + 1);
    memcpy(copy, bytes.data, bytes.size);
    front_input(world->front, session, view_of(copy, bytes.size), world->now, world->wall, &world->arena);
    free(copy);
}

void world_send(struct world *world, const char *text) {
    world_send_to(world, world->session, view_of_string(text));
}

void world_expect_from(struct world *world, struct session *session, const char *reply, const char *file, int line) {
    struct view output = buffer_view(session_output(session));
    if (!view_equal(output, view_of_string(reply))) {
        print_error("got      %.*s\nexpected %s\n", (int)output.size, (const char *)output.data, reply);
        _fail(file, line);
    }
    buffer_consume(session_output(session), output.size);
    arena_reset(&world->arena);
}

struct view world_take(struct world *world) {
    struct buffer *output = session_output(world->session);
    struct view taken = arena_copy(&world->arena, buffer_view(output));
    buffer_consume(output, buffer_size(output));
    return taken;
}

size_t view_count(struct view text, const char *part) {
    size_t size = strlen(part);
    size_t count = 0;
    for (size_t i = 0; i + size <= text.size; i++) {
        count += memcmp(text.data + i, part, size) == 0 ? 1 : 0;
    }
    return count;
}

bool view_has(struct view text, const char *part) {
    return view_count(text, part) > 0;
}

void world_release(struct world *world, size_t index) {
    assert_true(index < world->held_count);
    struct world_held held = world->held[index];
    world->held_count--;
    memmove(&world->held[index], &world->held[index + 1], (world->held_count - index) * sizeof(held));
    struct reader reader = reader_of(buffer_view(&held.bytes));
    struct operation operation;
    assert_true(operation_decode(&reader, &operation));
    operate(world, world->front, &operation, held.token);
    buffer_release(&held.bytes);
}

size_t world_pick_held(const struct world *world, struct rng *rng) {
    size_t picked = (size_t)rng_below(rng, world->held_count);
    struct operation wanted;
    struct reader reader = reader_of(buffer_view(&world->held[picked].bytes));
    assert_true(operation_decode(&reader, &wanted));
    for (size_t i = 0; i < picked; i++) {
        struct operation operation;
        struct reader other = reader_of(buffer_view(&world->held[i].bytes));
        assert_true(operation_decode(&other, &operation));
        if (view_equal(operation.key, wanted.key)) {
            return i;
        }
    }
    return picked;
}

void world_release_all(struct world *world) {
    while (world->held_count > 0) {
        world_release(world, 0);
    }
}

void world_resume(struct world *world) {
    front_resume(world->front, world->session, world->now, world->wall, &world->arena);
}

void world_tell(struct world *world, bool is_there) {
    assert_true(world->wait_count > 0);
    uint64_t token = world->waits[0];
    struct result result = {.outcome = OUTCOME_DONE, .object = is_there ? VIEW(":1\r\n") : VIEW(":0\r\n")};
    world->wait_count--;
    memmove(world->waits, world->waits + 1, world->wait_count * sizeof(world->waits[0]));
    front_complete(world->front, token, &result, world->now, world->wall, &world->arena);
}

void world_complete(struct world *world, uint64_t token, enum outcome outcome) {
    struct result result = {.outcome = outcome};
    front_complete(world->front, token, &result, world->now, world->wall, &world->arena);
}

void world_add_sibling(struct world *world, const char *key, const char *value) {
    struct result result = {.outcome = OUTCOME_DONE};
    struct operation operation = {
        .kind = OPERATION_PUT,
        .key = view_of_string(key),
        .value = view_of_string(value),
    };
    do_put(world, entry_of(world, operation.key), &operation, &result);
}
