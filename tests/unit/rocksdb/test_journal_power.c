/* The power goes: what was synced is there afterwards, and of the rest what a disk happened to have written: no end, a
 * part, or pages here and there. However that falls, the journal has the writes up to some moment, and all that was
 * acknowledged as synced. */
#include "budget.h"
#include "folder.h"
#include "rocksdb/wal/journal.h"

#include "base/rng.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    ROUNDS = 300,
    WRITES_MOST = 120,
    LIVES = BUDGET(4),
    FILES_MOST = 1000,
    VALUE_BYTES_MOST = 9000,
    VOLUME_BYTES = 48 * 1024,
    ZEROS_BYTES = 10000,
    PAGE_BYTES = 4096
};

struct machine {
    struct rng rng;
    struct folder folder;
    struct journal journal;
    uint64_t written; /* the number of the last write, which is its key too */
    uint64_t synced;  /* all up to this one were acknowledged as synced */
    uint64_t flushed; /* all up to this one went into tables */
};

static void start(struct machine *machine) {
    struct journal_options options = {
        .volume_bytes = VOLUME_BYTES, .waiting_most = 1000, .first_spread = VOLUME_BYTES / 4, .has_lost_power = true};
    struct journal_recovery recovery;
    assert_true(journal_open(&machine->journal, machine->folder.database, options, &recovery));
    if (buffer_size(&recovery.report) > 0) {
        fail_msg("%.*s", (int)buffer_size(&recovery.report), (const char *)recovery.report.data);
    }
    /* What outlived the power lies on the disk. */
    for (struct journal_volume *volume = journal_newest(&machine->journal); volume != NULL;
         volume = journal_older(volume)) {
        atomic_store(&volume->synced, atomic_load(&volume->written));
    }
}

static uint64_t write_one(struct machine *machine, bool syncs) {
    static uint8_t value[VALUE_BYTES_MOST];
    struct leaf_batch batch = {0};
    uint64_t number = ++machine->written;
    rng_fill(&machine->rng, value, sizeof(value));
    leaf_batch_put(&batch, LEAF_OBJECTS, view_of(&number, sizeof(number)),
                   view_of(value, rng_below(&machine->rng, rng_below(&machine->rng, 8) == 0 ? sizeof(value) : 300)));
    assert_int_equal(journal_append_begin(&machine->journal, buffer_size(&batch.entries), 1, true), 0);
    journal_append(&machine->journal, &batch);
    assert_int_equal(journal_append_end(&machine->journal, syncs), 0);
    leaf_batch_release(&batch);
    return number;
}

/* As a node does: others go on writing meanwhile, and volumes end whenever somebody asks for it. */
static void write_some(struct machine *machine) {
    bool syncs = rng_below(&machine->rng, 5) == 0;
    uint64_t number = write_one(machine, syncs);
    if (rng_below(&machine->rng, 40) == 0) {
        journal_end_volume(&machine->journal);
    }
    if (syncs || rng_below(&machine->rng, 10) == 0) {
        assert_int_equal(journal_sync(&machine->journal), 0);
        if (rng_below(&machine->rng, 3) == 0) {
            (void)write_one(machine, false);
        }
        assert_int_equal(journal_prove(&machine->journal), 0);
        machine->synced = number;
    }
}

static bool has(const struct machine *machine, uint64_t number) {
    struct leaf_entry entry;
    return journal_find(&machine->journal, LEAF_OBJECTS, view_of(&number, sizeof(number)), NULL, &entry);
}

/* The oldest volume goes into tables, which are durable. */
static void flush_one(struct machine *machine) {
    struct journal_volume *volume = journal_oldest_full(&machine->journal);
    if (volume != NULL) {
        assert_int_equal(journal_retire(&machine->journal, volume, &(struct pace){0}), 0);
        while (machine->flushed < machine->written && !has(machine, machine->flushed + 1)) {
            machine->flushed++;
        }
    }
}

struct file {
    char path[600];
    size_t synced;
    size_t written;
    bool is_named;     /* its name is durable */
    bool may_lose_cut; /* the zeros behind its frames may be there again */
};

static void lose(struct machine *machine, const struct file *file) {
    static const uint8_t zeros[PAGE_BYTES];
    size_t lost_most = file->written - file->synced;
    if (file->may_lose_cut && rng_below(&machine->rng, 2) == 0) {
        assert_int_equal(truncate(file->path, (off_t)(file->written + ZEROS_BYTES)), 0);
    }
    if (!file->is_named && rng_below(&machine->rng, 2) == 0) {
        assert_int_equal(unlink(file->path), 0);
    } else if (lost_most > 0 && rng_below(&machine->rng, 2) == 0) {
        assert_int_equal(truncate(file->path, (off_t)(file->synced + rng_below(&machine->rng, lost_most + 1))), 0);
    } else if (lost_most > 0) {
        int descriptor = open(file->path, O_WRONLY);
        assert_true(descriptor >= 0);
        for (size_t at = file->synced; at < file->written; at = (at / PAGE_BYTES + 1) * PAGE_BYTES) {
            size_t page_end = (at / PAGE_BYTES + 1) * PAGE_BYTES;
            size_t end = page_end < file->written ? page_end : file->written;
            if (rng_below(&machine->rng, 3) == 0) {
                assert_int_equal(pwrite(descriptor, zeros, end - at, (off_t)at), end - at);
            }
        }
        close(descriptor);
    }
}

static void lose_power(struct machine *machine) {
    static struct file files[FILES_MOST];
    size_t count = 0;
    for (struct journal_volume *volume = journal_newest(&machine->journal); volume != NULL;
         volume = journal_older(volume)) {
        struct file *file = &files[count++];
        snprintf(file->path, sizeof(file->path), "%s/%s", machine->folder.database, volume->name);
        file->synced = atomic_load(&volume->synced);
        file->written = atomic_load(&volume->written);
        file->may_lose_cut = atomic_load(&volume->cut_lags);
        file->is_named = !machine->journal.folder_lags || file->synced > 0;
    }
    journal_close(&machine->journal);
    for (size_t i = 0; i < count; i++) {
        lose(machine, &files[i]);
    }
}

/* What is there are the writes up to some number. The next ones go on from there. */
static void check(struct machine *machine) {
    uint64_t last = machine->flushed;
    while (has(machine, last + 1)) {
        last++;
    }
    assert_in_range(last, machine->synced, machine->written);
    for (uint64_t number = last + 1; number <= machine->written; number++) {
        assert_false(has(machine, number));
    }
    machine->written = last;
    machine->synced = last;
}

static void live(struct machine *machine, uint64_t seed) {
    print_message("seed %lu\n", (unsigned long)seed);
    rng_init(&machine->rng, seed);
    machine->written = 0;
    machine->synced = 0;
    machine->flushed = 0;
    folder_make_in_memory(&machine->folder);
    assert_int_equal(mkdir(machine->folder.database, 0700), 0);
    start(machine);
    for (int round = 0; round < ROUNDS; round++) {
        for (uint64_t left = rng_below(&machine->rng, WRITES_MOST); left > 0; left--) {
            write_some(machine);
            if (rng_below(&machine->rng, 20) == 0) {
                flush_one(machine);
            }
        }
        lose_power(machine);
        start(machine);
        check(machine);
    }
    journal_close(&machine->journal);
    folder_remove(&machine->folder);
}

static void what_was_synced_outlives_the_power(void **state) {
    (void)state;
    static struct machine machine;
    for (uint64_t seed = 1; seed <= LIVES; seed++) {
        live(&machine, seed);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_was_synced_outlives_the_power)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
