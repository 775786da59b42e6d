#include "cli/cluster/troubles.h"

#include "cli/information.h"
#include "wire/health/troubles.h"
#include "wire/members/users_standing.h"

#include <stdio.h>
#include <string.h>

struct trouble_sentence printable(struct view bytes, const char *banned) {
    struct trouble_sentence sentence = {""};
    for (size_t i = 0; i < bytes.size && i + 1 < sizeof(sentence.text); i++) {
        const uint8_t byte = bytes.data[i];
        sentence.text[i] = (char)(byte >= ' ' && byte < 0x7f && strchr(banned, byte) == NULL ? byte : '?');
    }
    return sentence;
}

struct trouble_sentence trouble_sentence(const char *name) {
    struct trouble_sentence sentence;
    (void)snprintf(sentence.text, sizeof(sentence.text), "%s", finding_template(finding_kind_of(view_of_string(name))));
    return sentence;
}

const char *trouble_advice(struct view error) {
    if (view_starts_with(error, VIEW("NOAUTH"))) {
        return ": give a password with --password-file FILE or GRAMME_PASSWORD (and --user NAME, unless it is "
               "'default'), or use --config FILE on the node's machine";
    }
    return view_starts_with(error, VIEW("NOPERM"))
               ? ": log in as another --user, or use --config FILE on the node's machine"
               : "";
}

struct trouble_sentence trouble_of_error(struct view error) {
    struct trouble_sentence sentence;
    if (view_starts_with(error, VIEW("ERR max number of clients reached"))) {
        return trouble_sentence("clients-full");
    }
    if (view_starts_with(error, VIEW("LOADING this node " USERS_UNKNOWN_PROBLEM))) {
        (void)snprintf(sentence.text, sizeof(sentence.text), USERS_UNKNOWN_PROBLEM);
        return sentence;
    }
    if (view_starts_with(error, VIEW("LOADING"))) {
        (void)snprintf(sentence.text, sizeof(sentence.text), "is still loading its data: wait until it has finished");
        return sentence;
    }
    (void)snprintf(sentence.text, sizeof(sentence.text), "answered: %.320s%s", printable(error, "").text,
                   trouble_advice(error));
    return sentence;
}

const char *trouble_in_health(const char *text) {
    for (uint32_t nth = 0; nth < TROUBLE_COUNT; nth++) {
        char name[64];
        (void)snprintf(name, sizeof(name), "gramme_health_%s", finding_name(nth));
        for (char *at = strchr(name, '-'); at != NULL; at = strchr(at, '-')) {
            *at = '_';
        }
        /* Waiting cannot undo a loss, and the loss does not make it unsafe to stop a node. */
        bool is_awaited = finding_severity(nth) != SEVERITY_NOTE && nth != FINDING_DATA_LOST;
        if (is_awaited && information_number(text, name, 0) != 0) {
            return finding_name(nth);
        }
    }
    return NULL;
}
