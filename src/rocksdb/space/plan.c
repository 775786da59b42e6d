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

/* Judges the files that `plan` touches, or all files without a plan. */
static bool pays(const struct store_files *files, const struct collection_plan *plan, struct collection_terms terms) {
    uint64_t gain = 0;
    uint64_t cost = 0;
    for (size_t i = 0; i < files->count; i++) {
        if (plan == NULL || collection_plan_touches(plan, &files->items[i])) {
            gain += files->items[i].garbage_bytes;
            cost += store_file_live_bytes(&files->items[i]);
        }
    }
    return gain > terms.gain_min_bytes && cost <= gain * terms.price;
}

/* A file becomes cheaper to remove the longer it waits. So until the whole family is worth the price, only the files
 * that are at least half garbage are victims. */
bool collection_plan_make(const struct store_files *files, struct collection_terms terms,
                          struct collection_plan *ret_plan) {
    if (terms.is_forced) {
        *ret_plan = (struct collection_plan){terms.price, VIEW(""), AFTER_ALL_KEYS};
        return true;
    }
    const bool family_pays = pays(files, NULL, terms);
    const struct collection_plan plan = cover_victims(files, family_pays ? terms.price : 1);
    if (!family_pays && !pays(files, &plan, terms)) {
        return false;
    }
    *ret_plan = plan;
    return true;
}
