/* What the parts of the file scrub share. Only the scrub's thread uses it, unless a field says otherwise. */
#ifndef GRAMME_ROCKSDB_SCRUB_STATE_H
#define GRAMME_ROCKSDB_SCRUB_STATE_H

#include "rocksdb/internal.h"
#include "rocksdb/scrub/scrub.h"

enum { CONSTANT_FILES = 3 };

/* A small file that does not change while the database is open. */
struct constant_file {
    const char *name;
    struct buffer contents; /* empty: there is no such file */
};

struct scrub {
    struct rocksdb_leaf *leaf;
    pthread_t thread;
    struct buffer files;     /* struct live_file, the newest first */
    uint64_t listed_version; /* of RocksDB, when `files` was listed */
    bool lacks_spares;
    uint64_t bytes_per_s;
    uint64_t done_until_ms; /* by the wall clock */
    struct manifest_spare manifest;
    struct constant_file constants[CONSTANT_FILES];
    atomic_uint_fast64_t turns;

    pthread_mutex_t mutex; /* guards the rest */
    pthread_cond_t stop_requested;
    bool stops;
    struct buffer findings; /* struct scrub_finding */
};

/* Does nothing for SCRUB_INTACT. */
void scrub_report(struct scrub *scrub, const char *file, enum scrub_outcome outcome, int error);
/* For `pace` of a struct disk_file. */
bool scrub_pace(void *scrub, size_t bytes);

/* data_files.c */
void scrub_list_data_files(const struct rocksdb_leaf *leaf, struct buffer *files);
void scrub_data_file(struct scrub *scrub, const struct live_file *file);

/* control_files.c */
void scrub_load_constants(struct scrub *scrub);
void scrub_control_files(struct scrub *scrub);

#endif
