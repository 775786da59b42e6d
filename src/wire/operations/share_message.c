#include "wire/operations/share_message.h"

#include "ring/database.h"

#include "base/limits.h"

void share_ask_encode(struct buffer *buffer, const struct share_ask *ask) {
    write_u8(buffer, (uint8_t)ask->question);
    write_u8(buffer, ask->database);
    write_varint(buffer, ask->most);
    write_u16(buffer, ask->first);
    write_u64(buffer, ask->place);
    write_sized(buffer, ask->asked);
    write_sized(buffer, ask->compared);
    write_sized(buffer, ask->text);
}

bool share_ask_decode(struct view bytes, struct share_ask *ret_ask) {
    struct reader reader = reader_of(bytes);
    uint8_t question = read_u8(&reader);
    struct share_ask ask = {.question = (enum share_question)question};
    ask.database = read_u8(&reader);
    uint64_t most = read_varint(&reader);
    ask.most = (uint32_t)most;
    ask.first = read_u16(&reader);
    ask.place = read_u64(&reader);
    ask.asked = read_sized(&reader);
    ask.compared = read_sized(&reader);
    ask.text = read_sized(&reader);
    if (!reader_finished(&reader) || question < SHARE_KEYS || question > SHARE_THREADS || most > UINT32_MAX ||
        ask.asked.size > PARTITION_COUNT_MOST / 8 || ask.compared.size > ask.asked.size ||
        !database_is_listable(ask.database)) {
        return false;
    }
    *ret_ask = ask;
    return true;
}

static size_t sized_bytes(struct view view) {
    uint8_t size[VARINT_BYTES_MOST];
    return (size_t)(varint_store(size, view.size) - size) + view.size;
}

void share_encode(struct buffer *buffer, const struct share *share) {
    write_varint(buffer, sizeof(uint32_t) + sizeof(uint64_t) + sized_bytes(share->told) + sized_bytes(share->sure) +
                             sized_bytes(share->entries) + sized_bytes(share->roots) + sizeof(share->author.bytes));
    write_u32(buffer, share->reached.partition);
    write_u64(buffer, share->reached.place);
    write_sized(buffer, share->told);
    write_sized(buffer, share->sure);
    write_sized(buffer, share->entries);
    write_sized(buffer, share->roots);
    write_bytes(buffer, view_of(share->author.bytes, sizeof(share->author.bytes)));
}

bool share_next(struct reader *answer, struct share *ret_share) {
    if (reader_left(answer) == 0 || answer->failed) {
        return false;
    }
    struct reader reader = reader_of(read_sized(answer));
    struct share share = {.reached.partition = read_u32(&reader)};
    share.reached.place = read_u64(&reader);
    share.told = read_sized(&reader);
    share.sure = read_sized(&reader);
    share.entries = read_sized(&reader);
    share.roots = read_sized(&reader);
    read_into(&reader, share.author.bytes, sizeof(share.author.bytes));
    answer->failed = answer->failed || !reader_finished(&reader);
    *ret_share = share;
    return !answer->failed;
}

/* One byte: 0 where there is no key, 1 of a string, else the kind of its elements, none of which is 1. */
/* A copy with gaps is followed by a deletion of its key at time 0. */
void share_write_key(struct buffer *entries, const struct share_key *key) {
    write_u64(entries, key->time);
    write_u8(entries, !key->is_shown ? 0 : key->kind == VALUE_STRING ? 1 : (uint8_t)key->kind);
    write_sized(entries, key->key);
    if (key->has_gaps) {
        write_u64(entries, 0);
        write_u8(entries, 0);
        write_sized(entries, key->key);
    }
}

static bool take_gap_mark(struct reader *entries, struct view key) {
    struct reader next = *entries;
    if (read_u64(&next) != 0 || read_u8(&next) != 0 || !view_equal(read_sized(&next), key) || next.failed) {
        return false;
    }
    *entries = next;
    return true;
}

bool share_next_key(struct reader *entries, struct share_key *ret_key) {
    if (reader_left(entries) == 0 || entries->failed) {
        return false;
    }
    ret_key->time = read_u64(entries);
    uint8_t shown = read_u8(entries);
    ret_key->is_shown = shown != 0;
    ret_key->kind = shown <= 1 ? VALUE_STRING : (enum value_type)shown;
    ret_key->key = read_sized(entries);
    ret_key->has_gaps = take_gap_mark(entries, ret_key->key);
    return !entries->failed;
}

void share_write_root(struct buffer *roots, struct share_root root) {
    ENSURE(root.root != 0);
    write_u16(roots, root.partition);
    write_u64(roots, root.root);
}

bool share_next_root(struct reader *roots, struct share_root *ret_root) {
    if (reader_left(roots) == 0 || roots->failed) {
        return false;
    }
    ret_root->partition = read_u16(roots);
    ret_root->root = read_u64(roots);
    roots->failed = roots->failed || ret_root->root == 0;
    return !roots->failed;
}
