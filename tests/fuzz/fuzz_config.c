/* Configurations: any bytes are read or refused with a sentence; and one that is legal means the same with the mark of
 * its encoding before it, as editors put it there. Any bytes that can be written as a word are read back. */
#include "base/buffer.h"
#include "base/ensure.h"
#include "server/cluster_settings/lines.h"
#include "server/config/config.h"
#include "server/config/environment.h"
#include "server/config/settings.h"

#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void note(void *context, struct view name, struct view value) {
    buffer_append_view(context, name);
    buffer_append_view(context, value);
}

/* The lines of the last start come from a file, so they may be any bytes. A new cluster agrees with its own lines. */
static void judge_edits(const struct config *config, struct view recorded) {
    struct membership log = {0};
    struct buffer lines = {0};
    struct buffer text = {0};
    struct line line;
    struct ring *ring = config_ring(config);
    config_add_members(config, &log);
    const struct cluster_settings cluster = {.log = &log, .ring = ring, .keyspaces = &config->keyspaces};
    lines_of_config(config, VIEW(""), &lines);
    ENSURE(!lines_find_contradiction(buffer_view(&lines), LINE_KEYSPACE, &cluster, &line));
    ENSURE(lines_judge_edits(VIEW(""), buffer_view(&lines), &cluster, &text, &text) != EDIT_IS_IGNORED);
    ENSURE(lines_judge_edits(buffer_view(&lines), buffer_view(&lines), &cluster, &text, &text) == EDIT_AGREES);
    while (recorded.size > 0) {
        (void)lines_judge_edits(view_take_until(&recorded, '#'), buffer_view(&lines), &cluster, &text, &text);
    }
    buffer_release(&lines);
    buffer_release(&text);
    membership_release(&log);
    ring_free(ring);
}

static bool describe(struct view text, struct buffer *ret_description) {
    struct config config;
    struct config_error error = {""};
    if (!config_parse(text, "f", &config, &error)) {
        ENSURE(strlen(error.text) > 3);
        return false;
    }
    config_describe(&config, true, note, ret_description);
    keyspace_table_encode(ret_description, &config.keyspaces);
    judge_edits(&config, text);
    config_release(&config);
    return true;
}

/* The first byte chooses a setting of a node with discovery, and the rest is its variable. */
static void load_from_environment(struct view input) {
    static char variable[4096];
    static char discovery[] = "GRAMME_DISCOVERY=nodes";
    static char name[] = "GRAMME_NODE_NAME=store-1";
    static char secret[] = "GRAMME_CLUSTER_SECRET=0123456789abcdef0123456789abcdef";
    static char other[] = "A=a b";
    char *variables[] = {variable, discovery, name, secret, other, NULL};
    char **before = environ;
    struct config config;
    struct config_error error;
    if (input.size == 0 || settings_name_at(input.data[0] % SETTINGS_MOST) == NULL) {
        return;
    }
    environment_variable_of(settings_name_at(input.data[0] % SETTINGS_MOST), variable);
    size_t used = strlen(variable);
    size_t size = input.size < sizeof(variable) - used ? input.size : sizeof(variable) - used - 1;
    memcpy(variable + used, input.data, size);
    variable[used] = '=';
    variable[used + size] = '\0';
    environ = variables;
    if (config_load("", &config, &error)) {
        ring_free(config_ring(&config));
        config_release(&config);
    }
    environ = before;
}

static void write_and_split(struct view value) {
    struct buffer line = {0};
    struct arena arena = {0};
    struct words words;
    buffer_append_view(&line, VIEW("name "));
    if (word_append(&line, value)) {
        ENSURE(words_split(buffer_view(&line), &arena, &words) == NULL && words.count == 2);
        ENSURE(view_equal(words.word[1].text, value) && view_equal(line_name(buffer_view(&line)), VIEW("name")));
    }
    arena_release(&arena);
    buffer_release(&line);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    write_and_split(view_of(data, size));
    load_from_environment(view_of(data, size));
    struct view text = view_of(data, size);
    struct buffer marked = {0};
    struct buffer one = {0};
    struct buffer other = {0};
    bool has_letter_first = size > 1 && data[0] > 0 && data[0] < 0x80 && data[1] != 0;
    if (describe(text, &one) && has_letter_first) {
        buffer_append_view(&marked, VIEW("\xef\xbb\xbf"));
        buffer_append_view(&marked, text);
        ENSURE(describe(buffer_view(&marked), &other) && view_equal(buffer_view(&one), buffer_view(&other)));
    }
    buffer_release(&marked);
    buffer_release(&one);
    buffer_release(&other);
    return 0;
}
