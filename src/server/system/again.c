#include "server/system/again.h"

#include "base/buffer.h"
#include "rocksdb/small_file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void start_again(void) {
    struct buffer words = {0};
    (void)small_file_read("/proc/self", "cmdline", &words); /* each word ends with a zero */
    size_t size = buffer_size(&words);
    char **list = calloc(size + 1, sizeof(*list));
    ENSURE(list != NULL);
    size_t count = 0;
    for (size_t at = 0; at < size; at += strlen((char *)words.data + at) + 1) {
        list[count++] = (char *)words.data + at;
    }
    if (count > 0) {
        (void)execv("/proc/self/exe", list);
    }
    free(list);
    buffer_release(&words);
}
