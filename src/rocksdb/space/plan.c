#include "rocksdb/space/plan.h"

#include "rocksdb/cursor.h"

bool collection_plan_has_victim(const struct collection_plan *plan, const struct store_file *file) {
    return file->garbage_bytes > 0 && store_file_live_bytes(file) <= file->garbage_bytes * plan->price;
}

bool collection_plan_touches(const struct collection_plan *plan, const struct store_file *file) {
    return file->id.is_blob ? collection_plan_has_victim(plan, file)
                            : store_file_overlaps(file, plan->first_key, plan->last_key);
}

/* A blob file is deleted only once no table refers to it, and any table may. */
static struct collection_plan cover_victims(const struct store_files *files, uint32_t price) {
    struct collection_plan plan = {price, AFTER_ALL_KEYS, VIEW("")};
    for (size_t i = 0; i < files->count; i++) {
        const struct store_file *file = &files->items[i];
        if (collection_plan_has_victim(&plan, file)) {
            const struct view first = file->id.is_blob ? VIEW("") : buffer_view(&file->first_key);
            const struct view last = file->id.is_blob ? AFTER_ALL_KEYS : buffer_view(&file->last_key);
            plan.first_key = view_compare(first, plan.first_key) < 0 ? first : plan.first_key;
            plan.last_key = view_compare(last, plan.last_key) > 0 ? last : plan.last_key;
        }
    }
    return plan;
}

struct balance {
    uint64_t gain_bytes;
    uint64_t live_table_bytes;
    uint64_t live_blob_bytes;
};

/* Adds up the files that `plan` touches, or all files without a plan. */
static struct balance balance_of(const struct store_files *files, const struct collection_plan *plan) {
    struct balance sum = {0};
    for (const struct store_file *file = files->items; file < files->items + files->count; file++) {
        if (plan == NULL || collection_plan_touches(plan, file)) {
            sum.gain_bytes += file->garbage_bytes;
            *(file->id.is_blob ? &sum.live_blob_bytes : &sum.live_table_bytes) += store_file_live_bytes(file);
        }
    }
    return sum;
}

static bool pays(struct balance balance, struct collection_terms terms) {
    return balance.gain_bytes > terms.gain_min_bytes &&
           balance.live_table_bytes + balance.live_blob_bytes <= balance.gain_bytes * terms.price;
}

/* A file becomes cheaper to remove the longer it waits. So until the whole family is worth the price, only the files
 * that are at least half garbage are victims. Blob files count half in that, because a collection picks the best of
 * them, and needs extra space while it copies their values. */
static uint32_t victim_price(struct balance family, struct collection_terms terms) {
    family.live_blob_bytes /= 2;
    return pays(family, terms) ? terms.price : 1;
}

bool collection_plan_make(const struct store_files *files, struct collection_terms terms,
                          struct collection_plan *ret_plan) {
    if (terms.is_forced) {
        *ret_plan = (struct collection_plan){terms.price, VIEW(""), AFTER_ALL_KEYS};
        return true;
    }
    const struct balance family = balance_of(files, NULL);
    const struct collection_plan plan = cover_victims(files, victim_price(family, terms));
    if (!pays(family, terms) && !pays(balance_of(files, &plan), terms)) {
        return false;
    }
    *ret_plan = plan;
    return true;
}
