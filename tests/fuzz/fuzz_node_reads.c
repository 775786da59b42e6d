/* Arbitrary bytes as a request for a sorted set's tree nodes, and as the answer. The request must get the nodes that it
 * names. The answer's nodes take the place of the real ones, and reads and a write must then return without a crash. */
#include "orset/read.h"
#include "orset/write.h"
#include "orset_store.h"
#include "wire/transactions/node_read_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { MEMBERS = 26 };

static void set_members(struct store *store, uint64_t actor, int step) {
    struct orset *set = store_open(store);
    struct hybrid_time now = hybrid_time_of_wall((struct wall_time){STORE_NOW_MS + actor});
    struct orset_write write = orset_write_begin(set, (struct dot){actor, 1}, hybrid_time_wall(now));
    orset_command_begin(&write, now);
    for (int i = 0; i < MEMBERS; i += step) {
        double score = i * (int)actor % 7;
        (void)orset_set_expiring(&write, VALUE_SCORE, view_of(&"abcdefghijklmnopqrstuvwxyz"[i], 1),
                                 arena_copy(&store->arena, view_of(&score, sizeof(score))), (struct wall_time){0});
    }
    orset_command_end(&write);
    (void)orset_write_end(&write);
    (void)store_commit(store, set);
}

static struct view node_of(const struct store *store, uint64_t id) {
    return id < STORE_RECORDS ? store->records[id] : (struct view){0};
}

static void serve(const struct store *store, struct view bytes) {
    struct node_request request;
    struct buffer answer = {0};
    uint64_t id;
    if (!node_request_decode(bytes, &request)) {
        return;
    }
    struct node_request again = request;
    while (node_request_next(&request, &id)) {
        node_answer_add(&answer, id, node_of(store, id));
    }
    struct reader reader = reader_of(buffer_view(&answer));
    while (node_request_next(&again, &id)) {
        uint64_t answered;
        struct view node;
        ENSURE(node_answer_next(&reader, &answered, &node) && answered == id && view_equal(node, node_of(store, id)));
    }
    ENSURE(reader_finished(&reader));
    buffer_release(&answer);
}

static void use_answer(struct store *store, struct view bytes) {
    struct reader answer = reader_of(bytes);
    struct named_element elements[MEMBERS];
    struct view node;
    for (uint64_t id; node_answer_next(&answer, &id, &node);) {
        store->records[id % STORE_RECORDS] = node;
    }
    ENSURE(orset_read(store_open(store), VALUE_SCORE, ORDER_OF_KEYS, 0, MEMBERS, elements) <= MEMBERS);
    ENSURE(orset_read(store_open(store), VALUE_SCORE, ORDER_OF_SCORES, 3, MEMBERS, elements) <= MEMBERS);
    set_members(store, 2, 3);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct store store = {0};
    set_members(&store, 1, 1);
    serve(&store, view_of(data, size));
    use_answer(&store, view_of(data, size));
    arena_release(&store.arena);
    return 0;
}
