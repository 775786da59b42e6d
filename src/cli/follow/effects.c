#include "cli/follow/effects.h"

#include "cli/remote/reply.h"

#define CHANGE_NO_KEY "ping multi exec publish spublish replconf script"
#define CHANGE_FIRST_KEY                                                                                               \
    "set incr incrby decr decrby setex psetex setnx getset append setrange setbit bitfield pfadd expire pexpire "      \
    "expireat restore restore-asking hexpire hpexpire hexpireat hgetex pfmerge sunionstore sinterstore sdiffstore "    \
    "zunionstore zinterstore zdiffstore zrangestore geosearchstore"
/* These have the same effect in Gramme whenever they run. Redis replicates SPOP, XADD * and the like as one of them. */
#define REPLAYABLE                                                                                                     \
    "lpush rpush lpop rpop hset hmset hsetnx hdel hgetdel sadd srem zadd zincrby zrem xadd xack xclaim xdel xtrim "    \
    "xsetid lpushx rpushx lset ltrim lrem linsert zpopmin zpopmax zremrangebyscore zremrangebyrank zremrangebylex"
/* Redis replicates a script's effects, unless it is older than 7 and has lua-replicate-commands turned off. */
#define CHANGE_UNNAMED_KEYS "flushall flushdb swapdb sflush trimslots cluster eval evalsha"

static bool enters_scope(struct changes *changes, uint64_t database, struct view key) {
    const bool is_in_scope = key_selection_has(&changes->scope.source, database, key);
    changes->has_touched_scope |= is_in_scope;
    return is_in_scope;
}

static void mark_key(struct changes *changes, uint64_t database, struct view key) {
    if (enters_scope(changes, database, key)) {
        changes_mark(changes, key_scope_target_database(&changes->scope, database), key);
    }
}

static void log_command(struct changes *changes, uint64_t database, struct view key,
                        const struct logged_command *command) {
    if (enters_scope(changes, database, key)) {
        changes_log(changes, key_scope_target_database(&changes->scope, database), key, command);
    }
}

static void mark_arguments(struct changes *changes, uint64_t database, const struct logged_command *command,
                           size_t step) {
    for (size_t i = 1; i < command->count; i += step) {
        mark_key(changes, database, command->words[i]);
    }
}

/* The command does not name the item, so only the pop can be replayed. */
static void note_list_move(struct changes *changes, uint64_t database, const struct logged_command *move) {
    bool is_left = move->count > 3 && text_is_among(move->words[3], "left");
    const struct view pop[] = {is_left ? VIEW("LPOP") : VIEW("RPOP"), move->words[1]};
    log_command(changes, database, move->words[1], &(struct logged_command){move->position, pop, 2, 0, false});
    mark_key(changes, database, move->words[2]);
}

static void note_copy(struct changes *changes, uint64_t database, const struct logged_command *copy) {
    for (size_t i = 3; i + 1 < copy->count; i++) {
        database = text_is_among(copy->words[i], "db") ? text_number(copy->words[i + 1]) : database;
    }
    mark_key(changes, database, copy->words[2]);
}

/* Redis replicates expiry times as absolute ones. A field or a value that looks like an option can only cause a copy.
 */
static void note_field_write(struct changes *changes, uint64_t database, struct logged_command command) {
    bool sets_ttl = text_is_among(command.words[0], "hpexpireat");
    command.builds_on_field = text_is_among(command.words[0], "hincrby");
    for (size_t i = 2; i < command.count; i++) {
        sets_ttl |= text_is_among(command.words[i], "pxat exat px ex");
        command.builds_on_field |= text_is_among(command.words[i], "keepttl fxx px ex");
    }
    log_command(changes, database, command.words[1], &command);
    if (sets_ttl && changes->has_touched_scope) {
        changes_note_field_ttls(changes, key_scope_target_database(&changes->scope, database), command.words[1]);
    }
}

static void note_msetex(struct changes *changes, uint64_t database, const struct logged_command *command) {
    uint64_t keys_left = text_number(command->words[1]);
    for (size_t i = 2; i < command->count && keys_left > 0; i += 2, keys_left--) {
        mark_key(changes, database, command->words[i]);
    }
}

