/* `gramme backup` without --to: each node writes a checkpoint on its own machine. */
#include "cli/backup/actions.h"
#include "cli/backup/announcement.h"
#include "cli/backup/cut.h"
#include "cli/backup/manifest.h"
#include "cli/information.h"
#include "cli/login.h"
#include "cli/random_number.h"
#include "cli/remote/remote.h"
#include "cli/cluster/troubles.h"
#include "server/system/clock.h"
#include "server/storage/backup_format.h"
#include "server/network/client.h"
#include "wire/resp/resp_writer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ASK_MS = 5000, PATH_SIZE = 2048, FIELD_SIZE = 64 };

/* To the installed service all else looks so. */
#define READ_ONLY_ADVICE                                                                                               \
    ": the systemd service can only write below /var/lib/gramme; to allow another folder, run 'systemctl edit "        \
    "gramme' on that machine and add ReadWritePaths=FOLDER under [Service]"

/* A node that was asked. */
struct copy {
    struct client client;
    struct address address;
    char path[PATH_SIZE];
    struct cut_node cut;
    bool is_asked;
    bool is_made;
    char why[2 * TROUBLE_SENTENCE_SIZE];
    char records[FIELD_SIZE];
    char node[FIELD_SIZE];
};

struct copies {
    struct copy *items;
    size_t count;
    unsigned marks; /* of their manifests */
    struct arena arena;
};

static struct copy *copies_add(struct copies *copies, const struct address *address) {
    copies->items = arena_grow(&copies->arena, copies->items, copies->count, sizeof(struct copy));
    struct copy *copy = &copies->items[copies->count++];
    memset(copy, 0, sizeof(*copy));
    copy->address = *address;
    return copy;
}

static void take_field(struct view manifest, const char *name, char field[FIELD_SIZE]) {
    struct view value = manifest_value(manifest, name);
    snprintf(field, FIELD_SIZE, "%.*s", (int)value.size, (const char *)value.data);
}

/* The reason is at the end of the error. The path before it may contain any words. */
static bool blames_read_only_disk(struct view error) {
    return view_ends_with(error, view_of_string(strerrordesc_np(EROFS)));
}

static void take_refusal(struct copy *copy, struct view error) {
    (void)snprintf(copy->why, sizeof(copy->why), "%s%s", printable(error, "\"\\").text,
                   blames_read_only_disk(error) ? READ_ONLY_ADVICE : trouble_advice(error));
}

static bool copy_connect(struct copy *copy, struct view checkpoint) {
    client_init(&copy->client);
    copy->cut.client = &copy->client;
    resp_write_command(&copy->cut.request, WORDS(VIEW("GRAMME.BACKUP"), VIEW("STAGE"), checkpoint));
    copy->cut.state = login_connect(&copy->client, &copy->address, ASK_MS) ? CUT_NODE_READY : CUT_NODE_DISCONNECTED;
    return copy->cut.state == CUT_NODE_READY;
}

static void copy_ask(struct copy *copy, struct view checkpoint, unsigned marks) {
    const char digit = (char)('0' + marks);
    const struct view words[] = {VIEW("GRAMME.BACKUP"), view_of_string(copy->path), VIEW("FROM"), checkpoint,
                                 view_of(&digit, 1)};
    struct cut_node *cut = &copy->cut;
    if (cut->state == CUT_NODE_REFUSED) {
        take_refusal(copy, buffer_view(&cut->reply));
    } else if (cut->state == CUT_NODE_READY) {
        buffer_clear(&cut->request);
        resp_write_command(&cut->request, words, sizeof(words) / sizeof(words[0]));
        copy->is_asked = client_send(&copy->client, buffer_view(&cut->request), ASK_MS);
    }
}

static void copy_await(struct copy *copy, uint32_t timeout_s) {
    const struct resp_reply *reply;
    const bool is_answered = copy->is_asked && client_receive(&copy->client, (int)timeout_s * 1000, &reply);
    if (is_answered && reply->kind == RESP_REPLY_BULK) {
        copy->is_made = true;
        take_field(reply->text, "records-about", copy->records);
        take_field(reply->text, "node-id", copy->node);
    } else if (is_answered) {
        take_refusal(copy, reply->text);
    } else if (copy->why[0] == '\0') {
        snprintf(copy->why, sizeof(copy->why), "%s", copy->client.error);
    }
    buffer_release(&copy->cut.request);
    buffer_release(&copy->cut.reply);
    client_release(&copy->client);
}

