#include "core_notation.h"

#include "base/ensure.h"
#include "base/values/hyperloglog.h"
#include "orset/part.h"
#include "version/fold.h"
#include "version/bit_history.h"
#include "version/counter.h"
#include "version/element.h"
#include "sim/checkers/valid_object.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { ENTRIES_MOST = 256, REPEATED_LEAST = 64 };

void notation_init(struct notation *notation) {
    memset(notation, 0, sizeof(*notation));
    notation->arena = (struct arena){0};
}

void notation_release(struct notation *notation) {
    arena_release(&notation->arena);
}

void print_format(struct buffer *text, const char *format, ...) {
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    ENSURE(size >= 0 && (size_t)size < sizeof(line));
    buffer_append(text, line, (size_t)size);
}

void print_bytes(struct buffer *text, struct view bytes) {
    bool same = bytes.size >= REPEATED_LEAST;
    for (size_t i = 1; same && i < bytes.size; i++) {
        same = bytes.data[i] == bytes.data[0];
    }
    if (same) {
        print_format(text, "%c*%zu", bytes.data[0], bytes.size);
    } else {
        buffer_append_view(text, bytes);
    }
}

struct view expand_bytes(struct arena *arena, struct view word) {
    bool is_repeated = word.size > 2 && word.data[1] == '*' && word.data[2] >= '0' && word.data[2] <= '9';
    if (!is_repeated) {
        return arena_copy(arena, word);
    }
    uint64_t size = 0;
    ENSURE(view_to_uint64(view_slice(word, 2, word.size - 2), &size));
    uint8_t *bytes = arena_take(arena, (size_t)size);
    memset(bytes, word.data[0], (size_t)size);
    return view_of(bytes, (size_t)size);
}

static bool is_log(struct view word) {
    return word.size >= 2 && word.data[0] == '{' && word.data[word.size - 1] == '}';
}

static struct view read_log(struct arena *arena, struct view letters) {
    struct hyperloglog log = {{0}};
    uint8_t *bytes = arena_take(arena, HYPERLOGLOG_BYTES);
    for (size_t i = 0; i < letters.size; i++) {
        (void)hyperloglog_add(&log, view_slice(letters, i, 1));
    }
    hyperloglog_write(&log, bytes);
    return view_of(bytes, HYPERLOGLOG_BYTES);
}

/* To add what it has seen changes nothing. */
static void print_log(struct buffer *text, struct view bytes) {
    struct hyperloglog log;
    ENSURE(hyperloglog_read(bytes, &log) == HYPERLOGLOG_READ);
    print_format(text, "{");
    for (char letter = 'a'; letter <= 'z'; letter++) {
        struct hyperloglog more = log;
        if (!hyperloglog_add(&more, view_of(&letter, 1))) {
            print_format(text, "%c", letter);
        }
    }
    print_format(text, "}");
}

/* ---- reading ---- */

/* A dot with its mark, off the front of the text. */
static struct dot read_dot(const struct notation *notation, const char **text, bool *ret_detached) {
    struct dot dot = {**text == 'F' ? FOLD_ACTOR : (uint64_t)**text, 0};
    size_t drawn = strspn(*text, "a");
    char *end;
    ENSURE((**text == 'F' || (**text >= 'a' && **text <= 'z')) && drawn <= notation->drawn_count);
    if (drawn > 0) {
        dot.actor = notation->drawn[drawn - 1];
    }
    const char *number = *text + (drawn > 0 ? drawn : 1);
    dot.n = strtoull(number, &end, 10);
    ENSURE(end != number && dot.n > 0);
    *ret_detached = *end == '!';
    *text = *ret_detached ? end + 1 : end;
    return dot;
}

struct dots {
    struct dot vector[ENTRIES_MOST];
    struct dot detached[ENTRIES_MOST];
    struct reset resets[ENTRIES_MOST];
    uint32_t vector_count;
    uint32_t detached_count;
    uint32_t reset_count;
};

static void add_dot(struct dots *dots, struct dot dot, bool detached) {
    ENSURE(dots->vector_count < ENTRIES_MOST && dots->detached_count < ENTRIES_MOST);
    if (detached) {
        dots->detached[dots->detached_count++] = dot;
    } else {
        dots->vector[dots->vector_count++] = dot;
    }
}

static void read_context_into(const struct notation *notation, struct dots *dots, const char *text) {
    while (*text != '\0') {
        bool detached;
        struct dot dot = read_dot(notation, &text, &detached);
        add_dot(dots, dot, detached);
        if (*text == '-') {
            dots->resets[dots->reset_count++] =
                (struct reset){dot, {(int64_t)strtoull(text + 1, (char **)(uintptr_t)&text, 10), 0}};
        }
        ENSURE(*text == ' ' || *text == '\0');
        text += *text == ' ' ? 1 : 0;
    }
}

