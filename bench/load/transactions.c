#include "load/transactions.h"

#include "load/value.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char transfer_script[] = "redis.call('decrby', KEYS[1], 5) return redis.call('incrby', KEYS[2], 5)";

static void write_word(struct octets *output, const char *word) {
    octets_append_bulk(output, word, strlen(word));
}

static void begin_command(struct octets *output, const char *name, size_t argument_count) {
    octets_append_command(output, 1 + (unsigned)argument_count);
    write_word(output, name);
}

/* Two accounts that differ only in `side` are in different slots, unless their number is a hash tag. */
static void write_account(struct octets *output, const struct options *options, uint64_t number, const char *side) {
    char name[48];
    (void)snprintf(name, sizeof name, options->in_one_slot ? "%s:{%" PRIu64 "}" : "%s:%" PRIu64, side, number);
    write_word(output, name);
}

static void write_transfer(struct octets *output, const struct options *options, uint64_t number) {
    begin_command(output, "DECRBY", 2);
    write_account(output, options, number, "from");
    write_word(output, "5");
    begin_command(output, "INCRBY", 2);
    write_account(output, options, number, "to");
    write_word(output, "5");
}

static void write_pairs(struct octets *output, const struct options *options, uint64_t seed, const char *value) {
    for (uint64_t i = 0; i < options->elements; i++) {
        char key[KEY_BYTES];
        key_write(key, random_next(&seed) % options->keys);
        if (options->mix == MIX_MULTI_SET) {
            begin_command(output, "SET", 2);
        }
        octets_append_bulk(output, key, KEY_BYTES);
        octets_append_bulk(output, value, options->value_bytes);
    }
}

unsigned transactions_write(struct octets *output, const struct options *options, uint64_t number, const char *value) {
    if (options->mix == MIX_MSET) {
        begin_command(output, "MSET", 2 * options->elements);
        write_pairs(output, options, number, value);
        return 1;
    }
    if (options->mix == MIX_TRANSFER_SCRIPT) {
        begin_command(output, "EVAL", 4);
        write_word(output, transfer_script);
        write_word(output, "2");
        write_account(output, options, number, "from");
        write_account(output, options, number, "to");
        return 1;
    }
    begin_command(output, "MULTI", 0);
    if (options->mix == MIX_TRANSFER) {
        write_transfer(output, options, number);
    } else {
        write_pairs(output, options, number, value);
    }
    begin_command(output, "EXEC", 0);
    return 2 + (options->mix == MIX_TRANSFER ? 2 : (unsigned)options->elements);
}
