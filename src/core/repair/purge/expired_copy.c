#include "repair/purge/expired_copy.h"

#include "base/numbers.h"
#include "consensus/acceptor.h"
#include "consensus/open_logs.h"
#include "orset/print.h"
#include "orset/upkeep.h"
#include "replica/collections/collections.h"
#include "replica/due.h"
#include "replica/hints/hint_count.h"
#include "replica/redo_log.h"
#include "shared/renewals.h"
#include "shared/shard_state.h"
#include "version/freed.h"
#include "wire/repair/fence_message.h"

/* What had expired by this time has expired on every clock, and no renewal of it can still be acknowledged. */
static struct wall_time safe_time(const struct shard *shard) {
    static_assert(DUE_MARGIN_MS >= CLOCK_SKEW_LIMIT_MS + RENEWAL_GRACE_MS, "the margin covers a late renewal");
    return (struct wall_time){max_u64(shard_wall(shard).ms, DUE_MARGIN_MS) - DUE_MARGIN_MS};
}

static const struct keyspace *keyspace_of(const struct shard *shard, const struct expired_key *expired) {
    return keyspace_of_key(shard->options.keyspaces, expired->key);
}

static struct registers registers_of(struct shard *shard, const struct object *object) {
    struct orset_header header;
    const bool has_header =
        object->collection != NULL && orset_header_decode(object->collection->bytes, &shard->scratch, &header);
    return has_header ? header.state.registers : (struct registers){0};
}

/* Freeing a copy does not change this hash, and neither does finding its TTL due. */
static uint64_t ttl_hash_of(struct shard *shard, const struct object *object) {
    const struct registers registers = registers_of(shard, object);
    struct buffer *bytes = &shard->encoded;
    buffer_clear(bytes);
    write_u64(bytes, registers.ttl.stamp.value);
    write_u64(bytes, registers.ttl.at.ms);
    ttl_claims_write(bytes, registers.claims, (struct hybrid_time){UINT64_MAX - 1});
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value->type == VALUE_STRING || value_is_freed(value)) {
            write_u64(bytes, value->dot.actor);
            write_u64(bytes, value->dot.n);
            write_u64(bytes, value->expiry.stamp.value);
            write_u64(bytes, value->expiry.at.ms);
        }
    }
    return hash64(buffer_view(bytes), 0) | 1;
}

uint64_t expired_term_hash(const struct shard *shard, struct partition partition) {
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    const struct term term = acceptor != NULL ? acceptor->log.head.term : (struct term){0};
    return hash64(view_of(&term.counter, sizeof(term.counter)), term.run);
}

/* The cutoff of the last deadline that had passed by `until`, or 0 if a later one has replaced that deadline. */
static struct wall_time collection_cutoff(struct shard *shard, const struct object *object, struct wall_time until) {
    const struct collection_part *part = object->collection;
    if (part == NULL ||
        (!due_part_has_expired(object) && (part->kind == VALUE_TOMBSTONE || !expiry_is_due(part->expires_at, until)))) {
        return (struct wall_time){0};
    }
    const struct registers registers = registers_of(shard, object);
    const struct wall_time cutoff = ttl_claims_status(registers.claims, registers.ttl, until).ended.ttl.cutoff;
    return expiry_is_due(cutoff, until) ? cutoff : (struct wall_time){0};
}

struct expired_key expired_copy_describe(struct shard *shard, struct partition partition, struct view key,
                                         const struct object *object) {
    const struct wall_time safe = safe_time(shard);
    struct expired_key expired = {.partition = partition, .key = key, .until = collection_cutoff(shard, object, safe)};
    const bool needs_proof = expired.until.ms != 0 || keyspace_is_linearizable(keyspace_of(shard, &expired));
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (object->values[i].type == VALUE_STRING && expiry_is_due(object->values[i].expiry.at, safe)) {
            expired.until.ms = max_u64(expired.until.ms, object->values[i].expiry.at.ms);
        }
    }
    expired.ttl_hash = needs_proof && expired.until.ms != 0 ? ttl_hash_of(shard, object) : 0;
    return expired;
}

/* A claim remembers the first write of elements that have since been overwritten. */
struct expired_history expired_copy_history(struct shard *shard, const struct expired_key *expired,
                                            const struct object *object) {
    if (object->collection == NULL) {
        return (struct expired_history){0};
    }
    const struct registers registers = registers_of(shard, object);
    const struct hybrid_time stamp = ttl_claims_status(registers.claims, registers.ttl, expired->until).ended.ttl.stamp;
    uint64_t first_ms = min_u64(hybrid_time_wall(object->collection->oldest).ms, hybrid_time_wall(stamp).ms);
    for (uint32_t i = 0; i < registers.claims.count; i++) {
        const struct ttl_claim *claim = &registers.claims.items[i];
        first_ms = claim->is_replaced ? first_ms : min_u64(first_ms, claim->began.ms);
    }
    return (struct expired_history){{first_ms}, stamp};
}

/* ---- voting ---- */

/* A hint or a replica may have missed the last renewals. Its TTL then changes nothing, unless it is the longer one. */
static bool has_only_ended_ttls(struct shard *shard, const struct expired_key *expired, const struct object *object,
                                struct hybrid_time *ret_stamp) {
    const struct registers registers = registers_of(shard, object);
    struct hybrid_time stamp = registers.ttl.stamp;
    for (uint32_t i = 0; i < registers.claims.count; i++) {
        const struct ttl_claim *claim = &registers.claims.items[i];
        if (!claim->is_replaced && !expiry_is_due(claim->own.ttl.cutoff, expired->until)) {
            return false;
        }
        stamp = hybrid_time_max(stamp, claim->is_replaced ? claim->stamp : claim->own.ttl.stamp);
    }
    *ret_stamp = stamp;
    return object->collection != NULL && object->value_count == 0;
}

