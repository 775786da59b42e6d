#include "cli/dynamodb/aws_profile.h"

#include "cli/remote/reply.h"
#include "dynamodb/transport/head.h"

static struct view profile_of_section(struct view line) {
    struct view name = text_trimmed(text_after(line, "[", ']'));
    if (view_starts_with(name, VIEW("profile "))) {
        (void)text_split(&name, ' ');
    }
    return text_contains(name, "\"") ? text_after(name, "\"", '"') : text_trimmed(name);
}

struct view aws_profile_value(struct view text, struct view profile, const char *setting) {
    for (bool is_in_profile = false; text.size > 0;) {
        struct view line = text_split(&text, '\n');
        line = text_trimmed(text_split(&line, '\r'));
        if (view_starts_with(line, VIEW("["))) {
            is_in_profile = view_equal(profile_of_section(line), profile);
        } else if (is_in_profile && text_is_among(text_trimmed(text_split(&line, '=')), setting)) {
            /* The settings that matter here have no blanks, so a blank starts a comment. */
            line = text_trimmed(line);
            line = text_split(&line, '\t');
            return text_split(&line, ' ');
        }
    }
    return VIEW("");
}