static struct context context_of(struct notation *notation, const struct dots *dots, struct hybrid_time greatest) {
    struct context context = context_normalise(dots->vector, dots->vector_count, dots->detached, dots->detached_count,
                                               greatest, &notation->arena);
    return context_reset(&context, dots->resets, dots->reset_count, &notation->arena);
}

static struct wall_time present_plus(const struct notation *notation, long offset_ms) {
    return (struct wall_time){(uint64_t)((long)notation->wall.ms + offset_ms)};
}

static struct view bytes_of_sum(struct notation *notation, uint64_t sum) {
    struct buffer bytes = {.data = arena_take(&notation->arena, COUNTER_BYTES), .capacity = COUNTER_BYTES};
    write_u64(&bytes, sum);
    return buffer_view(&bytes);
}

/* "f:v" */
static struct view bytes_of_field(struct notation *notation, struct view word, size_t colon) {
    size_t size = VARINT_BYTES_MOST + word.size;
    struct buffer bytes = {.data = arena_take(&notation->arena, size), .capacity = size};
    write_sized(&bytes, view_slice(word, 0, colon));
    write_bytes(&bytes, expand_bytes(&notation->arena, view_slice(word, colon + 1, word.size - colon - 1)));
    return buffer_view(&bytes);
}

/* One value, up to " & ", " over " or the end. */
static struct value read_value(struct notation *notation, const char **text, struct dots *dots) {
    bool detached;
    struct value value = {.format = VALUE_FORMAT};
    value.dot = read_dot(notation, text, &detached);
    add_dot(dots, value.dot, detached);
    ENSURE(**text == '=');
    (*text)++;
    size_t size = strcspn(*text, "@~ ");
    struct view word = view_of(*text, size);
    *text += size;
    value.type = view_equal(word, VIEW("(deleted)")) ? VALUE_TOMBSTONE : VALUE_STRING;
    value.bytes = value.type == VALUE_TOMBSTONE ? (struct view){0} : expand_bytes(&notation->arena, word);
    if (word.size > 3 && memcmp(word.data, "(+", 2) == 0) {
        value.type = VALUE_COUNTER;
        value.bytes = bytes_of_sum(notation, strtoull((const char *)word.data + 2, NULL, 10));
    }
    if (view_find(word, ':') < word.size) {
        value.type = VALUE_FIELD;
        value.bytes = bytes_of_field(notation, word, view_find(word, ':'));
    }
    if (is_log(word)) {
        value.bytes = read_log(&notation->arena, view_slice(word, 1, word.size - 2));
    }
    value.hash = hash128(value.bytes);
    long offset_ms = **text == '@' ? strtol(*text + 1, (char **)(uintptr_t)text, 10) : 0;
    value.time = hybrid_time_of_wall(present_plus(notation, offset_ms));
    if (**text == '~') {
        value.expiry.at = present_plus(notation, strtol(*text + 1, (char **)(uintptr_t)text, 10));
        value.expiry.stamp = value.time;
    }
    return value;
}

static int compare_values(const void *a, const void *b) {
    return dot_compare(((const struct value *)a)->dot, ((const struct value *)b)->dot);
}

struct object notation_object(struct notation *notation, const char *text) {
    struct dots dots = {0};
    struct hybrid_time greatest = {0};
    struct value *values = ARENA_ARRAY(&notation->arena, struct value, ENTRIES_MOST);
    struct object object = {.values = values, .mark = 1};
    if (strcmp(text, "absent") == 0) {
        return object_empty();
    }
    while (*text != '\0') {
        if (strncmp(text, " over ", 6) == 0) {
            read_context_into(notation, &dots, text + 6);
            break;
        }
        text += strncmp(text, " & ", 3) == 0 ? 3 : 0;
        struct value value = read_value(notation, &text, &dots);
        greatest.value = value.time.value > greatest.value ? value.time.value : greatest.value;
        ENSURE(object.value_count < ENTRIES_MOST);
        values[object.value_count++] = value;
    }
    qsort(values, object.value_count, sizeof(*values), compare_values);
    object.context = context_of(notation, &dots, greatest);
    ENSURE(object_is_valid(&object));
    return object;
}

struct context notation_context(struct notation *notation, const char *text) {
    struct dots dots = {0};
    read_context_into(notation, &dots, text);
    struct hybrid_time greatest = {*text == '\0' ? 0 : hybrid_time_of_wall(notation->wall).value};
    return context_of(notation, &dots, greatest);
}

