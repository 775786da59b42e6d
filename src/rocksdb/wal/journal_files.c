#include "rocksdb/wal/journal_files.h"

#include "base/heap.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define ENDING ".journal"

void journal_file_path(char to[JOURNAL_FILE_PATH_BYTES], const char *folder, const char *name, const char *ending) {
    (void)snprintf(to, JOURNAL_FILE_PATH_BYTES, "%s/%s%s", folder, name, ending);
}

void journal_file_name(char to[JOURNAL_NAME_BYTES], uint64_t number, uint64_t seed) {
    (void)snprintf(to, JOURNAL_NAME_BYTES, "%06" PRIu64 "-%016" PRIx64 ENDING, number, seed);
}

bool journal_file_parse(const char *name, uint64_t *ret_number, uint64_t *ret_seed) {
    char again[JOURNAL_NAME_BYTES];
    if (sscanf(name, "%" SCNu64 "-%" SCNx64, ret_number, ret_seed) != 2) {
        return false;
    }
    journal_file_name(again, *ret_number, *ret_seed);
    return strcmp(again, name) == 0;
}

int journal_sync_folder(const char *path) {
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int error = folder < 0 || fsync(folder) != 0 ? errno : 0;
    if (folder >= 0) {
        close(folder);
    }
    return error;
}

static void name_volume(struct journal_volume *volume, uint64_t number, uint64_t seed) {
    volume->number = number;
    volume->seed = seed;
    volume->file = -1;
    journal_file_name(volume->name, number, seed);
}

struct journal_volume *journal_volume_make(uint64_t number, uint64_t seed, size_t capacity, uint32_t keys) {
    struct journal_volume *volume = heap_take_zeroed(sizeof(*volume));
    generation_init(&volume->generation, capacity, keys);
    name_volume(volume, number, seed);
    return volume;
}

struct journal_volume *journal_volume_reuse(struct journal_volume *volume, uint64_t number, uint64_t seed) {
    struct generation generation = volume->generation;
    generation_empty(&generation);
    memset(volume, 0, sizeof(*volume));
    volume->generation = generation;
    name_volume(volume, number, seed);
    return volume;
}

void journal_volume_close(struct journal_volume *volume, struct pace *pace) {
    if (volume->file < 0) {
        return;
    }
    for (size_t at = 0; pace->leisure_ns > 0 && at < volume->generation.bytes; at += PACE_PIECE_BYTES) {
        (void)posix_fadvise(volume->file, (off_t)at, PACE_PIECE_BYTES, POSIX_FADV_DONTNEED);
        pace_rest_if_due(pace);
    }
    close(volume->file);
    volume->file = -1;
}

void journal_volume_free(struct journal_volume *volume) {
    if (volume->file >= 0) {
        close(volume->file);
    }
    generation_release(&volume->generation);
    heap_give(volume);
}

void journal_add_volume(struct journal *journal, struct journal_volume *volume) {
    atomic_store(&volume->older, atomic_load(&journal->newest));
    atomic_store(&journal->newest, volume);
    atomic_fetch_add(&journal->memory_bytes, volume->generation.bytes);
    journal->last_number = volume->number;
}
