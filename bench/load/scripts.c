#include "load/scripts.h"

#include "load/value.h"

#include <string.h>

static const char unlock[] =
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
static const char limit[] = "local n = redis.call('incr', KEYS[1]) "
                            "if n == 1 then redis.call('pexpire', KEYS[1], ARGV[1]) end return n";

static void write_key(struct octets *output, const char *prefix, uint64_t number) {
    char key[KEY_BYTES];
    key_write(key, number);
    memcpy(key, prefix, 4);
    octets_append_bulk(output, key, KEY_BYTES);
}

static void write_script(struct octets *output, const char *text, const char *prefix, uint64_t key,
                         const char *argument) {
    octets_append_command(output, 5);
    octets_append_bulk(output, "EVAL", 4);
    octets_append_bulk(output, text, strlen(text));
    octets_append_bulk(output, "1", 1);
    write_key(output, prefix, key);
    octets_append_bulk(output, argument, strlen(argument));
}

void scripts_write(struct octets *output, const struct operation *operation) {
    switch (operation->command) {
    case COMMAND_LOCK:
        octets_append_command(output, 6);
        octets_append_bulk(output, "SET", 3);
        write_key(output, "lock", operation->client);
        octets_append_bulk(output, "mine", 4);
        octets_append_bulk(output, "NX", 2);
        octets_append_bulk(output, "PX", 2);
        octets_append_bulk(output, "30000", 5);
        return;
    case COMMAND_UNLOCK:
        write_script(output, unlock, "lock", operation->client, "mine");
        return;
    case COMMAND_LIMIT:
        write_script(output, limit, "rate", operation->key, "60000");
        return;
    case COMMAND_SET:
    case COMMAND_GET:
    case COMMAND_MGET:
    case COMMAND_DEL:
    case COMMAND_INCR:
    case COMMAND_HSET:
    case COMMAND_HGET:
    case COMMAND_SADD:
    case COMMAND_SREM:
    case COMMAND_ZADD:
    case COMMAND_ZRANK:
    case COMMAND_ZRANGE:
    case COMMAND_XADD:
    case COMMAND_LPUSH:
    case COMMAND_BRPOP:
    case COMMAND_PUSH:
    case COMMAND_POP:
    case COMMAND_TRANSACTION:
        return;
    }
}
