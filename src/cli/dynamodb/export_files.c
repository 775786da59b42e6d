#include "cli/dynamodb/export_files.h"

#include "base/text/ascii.h"
#include "base/text/base64url.h"
#include "base/ensure.h"
#include "server/config/encoding.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdarg.h>
#include <stdio.h>
#include <zlib.h>

enum { READ_BYTES = 64 * 1024 };

const char *arena_printf(struct arena *arena, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    const size_t size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    char *text = arena_take(arena, size);
    va_start(arguments, format);
    (void)vsnprintf(text, size, format, arguments);
    va_end(arguments);
    return text;
}

/* ---- checksums ---- */

static struct view hex_of(struct view bytes, struct arena *arena) {
    char *text = arena_take(arena, 2 * bytes.size);
    hex_encode(bytes, text);
    return view_of(text, 2 * bytes.size);
}

bool file_md5(struct job *job, const char *path, struct arena *arena, struct file_md5 *ret_md5) {
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return job_fail(job, "cannot read %s: %s", path, strerror(errno));
    }
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    ENSURE(context != NULL);
    bool is_hashed = EVP_DigestInit_ex(context, EVP_md5(), NULL) == 1;
    uint8_t bytes[READ_BYTES];
    unsigned size = 0;
    while (is_hashed && feof(file) == 0 && ferror(file) == 0) {
        is_hashed = EVP_DigestUpdate(context, bytes, fread(bytes, 1, sizeof(bytes), file)) == 1;
    }
    if (ferror(file) != 0) {
        job_fail(job, "cannot read %s: %s", path, strerror(errno));
    } else if (!is_hashed || EVP_DigestFinal_ex(context, bytes, &size) != 1) {
        job_fail(job, "the checksums of an export need MD5, which OpenSSL does not provide on this machine");
    }
    *ret_md5 = (struct file_md5){.base64 = base64_encode(view_of(bytes, size), arena),
                                 .hex = hex_of(view_of(bytes, size), arena)};
    EVP_MD_CTX_free(context);
    (void)fclose(file);
    return job_ok(job);
}

/* ---- unknown files ---- */

bool file_may_have_items(const char *path) {
    static const char *const signs[] = {
        "\"Item\"",       "\"Items\"",         "\"Keys\"", "\"NewImage\"", "\"OldImage\"",
        "\"PutRequest\"", "\"DeleteRequest\"", "\"S\":",   "\"N\":",       "\"B\":"};
    char bytes[2048];
    gzFile file = gzopen(path, "rbe");
    if (file == NULL) {
        return true;
    }
    const int size = gzread(file, bytes, sizeof(bytes));
    (void)gzclose(file);
    if (size < 0) {
        return true;
    }
    struct buffer text = {0};
    (void)encoding_read(view_of(bytes, (size_t)size), &text);
    buffer_append_byte(&text, '\0');
    const char *start = (const char *)buffer_view(&text).data;
    const char first = start[strspn(start, " \t\r\n[")];
    bool may_have_items = false;
    for (size_t i = 0; first == '{' && i < sizeof(signs) / sizeof(signs[0]); i++) {
        may_have_items = may_have_items || strstr(start, signs[i]) != NULL;
    }
    buffer_release(&text);
    return may_have_items;
}
