/* Databases 0 to 15, as SELECT chooses them.
 *
 * They are names, not stores: a key of database 1 to 15 is kept, placed and sent under its *stored name*, a mark that
 * tells the database and then the key. Keys of database 0 are stored as they are. So whatever handles keys knows
 * nothing of databases, and what tells one from another asks here.
 *
 *      database 0   cart:7
 *      database 3   MARK 3 cart:7
 *
 * A client of database 0 cannot use a name that begins with a mark (the front refuses it): seven bytes that were drawn
 * at random, and begin with one that is in no UTF-8 text. The mark has no brace, so a hashtag means the same in every
 * database.
 *
 * One more mark begins the *internal keys*, which belong to no database. They hold the tables of the DynamoDB API. No
 * Redis client can name, list, count or flush them.
 *
 * The *retired mark* begins records that only old data folders and backups have (migration/page.h). No client can use
 * it either, because a restore would take the key for such a record. */
#ifndef GRAMME_RING_DATABASE_H
#define GRAMME_RING_DATABASE_H

#include "base/arena.h"
#include "base/view.h"

enum { DATABASE_COUNT = 16, DATABASE_MARK_BYTES = 8, RETIRED_MARK_BYTES = 7 };
/* The last byte of the internal mark. A listing takes it in place of a database. */
enum { DATABASE_INTERNAL = 0xff };

static inline bool database_is_listable(uint8_t database) {
    return database < DATABASE_COUNT || database == DATABASE_INTERNAL;
}

/* Of a stored name. */
uint8_t database_of_key(struct view stored);
bool key_is_internal(struct view stored);
/* It is also the prefix of the keyspace of all internal keys. */
struct view internal_key_mark(void);
struct view retired_key_mark(void);
bool key_has_retired_mark(struct view stored);
/* Whether a client of database 0 may not use the name. */
static inline bool key_has_mark(struct view name) {
    return database_of_key(name) != 0 || key_is_internal(name) || key_has_retired_mark(name);
}
/* What its client calls it: the stored name without the mark. */
struct view database_strip(struct view stored);
/* The mark of a database other than 0, or of DATABASE_INTERNAL. */
void database_mark(uint8_t database, uint8_t ret_mark[DATABASE_MARK_BYTES]);
/* The stored name of what a client of that database calls `key`. */
struct view database_stored(uint8_t database, struct view key, struct arena *arena);

#endif
