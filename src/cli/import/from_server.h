/* Copies keys from a running server, with SCAN and DUMP. A `database` is the number in the target. */
#ifndef GRAMME_CLI_IMPORT_FROM_SERVER_H
#define GRAMME_CLI_IMPORT_FROM_SERVER_H

#include "cli/follow/changes.h"
#include "cli/import/import.h"

struct server_import {
    struct import *import;
    struct remote source;
    struct buffer libraries;                 /* the source's last list (copy/libraries.h) */
    struct changes *changes;                 /* NULL unless the source is followed */
    uint64_t checked_generation;             /* of the source, when its history was last checked */
    struct stream_position checked_position; /* likewise, of a single server; Gramme has no later write */
    uint32_t unwatched_databases; /* a bit for each one whose changes are not collected, so a pass leaves it out */
    uint64_t evictions_before;    /* in the target of an export */
    /* May be NULL. Called after each page of a pass, which ends early if it returns false. */
    bool (*after_page)(void *self);
    void *self;
};

/* Connects to both sides. Close it whether it succeeds or not. */
bool server_import_open(struct server_import *server, const struct address *address, const struct client_login *login);
/* The same with Gramme at `address` as the source. `login` is for the target. */
bool server_export_open(struct server_import *server, const struct address *address, const struct client_login *login);
bool server_export_has_evicted(struct server_import *server);
void server_import_close(struct server_import *server);
void server_import_libraries(struct server_import *server, struct pass *pass);
bool server_import_keys(struct server_import *server, struct pass *pass, uint32_t database, const struct view *keys,
                        size_t count);
/* Call it before a batch of changes is written. Fails the job if the source may have lost data. */
void server_import_check_batch(struct server_import *server);
/* Names those of the keys that differ, and returns their number. Changes nothing. */
uint64_t server_import_compare(struct server_import *server, uint32_t database, const struct view *keys, size_t count);
/* Runs the import's `pass` over all keys of the source, and over the target's other keys if that pass compares.
 * Returns false if it ended early. */
bool server_import_pass(void *server);
/* Reaches any goal other than GOAL_FOLLOW. */
void server_import_once(struct server_import *server);

#endif
