#include "transactions/function_lookup.h"

#include "front/threads.h"
#include "members/cluster_table.h"
#include "shared/shard_state.h"
#include "wire/listing_message.h"

void function_lookup_question(const struct shard *shard, const struct script_message *call, struct buffer *question) {
    const struct cluster_table *table = &shard->tables->of[TABLE_FUNCTIONS];
    uint64_t wanted =
        call->functions_version > table->announced_version ? call->functions_version : table->announced_version;
    struct buffer text = {0};
    if (table->version >= wanted) {
        return;
    }
    write_u8(&text, THREAD_LIBRARY_WANTED);
    write_varint(&text, wanted);
    write_bytes(&text, call->text);
    listing_ask_encode(question, &(struct listing_ask){
                                     .question = LISTING_THREADS, .is_of_cluster = true, .text = buffer_view(&text)});
    buffer_release(&text);
}

const struct function_index *function_lookup_table(const struct shard *shard, const struct script_message *call,
                                                   struct view answer, struct function_index *fetched) {
    const struct function_index *own = front_functions(shard->front);
    struct listing_answer listing;
    struct view of_thread;
    struct reader threads =
        reader_of(answer.size > 0 && listing_answer_decode(answer, &listing) ? listing.keys : VIEW(""));
    while (threads_read(&threads, &of_thread)) {
        struct reader reader = reader_of(of_thread);
        uint64_t version = read_varint(&reader);
        if (version > own->version) {
            function_index_build(fetched, version, read_bytes(&reader, reader_left(&reader)));
            return fetched;
        }
    }
    return own->version >= call->functions_version ? own : NULL;
}
