/* Replies do not depend on the shape of a collection's tree. Two shards get the same random commands, and one of them
 * has tiny tree nodes. The peers of each shard always agree with it. */
#include "budget.h"
#include "base/rng.h"
#include "core_harness.h"
#include "replica/collections/tree_nodes.h"
#include "shared/shard_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { RUNS = BUDGET(600), COMMANDS = 60, LINE_BYTES = 160, REPLY_BYTES = 2048, WORDS_MOST = 128 };

static const uint64_t SEED = UINT64_C(0x6772616d6d650012);

struct story {
    char lines[COMMANDS][LINE_BYTES]; /* an empty one is left out */
    int count;
    uint64_t node_reads; /* by the shard with tiny nodes */
};

/* Capitals stand for something that is made up. What begins with ~ tells its elements in any order. */
static const char *const hash_commands[] = {
    "HSET k F V", "HSET k F V F V F V", "HSETNX k F V",  "HMSET k F V F V",  "HGET k F",    "HMGET k F F F",
    "HDEL k F",   "HDEL k F F F",       "HINCRBY k F N", "HLEN k",           "HSTRLEN k F", "HEXISTS k F",
    "~HGETALL k", "~HKEYS k",           "~HVALS k",      "~HRANDFIELD k 20",
};
static const char *const set_commands[] = {
    "SADD k F",      "SADD k F F F F",   "SREM k F",    "SREM k F F F",      "SCARD k",
    "SISMEMBER k F", "SMISMEMBER k F F", "~SMEMBERS k", "~SRANDMEMBER k 20",
};
static const char *const sorted_set_commands[] = {
    "ZADD k N F",
    "ZADD k N F N F N F N F",
    "ZADD k ch nx N F N F",
    "ZADD k gt ch N F N F",
    "ZADD k xx incr N F",
    "ZINCRBY k N F",
    "ZREM k F F",
    "ZSCORE k F",
    "ZRANGE k I I",
    "ZRANGE k 0 -1 withscores",
    "ZRANK k F",
    "ZREVRANK k F",
    "ZCOUNT k N N",
    "ZRANGEBYSCORE k N N",
    "ZPOPMIN k",
    "ZPOPMAX k",
    "ZCARD k",
    "ZREMRANGEBYRANK k I I",
    "ZREMRANGEBYSCORE k N N",
    "ZREVRANGEBYSCORE k 9 N limit 1 3",
};
static const char *const list_commands[] = {
    "RPUSH k V",   "RPUSH k V V V V", "LPUSH k V",  "LPUSH k V V V", "RPUSHX k V",           "LPUSHX k V V",
    "LPOP k",      "RPOP k",          "LINDEX k I", "LRANGE k I I",  "LRANGE k 0 -1",        "LSET k I V",
    "LTRIM k I I", "LREM k I V",      "LLEN k",     "LPOS k V",      "LINSERT k before V V", "LINSERT k after V V",
};
static const char *const stream_commands[] = {
    "XADD k 1-* F V",
    "XADD k 1-* F V F V",
    "XADD k maxlen N 1-* F V",
    "XDEL k 1-1 1-4",
    "XLEN k",
    "XRANGE k - +",
    "XREVRANGE k + - count N",
    "XTRIM k maxlen N",
    "XREAD count N streams k 0",
};
static const char *const common_commands[] = {
    "DEL k",     "UNLINK k",          "EXISTS k",  "TYPE k",    "TTL k",      "EXPIRE k 1000",
    "PERSIST k", "SET k text",        "GET k",     "SETNX k V", "GETSET k V", "GETDEL k",
    "STRLEN k",  "OBJECT encoding k", "HGET k f1", "SCARD k",   "ZCARD k",    "LLEN k",
};

#define WORDS(table) {(table), sizeof(table) / sizeof((table)[0])}

static const struct {
    const char *const *commands;
    size_t count;
} kinds[] = {WORDS(hash_commands), WORDS(set_commands), WORDS(sorted_set_commands), WORDS(list_commands),
             WORDS(stream_commands)};

static const char *one_of(struct rng *rng, const char *const *commands, size_t count) {
    return commands[rng_below(rng, count)];
}

static void make_line(struct rng *rng, const char *pattern, char line[LINE_BYTES]) {
    size_t size = 0;
    for (const char *at = pattern; *at != '\0'; at++) {
        bool is_word = at > pattern && at[-1] == ' ' && (at[1] == ' ' || at[1] == '\0');
        char word[32] = {*at, '\0'};
        if (is_word && *at == 'F') {
            (void)snprintf(word, sizeof(word), "f%u", (unsigned)rng_below(rng, 10));
        } else if (is_word && *at == 'V') {
            const char *rest = rng_chance(rng, 300000) ? "-which-is-a-long-one" : "";
            (void)snprintf(word, sizeof(word), "v%u%s", (unsigned)rng_below(rng, 6), rest);
        } else if (is_word && *at == 'N') {
            (void)snprintf(word, sizeof(word), "%u", (unsigned)rng_below(rng, 5));
        } else if (is_word && *at == 'I') {
            (void)snprintf(word, sizeof(word), "%d", (int)rng_below(rng, 12) - 6);
        }
        int more = snprintf(line + size, LINE_BYTES - size, "%s", word);
        size += (size_t)more;
        assert_true(size < LINE_BYTES);
    }
}

