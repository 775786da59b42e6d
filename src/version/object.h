/* What a key holds: a context and the values none of which causally follows another, tombstones included.
 *
 * Merging keeps a value that both sides hold, or whose dot the other side's context does not contain; the context is
 * the join. It is commutative, associative, idempotent; it loses no concurrent value, drops every superseded one, and
 * never covers an event that neither side saw. The one exception is an object's floor, below which no element stays. */
#ifndef GRAMME_VERSION_OBJECT_H
#define GRAMME_VERSION_OBJECT_H

#include "base/hashing/hash.h"
#include "base/view.h"
#include "ring/keyspace.h"
#include "version/context.h"

/* A counter value is what one actor has added in all (counter.h). From VALUE_FIELD on they are elements, which have a
 * name under their key (element.h). */
enum value_type {
    VALUE_STRING = 0,
    VALUE_TOMBSTONE = 1,
    VALUE_COUNTER = 2,
    VALUE_FIELD = 3,  /* of a hash */
    VALUE_MEMBER = 4, /* of a set */
    VALUE_SCORE = 5,  /* of a sorted set */
    VALUE_ITEM = 6,   /* of a list */
    VALUE_ENTRY = 7,  /* of a stream */
    VALUE_FIELD_COUNTER = 8,
    VALUE_SCORE_COUNTER = 9,
    VALUE_TYPE_LAST = VALUE_SCORE_COUNTER,
};

/* The formats are stored. The extended one is that of a counter with a fraction (counter.h), and of a string that is
 * followed by a history (bit_history.h). Clients are shown neither (shown.h). */
enum { VALUE_FORMAT = 1, VALUE_FORMAT_EXTENDED = 2 };
enum { COUNTER_BYTES = 8, SCORE_BYTES = 8 };

/* When a value expires, as a register of its own merged by greatest stamp: EXPIRE makes no dot. */
struct expiry {
    struct wall_time at;      /* ms 0: never */
    struct hybrid_time stamp; /* when it was set; 0 for "as written, never" */
};

/* In these two, an expiry time of 0 means never. */
static inline bool expiry_is_due(struct wall_time at, struct wall_time now) {
    return at.ms != 0 && at.ms <= now.ms;
}

static inline struct wall_time expiry_sooner(struct wall_time a, struct wall_time b) {
    return a.ms == 0 || expiry_is_due(b, a) ? b : a;
}

struct value {
    struct dot dot;
    struct hybrid_time time; /* exceeds every time in the object and context that it replaced */
    struct expiry expiry;
    enum value_type type;
    uint8_t format;
    struct digest hash; /* XXH3-128 of bytes, computed once, where the value was made */
    struct view bytes;
};

static inline bool value_format_is_known(const struct value *value) {
    return value->format == VALUE_FORMAT ||
           (value->format == VALUE_FORMAT_EXTENDED && (value->type == VALUE_COUNTER || value->type == VALUE_STRING));
}

/* The values are stored and sent. */
enum part_form { PART_HEADER = 1, PART_UPDATE = 2 };

enum part_flag {
    PART_OUTLIVES_TTL = 1 << 0,     /* some elements may have been written after `expires_at` */
    PART_IS_UNTIDY = 1 << 1,        /* it has background work (orset/upkeep.h) */
    PART_MAY_FORGET = 1 << 2,       /* it has several writers, or dots that are not settled */
    PART_UNUSED_FLAG = 1 << 3,      /* stored parts may have it */
    PART_HAS_FIELD_TTLS = 1 << 4,   /* `field_expiries` is set */
    PART_ENDS_WITH_FIELDS = 1 << 5, /* it is a hash, and each of its fields has a TTL */
    PART_HAS_TTL_CLAIMS = 1 << 6,   /* orset/ttl/ttl_claims.h */
    PART_HAS_EXPIRED = 1 << 7,      /* it keeps elements that its TTL has hidden (orset/ttl/expired.h) */
};

/* The same limit as in Redis: a time in the year 4199. */
#define FIELD_EXPIRY_MS_MAX ((UINT64_C(1) << 46) - 1)

/* The earliest and the latest expiry time of a hash's stored fields, which may have passed; 0: no field has a TTL. */
struct field_expiries {
    struct wall_time first;
    struct wall_time last;
};

struct part_changes;

/* A collection that is stored as trees (orset/part.h). It has a context of its own, and merges independently of the
 * object's values. This layer treats it as opaque bytes with a few facts, and object_merge() does not merge it. */
