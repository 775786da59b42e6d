/* Opens an RDB file and checks all of it, so that nothing is imported from a damaged file. A file that is
 * compressed with gzip or Zstandard is unpacked into a temporary file first. */
#ifndef GRAMME_CLI_IMPORT_DUMP_FILE_H
#define GRAMME_CLI_IMPORT_DUMP_FILE_H

#include "cli/copy/file_window.h"
#include "rdb/reader.h"

struct dump_file {
    struct file_window window;
    uint64_t bytes;
    uint64_t checksum;        /* as computed; identifies the file */
    struct rdb_input records; /* what follows the header */
};

/* Fails the job with a message that says what is wrong with the file. Close the window in either case. */
bool dump_file_open(struct dump_file *file, struct job *job, const char *path);

#endif
