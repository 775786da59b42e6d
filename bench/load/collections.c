#include "load/collections.h"

#include "load/value.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char queue[] = "queue";

/* The command and the collection. Names have four letters, and so have prefixes. */
static void write_head(struct octets *output, unsigned arguments, const char *name, const char *prefix,
                       uint64_t collection) {
    char key[KEY_BYTES];
    key_write(key, collection);
    memcpy(key, prefix, 4);
    octets_append_command(output, arguments);
    octets_append_bulk(output, name, strlen(name));
    octets_append_bulk(output, key, KEY_BYTES);
}

static void write_element(struct octets *output, uint64_t number) {
    char name[32];
    int size = snprintf(name, sizeof name, "element:%" PRIu64, number);
    octets_append_bulk(output, name, (size_t)size);
}

static void write_number(struct octets *output, uint64_t number) {
    char text[24];
    int digits = snprintf(text, sizeof text, "%" PRIu64, number);
    octets_append_bulk(output, text, (size_t)digits);
}

static void write_zrange(struct octets *output, uint64_t collection) {
    write_head(output, 5, "ZRANGE", "zset", collection);
    write_number(output, 0);
    write_number(output, 9);
    octets_append_bulk(output, "REV", 3);
}

static void write_xadd(struct octets *output, uint64_t collection, uint64_t entries, const char *value,
                       size_t value_bytes) {
    write_head(output, 7, "XADD", "strm", collection);
    octets_append_bulk(output, "MAXLEN", 6);
    write_number(output, entries);
    octets_append_bulk(output, "*", 1);
    octets_append_bulk(output, "field", 5);
    octets_append_bulk(output, value, value_bytes);
}

void collections_write(struct octets *output, const struct operation *operation, uint64_t elements, const char *value,
                       size_t value_bytes) {
    uint64_t collection = operation->key / elements;
    uint64_t element = operation->key % elements;
    switch (operation->command) {
    case COMMAND_HSET:
        write_head(output, 4, "HSET", "hash", collection);
        write_element(output, element);
        octets_append_bulk(output, value, value_bytes);
        return;
    case COMMAND_HGET:
        write_head(output, 3, "HGET", "hash", collection);
        write_element(output, element);
        return;
    case COMMAND_SADD:
    case COMMAND_SREM:
        write_head(output, 3, operation->command == COMMAND_SADD ? "SADD" : "SREM", "sets", collection);
        write_element(output, element);
        return;
    case COMMAND_ZADD:
        write_head(output, 4, "ZADD", "zset", collection);
        write_number(output, operation->sent_ns); /* an unchanged score would cost less */
        write_element(output, element);
        return;
    case COMMAND_ZRANK:
        write_head(output, 3, "ZRANK", "zset", collection);
        write_element(output, element);
        return;
    case COMMAND_ZRANGE:
        write_zrange(output, collection);
        return;
    case COMMAND_XADD:
        write_xadd(output, collection, elements, value, value_bytes);
        return;
    case COMMAND_PUSH:
        write_head(output, 3, "LPUSH", "list", collection);
        octets_append_bulk(output, value, value_bytes);
        return;
    case COMMAND_POP:
        write_head(output, 2, "RPOP", "list", collection);
        return;
    case COMMAND_LPUSH:
        octets_append_command(output, 3);
        octets_append_bulk(output, "LPUSH", 5);
        octets_append_bulk(output, queue, sizeof queue - 1);
        octets_append_bulk(output, value, value_bytes);
        return;
    case COMMAND_BRPOP:
        /* Not for long: those that wait when the pushing ends must end too. */
        octets_append_command(output, 3);
        octets_append_bulk(output, "BRPOP", 5);
        octets_append_bulk(output, queue, sizeof queue - 1);
        octets_append_bulk(output, "0.1", 3);
        return;
    case COMMAND_SET:
    case COMMAND_GET:
    case COMMAND_MGET:
    case COMMAND_DEL:
    case COMMAND_INCR:
    case COMMAND_LOCK:
    case COMMAND_UNLOCK:
    case COMMAND_LIMIT:
    case COMMAND_TRANSACTION:
        return;
    }
}
