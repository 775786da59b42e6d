#include "cli/backup/deletions.h"

#include "base/text/decimal.h"
#include "base/numbers.h"

#include <stdio.h>
#include <stdlib.h>

enum { TABLES_MAX = 4096, TEXT_BYTES = 80 };

struct pair {
    uint64_t first;
    uint64_t second;
};

static void write_pair(struct buffer *text, bool is_first, struct pair pair) {
    buffer_append_string(text, is_first ? "" : "+");
    text_append_number(text, pair.first);
    buffer_append_byte(text, '.');
    text_append_number(text, pair.second);
}

/* Returns false at the end of the list, or if the rest is malformed. */
static bool take_pair(struct view *list, struct pair *ret_pair) {
    struct view text = view_take_until(list, '+');
    return view_to_uint64(view_take_until(&text, '.'), &ret_pair->first) && ret_pair->first <= UINT32_MAX &&
           view_to_uint64(text, &ret_pair->second);
}

static int compare_pairs(struct pair a, struct pair b) {
    return a.first != b.first ? compare_u64(a.first, b.first) : compare_u64(a.second, b.second);
}

void deletions_write_flushes(struct buffer *text, const struct floors *flushes) {
    const size_t empty_size = buffer_size(text);
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        if (flushes->of[database].value != 0) {
            write_pair(text, buffer_size(text) == empty_size, (struct pair){database, flushes->of[database].value});
        }
    }
}

static struct pair pair_of_table(const struct listed_table *table) {
    return (struct pair){table->created_s, table->hash};
}

static int oldest_first(const void *left, const void *right) {
    return compare_pairs(pair_of_table(left), pair_of_table(right));
}

void deletions_write_tables(struct buffer *text, struct listed_table *tables, size_t count) {
    qsort(tables, count, sizeof(*tables), oldest_first);
    for (size_t i = 0; i < count && i < TABLES_MAX; i++) {
        write_pair(text, i == 0, pair_of_table(&tables[i]));
    }
}

static struct floors read_flushes(struct view list) {
    struct floors flushes = {0};
    for (struct pair pair; take_pair(&list, &pair) && pair.first < DATABASE_COUNT;) {
        flushes.of[pair.first].value = pair.second;
    }
    return flushes;
}

static int64_t seconds_of(struct hybrid_time time) {
    return (int64_t)(hybrid_time_wall(time).ms / 1000);
}

static int64_t earlier_of(int64_t time_s, struct hybrid_time other, bool is_first) {
    return is_first || seconds_of(other) < time_s ? seconds_of(other) : time_s;
}

static struct deletion compare_flushes(struct view before, struct view after) {
    const struct floors earlier = read_flushes(before);
    const struct floors later = read_flushes(after);
    struct deletion deletion = {0};
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        if (later.of[database].value > earlier.of[database].value) {
            const bool is_first = deletion.targets == 0;
            deletion.flushed_before_s = earlier_of(deletion.flushed_before_s, earlier.of[database], is_first);
            deletion.flushed_s = earlier_of(deletion.flushed_s, later.of[database], is_first);
            deletion.targets |= UINT32_C(1) << database;
        }
    }
    return deletion;
}

static void add_oldest_deleted_table(struct deletion *deletion, struct view before, struct view after) {
    struct pair remaining;
    bool has_remaining = take_pair(&after, &remaining);
    for (struct pair table; take_pair(&before, &table);) {
        while (has_remaining && compare_pairs(remaining, table) < 0) {
            has_remaining = take_pair(&after, &remaining);
        }
        if (!has_remaining || compare_pairs(remaining, table) != 0) {
            deletion->targets |= DELETED_TABLES;
            deletion->table_created_s = (int64_t)table.first;
            return;
        }
    }
}

struct deletion deletion_after(const struct backup_summary *backups, size_t count, size_t index) {
    struct deletion deletion = {0};
    size_t next = index + 1;
    while (backups[index].is_complete && next < count && !backups[next].is_complete) {
        next++;
    }
    if (backups[index].is_complete && next < count) {
        deletion = compare_flushes(backups[index].flushes, backups[next].flushes);
        add_oldest_deleted_table(&deletion, backups[index].tables, backups[next].tables);
    }
    return deletion;
}

const char *deletion_text(struct deletion deletion, struct arena *arena) {
    const uint32_t databases = deletion.targets & DATABASES_ALL;
    const char *tables = (deletion.targets & DELETED_TABLES) != 0 ? " and a table's deletion" : "";
    if (databases == 0) {
        return deletion.targets != 0 ? "a table's deletion" : NULL;
    }
    char *text = arena_take(arena, TEXT_BYTES);
    if (__builtin_popcount(databases) == 1) {
        (void)snprintf(text, TEXT_BYTES, "a flush of database %d%s", __builtin_ctz(databases), tables);
    } else {
        (void)snprintf(text, TEXT_BYTES, "a flush of %s databases%s", databases == DATABASES_ALL ? "all" : "several",
                       tables);
    }
    return text;
}
