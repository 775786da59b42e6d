#include "cli/command.h"
#include "cli/explain.h"
#include "cli/login.h"
#include "cli/cluster/troubles.h"
#include "ring/database.h"
#include "server/network/client.h"

#include <stdio.h>
#include <string.h>

enum { TIMEOUT_MS = 5000 };

static int print_explanation(const struct command *command, const struct resp_reply *reply) {
    if (reply->kind == RESP_REPLY_ERROR) {
        return command_fail(command, "the node answered: %.255s%s", printable(reply->text, "").text,
                            trouble_advice(reply->text));
    }
    struct buffer text = {0};
    bool rendered = explain_render(reply, &text);
    if (rendered) {
        fwrite(text.data + text.begin, 1, buffer_size(&text), stdout);
    } else {
        command_complain(command, "unexpected reply to GRAMME.EXPLAIN: check that the address is a Gramme node");
    }
    buffer_release(&text);
    return rendered ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
}

struct place {
    struct address address;
    uint32_t database;
};

/* Database 0 needs no SELECT, and so no permission for it. */
static bool ask(struct client *client, const struct place *place, const char *key, const struct resp_reply **reply) {
    char number[4];
    int size = snprintf(number, sizeof(number), "%u", place->database);
    const struct view choice[] = {VIEW("SELECT"), view_of(number, (size_t)size)};
    const struct view request[] = {VIEW("GRAMME.EXPLAIN"), view_of_string(key)};
    if (!login_connect(client, &place->address, TIMEOUT_MS) ||
        (place->database != 0 && !client_ask(client, choice, 2, TIMEOUT_MS, reply))) {
        return false;
    }
    bool is_refused = place->database != 0 && (*reply)->kind == RESP_REPLY_ERROR;
    return is_refused || client_ask(client, request, 2, TIMEOUT_MS, reply);
}

static int explain(const struct command *command, const char *key, const struct place *place) {
    struct client client;
    client_init(&client);
    const struct resp_reply *reply;
    int code = EXIT_CODE_UNREACHABLE;
    if (!ask(&client, place, key, &reply)) {
        command_complain(command, "%s", client.error);
    } else {
        code = print_explanation(command, reply);
    }
    client_release(&client);
    return code;
}

static int run_key(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--database", NULL}, LOGIN_OPTIONS, {NULL, NULL}};
    login_take_flag(&argc, argv);
    const char *words[3] = {NULL};
    size_t count;
    enum options_status status = options_parse(command, options, argc, argv, words, 3, &count);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (count == 0 || strcmp(words[0], "explain") != 0) {
        return command_usage_error(command, "expected 'gramme key explain KEY'");
    }
    if (count == 1) {
        return command_usage_error(command, "KEY is missing");
    }
    struct place place = {.address = address_default()};
    if (!option_number(command, &options[0], 0, DATABASE_COUNT - 1, &place.database)) {
        return EXIT_CODE_USAGE;
    }
    int code = login_read(command, words[2], &options[1], &place.address);
    return code == EXIT_CODE_OK ? explain(command, words[1], &place) : code;
}

const struct command command_key = {
    .name = "key",
    .arguments = "explain KEY [--database N] [HOST:PORT]",
    .summary = "show a key's replicas and what each of them holds",
    .help = "Shows the slot, the partition and the replicas of KEY. For each replica, shows\n"
            "the values that it holds, with their versions (dots), write times and causal\n"
            "context. Repairs and changes nothing. In a cluster with regions, it shows the\n"
            "replicas in the region of HOST:PORT. For a linearizable key, it also shows which\n"
            "replica leads the partition.\n"
            "\n"
            "  HOST:PORT     any node of the cluster (default: the node that the package runs\n"
            "                on this machine, or else 127.0.0.1:7001)\n"
            "  --database N  the key's database, 0 to 15 (default: 0)\n" LOGIN_HELP "\n"
            "Exit codes: 0 success, 1 the node answered with an error, 2 usage error, 4 the\n"
            "node is unreachable.\n",
    .run = run_key,
};
