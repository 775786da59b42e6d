/* Consumer groups on replicas that miss writes and merge. The differential test compares their replies with Redis. */
#include "budget.h"
#include "orset/merge.h"
#include "orset_rig.h"
#include "types/orset_source.h"
#include "types/streams/stream_call.h"
#include "wire/resp/resp_reader.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { WORDS_MAX = 16, TEXT_BYTES = 8192 };

static struct rng rng;
static char text[TEXT_BYTES];

/* Leaves out the structure and the words that every reply has: the key, and the field `f` with the value `v`. */
static size_t flatten(const struct resp_reply *reply, size_t size) {
    const char *space = size > 0 ? " " : "";
    const bool is_usual = reply->text.size == 1 && strchr("kfv", reply->text.data[0]) != NULL;
    assert_true(size + reply->text.size + 32 < TEXT_BYTES);
    if (reply->kind == RESP_REPLY_INTEGER) {
        size += (size_t)snprintf(text + size, TEXT_BYTES - size, "%s%lld", space, (long long)reply->integer);
    } else if (reply->kind != RESP_REPLY_ARRAY && reply->text.size > 0 && !is_usual) {
        size +=
            (size_t)snprintf(text + size, TEXT_BYTES - size, "%s%.*s", space, (int)reply->text.size, reply->text.data);
    }
    for (size_t i = 0; reply->kind == RESP_REPLY_ARRAY && i < reply->count; i++) {
        size = flatten(&reply->items[i], size);
    }
    return size;
}

/* Returns false if the command must wait for tree nodes. */
static bool try_command(struct replica *replica, const struct view *words, size_t count) {
    const struct object nothing = object_empty();
    struct orset_write *write = replica_begin(replica);
    struct buffer reply = {0};
    struct element_write changes;
    struct type_call call = {.arguments = words,
                             .count = count,
                             .object = &nothing,
                             .stored = orset_source_of(write->set),
                             .now = replica->now,
                             .rng = &rng,
                             .arena = &replica->arena,
                             .reply = &reply,
                             .protocol = 2};
    const bool writes = type_run(&call, type_command_find(words[0]), &changes);
    const struct view bytes = arena_copy(&replica->arena, buffer_view(&reply));
    buffer_release(&reply);
    if (replica->is_in_memory != NULL && replica_load_wanted(replica, write->set)) {
        return false;
    }
    struct resp_reader reader = {0};
    const struct resp_reply *parsed = NULL;
    size_t consumed = 0;
    reader = (struct resp_reader){0};
    (void)resp_read(&reader, bytes, &replica->arena, &consumed, &parsed);
    assert_int_equal(consumed, bytes.size);
    text[flatten(parsed, 0)] = 0;
    if (writes && replica->is_in_memory == NULL) {
        orset_source_write(write, (struct hybrid_time){write->time.value + 1}, &changes);
        replica_end(replica);
    }
    return true;
}

/* A cold replica only replies, and writes nothing. */
__attribute__((format(printf, 2, 3))) static const char *run(struct replica *replica, const char *format, ...) {
    char line[1024];
    struct view words[WORDS_MAX] = {0};
    size_t count = 0;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    for (const char *word = line; *word != 0; word += *word == ' ' ? 1 : 0) {
        words[count++] = view_of(word, strcspn(word, " "));
        word += words[count - 1].size;
    }
    while (!try_command(replica, words, count)) {
    }
    return text;
}

static const char *read_new(struct replica *replica, int count) {
    return run(replica, "gramme.deliver k g > 0 c %d 0", count);
}

static void add(struct replica *replica, int first, int last, int step) {
    for (int id = first; id <= last; id += step) {
        assert_null(strstr(run(replica, "xadd k %d f v", id), "ERR"));
    }
}

static struct replica *with_group(void) {
    struct replica *replica = replica_new(1);
    rng_init(&rng, 1);
    assert_string_equal(run(replica, "xgroup|create k create g $ mkstream"), "OK");
    return replica;
}

