#include "server/storage/folder.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>

#include <cmocka.h>

/* Without file descriptors, an attempt to open the parent shows as a failure. */
static void every_form_of_path_has_a_parent_to_sync(void **state) {
    (void)state;
    static const char *const paths[] = {"dump.rdb", "./dump.rdb", "/dump.rdb", "backups/"};
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}), 0);
        const int error = folder_sync_parent(paths[i]) ? 0 : errno;
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
        assert_int_equal(error, EMFILE);
    }
    assert_true(folder_sync_parent("backups/") && folder_make_parent("dump.rdb"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_of_path_has_a_parent_to_sync),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
