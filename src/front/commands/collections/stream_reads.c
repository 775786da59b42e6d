/* XREAD and XREADGROUP. They ask one key after the other (types/streams/stream_reads.h), so that no stream has to be
 * read in full. With BLOCK, the command waits if no key has new entries, and then asks again.
 *
 *      CHECKING --> READING --nothing new--> blocked --> CHECKING ...
 *
 * Only XREADGROUP on several keys checks first. An error at one key must not leave entries of another pending.
 *
 * No write announces that a pending entry has become idle. With CLAIM, the command therefore also asks again when the
 * next pending entry is due.
 *
 * Several linearizable keys are read in one transaction. Before the command blocks, it resolves ids such as `$`:
 *
 *      JOINT --nothing new--> RESOLVING --> blocked --> JOINT ... */
#include "front/pending/answer.h"
#include "types/streams/stream_reads.h"
#include "base/numbers.h"
#include "front/commands/collections/blocking.h"
#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "ring/database.h"
#include "types/streams/stream_id.h"
#include "wire/limit_errors.h"

enum read_phase { READS_CHECKING, READS_READING, READS_JOINT, READS_RESOLVING, READS_ANSWERED, READS_CUT_SHORT };

struct read_key {
    struct view key; /* in `extra` */
    uint8_t after[STREAM_ID_TEXT_BYTES_MOST];
    uint8_t after_size;
    bool has_nothing; /* by the last check */
};

/* The start of the command's `extra`. Its pieces are what was found, or in READS_ANSWERED the whole reply. */
struct reads {
    struct blocking blocking;
    struct stream_read options;
    struct view group; /* in `extra`, like the consumer */
    struct view consumer;
    enum read_phase phase;
    uint32_t next; /* key to ask */
    uint32_t found;
    uint64_t next_due_ms; /* the least that a key has reported in this round, or 0 */
    struct read_key keys[];
};

static struct reads *reads_of(struct pending *pending) {
    return (struct reads *)(void *)pending->extra.data;
}

static bool has_group(const struct reads *reads) {
    return reads->options.group != 0;
}

static void begin_round(struct reads *reads) {
    reads->phase = has_group(reads) && reads->options.key_count > 1 ? READS_CHECKING : READS_READING;
    reads->phase = reads->blocking.is_joint ? READS_JOINT : reads->phase;
    reads->next = 0;
}

static void set_after(struct read_key *key, struct view text) {
    struct stream_id id;
    if (stream_id_parse(text, 0, &id)) {
        key->after_size = (uint8_t)stream_id_text(id, key->after).size;
    } else {
        key->after[0] = text.size == 1 ? text.data[0] : '?'; /* which stands for any invalid id */
        key->after_size = 1;
    }
}

/* ---- asking the keys ---- */

static struct view encode(struct answer *answer, const struct view *arguments, size_t count, int protocol) {
    struct buffer *encoded = &answer->front->encoding;
    buffer_clear(encoded);
    type_arguments_encode(encoded, arguments, count, protocol);
    return arena_copy(answer->arena, buffer_view(encoded));
}

static struct view flag(bool is_set) {
    return is_set ? VIEW("1") : VIEW("0");
}

/* A negative number becomes 0. */
static struct view number_text(struct answer *answer, int64_t number) {
    uint8_t *digits = arena_take(answer->arena, DECIMAL_BYTES_MOST);
    return view_of(digits, (size_t)(decimal_store(digits, number > 0 ? (uint64_t)number : 0) - digits));
}

/* All blocked consumers of a group send the same bytes, so the coordinator wakes them in turn (queues/waits.h). */
static struct view check_command(struct answer *answer, const struct read_key *key, bool was_blocked) {
    const struct view arguments[] = {VIEW("gramme.undelivered"), key->key, reads_of(answer->pending)->group,
                                     view_of(key->after, key->after_size), flag(was_blocked)};
    return encode(answer, arguments, 5, 2);
}

static struct view read_command(struct answer *answer, const struct read_key *key, int64_t limit) {
    const struct reads *reads = reads_of(answer->pending);
    const struct view after = view_of(key->after, key->after_size);
    const struct view count = number_text(answer, limit);
    if (!has_group(reads)) {
        const struct view news[] = {VIEW("gramme.news"), key->key, database_strip(key->key), after, count};
        return encode(answer, news, 5, answer->pending->protocol);
    }
    const struct view deliver[] = {VIEW("gramme.deliver"),
                                   key->key,
                                   reads->group,
                                   after,
                                   flag(reads->blocking.turn > 0),
                                   reads->consumer,
                                   count,
                                   flag(reads->options.skips_pending),
                                   number_text(answer, reads->options.idle_min_ms)};
    return encode(answer, deliver, reads->options.claims ? 9 : 8, answer->pending->protocol);
}