struct collection_part {
    uint64_t fingerprint; /* of the state that replicas compare; everything below is private to one replica */
    enum part_form form;
    uint8_t flags;
    enum value_type kind;        /* TOMBSTONE: it has no elements */
    struct hybrid_time added;    /* when an element was last added */
    struct hybrid_time oldest;   /* no element is older; 0: there are none */
    struct wall_time expires_at; /* 0: never */
    uint64_t generation;         /* names the records of its tree nodes; 0: it has never had any */
    struct view bytes;
    const struct part_changes *changes; /* in memory only: what is not stored yet, or NULL */
    struct field_expiries field_expiries;
};

/* When a hash ends because its last field expires; 0: never. */
static inline struct wall_time part_fields_end(const struct collection_part *part) {
    return (part->flags & PART_ENDS_WITH_FIELDS) != 0 ? part->field_expiries.last : (struct wall_time){0};
}

/* When all elements have expired, by the key's TTL or by their own; 0: never. */
static inline struct wall_time part_end(const struct collection_part *part) {
    bool outlives_ttl = (part->flags & PART_OUTLIVES_TTL) != 0;
    return expiry_sooner(outlives_ttl ? (struct wall_time){0} : part->expires_at, part_fields_end(part));
}

/* Lets a key of a cache be evicted without a tombstone (docs/internals/eviction.md). Other keys have zeros. A merge
 * takes the earlier `born` and the later `after`. */
struct lifetime {
    struct hybrid_time born;  /* when the key was created; 0: it is *pinned*, and only a tombstone can remove it */
    struct hybrid_time after; /* copies of the key that were born up to this time have been evicted */
};

static inline bool lifetime_is_set(struct lifetime lifetime) {
    return (lifetime.born.value | lifetime.after.value) != 0;
}

static inline bool lifetime_is_pinned(struct lifetime lifetime) {
    return lifetime.born.value == 0;
}

static inline bool lifetime_is_over(struct lifetime lifetime) {
    return !lifetime_is_pinned(lifetime) && lifetime.born.value <= lifetime.after.value;
}

struct object {
    struct context context;     /* greatest: at least every value's time */
    const struct value *values; /* sorted by dot */
    uint32_t value_count;
    uint64_t mark;            /* the fence number it was stamped under; the least of everything merged into it */
    bool is_split;            /* release 0.2.0 has written its elements to pages (migration/page.h) */
    struct hybrid_time floor; /* release 0.2.0 has deleted all elements up to this time, seen or not; 0: none */
    const struct collection_part *collection; /* or NULL */
    struct lifetime lifetime;
};

static inline struct object object_empty(void) {
    return (struct object){0};
}

static inline bool value_is_counter(const struct value *value) {
    return value->type == VALUE_COUNTER || value->type >= VALUE_FIELD_COUNTER;
}

/* It has a name under its key. */
static inline bool value_is_element(const struct value *value) {
    return value->type >= VALUE_FIELD;
}

static inline bool value_is_element_counter(const struct value *value) {
    return value->type >= VALUE_FIELD_COUNTER;
}

/* What the key is, as far as this value goes: counters are of the kind that they count for. */
static inline enum value_type value_kind(const struct value *value) {
    switch (value->type) {
    case VALUE_COUNTER:
        return VALUE_STRING;
    case VALUE_FIELD_COUNTER:
        return VALUE_FIELD;
    case VALUE_SCORE_COUNTER:
        return VALUE_SCORE;
    case VALUE_STRING:
    case VALUE_TOMBSTONE:
    case VALUE_FIELD:
    case VALUE_MEMBER:
    case VALUE_SCORE:
    case VALUE_ITEM:
    case VALUE_ENTRY:
        break;
    }
    return value->type;
}

bool object_has_element_counters(const struct object *object);
/* No node stores or serves such an object. Only a migration or a restore reads it (src/migration). */
static inline bool object_needs_migration(const struct object *object) {
    return object->is_split || object_has_element_counters(object);
}

/* Never written: no event at all. A deleted key has a context, and mostly a tombstone: no value at all is what removals
 * of the last two elements come to, each made where the other was not known. */
bool object_is_absent(const struct object *object);
/* It has a lifetime and nothing else, and stands for a missing key of a cache. */
bool object_is_placeholder(const struct object *object);
/* It has a value that is not a tombstone, be it expired: what DBSIZE counts. */
bool object_is_key(const struct object *object);
/* The same, and when the last of its values expires; 0: never. */
struct key_life {
    bool is_key;
    bool is_flushed; /* it is stored as a key, but a flush has removed that key; object_life() cannot know this */
    uint64_t expires_at_ms;
};
struct key_life object_life(const struct object *object);
/* The collection part as one value without bytes. False if there is none, or all its elements have expired. */
bool object_live_collection(const struct object *object, struct wall_time now, struct value *ret_value);
/* Of all its values together. */
size_t object_value_bytes(const struct object *object);
bool object_equal(const struct object *a, const struct object *b);
/* The result has the collection part of `a`.
 *
 * Both sides stay valid as long as the result is used (value bytes, and sometimes arrays, are borrowed from them). The
 * mark is the lesser, but an absent side has none: merging with it changes nothing. Under `lww` the result has one
 * value, counters and elements aside: what was added is kept. */
