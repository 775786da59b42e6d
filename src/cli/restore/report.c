#include "cli/restore/report.h"

#include "base/buffer.h"
#include "ring/database.h"
#include "migration/page.h"

#include <stdarg.h>
#include <stdio.h>

enum { MESSAGE_SIZE = 1200, ITEMS_KEPT_MAX = 16384, ITEMS_PRINTED_MAX = 20, TEXT_BYTES_MAX = 256 };

void restore_report_init(struct restore_report *report) {
    *report = (struct restore_report){.missing = json_array(), .notes = json_array()};
    ENSURE(report->missing != NULL && report->notes != NULL);
}

void restore_report_release(struct restore_report *report) {
    json_decref(report->missing);
    json_decref(report->notes);
}

static void append_escaped(struct buffer *text, struct view bytes) {
    for (size_t i = 0; i < bytes.size; i++) {
        char escaped[sizeof("\\xff")];
        if (bytes.data[i] >= ' ' && bytes.data[i] < 0x7f && bytes.data[i] != '\\') {
            buffer_append_byte(text, bytes.data[i]);
        } else {
            buffer_append(text, escaped, (size_t)snprintf(escaped, sizeof(escaped), "\\x%02x", bytes.data[i]));
        }
    }
}

static json_t *escaped_string(const char *prefix, struct view bytes, size_t bytes_max) {
    struct buffer text = {0};
    buffer_append_view(&text, view_of_string(prefix));
    append_escaped(&text, view_slice(bytes, 0, bytes.size < bytes_max ? bytes.size : bytes_max));
    buffer_append_view(&text, bytes.size > bytes_max ? VIEW("...") : VIEW(""));
    buffer_append_byte(&text, 0);
    json_t *string = json_string((const char *)buffer_view(&text).data);
    buffer_release(&text);
    return string;
}

json_t *report_string(const char *text) {
    json_t *string = json_string(text);
    return string != NULL ? string : escaped_string("", view_of_string(text), MESSAGE_SIZE);
}

json_t *finding_text(struct view bytes) {
    return escaped_string("", bytes, TEXT_BYTES_MAX);
}

json_t *finding_key(struct view stored) {
    char prefix[sizeof("(database 255) ")] = "";
    struct view key = page_owner(stored);
    if (key_is_internal(key)) {
        return escaped_string("(DynamoDB) ", view_slice(key, DATABASE_MARK_BYTES, key.size - DATABASE_MARK_BYTES),
                              TEXT_BYTES_MAX);
    }
    if (database_of_key(key) != 0) {
        (void)snprintf(prefix, sizeof(prefix), "(database %u) ", database_of_key(key));
    }
    return escaped_string(prefix, database_strip(key), TEXT_BYTES_MAX);
}

json_t *restore_report_add(struct restore_report *report, enum finding_weight weight, const char *kind,
                           const char *format, ...) {
    char message[MESSAGE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    json_t *finding = json_pack("{s:s, s:o}", "kind", kind, "message", report_string(message));
    ENSURE(finding != NULL);
    json_array_append_new(weight == FINDING_MISSING ? report->missing : report->notes, finding);
    return finding;
}

void finding_add_item(json_t *finding, json_t *item) {
    json_int_t count = json_integer_value(json_object_get(finding, "count"));
    json_object_set_new(finding, "count", json_integer(count + 1));
    if (count == 0) {
        json_object_set_new(finding, "items", json_array());
    }
    if (count < ITEMS_KEPT_MAX) {
        json_array_append(json_object_get(finding, "items"), item);
    }
    json_decref(item);
}

void restore_report_item(struct restore_report *report, enum finding_weight weight, const char *kind, json_t *item,
                         const char *format, ...) {
    const json_t *findings = weight == FINDING_MISSING ? report->missing : report->notes;
    char message[MESSAGE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    json_t *text = report_string(message);
    json_t *finding = json_array_get(findings, 0);
    for (size_t i = 1; finding != NULL && !json_equal(json_object_get(finding, "message"), text); i++) {
        finding = json_array_get(findings, i);
    }
    json_decref(text);
    finding_add_item(finding != NULL ? finding : restore_report_add(report, weight, kind, "%s", message), item);
}

bool restore_report_is_complete(const struct restore_report *report) {
    return json_array_size(report->missing) == 0;
}

static void append_items(struct buffer *text, const json_t *finding) {
    const json_t *items = json_object_get(finding, "items");
    long long count = json_integer_value(json_object_get(finding, "count"));
    char number[64];
    for (size_t i = 0; i < json_array_size(items) && i < ITEMS_PRINTED_MAX; i++) {
        const json_t *item = json_array_get(items, i);
        (void)snprintf(number, sizeof(number), "%lld", (long long)json_integer_value(item));
        buffer_append_view(text, i == 0 ? VIEW(": ") : VIEW(", "));
        buffer_append_view(text, view_of_string(json_is_string(item) ? json_string_value(item) : number));
    }
    if (count > ITEMS_PRINTED_MAX) {
        (void)snprintf(number, sizeof(number), " and %lld more (see --json)", count - ITEMS_PRINTED_MAX);
        buffer_append_view(text, view_of_string(number));
    }
}

static void print_findings(const json_t *findings, const char *label, const struct command *command) {
    struct buffer items = {0};
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        buffer_clear(&items);
        append_items(&items, finding);
        buffer_append_byte(&items, 0);
        command_complain(command, "%s: %s%s", label, json_string_value(json_object_get(finding, "message")),
                         (const char *)buffer_view(&items).data);
    }
    buffer_release(&items);
}

void restore_report_print(const struct restore_report *report, const struct command *command) {
    print_findings(report->notes, "note", command);
    print_findings(report->missing, "missing", command);
}

void restore_report_print_json(const struct restore_report *report, json_t *result) {
    json_object_set(result, "missing", report->missing);
    json_object_set(result, "notes", report->notes);
    (void)json_dumpf(result, stdout, JSON_COMPACT | JSON_REAL_PRECISION(9));
    putchar('\n');
    json_decref(result);
}