static struct operation joint_attempt(struct answer *answer, const struct reads *reads) {
    enum { OPTION_WORDS_MAX = 10 };
    const size_t key_count = reads->options.key_count;
    struct view *words = ARENA_ARRAY(answer->arena, struct view, OPTION_WORDS_MAX + 2 * key_count);
    size_t count = 0;
    words[count++] = view_of_string(answer->pending->command->name);
    if (has_group(reads)) {
        words[count++] = VIEW("group");
        words[count++] = reads->group;
        words[count++] = reads->consumer;
    }
    if (reads->options.skips_pending) {
        words[count++] = VIEW("noack");
    }
    if (reads->options.claims) {
        words[count++] = VIEW("claim");
        words[count++] = number_text(answer, reads->options.idle_min_ms);
    }
    words[count++] = VIEW("count");
    words[count++] = number_text(answer, reads->options.limit);
    words[count++] = VIEW("streams");
    for (size_t i = 0; i < key_count; i++) {
        words[count + i] = reads->keys[i].key;
        words[count + key_count + i] = view_of(reads->keys[i].after, reads->keys[i].after_size);
    }
    struct call call = {.front = answer->front,
                        .session = answer->pending->session,
                        .command = answer->pending->command,
                        .arguments = words,
                        .count = count + 2 * key_count,
                        .turn = &(struct turn){.arena = answer->arena},
                        .has_stored_keys = true};
    blocking_make_joint(&call, answer->pending);
    return blocking_joint_attempt(answer);
}

static void take_joint_attempt(struct answer *answer, struct reads *reads) {
    if (!has_group(reads) && blocking_met_other_type(answer)) {
        reads->blocking.is_joint = false; /* a key of another type now counts as empty, so each is read by itself */
        begin_round(reads);
        return;
    }
    answer_count(answer);
    reads->phase = blocking_found_nothing(answer) ? READS_RESOLVING : READS_ANSWERED;
    if (answer->pending->tally.failed == 0 && reads->phase == READS_ANSWERED) {
        reads->found++;
        pending_add_piece(answer->front, answer->pending, answer->result->object);
    }
}

/* Entries that a group has delivered must reach the client, so a full reply or a later failure only ends the command.
 */
static void keep_entries(struct answer *answer, struct reads *reads, struct view entries) {
    const size_t bytes = answer->pending->pieces_bytes + entries.size;
    if (has_group(reads)) {
        reads->phase = bytes > answer->front->options.reply_bytes / 2 ? READS_CUT_SHORT : reads->phase;
    } else if (reads->found > 0 && bytes > answer->front->options.reply_bytes) {
        answer_count_limit(answer, VIEW(LIMIT_ERROR_REPLY));
        return;
    }
    reads->found++;
    pending_add_piece(answer->front, answer->pending, entries);
}

/* `reply` is a negative integer. */
static void note_next_due(struct reads *reads, struct view reply) {
    uint64_t due_ms;
    if (view_to_uint64(view_slice(reply, 2, reply.size - 4), &due_ms) &&
        (reads->next_due_ms == 0 || due_ms < reads->next_due_ms)) {
        reads->next_due_ms = due_ms;
    }
}

static void gather_read(struct answer *answer) {
    struct reads *reads = reads_of(answer->pending);
    if (reads->phase == READS_JOINT) {
        take_joint_attempt(answer, reads);
        return;
    }
    struct read_key *key = &reads->keys[reads->next++];
    const struct view reply = answer->result->object;
    const bool is_error = view_starts_with(reply, VIEW("-"));
    if (has_group(reads) && reads->found > 0 && (is_error || answer->result->outcome != OUTCOME_DONE)) {
        reads->phase = READS_CUT_SHORT;
        return;
    }
    answer_count(answer);
    if (answer->pending->tally.failed > 0 || blocking_skips_reply(answer)) {
        return;
    }
    if (is_error) {
        reads->phase = READS_ANSWERED;
        answer->pending->pieces_bytes = 0;
        pending_add_piece(answer->front, answer->pending, reply);
    } else if (reads->phase == READS_CHECKING) {
        key->has_nothing = !reads->options.claims && view_equal(reply, VIEW(":0\r\n"));
    } else if (view_equal(reply, VIEW(":1\r\n"))) {
        (void)blocking_note_new_items(answer);
        reads->next--;
    } else if (reply.size > 4 && view_starts_with(reply, VIEW(":-"))) {
        note_next_due(reads, reply);
    } else if (reply.size > 3 && reply.data[0] == '+') {
        set_after(key, view_slice(reply, 1, reply.size - 3));
    } else if (reads->phase == READS_READING && !view_equal(reply, VIEW(":0\r\n"))) {
        keep_entries(answer, reads, reply);
    }
}

