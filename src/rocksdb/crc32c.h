/* The checksum of RocksDB's logs, MANIFEST and blob files. */
#ifndef GRAMME_ROCKSDB_CRC32C_H
#define GRAMME_ROCKSDB_CRC32C_H

#include "base/view.h"

/* `crc` is that of the preceding bytes, or 0. */
uint32_t crc32c_extend(uint32_t crc, struct view bytes);
/* RocksDB stores a checksum rotated and shifted, so that a log within a log is not mistaken for one. */
uint32_t crc32c_masked(uint32_t crc);

#endif
