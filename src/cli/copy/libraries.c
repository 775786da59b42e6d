#include "cli/copy/libraries.h"

#include "base/name_index.h"
#include "script/script.h"

#include <stdio.h>

struct libraries {
    struct name_index names;
    struct view *codes; /* by the place of the name */
};

static bool fetch(struct remote *remote, struct buffer *list, bool warns) {
    const struct resp_reply *reply =
        remote_ask(remote, NULL, 0, WORDS(VIEW("FUNCTION"), VIEW("LIST"), VIEW("WITHCODE")));
    if (warns && reply_has_code(reply, "NOPERM")) {
        job_print(remote->job, "warning: the user may not run FUNCTION LIST on %s, so its functions are ignored",
                  remote->nodes->address.text);
    }
    for (size_t i = 0; i < reply->count; i++) {
        write_sized(list, reply_field(&reply->items[i], "library_code")->text);
    }
    return reply->kind == RESP_REPLY_ARRAY;
}

bool libraries_fetch(struct remote *remote, struct buffer *list) {
    return fetch(remote, list, true);
}

/* Leaves out the libraries that Gramme cannot have, and names them unless `pass` is NULL. */
static struct libraries parse(struct copier *copier, struct pass *pass, struct view list, struct arena *arena) {
    struct libraries libraries = {.names = name_index_new(0, 0, arena)};
    struct buffer error = {0};
    for (struct reader reader = reader_of(list); reader_left(&reader) > 0; buffer_clear(&error)) {
        struct view code = read_sized(&reader);
        struct view name;
        if (script_read_library_name(code, &name, &error)) {
            libraries.codes = arena_grow(arena, libraries.codes, libraries.names.count, sizeof(code));
            libraries.codes[name_index_add(&libraries.names, name)] = code;
        } else if (pass != NULL) {
            copier_skip(copier, pass, "the library %s: %s", quote(name).text,
                        quote(text_after(buffer_view(&error), "ERR ", '\r')).text);
        }
    }
    buffer_release(&error);
    return libraries;
}

/* Empty if there is no such library. */
static struct view code_of(const struct libraries *libraries, struct view name) {
    uint32_t place = name_index_find(&libraries->names, name);
    return libraries->codes != NULL && place < libraries->names.count ? libraries->codes[place] : VIEW("");
}

/* The marker records a library as a key of a database that no server has. */
#define LIBRARY_DATABASE UINT64_MAX

static struct key_copy copy_of(struct view name, struct view code) {
    return (struct key_copy){.key = name, .state = COPY_ENCODED, .summary = {.digest = hash128(code)}};
}

static bool has_loaded(const struct copier *copier, struct view name, struct view code) {
    const struct key_copy copy = copy_of(name, code);
    return own_keys_have_value(&copier->marker->own, LIBRARY_DATABASE, &copy);
}

/* Old versions go before any new one is loaded, because a function may have moved between two libraries. */
static void delete_outdated(struct copier *copier, const struct libraries *source, const struct libraries *target) {
    for (uint32_t i = 0; i < target->names.count && job_ok(copier->job); i++) {
        const struct view name = target->names.names[i];
        const struct view code = code_of(source, name);
        const bool is_own = has_loaded(copier, name, code_of(target, name));
        if (code.size > 0 ? view_equal(code, code_of(target, name)) : !is_own) {
            continue;
        }
        char shown[sizeof(struct quoted) + 16];
        (void)snprintf(shown, sizeof(shown), "the library %s", quote(name).text);
        if (!is_own && !copier->may_replace_libraries && !losses_ask(&copier->losses, copier->job, shown)) {
            return;
        }
        job_print(copier->job, "%s %s", code.size > 0 ? "replacing" : "deleting", shown);
        const struct resp_reply *reply =
            remote_ask(copier->target, NULL, 0, WORDS(VIEW("FUNCTION"), VIEW("DELETE"), name));
        if (!reply_has_code(reply, "ERR")) { /* a repeated request finds nothing */
            remote_expect(copier->target, reply, "FUNCTION DELETE");
        }
    }
}

static const struct resp_reply *load(struct copier *copier, struct view code) {
    return remote_ask(copier->target, NULL, 0, WORDS(VIEW("FUNCTION"), VIEW("LOAD"), VIEW("REPLACE"), code));
}

/* If Gramme refuses `code`, the deleted `old_code` is loaded again, so that its callers keep working. */
static void copy_library(struct copier *copier, struct pass *pass, struct view name, struct view code,
                         struct view old_code) {
    if (pass->mode == MODE_COMPARE) {
        job_print(copier->job, "the library %s is missing or different in %s", quote(name).text,
                  copier->job->target_name);
        pass->different++;
        return;
    }
    const struct key_copy copy = copy_of(name, code);
    own_keys_note(&copier->marker->own, LIBRARY_DATABASE, &copy);
    (void)marker_save_keys(copier->marker);
    const struct resp_reply *reply = load(copier, code);
    if (reply_has_code(reply, "ERR")) {
        copier_skip(copier, pass, "the library %s: %s answered %s", quote(name).text, copier->job->target_name,
                    quote(reply->text).text);
        if (old_code.size > 0) {
            bool is_kept = view_equal(load(copier, old_code)->text, name);
            job_print(copier->job, "%s the previous version of the library %s",
                      is_kept ? "kept" : "warning: could not keep", quote(name).text);
        }
    } else if (remote_expect(copier->target, reply, "FUNCTION LOAD")) {
        job_print(copier->job, "loaded the library %s", quote(name).text);
    }
}

void libraries_copy(struct copier *copier, struct pass *pass, struct view list) {
    struct arena arena = {0};
    struct buffer present = {0};
    const struct libraries source = parse(copier, pass, list, &arena);
    if (pass->mode == MODE_CHECK && list.size > FUNCTION_TABLE_BYTES_MAX) {
        copier_skip(copier, pass, "all libraries: together they exceed 4 MiB");
    }
    if (pass->mode != MODE_CHECK && (list.size > 0 || copier->marker != NULL)) {
        (void)fetch(copier->target, &present, list.size > 0);
    }
    const struct libraries target = parse(copier, NULL, buffer_view(&present), &arena);
    if (pass->mode == MODE_REPAIR || pass->mode == MODE_WRITE) {
        delete_outdated(copier, &source, &target);
    }
    for (uint32_t i = 0; i < source.names.count && pass->mode != MODE_CHECK && job_ok(copier->job); i++) {
        const struct view name = source.names.names[i];
        if (!view_equal(code_of(&source, name), code_of(&target, name))) {
            copy_library(copier, pass, name, code_of(&source, name), code_of(&target, name));
        }
    }
    buffer_release(&present);
    arena_release(&arena);
}
