/* The cluster's memory that every replica of some partition lost its data (repair/recovery.h finds that out), and that
 * an operator has acknowledged it. It lives on each node's first shard.
 *
 * The report is two timestamps: of the latest loss, and of the latest loss that was acknowledged. Every node gossips
 * both in its member record, takes the maximum of what it hears, and stores the result. So the report reaches every
 * node and survives as long as one node keeps it. A loss is open while the first timestamp is greater than the second.
 *
 * Invariant: an acknowledgement covers only losses that were found before it, whatever the clocks say. A new loss is
 * stamped above every timestamp that the node knows. A node that has just started may not know the latest ones, so it
 * keeps its new loss above what it hears until it has the record of every reachable member.
 *
 * A second report of the same form says that linearizable keys have lost a majority of their replicas
 * (repair/majority_watch.h). One acknowledgement covers both.
 *
 * The nodes likewise share which partitions have lost a majority in the home region of the DynamoDB tables, and when
 * (wire/repair/table_losses.h). A loss that was stored without its partitions affects all tables.
 *
 * They also share when each region last lost a majority, which concerns its regional keys
 * (wire/regions/region_losses.h). A wiped region cannot know whether it had any, so every such loss is recorded. It
 * opens the second report only if some node remembers that the region has had regional keys. */
#ifndef GRAMME_CORE_MEMBERS_GOSSIP_DATA_LOSS_H
#define GRAMME_CORE_MEMBERS_GOSSIP_DATA_LOSS_H

#include "base/limits.h"
#include "ring/regions.h"
#include "wire/members/member_record.h"

struct shard;

enum loss_extent { LOSS_NONE, LOSS_SPARES_TABLES, LOSS_WITH_TABLES };
enum { LOSS_UNSTAMPED = 1 };

struct data_loss {
    struct loss_report report;
    struct loss_report stored; /* the last report that storage accepted */
    bool is_provisional;       /* the latest loss was stamped before every reachable member's record had arrived */
    uint32_t partitions_found; /* by this process, since the last acknowledgement */

    struct loss_report majority;
    struct loss_report stored_majority;
    struct table_losses tables; /* the other shards get them too */
    uint64_t tables_revision;   /* counts the changes of `tables` */
    uint64_t stored_tables_revision;
    bool has_new_majority_loss; /* it is stamped at each tick, until every reachable member's record has arrived */
    struct table_losses new_table_losses; /* what that loss affects, with the time LOSS_UNSTAMPED */
    bool is_catching_up[LIMIT_SHARDS];    /* the other shards know only their own */

    struct region_losses regions; /* the other shards get them too */
    uint64_t regions_revision;    /* counts the changes of `regions` */
    uint64_t stored_regions_revision;
    struct region_losses new_region_losses; /* like `new_table_losses` */
    uint8_t unreported_regions; /* a bit for each region with a new loss, until it is known whether it had keys */
};

void data_loss_init(struct shard *shard);
void data_loss_beat(struct shard *shard);

/* Any shard: every replica of this many partitions lost its data. */
void data_loss_found(struct shard *shard, uint32_t partitions);
/* MESSAGE_PARTITIONS_LOST, from another shard of this node. */
void data_loss_receive(struct shard *shard, struct view body);

/* Any shard: some linearizable keys have lost a majority of their replicas. */
void data_loss_majority_found(struct shard *shard, enum loss_extent extent);
/* As data_loss_majority_found(), if only the tables in these partitions are affected. Each time is LOSS_UNSTAMPED. */
void data_loss_majority_found_in(struct shard *shard, const struct table_losses *affected);
/* Any shard: some partition has lost a majority of its replicas in each of these regions, given as bits. A region that
 * the operator has removed in order loses its regional keys too, but that is no `accident` and is not reported. */
void data_loss_found_in_regions(struct shard *shard, uint8_t regions, bool is_accident);
/* Any shard: it stores a regional key. */
void data_loss_note_regional_keys(struct shard *shard);
/* Any shard: whether the region has ever had regional keys, as far as this node knows. */
bool data_loss_region_has_keys(const struct shard *shard, struct region region);
/* Any shard: whether some of its replicas cannot vote. The node gossips that, for members/gossip/majorities.h. */
void data_loss_set_catching_up(struct shard *shard, bool is_catching_up);
/* MESSAGE_MAJORITY_NEWS. */
void data_loss_receive_news(struct shard *shard, uint32_t from_shard, struct view body);

/* First shard only. */
bool data_loss_is_open(const struct shard *shard);
bool data_loss_majority_is_open(const struct shard *shard);
uint64_t data_loss_majority_found_ms(const struct shard *shard);
void data_loss_acknowledge(struct shard *shard);

#endif
