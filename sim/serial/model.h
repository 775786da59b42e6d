/* What one Redis server does with a few small keys. The model shares no code with Gramme.
 *
 * A string, hash, set or sorted set is a row of cells, of which a string uses the first. Values are positive numbers.
 * The number 0 stands for a missing value, and for the replies nil and OK.
 *
 * The model has no clock. It records which keys and fields have a TTL, and its user decides when they expire. */
#ifndef GRAMME_SIM_SERIAL_MODEL_H
#define GRAMME_SIM_SERIAL_MODEL_H

#include <stdint.h>

enum { MODEL_CONNECTIONS = 6, MODEL_ROWS = 6, MODEL_FIELDS = 2, MODEL_LISTS = 2, MODEL_ITEMS = 24 };
/* Sets of keys have a bit for each row, and then one for each list. Sets of TTLs go on with a bit for each cell. */
enum { MODEL_KEYS = MODEL_ROWS + MODEL_LISTS, MODEL_TTLS = MODEL_KEYS + MODEL_ROWS * MODEL_FIELDS };
/* The first watchers are the connections. The others keep the watches of transactions in doubt. */
enum { MODEL_WATCHERS = 32 };

enum step_kind {
    STEP_GET,
    STEP_COUNT,         /* replies with the number of values in the row */
    STEP_SET,           /* replies OK */
    STEP_PUT,           /* replies 1 if the cell was empty */
    STEP_PUT_IF_ABSENT, /* likewise */
    STEP_SWAP,          /* replies with the old value */
    STEP_INCREMENT,
    STEP_REMOVE,
    STEP_WATCH,
    STEP_LENGTH,
    STEP_PUSH,    /* at the tail */
    STEP_POP,     /* from the head */
    STEP_MOVE,    /* from the head to the tail of the next list */
    STEP_PUBLISH, /* replies with the number of messages so far, this one included */
    STEP_SET_WITH_TTL,
    STEP_LOCK,   /* STEP_PUT_IF_ABSENT with a TTL */
    STEP_EXPIRE, /* these five reply 1 if they have set or removed a TTL */
    STEP_PERSIST,
    STEP_EXPIRE_FIELD,
    STEP_PERSIST_FIELD,
    STEP_EXPIRE_LIST,
};

/* One command on one key, and the reply that a client got for it. */
struct step {
    enum step_kind kind;
    uint32_t key; /* the index of a row or of a list */
    uint32_t field;
    int32_t value;
    int32_t reply;
    uint32_t ttl_ms;
};

/* It starts as zeros. It has no padding and unused items are zero, so equal states have equal bytes. */
struct model {
    int32_t rows[MODEL_ROWS][MODEL_FIELDS];
    int32_t lists[MODEL_LISTS][MODEL_ITEMS];
    uint8_t watched[MODEL_WATCHERS]; /* a bit for each row */
    uint32_t spoiled;                /* a bit for each watcher whose next EXEC fails */
    uint32_t ttls;
    int32_t messages;
};

/* Returns the reply, and sets `*ret_has_written` if the step has changed the model. It never clears that flag. */
int32_t model_apply(struct model *model, uint32_t connection, const struct step *step, bool *ret_has_written);
/* Ends the watcher's watches, and returns whether the commands of its EXEC run. */
bool model_begin_exec(struct model *model, uint32_t watcher);
void model_move_watches(struct model *model, uint32_t from, uint32_t to);
/* Removes the key or field that has this TTL. */
void model_expire(struct model *model, uint32_t ttl);

bool step_is_read(const struct step *step);
bool step_is_on_list(const struct step *step);
/* The set of keys that the step may read or write. */
uint32_t step_keys(const struct step *step);
uint32_t model_key_of_ttl(uint32_t ttl);

#endif