static bool has_entry(struct view entries, struct view key) {
    struct reader reader = reader_of(entries);
    for (struct redo_entry entry; redo_entry_read(&reader, &entry);) {
        if (view_equal(entry.key, key)) {
            return true;
        }
    }
    return false;
}

static bool has_redo_record(const struct shard *shard, struct view key) {
    LIST_FOR_EACH (const struct kept_redo, record, link, &shard->redo_log->records) {
        for (uint32_t i = 0; record->pieces_held == record->piece_count && i < record->piece_count; i++) {
            if (has_entry(redo_log_piece(record, i).entries, key)) {
                return true;
            }
        }
    }
    return false;
}

bool expired_copy_awaits_leader(const struct shard *shard, const struct expired_key *expired) {
    const struct acceptor *acceptor = acceptor_of(shard, expired->partition);
    return keyspace_is_linearizable(keyspace_of(shard, expired)) &&
           (acceptor == NULL || acceptor->log.head.time.ms < expired->until.ms);
}

static enum expired_vote vote_as_acceptor(const struct shard *shard, const struct expired_key *expired,
                                          uint64_t term_hash) {
    if (expired_copy_awaits_leader(shard, expired) ||
        !replica_is_informed(shard, keyspace_of(shard, expired), expired->partition) ||
        !acceptor_is_in_sync(shard, expired->partition) || expired_term_hash(shard, expired->partition) != term_hash) {
        return EXPIRED_BY_CLOCK;
    }
    return open_log_writes_key(shard, expired->partition, expired->key) ? EXPIRED_OBJECTS : EXPIRED_VOUCHES;
}

/* A new replica may still have a write in a hint, which loading the key does not find. */
static bool may_hide_writes(const struct shard *shard, struct partition partition) {
    return replica_family(shard, partition) == STORAGE_OBJECTS && hint_count_may_hold(shard, partition);
}

enum expired_vote expired_copy_vote(struct shard *shard, const struct expired_key *expired, uint64_t term_hash,
                                    struct hybrid_time *ret_ttl_stamp) {
    const struct keyspace *keyspace = keyspace_of(shard, expired);
    if (!expiry_is_due(expired->until, safe_time(shard)) || keyspace->is_switching) {
        return EXPIRED_OBJECTS;
    }
    if (expired->ttl_hash == 0) {
        return EXPIRED_BY_CLOCK;
    }
    struct copy copy;
    const enum storage_status status = replica_load(shard, expired->partition, expired->key, &copy);
    if (status == STORAGE_PENDING) {
        return EXPIRED_NO_VOTE;
    }
    if ((status == STORAGE_FOUND && ttl_hash_of(shard, &copy.object) != expired->ttl_hash &&
         (keyspace_is_linearizable(keyspace) || !has_only_ended_ttls(shard, expired, &copy.object, ret_ttl_stamp))) ||
        shard->up.log_writes_key(shard, expired->key) || has_redo_record(shard, expired->key)) {
        return EXPIRED_OBJECTS;
    }
    if (may_hide_writes(shard, expired->partition) || status == STORAGE_ERROR || shard->is_rolled_back) {
        return EXPIRED_BY_CLOCK;
    }
    return keyspace_is_linearizable(keyspace) ? vote_as_acceptor(shard, expired, term_hash) : EXPIRED_VOUCHES;
}

/* ---- freeing ---- */

static enum storage_status free_elements(struct shard *shard, const struct expired_key *expired,
                                         const struct copy *copy, struct wall_time cutoff) {
    struct collection_access *access = collections_access(shard, expired->partition, expired->key);
    struct orset *set = part_open(&copy->object, &access->env, &shard->scratch);
    if (set == NULL) {
        return STORAGE_ERROR;
    }
    (void)orset_prepare(set, cutoff);
    const struct orset_state before = set->header.state;
    if (cutoff.ms <= set->hidden_before.ms) {
        orset_drop_applied_expired(set, cutoff);
        print_carry_over(&before, &set->header.state);
    }
    return collections_store_view(access, copy, set);
}

enum storage_status expired_copy_free(struct shard *shard, const struct expired_key *expired,
                                      struct wall_time quiet_since) {
    struct copy copy;
    if (replica_role(shard, expired->partition) == ROLE_FORMER || !expiry_is_due(expired->until, safe_time(shard))) {
        return STORAGE_ABSENT;
    }
    const enum storage_status status = replica_load(shard, expired->partition, expired->key, &copy);
    if (status != STORAGE_FOUND) {
        return status;
    }
    if ((expired->ttl_hash != 0 && ttl_hash_of(shard, &copy.object) != expired->ttl_hash) ||
        expired_copy_history(shard, expired, &copy.object).first_write.ms < quiet_since.ms ||
        shard->up.log_writes_key(shard, expired->key)) {
        return STORAGE_ABSENT;
    }
    struct object freed;
    if (object_free_expired(&copy.object, expired->until, &shard->scratch, &freed)) {
        replica_trace_stored(shard, expired->key, &freed, true);
        const bool has_failed =
            replica_write(shard, expired->partition, expired->key, &copy, &freed, 0) == STORAGE_ERROR;
        return has_failed ? STORAGE_ERROR : STORAGE_FOUND;
    }
    const struct wall_time cutoff = collection_cutoff(shard, &copy.object, expired->until);
    if (expired->ttl_hash != 0 && cutoff.ms != 0) {
        return free_elements(shard, expired, &copy, cutoff);
    }
    return STORAGE_ABSENT;
}
