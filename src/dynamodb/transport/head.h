/* The target and the header fields of one HTTP request, as the parser has delivered them. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_HEAD_H
#define GRAMME_DYNAMODB_TRANSPORT_HEAD_H

#include "base/buffer.h"

enum { HEAD_BYTES_MAX = 16 * 1024, HEAD_FIELDS_MAX = 100 };

struct request_head {
    struct view method;
    struct buffer target; /* the path and the query, or a whole URL */
    struct buffer text;   /* the names, in lower case, and the values */
    struct buffer ends;   /* uint32_t: where each name and each value ends in the text */
};

struct head_field {
    struct view name;
    struct view value; /* without blanks around it */
};

struct request_target {
    struct view authority; /* empty unless the target is a whole URL, as a proxy may pass it on (RFC 9112, 3.2.2) */
    struct view path;      /* never empty */
    struct view query;
};

void head_clear(struct request_head *head);
void head_release(struct request_head *head);

/* A name or a value may come in several pieces. head_end_part() follows each name and each value. */
void head_append_name(struct request_head *head, struct view piece);
void head_append_value(struct request_head *head, struct view piece);
void head_end_part(struct request_head *head);

size_t head_field_count(const struct request_head *head);
struct head_field head_field(const struct request_head *head, size_t index);
/* These take a name in lower case. head_value() returns the first value, or an empty one. */
struct view head_value(const struct request_head *head, struct view name);
size_t head_count(const struct request_head *head, struct view name);

struct request_target head_target(const struct request_head *head);
/* The target's authority, or else the Host header. */
struct view head_host(const struct request_head *head);

#endif
