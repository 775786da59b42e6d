#include "core_group.h"

#include "base/numbers.h"
#include "replica/replica.h"
#include "wire/repair/eviction_message.h"

#include <stdio.h>
#include <stdlib.h>

enum { REPLY_MS_MAX = 10000 }; /* a write that is sent again takes several deadlines */

static struct rig *new_member(struct group *group, struct rig_options options, uint32_t index) {
    options.self = index;
    options.has_tiny_nodes = true;
    options.keeps_messages = true;
    options.seed = ++group->incarnations;
    return rig_new(options);
}

struct group *group_new(struct rig_options options) {
    struct group *group = calloc(1, sizeof(*group));
    assert_non_null(group);
    group->count = options.members != 0 ? options.members : 3;
    for (uint32_t i = 0; i < group->count; i++) {
        group->rigs[i] = new_member(group, options, i);
    }
    return group;
}

struct group *group_new_sloppy(struct rig_options options) {
    options.is_sloppy = true;
    return group_new(options);
}

void group_turns_sloppy(struct group *group) {
    group_run(group, 0);
    for (uint32_t i = 0; i < group->count; i++) {
        group->rigs[i]->options.is_sloppy = true;
    }
}

void group_free(struct group *group) {
    for (uint32_t i = 0; i < group->count; i++) {
        rig_free(group->rigs[i]);
    }
    free(group);
}

/* A new replica asks for the votes of all partitions, again and again until they come. */
static void lose_ballots(struct rig *rig) {
    size_t kept = 0;
    for (size_t i = 0; i < rig->sent_count; i++) {
        if (rig->sent[i].kind != MESSAGE_BALLOT) {
            rig->sent[kept++] = rig->sent[i];
        }
    }
    rig->sent_count = kept;
}

void group_wipe(struct group *group, char member) {
    struct rig *old = group_rig(group, member);
    struct rig_options options = old->options;
    options.is_refilling = true;
    struct rig *rig = new_member(group, options, options.self);
    while (rig->moment.now.ns < old->moment.now.ns) {
        pass_ns(rig, min_u64(old->moment.now.ns - rig->moment.now.ns, 100 * NS_PER_MS));
        lose_ballots(rig);
    }
    memcpy(rig->keys, old->keys, sizeof(rig->keys));
    rig->key_count = old->key_count;
    rig_forget(rig);
    group->rigs[options.self] = rig;
    rig_free(old);
    group_lose(group, member);
}

void group_evict_silently(struct group *group, const char *members) {
    for (; *members != '\0'; members++) {
        struct rig *rig = group_rig(group, *members);
        struct partition partition = rig_partition(rig, "k");
        struct copy copy;
        step_begin(rig);
        assert_int_equal(replica_load(rig->shard, partition, rig_key_name(rig, "k"), &copy), STORAGE_FOUND);
        assert_false(lifetime_is_pinned(copy.object.lifetime));
        (void)replica_evict(rig->shard, partition, rig_key_name(rig, "k"), &copy, (struct hybrid_time){0},
                            DURABILITY_NONE, NULL);
        step_end(rig);
    }
    group->holds[MESSAGE_EVICTED] = true;
}

/* ---- connections ---- */

void group_disconnect(struct group *group, char member, const char *others) {
    for (const char *other = others; *other != '\0'; other++) {
        peer_dies(group_rig(group, member), *other);
        peer_dies(group_rig(group, *other), member);
    }
}

/* The member with the lower id dials. */
static void connect_end(struct rig *rig, char peer) {
    peer_returns(rig, peer);
    if (rig_link(rig, peer, 0, false) == NULL && peer < (char)('A' + rig->options.self)) {
        peer_dials(rig, peer);
    }
}

void group_connect(struct group *group, char member, const char *others) {
    for (const char *other = others; *other != '\0'; other++) {
        struct rig *one = group_rig(group, member);
        struct rig *two = group_rig(group, *other);
        connect_end(one, *other);
        connect_end(two, member);
        while (rig_link(one, *other, 0, false) == NULL || rig_link(two, member, 0, false) == NULL) {
            group_run(group, 1);
        }
    }
}

