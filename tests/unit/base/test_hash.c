#include "base/hashing/hash.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_xxh3(void **state) {
    (void)state;
    assert_true(hash64(view_of(NULL, 0), 0) == UINT64_C(0x2d06800538d394c2));
    assert_true(hash64(VIEW("key"), 0) != hash64(VIEW("key"), 1));
    struct digest empty = hash128(view_of(NULL, 0));
    assert_true(digest_equal(empty, (struct digest){UINT64_C(0x6001c324468d497f), UINT64_C(0x99aa06d3014798d8)}));
    assert_false(digest_equal(empty, hash128(VIEW("x"))));
}

/* Of (i * 7 + i / 256) mod 256: what is stored and compared between nodes is the same on all processors. */
static const struct {
    size_t size;
    uint64_t seeded; /* by 42 */
    struct digest digest;
} long_vectors[] = {
    {240, UINT64_C(0x1a71cf2c4bb35242), {UINT64_C(0xd10beb4e0599e4b3), UINT64_C(0x89e3a0a2ee355d25)}},
    {241, UINT64_C(0x30aa8f89cc1dfbfc), {UINT64_C(0x541b19226f0052e8), UINT64_C(0x75f4da43f23cce5a)}},
    {1024, UINT64_C(0x2ad97bde93f9d618), {UINT64_C(0x71bee625238addb4), UINT64_C(0xa3da96fbd6887361)}},
    {16397, UINT64_C(0x1aa178bf1795de84), {UINT64_C(0x3d5fcd8b72a8bea3), UINT64_C(0xf963f2821590fc08)}},
};

static void test_xxh3_of_long_bytes(void **state) {
    (void)state;
    static uint8_t input[16397];
    for (size_t i = 0; i < sizeof(input); i++) {
        input[i] = (uint8_t)(i * 7 + i / 256);
    }
    for (size_t i = 0; i < sizeof(long_vectors) / sizeof(long_vectors[0]); i++) {
        struct view bytes = view_of(input, long_vectors[i].size);
        assert_true(hash64(bytes, 42) == long_vectors[i].seeded);
        assert_true(digest_equal(hash128(bytes), long_vectors[i].digest));
    }
}

static void test_crc16(void **state) {
    (void)state;
    assert_int_equal(crc16_xmodem(VIEW("123456789")), 0x31c3);
    assert_int_equal(crc16_xmodem(VIEW("")), 0);
    assert_int_equal(crc16_xmodem(VIEW("foo")) % 16384, 12182); /* CLUSTER KEYSLOT foo */
    assert_int_equal(crc16_xmodem(VIEW("key:000000001234")) % 16384, 16382);
}

/* SipHash-2-4-128 of 00, 01, 02, ... under the key 00 01 .. 0f: the authors' vectors. */
static const struct {
    size_t size;
    uint8_t tag[17];
} siphash_vectors[] = {
    {0, "\xa3\x81\x7f\x04\xba\x25\xa8\xe6\x6d\xf6\x72\x14\xc7\x55\x02\x93"},
    {1, "\xda\x87\xc1\xd8\x6b\x99\xaf\x44\x34\x76\x59\x11\x9b\x22\xfc\x45"},
    {2, "\x81\x77\x22\x8d\xa4\xa4\x5d\xc7\xfc\xa3\x8b\xde\xf6\x0a\xff\xe4"},
    {7, "\xa1\xf1\xeb\xbe\xd8\xdb\xc1\x53\xc0\xb8\x4a\xa6\x1f\xf0\x82\x39"},
    {8, "\x3b\x62\xa9\xba\x62\x58\xf5\x61\x0f\x83\xe2\x64\xf3\x14\x97\xb4"},
    {15, "\x54\x93\xe9\x99\x33\xb0\xa8\x11\x7e\x08\xec\x0f\x97\xcf\xc3\xd9"},
    {16, "\x6e\xe2\xa4\xca\x67\xb0\x54\xbb\xfd\x33\x15\xbf\x85\x23\x05\x77"},
    {63, "\x51\x50\xd1\x77\x2f\x50\x83\x4a\x50\x3e\x06\x9a\x97\x3f\xbd\x7c"},
};

static void test_siphash(void **state) {
    (void)state;
    struct secret secret;
    uint8_t input[64];
    for (size_t i = 0; i < sizeof(input); i++) {
        input[i] = (uint8_t)i;
    }
    memcpy(secret.bytes, input, sizeof(secret.bytes));
    for (size_t i = 0; i < sizeof(siphash_vectors) / sizeof(siphash_vectors[0]); i++) {
        uint8_t tag[16];
        siphash128(&secret, view_of(input, siphash_vectors[i].size), tag);
        assert_memory_equal(tag, siphash_vectors[i].tag, sizeof(tag));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_xxh3),
        cmocka_unit_test(test_xxh3_of_long_bytes),
        cmocka_unit_test(test_crc16),
        cmocka_unit_test(test_siphash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
