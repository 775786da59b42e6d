/* Lets RocksDB keep any number of tables and blob files open with a bounded number of file descriptors.
 *
 * RocksDB gets a *handle* in place of a descriptor (rocksdb/file_calls.h). The descriptor behind a handle is closed
 * when another file needs its place, and is reopened by the next read. RocksDB's own `max_open_files` would instead
 * drop a table's index and filter, and a shard could wait for the thread that reads them again.
 *
 * There is one pool for the process, and any thread may use it. */
#ifndef GRAMME_ROCKSDB_DESCRIPTORS_H
#define GRAMME_ROCKSDB_DESCRIPTORS_H

#include <stdint.h>

enum { DESCRIPTORS_FIRST_HANDLE = 1 << 30 };

/* A table or a blob file. RocksDB numbers both in one sequence. */
struct file_id {
    uint64_t number; /* 0: none */
    bool is_blob;
};

/* The number is 0 unless the path ends in a name like "000123.sst" or "000124.blob". */
struct file_id file_id_of_path(const char *path);

/* The default is a quarter of the process's limit. A read that is under way can keep one more descriptor open. */
void descriptors_set_limit(uint64_t count);

static inline bool descriptors_is_handle(int file) {
    return file >= DESCRIPTORS_FIRST_HANDLE;
}

/* Opens the file for reading. Returns a handle, or -1 with errno set. */
int descriptors_open(const char *path);
void descriptors_close(int handle);
struct file_id descriptors_file(int handle);
const char *descriptors_path(int handle);

/* Returns a descriptor that stays open until descriptors_unpin(), or -1 with errno set. Unless `may_wait`, the call
 * takes no lock, and fails with EAGAIN if the file would have to be reopened. */
int descriptors_pin(int handle, bool may_wait);
void descriptors_unpin(int handle);

/* Closes the descriptors of a deleted file, so that the file system frees its space. */
void descriptors_note_deleted(struct file_id file);

#endif
