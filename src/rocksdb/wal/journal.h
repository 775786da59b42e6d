/* The journal: the write-ahead log of the node, whose bytes stay in memory until they are in tables.
 *
 *      append                         ended: full, or asked for            flushed (rocksdb/flush.h)
 *      -------> volume N, written ---------------------------> volume N ---------------------------> gone
 *                  ^ found by key, until it is gone ------------------^
 *
 * A volume is a file (rocksdb/wal/journal_frame.h) and its generation (rocksdb/wal/generation.h). Records are looked
 * for in the newest volume first, and in the tables last.
 *
 * - A volume goes only when all that it has is in tables, durably, or is replaced by a newer volume's records that
 *   are. Files go in order, and durably. So what is read again after a crash is never older than what it is put on.
 * - Writes become durable in order: before anything is synced in a volume, all older ones are.
 * - A file that a newer one says was synced does not end in zeros: they would pass for frames that were lost.
 * - Files and memory of volumes go back to the kernel without a lock: that takes milliseconds, and writers go on.
 * - Whoever looks holds what it finds: a volume's memory outlives the last `struct journal_reader` that may see it.
 *
 * The journal knows nothing of RocksDB. Its calls return 0 or an errno. */
#ifndef GRAMME_ROCKSDB_WAL_JOURNAL_H
#define GRAMME_ROCKSDB_WAL_JOURNAL_H

#include "base/buffer.h"
#include "rocksdb/wal/generation.h"
#include "rocksdb/wal/patch_chain.h"

#include <pthread.h>

enum { JOURNAL_PATH_BYTES = 2048, JOURNAL_NAME_BYTES = 48 };

struct journal_volume {
    struct generation generation;
    uint32_t keys_most;     /* then it is full, though its index may have room for more */
    size_t oversized_bytes; /* its part of the journal's */
    uint64_t number;
    uint64_t seed;
    char name[JOURNAL_NAME_BYTES];
    int file; /* -1: it is read only */
    struct instant begun;
    uint64_t filled_ms; /* it took so long to fill; 0: it is one of a process before */
    size_t zeroed_end;  /* between its frames and here the file may have zeros */
    _Atomic size_t written;
    _Atomic size_t synced;
    atomic_bool cut_lags; /* its zeros were cut off, and a power failure may bring them back */
    atomic_bool is_ended;
    _Atomic size_t proof_end; /* of its first frame that says that all older volumes were synced; 0: it has none */
    struct journal_volume *_Atomic older;
    uint64_t buried_at; /* the epoch in which it could no longer be found */
    struct journal_volume *buried_before;
};

/* One for each thread that looks, or for each port. */
struct journal_reader {
    _Atomic uint64_t epoch; /* 0: it holds nothing */
    struct journal_reader *next;
};

struct journal_options {
    size_t volume_bytes;
    uint32_t waiting_most; /* ended volumes: another is begun only when one of them is gone */
    uint32_t held_max;     /* further ones that journal_hold_flushes() may keep */
    size_t bytes_max;      /* of all volumes but the held ones, unless there is only one; 0: any */
    bool is_read_only;
    size_t first_spread; /* the first one has fewer bytes by up to so many, by chance */
    bool has_lost_power; /* since it was written: of what no sync has followed, any part may be gone without a trace */
};

struct journal {
    struct journal_options options;
    char path[JOURNAL_PATH_BYTES];
    pthread_mutex_t mutex;  /* held by whoever appends, begins or ends a volume; taken before `sync_mutex` */
    pthread_cond_t changed; /* measured on CLOCK_MONOTONIC */
    struct journal_volume *_Atomic newest;
    uint64_t last_number;
    uint32_t waiting;     /* ended volumes */
    uint32_t held;        /* how many of those do not count towards `waiting_most` */
    uint32_t stuck_limit; /* see journal_set_stuck() */
    _Atomic uint64_t holds_until_ns;
    size_t frame_at; /* of the frame that is being made */
    bool has_begun;  /* a volume, since it was opened */
    bool is_closing;
    atomic_bool gives_up;

    pthread_mutex_t sync_mutex;
    bool folder_lags; /* a file was made whose name may not be durable */
    int sync_error;   /* the first: there is no second chance */

    _Atomic uint64_t epoch;
    struct journal_reader *readers;
    uint32_t drains; /* callers of journal_drain() that are waiting */
    struct journal_volume *buried;
    struct journal_volume *spare; /* whose memory the next ones take over, while there is much to write */
    uint32_t spares;
    struct journal_volume *unwanted; /* nobody looks at them, and their memory is to go back */
    _Atomic size_t memory_bytes;
    _Atomic size_t oversized_bytes;  /* of the volumes that were made for one large frame, until they are retired */
    _Atomic uint64_t appended_bytes; /* since it was opened */
};

