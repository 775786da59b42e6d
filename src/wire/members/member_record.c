#include "wire/members/member_record.h"

#include "wire/tagged.h"

/* Versions of the log are counted up by one; none that could overflow is let in. */
#define VERSION_MOST (UINT64_MAX >> 8)

static void write_addresses(struct buffer *buffer, const struct member_addresses *addresses) {
    write_sized(buffer, view_of_string(addresses->client));
    write_sized(buffer, view_of_string(addresses->peer));
}

static bool read_address(struct reader *reader, char *address) {
    member_text_read(reader, address, MEMBER_ADDRESS_SIZE);
    return member_address_is_plain(address);
}

static bool read_addresses(struct reader *reader, struct member_addresses *addresses) {
    return read_address(reader, addresses->client) && read_address(reader, addresses->peer);
}

void loss_report_encode(struct buffer *buffer, struct loss_report report) {
    write_varint(buffer, report.found_ms);
    write_varint(buffer, report.acknowledged_ms);
}

bool loss_report_decode(struct reader *reader, struct loss_report *ret_report) {
    struct loss_report report = {.found_ms = read_varint(reader)};
    report.acknowledged_ms = read_varint(reader);
    if (reader->failed || report.found_ms > VERSION_MOST || report.acknowledged_ms > report.found_ms) {
        reader->failed = true;
        return false;
    }
    *ret_report = report;
    return true;
}

/* Gossip passes a record on unchanged, so its tagged fields are its own tail. */
enum record_tag {
    RECORD_MAJORITY_LOSS = 1,
    RECORD_IS_CATCHING_UP = 2,
    RECORD_COPIED_MIB = 3,
    RECORD_IS_BEHIND = 4,
    RECORD_TABLE_LOSSES = 7,
    RECORD_REGION_LOSSES = 8,
    RECORD_SHARES_LEFT = 11,
    RECORD_COPY_MS = 12,
};

/* Only operators look at these, so a record that would be too long leaves them out. */
static void write_progress(struct buffer *buffer, const struct message_report *report, size_t record_start) {
    const size_t field_start = buffer_size(buffer);
    if (report->shares_left != 0 || report->copy_ms != 0) {
        tagged_write_number(buffer, RECORD_SHARES_LEFT, report->shares_left);
        tagged_write_number(buffer, RECORD_COPY_MS, report->copy_ms);
    }
    if (buffer_size(buffer) - record_start > GOSSIP_PAYLOAD_BYTES_MOST) {
        buffer_truncate(buffer, field_start);
    }
}

/* Without the field, the latest lost majority affects all tables. That is always safe, so a record with very long
 * addresses and a full health report leaves the field out. */
static void write_table_losses(struct buffer *buffer, const struct member_condition *condition, size_t record_start) {
    const size_t field_start = buffer_size(buffer);
    if (condition->table_losses.everywhere_ms < condition->majority_loss.found_ms) {
        struct buffer losses = {0};
        table_losses_encode(&losses, &condition->table_losses);
        tagged_write(buffer, RECORD_TABLE_LOSSES, buffer_view(&losses));
        buffer_release(&losses);
    }
    if (buffer_size(buffer) - record_start > GOSSIP_PAYLOAD_BYTES_MOST) {
        buffer_truncate(buffer, field_start);
    }
}

static void write_region_field(struct buffer *buffer, const struct region_losses *losses) {
    struct buffer bytes = {0};
    region_losses_encode(&bytes, losses);
    tagged_write(buffer, RECORD_REGION_LOSSES, buffer_view(&bytes));
    buffer_release(&bytes);
}

/* If the list does not fit, its latest loss stands for all regions, which is always safe. */
static void write_region_losses(struct buffer *buffer, const struct region_losses *losses, size_t record_start) {
    const size_t field_start = buffer_size(buffer);
    if (!region_losses_is_empty(losses)) {
        write_region_field(buffer, losses);
    }
    if (buffer_size(buffer) - record_start > GOSSIP_PAYLOAD_BYTES_MOST) {
        buffer_truncate(buffer, field_start);
        write_region_field(buffer, &(struct region_losses){.times.everywhere_ms = table_losses_latest(&losses->times),
                                                           .with_keys = losses->with_keys});
    }
}

