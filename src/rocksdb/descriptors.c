#include "rocksdb/descriptors.h"

#include "base/heap.h"
#include "base/list.h"
#include "base/view.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHUNK_SLOTS = 1024, CHUNKS_MAX = 8192, DEFAULT_LIMIT_PARTS = 4, CLOSED = -1 };

struct slot {
    struct list_node link; /* in `open` while it has a descriptor, in `unused` while it has no file */
    atomic_int descriptor;
    atomic_uint pins;
    atomic_bool was_read; /* since the last search for a descriptor to close */
    int handle;
    struct file_id file;
    ino_t inode;
    char *path;
};

/* Slots never move, so a read finds its slot without the mutex. No system call that can block runs under the mutex. */
static struct {
    pthread_mutex_t mutex;
    struct list open;
    struct list unused;
    uint64_t open_count;
    uint64_t limit;
    int slot_count;
} pool = {.mutex = PTHREAD_MUTEX_INITIALIZER,
          .open = {{&pool.open.head, &pool.open.head}},
          .unused = {{&pool.unused.head, &pool.unused.head}}};
static struct slot *chunks[CHUNKS_MAX];

struct file_id file_id_of_path(const char *path) {
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    const char *ending = name + strspn(name, "0123456789");
    const bool is_blob = strcmp(ending, ".blob") == 0;
    return is_blob || strcmp(ending, ".sst") == 0 ? (struct file_id){strtoull(name, NULL, 10), is_blob}
                                                  : (struct file_id){0};
}

void descriptors_set_limit(uint64_t count) {
    pthread_mutex_lock(&pool.mutex);
    pool.limit = count;
    pthread_mutex_unlock(&pool.mutex);
}

static struct slot *slot_of(int handle) {
    const unsigned index = (unsigned)(handle - DESCRIPTORS_FIRST_HANDLE);
    return &chunks[index / CHUNK_SLOTS][index % CHUNK_SLOTS];
}

/* The mutex is held. Returns the descriptor for the caller to close, or CLOSED if a read is using it. A reader pins
 * before it loads the descriptor, so either this function sees the pin or the reader sees no descriptor. */
static int take_descriptor(struct slot *slot) {
    const int descriptor = atomic_exchange(&slot->descriptor, CLOSED);
    if (descriptor == CLOSED || atomic_load(&slot->pins) > 0) {
        atomic_store(&slot->descriptor, descriptor);
        return CLOSED;
    }
    list_remove(&slot->link);
    pool.open_count--;
    return descriptor;
}

static bool unlock_and_close(int descriptor) {
    pthread_mutex_unlock(&pool.mutex);
    if (descriptor != CLOSED) {
        (void)close(descriptor);
    }
    return descriptor != CLOSED;
}

/* Closes one descriptor that the clock algorithm chooses, if the pool is at its limit or `is_forced`. */
static bool evict(bool is_forced) {
    struct rlimit process;
    int descriptor = CLOSED;
    pthread_mutex_lock(&pool.mutex);
    if (pool.limit == 0 && getrlimit(RLIMIT_NOFILE, &process) == 0) {
        pool.limit = process.rlim_cur / DEFAULT_LIMIT_PARTS;
    }
    uint64_t steps = is_forced || pool.open_count >= pool.limit ? 2 * pool.open_count : 0;
    for (; steps > 0 && descriptor == CLOSED; steps--) {
        struct slot *slot = CONTAINER_OF(list_take_first(&pool.open), struct slot, link);
        list_push_back(&pool.open, &slot->link);
        descriptor = atomic_exchange(&slot->was_read, false) ? CLOSED : take_descriptor(slot);
    }
    return unlock_and_close(descriptor);
}

static int open_within_limit(const char *path, ino_t *ret_inode) {
    while (evict(false)) {
    }
    int descriptor = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    while (descriptor < 0 && errno == EMFILE && evict(true)) {
        descriptor = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    }
    struct stat status;
    if (descriptor >= 0) {
        *ret_inode = fstat(descriptor, &status) == 0 ? status.st_ino : 0;
        (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM); /* RocksDB does its own read-ahead */
    }
    return descriptor;
}

