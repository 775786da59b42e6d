/* The files of a DynamoDB export to S3, as "DynamoDB table export output format" in AWS's developer guide has them.
 *
 *     PREFIX/AWSDynamoDB/ID/manifest-summary.json     written last; the type, the times and the number of items
 *                          /manifest-files.json       a line for each data file, with its MD5 and number of items
 *                          /data/NAME.json.gz         of a full export; a line for each item
 *     PREFIX/AWSDynamoDB/data/NAME.json.gz            of all incremental exports; a line for each changed item */
#ifndef GRAMME_CLI_DYNAMODB_EXPORT_FILES_H
#define GRAMME_CLI_DYNAMODB_EXPORT_FILES_H

#include "base/arena.h"
#include "base/buffer.h"
#include "cli/remote/job.h"

#include <stdio.h>
#include <zlib.h>

#define EXPORT_SUMMARY   "manifest-summary"
#define EXPORT_FILE_LIST "manifest-files"
#define EXPORT_STARTED   "_started"

__attribute__((format(printf, 2, 3))) const char *arena_printf(struct arena *arena, const char *format, ...);

/* The manifests use base64, and their own checksum files use hexadecimal digits. */
struct file_md5 {
    struct view base64;
    struct view hex;
};

/* Fails the job if the file cannot be read. */
bool file_md5(struct job *job, const char *path, struct arena *arena, struct file_md5 *ret_md5);

/* Whether a regular file begins with an item or a record of an export, plain or gzipped, or cannot be read. */
bool file_may_have_items(const char *path);

enum file_state { FILE_PLAIN, FILE_BETWEEN_MEMBERS, FILE_IN_MEMBER };

/* Reads a text file, which may be compressed with gzip. */
struct line_reader {
    struct job *job;
    const char *path;
    FILE *file;
    enum file_state state; /* a gzip file is a series of members */
    z_stream inflater;
    struct buffer raw; /* read from the file, but not yet in `input` */
    struct buffer input;
    size_t taken; /* the bytes at the start of `input` that the last line had */
    uint64_t number;
};

/* Call line_reader_close() in either case. */
bool line_reader_open(struct line_reader *reader, struct job *job, const char *path);
void line_reader_close(struct line_reader *reader);
/* The next line that is not blank, without a byte order mark. Returns false at the end, or if the job has failed. */
bool line_reader_next(struct line_reader *reader, struct view *ret_line);

#endif
