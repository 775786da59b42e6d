#include "cli/dynamodb/aws_profile.h"

#include "cli/remote/reply.h"

static struct view profile_of_section(struct view line) {
    struct view name = view_trimmed(text_after(line, "[", ']'));
    if (view_starts_with(name, VIEW("profile "))) {
        (void)view_take_until(&name, ' ');
    }
    return text_contains(name, "\"") ? text_after(name, "\"", '"') : view_trimmed(name);
}

struct view aws_profile_value(struct view text, struct view profile, const char *setting) {
    for (bool is_in_profile = false; text.size > 0;) {
        struct view line = view_take_until(&text, '\n');
        line = view_trimmed(view_take_until(&line, '\r'));
        if (view_starts_with(line, VIEW("["))) {
            is_in_profile = view_equal(profile_of_section(line), profile);
        } else if (is_in_profile && text_is_among(view_trimmed(view_take_until(&line, '=')), setting)) {
            /* The settings that matter here have no blanks, so a blank starts a comment. */
            line = view_trimmed(line);
            line = view_take_until(&line, '\t');
            return view_take_until(&line, ' ');
        }
    }
    return VIEW("");
}
