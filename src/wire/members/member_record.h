/* A member's record: what it tells all others of itself by gossip (members/gossip/member_records.h), and the addresses
 * of members as a node keeps them and its shards tell each other. A record of a later version may have more at its end,
 * which is left alone. */
#ifndef GRAMME_WIRE_MEMBERS_MEMBER_RECORD_H
#define GRAMME_WIRE_MEMBERS_MEMBER_RECORD_H

#include "ring/membership.h"
#include "wire/members/gossip_message.h"
#include "wire/health/health_report.h"
#include "wire/members/membership_message.h"
#include "wire/regions/region_losses.h"

enum addresses_message_kind {
    MESSAGE_ADDRESSES = 65, /* within a node, from its first shard: a list of addresses */
};

struct member_addresses {
    char client[MEMBER_ADDRESS_SIZE];
    char peer[MEMBER_ADDRESS_SIZE];
};

/* Milliseconds of civil time, 0 for never (members/gossip/data_loss.h). */
struct loss_report {
    uint64_t found_ms;        /* the latest loss */
    uint64_t acknowledged_ms; /* the `found_ms` of the latest loss that an operator acknowledged */
};

static inline bool loss_report_is_open(struct loss_report report) {
    return report.found_ms > report.acknowledged_ms;
}

void loss_report_encode(struct buffer *buffer, struct loss_report report);
/* On false the reader has failed. */
bool loss_report_decode(struct reader *reader, struct loss_report *ret_report);

/* The member's health (members/gossip/troubles.h). */
struct member_condition {
    uint64_t troubles;       /* wire/health/troubles.h */
    uint64_t hints;          /* how many it holds for other members, at most UINT32_MAX */
    struct loss_report loss; /* of every replica of a partition */
    bool is_behind;          /* it is not ready, or may lack data of some partitions */
    /* These three are zero in a cluster that has never had linearizable keys. */
    struct loss_report majority_loss;
    struct table_losses table_losses;   /* those of the lost majorities that affected the internal keys */
    bool is_catching_up;                /* some of its replicas cannot vote */
    struct region_losses region_losses; /* zero in a cluster without regions */
};

struct member_record {
    struct message_report report; /* but for what is told within a node only */
    struct member_addresses addresses;
    struct member_condition condition;
    struct health_report health;
};

/* Appends it: at most GOSSIP_PAYLOAD_BYTES_MOST. */
void member_record_encode(struct buffer *buffer, const struct member_record *record);
/* False on anything malformed: addresses that are none, versions beyond any that counting reaches. */
bool member_record_decode(struct view payload, struct member_record *ret_record);

/* Append to a list of addresses, and take its next; false at its end or on anything malformed. */
void addresses_list_add(struct buffer *list, struct node_id id, const struct member_addresses *addresses);
bool addresses_list_next(struct reader *list, struct node_id *ret_id, struct member_addresses *ret_addresses);

#endif