static struct view keep(struct notation *notation, struct buffer *buffer) {
    struct view bytes = arena_copy(&notation->arena, buffer_view(buffer));
    buffer_release(buffer);
    return bytes;
}

struct view notation_object_bytes(struct notation *notation, const char *text) {
    struct buffer buffer = {0};
    struct object object = notation_object(notation, text);
    object_encode(&buffer, &object);
    return keep(notation, &buffer);
}

struct view notation_context_bytes(struct notation *notation, const char *text) {
    struct buffer buffer = {0};
    struct context context = notation_context(notation, text);
    context_encode(&buffer, &context);
    return keep(notation, &buffer);
}

/* ---- printing ---- */

struct word {
    char text[32];
};

static int compare_words(const void *a, const void *b) {
    return strcmp(((const struct word *)a)->text, ((const struct word *)b)->text);
}

static size_t place_of_drawn(struct notation *notation, uint64_t actor) {
    size_t place = 0;
    while (place < notation->drawn_count && notation->drawn[place] != actor) {
        place++;
    }
    if (place == notation->drawn_count) {
        ENSURE(place < NOTATION_ACTORS);
        notation->drawn[notation->drawn_count++] = actor;
    }
    return place;
}

static struct word word_of_dot(struct notation *notation, struct dot dot, bool detached) {
    struct word word;
    char name[16] = {(char)dot.actor, '\0'};
    if (dot.actor == FOLD_ACTOR) {
        name[0] = 'F';
    } else if (dot.actor < 'b' || dot.actor > 'z') {
        size_t place = place_of_drawn(notation, dot.actor);
        if (place < 8) {
            memset(name, 'a', place + 1);
            name[place + 1] = '\0';
        } else {
            (void)snprintf(name, sizeof(name), "a#%zu.", place + 1);
        }
    }
    (void)snprintf(word.text, sizeof(word.text), "%.8s%llu%s", name, (unsigned long long)dot.n, detached ? "!" : "");
    return word;
}

static bool is_detached(const struct context *context, struct dot dot) {
    for (uint32_t i = 0; i < context->detached_count; i++) {
        if (dot_equal(context->detached[i], dot)) {
            return true;
        }
    }
    return false;
}

static void print_words(struct buffer *text, struct word *words, size_t count, const char *before) {
    qsort(words, count, sizeof(*words), compare_words);
    for (size_t i = 0; i < count; i++) {
        print_format(text, "%s%s", i == 0 ? before : " ", words[i].text);
    }
}

/* The last event of the actor among the object's values: what its vector entry would be without any other event. */
static uint64_t last_of(const struct object *object, uint64_t actor) {
    uint64_t last = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        struct dot dot = object->values[i].dot;
        bool counts = dot.actor == actor && !is_detached(&object->context, dot);
        last = counts && dot.n > last ? dot.n : last;
    }
    return last;
}

static void print_events(struct notation *notation, struct buffer *text, const struct object *object,
                         const char *before) {
    struct word words[ENTRIES_MOST];
    size_t count = 0;
    const struct context *context = &object->context;
    for (uint32_t i = 0; i < context->reset_count; i++) {
        words[count] = word_of_dot(notation, context->resets[i].dot, false);
        size_t size = strlen(words[count].text);
        (void)snprintf(words[count].text + size, sizeof(words[count].text) - size, "-%lld",
                       (long long)context->resets[i].sum.whole);
        count++;
    }
    for (uint32_t i = 0; i < context->vector_count; i++) {
        const struct reset *reset = context_reset_of(context, context->vector[i].actor);
        bool is_told = reset != NULL && dot_equal(reset->dot, context->vector[i]);
        if (!is_told && last_of(object, context->vector[i].actor) != context->vector[i].n) {
            words[count++] = word_of_dot(notation, context->vector[i], false);
        }
    }
    for (uint32_t i = 0; i < context->detached_count; i++) {
        if (object_find(object, context->detached[i]) == NULL) {
            words[count++] = word_of_dot(notation, context->detached[i], true);
        }
    }
    print_words(text, words, count, before);
}

void print_context(struct notation *notation, struct buffer *text, const struct context *context) {
    struct object bare = {.context = *context};
    print_events(notation, text, &bare, "");
}

