#include "wire/operations/wait_message.h"

void shipping_poll_encode(struct buffer *buffer, const struct shipping_poll *poll) {
    write_u8(buffer, poll->wants_full_recount ? 1 : 0);
    if (!key_filter_is_empty(poll->recounted_keys)) {
        key_filter_write(buffer, poll->recounted_keys);
        write_u8(buffer, poll->needs_all_replicas ? 1 : 0);
    }
}

bool shipping_poll_decode(struct view bytes, struct shipping_poll *ret_poll) {
    struct reader reader = reader_of(bytes);
    *ret_poll = (struct shipping_poll){.wants_full_recount = read_u8(&reader) != 0};
    if (reader_left(&reader) > 0) {
        ret_poll->recounted_keys = key_filter_read(&reader);
        ret_poll->needs_all_replicas = read_u8(&reader) != 0;
    }
    return reader_finished(&reader);
}

void shipping_report_encode(struct buffer *buffer, const struct shipping_report *report) {
    write_bytes(buffer, view_of(report->node.bytes, sizeof(report->node.bytes)));
    write_u64(buffer, report->process);
    write_u64(buffer, report->neighbours);
    write_u8(buffer, report->shard_count);
    write_varint(buffer, report->now.ns);
    write_varint(buffer, report->neighbour_lost_at.ns);
    for (size_t region = 0; region < report->region_count; region++) {
        write_varint(buffer, report->to[region].unshipped_since.ns);
        for (size_t copies = 0; copies < LIMIT_REPLICAS; copies++) {
            write_varint(buffer, report->to[region].confirmed_at[copies].ns);
        }
    }
}

bool shipping_report_decode(struct view bytes, struct shipping_report *ret_report) {
    struct reader reader = reader_of(bytes);
    struct shipping_report report = {0};
    read_into(&reader, report.node.bytes, sizeof(report.node.bytes));
    report.process = read_u64(&reader);
    report.neighbours = read_u64(&reader);
    report.shard_count = read_u8(&reader);
    report.now.ns = read_varint(&reader);
    report.neighbour_lost_at.ns = read_varint(&reader);
    while (reader_left(&reader) > 0 && report.region_count < LIMIT_REGIONS) {
        struct shipped_to_region *to = &report.to[report.region_count++];
        to->unshipped_since.ns = read_varint(&reader);
        for (size_t copies = 0; copies < LIMIT_REPLICAS; copies++) {
            to->confirmed_at[copies].ns = read_varint(&reader);
        }
    }
    *ret_report = report;
    return reader_finished(&reader);
}
