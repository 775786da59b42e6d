/* Lets a shard read RocksDB's tables on its own thread without ever waiting for the disk.
 *
 * Most table reads find their block in the kernel's page cache, and handing them to another thread would cost several
 * times the read. RocksDB's C API can neither restrict a read to the page cache nor replace the file system. This
 * module therefore defines pread(), the only call with which RocksDB reads tables, and the dynamic linker prefers that
 * definition to the C library's. */
#ifndef GRAMME_ROCKSDB_PAGE_CACHE_H
#define GRAMME_ROCKSDB_PAGE_CACHE_H

#include <stdbool.h>

/* While this is on, the calling thread's pread() fails unless it is small and the page cache has all of its bytes. It
 * always fails on a file system that does not support RWF_NOWAIT. */
void page_cache_only(bool is_on);

#endif
