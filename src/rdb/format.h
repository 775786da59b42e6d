/* The constants of RDB, the format of Redis' snapshots and of DUMP. Source: rdb.h in Redis and in Valkey. */
#ifndef GRAMME_RDB_FORMAT_H
#define GRAMME_RDB_FORMAT_H

enum {
    RDB_VERSION_REDIS_5 = 9,
    RDB_VERSION_REDIS_7 = 10,
    RDB_VERSION_REDIS_7_4 = 12,
    RDB_VERSION_REDIS_8_8 = 14,
    RDB_VERSION_VALKEY_9 = 80, /* from here on, the types above 21 have other meanings than in Redis */
};

enum rdb_type {
    RDB_TYPE_STRING = 0,
    RDB_TYPE_LIST = 1,
    RDB_TYPE_SET = 2,
    RDB_TYPE_SORTED_SET_TEXT = 3,
    RDB_TYPE_HASH = 4,
    RDB_TYPE_SORTED_SET = 5,
    RDB_TYPE_MODULE = 7,
    RDB_TYPE_HASH_ZIPMAP = 9,
    RDB_TYPE_LIST_ZIPLIST = 10,
    RDB_TYPE_SET_INTSET = 11,
    RDB_TYPE_SORTED_SET_ZIPLIST = 12,
    RDB_TYPE_HASH_ZIPLIST = 13,
    RDB_TYPE_LIST_ZIPLISTS = 14,
    RDB_TYPE_STREAM = 15,
    RDB_TYPE_HASH_LISTPACK = 16,
    RDB_TYPE_SORTED_SET_LISTPACK = 17,
    RDB_TYPE_LIST_LISTPACKS = 18,
    RDB_TYPE_STREAM_COUNTERS = 19, /* each type of stream adds to the one before it */
    RDB_TYPE_SET_LISTPACK = 20,
    RDB_TYPE_STREAM_ACTIVE_TIMES = 21,
    RDB_TYPE_HASH_TTLS_PREVIEW = 22,
    RDB_TYPE_HASH_LISTPACK_TTLS_PREVIEW = 23,
    RDB_TYPE_HASH_TTLS = 24,
    RDB_TYPE_HASH_LISTPACK_TTLS = 25,
    RDB_TYPE_STREAM_PRODUCERS = 26,
    RDB_TYPE_STREAM_RELEASED = 27,
    RDB_TYPE_ARRAY = 28,
    RDB_TYPE_VALKEY_HASH_TTLS = 22,
};

enum rdb_opcode {
    RDB_OPCODE_ENTERPRISE_LRU = 107, /* only in Redis Enterprise */
    RDB_OPCODE_KEY_METADATA = 243,   /* in Valkey: slots that are being imported */
    RDB_OPCODE_SLOT_SIZES = 244,
    RDB_OPCODE_FUNCTIONS = 245,
    RDB_OPCODE_MODULE_DATA = 247,
    RDB_OPCODE_IDLE_TIME = 248,
    RDB_OPCODE_FREQUENCY = 249,
    RDB_OPCODE_PROPERTY = 250,
    RDB_OPCODE_DATABASE_SIZES = 251,
    RDB_OPCODE_EXPIRY_MS = 252,
    RDB_OPCODE_EXPIRY_SECONDS = 253,
    RDB_OPCODE_DATABASE = 254,
    RDB_OPCODE_END = 255,
};

/* The first byte of a length or a string. Smaller values are a length themselves. */
enum {
    RDB_LENGTH_14_BITS = 0x40,
    RDB_LENGTH_32_BITS = 0x80,
    RDB_LENGTH_64_BITS = 0x81,
    RDB_STRING_INT8 = 0xC0,
    RDB_STRING_INT16 = 0xC1,
    RDB_STRING_INT32 = 0xC2,
    RDB_STRING_LZF = 0xC3,
};

/* Redis refuses a field that expires later. Valkey does not. */
#define RDB_FIELD_EXPIRY_MS_MAX ((1ULL << 46) - 1)

enum { RDB_ENTRY_DELETED = 1, RDB_ENTRY_SAME_FIELDS = 2 };
enum { RDB_HEADER_BYTES = 9, RDB_ID_BYTES = 16, RDB_CHECKSUM_BYTES = 8 };
/* A snapshot of unknown size that is sent to a replica ends with a random mark. */
enum { RDB_END_MARK_BYTES = 40 };

#endif
