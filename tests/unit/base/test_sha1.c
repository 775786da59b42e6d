#include "base/hashing/sha1.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void assert_digest(struct view text, const char *digest) {
    char name[SHA1_TEXT_BYTES];
    sha1_text(text, name);
    assert_memory_equal(name, digest, sizeof(name));
}

/* FIPS 180's examples, and sizes around the ends of blocks. */
static void test_known_texts(void **state) {
    (void)state;
    uint8_t letters[130];
    memset(letters, 'a', sizeof(letters));
    assert_digest(view_of(NULL, 0), "da39a3ee5e6b4b0d3255bfef95601890afd80709");
    assert_digest(VIEW("abc"), "a9993e364706816aba3e25717850c26c9cd0d89d");
    assert_digest(VIEW("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq"),
                  "84983e441c3bd26ebaae4aa1f95129e5e54670f1");
    assert_digest(view_of(letters, 55), "c1c8bbdc22796e28c0e15163d20899b65621d65a");
    assert_digest(view_of(letters, 56), "c2db330f6083854c99d4b5bfb6e8f29f201be699");
    assert_digest(view_of(letters, 63), "03f09f5b158a7a8cdad920bddc29b81c18a551f5");
    assert_digest(view_of(letters, 64), "0098ba824b5c16427bd7a1122a5a442a25ec644d");
    assert_digest(view_of(letters, 65), "11655326c708d70319be2610e8a57d9a5b959d3b");
    assert_digest(view_of(letters, 119), "ee971065aaa017e0632a8ca6c77bb3bf8b1dfc56");
    assert_digest(view_of(letters, 120), "f34c1488385346a55709ba056ddd08280dd4c6d6");
    assert_digest(view_of(letters, 130), "e1cd437ec3e8a60db34e1d150a4fc73882d83b41");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_known_texts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
