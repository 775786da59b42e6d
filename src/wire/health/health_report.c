#include "wire/health/health_report.h"

/* An entry is its kind in one byte, a sized peer id that may be empty, and a sized detail. */
enum { ENTRY_OVERHEAD_BYTES = 3 };

static bool is_printable(uint8_t byte) {
    return byte >= ' ' && byte <= '~';
}

void health_report_add(struct health_report *report, struct health_entry entry) {
    size_t peer_size = node_id_equal(entry.peer, (struct node_id){{0}}) ? 0 : sizeof(entry.peer.bytes);
    size_t detail_size = entry.detail.size < HEALTH_DETAIL_BYTES_MAX ? entry.detail.size : HEALTH_DETAIL_BYTES_MAX;
    size_t size = ENTRY_OVERHEAD_BYTES + peer_size + detail_size;
    if (report->entries_size + size > HEALTH_ENTRIES_ADDED_BYTES_MAX) {
        return;
    }
    uint8_t *at = report->entries + report->entries_size;
    *at++ = (uint8_t)entry.kind;
    *at++ = (uint8_t)peer_size;
    memcpy(at, entry.peer.bytes, peer_size);
    at += peer_size;
    *at++ = (uint8_t)detail_size;
    for (size_t i = 0; i < detail_size; i++) {
        at[i] = is_printable(entry.detail.data[i]) ? entry.detail.data[i] : '?';
    }
    report->entries_size += (uint32_t)size;
}

void health_report_add_if(struct health_report *report, enum finding_kind kind, bool applies) {
    if (applies) {
        health_report_add(report, (struct health_entry){.kind = kind});
    }
}

void health_report_add_all(struct health_report *report, const struct health_report *other) {
    struct reader entries = health_report_entries(other);
    struct health_entry entry;
    while (health_report_next(&entries, &entry)) {
        health_report_add(report, entry);
    }
}

struct reader health_report_entries(const struct health_report *report) {
    return reader_of(view_of(report->entries, report->entries_size));
}

bool health_report_next(struct reader *entries, struct health_entry *ret_entry) {
    uint8_t kind = read_u8(entries);
    struct view peer = read_sized(entries);
    struct health_entry entry = {.kind = kind < FINDING_KIND_COUNT ? kind : FINDING_UNKNOWN,
                                 .detail = read_sized(entries)};
    if (peer.size == sizeof(entry.peer.bytes)) {
        memcpy(entry.peer.bytes, peer.data, peer.size);
    }
    for (size_t i = 0; i < entry.detail.size; i++) {
        entries->failed = entries->failed || !is_printable(entry.detail.data[i]);
    }
    *ret_entry = entry;
    return !entries->failed;
}

bool health_report_is_empty(const struct health_report *report) {
    return report->settings_hash == 0 && report->users_hash == 0 && report->disk_percent == 0 &&
           report->entries_size == 0;
}

void health_report_encode(struct buffer *buffer, const struct health_report *report) {
    write_u64(buffer, report->settings_hash);
    write_u64(buffer, report->users_hash);
    write_u8(buffer, (uint8_t)report->disk_percent);
    write_sized(buffer, view_of(report->entries, report->entries_size));
}

bool health_report_decode(struct reader *reader, struct health_report *ret_report) {
    struct health_report report = {.settings_hash = read_u64(reader)};
    report.users_hash = read_u64(reader);
    report.disk_percent = read_u8(reader);
    uint64_t size = read_varint(reader);
    if (size > sizeof(report.entries) || report.disk_percent > 100) {
        return false;
    }
    report.entries_size = (uint32_t)size;
    read_into(reader, report.entries, size);
    if (!reader->failed) {
        *ret_report = report;
    }
    return !reader->failed;
}
