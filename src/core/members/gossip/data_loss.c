#include "members/gossip/data_loss.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "members/membership/advance.h"
#include "members/gossip/member_records.h"
#include "shared/shard_state.h"
#include "wire/repair/recovery_message.h"

/* Format 1 of the stored record is the first report alone, without a number. Each later format appends its number and
 * its fields. The fields of format 3 take the rest of the record, so they come last. */
enum { FORMAT_WITH_MAJORITY = 2, FORMAT_WITH_TABLES = 3, FORMAT_WITH_REGIONS = 4 };

static bool reports_equal(struct loss_report a, struct loss_report b) {
    return a.found_ms == b.found_ms && a.acknowledged_ms == b.acknowledged_ms;
}

static void merge_report(struct loss_report *report, struct loss_report other) {
    report->found_ms = max_u64(report->found_ms, other.found_ms);
    report->acknowledged_ms = max_u64(report->acknowledged_ms, other.acknowledged_ms);
}

void data_loss_init(struct shard *shard) {
    struct data_loss *loss = shard->data_loss;
    struct reader reader = reader_of(shard->options.data_loss);
    if (shard_is_first(shard) && reader_left(&reader) > 0 && loss_report_decode(&reader, &loss->report)) {
        loss->stored = loss->report;
        shard->records->of[shard->self.value].condition.loss = loss->report;
        if (read_u8(&reader) == FORMAT_WITH_MAJORITY && loss_report_decode(&reader, &loss->majority)) {
            loss->stored_majority = loss->majority;
            uint8_t format = read_u8(&reader);
            if (format == FORMAT_WITH_REGIONS) {
                loss->regions = region_losses_decode(read_sized(&reader));
                format = read_u8(&reader);
            }
            const bool has_tables = format == FORMAT_WITH_TABLES;
            const struct view tables = read_bytes(&reader, has_tables ? reader_left(&reader) : 0);
            loss->tables = table_losses_decode(tables, loss->majority.found_ms);
        }
    }
    shard->options.data_loss = (struct view){0};
}

static void write_sized_regions(struct buffer *buffer, const struct region_losses *losses) {
    struct buffer bytes = {0};
    region_losses_encode(&bytes, losses);
    write_sized(buffer, buffer_view(&bytes));
    buffer_release(&bytes);
}

/* If storage refuses the reports, the next tick tries again. */
static void store(struct shard *shard) {
    struct data_loss *loss = shard->data_loss;
    struct storage *storage = &shard->options.storage;
    buffer_clear(&shard->encoded);
    loss_report_encode(&shard->encoded, loss->report);
    write_u8(&shard->encoded, FORMAT_WITH_MAJORITY);
    loss_report_encode(&shard->encoded, loss->majority);
    write_u8(&shard->encoded, FORMAT_WITH_REGIONS);
    write_sized_regions(&shard->encoded, &loss->regions);
    write_u8(&shard->encoded, FORMAT_WITH_TABLES);
    table_losses_encode(&shard->encoded, &loss->tables);
    struct view record = buffer_view(&shard->encoded);
    if (storage->remember_membership(storage->self, STORAGE_MEMBERSHIP_DATA_LOSS, record, 0) != STORAGE_ERROR) {
        loss->stored = loss->report;
        loss->stored_majority = loss->majority;
        loss->stored_tables_revision = loss->tables_revision;
        loss->stored_regions_revision = loss->regions_revision;
    }
}

static void tell_other_shards(struct shard *shard) {
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        struct buffer *output = mail_output(shard, index);
        size_t begun = frame_begin(output, MESSAGE_MAJORITY_NEWS);
        write_sized_regions(output, &shard->data_loss->regions);
        table_losses_encode(output, &shard->data_loss->tables);
        frame_end(output, begun);
    }
}

static void merge_table_losses(struct data_loss *loss, const struct table_losses *other) {
    loss->tables_revision += table_losses_merge(&loss->tables, other) ? 1 : 0;
}

static void merge_region_losses(struct data_loss *loss, const struct region_losses *other) {
    loss->regions_revision += region_losses_merge(&loss->regions, other) ? 1 : 0;
}

static void stamp_region_losses(struct data_loss *loss, struct wall_time now) {
    struct region_losses stamped = loss->new_region_losses;
    for (size_t i = 0; i < stamped.times.count; i++) {
        stamped.times.lost_ms[i] =
            max_u64(now.ms, table_losses_in(&loss->regions.times, stamped.times.partitions[i]) + 1);
    }
    merge_region_losses(loss, &stamped);
}