struct object object_merge(const struct object *a, const struct object *b, enum conflict_rule rule,
                           struct arena *arena);

/* Everything that a new value needs. The dot is fresh: neither the object nor the past may contain it. */
struct stamp {
    struct dot dot;
    struct hybrid_time time;
    uint64_t mark;
};

/* The object after a write that follows `past` (a client's context, a replica's whole context, or both joined): values
 * that `past` contains go, the new one comes, the context becomes object + past + dot. For a plain SET pass
 * object_past() of the object joined with whatever replicas named.
 *
 * Of `value`, the dot and the time are the stamp's. The mark is the lesser of the stamp's and the object's, if that is
 * not absent: an owner whose own replica takes the present number sets object->mark first. */
struct object object_put(const struct object *object, const struct context *past, const struct stamp *stamp,
                         const struct value *value, enum conflict_rule rule, struct arena *arena);

/* What a write that replaces all that there is follows: the object's context, with the sums of its counters. Every
 * context that is given away to be written with is one of these. */
struct context object_past(const struct object *object, struct arena *arena);
/* The object with the values above that time alone; what the others had counted is reset. */
struct object object_above(const struct object *object, struct hybrid_time floor, struct arena *arena);
/* Live or not. */
bool object_has_elements_until(const struct object *object, struct hybrid_time time);
static inline bool object_has_elements(const struct object *object) {
    return object_has_elements_until(object, (struct hybrid_time){UINT64_MAX});
}
/* The latest value, live or not: greatest time, ties by dot, tombstones included, counters and elements aside; NULL
 * when there is none. */
const struct value *object_latest(const struct object *object);
/* Not a tombstone and not expired at `now`: it expires in the very millisecond that expiry.at names. */
bool value_is_live(const struct value *value, struct wall_time now);
/* The hour of the object's elements (element.h): their latest expiry register. */
struct expiry object_hour(const struct object *object);
/* The expiry that holds for the value: of an element, in an object of that hour, maybe not its own. */
struct expiry value_expiry(const struct value *value, struct expiry hour);
/* value_is_live() by that expiry. */
static inline bool value_is_live_in(const struct value *value, struct expiry hour, struct wall_time now) {
    struct expiry expiry = value_expiry(value, hour);
    return value->type != VALUE_TOMBSTONE && (expiry.at.ms == 0 || now.ms < expiry.at.ms);
}
/* The value with that expiry. */
struct value value_in_time(const struct value *value, struct expiry hour);
bool object_has_live(const struct object *object, struct wall_time now);
/* The greatest of the context's time, the values' times and their expiry stamps: what the next stamp must exceed, be it
 * a value's or a register's. */
struct hybrid_time object_greatest_time(const struct object *object);
const struct value *object_find(const struct object *object, struct dot dot); /* or NULL */
/* The place of the first value whose dot is not below it. */
uint32_t object_find_place(const struct object *object, struct dot dot);
/* The object with the expiry register of every value that is live at `now` set to `expiry` where that has the greater
 * stamp (the later instant, should stamps be equal: the rule of merging). What has expired stays so. */
struct object object_expire(const struct object *object, struct expiry expiry, struct wall_time now,
                            struct arena *arena);

/* The object without its values' bytes: for somebody who may hold them. */
struct object object_outline(const struct object *object, struct arena *arena);
/* The outline with the bytes of the values that `held` has as well. What `held` covers and has not is left out: merging
 * would drop it. So merged with `held` it is what the whole object would be. False: bytes are missing, and nothing less
 * than the whole object will do. */
bool object_fill(const struct object *outline, const struct object *held, struct arena *arena,
                 struct object *ret_object);

/* The vector says exactly this of the entry's actor, no detached dot adds to it, and no value bears it: nothing here
 * would change, were the entry not there, as long as none of its events come from elsewhere. */
bool object_may_prune(const struct object *object, struct dot entry);
/* Without an entry that it may prune. */
struct object object_prune(const struct object *object, struct dot entry, struct arena *arena);

/* One counter an actor, at an event that the vector covers (who knows of it knows all that its actor did before), and
 * behind the actor's reset (who replaced it does not hold it). */
bool object_counters_are_valid(const struct object *object);

#endif
