/* What a shard stores about its last incident (shared/incidents.h).
 *
 *      record = u8 format (1), varint shard, u8 open, varint quiet since, u64 configuration, varint awaited keyspaces
 */
#ifndef GRAMME_WIRE_HEALTH_INCIDENT_RECORD_H
#define GRAMME_WIRE_HEALTH_INCIDENT_RECORD_H

#include "base/codec.h"

struct incident_record {
    uint64_t shard;
    bool is_open;
    uint64_t quiet_since_ms;
    uint64_t configuration;
    uint64_t awaited_keyspaces;
};

void incident_record_encode(struct buffer *buffer, const struct incident_record *record);
bool incident_record_decode(struct view bytes, struct incident_record *ret_record);

#endif
