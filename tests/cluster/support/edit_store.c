/* Changes a stopped node's store behind its back: edit_store FOLDER [flip|remove|flip-metadata|remove-metadata KEY]...
 * A flipped record has one bit of its value turned over; a removed one is gone. Prints how many bytes each had.
 * `flip-node TEXT` and `remove-node TEXT` change the first tree node that contains the text. */
#define _GNU_SOURCE
#include <rocksdb/c.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FAMILIES_MOST = 16, PLACE_BYTES = 10, FIRST_NODE_BYTE = 0x40 };

static void check(const char *error) {
    if (error != NULL) {
        fprintf(stderr, "edit_store: %s\n", error);
        exit(1);
    }
}

/* Objects rest under their place and key. */
static void edit(rocksdb_t *database, rocksdb_column_family_handle_t *objects, size_t place_bytes, const char *what,
                 const char *key) {
    rocksdb_readoptions_t *reading = rocksdb_readoptions_create();
    rocksdb_writeoptions_t *writing = rocksdb_writeoptions_create();
    rocksdb_iterator_t *at = rocksdb_create_iterator_cf(database, reading, objects);
    char *error = NULL;
    size_t size = 0;
    for (rocksdb_iter_seek_to_first(at); rocksdb_iter_valid(at); rocksdb_iter_next(at)) {
        size_t place_size;
        const char *place = rocksdb_iter_key(at, &place_size);
        size_t value_size;
        const char *value = rocksdb_iter_value(at, &value_size);
        bool is_wanted =
            strstr(what, "-node") != NULL
                ? place[0] >= FIRST_NODE_BYTE && memmem(value, value_size, key, strlen(key)) != NULL
                : place_size == place_bytes + strlen(key) && memcmp(place + place_bytes, key, strlen(key)) == 0;
        if (!is_wanted) {
            continue;
        }
        size = value_size;
        char *changed = malloc(size);
        memcpy(changed, value, size);
        changed[size / 2] ^= 4;
        if (strncmp(what, "remove", 6) == 0) {
            rocksdb_delete_cf(database, writing, objects, place, place_size, &error);
        } else {
            rocksdb_put_cf(database, writing, objects, place, place_size, changed, size, &error);
        }
        check(error);
        free(changed);
        break;
    }
    printf("%zu\n", size);
    rocksdb_iter_destroy(at);
    rocksdb_readoptions_destroy(reading);
    rocksdb_writeoptions_destroy(writing);
}

static rocksdb_column_family_handle_t *family_named(const char *name, char **names, size_t count,
                                                    rocksdb_column_family_handle_t **families) {
    size_t index = 0;
    while (index < count && strcmp(names[index], name) != 0) {
        index++;
    }
    check(index == count ? "no such family" : NULL);
    return families[index];
}

int main(int argc, char **argv) {
    rocksdb_options_t *options = rocksdb_options_create();
    const rocksdb_options_t *family_options[FAMILIES_MOST];
    rocksdb_column_family_handle_t *families[FAMILIES_MOST];
    char *error = NULL;
    size_t count = 0;
    char **names = rocksdb_list_column_families(options, argv[1], &count, &error);
    check(error);
    check(count > FAMILIES_MOST ? "too many families" : NULL);
    for (size_t index = 0; index < count; index++) {
        family_options[index] = options;
    }
    rocksdb_t *database = rocksdb_open_column_families(options, argv[1], (int)count, (const char *const *)names,
                                                       family_options, families, &error);
    check(error);
    for (int index = 2; index + 1 < argc; index += 2) {
        bool is_metadata = strstr(argv[index], "-metadata") != NULL;
        edit(database, family_named(is_metadata ? "metadata" : "objects", names, count, families),
             is_metadata ? 0 : PLACE_BYTES, argv[index], argv[index + 1]);
    }
    for (size_t index = 0; index < count; index++) {
        rocksdb_column_family_handle_destroy(families[index]);
    }
    rocksdb_close(database);
    rocksdb_list_column_families_destroy(names, count);
    rocksdb_options_destroy(options);
    return 0;
}
