/* Turns the backups' copies of one collection into steps of bounded size. Each step is an update that looks like the
 * delta of a write (orset/update.h). Running totals become plain values, because their writers have ended.
 *
 * A collection that fits into one step keeps its dots and its context. Restoring it again from more backups then also
 * removes the elements that only those know to be deleted.
 *
 * The dots of a larger collection are scattered over its steps, and no small context can name those of just one step.
 * Its elements get consecutive dots instead. Their actor is a digest of all elements, which a first pass computes. So
 * repeating a restore changes nothing, and a restore from other backups adds its elements beside the earlier ones. */
#ifndef GRAMME_CLI_RESTORE_COLLECTION_H
#define GRAMME_CLI_RESTORE_COLLECTION_H

#include "cli/backup/reader.h"
#include "cli/restore/pages.h"
#include "orset/part.h"
#include "rdb/visitor.h"

struct restore_collection;

/* Reads the key's parts once. A copy with a damaged or missing node loses that range, and is reported. */
struct restore_collection *restore_collection_open(struct backup_reader *reader, const struct backup_key *key,
                                                   struct wall_time now);
/* Reads a collection in pages once. The orphans must outlive it. */
struct restore_collection *restore_collection_open_pages(struct backup_reader *reader, const struct backup_key *root,
                                                         struct page_places orphans, struct wall_time now);
void restore_collection_close(struct restore_collection *collection);

/* The elements that are neither deleted nor expired. */
uint64_t restore_collection_count(const struct restore_collection *collection);
uint32_t restore_collection_steps(const struct restore_collection *collection);

struct collection_facts {
    enum value_type kind; /* the key's type; TOMBSTONE if it has no elements */
    uint64_t length;      /* as HLEN, XLEN and their like give it */
    struct hybrid_time added;
    struct wall_time expires_at;
    uint64_t expiring_fields; /* the part of `length` that has a TTL of its own */
    struct field_expiries field_expiries;
};

struct view collection_length_command(enum value_type kind);
struct collection_facts restore_collection_facts(const struct restore_collection *collection);
/* Starts again at the first step. The steps then have only what clients see, as new writes of that actor and time. */
void restore_collection_renew(struct restore_collection *collection, uint64_t actor, struct hybrid_time time);
/* The next step, which is valid until the next call. False if a record that the first pass read has become unreadable.
 */
bool restore_collection_next(struct restore_collection *collection, struct update *ret_update);
/* After the only step of a small collection: its elements as the values of an object, unless some have TTLs. */
bool restore_collection_expand(struct restore_collection *collection, struct object *ret_object);
/* After the only step of a small collection: its elements as commands read them. */
struct collection *restore_collection_elements(struct restore_collection *collection);
/* Passes what clients see to the visitor, from the start. Returns false if the visitor has stopped, or, with
 * `ret_is_readable` cleared, as restore_collection_next() does. */
bool restore_collection_visit(struct restore_collection *collection, struct rdb_visitor visitor, bool *ret_is_readable);

#endif