static void make_story(struct story *story, uint64_t seed) {
    struct rng rng;
    size_t kind = seed % (sizeof(kinds) / sizeof(kinds[0]));
    rng_init(&rng, seed);
    story->count = COMMANDS;
    for (int i = 0; i < COMMANDS; i++) {
        bool is_common = rng_chance(&rng, 150000);
        const char *pattern = is_common
                                  ? one_of(&rng, common_commands, sizeof(common_commands) / sizeof(common_commands[0]))
                                  : one_of(&rng, kinds[kind].commands, kinds[kind].count);
        make_line(&rng, pattern, story->lines[i]);
    }
}

/* ---- telling it ---- */

static void answer_all(struct rig *rig) {
    for (size_t i = 0; i < rig->asked_count; i++) {
        if (!rig->asked[i].is_answered) {
            give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
        }
        disk_done(rig);
    }
    rig->asked_count = 0;
}

static int compare_words(const void *a, const void *b) {
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void sort_words(char reply[REPLY_BYTES]) {
    char text[REPLY_BYTES];
    char *words[WORDS_MOST];
    size_t count = 0;
    size_t size = 0;
    memcpy(text, reply, sizeof(text));
    for (char *at = text; *at != '\0';) {
        size_t length = strcspn(at, "[], ");
        char *next = at + length + (at[length] == '\0' ? 0 : 1);
        at[length] = '\0';
        assert_true(count < WORDS_MOST);
        words[count] = at;
        count += length > 0 ? 1 : 0;
        at = next;
    }
    qsort(words, count, sizeof(words[0]), compare_words);
    reply[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        size += (size_t)snprintf(reply + size, REPLY_BYTES - size, "%s ", words[i]);
    }
}

static void say(struct rig *rig, const char *line, char reply[REPLY_BYTES]) {
    bool is_unordered = line[0] == '~';
    size_t size = 0;
    rig_forget(rig);
    client(rig, "%s", is_unordered ? line + 1 : line);
    answer_all(rig);
    for (int turn = 0; turn < 100 && !was_said(rig, "client: "); turn++) { /* tiny steps make some commands pause */
        pass_ms(rig, 1);
        answer_all(rig);
    }
    reply[0] = '\0';
    for (struct view rest = buffer_view(&rig->log); rest.size > 0;) {
        struct view said = view_slice(rest, 0, view_find(rest, '\n'));
        if (view_starts_with(said, VIEW("client: "))) {
            size += (size_t)snprintf(reply + size, REPLY_BYTES - size, "%.*s", (int)said.size - 8, said.data + 8);
            assert_true(size < REPLY_BYTES);
        }
        rest = view_slice(rest, said.size + 1, rest.size - said.size - 1);
    }
    if (is_unordered) {
        sort_words(reply);
    }
}

/* The number of commands up to the first that is answered in two ways; 0: there is none. */
static int tell(struct story *story, bool prints) {
    struct rig *normal = rig_new((struct rig_options){0});
    struct rig *tiny = rig_new((struct rig_options){.has_tiny_nodes = true});
    int differing = 0;
    for (int i = 0; i < story->count && differing == 0; i++) {
        char expected[REPLY_BYTES];
        char reply[REPLY_BYTES];
        if (story->lines[i][0] != '\0') {
            say(normal, story->lines[i], expected);
            say(tiny, story->lines[i], reply);
            differing = strcmp(expected, reply) == 0 ? 0 : i + 1;
            if (prints) {
                print_error("    %-40s %s%s%s\n", story->lines[i], expected,
                            differing == 0 ? "" : "\n    but with tiny nodes: ", differing == 0 ? "" : reply);
            }
        }
    }
    story->node_reads = tiny->shard->tree_nodes->reads;
    rig_free(normal);
    rig_free(tiny);
    return differing;
}

/* Leaves out what it differs without. */
static void shorten(struct story *story) {
    for (int i = 0; i < story->count; i++) {
        struct story shorter = *story;
        shorter.lines[i][0] = '\0';
        int differing = story->lines[i][0] == '\0' ? 0 : tell(&shorter, false);
        if (differing > 0) {
            *story = shorter;
            story->count = differing;
            i = -1;
        }
    }
}

static void tiny_nodes_give_the_same_replies(void **state) {
    (void)state;
    printf("seed 0x%" PRIx64 ", %d runs\n", SEED, RUNS);
    uint64_t node_reads = 0;
    for (uint64_t run = 0; run < RUNS; run++) {
        struct story story;
        make_story(&story, SEED + run);
        story.count = tell(&story, false);
        if (story.count > 0) {
            shorten(&story);
            print_error("run %u:\n", (unsigned)run);
            (void)tell(&story, true);
            fail();
        }
        node_reads += story.node_reads;
    }
    assert_true(node_reads > (uint64_t)COMMANDS * RUNS / 2); /* otherwise both trees fitted into their headers */
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tiny_nodes_give_the_same_replies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
