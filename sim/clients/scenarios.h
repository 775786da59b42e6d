/* Scenarios: small applications with keys and clients of their own. What their clients write and read goes into the
 * element logs, which sim/checkers/element_check.h judges.
 *
 *   expiry   strings and collections whose expiry times pass during the run
 *   bundle   transactions and scripts over keys of all six types, and read-only ones that must see one state of them
 *   smove    members that move from one set to another
 *   rename   a hash that is filled under one name and then renamed to the name that readers use
 *   stream   XADD, XDEL, XTRIM and XRANGE
 *   idle     many hashes and sorted sets; each expires or becomes a string, gets one element, and is then only read
 *   growth   many hashes and sorted sets; each is read while it gets one element after another
 *
 * Scenarios with several keys have two copies of them: one in a single slot, and one across slots. */
#ifndef GRAMME_SIM_CLIENTS_SCENARIOS_H
#define GRAMME_SIM_CLIENTS_SCENARIOS_H

#include "sim/checkers/history.h"
#include "wire/resp/resp_reader.h"

struct client;

#define SCENARIO_BIT(name) (UINT32_C(1) << SCENARIO_##name)
#define SCENARIOS_ALL      ((UINT32_C(1) << SCENARIO_KINDS) - 1)

enum { SCENARIO_COMMANDS_MAX = OPERATION_KEYS_MAX + 1 };

/* What a command's reply is used for. */
enum reply_use {
    REPLY_IGNORED,
    REPLY_SHOWS,    /* it shows the key's elements */
    REPLY_CONFIRMS, /* any reply but an error makes the key's changes certain */
    REPLY_COUNTS,   /* a positive number does */
    REPLY_MOVES,    /* 1 makes the changes of both keys certain, and 0 means that there were none */
};

struct scenario_command {
    uint32_t key;
    enum reply_use use;
};

/* The next step in a client's work on one copy of a scenario's keys. */
enum scenario_stage { STAGE_BEGIN, STAGE_MOVE, STAGE_REMOVE };

struct scenario_progress {
    enum scenario_stage stage;
    uint32_t operation; /* the write that began the work */
    uint32_t fields;    /* rename: how many it wrote */
    char entry[48];     /* stream: the id of the entry that it added */
};

/* What a client keeps for its scenarios. */
struct scenario_client {
    struct scenario_command commands[SCENARIO_COMMANDS_MAX]; /* of the operation under way */
    uint32_t command_count;
    bool is_transaction;
    struct scenario_progress progress[SCENARIO_KINDS][2]; /* by scenario, and by `is_apart` */
};

const char *scenario_name(enum scenario scenario);
void scenarios_add_keys(struct history *history, uint32_t scenarios);

/* Sends the client's next operation. */
void scenario_begin(struct client *client);
/* Sends a read of all of one key. */
void scenario_read(struct client *client, uint32_t key);
/* Whether the reply refuses a scenario's read because the key is a string now. Such a read shows no elements. */
bool scenario_read_finds_string(const struct history *history, const struct op_record *operation,
                                const struct resp_reply *reply);
void scenario_take_answer(struct client *client, struct op_record *operation, const struct resp_reply *reply);

#endif
