#include "cli/import/source_users.h"

static bool has_user(const struct resp_reply *names, struct view name) {
    for (size_t i = 0; i < names->count; i++) {
        if (view_equal(names->items[i].text, name)) {
            return true;
        }
    }
    return view_equal(name, VIEW("default"));
}

/* The rules of ACL LIST describe a new user, with hashes for its passwords. */
static void create_user(struct import *import, struct view name, struct view rules, struct arena *arena) {
    struct view *words = ARENA_ARRAY(arena, struct view, 4 + rules.size);
    size_t count = 0;
    words[count++] = VIEW("ACL");
    words[count++] = VIEW("SETUSER");
    words[count++] = name;
    words[count++] = VIEW("reset");
    while (rules.size > 0) {
        words[count++] = view_take_until(&rules, ' ');
    }
    const struct resp_reply *reply = remote_ask(&import->target, NULL, 0, words, count);
    if (reply_has_code(reply, "ERR")) {
        job_print(&import->job, "cannot import the user %s: Gramme answered %s", quote(name).text,
                  quote(reply->text).text);
        import->copier.skipped_users++;
    } else if (remote_expect(&import->target, reply, "ACL SETUSER")) {
        job_print(&import->job, "created the user %s", quote(name).text);
    }
}

void source_users_copy(struct import *import, struct remote *source) {
    struct arena arena = {0};
    const struct resp_reply users = reply_copy(remote_ask(source, NULL, 0, WORDS(VIEW("ACL"), VIEW("LIST"))), &arena);
    const struct resp_reply present =
        reply_copy(remote_ask(&import->target, NULL, 0, WORDS(VIEW("ACL"), VIEW("USERS"))), &arena);
    size_t missing = 0;
    if (import->copies_users) {
        (void)(remote_expect(source, &users, "ACL LIST") && remote_expect(&import->target, &present, "ACL USERS"));
    }
    for (size_t i = 0; i < users.count && job_ok(&import->job); i++) {
        struct view rules = users.items[i].text;
        (void)view_take_until(&rules, ' ');
        const struct view name = view_take_until(&rules, ' ');
        if (!has_user(&present, name) && import->copies_users) {
            create_user(import, name, rules, &arena);
        } else if (!has_user(&present, name)) {
            missing++;
        } else if (import->copies_users && !import->resumes && !view_equal(name, VIEW("default"))) {
            job_notify(&import->job, "note: Gramme already has the user %s, which stays as it is", quote(name).text);
        }
    }
    if (missing > 0) {
        job_notify(&import->job, "note: the source has %zu user%s that Gramme lacks; --users copies them", missing,
                   plural(missing));
    }
    arena_release(&arena);
}
