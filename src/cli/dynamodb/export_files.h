/* The files of a DynamoDB export to S3, as "DynamoDB table export output format" in AWS's developer guide has them.
 *
 *     PREFIX/AWSDynamoDB/ID/manifest-summary.json     written last; the type, the times and the number of items
 *                          /manifest-files.json       a line for each data file, with its MD5 and number of items
 *                          /data/NAME.json.gz         of a full export; a line for each item
 *     PREFIX/AWSDynamoDB/data/NAME.json.gz            of all incremental exports; a line for each changed item */
#ifndef GRAMME_CLI_DYNAMODB_EXPORT_FILES_H
#define GRAMME_CLI_DYNAMODB_EXPORT_FILES_H

#include "base/arena.h"
#include "cli/remote/job.h"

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

/* Whether a regular file begins with items in one of their forms, plain or gzipped, or cannot be read. */
bool file_may_have_items(const char *path);

#endif
