#include "members/data_loss.h"

#include "links/lane.h"
#include "members/advance.h"
#include "members/member_records.h"
#include "shared/shard_state.h"
#include "wire/recovery_message.h"

static uint64_t later(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

static bool reports_equal(struct loss_report a, struct loss_report b) {
    return a.found_ms == b.found_ms && a.acknowledged_ms == b.acknowledged_ms;
}

void data_loss_init(struct shard *shard) {
    struct data_loss *loss = shard->data_loss;
    struct reader reader = reader_of(shard->options.data_loss);
    if (shard_is_first(shard) && reader_left(&reader) > 0 && loss_report_decode(&reader, &loss->report)) {
        loss->stored = loss->report;
        shard->records->of[shard->self.value].condition.loss = loss->report;
    }
    shard->options.data_loss = (struct view){0};
}

/* Stores and gossips the report if it has changed. If storage refuses it, the next heartbeat tries again. */
static void publish(struct shard *shard) {
    struct data_loss *loss = shard->data_loss;
    struct storage *storage = &shard->options.storage;
    struct member_condition *own = &shard->records->of[shard->self.value].condition;
    if (!reports_equal(loss->stored, loss->report)) {
        buffer_clear(&shard->encoded);
        loss_report_encode(&shard->encoded, loss->report);
        struct view record = buffer_view(&shard->encoded);
        if (storage->remember_membership(storage->self, STORAGE_MEMBERSHIP_DATA_LOSS, record, 0) != STORAGE_ERROR) {
            loss->stored = loss->report;
        }
    }
    if (!reports_equal(own->loss, loss->report)) {
        own->loss = loss->report;
        advance_report_soon(shard);
    }
}

void data_loss_beat(struct shard *shard) {
    if (!shard_is_first(shard)) {
        return;
    }
    struct data_loss *loss = shard->data_loss;
    struct loss_report *report = &loss->report;
    bool has_all_records = true;
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        const struct member_facts *facts = &shard->records->of[index];
        report->found_ms = later(report->found_ms, facts->condition.loss.found_ms);
        report->acknowledged_ms = later(report->acknowledged_ms, facts->condition.loss.acknowledged_ms);
        if (index != shard->self.value && facts->generation == 0 &&
            peer_is_alive(shard, (struct member_index){(uint16_t)index})) {
            has_all_records = false;
        }
    }
    if (loss->is_provisional) {
        report->found_ms = later(report->found_ms, report->acknowledged_ms + 1);
        loss->is_provisional = !has_all_records;
    }
    if (!data_loss_is_open(shard)) {
        loss->partitions_found = 0;
    }
    publish(shard);
}

void data_loss_found(struct shard *shard, uint32_t partitions) {
    struct data_loss *loss = shard->data_loss;
    if (!shard_is_first(shard)) {
        struct buffer *output = mail_output(shard, 0);
        size_t begun = frame_begin(output, MESSAGE_PARTITIONS_LOST);
        write_u32(output, partitions);
        frame_end(output, begun);
        return;
    }
    loss->report.found_ms = later(shard_wall(shard).ms, loss->report.found_ms + 1);
    loss->is_provisional = true;
    loss->partitions_found += partitions;
    data_loss_beat(shard);
}

void data_loss_receive(struct shard *shard, struct view body) {
    struct reader reader = reader_of(body);
    uint32_t partitions = read_u32(&reader);
    if (reader_finished(&reader)) {
        data_loss_found(shard, partitions);
    }
}

bool data_loss_is_open(const struct shard *shard) {
    return loss_report_is_open(shard->data_loss->report);
}

void data_loss_acknowledge(struct shard *shard) {
    struct data_loss *loss = shard->data_loss;
    loss->report.acknowledged_ms = loss->report.found_ms;
    loss->is_provisional = false;
    publish(shard);
}