void member_record_encode(struct buffer *buffer, const struct member_record *record) {
    const size_t start = buffer_size(buffer);
    const struct message_report *report = &record->report;
    write_u64(buffer, report->run);
    write_varint(buffer, report->drained);
    write_varint(buffer, report->filled);
    write_varint(buffer, report->clean);
    write_varint(buffer, report->to_fill);
    write_varint(buffer, report->former);
    write_addresses(buffer, &record->addresses);
    write_varint(buffer, record->condition.troubles);
    bool has_majorities = record->condition.majority_loss.found_ms != 0 || record->condition.is_catching_up;
    bool has_health = has_majorities || report->copied_mib != 0 || report->shares_left != 0 || report->copy_ms != 0 ||
                      record->condition.is_behind || !region_losses_is_empty(&record->condition.region_losses) ||
                      !health_report_is_empty(&record->health);
    if (has_health || record->condition.hints != 0 || record->condition.loss.found_ms != 0) {
        write_varint(buffer, record->condition.hints);
        loss_report_encode(buffer, record->condition.loss);
    }
    if (has_health) {
        health_report_encode(buffer, &record->health);
    }
    if (has_majorities) {
        struct buffer loss = {0};
        loss_report_encode(&loss, record->condition.majority_loss);
        tagged_write(buffer, RECORD_MAJORITY_LOSS, buffer_view(&loss));
        tagged_write_number(buffer, RECORD_IS_CATCHING_UP, record->condition.is_catching_up ? 1 : 0);
        buffer_release(&loss);
    }
    if (report->copied_mib != 0) {
        tagged_write_number(buffer, RECORD_COPIED_MIB, report->copied_mib);
    }
    if (record->condition.is_behind) {
        tagged_write_number(buffer, RECORD_IS_BEHIND, 1);
    }
    write_region_losses(buffer, &record->condition.region_losses, start);
    write_table_losses(buffer, &record->condition, start);
    write_progress(buffer, report, start);
}

static void read_condition(struct reader *reader, struct member_record *record) {
    struct member_condition *condition = &record->condition;
    condition->troubles = read_varint(reader);
    /* These fields are optional, and a tail that is not them is ignored like any that a later version adds. */
    struct reader tail = *reader;
    uint64_t hints = read_varint(&tail);
    if (hints <= UINT32_MAX && loss_report_decode(&tail, &condition->loss)) {
        condition->hints = hints;
        if (health_report_decode(&tail, &record->health)) {
            const struct view fields = read_bytes(&tail, reader_left(&tail));
            struct reader loss = reader_of(tagged_value(fields, RECORD_MAJORITY_LOSS));
            (void)loss_report_decode(&loss, &condition->majority_loss);
            condition->table_losses =
                table_losses_decode(tagged_value(fields, RECORD_TABLE_LOSSES), condition->majority_loss.found_ms);
            condition->region_losses = region_losses_decode(tagged_value(fields, RECORD_REGION_LOSSES));
            condition->is_catching_up = tagged_number(fields, RECORD_IS_CATCHING_UP) != 0;
            record->report.copied_mib = (uint32_t)tagged_number(fields, RECORD_COPIED_MIB);
            record->report.shares_left = (uint32_t)tagged_number(fields, RECORD_SHARES_LEFT);
            record->report.copy_ms = (uint32_t)tagged_number(fields, RECORD_COPY_MS);
            condition->is_behind = tagged_number(fields, RECORD_IS_BEHIND) != 0;
        }
    }
}

bool member_record_decode(struct view payload, struct member_record *ret_record) {
    struct reader reader = reader_of(payload);
    struct member_record record = {0};
    struct message_report *report = &record.report;
    report->run = read_u64(&reader);
    report->drained = read_varint(&reader);
    report->filled = read_varint(&reader);
    report->clean = read_varint(&reader);
    uint64_t to_fill = read_varint(&reader);
    uint64_t former = read_varint(&reader);
    bool is_sane = report->drained <= VERSION_MOST && report->filled <= VERSION_MOST && report->clean <= VERSION_MOST &&
                   to_fill <= PARTITION_COUNT_MOST && former <= PARTITION_COUNT_MOST;
    if (!read_addresses(&reader, &record.addresses) || reader.failed || !is_sane) {
        return false;
    }
    read_condition(&reader, &record);
    if (reader.failed) {
        return false;
    }
    report->to_fill = (uint32_t)to_fill;
    report->former = (uint32_t)former;
    *ret_record = record;
    return true;
}

void addresses_list_add(struct buffer *list, struct node_id id, const struct member_addresses *addresses) {
    write_bytes(list, view_of(id.bytes, sizeof(id.bytes)));
    write_addresses(list, addresses);
}

bool addresses_list_next(struct reader *list, struct node_id *ret_id, struct member_addresses *ret_addresses) {
    struct node_id id;
    struct member_addresses addresses;
    if (list->failed || reader_left(list) == 0) {
        return false;
    }
    read_into(list, id.bytes, sizeof(id.bytes));
    if (!read_addresses(list, &addresses) || list->failed) {
        list->failed = true;
        return false;
    }
    *ret_id = id;
    *ret_addresses = addresses;
    return true;
}