/* What was found in the folder. */
struct journal_recovery {
    bool is_torn;            /* the last frames weren't whole, and so were never acknowledged as synced: dropped */
    uint32_t corrected_bits; /* rocksdb/wal/journal_correction.h */
    struct buffer report;    /* a line for each file that lost something which had been synced */
    int error;               /* not 0: it can't be opened; the report says why */
};

/* Reads what lies in the folder: volumes that are ended, to be found and to be flushed. */
bool journal_open(struct journal *journal, const char *path, struct journal_options options,
                  struct journal_recovery *ret_recovery);
/* Nobody looks any more. Files of volumes that were not flushed stay. */
void journal_close(struct journal *journal);

/* ---- writing ---- */

/* Room for a frame of `bytes` with `records` entries, in a new volume if need be: 0, and the journal is the caller's
 * until journal_append_end(). A caller that must not wait gets EAGAIN instead of waiting. */
int journal_append_begin(struct journal *journal, size_t bytes, uint32_t records, bool may_wait);
void journal_append(struct journal *journal, const struct leaf_batch *batch);
/* Writes the frame, makes its records visible and gives the journal back. After an error nothing was written; ENOSPC
 * may be tried again. `syncs`: a sync follows, and the frame is to prove that all older volumes were synced before. */
int journal_append_end(struct journal *journal, bool syncs);

/* All that was written before is durable. */
int journal_sync(struct journal *journal);
/* Behind a sync: makes sure that the newest volume tells, should the power fail, that nothing is missing before it.
 * ENOSPC and EDQUOT: it doesn't yet, and journal_lags() stays true. */
int journal_prove(struct journal *journal);
/* Something was written that no sync has followed, or no proof. */
bool journal_lags(struct journal *journal);

/* ---- reading ---- */

void journal_reader_join(struct journal *journal, struct journal_reader *reader);
void journal_reader_leave(struct journal *journal, struct journal_reader *reader);
/* What is found from now on stays where it is until the reader looks anew or lets go. */
void journal_look(struct journal *journal, struct journal_reader *reader);
void journal_let_go(struct journal_reader *reader);

static inline bool journal_is_looking(const struct journal_reader *reader) {
    return atomic_load_explicit(&reader->epoch, memory_order_relaxed) != 0;
}

/* The newest entry of the key, a deletion too. The reader looks. The value of a patch is rebuilt in `scratch`. */
bool journal_find(const struct journal *journal, enum leaf_family family, struct view key,
                  struct patch_scratch *scratch, struct leaf_entry *ret_entry);

static inline struct journal_volume *journal_newest(const struct journal *journal) {
    return atomic_load(&journal->newest);
}

static inline struct journal_volume *journal_older(const struct journal_volume *volume) {
    return atomic_load(&volume->older);
}

/* ---- flushing ---- */

/* Ends the newest volume, and waits until that and all older ones are gone, or journal_give_up(). */
bool journal_drain(struct journal *journal);
/* The number of the newest segment so far, and whether all segments up to a number are gone. */
uint64_t journal_last_number(struct journal *journal);
bool journal_has_flushed(struct journal *journal, uint64_t number);
/* While flushes lack space, a few more segments may be begun, because only deletions can end that. */
void journal_set_stuck(struct journal *journal, bool is_stuck);
/* Ends the newest volume, and doesn't wait. */
void journal_end_volume(struct journal *journal);
/* Ends the newest volume unless a writer has the mutex, which a hung disk can make it keep. Returns whether it did. */
bool journal_try_end_volume(struct journal *journal);
/* Keeps up to `held_max` full volumes unflushed until then, unless a call above asks for a flush. Never waits. */
void journal_hold_flushes(struct journal *journal, struct instant until);
/* The oldest volume once its flush is due; waits for it; NULL when the journal closes and there is none. */
struct journal_volume *journal_next_full(struct journal *journal);
/* The oldest volume if it has ended, and otherwise NULL. */
struct journal_volume *journal_oldest_full(struct journal *journal);
/* By how much its flush may take longer than it must: 0 when somebody waits for it, or volumes fill quickly. */
uint64_t journal_leisure_ms(struct journal *journal, const struct journal_volume *volume);
/* All that it has is in tables. Deletes its file. */
int journal_retire(struct journal *journal, struct journal_volume *volume, struct pace *pace);
/* The memory of such volumes is free for others as soon as nobody looks at them any more, in a moment. */
void journal_free_retired(struct journal *journal, struct pace *pace);
/* No more volumes are to come: journal_next_full() ends after the last. */
void journal_begin_close(struct journal *journal);
/* Nobody waits for room or for flushes any more. */
void journal_give_up(struct journal *journal);

#endif
