/* AWS's profile files. Most values become part of an HTTP header, so they must never span lines. */
#include "base/ensure.h"
#include "cli/dynamodb/aws/aws_profile.h"
#include "cli/dynamodb/aws/shell_words.h"

static void check_command(struct view command, struct arena *arena) {
    struct shell_words words;
    if (shell_words_split(command, arena, &words)) {
        size_t bytes = 0;
        for (size_t i = 0; i < words.count; i++) {
            bytes += strlen(words.all[i]) + 1;
        }
        ENSURE(words.all[words.count] == NULL && bytes <= command.size + 1);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static const enum profile_spelling spellings[] = {SPELLING_CREDENTIALS, SPELLING_CONFIG};
    struct arena arena = {0};
    for (size_t i = 0; i < sizeof(spellings) / sizeof(spellings[0]); i++) {
        const struct aws_profile profile = aws_profile_read(view_of(data, size), VIEW("shop"), spellings[i], &arena);
        for (int setting = 0; setting < PROFILE_PROCESS; setting++) {
            const struct view value = profile.values[setting];
            ENSURE(view_find(value, '\n') == value.size && view_find(value, '\r') == value.size);
        }
        check_command(profile.values[PROFILE_PROCESS], &arena);
    }
    arena_release(&arena);
    return 0;
}