static void heal(struct replica *a, struct replica *b) {
    (void)replica_catch_up(a, b);
    (void)replica_catch_up(b, a);
}

static void late_entries_are_delivered_once_and_first(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add(a, 2, 8, 2);
    add(b, 1, 7, 2);
    assert_string_equal(read_new(a, 3), "2-0 4-0 6-0");
    assert_string_equal(read_new(b, 1), "1-0");
    heal(a, b);
    assert_string_equal(run(a, "xinfo|groups k groups"),
                        "name g consumers 1 pending 4 last-delivered-id 2-0 entries-read 2 lag 6");
    assert_string_equal(read_new(a, 1), "3-0");
    assert_string_equal(read_new(a, 9), "5-0 7-0 8-0");
    assert_string_equal(read_new(a, 9), "0");
    assert_string_equal(run(a, "xinfo|groups k groups"),
                        "name g consumers 1 pending 8 last-delivered-id 8-0 entries-read 8 lag 0");
}

static void an_entry_that_arrives_after_a_newer_one_of_its_writer_is_found(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add(b, 1, 2, 1);
    replica_receive(a, b);
    assert_string_equal(read_new(a, 9), "2-0");
    heal(a, b);
    assert_string_equal(read_new(a, 9), "1-0");
}

static void an_entry_from_an_unfinished_catch_up_is_delivered_once(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add(b, 1, 2, 1);
    struct orset *source = replica_open(b);
    struct update update = update_of(source);
    const struct view second = element_key(VALUE_ENTRY, stream_id_name((struct stream_id){2, 0}, &b->arena), &b->arena);
    (void)update_add_cells(&update, source, range_of_key(second, &b->arena), SIZE_MAX / 2);
    struct orset *set = replica_open(a);
    (void)orset_merge(set, &update, (struct view){0});
    replica_commit(a, set);
    assert_string_equal(read_new(a, 9), "2-0");
    add(a, 3, 3, 1);
    assert_string_equal(read_new(a, 9), "3-0");
    heal(a, b);
    assert_string_equal(read_new(a, 9), "1-0");
}

static void both_values_of_one_id_are_delivered(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    (void)run(a, "xadd k 1 f left");
    (void)run(b, "xadd k 1 f right");
    add(a, 2, 2, 1);
    add(b, 2, 2, 1);
    heal(a, b);
    assert_string_equal(read_new(a, 9), "1-0 left 1-0 right 2-0");
}

static void only_an_explicit_id_skips_late_entries(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add(a, 5, 5, 1);
    add(b, 1, 1, 1);
    (void)run(a, "xgroup|create k create now $");
    (void)run(a, "xgroup|create k create five 5");
    heal(a, b);
    assert_string_equal(run(a, "gramme.deliver k now > 0 c 9 0"), "1-0");
    assert_string_equal(run(a, "gramme.deliver k five > 0 c 9 0"), "0");
}

static void a_concurrent_read_does_not_undo_a_rewind(void **state) {
    (void)state;
    struct replica *a = with_group();
    add(a, 1, 4, 1);
    (void)read_new(a, 3);
    struct replica *b = replica_copy(a, 2);
    (void)run(a, "xgroup|setid k setid g 1");
    assert_string_equal(read_new(b, 9), "4-0");
    heal(a, b);
    assert_string_equal(read_new(b, 9), "2-0 3-0 4-0");
}

static void a_group_that_is_created_again_at_a_fallback_repeats_and_skips_nothing(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *fallback = replica_new(2);
    add(a, 1, 3, 1);
    (void)read_new(a, 2);
    add(fallback, 4, 4, 1);
    assert_string_equal(run(fallback, "xgroup|create k create g $"), "OK");
    heal(a, fallback);
    assert_string_equal(read_new(a, 9), "3-0 4-0");
}

static void long_names_are_refused(void **state) {
    (void)state;
    struct replica *a = with_group();
    assert_string_equal(run(a, "xgroup|create k create %0512d $", 0), "OK");
    assert_non_null(strstr(run(a, "xgroup|create k create %0513d $", 0), "512 bytes"));
    assert_non_null(strstr(run(a, "gramme.deliver k g > 0 %0513d 1 0", 0), "512 bytes"));
}

