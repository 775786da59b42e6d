#include "replica/complete_pages.h"

#include "base/hash.h"
#include "ring/page.h"
#include "shared/shard_state.h"

enum { NOTES_LEAST = 1 << 12, NOTES_MOST = 1 << 20, TOGETHER = 8 };

void complete_pages_init(struct shard *shard) {
    blobs_init(&shard->complete_pages->blobs);
}

void complete_pages_release(struct shard *shard) {
    blobs_release(&shard->complete_pages->blobs);
}

static uint64_t *changes_of(struct shard *shard, struct view key) {
    return &shard->complete_pages->changed[hash64(page_owner(key), 0) % COMPLETE_PAGES_ROOTS];
}

/* Whatever makes what was noted void makes it another one. 0 is none. */
static uint64_t note_of(struct shard *shard, struct view page) {
    uint64_t since = *changes_of(shard, page) ^ shard->complete_pages->cleared << 32;
    return hash64(page, since ^ floor_of_key(&shard->floor, page).value) | 1;
}

/* Of the places where a note may stand, which share a cache line, one that holds `held`. NULL: none does. Where a free
 * one is wanted, 0, and there is none, another note gives way. */
static uint64_t *find(const struct blob *notes, uint64_t note, uint64_t held) {
    size_t groups = notes->size / sizeof(uint64_t) / TOGETHER;
    uint64_t *group = (uint64_t *)(void *)notes->data + (note >> 8) % groups * TOGETHER;
    for (uint32_t index = 0; index < TOGETHER; index++) {
        if (group[index] == held) {
            return &group[index];
        }
    }
    return held == 0 ? &group[(note >> 1) % TOGETHER] : NULL;
}

static void add(struct complete_pages *pages, uint64_t note) {
    if (find(&pages->notes, note, note) == NULL) {
        uint64_t *place = find(&pages->notes, note, 0);
        pages->taken += *place == 0 ? 1 : 0;
        *place = note;
    }
}

/* Pages come in powers of 16: at one half the table would double for the last few of them. */
static void make_room(struct complete_pages *pages) {
    size_t places = pages->notes.size / sizeof(uint64_t);
    if (places > 0 && (pages->taken < places / 16 * 9 || places == NOTES_MOST)) {
        return;
    }
    struct blob before = pages->notes;
    pages->notes = blob_take(&pages->blobs, sizeof(uint64_t) * (places == 0 ? NOTES_LEAST : 2 * places));
    pages->taken = 0;
    memset(pages->notes.data, 0, pages->notes.size);
    for (size_t place = 0; place < places; place++) {
        uint64_t note = ((const uint64_t *)(const void *)before.data)[place];
        if (note != 0) {
            add(pages, note);
        }
    }
    blob_give(&pages->blobs, &before);
}

bool complete_pages_has(struct shard *shard, struct view page) {
    const struct blob *notes = &shard->complete_pages->notes;
    uint64_t note = notes->size == 0 ? 0 : note_of(shard, page);
    return note != 0 && find(notes, note, note) != NULL;
}

void complete_pages_add(struct shard *shard, struct view page) {
    make_room(shard->complete_pages);
    add(shard->complete_pages, note_of(shard, page));
}

void complete_pages_forget(struct shard *shard, struct view page) {
    struct complete_pages *pages = shard->complete_pages;
    uint64_t note = pages->notes.size == 0 ? 0 : note_of(shard, page);
    uint64_t *place = note == 0 ? NULL : find(&pages->notes, note, note);
    if (place != NULL) {
        *place = 0;
        pages->taken--;
    }
}

void complete_pages_forget_below(struct shard *shard, struct view key) {
    ++*changes_of(shard, key);
}

void complete_pages_clear(struct shard *shard) {
    shard->complete_pages->cleared++;
}