/* Returns whether any node was reachable. */
static bool make_copies(struct job *job, struct copies *copies, enum member_scope scope) {
    const struct cut_plan plan = {
        .job = job,
        .nodes = ARENA_ARRAY(&copies->arena, struct cut_node *, copies->count),
        .count = copies->count,
        .command = VIEW("GRAMME.BACKUP"),
        .copies_all_regions = scope == MEMBERS_ALL,
    };
    char checkpoint[32];
    bool is_reached = false;
    snprintf(checkpoint, sizeof(checkpoint), "%llu", (unsigned long long)(random_number() >> 1 | 1));
    for (size_t i = 0; i < copies->count; i++) {
        is_reached |= copy_connect(&copies->items[i], view_of_string(checkpoint));
        plan.nodes[i] = &copies->items[i].cut;
    }
    const enum cut_verdict verdict = cut_take(&plan);
    copies->marks = cut_marks(verdict, plan.copies_all_regions);
    for (size_t i = 0; i < copies->count; i++) {
        copy_ask(&copies->items[i], view_of_string(checkpoint), copies->marks);
    }
    for (size_t i = 0; i < copies->count; i++) {
        copy_await(&copies->items[i], job->timeout_s);
    }
    struct restore_report report;
    restore_report_init(&report);
    cut_explain(&report, verdict);
    restore_report_print(&report, job->command);
    restore_report_release(&report);
    return is_reached;
}

/* Each member, and a folder of its own in `folder`. False, and said so, when the node does not tell of them. */
static bool find_members(const struct command *command, const struct address *address, const char *folder,
                         enum member_scope scope, struct copies *copies) {
    const struct information info = information_fetch(address, "members", ASK_MS);
    if (info.text == NULL) {
        command_complain(command, "%s", info.error);
        return false;
    }
    char *at = info.text;
    const char *line;
    while ((line = information_next_member_in(&at, scope)) != NULL) {
        struct address member;
        if (address_parse(information_field(line, "address").text, &member)) {
            struct copy *copy = copies_add(copies, &member);
            (void)node_id_from_text(information_field(line, "id").text, &copy->cut.id);
            snprintf(copy->path, sizeof(copy->path), "%s/%s", folder, information_field(line, "id").text);
        }
    }
    free(info.text);
    return true;
}

static int print_copies(const struct command *command, const struct copies *copies, bool json) {
    size_t made = 0;
    if (json) {
        printf("{\"backups\":[");
    }
    for (size_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->items[i];
        made += copy->is_made ? 1 : 0;
        if (json) {
            printf("%s{\"address\":\"%s\",\"path\":\"%s\",\"made\":%s,\"node\":\"%s\",\"records_about\":%s,\"why\":\"%"
                   "s\"}",
                   i == 0 ? "" : ",", copy->address.text, copy->path, copy->is_made ? "true" : "false", copy->node,
                   copy->is_made ? copy->records : "0", copy->why);
        } else if (copy->is_made) {
            printf("%-21s  %s  about %s records\n", copy->address.text, copy->path, copy->records);
        } else {
            command_complain(command, "the backup of %s failed: %s", copy->address.text, copy->why);
        }
    }
    const bool is_complete = made == copies->count && (copies->marks & BACKUP_MARK_INCONSISTENT) == 0;
    if (json) {
        printf("],\"complete\":%s}\n", is_complete ? "true" : "false");
    } else {
        printf("%zu of %zu nodes made a backup, each on its own machine\n", made, copies->count);
    }
    return is_complete ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
}

void backup_on_nodes(struct job *job, const struct backup_options *options) {
    struct copies copies = {0};
    if (!options->is_of_cluster) {
        snprintf(copies_add(&copies, &options->address)->path, PATH_SIZE, "%s", options->folder);
    } else if (!find_members(job->command, &options->address, options->folder, options->scope, &copies)) {
        job->exit_code = EXIT_CODE_UNREACHABLE;
        return;
    }
    const int64_t began_ms = clock_now_ms();
    const bool is_reached = make_copies(job, &copies, options->scope);
    int code = print_copies(job->command, &copies, options->json);
    if (options->is_of_cluster && is_reached && code == EXIT_CODE_OK) {
        backup_announce(job, &options->address, VIEW("GRAMME.BACKUP"), BACKUP_OUTCOME_LOCAL, began_ms);
    }
    arena_release(&copies.arena);
    job->exit_code = is_reached ? code : EXIT_CODE_UNREACHABLE;
}
