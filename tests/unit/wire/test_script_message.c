/* Scripts and batches on their way to the owner of their first key: bytes and back, and no other bytes. */
#include "wire/transactions/script_message.h"

#include "ring/database.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { WORDS = 3, MESSAGES = 6 };

struct fixture {
    struct arena arena;
    struct buffer bytes;
    struct view words[WORDS];
    struct watched_key watched[3];
    struct script_message messages[MESSAGES];
};

static int setup(void **state) {
    static struct fixture fixture;
    const struct view *words = fixture.words;
    fixture = (struct fixture){
        .words = {VIEW("first"), VIEW(""), VIEW("third")},
        .watched = {{.key = VIEW("k"), .print = UINT64_MAX},
                    {.key = VIEW("j"), .print = 1, .since_ms = 2000, .first_expiry_ms = 1000},
                    {.key = VIEW("i"), .changed_from = 1, .absent_since = 3000, .may_be_purged = true}},
        .messages =
            {
                {.text = VIEW("return 1"), .protocol = 2},
                {.text = VIEW("x"), .keys = words, .key_count = 3, .protocol = 3, .database = 15, .is_read_only = true},
                {.text = VIEW(""), .arguments = words, .argument_count = 2, .protocol = 2, .kind = SCRIPT_BATCH},
                {.text = VIEW("x"), .protocol = 3, .watched = fixture.watched, .watched_count = 3},
                {.text = VIEW("x"), .protocol = 3, .watched = fixture.watched, .watched_count = 1},
                {.text = VIEW("x"), .protocol = 3, .rights = VIEW("on ~a resetchannels -@all +get")},
            },
    };
    fixture.arena = (struct arena){0};
    fixture.bytes = (struct buffer){0};
    *state = &fixture;
    return 0;
}

static int teardown(void **state) {
    struct fixture *fixture = *state;
    arena_release(&fixture->arena);
    buffer_release(&fixture->bytes);
    return 0;
}

static struct view encoded(struct fixture *fixture, const struct script_message *message) {
    buffer_clear(&fixture->bytes);
    script_message_encode(&fixture->bytes, message);
    return buffer_view(&fixture->bytes);
}

static bool is_read(struct fixture *fixture, struct view bytes) {
    struct script_message read;
    return script_message_decode(bytes, &fixture->arena, &read);
}

static void assert_same_views(const struct view *a, size_t a_count, const struct view *b, size_t b_count) {
    assert_int_equal(a_count, b_count);
    for (size_t i = 0; i < a_count; i++) {
        assert_true(view_equal(a[i], b[i]));
    }
}

static void messages_come_back(void **state) {
    struct fixture *fixture = *state;
    for (size_t i = 0; i < MESSAGES; i++) {
        const struct script_message *message = &fixture->messages[i];
        struct script_message read;
        assert_true(script_message_decode(encoded(fixture, message), &fixture->arena, &read));
        assert_true(view_equal(read.text, message->text));
        assert_same_views(read.keys, read.key_count, message->keys, message->key_count);
        assert_same_views(read.arguments, read.argument_count, message->arguments, message->argument_count);
        assert_int_equal(read.protocol, message->protocol);
        assert_int_equal(read.database, message->database);
        assert_int_equal(read.is_read_only, message->is_read_only);
        assert_int_equal(read.kind, message->kind);
        assert_int_equal(read.watched_count, message->watched_count);
        assert_true(view_equal(read.rights, message->rights));
        for (size_t at = 0; at < read.watched_count; at++) {
            assert_true(view_equal(read.watched[at].key, message->watched[at].key));
            assert_int_equal(read.watched[at].print, message->watched[at].print);
            assert_int_equal(read.watched[at].since_ms, message->watched[at].since_ms);
            assert_int_equal(read.watched[at].first_expiry_ms, message->watched[at].first_expiry_ms);
            assert_int_equal(read.watched[at].absent_since, message->watched[at].absent_since);
            assert_int_equal(read.watched[at].may_be_purged, message->watched[at].may_be_purged);
        }
    }
}

static void messages_that_were_cut_do_not(void **state) {
    struct fixture *fixture = *state;
    for (size_t i = 0; i < MESSAGES; i++) {
        struct view bytes = encoded(fixture, &fixture->messages[i]);
        for (size_t size = 0; size < bytes.size; size++) {
            assert_false(is_read(fixture, view_slice(bytes, 0, size)));
        }
        buffer_append_byte(&fixture->bytes, 0);
        assert_false(is_read(fixture, buffer_view(&fixture->bytes)));
    }
}