static bool may_skip_key(const struct reads *reads, const struct read_key *key) {
    if (reads->phase == READS_RESOLVING) {
        return has_group(reads) || !reads->blocking.may_wait || key->after_size > 1;
    }
    return reads->phase == READS_READING && key->has_nothing;
}

/* Returns false if the round has asked all keys. */
static bool ask_next_key(struct answer *answer, struct reads *reads, struct operation *ret_operation) {
    if (reads->phase == READS_JOINT) {
        *ret_operation = joint_attempt(answer, reads);
        return true;
    }
    if (reads->phase == READS_CHECKING && reads->next == reads->options.key_count) {
        reads->phase = READS_READING;
        reads->next = 0;
    }
    const bool is_checking = reads->phase == READS_CHECKING;
    while (reads->next < reads->options.key_count && may_skip_key(reads, &reads->keys[reads->next])) {
        reads->next++;
    }
    if (reads->next == reads->options.key_count) {
        return false;
    }
    const struct read_key *key = &reads->keys[reads->next];
    *ret_operation = (struct operation){
        .kind = has_group(reads) && !is_checking ? OPERATION_UPDATE : OPERATION_QUERY,
        .flags = blocking_step_flags(answer),
        .key = arena_copy(answer->arena, key->key),
        .value = is_checking ? check_command(answer, key, reads->blocking.turn > 0)
                             : read_command(answer, key, reads->options.limit),
    };
    if (ret_operation->kind == OPERATION_UPDATE && view_equal(view_of(key->after, key->after_size), VIEW(">"))) {
        blocking_set_arrival(answer, ret_operation);
    }
    return true;
}

/* An entry that is delivered during the sleep is due after the minimum idle time. A joint attempt does not report when
 * the next entry is due, so it asks more often. */
static uint32_t claim_sleep_ms(const struct reads *reads) {
    enum { POLL_MS_MIN = 100, JOINT_POLLS = 4 };
    const uint64_t idle_min_ms = (uint64_t)reads->options.idle_min_ms;
    const uint64_t poll_ms = max_u64(reads->blocking.is_joint ? idle_min_ms / JOINT_POLLS : idle_min_ms, POLL_MS_MIN);
    return (uint32_t)min_u64(reads->next_due_ms != 0 ? min_u64(reads->next_due_ms, poll_ms) : poll_ms,
                             BLOCKING_TURN_MS);
}

/* Returns true if the command now sleeps. */
static bool wait_for_entries(struct answer *answer, struct reads *reads) {
    reads->blocking.sleep_ms_max = reads->options.claims ? claim_sleep_ms(reads) : 0;
    reads->next_due_ms = 0;
    const uint32_t count = (uint32_t)reads->options.key_count;
    struct view *names = ARENA_ARRAY(answer->arena, struct view, count);
    struct view *questions = ARENA_ARRAY(answer->arena, struct view, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct read_key *key = &reads->keys[i];
        names[i] = arena_copy(answer->arena, key->key);
        questions[i] = has_group(reads) ? check_command(answer, key, true) : read_command(answer, key, 1);
    }
    return blocking_begin_with(answer, names, questions, count);
}

static bool next_step(struct answer *answer, struct operation *ret_operation) {
    struct reads *reads = reads_of(answer->pending);
    if (reads->found == 0 && blocking_check_abandoned(answer->front, answer->pending)) {
        return false;
    }
    while (reads->phase != READS_ANSWERED && reads->phase != READS_CUT_SHORT && !reads->blocking.is_over &&
           answer->pending->tally.failed == 0) {
        if (ask_next_key(answer, reads, ret_operation)) {
            return true;
        }
        if (reads->found > 0 || !reads->blocking.may_wait) {
            return false;
        }
        begin_round(reads);
        if (wait_for_entries(answer, reads)) {
            return false;
        }
    }
    return false;
}

