#include "script/script.h"

#include "script/registration.h"
#include "wire/resp/resp_writer.h"

/* The line `#!lua flags=a,b`. Its words may stand in quotes, as those of a command line; none of ours needs them to,
 * and a quoted word is read without them. */

const char *const script_flag_names[SCRIPT_FLAG_COUNT] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                                          "allow-cross-slot-keys"};

static bool refuse(struct buffer *reply, const char *text, struct view word) {
    struct buffer line = {0};
    buffer_append_view(&line, view_of_string(text));
    buffer_append_view(&line, word);
    resp_write_error(reply, buffer_view(&line));
    buffer_release(&line);
    return false;
}

static bool is_blank(uint8_t byte) {
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

/* The next word of the line, which is then without it; false: there is none, or its quote is not closed. */
static bool read_word(struct view *line, struct view *ret) {
    size_t begin = 0;
    while (begin < line->size && is_blank(line->data[begin])) {
        begin++;
    }
    *line = view_slice(*line, begin, line->size - begin);
    if (line->size == 0) {
        return false;
    }
    uint8_t quote = line->data[0] == '"' || line->data[0] == '\'' ? line->data[0] : 0;
    size_t end = quote != 0 ? 1 : 0;
    while (end < line->size && (quote != 0 ? line->data[end] != quote : !is_blank(line->data[end]))) {
        end++;
    }
    if (quote != 0 && end == line->size) {
        return false;
    }
    *ret = quote != 0 ? view_slice(*line, 1, end - 1) : view_slice(*line, 0, end);
    end += quote != 0 ? 1 : 0;
    *line = view_slice(*line, end, line->size - end);
    return true;
}

static bool read_flag(struct view name, struct script_flags *flags) {
    for (size_t i = 0; i < SCRIPT_FLAG_COUNT; i++) {
        if (view_equal(name, view_of_string(script_flag_names[i]))) {
            flags->bits |= (uint8_t)(1U << i);
            return true;
        }
    }
    return false;
}

static bool read_option(struct view option, struct script_flags *flags, struct buffer *reply) {
    struct view prefix = VIEW("flags=");
    if (!view_starts_with(option, prefix)) {
        return refuse(reply, "ERR Unknown lua shebang option: ", option);
    }
    struct view left = view_slice(option, prefix.size, option.size - prefix.size);
    while (left.size > 0 || option.size > prefix.size) {
        size_t size = view_find(left, ',');
        struct view name = view_slice(left, 0, size);
        if (!read_flag(name, flags)) {
            return refuse(reply, "ERR Unexpected flag in script shebang: ", name);
        }
        if (size == left.size) {
            break;
        }
        left = view_slice(left, size + 1, left.size - size - 1);
    }
    return true;
}

bool script_read_flags(struct view text, struct script_flags *ret, struct buffer *reply) {
    struct script_flags flags = {0};
    struct view word;
    *ret = flags;
    if (!view_starts_with(text, VIEW("#!"))) {
        return true;
    }
    struct view line = view_slice(text, 0, view_find(text, '\n'));
    if (line.size == text.size) {
        return refuse(reply, "ERR Invalid script shebang", VIEW(""));
    }
    flags.has_line = true;
    if (!read_word(&line, &word)) {
        return refuse(reply, "ERR Invalid engine in script shebang", VIEW(""));
    }
    if (!view_equal(word, VIEW("#!lua"))) {
        return refuse(reply, "ERR Unexpected engine in script shebang: ", word);
    }
    while (read_word(&line, &word)) {
        if (!read_option(word, &flags, reply)) {
            return false;
        }
    }
    if (line.size > 0) {
        return refuse(reply, "ERR Invalid engine in script shebang", VIEW(""));
    }
    *ret = flags;
    return true;
}

/* ---- libraries ---- */

static bool read_name_option(struct view option, struct view *name, struct buffer *reply) {
    const struct view prefix = VIEW("name=");
    if (option.size < prefix.size || !view_equal_ignoring_case(view_slice(option, 0, prefix.size), prefix)) {
        return refuse(reply, "ERR Invalid metadata value given: ", option);
    }
    if (name->data != NULL) {
        return refuse(reply, "ERR Invalid metadata value, name argument was given multiple times", VIEW(""));
    }
    struct view rest = view_slice(option, prefix.size, option.size - prefix.size);
    *name = VIEW("");
    (void)read_word(&rest, name);
    return rest.size == 0 || refuse(reply, "ERR Invalid library metadata", VIEW(""));
}

static bool refuse_engine(struct buffer *reply, struct view engine) {
    struct buffer text = {0};
    buffer_append_view(&text, engine);
    buffer_append_view(&text, VIEW("' not found"));
    refuse(reply, "ERR Engine '", buffer_view(&text));
    buffer_release(&text);
    return false;
}

bool script_read_library_name(struct view code, struct view *ret_name, struct buffer *reply) {
    struct view line = view_slice(code, 0, view_find(code, '\n'));
    struct view engine;
    struct view word;
    *ret_name = (struct view){0};
    if (!view_starts_with(code, VIEW("#!"))) {
        return refuse(reply, "ERR Missing library metadata", VIEW(""));
    }
    if (line.size == code.size || !read_word(&line, &engine)) {
        return refuse(reply, "ERR Invalid library metadata", VIEW(""));
    }
    while (read_word(&line, &word)) {
        if (!read_name_option(word, ret_name, reply)) {
            return false;
        }
    }
    if (line.size > 0 || ret_name->data == NULL) {
        return refuse(reply, line.size > 0 ? "ERR Invalid library metadata" : "ERR Library name was not given",
                      VIEW(""));
    }
    if (!registration_accepts_name(*ret_name)) {
        return refuse(reply, REGISTRATION_BAD_NAME, VIEW(""));
    }
    if (!view_equal_ignoring_case(engine, VIEW("#!lua"))) {
        return refuse_engine(reply, view_slice(engine, 2, engine.size - 2));
    }
    return code.size <= SCRIPT_TEXT_BYTES_MOST ||
           refuse(reply, "ERR the library is longer than 1 MiB; split it into several libraries", VIEW(""));
}
