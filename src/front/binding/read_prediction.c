#include "front/binding/read_prediction.h"

#include "base/hashing/hash.h"
#include "front/commands/commands.h"
#include "front/scripts/scripted.h"

/* A worker's script finds nothing to do for a while, and then writes again. */
enum { DISTRUST_AFTER_WRITE = 32 };
enum { INSPECTED_COMMANDS_MAX = 4096, INSPECTED_TEXT_BYTES_MAX = 64 * 1024 };

static bool is_script(const struct script_message *message) {
    return message->kind == SCRIPT_IN_LUA || message->kind == SCRIPT_FUNCTION || message->kind == SCRIPT_BY_HASH;
}

static uint64_t hash_of(const struct script_message *script) {
    return hash64(script->kind == SCRIPT_BY_HASH ? view_truncated(script->text, SCRIPT_NAME_BYTES) : script->text, 0);
}

void script_history_note(struct script_history *history, const struct script_message *message, bool has_only_read) {
    const uint64_t hash = hash_of(message);
    struct script_record *record = &history->records[hash % PREDICTED_SCRIPTS];
    const uint32_t left = record->tag == hash >> 32 && record->distrust > 0 ? record->distrust - 1 : 0;
    *record = (struct script_record){(uint32_t)(hash >> 32), has_only_read ? left : DISTRUST_AFTER_WRITE};
}

static bool needs_locks(const struct command *command) {
    return command != NULL && (command_counts_as_write(command) || command->group == GROUP_PUBSUB);
}

/* Scripts usually name their commands between quotes. */
static bool seems_only_to_read(struct front *front, const struct script_message *script) {
    const struct view text = script->kind == SCRIPT_BY_HASH && script->text.size == SCRIPT_NAME_BYTES
                                 ? texts_find(&front->texts, script->text)
                                 : script->text;
    bool reads = false;
    for (size_t start = 0, at = 0; at < text.size && at < INSPECTED_TEXT_BYTES_MAX; at++) {
        if (text.data[at] != '\'' && text.data[at] != '"') {
            continue;
        }
        const struct view word = view_slice(text, start, at - start);
        const struct command *command = word.size > 0 ? command_named(front, &word, 1) : NULL;
        if (needs_locks(command)) {
            return false;
        }
        reads = reads || command != NULL;
        start = at + 1;
    }
    return reads;
}

static bool script_only_reads(const struct script_history *history, struct front *front,
                              const struct script_message *script) {
    const uint64_t hash = hash_of(script);
    const struct script_record *record = &history->records[hash % PREDICTED_SCRIPTS];
    return record->tag == hash >> 32 ? record->distrust == 0
                                     : script->is_read_only || seems_only_to_read(front, script);
}

static bool entry_only_reads(const struct script_history *history, struct front *front, const struct batch_entry *entry,
                             struct arena *scratch) {
    struct script_message script;
    if (entry->kind == BATCH_SCRIPT) {
        return script_message_decode(entry->bytes, scratch, &script) && script_only_reads(history, front, &script);
    }
    return entry->kind != BATCH_COMMAND || !needs_locks(command_named(front, entry->arguments, entry->count));
}

bool predict_only_reads(const struct script_history *history, struct front *front, const struct script_message *message,
                        struct arena *scratch) {
    if (is_script(message)) {
        return script_only_reads(history, front, message);
    }
    struct reader entries = reader_of(message->text);
    struct batch_entry entry;
    for (uint32_t count = 0; count < INSPECTED_COMMANDS_MAX && batch_read(&entries, scratch, &entry); count++) {
        if (!entry_only_reads(history, front, &entry, scratch)) {
            return false;
        }
    }
    return true;
}