static bool next_read(struct answer *answer, struct operation *ret_operation) {
    const struct reads *reads = reads_of(answer->pending);
    if (next_step(answer, ret_operation)) {
        return true;
    }
    const bool is_done = !answer->pending->is_asleep;
    for (size_t i = 0; is_done && blocking_owes_report(&reads->blocking) && i < reads->options.key_count; i++) {
        blocking_report_done(answer, arena_copy(answer->arena, reads->keys[i].key));
    }
    return false;
}

static void finish_read(struct answer *answer) {
    const struct reads *reads = reads_of(answer->pending);
    struct reader pieces = pending_pieces(answer->pending);
    const int protocol = answer->pending->protocol;
    if (!answer_all_good(answer)) {
        return;
    }
    if (reads->phase == READS_ANSWERED) {
        answer_relay(answer, read_sized(&pieces));
        return;
    }
    if (reads->found == 0) {
        if (!blocking_was_refused(answer)) {
            resp_write_null_array(answer->reply, protocol);
        }
        return;
    }
    if (protocol >= 3) {
        resp_write_map(answer->reply, reads->found, protocol);
    } else {
        resp_write_array(answer->reply, reads->found);
    }
    while (reader_left(&pieces) > 0) {
        answer_relay(answer, read_sized(&pieces));
    }
}

static const struct pending_kind read_kind = {
    .gather = gather_read,
    .next = next_read,
    .finish = finish_read,
    .is_alone = true,
};

/* ---- starting ---- */

static bool parse(struct call *call, struct stream_read *ret) {
    struct type_call parsing = {.arguments = call->arguments, .count = call->count, .reply = call->reply};
    /* ACL rules and the database apply to the keys that the command's row finds, so only those may be read. */
    if (stream_read_parse(&parsing, ret) &&
        ret->first_key != command_next_key(call->command, call->arguments, call->count, 0)) {
        type_syntax_error(&parsing);
    }
    if (parsing.has_failed) {
        call->front->statistics.errors++;
        return false;
    }
    for (size_t i = 0; i < ret->key_count; i++) {
        if (!call_key_fits(call, call->arguments[ret->first_key + i])) {
            return false;
        }
    }
    return true;
}

static void keep_arguments(struct call *call, const struct stream_read *options, struct pending *pending) {
    const size_t head_bytes = sizeof(struct reads) + options->key_count * sizeof(struct read_key);
    const struct view *keys = call->arguments + options->first_key;
    struct buffer *kept = &call->front->encoding;
    buffer_clear(kept);
    memset(buffer_reserve(kept, head_bytes), 0, head_bytes);
    buffer_commit(kept, head_bytes);
    write_sized(kept, options->group != 0 ? call->arguments[options->group] : VIEW(""));
    write_sized(kept, options->group != 0 ? call->arguments[options->group + 1] : VIEW(""));
    for (size_t i = 0; i < options->key_count; i++) {
        write_sized(kept, keys[i]);
    }
    pending->extra = blob_copy(&call->front->blobs, buffer_view(kept));

    struct reads *reads = reads_of(pending);
    struct reader names = reader_of(blob_view(&pending->extra));
    names.position = head_bytes;
    reads->options = *options;
    reads->group = read_sized(&names);
    reads->consumer = read_sized(&names);
    for (size_t i = 0; i < options->key_count; i++) {
        reads->keys[i].key = read_sized(&names);
        set_after(&reads->keys[i], keys[options->key_count + i]);
    }
}

void run_xread(struct call *call) {
    struct stream_read options;
    if (!parse(call, &options) || call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = pending_begin(call->front, call->session, &read_kind, 0);
    keep_arguments(call, &options, pending);
    struct reads *reads = reads_of(pending);
    const uint64_t time_ms = (uint64_t)options.timeout_ms;
    reads->blocking =
        blocking_for(call, time_ms > UINT64_MAX / NS_PER_MS ? UINT64_MAX : time_ms * NS_PER_MS, VALUE_ENTRY);
    reads->blocking.may_wait = reads->blocking.may_wait && options.blocks;
    reads->blocking.is_joint = options.key_count > 1 && call_key_mix(call) == KEYS_LINEARIZABLE;
    begin_round(reads);
    pending_begin_chain(call->front, pending, call->turn);
}
