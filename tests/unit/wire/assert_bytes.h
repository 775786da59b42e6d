/* For tests of layouts. */
#ifndef GRAMME_TESTS_UNIT_WIRE_ASSERT_BYTES_H
#define GRAMME_TESTS_UNIT_WIRE_ASSERT_BYTES_H

#include "base/buffer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* A small number as a u64, and one that no index or id may reach as a varint. */
#define U64(byte)         byte "\0\0\0\0\0\0\0"
#define VARINT_2_POWER_63 "\x80\x80\x80\x80\x80\x80\x80\x80\x80\1"

/* Releases the buffer. */
static inline void assert_bytes(struct buffer *bytes, struct view expected) {
    assert_int_equal(buffer_size(bytes), expected.size);
    assert_memory_equal(buffer_view(bytes).data, expected.data, expected.size);
    buffer_release(bytes);
}

#endif
