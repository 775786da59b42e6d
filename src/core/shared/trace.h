/* Trace records: what the protocol did, for the simulator's checkers and for a person who reads a failing seed. The
 * core never logs; a driver that has no use for records passes no sink, and then none is made. */
#ifndef GRAMME_CORE_SHARED_TRACE_H
#define GRAMME_CORE_SHARED_TRACE_H

#include "ring/ring.h"
#include "version/element.h"

enum trace_kind {
    TRACE_STAMPED,           /* a coordinator made a dot: key, dot, object as it wrote it */
    TRACE_PROPOSED,          /* the draft of a batch that is not stored yet; a STAMPED follows for each of its writes */
    TRACE_STORED,            /* a replica wrote an object it merged: key, object */
    TRACE_REPAIRED,          /* a read sent its merged object to a stale replica: key, peer */
    TRACE_SYNCED,            /* a sync shipped an object to another region: key, peer */
    TRACE_UNREAD,            /* a write goes on though too few owners can be read: key */
    TRACE_LINK_UP,           /* peer */
    TRACE_LINK_DOWN,         /* peer; text: why */
    TRACE_LINK_RELAYED,      /* peer; text: the address of the relay (links/path.h) */
    TRACE_LINK_DIRECT,       /* peer: a lane that was relayed has a direct link again */
    TRACE_PEER_SILENT,       /* peer */
    TRACE_PEER_HEARD,        /* peer */
    TRACE_PEER_LEAVING,      /* peer: takes no new requests */
    TRACE_REFUSED,           /* text: a frame or link that was refused, and why */
    TRACE_OUTDATED_PEER,     /* peer, or text if it is no member: its protocol is below PROTOCOL_VERSION_LEAST */
    TRACE_OTHER_SECRET,      /* peer, or text if it is no member: a proof of the cluster's secret has failed */
    TRACE_HINTED,            /* a fallback was asked to stand in for an owner: key, peer: the owner */
    TRACE_HINT_HOME,         /* an owner has what this fallback kept for it: key, peer, object as it was delivered */
    TRACE_HINT_GONE,         /* this fallback deleted its hint, every owner having it: key */
    TRACE_TREE_DIVERGED,     /* a scrub found other data on the disk than the hash tree says */
    TRACE_DAMAGED,           /* a record whose bytes are not what was written was given up: key */
    TRACE_REAPED,            /* an owner lets a deleted key go: key, object */
    TRACE_LET_GO,            /* a former owner deletes what every owner has: key, object */
    TRACE_LEFT,              /* a former owner holds nothing of a partition any more: dot.n: its number */
    TRACE_FOLDED,            /* a replica folds counters: key, dot: the one that stays, object after */
    TRACE_PRUNED,            /* an owner drops an entry of a key's vector: key, dot: the entry, object before */
    TRACE_FORGOTTEN,         /* an owner forgets writers of a collection part, or the part: key, object before */
    TRACE_MEMBERSHIP,        /* another version of the membership log was adopted */
    TRACE_AUTO_JOINED,       /* this node has admitted peer without an operator; text: its id */
    TRACE_KEYSPACES,         /* a shard goes by a later table of keyspaces */
    TRACE_CUT_OFF,           /* a flush or a change of the keyspaces goes ahead without peer */
    TRACE_USERS,             /* a shard goes by a later table of users */
    TRACE_USERS_UNCONFIRMED, /* clients come in though too few members were heard to know that no later one exists */
    TRACE_USERS_UNKNOWN,     /* clients are still refused; peer: an unreachable member */
    TRACE_FLUSHED,           /* a shard keeps the floor of a flush: dot.n: that time, of the database dot.actor */
    TRACE_ROLLED_BACK,       /* this node's store is older than peer remembers */
    TRACE_STORE_FAILED,      /* this shard's store accepts no more writes, so it stops coordinating them */
    TRACE_IMPAIRED,          /* peer, which may be this node; text: its symptom, if this shard has seen one */
    TRACE_RECOVERED,         /* peer: it is no longer impaired */
    TRACE_CLAIMED,           /* this node claims to lead all its partitions (members/leaders/preferred_leader.h) */
    TRACE_CLAIM_ENDED,       /* text: why */
    TRACE_CLOCK_OFF,         /* this node's clock is too far off its peers' to coordinate */
    TRACE_SUSPECTED,         /* this node's detector suspects peer; text: why that was to be expected, if it was */
    TRACE_DIED,              /* this node's detector holds peer for dead; text: likewise */
    TRACE_REFUTED,           /* peer, suspected or dead until now, lives */
    /* Redo records (transactions/commit/redo.h). The dot of the first five is the record's id. */
    TRACE_REDO_SENT,     /* its transaction begins to store it */
    TRACE_REDO_STORED,   /* a keeper has written all its pieces, which may not be durable yet */
    TRACE_REDO_DECIDED,  /* W keepers have it durably */
    TRACE_REDO_REPLAYED, /* a keeper begins to replay it */
    TRACE_REDO_DROPPED,  /* by a keeper */
    TRACE_REDO_DELTA,    /* a transaction adds a delta to a record that it may yet discard: key, object */
    TRACE_REDO_MERGE,    /* a coordinator is about to merge a delta: key, object */
    TRACE_DRAFTED,       /* a transaction has incremented its copy of a counter: key, object, dot */
    TRACE_EXPIRY_SET,    /* a coordinator is about to store an EXPIRE, which has no dot: key, object */
    /* Logs (consensus/leader.h). */
    TRACE_VOTED,          /* this replica has granted the peer's ELECT or taken its changes, perhaps not yet durably */
    TRACE_AGREED,         /* this leader's commit index has advanced */
    TRACE_LEASED,         /* this leader may read under its leases: dot.actor: the partition; dot.n: its term */
    TRACE_PREPARED,       /* a leader has appended the entry of a transaction */
    TRACE_SLOPPY,         /* a request stops looking for a leader: key; dot.n: how many nodes had to find no majority */
    TRACE_PREPARED_DELTA, /* one delta of that entry, which may yet be aborted: key, object */
};

struct trace_record {
    enum trace_kind kind;
    struct view key;
    struct dot dot;
    const struct object *object;
    const struct element_write *elements; /* of a command on a collection: what it wrote; then the dot says nothing */
    struct member_index peer;
    const char *text;
    bool is_hint;     /* of records of keys: it lies among the hints */
    bool is_repair;   /* STORED: by a read or by exchange, key by key */
    bool is_eviction; /* STAMPED: the write evicts a pinned key */
    bool is_proposed; /* STAMPED: it is not written here yet, and may never be */
};

#endif