/* Only the other regions may remember that a wiped one had regional keys. */
static void review_region_losses(struct shard *shard, bool has_all_records) {
    struct data_loss *loss = shard->data_loss;
    stamp_region_losses(loss, shard_wall(shard));
    if (has_all_records) {
        loss->new_region_losses = (struct region_losses){0};
    }
    loss->has_new_majority_loss |= (loss->unreported_regions & loss->regions.with_keys) != 0;
    loss->unreported_regions &= has_all_records && lanes_reach_all(shard) ? 0 : (uint8_t)~loss->regions.with_keys;
}

static void stamp_majority_loss(struct data_loss *loss, struct wall_time now) {
    struct table_losses stamped = loss->new_table_losses;
    loss->majority.found_ms = max_u64(now.ms, loss->majority.found_ms + 1);
    stamped.everywhere_ms = stamped.everywhere_ms == LOSS_UNSTAMPED ? loss->majority.found_ms : 0;
    for (size_t i = 0; i < stamped.count; i++) {
        stamped.lost_ms[i] = loss->majority.found_ms;
    }
    merge_table_losses(loss, &stamped);
}

/* Stores and gossips what has changed. */
static void publish(struct shard *shard) {
    const struct data_loss *loss = shard->data_loss;
    struct member_condition *own = &shard->records->of[shard->self.value].condition;
    bool is_catching_up = false;
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        is_catching_up |= loss->is_catching_up[index];
    }
    if (!reports_equal(loss->stored, loss->report) || !reports_equal(loss->stored_majority, loss->majority) ||
        loss->stored_tables_revision != loss->tables_revision ||
        loss->stored_regions_revision != loss->regions_revision) {
        store(shard);
    }
    ENSURE(table_losses_latest(&loss->tables) <= loss->majority.found_ms);
    bool has_new_losses = table_losses_merge(&own->table_losses, &loss->tables);
    has_new_losses |= region_losses_merge(&own->region_losses, &loss->regions);
    if (has_new_losses) {
        tell_other_shards(shard);
    }
    if (!reports_equal(own->loss, loss->report) || !reports_equal(own->majority_loss, loss->majority) ||
        has_new_losses || own->is_catching_up != is_catching_up) {
        own->loss = loss->report;
        own->majority_loss = loss->majority;
        own->is_catching_up = is_catching_up;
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
        merge_report(report, facts->condition.loss);
        merge_report(&loss->majority, facts->condition.majority_loss);
        merge_table_losses(loss, &facts->condition.table_losses);
        merge_region_losses(loss, &facts->condition.region_losses);
        if (index != shard->self.value && facts->generation == 0 &&
            peer_is_alive(shard, (struct member_index){(uint16_t)index})) {
            has_all_records = false;
        }
    }
    if (loss->is_provisional) {
        report->found_ms = max_u64(report->found_ms, report->acknowledged_ms + 1);
        loss->is_provisional = !has_all_records;
    }
    if (loss->new_region_losses.times.count > 0 || loss->unreported_regions != 0) {
        review_region_losses(shard, has_all_records);
    }
    if (loss->has_new_majority_loss) {
        stamp_majority_loss(loss, shard_wall(shard));
        loss->has_new_majority_loss = !has_all_records;
        loss->new_table_losses = has_all_records ? (struct table_losses){0} : loss->new_table_losses;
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
    loss->report.found_ms = max_u64(shard_wall(shard).ms, loss->report.found_ms + 1);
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

static void tell_first_shard(struct shard *shard, enum majority_news news, const struct table_losses *affected) {
    struct buffer *output = mail_output(shard, 0);
    size_t begun = frame_begin(output, MESSAGE_MAJORITY_NEWS);
    write_u8(output, (uint8_t)news);
    if (affected != NULL) {
        table_losses_encode(output, affected);
    }
    frame_end(output, begun);
}

void data_loss_majority_found_in(struct shard *shard, const struct table_losses *affected) {
    ENSURE(table_losses_latest(affected) <= LOSS_UNSTAMPED);
    if (!shard_is_first(shard)) {
        tell_first_shard(shard, NEWS_MAJORITY_LOST, affected);
        return;
    }
    shard->data_loss->has_new_majority_loss = true;
    (void)table_losses_merge(&shard->data_loss->new_table_losses, affected);
    data_loss_beat(shard);
}

void data_loss_majority_found(struct shard *shard, enum loss_extent extent) {
    ENSURE(extent != LOSS_NONE);
    const struct table_losses affected = {.everywhere_ms = extent == LOSS_WITH_TABLES ? LOSS_UNSTAMPED : 0};
    data_loss_majority_found_in(shard, &affected);
}

/* The news names regions by their hashes, because the first shard may have another ring than the sender. */
static void take_region_news(struct shard *shard, const struct region_losses *news, uint8_t accidents) {
    if (!shard_is_first(shard)) {
        struct buffer *output = mail_output(shard, 0);
        size_t begun = frame_begin(output, MESSAGE_MAJORITY_NEWS);
        write_u8(output, NEWS_OF_REGIONS);
        write_u8(output, accidents);
        region_losses_encode(output, news);
        frame_end(output, begun);
        return;
    }
    (void)region_losses_merge(&shard->data_loss->new_region_losses, news);
    merge_region_losses(shard->data_loss, &(struct region_losses){.with_keys = news->with_keys});
    shard->data_loss->unreported_regions |= accidents;
    data_loss_beat(shard);
}

void data_loss_found_in_regions(struct shard *shard, uint8_t regions, bool is_accident) {
    struct region_losses news = {0};
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (ring_has_regions(shard->ring) && (regions >> region.value & 1) != 0) {
            (void)region_losses_add(&news, view_of_string(ring_region_name(shard->ring, region)), LOSS_UNSTAMPED);
        }
    }
    if (!region_losses_is_empty(&news)) {
        take_region_news(shard, &news, is_accident ? regions : 0);
    }
}