/* Entry 1 stays pending throughout, and must not make the group go back that far. */
static void a_lost_delivery_is_repeated(void **state) {
    (void)state;
    struct replica *a = with_group();
    add(a, 1, 6, 1);
    (void)read_new(a, 4);
    assert_string_equal(run(a, "xack k g 2 3 4"), "3");
    struct replica *b = replica_copy(a, 2);
    a->now.ms += 60000;
    a->next_dot = (struct dot){3, 1}; /* a restart */
    assert_string_equal(read_new(a, 1), "5-0");
    assert_string_equal(read_new(a, 1), "6-0");
    replica_receive(b, a);
    assert_true(stream_groups_lack_writes(replica_open(b)));
    assert_string_equal(read_new(b, 9), "5-0 6-0");
    assert_false(stream_groups_lack_writes(replica_open(b)));
    assert_string_equal(read_new(b, 9), "0");
}

static void a_pending_entry_that_has_not_arrived_is_not_taken_for_deleted(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add(a, 1, 1, 1);
    (void)read_new(a, 1);
    replica_receive(b, a);
    assert_string_equal(run(b, "xautoclaim k g d 0 0"), "0-0");
    assert_string_equal(run(b, "gramme.deliver k g 0 0 c 9 0"), "");
    heal(a, b);
    assert_string_equal(run(b, "xautoclaim k g d 0 0"), "0-0 1-0");
}

static void one_xack_ends_two_concurrent_claims(void **state) {
    (void)state;
    struct replica *a = with_group();
    add(a, 1, 1, 1);
    (void)read_new(a, 1);
    struct replica *b = replica_copy(a, 2);
    (void)run(a, "xclaim k g x 0 1");
    (void)run(b, "xclaim k g y 0 1");
    heal(a, b);
    assert_string_equal(run(a, "xack k g 1"), "1");
    assert_null(strstr(run(a, "xinfo|consumers k consumers g"), "pending 1"));
}

static void acked_keeps_late_entries_and_values(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add(a, 2, 3, 1);
    add(b, 1, 1, 1);
    (void)run(b, "xadd k 2 f late");
    assert_string_equal(read_new(a, 9), "2-0 3-0");
    heal(a, b);
    assert_string_equal(run(a, "xackdel k g acked ids 3 1 2 3"), "-1 2 1");
    assert_string_equal(run(a, "xdelex k acked ids 3 1 2 3"), "2 2 -1");
    assert_string_equal(read_new(a, 9), "1-0 2-0 late");
    assert_string_equal(run(a, "xackdel k g acked ids 2 1 2"), "1 1");
}

static void acked_keeps_entries_while_a_group_may_be_missing(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    (void)run(a, "xgroup|create k create h 0");
    add(a, 1, 1, 1);
    replica_receive(b, a);
    assert_string_equal(read_new(b, 9), "1-0");
    assert_string_equal(run(b, "xackdel k g acked ids 1 1"), "2");
    heal(a, b);
    assert_string_equal(run(b, "gramme.deliver k h > 0 c 9 0"), "1-0");
    assert_string_equal(run(b, "xackdel k h acked ids 1 1"), "1");
}

static void trimming_with_acked_keeps_late_entries(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add(a, 1, 5, 2);
    add(b, 4, 4, 1);
    assert_string_equal(read_new(a, 9), "1-0 3-0 5-0");
    assert_string_equal(run(a, "xack k g 3 5"), "2");
    heal(a, b);
    assert_string_equal(run(a, "xtrim k maxlen 0 acked"), "1");
    assert_string_equal(read_new(a, 9), "4-0");
    assert_string_equal(run(a, "xtrim k maxlen 0 acked"), "1");
    assert_string_equal(run(a, "xrange k - +"), "1-0 4-0");
}

