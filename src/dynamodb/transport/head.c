#include "dynamodb/transport/head.h"

void head_clear(struct request_head *head) {
    buffer_clear(&head->target);
    buffer_clear(&head->text);
    buffer_clear(&head->ends);
}

void head_release(struct request_head *head) {
    buffer_release(&head->target);
    buffer_release(&head->text);
    buffer_release(&head->ends);
    *head = (struct request_head){0};
}

void head_append_name(struct request_head *head, struct view piece) {
    for (size_t i = 0; i < piece.size; i++) {
        const uint8_t byte = piece.data[i];
        buffer_append_byte(&head->text, byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte | 0x20) : byte);
    }
}

void head_append_value(struct request_head *head, struct view piece) {
    buffer_append_view(&head->text, piece);
}

void head_end_part(struct request_head *head) {
    const uint32_t end = (uint32_t)buffer_size(&head->text);
    buffer_append(&head->ends, &end, sizeof(end));
}

size_t head_field_count(const struct request_head *head) {
    return buffer_size(&head->ends) / (2 * sizeof(uint32_t));
}

static struct view part_at(const struct request_head *head, size_t index) {
    const uint32_t *ends = (const void *)head->ends.data;
    const uint32_t begin = index == 0 ? 0 : ends[index - 1];
    return view_slice(buffer_view(&head->text), begin, ends[index] - begin);
}

struct head_field head_field(const struct request_head *head, size_t index) {
    return (struct head_field){.name = part_at(head, 2 * index), .value = view_trimmed(part_at(head, 2 * index + 1))};
}

struct view head_value(const struct request_head *head, struct view name) {
    for (size_t i = 0; i < head_field_count(head); i++) {
        if (view_equal(part_at(head, 2 * i), name)) {
            return head_field(head, i).value;
        }
    }
    return VIEW("");
}

size_t head_count(const struct request_head *head, struct view name) {
    size_t count = 0;
    for (size_t i = 0; i < head_field_count(head); i++) {
        count += view_equal(part_at(head, 2 * i), name) ? 1 : 0;
    }
    return count;
}

struct request_target head_target(const struct request_head *head) {
    struct request_target target = {.query = buffer_view(&head->target)};
    struct view rest = view_take_until(&target.query, '?');
    if (!view_starts_with(rest, VIEW("/"))) {
        (void)view_take_until(&rest, '/'); /* the scheme, and its two slashes */
        (void)view_take_until(&rest, '/');
        target.authority = view_slice(rest, 0, view_find(rest, '/'));
        rest = view_slice(rest, target.authority.size, rest.size - target.authority.size);
    }
    target.path = rest.size > 0 ? rest : VIEW("/");
    return target;
}

struct view head_host(const struct request_head *head) {
    const struct view authority = head_target(head).authority;
    return authority.size > 0 ? authority : head_value(head, VIEW("host"));
}
