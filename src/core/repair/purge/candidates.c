#include "repair/purge/candidates.h"

#include "shared/shard_state.h"

static uint64_t *marks_of(const struct candidates *candidates) {
    return (uint64_t *)(void *)candidates->marks.data;
}

void candidates_fill(struct candidates *candidates, struct blobs *blobs, struct view keys, uint32_t count) {
    candidates->keys = blob_copy(blobs, keys);
    candidates->marks = blob_take(blobs, count * sizeof(uint64_t));
    candidates->count = count;
    candidates->done = 0;
    memset(candidates->marks.data, 0, candidates->marks.size);
}

void candidates_empty(struct candidates *candidates, struct blobs *blobs) {
    blob_give(blobs, &candidates->keys);
    blob_give(blobs, &candidates->marks);
}

struct candidates_cursor candidates_first(const struct candidates *candidates) {
    return (struct candidates_cursor){.list = reader_of(blob_view(&candidates->keys))};
}

uint64_t *candidates_find(const struct candidates *candidates, struct candidates_cursor *cursor,
                          const struct proof_key *key) {
    struct proof_key own;
    for (uint32_t looked = 0; looked < candidates->count; looked++) {
        if (cursor->index == candidates->count) {
            *cursor = candidates_first(candidates);
        }
        bool is_key = proof_next_key(&cursor->list, &own);
        ENSURE(is_key);
        uint32_t index = cursor->index++;
        if (digest_equal(own.what, key->what) && view_equal(own.key, key->key)) {
            return &marks_of(candidates)[index];
        }
    }
    return NULL;
}

void candidates_keep_done(struct candidates *candidates, struct blobs *blobs) {
    struct candidates_cursor cursor = candidates_first(candidates);
    struct proof_key key;
    if (candidates->done < candidates->count) {
        struct buffer left = {0};
        while (proof_next_key(&cursor.list, &key)) {
            if ((marks_of(candidates)[cursor.index++] & CANDIDATE_DONE) != 0) {
                message_add_proof(&left, &key);
            }
        }
        uint32_t count = candidates->done;
        candidates_empty(candidates, blobs);
        candidates_fill(candidates, blobs, buffer_view(&left), count);
        buffer_release(&left);
    }
    memset(candidates->marks.data, 0, candidates->marks.size);
    candidates->done = 0;
}

void candidates_park(struct shard *shard, const struct source *source, uint8_t kind,
                     const struct message_proof *message, const struct proof_key *key, parked_handler *resume) {
    struct buffer body = {0};
    message_add_proof_head(&body, message);
    message_add_proof(&body, key);
    struct parked *parked = replica_park(shard, key->key, resume, kind);
    parked->source = *source;
    parked->body = blob_copy(&shard->blobs, buffer_view(&body));
    buffer_release(&body);
}