static void trimming_with_acked_waits_while_a_group_may_be_missing(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    (void)run(a, "xgroup|create k create h 0");
    add(a, 1, 1, 1);
    replica_receive(b, a);
    assert_string_equal(read_new(b, 9), "1-0");
    assert_string_equal(run(b, "xack k g 1"), "1");
    assert_string_equal(run(b, "xtrim k maxlen 0 acked"), "0");
}

static bool may_skip_read(const char *line) {
    struct view words[WORDS_MAX];
    size_t count = 0;
    for (struct view rest = view_of_string(line); rest.size > 0;) {
        words[count++] = view_take_until(&rest, ' ');
    }
    return type_may_skip_read(type_command_find(words[0]), words, count);
}

static void adding_with_a_policy_for_groups_needs_a_read(void **state) {
    (void)state;
    assert_true(may_skip_read("xadd k keepref maxlen 5 * acked v"));
    assert_false(may_skip_read("xadd k maxlen ~ 5 acked * f v"));
    assert_false(may_skip_read("xadd k delref maxlen 5 * f v"));
    assert_false(may_skip_read("xadd k keepref nomkstream * f v"));
}

/* Each entry of the reply is its id, its idle time and its earlier deliveries. */
/* Each command also moves the clock by a millisecond. */
static void a_read_claims_the_longest_idle_entries_first(void **state) {
    (void)state;
    struct replica *a = with_group();
    add(a, 1, 5, 1);
    (void)read_new(a, 3);
    a->now.ms += 30;
    (void)run(a, "xclaim k g c 0 1");
    (void)run(a, "xdel k 3");
    a->now.ms += 50;
    assert_string_equal(run(a, "gramme.deliver k g > 0 d 1 0 50"), "2-0 83 1");
    assert_string_equal(run(a, "gramme.deliver k g > 0 d 2 1 50"), "1-0 53 2 4-0 0 0");
    a->now.ms += 20;
    assert_string_equal(run(a, "gramme.deliver k g > 0 d 9 0 50"), "5-0 0 0");
    assert_string_equal(run(a, "gramme.deliver k g > 0 d 9 0 50"), "-27");
    assert_string_equal(run(a, "xpending k g - + 9 d"), "1-0 d 23 3 2-0 d 24 2 5-0 d 2 1");
}

static void a_copy_keeps_late_entries_undelivered(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    struct replica *copy = replica_new(3);
    add(a, 1, 3, 2);
    add(b, 2, 2, 1);
    (void)read_new(a, 9);
    heal(a, b);
    struct element_source *source = orset_source_of(replica_open(a));
    const struct item_list list = collection_list(collection_open(source, a->now, &a->arena));
    for (uint32_t i = 0; i < list.count; i++) {
        replica_set(copy, VALUE_ENTRY, list.items[i]->name, element_bytes_for_copy(source, list.items[i]));
    }
    assert_string_equal(read_new(copy, 9), "2-0 3-0");
}

/* ---- costs ---- */

enum { LONG_STREAM = 6000, LOADS_MAX = 40 };

/* Writers share the tree's marks from the eighth on. */
static void use_all_marks(struct replica *replica) {
    for (uint64_t actor = 10; actor < 10 + TREE_MARKS - MARK_FIRST_WRITER - 1; actor++) {
        replica->next_dot = (struct dot){actor, 1};
        (void)run(replica, "xgroup|createconsumer k createconsumer g c%d", (int)actor);
    }
}

static void add_long_stream(struct replica *replica) {
    for (int id = 1; id <= LONG_STREAM; id++) {
        (void)run(replica, "xadd k %d f %0400d", id, id);
    }
}

