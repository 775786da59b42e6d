#include "wire/members/members_message.h"

static void write_word(struct buffer *buffer, const char *word) {
    write_sized(buffer, view_of_string(word));
}

void members_write_seeker(struct buffer *buffer, const struct members_seeker *seeker) {
    write_bytes(buffer, view_of(seeker->cluster.bytes, sizeof(seeker->cluster.bytes)));
    write_bytes(buffer, view_of(seeker->member.id.bytes, sizeof(seeker->member.id.bytes)));
    write_u32(buffer, seeker->member.weight);
    write_word(buffer, seeker->member.zone);
    write_word(buffer, seeker->member.client_address);
    write_word(buffer, seeker->member.peer_address);
}

bool members_read_seeker(struct reader *reader, struct members_seeker *ret_seeker) {
    read_into(reader, ret_seeker->cluster.bytes, sizeof(ret_seeker->cluster.bytes));
    read_into(reader, ret_seeker->member.id.bytes, sizeof(ret_seeker->member.id.bytes));
    ret_seeker->member.weight = read_u32(reader);
    member_text_read(reader, ret_seeker->member.zone, sizeof(ret_seeker->member.zone));
    member_text_read(reader, ret_seeker->member.client_address, sizeof(ret_seeker->member.client_address));
    member_text_read(reader, ret_seeker->member.peer_address, sizeof(ret_seeker->member.peer_address));
    return reader_finished(reader);
}

void members_write_request(struct buffer *buffer, const struct members_request *request) {
    write_bytes(buffer, view_of(request->challenge.bytes, sizeof(request->challenge.bytes)));
    write_u16(buffer, request->protocol);
    members_write_seeker(buffer, &request->seeker);
}

bool members_read_request(struct view bytes, struct members_request *ret_request) {
    struct reader reader = reader_of(bytes);
    read_into(&reader, ret_request->challenge.bytes, sizeof(ret_request->challenge.bytes));
    ret_request->protocol = read_u16(&reader);
    return members_read_seeker(&reader, &ret_request->seeker);
}

void members_write_found(struct buffer *buffer, const struct members_found *found) {
    write_u32(buffer, found->shape.partition_count);
    write_u8(buffer, (uint8_t)found->shape.replica_count);
    write_sized(buffer, found->keyspaces);
    write_u64(buffer, found->users_version);
    write_sized(buffer, found->users);
    write_u64(buffer, found->shared_version);
    write_sized(buffer, found->shared);
    write_sized(buffer, found->offer);
    write_u8(buffer, found->is_staged ? 1 : 0);
    write_sized(buffer, found->events);
    write_bytes(buffer, found->addresses);
}

bool members_read_found(struct view bytes, struct members_found *ret_found) {
    struct reader reader = reader_of(bytes);
    ret_found->shape.partition_count = read_u32(&reader);
    ret_found->shape.replica_count = read_u8(&reader);
    ret_found->keyspaces = read_sized(&reader);
    ret_found->users_version = read_u64(&reader);
    ret_found->users = read_sized(&reader);
    ret_found->shared_version = read_u64(&reader);
    ret_found->shared = read_sized(&reader);
    ret_found->offer = read_sized(&reader);
    ret_found->is_staged = read_u8(&reader) != 0;
    ret_found->events = read_sized(&reader);
    ret_found->addresses = read_bytes(&reader, reader_left(&reader));
    return reader_finished(&reader);
}
