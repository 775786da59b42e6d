/* The text files in a node's backup folder. The manifest (server/storage/backup.h) has a name and a value on each line.
 */
#ifndef GRAMME_CLI_BACKUP_MANIFEST_H
#define GRAMME_CLI_BACKUP_MANIFEST_H

#include "base/buffer.h"

enum { BACKUP_PATH_SIZE = 1400 };

struct backup_path {
    char text[BACKUP_PATH_SIZE];
};

/* A path that is too long becomes empty, so that using it fails. */
struct backup_path backup_path(const char *folder, const char *name);

/* Empty, or 0, if no line has that name. */
struct view manifest_value(struct view manifest, const char *name);
uint64_t manifest_number(struct view manifest, const char *name);
void manifest_add_number(struct buffer *manifest, const char *name, uint64_t number);

/* A collected backup has these *attachments*, and its manifest has their checksums. */
#define BACKUP_USERS    "users.acl"
#define BACKUP_SETTINGS "settings.txt"

enum attachment_status { ATTACHMENT_INTACT, ATTACHMENT_NOT_LISTED, ATTACHMENT_DAMAGED };

/* Sets errno on failure. */
bool attachment_write(const char *folder, struct buffer *manifest, const char *name, struct view contents);
enum attachment_status attachment_read(const char *folder, struct view manifest, const char *name,
                                       struct buffer *ret_contents);

#endif
