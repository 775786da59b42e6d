/* A shard: one thread's share of a node, and the whole of the protocol for the partitions it owns. Sans I/O: events
 * come in through the functions below, each of them one step; what the shard wants leaves as output buffers and as
 * calls on `struct shard_driver` and `struct storage`, which return at once and never call back. Two drivers run it:
 * the server for real, the simulator for virtual time.
 *
 *      front ends --operations--> router --+--> coordinator --+--> replica --> storage
 *      (core/api.h)                        |                  |
 *                                          +---- lanes -------+---> other shards and nodes
 *
 * Every step is told the time. A turn is some steps and then shard outputs flushed: outputs of a turn leave together.
 */
#ifndef GRAMME_CORE_SHARD_H
#define GRAMME_CORE_SHARD_H

#include "base/buffer.h"
#include "base/load/disk_space.h"
#include "base/identity.h"
#include "shared/driver.h"

struct shard *shard_new(const struct shard_options *options, struct moment moment);
/* Ends the suspended programs, and frees their states. The front ends may be freed after this, and then the shard. */
void shard_stop(struct shard *shard);
void shard_free(struct shard *shard);

/* The node stops: tells its peers that it takes no new requests. What is under way goes on (links/leaving.h). */
void shard_leave(struct shard *shard, struct moment moment);
/* All of it is answered, and no peer in reach can send more. */
bool shard_has_left(const struct shard *shard);
uint32_t shard_requests_under_way(const struct shard *shard);

/* Timers that are due. Call at or after shard_next_deadline(); early is harmless. */
void shard_tick(struct shard *shard, struct moment moment);
struct instant shard_next_deadline(const struct shard *shard);
/* Some work waits for the end of the turn, so that it covers all of the turn's input. It also has a timer, so a driver
 * whose timers are exact need not call these. */
bool shard_awaits_end_of_turn(const struct shard *shard);
void shard_end_turn(struct shard *shard, struct moment moment);
/* Whether this turn's writes without durability may join a later batch. That holds from a merge of a log's entry until
 * the next tick, because the log has the entry, and its next record probably follows soon. */
bool shard_may_delay_writes(const struct shard *shard);
/* Work is left for the next turn, so the driver should poll its sockets without waiting. */
bool shard_has_ready_work(const struct shard *shard);
/* A turn has taken `took_ns`, of which the thread has worked for `work_ns`. Long turns slow the admission of commands.
 */
void shard_report_turn(struct shard *shard, uint64_t work_ns, uint64_t took_ns, bool has_backlog);
/* Call it after the output of a turn has gone to the sockets. */
void shard_report_output_sent(struct shard *shard);
/* Whether requests would wait behind this link's unread input, which is then a backlog for shard_report_turn(). */
bool shard_link_has_requests(const struct link *link);

/* Begins a step in which a front end works. */
void shard_begin_step(struct shard *shard, struct moment moment);
/* A step in which a front end takes a client's input. The reads that it submits leave together at the end. */
void shard_begin_client_step(struct shard *shard, struct moment moment);
void shard_end_client_step(struct shard *shard);

/* A peer connected to us and its first bytes name this shard (hello_target() in wire/message.h says which shard): the
 * whole input from its first byte follows through shard_link_input(). */
struct link *shard_link_accept(struct shard *shard, void *handle, struct moment moment);
void shard_link_connected(struct shard *shard, struct link *link, void *handle, struct moment moment);
/* The other end has proved that it is that node, by a certificate: what it says of itself is held against it. Before
 * any input. */
void shard_link_proved(struct link *link, struct node_id node);
void shard_link_input(struct shard *shard, struct link *link, struct view bytes, struct moment moment);
/* The dial failed or the connection broke; the link is gone when this returns. */
void shard_link_closed(struct shard *shard, struct link *link, struct moment moment);
void *link_handle(const struct link *link);
struct buffer *link_output(struct link *link);

/* Mail between the shards of a node: the driver takes what is in the output (consumes or swaps it) and gives it to the
 * other shard as it is. Any cut is fine, order per pair of shards is kept. */
struct buffer *shard_mail_output(struct shard *shard, uint32_t to_shard);
void shard_mail_input(struct shard *shard, uint32_t from_shard, struct view bytes, struct moment moment);

void shard_storage_read(struct shard *shard, struct partition partition, struct view key, enum storage_status status,
                        struct moment moment);
/* What storage->scan() found. The page's `id` is the scan's token. */
void shard_storage_scanned(struct shard *shard, const struct scan_page *page, struct moment moment);
void shard_storage_written(struct shard *shard, uint64_t token, enum storage_status status, struct moment moment);

/* The node's memory is at its limit: no values are taken until it is not. */
void shard_memory_short(struct shard *shard, bool is_short);
/* Reports the space on the node's disk. The driver calls this several times a second. */
void shard_disk_space(struct shard *shard, struct disk_space space);

/* Can stamp, and is linked with every peer that can be reached at all: said once after start. */
bool shard_is_ready(const struct shard *shard);
/* Members that fences and moves wait for. */
uint32_t shard_awaited_members(const struct shard *shard);
/* Another node remembers later data of this one: it must stop at once, and not as if all were well
 * (members/gossip/witness.h).
 */
bool shard_is_rolled_back(const struct shard *shard);
/* The table that this shard goes by. */
const struct keyspace_table *shard_keyspaces(const struct shard *shard);

/* First shard: it is known which users there are (members/tables/users.h). */
bool shard_lets_clients_in(const struct shard *shard);
uint64_t shard_users_version(const struct shard *shard);

/* What the log says of this node. Whoever is no member any more stops: nobody listens to it, and it holds nothing that
 * others have not got, unless it was declared dead. */
enum shard_standing { SHARD_IS_MEMBER, SHARD_HAS_LEFT, SHARD_IS_DEAD };
enum shard_standing shard_standing(const struct shard *shard);

/* The version of the membership log that this shard has adopted. */
uint64_t shard_membership_version(const struct shard *shard);
/* That version's; to keep it, retain it. */
struct ring *shard_ring(const struct shard *shard);
/* Where the member is dialed. */
const char *shard_peer_address(const struct shard *shard, struct member_index member);

#endif
