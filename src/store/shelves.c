#include "store/shelves.h"

#include "base/ensure.h"
#include "base/heap.h"

#include <stdint.h>
#include <string.h>

struct shelf_board {
    struct shelf_board *before;
    uint64_t used_bytes;
    uint8_t records[];
};

static size_t shelf_of(size_t bytes) {
    ENSURE(bytes > 0 && bytes <= SHELF_BYTES_MOST);
    return (bytes - 1) / SHELF_STEP_BYTES;
}

static size_t place_bytes(size_t bytes) {
    return (shelf_of(bytes) + 1) * SHELF_STEP_BYTES;
}

static void give_board(struct shelves *shelves, size_t shelf) {
    struct shelf_board *board = shelves->last[shelf];
    shelves->last[shelf] = board->before;
    shelves->board_count--;
    heap_give(board);
}

void shelves_release(struct shelves *shelves) {
    for (size_t shelf = 0; shelves->board_count > 0; shelf++) {
        while (shelves->last[shelf] != NULL) {
            give_board(shelves, shelf);
        }
    }
}

bool shelves_are_same(size_t bytes, size_t other_bytes) {
    return shelf_of(bytes) == shelf_of(other_bytes);
}

void *shelves_take(struct shelves *shelves, size_t bytes) {
    struct shelf_board **last = &shelves->last[shelf_of(bytes)];
    if (*last == NULL || sizeof(**last) + (*last)->used_bytes + place_bytes(bytes) > SHELF_BOARD_BYTES) {
        struct shelf_board *board = heap_take(SHELF_BOARD_BYTES);
        *board = (struct shelf_board){.before = *last};
        *last = board;
        shelves->board_count++;
    }
    (*last)->used_bytes += place_bytes(bytes);
    return shelves_last(shelves, bytes);
}

void *shelves_last(const struct shelves *shelves, size_t bytes) {
    struct shelf_board *board = shelves->last[shelf_of(bytes)];
    return board->records + board->used_bytes - place_bytes(bytes);
}

void shelves_give(struct shelves *shelves, void *record, size_t bytes) {
    struct shelf_board *board = shelves->last[shelf_of(bytes)];
    const void *last = shelves_last(shelves, bytes);
    if (last != record) {
        memcpy(record, last, place_bytes(bytes));
    }
    board->used_bytes -= place_bytes(bytes);
    if (board->used_bytes == 0) {
        give_board(shelves, shelf_of(bytes));
    }
}
