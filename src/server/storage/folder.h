/* Folders that are made, and made to last. Blocking. */
#ifndef GRAMME_SERVER_STORAGE_FOLDER_H
#define GRAMME_SERVER_STORAGE_FOLDER_H

#include "base/view.h"

/* Whether the text names a place on another machine, as in s3://bucket, sftp:host:/x or user@host:x. The file system
 * would take it for a relative path. */
bool path_is_remote(struct view path);

/* The folder and those above it; true when they are there already. False with errno. */
bool folder_make(const char *path);
/* The one above. */
bool folder_make_parent(const char *path);
/* False when it is empty, as a new disk is but for its lost+found, or not there. */
bool folder_has_entries(const char *path);
/* Every file of the folder, and the folder. */
bool folder_sync(const char *path);
bool folder_sync_parent(const char *path);
/* A new file with these bytes, fsynced. */
bool folder_write_file(const char *path, struct view bytes);
/* Removes the folder with all its contents, and follows no symbolic link. */
bool folder_remove(const char *path);
/* Of a folder. Fails with EEXIST when there is something by that name. */
bool folder_rename(const char *from, const char *to);

#endif
