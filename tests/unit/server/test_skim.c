#include "server/network/skim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FOUND_SIZE = 128 };

/* The first words of the requests in the text, which comes in pieces of so many bytes; "!" at what is none, and "~" at
 * the end if there is a part of another. */
static void skim(const char *text, size_t piece, char found[FOUND_SIZE]) {
    struct skim skim = {0};
    size_t size = strlen(text);
    found[0] = '\0';
    for (size_t at = 0; at < size; at += piece) {
        char *copy = malloc(piece); /* so that a sanitizer sees who reads behind its end */
        assert_non_null(copy);
        size_t count = size - at < piece ? size - at : piece;
        memcpy(copy, text + at, count);
        struct view bytes = view_of(copy, count);
        enum skim_status status;
        while ((status = skim_read(&skim, &bytes)) == SKIM_REQUEST) {
            size_t used = strlen(found);
            (void)snprintf(found + used, FOUND_SIZE - used, "%s ", skim.word);
        }
        free(copy);
        if (status == SKIM_CORRUPT) {
            strncat(found, "!", FOUND_SIZE - strlen(found) - 1);
            return;
        }
    }
    strncat(found, skim_is_between(&skim) ? "" : "~", FOUND_SIZE - strlen(found) - 1);
}

static void finds_the_first_words_however_bytes_come(void **state) {
    static const char *const cases[][2] = {
        {"PING\r\n", "PING "},
        {"ping\n\r\n\nGet  key\r\n", "PING GET "},
        {"*1\r\n$4\r\nPING\r\n*2\r\n$4\r\ninfo\r\n$3\r\nall\r\n", "PING INFO "},
        {"*3\r\n$3\r\nSET\r\n$8\r\n*1\r\n$4\r\n\r\n$0\r\n\r\nQUIT\r\n", "SET QUIT "},
        {"*0\r\n*1\r\n$0\r\n\r\n", " "},
        {"*1\r\n$20\r\nabcdefghijklmnopqrst\r\n", "ABCDEFGHIJKLMNO "},
        {"a-very-long-word-in-a-line and more\r\n", "A-VERY-LONG-WOR "},
        {"*2\r\n$3\r\nGET\r\n", "~"},
        {"PIN", "~"},
        {"*1\r\n$4\r\nPING\r", "~"},
        {"*x\r\n", "!"},
        {"*-1\r\n", "!"},
        {"*1\r\nPING\r\n", "!"},
        {"*1\r\n$99999999999\r\n", "!"},
        {"*2000000\r\n", "!"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (size_t piece = 1; piece <= strlen(cases[i][0]); piece++) {
            char found[FOUND_SIZE];
            skim(cases[i][0], piece, found);
            assert_string_equal(found, cases[i][1]);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(finds_the_first_words_however_bytes_come)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