void data_loss_note_regional_keys(struct shard *shard) {
    const struct region own = ring_home(shard->ring);
    if (!data_loss_region_has_keys(shard, own)) {
        take_region_news(shard, &(struct region_losses){.with_keys = (uint8_t)(1U << own.value)}, 0);
    }
}

bool data_loss_region_has_keys(const struct shard *shard, struct region region) {
    return (shard->data_loss->regions.with_keys >> region.value & 1) != 0;
}

void data_loss_set_catching_up(struct shard *shard, bool is_catching_up) {
    bool *known = &shard->data_loss->is_catching_up[shard->options.shard_index];
    if (*known != is_catching_up && !shard_is_first(shard)) {
        tell_first_shard(shard, is_catching_up ? NEWS_CATCHING_UP : NEWS_IN_SYNC, NULL);
    }
    *known = is_catching_up;
}

void data_loss_receive_news(struct shard *shard, uint32_t from_shard, struct view body) {
    struct reader reader = reader_of(body);
    if (!shard_is_first(shard)) {
        const struct region_losses regions = region_losses_decode(read_sized(&reader));
        const struct table_losses losses = table_losses_decode(read_bytes(&reader, reader_left(&reader)), UINT64_MAX);
        merge_region_losses(shard->data_loss, &regions);
        merge_table_losses(shard->data_loss, &losses);
        return;
    }
    const uint8_t news = read_u8(&reader);
    if (news == NEWS_MAJORITY_LOST) {
        const struct table_losses affected =
            table_losses_decode(read_bytes(&reader, reader_left(&reader)), LOSS_UNSTAMPED);
        data_loss_majority_found_in(shard, &affected);
    } else if (news == NEWS_OF_REGIONS) {
        const uint8_t accidents = read_u8(&reader);
        const struct region_losses regions = region_losses_decode(read_bytes(&reader, reader_left(&reader)));
        take_region_news(shard, &regions, accidents);
    } else {
        shard->data_loss->is_catching_up[from_shard] = news == NEWS_CATCHING_UP;
    }
}

uint64_t core_majority_lost_ms(const struct shard *shard) {
    return table_losses_latest(&shard->data_loss->tables);
}

uint64_t core_partition_lost_ms(const struct shard *shard, struct partition partition) {
    return table_losses_in(&shard->data_loss->tables, partition);
}

uint64_t core_region_lost_ms(const struct shard *shard, struct view region) {
    return region_losses_in(&shard->data_loss->regions, region);
}

uint64_t core_loss_revision(const struct shard *shard) {
    return shard->data_loss->tables_revision + shard->data_loss->regions_revision;
}

bool data_loss_is_open(const struct shard *shard) {
    return loss_report_is_open(shard->data_loss->report);
}

bool data_loss_majority_is_open(const struct shard *shard) {
    return loss_report_is_open(shard->data_loss->majority);
}

uint64_t data_loss_majority_found_ms(const struct shard *shard) {
    return shard->data_loss->majority.found_ms;
}

void data_loss_acknowledge(struct shard *shard) {
    struct data_loss *loss = shard->data_loss;
    loss->report.acknowledged_ms = loss->report.found_ms;
    loss->majority.acknowledged_ms = loss->majority.found_ms;
    loss->is_provisional = false;
    publish(shard);
}