/* A node of the protocol's first versions with scripts reads them too. */
static void a_plain_script_has_nothing_of_later_versions(void **state) {
    struct fixture *fixture = *state;
    struct view bytes = encoded(fixture, &fixture->messages[0]);
    assert_true(view_equal(bytes, VIEW("\x02\x00\x08return 1\x00\x00")));
}

static void unknown_bits_are_refused(void **state) {
    struct fixture *fixture = *state;
    static const uint8_t protocols[] = {0, 1, 4, 2 | 0x20, 3 | 0x18, 2 | 0x04};
    struct view bytes = encoded(fixture, &fixture->messages[0]);
    uint8_t *changed = arena_take(&fixture->arena, bytes.size);
    memcpy(changed, bytes.data, bytes.size);
    for (size_t i = 0; i < sizeof(protocols); i++) {
        changed[0] = protocols[i];
        assert_false(is_read(fixture, view_of(changed, bytes.size)));
    }
    changed[0] = 2;
    assert_true(is_read(fixture, view_of(changed, bytes.size)));
    changed[1] = DATABASE_COUNT;
    assert_false(is_read(fixture, view_of(changed, bytes.size)));

    bytes = encoded(fixture, &fixture->messages[2]);
    changed = arena_take(&fixture->arena, bytes.size);
    memcpy(changed, bytes.data, bytes.size);
    assert_int_equal(changed[bytes.size - 2], 1); /* it is a batch; nothing is watched */
    changed[bytes.size - 2] = 3;
    assert_false(is_read(fixture, view_of(changed, bytes.size)));
}

/* ---- batches ---- */

static void entries_come_back(void **state) {
    struct fixture *fixture = *state;
    struct batch_entry entry;
    size_t ends[3];
    batch_add_command(&fixture->bytes, fixture->words, 3);
    ends[0] = buffer_size(&fixture->bytes);
    batch_add_bytes(&fixture->bytes, BATCH_SCRIPT, VIEW("a script"));
    ends[1] = buffer_size(&fixture->bytes);
    batch_add_bytes(&fixture->bytes, BATCH_REPLY, VIEW("+OK\r\n"));
    ends[2] = buffer_size(&fixture->bytes);
    struct view bytes = buffer_view(&fixture->bytes);
    struct reader reader = reader_of(bytes);
    assert_true(batch_read(&reader, &fixture->arena, &entry));
    assert_int_equal(entry.kind, BATCH_COMMAND);
    assert_same_views(entry.arguments, entry.count, fixture->words, 3);
    assert_true(batch_read(&reader, &fixture->arena, &entry));
    assert_true(entry.kind == BATCH_SCRIPT && view_equal(entry.bytes, VIEW("a script")));
    assert_true(batch_read(&reader, &fixture->arena, &entry));
    assert_true(entry.kind == BATCH_REPLY && view_equal(entry.bytes, VIEW("+OK\r\n")));
    assert_false(batch_read(&reader, &fixture->arena, &entry));
    assert_true(reader_finished(&reader));
    for (size_t size = 1; size < bytes.size; size++) {
        reader = reader_of(view_slice(bytes, 0, size));
        while (batch_read(&reader, &fixture->arena, &entry)) {
        }
        assert_true(reader_finished(&reader) == (size == ends[0] || size == ends[1]));
    }
}

static void other_entries_do_not(void **state) {
    struct fixture *fixture = *state;
    struct batch_entry entry;
    batch_add_command(&fixture->bytes, fixture->words, 0);
    struct reader reader = reader_of(buffer_view(&fixture->bytes));
    assert_false(batch_read(&reader, &fixture->arena, &entry));
    assert_false(reader_finished(&reader));
    buffer_clear(&fixture->bytes);
    batch_add_bytes(&fixture->bytes, (enum batch_entry_kind)(BATCH_REPLY + 1), VIEW("what"));
    reader = reader_of(buffer_view(&fixture->bytes));
    assert_false(batch_read(&reader, &fixture->arena, &entry));
    assert_false(reader_finished(&reader));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(messages_come_back, setup, teardown),
        cmocka_unit_test_setup_teardown(messages_that_were_cut_do_not, setup, teardown),
        cmocka_unit_test_setup_teardown(a_plain_script_has_nothing_of_later_versions, setup, teardown),
        cmocka_unit_test_setup_teardown(unknown_bits_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(entries_come_back, setup, teardown),
        cmocka_unit_test_setup_teardown(other_entries_do_not, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