/* The mutex is held. */
static void give_descriptor(struct slot *slot, int descriptor) {
    atomic_store(&slot->descriptor, descriptor);
    list_push_back(&pool.open, &slot->link);
    pool.open_count++;
}

/* The mutex is held. RocksDB keeps at most four million files open, which is half of the slots. */
static struct slot *take_slot(void) {
    if (!list_empty(&pool.unused)) {
        return CONTAINER_OF(list_take_first(&pool.unused), struct slot, link);
    }
    ENSURE(pool.slot_count < CHUNKS_MAX * CHUNK_SLOTS);
    if (pool.slot_count % CHUNK_SLOTS == 0) {
        chunks[pool.slot_count / CHUNK_SLOTS] = heap_take_zeroed(CHUNK_SLOTS * sizeof(struct slot));
    }
    const int handle = DESCRIPTORS_FIRST_HANDLE + pool.slot_count++;
    struct slot *slot = slot_of(handle);
    slot->handle = handle;
    return slot;
}

int descriptors_open(const char *path) {
    ino_t inode = 0;
    const int descriptor = open_within_limit(path, &inode);
    if (descriptor < 0) {
        return -1;
    }
    pthread_mutex_lock(&pool.mutex);
    struct slot *slot = take_slot();
    slot->file = file_id_of_path(path);
    slot->inode = inode;
    slot->path = memcpy(heap_take(strlen(path) + 1), path, strlen(path) + 1);
    give_descriptor(slot, descriptor);
    pthread_mutex_unlock(&pool.mutex);
    return slot->handle;
}

void descriptors_close(int handle) {
    pthread_mutex_lock(&pool.mutex);
    struct slot *slot = slot_of(handle);
    ENSURE(slot->path != NULL && atomic_load(&slot->pins) == 0);
    const int descriptor = take_descriptor(slot);
    heap_give(slot->path);
    slot->path = NULL;
    list_push_back(&pool.unused, &slot->link);
    (void)unlock_and_close(descriptor);
}

struct file_id descriptors_file(int handle) {
    return slot_of(handle)->file;
}

const char *descriptors_path(int handle) {
    return slot_of(handle)->path;
}

/* The slot is pinned. Another thread may be reopening the file too. */
static int reopen(struct slot *slot) {
    ino_t inode = 0;
    const int opened = open_within_limit(slot->path, &inode);
    const int error = opened < 0 ? errno : ESTALE;
    pthread_mutex_lock(&pool.mutex);
    if (opened >= 0 && inode == slot->inode && atomic_load(&slot->descriptor) == CLOSED) {
        give_descriptor(slot, opened);
    }
    const int descriptor = atomic_load(&slot->descriptor);
    (void)unlock_and_close(descriptor == opened ? CLOSED : opened);
    errno = error;
    return descriptor;
}

int descriptors_pin(int handle, bool may_wait) {
    struct slot *slot = slot_of(handle);
    atomic_fetch_add(&slot->pins, 1);
    atomic_store_explicit(&slot->was_read, true, memory_order_relaxed);
    int descriptor = atomic_load(&slot->descriptor);
    if (descriptor == CLOSED) {
        errno = EAGAIN;
        descriptor = may_wait ? reopen(slot) : CLOSED;
    }
    if (descriptor == CLOSED) {
        descriptors_unpin(handle);
    }
    return descriptor;
}

void descriptors_unpin(int handle) {
    atomic_fetch_sub(&slot_of(handle)->pins, 1);
}

/* Another database can have a file with the same number. That file is merely reopened by its next read. */
void descriptors_note_deleted(struct file_id file) {
    int descriptor = CLOSED;
    do {
        descriptor = CLOSED;
        pthread_mutex_lock(&pool.mutex);
        LIST_FOR_EACH (struct slot, slot, link, &pool.open) {
            descriptor = slot->file.number == file.number ? take_descriptor(slot) : CLOSED;
            if (descriptor != CLOSED) {
                break;
            }
        }
    } while (unlock_and_close(descriptor));
}
