#include "core/snapshot.h"

#include "base/codec.h"
#include "core/key_counts.h"
#include "links/addresses.h"
#include "links/detection.h"
#include "admin/findings.h"
#include "admin/operator.h"
#include "replica/hints/hint_count.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

/* ---- telling ---- */

static void tell_uninformed(const struct shard *shard, struct buffer *text) {
    const struct keyspace *usual = &shard->options.keyspaces->keyspaces[0];
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (shard->replica->roles[index] == ROLE_HOLDER && !replica_is_informed(shard, usual, partition)) {
            write_u16(text, partition.value);
        }
    }
}

static void write_held_keys(const struct shard *shard, struct buffer *text) {
    const struct held_keys held = held_keys_count(shard);
    write_u64(text, held.keys);
    write_u64(text, held.partitions);
}

static uint64_t ms_ago(const struct shard *shard, struct instant then) {
    return shard_now(shard).ns > then.ns ? (shard_now(shard).ns - then.ns) / NS_PER_MS : 0;
}

static void tell_verdicts(const struct shard *shard, struct buffer *text) {
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct member_index member = {index};
        if (!ring_is_present(shard->ring, member)) {
            continue;
        }
        bool is_self = member_index_equal(member, shard->self);
        struct member_verdict verdict = detection_verdict(shard, member);
        write_bytes(text, view_of(ring_member(shard->ring, member)->id.bytes, sizeof(struct node_id)));
        write_sized(text, view_of_string(addresses_client(shard, member)));
        write_u8(text, (uint8_t)verdict.verdict);
        write_u64(text, ms_ago(shard, verdict.since));
        write_u64(text, is_self ? 0 : verdict.heard.ns == 0 ? UINT64_MAX : ms_ago(shard, verdict.heard));
        write_u16(text, is_self ? shard_protocol(shard) : shard->peers[index].version);
    }
}

static void write_finding(void *text, const struct finding *finding) {
    write_u8(text, (uint8_t)finding->kind);
    write_sized(text, finding->member);
    write_sized(text, finding->peer);
}

static void write_findings(const struct shard *shard, struct buffer *text) {
    findings_each(shard, write_finding, text);
}

static void write_regions(const struct shard *shard, struct buffer *text) {
    const struct region_links links = region_links_of(shard);
    for (const struct region_link *link = links.items; link < links.items + links.count; link++) {
        if (link->from.value == ring_home(shard->ring).value) {
            const struct snapshot_region region = {*link, region_bytes_received(shard, link->to)};
            buffer_append(text, &region, sizeof(region));
        }
    }
}

void shard_tell_snapshot(struct shard *shard, struct view figures, struct view slow, struct buffer *text) {
    static void (*const parts[])(const struct shard *shard, struct buffer *text) = {
        hint_count_tell,  tell_uninformed, write_held_keys, tell_verdicts,
        members_describe, write_findings,  write_regions};
    struct buffer part = {0};
    write_sized(text, figures);
    write_sized(text, slow);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        bool is_told = shard_is_first(shard) || i < 3;
        buffer_clear(&part);
        if (is_told) {
            parts[i](shard, &part);
        }
        write_sized(text, buffer_view(&part));
    }
    buffer_clear(&part);
    keyspace_table_encode(&part, shard->options.keyspaces);
    write_sized(text, buffer_view(&part));
    buffer_release(&part);
}

/* ---- reading ---- */

bool snapshot_read(struct view text, struct snapshot *ret_snapshot) {
    struct reader reader = reader_of(text);
    struct view *const parts[] = {&ret_snapshot->figures,    &ret_snapshot->slow,      &ret_snapshot->hints,
                                  &ret_snapshot->uninformed, &ret_snapshot->held_keys, &ret_snapshot->verdicts,
                                  &ret_snapshot->members,    &ret_snapshot->findings,  &ret_snapshot->regions,
                                  &ret_snapshot->keyspaces};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        *parts[i] = read_sized(&reader);
    }
    return reader_finished(&reader);
}

bool snapshot_next_finding(struct reader *findings, struct finding *ret_finding) {
    if (reader_left(findings) == 0) {
        return false;
    }
    *ret_finding = (struct finding){.kind = read_u8(findings)};
    ret_finding->member = read_sized(findings);
    ret_finding->peer = read_sized(findings);
    return !findings->failed;
}

bool snapshot_next_verdict(struct view *verdicts, struct snapshot_verdict *ret_verdict) {
    struct reader reader = reader_of(*verdicts);
    if (verdicts->size == 0) {
        return false;
    }
    read_into(&reader, ret_verdict->id.bytes, sizeof(ret_verdict->id.bytes));
    ret_verdict->address = read_sized(&reader);
    ret_verdict->verdict = read_u8(&reader);
    ret_verdict->since_ms = read_u64(&reader);
    ret_verdict->heard_ms = read_u64(&reader);
    ret_verdict->protocol = read_u16(&reader);
    *verdicts = view_slice(*verdicts, reader.position, reader_left(&reader));
    return !reader.failed;
}