/* Gramme has a limit for ACKED, and lacks IDMP. A field that looks like such an option can only cause a copy. */
static bool cannot_replay_on_stream(const struct logged_command *command) {
    bool has_option = false;
    for (size_t i = 2; i < command->count && text_is_among(command->words[0], "xadd xtrim"); i++) {
        has_option |= text_is_among(command->words[i], "acked idmp idmpauto");
    }
    return has_option;
}

static void note_write(struct changes *changes, uint64_t database, struct logged_command command) {
    const struct view *words = command.words;
    bool has_two = command.count > 2;
    if (text_is_among(words[0], CHANGE_FIRST_KEY) || cannot_replay_on_stream(&command)) {
        mark_key(changes, database, words[1]);
    } else if (text_is_among(words[0], REPLAYABLE)) {
        log_command(changes, database, words[1], &command);
    } else if (text_is_among(words[0], "hincrby hsetex hpexpireat hpersist")) {
        note_field_write(changes, database, command);
    } else if (text_is_among(words[0], "pexpireat persist")) {
        uint64_t time_ms = has_two ? text_number(words[2]) : UINT64_MAX;
        command.expires_at_ms = time_ms == 0 ? 1 : time_ms;
        log_command(changes, database, words[1], &command);
    } else if (has_two && text_is_among(words[0], "xgroup")) {
        log_command(changes, database, words[2], &command);
    } else if (has_two && text_is_among(words[0], "rpoplpush lmove")) {
        note_list_move(changes, database, &command);
    } else if (has_two && text_is_among(words[0], "copy")) {
        note_copy(changes, database, &command);
    } else if (has_two && text_is_among(words[0], "move")) {
        mark_key(changes, database, words[1]);
        mark_key(changes, text_number(words[2]), words[1]);
    } else if (has_two && text_is_among(words[0], "smove")) {
        mark_key(changes, database, words[1]);
        mark_key(changes, database, words[2]);
    } else if (has_two && text_is_among(words[0], "bitop")) {
        mark_key(changes, database, words[2]);
    } else if (text_is_among(words[0], "msetex")) {
        note_msetex(changes, database, &command);
    } else {
        mark_arguments(changes, database, &command, text_is_among(words[0], "mset msetnx") ? 2 : 1);
    }
}

void effects_of_command(struct changes *changes, uint64_t *database, struct stream_position position,
                        const struct view *words, size_t count) {
    if (count == 0 || text_is_among(words[0], CHANGE_NO_KEY) ||
        (text_is_among(words[0], "flushdb") && !key_selection_has_database(&changes->scope.source, *database))) {
        return;
    }
    if (count == 1 || text_is_among(words[0], CHANGE_UNNAMED_KEYS)) {
        changes->gap = "the source ran a command that does not name its keys, such as FLUSHDB";
    } else if (text_is_among(words[0], "function")) {
        changes->writes++;
        changes->are_libraries_dirty = true;
    } else if (text_is_among(words[0], "select")) {
        *database = text_number(words[1]);
    } else {
        changes->has_touched_scope = false;
        note_write(changes, *database, (struct logged_command){position, words, count, 0, false});
        changes->writes += changes->has_touched_scope && !text_is_among(words[0], "del unlink hdel") ? 1 : 0;
    }
}

void effects_of_notification(struct changes *changes, struct view channel, struct view key) {
    struct view event = text_after(channel, "__:", ' ');
    const uint64_t database = text_number(text_after(channel, "@", '_'));
    if (!view_equal(event, VIEW("keymiss")) && enters_scope(changes, database, key)) {
        bool ends_hash = changes->follows_field_expiry && view_equal(event, VIEW("del"));
        changes->follows_field_expiry = view_equal(event, VIEW("hexpired"));
        changes->writes += ends_hash || text_is_among(event, "expired hexpired evicted") ? 0 : 1;
        mark_key(changes, database, key);
    }
}