/* ---- messages ---- */

static struct sent_message take_message(struct rig *from, size_t index) {
    struct sent_message message = from->sent[index];
    from->sent_count--;
    memmove(from->sent + index, from->sent + index + 1, (from->sent_count - index) * sizeof(message));
    return message;
}

/* A message is lost if its receiver has no connection with its sender. */
static void deliver(struct group *group, struct rig *from, size_t index) {
    struct sent_message message = take_message(from, index);
    struct rig *to = group_rig(group, message.peer);
    struct fake_link *link = rig_link(to, (char)('A' + from->options.self), 0, false);
    if (link != NULL) {
        link_sends(to, link, message.frame);
    }
}

void group_deliver(struct group *group, char to, uint8_t kind) {
    for (uint32_t member = 0; member < group->count; member++) {
        struct rig *from = group->rigs[member];
        for (size_t i = 0; i < from->sent_count; i++) {
            if (from->sent[i].peer == to && from->sent[i].kind == kind) {
                deliver(group, from, i);
                group_run(group, 0);
                return;
            }
        }
    }
    fail_msg("no message of kind %u is waiting for %c", kind, to);
}

void group_lose(struct group *group, char to) {
    for (uint32_t member = 0; member < group->count; member++) {
        struct rig *from = group->rigs[member];
        for (size_t i = from->sent_count; i > 0; i--) {
            if (from->sent[i - 1].peer == to) {
                (void)take_message(from, i - 1);
            }
        }
    }
}

/* Returns false if the member had nothing to do. */
static bool advance(struct group *group, struct rig *rig) {
    bool is_busy = rig->disk.write_count > 0 && (char)('A' + rig->options.self) != group->stalled_disk;
    if (is_busy) {
        disk_done(rig);
    }
    for (size_t i = 0; i < rig->sent_count;) {
        if (group->holds[rig->sent[i].kind] || rig->sent[i].peer == group->held_for) {
            i++;
        } else {
            deliver(group, rig, i);
            is_busy = true;
        }
    }
    return is_busy;
}

static void run_until_quiet(struct group *group) {
    for (bool is_busy = true; is_busy;) {
        is_busy = false;
        for (uint32_t i = 0; i < group->count; i++) {
            is_busy |= advance(group, group->rigs[i]);
        }
    }
}

void group_run(struct group *group, uint64_t ms) {
    run_until_quiet(group);
    for (uint64_t passed = 0; passed < ms; passed++) {
        for (uint32_t i = 0; i < group->count; i++) {
            pass_ms(group->rigs[i], 1);
        }
        run_until_quiet(group);
    }
}

/* ---- clients ---- */

const char *group_reply(struct group *group, char member, int client) {
    const char *reply = NULL;
    for (int turn = 0; turn < REPLY_MS_MAX && reply == NULL; turn++) {
        group_run(group, turn == 0 ? 0 : 1);
        reply = last_reply(group_rig(group, member), client);
    }
    assert_non_null(reply);
    return reply;
}

const char *group_ask(struct group *group, char member, const char *command, ...) {
    char text[1024];
    va_list arguments;
    va_start(arguments, command);
    int size = vsnprintf(text, sizeof(text), command, arguments);
    va_end(arguments);
    assert_in_range(size, 1, sizeof(text) - 1);
    rig_forget(group_rig(group, member));
    client(group_rig(group, member), "%s", text);
    return group_reply(group, member, 0);
}

bool group_agree(const struct group *group, const char *key, char one, char other) {
    const struct collection_part *a = disk_object(group_rig(group, one), key).collection;
    const struct collection_part *b = disk_object(group_rig(group, other), key).collection;
    return a != NULL && b != NULL && a->fingerprint == b->fingerprint;
}
