#include "wire/transactions/script_report.h"

enum { REPORT_MARK = 0 };

void report_entry_encode(struct buffer *entries, const struct report_entry *entry) {
    write_u8(entries, entry->kind);
    write_u8(entries, entry->code);
    write_sized(entries, entry->text);
}

bool report_entry_decode(struct reader *entries, struct report_entry *ret_entry) {
    ret_entry->kind = read_u8(entries);
    ret_entry->code = read_u8(entries);
    ret_entry->text = read_sized(entries);
    return !entries->failed;
}

void script_report_encode(struct buffer *buffer, struct view entries, struct view reply) {
    write_u8(buffer, REPORT_MARK);
    write_sized(buffer, entries);
    write_bytes(buffer, reply);
}

struct view script_report_decode(struct view bytes, struct view *ret_entries) {
    struct reader reader = reader_of(bytes);
    bool is_marked = read_u8(&reader) == REPORT_MARK;
    struct view entries = read_sized(&reader);
    bool has_report = is_marked && !reader.failed;
    *ret_entries = has_report ? entries : (struct view){0};
    return has_report ? read_bytes(&reader, reader_left(&reader)) : bytes;
}
