/* Forwards the writes that may be repeated: plain SETs and restored records. Such a write goes to another node if its
 * coordinator fails, so it needs no particular node to be up.
 *
 * Each *try* at another node has a lease (write_leases.h). After a refusal, the next try goes to the next replica.
 * After a timeout, a node that is a replica coordinates the write itself. A try at this node is always the last.
 *
 * A session can have several SETs of one key in flight, which must take effect in their order. The writes of a key
 * therefore form a *line*. Only the first, the *head*, chooses a node, is retried, or is answered. The others follow
 * it to the same node without waiting for its result. If the head is retried, they are all sent again behind it.
 *
 * Events only record what has happened to a try. One function, advance(), then decides what the line does next.
 *
 * Invariants:
 * - A write is retried or answered only when none of its tries can be assigned a version any more. A try that waited
 *   in a paused process would otherwise overwrite the client's next write.
 * - The head is retried only when that holds for all writes in its line.
 * - An id is sent to a node at most once, so an answer belongs to exactly one try.
 * - A write fails with "nothing was written" only if every one of its tries was refused. */
#ifndef GRAMME_CORE_ROUTING_WRITE_LINES_H
#define GRAMME_CORE_ROUTING_WRITE_LINES_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

struct waiting_write;

struct write_lines {
    struct map by_key; /* the lines, by hash of key */
    struct map writes; /* by id */
    struct list all;
    struct pool line_pool;
    struct pool write_pool;
};

void write_lines_init(struct shard *shard);
void write_lines_release(struct shard *shard);

/* Whether the key has a line, which a new write must not overtake. */
bool write_lines_have(const struct shard *shard, struct view key);
/* `ring` is that of the region that coordinates the key. */
void write_lines_add(struct shard *shard, const struct operation *operation, const struct origin *origin,
                     struct partition partition, struct ring *ring);

/* Takes the result of a try at that node, which may be this one. Ignores an unknown id. */
void write_lines_on_result(struct shard *shard, struct member_index from, uint64_t id, const struct result *result);
void write_lines_on_renewal(struct shard *shard, const struct source *source, struct view body);
/* A write also succeeds after both of these events, in either order (coordinator/early_reply.h). The second returns
 * false if the copy does not count, and otherwise answers the PUT itself. */
void write_lines_on_lease_returned(struct shard *shard, const struct source *source, struct view body);
bool write_lines_count_own_copy(struct shard *shard, const struct waiting_write *stored);
void write_lines_peer_lost(struct shard *shard, struct member_index member);

#endif