static void commands_load_few_nodes_and_survive_missing_ones(void **state) {
    static const char *const commands[] = {
        "gramme.deliver k g > 0 c 2 0",
        "gramme.deliver k g 70 0 c 2 0",
        "gramme.undelivered k g > 1",
        "xack k g 5 3000",
        "xackdel k g acked ids 2 5 3000",
        "xdelex k delref ids 2 5 3000",
        "xpending k g",
        "xclaim k g d 0 5 3000",
        "xautoclaim k g d 0 3000 count 2",
        "xinfo|groups k groups",
        "xinfo|stream k stream full count 2",
        "xgroup|destroy k destroy g",
        "xgroup|delconsumer k delconsumer g c10",
        "xadd k maxlen 5 9999 f v",
        "xadd k maxlen 6000 delref 9999 f v",
    };
    (void)state;
    struct replica *a = with_group();
    char warm[TEXT_BYTES];
    add_long_stream(a);
    while (strcmp(read_new(a, 15), "0") != 0) {
    }
    use_all_marks(a);
    a->next_dot = (struct dot){99, 1};
    add(a, LONG_STREAM + 1, LONG_STREAM + 3, 1);
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        replica_make_cold(a);
        (void)snprintf(warm, sizeof(warm), "%s", run(a, "%s", commands[i]));
        a->loads = 0;
        assert_string_equal(run(a, "%s", commands[i]), warm);
        if (a->loads > LOADS_MAX || strstr(warm, "NOGROUP") != NULL) {
            fail_msg("%s loads %zu nodes: %s", commands[i], a->loads, warm);
        }
    }
}

static void a_long_search_pauses_and_is_not_repeated(void **state) {
    (void)state;
    struct replica *a = with_group();
    struct replica *b = replica_copy(a, 2);
    add_long_stream(a);
    (void)run(a, "xgroup|setid k setid g $");
    use_all_marks(a);
    (void)run(b, "xadd k %d-1 f v", LONG_STREAM - 1);
    replica_receive(a, b);
    int pauses = 0;
    while (strcmp(read_new(a, 9), "1") == 0) {
        assert_true(++pauses < 9);
    }
    assert_true(pauses > 0);
    assert_string_equal(text, "5999-1");
    a->loads = 0;
    assert_string_equal(read_new(a, 9), "0");
    assert_in_range(a->loads, 1, LOADS_MAX);
}

/* ---- random histories ---- */

enum { REPLICAS = 3, STEPS = 120, SEEDS = BUDGET(300) };

static void acknowledge_reply(struct replica *replica, bool *is_handled) {
    char reply[TEXT_BYTES];
    (void)snprintf(reply, sizeof(reply), "%s", text);
    for (const char *id = reply; strchr(id, '-') != NULL; id += *id == ' ' ? 1 : 0) {
        struct stream_id parsed;
        assert_true(stream_id_parse(view_of(id, strcspn(id, " ")), 0, &parsed));
        is_handled[parsed.ms] = true;
        (void)run(replica, "xack k g %d", (int)parsed.ms);
        id += strcspn(id, " ");
    }
}

static void delete_if_acknowledged(struct replica *replica, int id, const bool *is_handled) {
    if (strcmp(run(replica, "xdelex k acked ids 1 %d", id), "1") == 0) {
        assert_true(is_handled[id]);
    }
}

static void trim_acknowledged(struct replica *replica, const bool *is_handled) {
    char before[TEXT_BYTES];
    (void)snprintf(before, sizeof(before), "%s", run(replica, "xrange k - +"));
    if (strcmp(run(replica, "xtrim k maxlen 0 acked"), "0") == 0) {
        return;
    }
    for (struct view ids = view_of_string(before); ids.size > 0;) {
        struct stream_id id;
        assert_true(stream_id_parse(view_take_until(&ids, ' '), 0, &id));
        assert_true(is_handled[id.ms] || run(replica, "xrange k %d %d", (int)id.ms, (int)id.ms)[0] != 0);
    }
}

