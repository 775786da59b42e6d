/* Draws calls for the serial-order checker, writes them as Redis commands, and reads the replies back into them. */
#ifndef GRAMME_SIM_SERIAL_REQUESTS_H
#define GRAMME_SIM_SERIAL_REQUESTS_H

#include "base/buffer.h"
#include "base/rng.h"
#include "sim/serial/search.h"
#include "wire/resp/resp_reader.h"

#define SERIAL_PREFIX  "serial:"
#define SERIAL_CHANNEL "serial-news"

enum { SERIAL_BLOCK_MS = 600 };

/* What the clients send. Every run has writes. */
enum serial_workload {
    SERIAL_WRITES, /* of one key */
    SERIAL_READS,  /* of one key, outside transactions and scripts */
    SERIAL_MULTI_KEY,
    SERIAL_TRANSACTIONS,
    SERIAL_WATCH,
    SERIAL_SCRIPTS,
    SERIAL_BLOCKING,
    SERIAL_PUBSUB,
    SERIAL_PIPELINES,
    SERIAL_WORKLOADS
};

const char *serial_workload_name(int workload);

enum request_form { FORM_COMMAND, FORM_MGET, FORM_MSET, FORM_MULTI, FORM_SCRIPT };

/* How a call is sent. */
struct serial_request {
    enum request_form form;
    const char *templates[CALL_STEPS_MAX]; /* of each step's command */
    uint32_t replies_left;
};

/* One round has keys of its own, and its values are unique. */
struct serial_source {
    struct rng *rng;
    uint32_t workloads; /* a bit for each */
    uint32_t round;
    uint32_t types; /* a bit for each type of key that the round uses */
    bool has_one_slot;
    bool has_ttls;
    int32_t values;
    uint32_t pushes;
};

void requests_begin_round(struct serial_source *source);
void request_draw(struct serial_source *source, struct serial_request *ret_request, struct serial_call *ret_call);
/* These reads show a round's final state. Returns false if `index` is beyond the last of them. */
bool request_final_read(uint32_t index, struct serial_request *ret_request, struct serial_call *ret_call);
void request_pop(uint32_t list, struct serial_request *ret_request, struct serial_call *ret_call);

/* Appends inline commands, each of which ends with the separator. */
void request_write(const struct serial_source *source, const struct serial_request *request,
                   const struct serial_call *call, char separator, struct buffer *text);
/* Appends the call's commands on one line, and its replies if it was answered. */
void request_describe(const struct serial_source *source, const struct serial_request *request,
                      const struct serial_call *call, struct buffer *text);
/* Returns false if Redis could not have sent a reply of that shape. */
bool request_take_reply(struct serial_request *request, struct serial_call *call, const struct resp_reply *reply);

#endif
