/* Reads a file or a pipe from start to end, and decompresses it if it begins like gzip or Zstandard data. A read error
 * or damaged data fails the job. */
#ifndef GRAMME_CLI_COPY_UNPACKER_H
#define GRAMME_CLI_COPY_UNPACKER_H

#include "base/buffer.h"
#include "cli/remote/job.h"

#include <stdio.h>
#include <zlib.h>
#include <zstd.h>

enum compression { COMPRESSION_NONE, COMPRESSION_GZIP, COMPRESSION_ZSTD };

struct unpacker {
    struct job *job;
    const char *path;
    FILE *file;
    enum compression compression;
    bool is_in_member; /* a compressed file is a series of members, which Zstandard calls frames */
    z_stream gzip;
    ZSTD_DStream *zstd;
    struct buffer raw; /* read from the file, but not yet unpacked */
};

enum compression compression_of(struct view start);
/* For the start of an archive or of another compression, a clause such as "is a zip archive; unpack it first". For
 * anything else NULL. */
const char *describe_unsupported_packing(struct view start);

/* Call unpacker_close() in either case. */
bool unpacker_open(struct unpacker *unpacker, struct job *job, const char *path);
/* Appends the next bytes: at least 1 KiB, unless they are the last. Returns false at the end, and after a failure. */
bool unpacker_read(struct unpacker *unpacker, struct buffer *output);
void unpacker_close(struct unpacker *unpacker);

#endif
