/* The members' records: what each member tells all others of itself, by gossip (members/gossip/gossip.h), which this
 * ties to the node's first shard. A record has the member's addresses (links/addresses.h), and how far it is with the
 * log (members/membership/advance.h):
 *
 *      the node's report --> own record --> gossip over the lanes of first shards --> reports of the others --> advance
 *      configured addresses --^                                   |
 *                                                                 +--> addresses of the others --> the node's shards,
 *      a link that is not there: the other end's record, told      |                               and the roster's
 *      over a link of its own (links/lane.h) -----------------------+                               record on the disk
 *
 * Conditions: see members/gossip/troubles.h.
 *
 * Reports: the last one known counts, whoever brought it. `drained` and `clean` are durable facts, and outlive the
 * process that told them. `filled` is not: it counts only while nobody knows that this process has ended, that is, if
 * the member greeted last as the same run; or, while its first shard is not linked here, if the report came after one
 * of a run that is known to have ended.
 *
 * The chain: two summaries of gossip meet with different versions. Who is ahead tells its entries
 * (members/membership/roster.h), who is behind answers, so that the other knows; nobody asks. */
#ifndef GRAMME_CORE_MEMBERS_GOSSIP_MEMBER_RECORDS_H
#define GRAMME_CORE_MEMBERS_GOSSIP_MEMBER_RECORDS_H

#include "base/figure.h"
#include "members/gossip/gossip.h"
#include "wire/members/member_record.h"

struct shard;
struct source;
struct message_hello;

/* What the latest record of a member says of its process. */
struct member_facts {
    struct message_report report;
    struct member_condition condition; /* this node's own as well */
    uint64_t generation;               /* 0: there is no record yet */
    uint64_t ended;                    /* of this generation, and below, no process runs any more */
};

/* First shard. */
struct records {
    struct gossip gossip;
    struct gossip_seat *seats;
    struct member_facts *of;        /* by member */
    struct health_report health;    /* of this node */
    struct region_reports *regions; /* any shard; NULL in a cluster without regions */
    uint64_t rounds;
    uint64_t sent_bytes;
};

void records_init(struct shard *shard);
void records_release(struct shard *shard);
void records_adopt(struct shard *shard);
void records_beat(struct shard *shard);
/* Words of gossip, and mail of addresses and figures. */
void records_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

/* First shard: how far this node is, for all to know. */
void records_report(struct shard *shard, const struct message_report *report);
/* First shard: what is known of another, as far as it counts; zeros when nothing is. */
struct message_report records_report_of(const struct shard *shard, struct member_index member);
/* First shard: this node's health report, which is gossiped with its next record. */
void records_set_health(struct shard *shard, const struct health_report *report);
/* First shard: the latest health report of any member; empty if it has sent none. */
struct health_report records_health_of(const struct shard *shard, struct member_index member);
/* The member's shard greeted. */
void records_greeted(struct shard *shard, struct member_index member, const struct message_hello *hello);

/* First shard, for members that are not linked: a member's record, as a word of gossip; and such a word. */
void records_tell(struct shard *shard, struct member_index member, struct buffer *output);
void records_take(struct shard *shard, struct member_index from, uint8_t kind, struct view body);
/* The body's record of that member is the one that is known here. */
bool records_agree(struct shard *shard, struct member_index member, struct view body);

/* For people and for monitoring. */
void records_figures(const struct shard *shard, const struct figure_list *list);

#endif