static void print_value(struct notation *notation, struct buffer *text, const struct value *value) {
    if (value->type == VALUE_TOMBSTONE) {
        print_format(text, "(deleted)");
    } else if (value->type == VALUE_COUNTER) {
        uint8_t sum[FIXED_TEXT_BYTES_MOST];
        print_format(text, "(+%.*s)", (int)(fixed_store(sum, counter_sum(value)) - sum), (const char *)sum);
    } else if (value_is_element(value)) {
        struct view name = element_name(value);
        print_format(text, "%.*s:", (int)name.size, (const char *)name.data);
        print_bytes(text, element_bytes(value));
    } else if (hyperloglog_is(value->bytes)) {
        print_log(text, value->bytes);
    } else {
        print_bytes(text, bit_history_strip(value));
    }
    if (value->expiry.at.ms != 0) {
        print_format(text, "~%lld", (long long)value->expiry.at.ms - (long long)notation->wall.ms);
    }
}

static void print_dot_set(struct notation *notation, struct buffer *text, struct dot_set set) {
    struct word words[ENTRIES_MOST];
    ENSURE(set.count <= ENTRIES_MOST);
    for (uint32_t i = 0; i < set.count; i++) {
        const struct dot_run *run = &set.runs[i];
        words[i] = word_of_dot(notation, (struct dot){run->actor, run->first}, false);
        size_t size = strlen(words[i].text);
        if (run->last > run->first) {
            (void)snprintf(words[i].text + size, sizeof(words[i].text) - size, "-%llu", (unsigned long long)run->last);
        }
    }
    print_words(text, words, set.count, " of ");
}

struct named_version {
    struct word dot;
    struct view key;
    const struct version *version;
};

static void print_version(struct buffer *text, const struct named_version *named) {
    const struct version *version = named->version;
    enum value_type kind = element_key_kind(named->key);
    print_format(text, "%s=", named->dot.text);
    if (kind != VALUE_ITEM && kind != VALUE_ENTRY) {
        print_bytes(text, element_key_name(named->key));
        print_format(text, ":");
    }
    if (version->role == VERSION_TOTAL) {
        print_format(text, "%+lld", (long long)version->amount.whole);
    } else if (version->role == VERSION_HIDDEN) {
        print_format(text, "(deleted)");
    } else if (kind == VALUE_SCORE || kind == VALUE_ENTRY) {
        print_format(text, "(%zu bytes)", version->bytes.size);
    } else {
        print_bytes(text, version->bytes);
    }
}

static void print_cells(struct notation *notation, struct buffer *text, const struct update *update) {
    struct named_version *versions = NULL;
    uint32_t count = 0;
    for (const struct piece *piece = update->pieces; piece != NULL && piece < update->pieces + update->piece_count;
         piece++) {
        for (uint64_t i = 0; piece->form == PIECE_CELLS && i < piece->count; i++) {
            const struct piece_entry *entry = &piece->entries[i];
            for (uint32_t j = 0; j < entry->cell.count; j++) {
                const struct version *version = &entry->cell.versions[j];
                versions = arena_grow(&notation->arena, versions, count, sizeof(*versions));
                versions[count++] =
                    (struct named_version){word_of_dot(notation, version->dot, false), entry->key, version};
            }
        }
    }
    if (count > 0) {
        qsort(versions, count, sizeof(*versions), compare_words);
    }
    for (uint32_t i = 0; i < count; i++) {
        print_format(text, i == 0 ? "" : " & ");
        print_version(text, &versions[i]);
    }
}

static void print_part(struct notation *notation, struct buffer *text, const struct object *object) {
    struct update update;
    bool is_delta = object->collection->form == PART_UPDATE;
    ENSURE(part_as_update(object, &notation->arena, &update));
    print_format(text, is_delta ? "delta(" : "tree(");
    if (!is_delta && update.piece_count == 0) {
        print_format(text, "%llu elements", (unsigned long long)part_count(object->collection));
    }
    print_cells(notation, text, &update);
    print_format(text, ")");
    print_dot_set(notation, text, is_delta ? update.applied : update.state.context);
}

void print_object(struct notation *notation, struct buffer *text, const struct object *object) {
    struct {
        struct word word;
        const struct value *value;
    } values[ENTRIES_MOST];
    if (object_is_absent(object)) {
        print_format(text, "absent");
        return;
    }
    ENSURE(object->value_count <= ENTRIES_MOST);
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        values[i].word = word_of_dot(notation, value->dot, is_detached(&object->context, value->dot));
        values[i].value = value;
    }
    qsort(values, object->value_count, sizeof(values[0]), compare_words);
    for (uint32_t i = 0; i < object->value_count; i++) {
        print_format(text, "%s%s=", i == 0 ? "" : " & ", values[i].word.text);
        print_value(notation, text, values[i].value);
    }
    if (object->collection != NULL) {
        print_format(text, object->value_count > 0 ? " & " : "");
        print_part(notation, text, object);
    }
    print_events(notation, text, object, " over ");
}
