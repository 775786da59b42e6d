/* Reads a file at any offset through one buffer. A read error fails the job. */
#ifndef GRAMME_CLI_COPY_FILE_WINDOW_H
#define GRAMME_CLI_COPY_FILE_WINDOW_H

#include "base/buffer.h"
#include "cli/remote/job.h"

struct file_window {
    struct job *job;
    const char *path;
    int descriptor;
    struct buffer bytes;
    uint64_t offset; /* of `bytes` */
};

/* The `load` function of an rdb_input. */
struct view file_window_load(void *window, uint64_t offset, size_t bytes);
/* The CRC-64 of the file's first `bytes`. */
uint64_t file_window_checksum(struct file_window *window, uint64_t bytes);
void file_window_close(struct file_window *window);

#endif
