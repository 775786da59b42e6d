#include "server/system/service_manager.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { HEARD_SIZE = 2048, MORE_THAN_ANY_QUEUE = 2000 };

/* The manager's end; `name` as in NOTIFY_SOCKET. */
static int listen_as(const char *name) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = strlen(name);
    memcpy(address.sun_path, name, size);
    if (name[0] == '@') {
        address.sun_path[0] = '\0';
    }
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    socklen_t address_size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
    assert_true(descriptor >= 0);
    assert_int_equal(bind(descriptor, (const struct sockaddr *)&address, address_size), 0);
    assert_int_equal(setenv("NOTIFY_SOCKET", name, 1), 0);
    return descriptor;
}

static void expect(int descriptor, const char *message) {
    char heard[HEARD_SIZE] = "";
    ssize_t size = recv(descriptor, heard, sizeof(heard) - 1, 0);
    assert_int_equal(size, (ssize_t)strlen(message));
    assert_string_equal(heard, message);
}

static void the_manager_hears_at_a_path_and_by_an_abstract_name(void **state) {
    (void)state;
    char folder[] = "/tmp/gramme-test-XXXXXX";
    char path[sizeof(folder) + 16];
    char abstract[64];
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/notify", folder);
    (void)snprintf(abstract, sizeof(abstract), "@gramme-test-%d", (int)getpid());
    const char *const names[] = {path, abstract};
    for (size_t i = 0; i < 2; i++) {
        int manager = listen_as(names[i]);
        service_manager_tell("READY=1\nSTATUS=%s", "serves clients");
        expect(manager, "READY=1\nSTATUS=serves clients");
        (void)close(manager);
    }
    (void)unlink(path);
    (void)rmdir(folder);
}

static void a_manager_that_does_not_listen_holds_nothing_up(void **state) {
    (void)state;
    char name[64];
    (void)snprintf(name, sizeof(name), "@gramme-test-deaf-%d", (int)getpid());
    int manager = listen_as(name);
    for (int i = 0; i < MORE_THAN_ANY_QUEUE; i++) {
        service_manager_tell("STATUS=%d", i);
    }
    expect(manager, "STATUS=0");
    (void)close(manager);
    service_manager_tell("STATUS=gone");
}

static void a_name_that_is_none_is_left_alone(void **state) {
    (void)state;
    char longest[HEARD_SIZE];
    memset(longest, 'a', sizeof(longest));
    longest[0] = '/';
    longest[sizeof(longest) - 1] = '\0';
    const char *const names[] = {"", "/", "@", "relative", "vsock:2:1234", longest};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        assert_int_equal(setenv("NOTIFY_SOCKET", names[i], 1), 0);
        service_manager_tell("READY=1");
    }
    assert_int_equal(unsetenv("NOTIFY_SOCKET"), 0);
    service_manager_tell("READY=1");
}

static void what_is_too_long_is_cut(void **state) {
    (void)state;
    char name[64];
    char text[HEARD_SIZE];
    char heard[HEARD_SIZE * 2];
    (void)snprintf(name, sizeof(name), "@gramme-test-long-%d", (int)getpid());
    memset(text, 'x', sizeof(text));
    text[sizeof(text) - 1] = '\0';
    int manager = listen_as(name);
    service_manager_tell("STATUS=%s", text);
    ssize_t size = recv(manager, heard, sizeof(heard), 0);
    assert_in_range(size, 100, HEARD_SIZE - 1);
    assert_memory_equal(heard, "STATUS=xxx", 10);
    assert_int_equal(heard[size - 1], 'x');
    (void)close(manager);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_manager_hears_at_a_path_and_by_an_abstract_name),
        cmocka_unit_test(a_manager_that_does_not_listen_holds_nothing_up),
        cmocka_unit_test(a_name_that_is_none_is_left_alone),
        cmocka_unit_test(what_is_too_long_is_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
