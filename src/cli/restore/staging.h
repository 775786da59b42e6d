/* Rewrites a collection that is too large for one command. It is built under a temporary key, and then renamed.
 *
 *      listed in STAGING_LIST --> filled, step by step --> length checked --> renamed --> unlisted
 *
 * Invariant: the real key gets the whole collection or nothing. The temporary name is random, so others can only delete
 * that key, and then its length is wrong or the rename fails. */
#ifndef GRAMME_CLI_RESTORE_STAGING_H
#define GRAMME_CLI_RESTORE_STAGING_H

#include "cli/remote/remote.h"
#include "cli/restore/collection.h"
#include "cli/restore/sender.h"

/* A set in database 0, with the stored names of the temporary keys. */
#define STAGING_LIST "gramme:restore-in-progress"

enum staging_outcome { STAGING_RESTORED, STAGING_KEPT, STAGING_EXPIRED, STAGING_FAILED };

struct staging {
    struct remote *remote;
    struct restore *sender;  /* knows the room on the disks */
    struct hybrid_time time; /* later than every flush */
    bool replaces;
    char error[256]; /* after STAGING_FAILED */
};

/* Whether the stored name is STAGING_LIST or that of a temporary key or a marker. */
bool staging_owns_key(struct view stored);
/* Whether the record is a marker, which a restore of release 0.6.0 kept while it filled a large linearizable collection
 * in place. The backup then has only a part of that collection. */
bool staging_is_marker(const struct backup_key *key);
/* Deletes what interrupted restores have left behind. */
void staging_clean_up(struct remote *remote);
enum staging_outcome staging_restore(struct staging *staging, struct view stored_key,
                                     struct restore_collection *collection);

#endif
