/* Reads the keys of one table or blob file. RocksDB's C API shows only the newest record of each key, and so cannot say
 * what else a file holds.
 *
 * Checksums are not verified. A wrong key can therefore spoil an estimate, and must never decide what is deleted. */
#ifndef GRAMME_ROCKSDB_SPACE_FILE_KEYS_H
#define GRAMME_ROCKSDB_SPACE_FILE_KEYS_H

#include "base/buffer.h"

enum { FILE_KEYS_ALL = 0 };

/* Appends keys to `keys`, each as by write_sized(): all of them, or those of the records at `samples` offsets that are
 * spread over the file. A record's chance of being sampled is proportional to its size, and a large one can be sampled
 * several times. Returns false if the file cannot be read to its end, or is a table of another format than 5. */
bool file_keys_read(int descriptor, bool is_blob, uint32_t samples, struct buffer *keys);

/* Replaces the contents of `block`. Returns false if the method is unknown or the bytes are malformed. */
bool table_block_decompress(uint8_t method, struct view stored, struct buffer *block);

#endif
