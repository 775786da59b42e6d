#include "shared/incidents.h"

#include "base/numbers.h"
#include "shared/shard_state.h"
#include "wire/health/incident_record.h"

bool incidents_concern_keyspaces(const struct keyspace_table *table) {
    for (size_t i = 0; i < table->count; i++) {
        if (table->keyspaces[i].write_quorum == 1) {
            return true;
        }
    }
    return false;
}

static uint64_t configuration_of(const struct shard *shard) {
    const struct keyspace_table *table = shard->options.keyspaces;
    const uint64_t parts[] = {ring_version(shard->ring), shard->options.shard_count,
                              incidents_concern_keyspaces(table) ? keyspace_table_digest(table).low : 0};
    return hash64(view_of(parts, sizeof(parts)), 0);
}

static void store(struct shard *shard) {
    struct incidents *incidents = shard->incidents;
    const struct storage *storage = &shard->options.storage;
    struct buffer record = {0};
    incident_record_encode(&record, &(struct incident_record){.shard = shard->options.shard_index,
                                                              .is_open = incidents->is_open,
                                                              .quiet_since_ms = incidents->quiet_since.ms,
                                                              .configuration = incidents->configuration,
                                                              .awaited_keyspaces = incidents->awaited_keyspaces});
    if (storage->remember_incidents != NULL) {
        storage->remember_incidents(storage->self, buffer_view(&record));
    }
    buffer_release(&record);
    incidents->is_stored = true;
}

/* The number of shards may have changed and changed back, so the records of all shards count. */
static bool load(struct shard *shard, struct view bytes) {
    struct incidents *incidents = shard->incidents;
    struct incident_record record;
    if (!incident_record_decode(bytes, &record)) {
        return false;
    }
    incidents->is_stored = incidents->is_stored || record.shard == shard->options.shard_index;
    incidents->quiet_since.ms = max_u64(incidents->quiet_since.ms, record.quiet_since_ms);
    incidents->awaited_keyspaces = max_u64(incidents->awaited_keyspaces, record.awaited_keyspaces);
    return record.shard >= shard->options.shard_count ||
           (!record.is_open && record.configuration == incidents->configuration);
}

void incidents_init(struct shard *shard) {
    bool is_quiet = true;
    shard->incidents = ARENA_ZEROED(&shard->permanent, struct incidents, 1);
    shard->incidents->configuration = configuration_of(shard);
    for (struct reader records = reader_of(shard->options.incidents); reader_left(&records) > 0 && !records.failed;) {
        is_quiet = load(shard, read_sized(&records)) && is_quiet;
    }
    shard->options.incidents = (struct view){0};
    if (!is_quiet) {
        incidents_note(shard);
    }
}

void incidents_note(struct shard *shard) {
    if (!shard->incidents->is_open) {
        shard->incidents->is_open = true;
        store(shard);
    }
}

void incidents_await_keyspaces(struct shard *shard, uint64_t version) {
    shard->incidents->is_open = true;
    shard->incidents->awaited_keyspaces = max_u64(shard->incidents->awaited_keyspaces, version);
    store(shard);
}

static bool is_open(const struct shard *shard) {
    return shard->incidents->is_open || shard->incidents->configuration != configuration_of(shard);
}

void incidents_close(struct shard *shard) {
    struct incidents *incidents = shard->incidents;
    if (ring_phase(shard->ring) != RING_REST || shard->options.keyspaces->version < incidents->awaited_keyspaces) {
        incidents_note(shard);
    } else if (is_open(shard)) {
        incidents->is_open = false;
        incidents->quiet_since.ms = max_u64(incidents->quiet_since.ms, shard_wall(shard).ms + CLOCK_SKEW_LIMIT_MS);
        incidents->configuration = configuration_of(shard);
        store(shard);
    } else if (!incidents->is_stored) {
        store(shard);
    }
}

struct wall_time incidents_quiet_since(const struct shard *shard) {
    const bool is_known = shard->incidents->is_stored && !is_open(shard);
    return (struct wall_time){is_known ? shard->incidents->quiet_since.ms : UINT64_MAX};
}
