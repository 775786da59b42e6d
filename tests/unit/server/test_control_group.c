#include "server/system/control_group.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static int make_root(void **state) {
    *state = strdup("/tmp/gramme-cgroup-XXXXXX");
    return *state != NULL && mkdtemp(*state) != NULL ? 0 : -1;
}

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *place) {
    (void)about;
    (void)kind;
    (void)place;
    return remove(path);
}

static int remove_root(void **state) {
    int status = nftw(*state, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    free(*state);
    return status;
}

static void write_file(const char *root, const char *name, const char *text) {
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", root, name);
    for (char *slash = strchr(path + strlen(root), '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void test_v2_uses_the_tightest_limit_of_a_group_and_its_ancestors(void **state) {
    const char *root = *state;
    assert_int_equal(control_group_processors(root), UINT64_MAX);
    write_file(root, "proc/self/cgroup", "0::/system.slice/gramme.service\n");
    write_file(root, "sys/fs/cgroup/system.slice/gramme.service/cpu.max", "max 100000\n");
    write_file(root, "sys/fs/cgroup/system.slice/gramme.service/memory.max", "max\n");
    assert_int_equal(control_group_processors(root), UINT64_MAX);
    assert_int_equal(control_group_memory_bytes(root), UINT64_MAX);
    write_file(root, "sys/fs/cgroup/system.slice/cpu.max", "250000 100000\n");
    assert_int_equal(control_group_processors(root), 3);
    write_file(root, "sys/fs/cgroup/system.slice/gramme.service/cpu.max", "10000 100000\n");
    write_file(root, "sys/fs/cgroup/system.slice/gramme.service/memory.max", "1073741824\n");
    assert_int_equal(control_group_processors(root), 1);
    assert_int_equal(control_group_memory_bytes(root), 1073741824);
    write_file(root, "sys/fs/cgroup/system.slice/gramme.service/memory.high", "536870912\n");
    assert_int_equal(control_group_memory_bytes(root), 536870912);
}

static void test_v2_in_a_container(void **state) {
    const char *root = *state;
    write_file(root, "proc/self/cgroup", "0::/\n");
    write_file(root, "sys/fs/cgroup/cpu.max", "200000 100000\n");
    assert_int_equal(control_group_processors(root), 2);
}

static void test_v1_in_a_container(void **state) {
    const char *root = *state;
    write_file(root, "proc/self/cgroup", "5:cpuset:/other\n4:cpuacct,cpu:/docker/1\n3:memory:/docker/1\n0::/\n");
    write_file(root, "sys/fs/cgroup/cpu/other/cpu.cfs_quota_us", "50000\n");
    write_file(root, "sys/fs/cgroup/cpu/other/cpu.cfs_period_us", "50000\n");
    write_file(root, "sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
    write_file(root, "sys/fs/cgroup/cpu/cpu.cfs_period_us", "50000\n");
    assert_int_equal(control_group_processors(root), UINT64_MAX);
    write_file(root, "sys/fs/cgroup/cpu/cpu.cfs_quota_us", "200000\n");
    write_file(root, "sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n");
    assert_int_equal(control_group_processors(root), 4);
    assert_int_equal(control_group_memory_bytes(root), 536870912);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_v2_uses_the_tightest_limit_of_a_group_and_its_ancestors, make_root,
                                        remove_root),
        cmocka_unit_test_setup_teardown(test_v2_in_a_container, make_root, remove_root),
        cmocka_unit_test_setup_teardown(test_v1_in_a_container, make_root, remove_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
