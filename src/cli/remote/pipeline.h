/* Requests to one database that are sent together (remote.h). A request is one command, or one MULTI block. Each is
 * retried on its own, so no request may depend on the order of the others. */
#ifndef GRAMME_CLI_REMOTE_PIPELINE_H
#define GRAMME_CLI_REMOTE_PIPELINE_H

#include "base/buffer.h"
#include "rdb/visitor.h"
#include "wire/resp/resp_reader.h"

enum request_kind {
    REQUEST_READ,
    REQUEST_WRITE,      /* idempotent: is sent again if its outcome is unknown */
    REQUEST_WRITE_ONCE, /* is abandoned if its outcome is unknown */
};

enum request_state { REQUEST_WAITING, REQUEST_SENT, REQUEST_ANSWERED, REQUEST_ABANDONED };

struct request {
    enum request_kind kind;
    enum request_state state;
    struct view key;
    struct remote_node *node;   /* NULL: whichever serves the key. Otherwise it is abandoned if that node is replaced */
    struct remote_node *asking; /* after an ASK redirection */
    size_t offset;              /* of its commands in the pipeline */
    size_t command_count;
    /* The first error, also within EXEC, or else the last reply. It is a null until the server has answered. */
    const struct resp_reply *reply;
};

/* Starts as zero, except for the database. */
struct pipeline {
    uint32_t database;
    struct buffer commands;
    struct request *requests;
    size_t count;
    struct arena arena; /* holds the requests and the replies */
};

void pipeline_clear(struct pipeline *pipeline);
void pipeline_release(struct pipeline *pipeline);

/* Starts a request, and borrows the key. The result is valid until the next request starts. */
struct request *pipeline_request(struct pipeline *pipeline, enum request_kind kind, struct view key);
/* Adds a command to the last request. */
void pipeline_command(struct pipeline *pipeline, const struct view *words, size_t count);
void pipeline_encoded_command(struct pipeline *pipeline, struct view command);
struct view pipeline_commands_of(const struct pipeline *pipeline, size_t index);

/* The `words` and `count` of a call. */
#define WORDS(...) (const struct view[]){__VA_ARGS__}, sizeof((const struct view[]){__VA_ARGS__}) / sizeof(struct view)

/* Arguments as text, which lasts until the pipeline is cleared. */
struct view pipeline_number(struct pipeline *pipeline, uint64_t number);
struct view pipeline_id(struct pipeline *pipeline, struct rdb_id id);

#endif
