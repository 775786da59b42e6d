/* What a shard reports about the speed of its machine (links/speed.h). */
#ifndef GRAMME_WIRE_LINKS_SPEED_MESSAGE_H
#define GRAMME_WIRE_LINKS_SPEED_MESSAGE_H

#include "base/codec.h"
#include "wire/frame.h"

enum { MESSAGE_SPEED = 215 };

/* A *unit* is a fixed computation. All zeros stand for an idle shard with a fast disk, which need not report. */
struct speed_report {
    uint32_t backlog_ms;   /* the longest that a message may recently have waited because the shard was busy */
    uint32_t fsync_ms;     /* the shortest recent fsync */
    uint32_t disk_wait_ms; /* the longest recent wait for the disk */
    uint32_t unit_cpu_ns;  /* the CPU time of a unit */
    uint32_t unit_ns;      /* the same, with the time that the thread is kept from running */
    uint32_t units_per_s;  /* the most that the whole process has recently computed */
};

static inline void message_encode_speed(struct buffer *buffer, const struct speed_report *report) {
    const size_t frame = frame_begin(buffer, MESSAGE_SPEED);
    write_u32(buffer, report->backlog_ms);
    write_u32(buffer, report->fsync_ms);
    write_u32(buffer, report->disk_wait_ms);
    write_u32(buffer, report->unit_cpu_ns);
    write_u32(buffer, report->unit_ns);
    write_u32(buffer, report->units_per_s);
    frame_end(buffer, frame);
}

/* Missing fields are 0. */
static inline struct speed_report message_decode_speed(struct view body) {
    struct reader reader = reader_of(body);
    struct speed_report report;
    report.backlog_ms = read_u32(&reader);
    report.fsync_ms = read_u32(&reader);
    report.disk_wait_ms = read_u32(&reader);
    report.unit_cpu_ns = read_u32(&reader);
    report.unit_ns = read_u32(&reader);
    report.units_per_s = read_u32(&reader);
    return report;
}

#endif
