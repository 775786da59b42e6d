/* Arbitrary bytes as a partition's log. The first byte says in which form: a sized image with sized changes, as a
 * leader sends them; a vote record of any format; or a log record that a start finds. A log that takes the bytes must
 * have a valid image, which gives an equal log. */
#include "consensus/log.h"
#include "shared/storage.h"
#include "sim/world/memory_leaf.h"
#include "store/log_recovery.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "upgrade/old_votes.h"
#include "wire/log/vote_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct instant now = {1};

static void apply_changes(struct partition_log *log, struct view changes) {
    struct reader reader = reader_of(changes);
    struct buffer copy = {0};
    while (reader_left(&reader) > 0 && log->head.index < INT64_MAX) {
        const struct view bytes = read_sized(&reader);
        struct log_change change;
        if (log_change_decode(bytes, &change)) {
            buffer_clear(&copy);
            log_change_write(&copy, &change);
            ENSURE(view_equal(buffer_view(&copy), bytes));
            partition_log_apply(log, &change, bytes, now);
        }
    }
    buffer_release(&copy);
}

static void take_sent_log(struct partition_log *log, struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct log_image image;
    if (log_image_decode(read_sized(&reader), &image)) {
        partition_log_replace(log, &image, now);
    }
    apply_changes(log, read_bytes(&reader, reader_left(&reader)));
}

static void take_vote_record(struct partition_log *log, struct view bytes) {
    struct arena arena = {0};
    struct vote_record record;
    struct stored_section section;
    (void)old_vote_record_convert(&bytes, &arena);
    if (vote_record_decode(bytes, &record)) {
        (void)vote_record_is_older_data(&record);
        partition_log_replace(log, &record.image, now);
        for (struct reader reader = reader_of(record.sections); stored_section_decode(read_sized(&reader), &section);) {
            apply_changes(log, section.changes);
        }
    }
    arena_release(&arena);
}

static void put_among_votes(struct leaf_batch *batch, struct view key, struct view record) {
    uint8_t leaf_key[PLACE_BYTES + sizeof(struct vote_key)];
    object_place_write(leaf_key, storage_votes_of((struct partition){0}), 0);
    view_store(leaf_key + PLACE_BYTES, key);
    seal_write(
        leaf_batch_put_room(batch, LEAF_HINTS, view_of(leaf_key, PLACE_BYTES + key.size), SEAL_BYTES + record.size),
        record, 0);
}

/* The store also has a vote record of partition 0, with an empty log. */
static void take_log_record(struct partition_log *log, struct view bytes) {
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct leaf_batch batch = {0};
    struct buffer image = {0};
    struct buffer record = {0};
    struct vote_key key;
    struct leaf_entry entry;
    bool has_damage;
    partition_log_encode(log, &image);
    vote_record_write(&record, 0, &log->head.term, buffer_view(&image));
    put_among_votes(&batch, vote_record_key((struct partition){0}, &key), buffer_view(&record));
    put_among_votes(&batch, log_record_key(0, 0, &key), bytes);
    const bool is_recovered = leaf_submit_and_wait(port, &batch, DURABILITY_SYNC) == LEAF_DONE &&
                              log_recovery_run(port, &batch, false, &has_damage) == LEAF_DONE;
    ENSURE(is_recovered);
    for (size_t position = 0; leaf_batch_next(&batch, &position, &entry);) {
        struct view extended = {0};
        const bool is_sound = entry.is_delete || seal_open(entry.value, 0, &extended);
        ENSURE(is_sound);
        take_vote_record(log, extended);
    }
    buffer_release(&image);
    buffer_release(&record);
    leaf_batch_release(&batch);
    memory_leaf_free(leaf);
}

static void check_image(struct partition_log *log) {
    struct buffer once = {0};
    struct buffer twice = {0};
    struct log_image image;
    partition_log_encode(log, &once);
    const bool is_valid = log_image_decode(buffer_view(&once), &image);
    ENSURE(is_valid);
    partition_log_replace(log, &image, now);
    partition_log_encode(log, &twice);
    ENSURE(view_equal(buffer_view(&once), buffer_view(&twice)));
    buffer_release(&once);
    buffer_release(&twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static void (*const forms[])(struct partition_log *, struct view) = {take_sent_log, take_vote_record,
                                                                         take_log_record};
    struct blobs blobs;
    struct log_memory memory = {.blobs = &blobs};
    struct partition_log log;
    if (size == 0) {
        return 0;
    }
    blobs_init(&blobs);
    map_init(&memory.origins, 0);
    partition_log_init(&log, &memory, (struct partition){0});
    forms[data[0] % (sizeof(forms) / sizeof(forms[0]))](&log, view_of(data + 1, size - 1));
    check_image(&log);
    partition_log_replace(&log, &(struct log_image){0}, now);
    ENSURE(blobs.bytes_in_use == 0 && memory.receipt_bytes == 0);
    map_release(&memory.origins);
    blobs_release(&blobs);
    return 0;
}
