#include "wire/regions/region_report.h"

#include "base/codec.h"

void message_encode_region_report(struct buffer *buffer, const struct region_report *report, uint8_t region_count) {
    size_t frame = frame_begin(buffer, MESSAGE_REGION_REPORT);
    for (const struct region_figures *figures = report->of; figures < report->of + region_count; figures++) {
        write_varint(buffer, figures->lag_ms);
        write_varint(buffer, figures->unknown_ms);
        write_varint(buffer, figures->backlog_bytes);
        write_varint(buffer, figures->round_trip_us);
        write_varint(buffer, figures->received_bytes);
        write_varint(buffer, figures->received_bytes_per_s);
    }
    frame_end(buffer, frame);
}

bool message_decode_region_report(struct view body, struct region_report *ret_report) {
    struct reader reader = reader_of(body);
    for (struct region_figures *figures = ret_report->of; figures < ret_report->of + LIMIT_REGIONS; figures++) {
        *figures = (struct region_figures){.unknown_ms = 1};
        if (reader_left(&reader) > 0) {
            figures->lag_ms = read_varint(&reader);
            figures->unknown_ms = read_varint(&reader);
            figures->backlog_bytes = read_varint(&reader);
            figures->round_trip_us = read_varint(&reader);
            figures->received_bytes = read_varint(&reader);
            figures->received_bytes_per_s = read_varint(&reader);
        }
    }
    return reader_finished(&reader);
}
