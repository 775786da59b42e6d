#include "front/scripts/lookup.h"

#include "front/threads.h"
#include "wire/operations/listing_message.h"

/* ---- asking ---- */

static void gather_text(struct answer *answer) {
    struct listing_answer told;
    if (answer->result->outcome != OUTCOME_DONE || !listing_answer_decode(answer->result->object, &told)) {
        return; /* who calls it by name is told to send the text */
    }
    struct reader threads = reader_of(told.keys);
    struct view of_thread;
    while (threads_read(&threads, &of_thread)) {
        if (of_thread.size > 0) {
            lookup_keep(answer->front, view_slice(of_thread, 1, of_thread.size - 1),
                        of_thread.data[0] == TEXT_LOADED ? TEXT_LOADED : TEXT_EVICTABLE);
            return;
        }
    }
}

/* The reply is that of the command, when it is run again. */
static void finish_nothing(struct answer *answer) {
    (void)answer;
}

static const struct pending_kind lookup_kind = {.gather = gather_text, .finish = finish_nothing, .is_alone = true};

struct missing {
    char (*names)[SCRIPT_NAME_BYTES];
    uint32_t count;
};

static void add_missing(struct missing *missing, const char name[SCRIPT_NAME_BYTES]) {
    for (uint32_t i = 0; i < missing->count; i++) {
        if (memcmp(missing->names[i], name, SCRIPT_NAME_BYTES) == 0) {
            return;
        }
    }
    memcpy(missing->names[missing->count++], name, SCRIPT_NAME_BYTES);
}

static struct missing find_missing(struct call *call, const struct view *names, size_t count) {
    struct missing missing = {0};
    for (size_t i = 0; i < count && missing.count < LOOKUP_MOST; i++) {
        char name[SCRIPT_NAME_BYTES];
        if (!texts_name(names[i], name) || texts_find(&call->front->texts, names[i]).data != NULL) {
            continue;
        }
        if (missing.names == NULL) {
            missing.names = arena_take(call->turn->arena, LOOKUP_MOST * sizeof(*missing.names));
        }
        add_missing(&missing, name);
    }
    return missing;
}

bool lookup_texts(struct call *call, const struct view *names, size_t count) {
    struct front *front = call->front;
    struct session *session = call->session;
    struct missing missing = session->has_looked_up ? (struct missing){0} : find_missing(call, names, count);
    if (missing.count == 0) {
        return true;
    }
    if (call_must_wait_alone(call)) {
        return false;
    }
    struct pending *pending = pending_begin(front, session, &lookup_kind, missing.count);
    pending->command = NULL; /* it is counted when it runs */
    session->has_looked_up = true;
    call->has_to_wait = true;
    for (uint32_t part = 0; part < missing.count; part++) {
        uint8_t question[1 + SCRIPT_NAME_BYTES] = {THREAD_TEXT_WANTED};
        memcpy(question + 1, missing.names[part], SCRIPT_NAME_BYTES);
        threads_submit_to_all(front, pending, part, LOOKUP_MS, view_of(question, sizeof(question)));
    }
    return false;
}

/* ---- answering ---- */

void lookup_keep(struct front *front, struct view text, enum text_kind kind) {
    if (text.size <= SCRIPT_TEXT_BYTES_MOST && !texts_add(&front->texts, &front->blobs, text, kind)) {
        (void)texts_add(&front->texts, &front->blobs, text,
                        TEXT_EVICTABLE); /* the loaded scripts have filled their share */
    }
}

void lookup_tell(struct front *front, struct reader *question, struct buffer *answer) {
    const struct view name = read_bytes(question, reader_left(question));
    const struct view text = texts_find(&front->texts, name);
    if (text.data != NULL) {
        write_u8(answer, (uint8_t)texts_kind(&front->texts, name));
        write_bytes(answer, text);
    }
}

void lookup_tell_known(struct front *front, struct reader *question, struct buffer *answer) {
    while (reader_left(question) >= SCRIPT_NAME_BYTES) {
        struct view name = read_bytes(question, SCRIPT_NAME_BYTES);
        write_u8(answer, texts_find(&front->texts, name).data != NULL ? 1 : 0);
    }
}