/* Any delta can be lost, any reply can be lost, and in the end one replica is lost for good. */
static void run_history(uint64_t seed) {
    struct replica *replicas[REPLICAS] = {with_group()};
    bool is_handled[STEPS + 1] = {false};
    replicas[1] = replica_copy(replicas[0], 2);
    replicas[2] = replica_copy(replicas[0], 3);
    rng_init(&rng, seed);
    for (int step = 1, at = 0; step <= STEPS; step++) {
        at = rng_below(&rng, 8) == 0 ? (int)rng_below(&rng, REPLICAS) : at;
        struct replica *replica = replicas[at];
        struct replica *other = replicas[(at + 1 + (int)rng_below(&rng, 2)) % REPLICAS];
        const uint64_t choice = rng_below(&rng, 20);
        replica->now.ms += rng_below(&rng, 20000);
        if (choice < 8) {
            add(replica, step, step, 1);
        } else if (choice < 19) {
            (void)read_new(replica, 1 + (int)rng_below(&rng, 2));
        } else {
            (void)replica_catch_up(other, replica);
        }
        if (buffer_size(&replica->delta) > 0 && rng_below(&rng, 4) > 0) {
            replica_receive(other, replica);
        }
        if (choice >= 8 && choice < 15) {
            acknowledge_reply(replica, is_handled);
        }
        if (seed % 4 == 1) {
            trim_acknowledged(replica, is_handled);
        }
        if (seed % 2 == 0) {
            delete_if_acknowledged(replica, 1 + (int)rng_below(&rng, (uint64_t)step), is_handled);
        }
    }
    heal(replicas[0], replicas[1]);
    (void)read_new(replicas[0], STEPS);
    assert_string_equal(read_new(replicas[0], STEPS), "0");
    (void)run(replicas[0], "xautoclaim k g d 0 0 count 999");
    acknowledge_reply(replicas[0], is_handled);
    for (int id = 1; id <= STEPS; id++) {
        if (!is_handled[id] && run(replicas[0], "xrange k %d %d", id, id)[0] != 0) {
            fail_msg("seed %d: entry %d was skipped", (int)seed, id);
        }
    }
}

static void no_history_skips_an_entry(void **state) {
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run_history(seed);
        (void)rig_teardown(state);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(late_entries_are_delivered_once_and_first, rig_teardown),
        cmocka_unit_test_teardown(an_entry_that_arrives_after_a_newer_one_of_its_writer_is_found, rig_teardown),
        cmocka_unit_test_teardown(an_entry_from_an_unfinished_catch_up_is_delivered_once, rig_teardown),
        cmocka_unit_test_teardown(both_values_of_one_id_are_delivered, rig_teardown),
        cmocka_unit_test_teardown(only_an_explicit_id_skips_late_entries, rig_teardown),
        cmocka_unit_test_teardown(a_concurrent_read_does_not_undo_a_rewind, rig_teardown),
        cmocka_unit_test_teardown(a_group_that_is_created_again_at_a_fallback_repeats_and_skips_nothing, rig_teardown),
        cmocka_unit_test_teardown(long_names_are_refused, rig_teardown),
        cmocka_unit_test_teardown(a_lost_delivery_is_repeated, rig_teardown),
        cmocka_unit_test_teardown(a_pending_entry_that_has_not_arrived_is_not_taken_for_deleted, rig_teardown),
        cmocka_unit_test_teardown(one_xack_ends_two_concurrent_claims, rig_teardown),
        cmocka_unit_test_teardown(acked_keeps_late_entries_and_values, rig_teardown),
        cmocka_unit_test_teardown(acked_keeps_entries_while_a_group_may_be_missing, rig_teardown),
        cmocka_unit_test_teardown(trimming_with_acked_keeps_late_entries, rig_teardown),
        cmocka_unit_test_teardown(trimming_with_acked_waits_while_a_group_may_be_missing, rig_teardown),
        cmocka_unit_test_teardown(adding_with_a_policy_for_groups_needs_a_read, rig_teardown),
        cmocka_unit_test_teardown(a_read_claims_the_longest_idle_entries_first, rig_teardown),
        cmocka_unit_test_teardown(a_copy_keeps_late_entries_undelivered, rig_teardown),
        cmocka_unit_test_teardown(commands_load_few_nodes_and_survive_missing_ones, rig_teardown),
        cmocka_unit_test_teardown(a_long_search_pauses_and_is_not_repeated, rig_teardown),
        cmocka_unit_test_teardown(no_history_skips_an_entry, rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
