#include "cli/dynamodb/import_plan.h"

#include "cli/dynamodb/files/text_reader.h"
#include "cli/dynamodb/requests.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FOLDER_DEPTH_MAX = 12, SUMMARY_BYTES_MAX = 1024 * 1024 };

/* The times are in ISO 8601 and UTC, so they sort as text. */
struct export {
    const char *folder;
    const struct json_value *summary;
    bool is_incremental;
    struct view made; /* when the export was started; empty if the summary does not say */
    struct view from;
    struct view until;
};

struct paths {
    const char **all;
    size_t count;
};

struct search {
    struct import_plan *plan;
    struct job *job;
    struct arena *arena;
    struct export *exports;
    size_t export_count;
    struct paths unfinished; /* the folders of exports without a summary */
    struct paths files;      /* all but manifests */
    struct paths listed;     /* the names of the data files of all exports */
};

static void add_path(struct search *search, struct paths *paths, const char *path) {
    paths->all = (const char **)arena_grow(search->arena, (void *)paths->all, paths->count, sizeof(*paths->all));
    paths->all[paths->count++] = path;
}

static void add_file(struct import_plan *plan, struct data_file file) {
    plan->files = arena_grow(&plan->arena, plan->files, plan->count, sizeof(*plan->files));
    plan->files[plan->count++] = file;
}

static bool exists(struct search *search, const char *folder, const char *name) {
    return access(arena_printf(search->arena, "%s/%s", folder, name), F_OK) == 0;
}

/* ---- manifests ---- */

/* Joins the lines of a small file. */
static struct view read_text(struct search *search, const char *path) {
    struct text_reader reader;
    struct buffer text = {0};
    struct view line;
    (void)text_reader_open(&reader, search->job, path);
    while (buffer_size(&text) < SUMMARY_BYTES_MAX && text_reader_next_line(&reader, &line)) {
        buffer_append_view(&text, line);
    }
    text_reader_close(&reader);
    return arena_adopt(search->arena, &text);
}

/* The checksum file is optional. Its ending and the encoding of its digest may each be one of two. */
static bool check_manifest(struct search *search, const char *folder, const char *name) {
    static const char *const endings[] = {"checksum", "md5"};
    const char *path = arena_printf(search->arena, "%s/%s.json", folder, name);
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]) && job_ok(search->job); i++) {
        const char *checksum = arena_printf(search->arena, "%s/%s.%s", folder, name, endings[i]);
        struct file_md5 md5 = {0};
        if (access(checksum, F_OK) != 0 || !file_md5(search->job, path, search->arena, &md5)) {
            continue;
        }
        struct view text = read_text(search, checksum);
        const struct view digest = view_take_until(&text, ' ');
        if (digest.size != md5.hex.size && digest.size != md5.base64.size) {
            command_complain(search->job->command, "ignoring %s, which has no MD5 checksum", checksum);
        } else if (!view_equal_ignoring_case(digest, md5.hex) && !view_equal(digest, md5.base64)) {
            job_fail(search->job, "%s does not match %s; download the export again", path, checksum);
        }
    }
    return job_ok(search->job);
}

static void add_export(struct search *search, const char *folder) {
    const char *path = arena_printf(search->arena, "%s/" EXPORT_SUMMARY ".json", folder);
    struct export export = {.folder = folder};
    if (json_value_parse(read_text(search, path), SIZE_MAX, search->arena, &export.summary) != NULL ||
        member(export.summary, "itemCount") == NULL) {
        job_fail(search->job, "%s is not the summary of a DynamoDB export; download it again", path);
        return;
    }
    export.is_incremental = view_equal(member_text(export.summary, "exportType"), VIEW("INCREMENTAL_EXPORT"));
    export.made = member_text(export.summary, "startTime");
    export.from = member_text(export.summary, "exportFromTime");
    export.until = member_text(export.summary, export.is_incremental ? "exportToTime" : "exportTime");
    search->exports = arena_grow(search->arena, search->exports, search->export_count, sizeof(export));
    search->exports[search->export_count++] = export;
}

/* Only the last part of the S3 key is used, because the export may have been downloaded from any level. */
static const char *find_data_file(struct search *search, const struct export *export, struct view key) {
    static const char *const places[] = {"data", "../data", "."};
    struct view name = key;
    while (key.size > 0) {
        name = view_take_until(&key, '/');
    }
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        const char *path =
            arena_printf(search->arena, "%s/%s/%s", export->folder, places[i], arena_string(search->arena, name));
        if (access(path, F_OK) == 0) {
            return path;
        }
    }
    job_fail(search->job, "the data file %s of %s is missing; %s", quote(name).text, export->folder,
             export->is_incremental ? "an incremental export also needs the folder AWSDynamoDB/data beside it"
                                    : "download the export again");
    return NULL;
}

/* Returns the file's number of items. */
static uint64_t add_listed_file(struct search *search, const struct export *export, const struct text_reader *list,
                                struct view line) {
    const struct json_value *entry = NULL;
    struct data_file file = {.is_listed = true, .is_of_full_export = !export->is_incremental};
    if (json_value_parse(arena_copy(search->arena, line), SIZE_MAX, search->arena, &entry) != NULL ||
        member_text(entry, "dataFileS3Key").size == 0 ||
        !view_to_uint64(member_text(entry, "itemCount"), &file.item_count)) {
        job_fail(search->job, "%s, line %" PRIu64 ": expected JSON with dataFileS3Key and itemCount", list->path,
                 list->line);
        return 0;
    }
    file.md5 = member_text(entry, "md5Checksum");
    file.path = find_data_file(search, export, member_text(entry, "dataFileS3Key"));
    add_file(search->plan, file);
    return file.item_count;
}

static void add_files_of(struct search *search, const struct export *export) {
    const struct view format = member_text(export->summary, "outputFormat");
    if (format.size > 0 && !view_equal(format, VIEW("DYNAMODB_JSON"))) {
        job_fail(search->job, "%s is in the format %s; export the table again as DYNAMODB_JSON", export->folder,
                 view_equal(format, VIEW("ION")) ? "Amazon Ion" : quote(format).text);
    }
    if (!check_manifest(search, export->folder, EXPORT_SUMMARY) ||
        !check_manifest(search, export->folder, EXPORT_FILE_LIST)) {
        return;
    }
    const uint64_t expected = text_number(member_text(export->summary, "itemCount"));
    uint64_t listed = 0;
    struct text_reader list;
    (void)text_reader_open(&list, search->job,
                           arena_printf(search->arena, "%s/" EXPORT_FILE_LIST ".json", export->folder));
    for (struct view line; text_reader_next_line(&list, &line);) {
        listed += add_listed_file(search, export, &list, line);
    }
    if (listed != expected) {
        job_fail(search->job, "%s lists %" PRIu64 " items, but its summary has %" PRIu64 "; download the export again",
                 list.path, listed, expected);
    }
    text_reader_close(&list);
    search->plan->item_count += listed;
    if (job_ok(search->job)) {
        job_print(search->job, "%s: %s export with %" PRIu64 " item%s", export->folder,
                  export->is_incremental ? "incremental" : "full", listed, plural(listed));
    }
}

/* ---- several exports ---- */

/* A full export sorts after an incremental one that ends at the same time, and so replaces it. */
static int compare_exports(const void *first, const void *second) {
    const struct export *one = first;
    const struct export *other = second;
    const int order = view_compare(one->until, other->until);
    return order != 0 ? order : (int)other->is_incremental - (int)one->is_incremental;
}

/* A table that was deleted and created again has the same ARN, but another id. */
static bool have_same_table(const struct export *one, const struct export *other) {
    return view_equal(member_text(one->summary, "tableArn"), member_text(other->summary, "tableArn")) &&
           view_equal(member_text(one->summary, "tableId"), member_text(other->summary, "tableId"));
}

/* The name of an export's folder begins with the time at which the export began. Returns 0 for any other name. */
static uint64_t start_of_export(const char *folder) {
    enum { TIME_DIGITS = 14 };
    const char *name = basename(folder);
    return strspn(name, "0123456789") == TIME_DIGITS ? strtoull(name, NULL, 10) : 0;
}

/* An unfinished export matters unless a full one began later. `full` is NULL if there is none. */
static void check_unfinished(struct search *search, const struct export *full) {
    for (size_t i = 0; i < search->unfinished.count; i++) {
        const char *folder = search->unfinished.all[i];
        const uint64_t start = start_of_export(folder);
        if (full != NULL && start != 0 && start < start_of_export(full->folder)) {
            command_complain(search->job->command, "ignoring the unfinished export %s", folder);
        } else {
            job_fail(search->job,
                     "%s has no " EXPORT_SUMMARY
                     ".json, so the export or its download is unfinished; complete or remove it",
                     folder);
        }
    }
}

/* Whether the exports from `first` on would lack a base, or have a gap, without this one, which is not the last. */
static bool is_needed(const struct export *exports, size_t first, size_t place) {
    if (place <= first) {
        return place == 0 && first == 0;
    }
    return view_compare(exports[place + 1].from, exports[place - 1].until) > 0;
}

/* An export of an earlier time that was made after all others is probably meant to undo the later changes. */
static void check_last_made(struct search *search, size_t first) {
    const struct export *exports = search->exports;
    const struct export *newest = &exports[search->export_count - 1];
    size_t last = 0;
    for (size_t i = 1; i < search->export_count; i++) {
        last = view_compare(exports[i].made, exports[last].made) >= 0 ? i : last;
    }
    if (newest->made.size > 0 && view_compare(exports[last].until, newest->until) < 0 &&
        !is_needed(exports, first, last)) {
        job_fail(search->job,
                 "%s was made last, but has the table as of %s, while %s has it as of %s. Nothing was imported; name "
                 "the folder of the export that you mean, or move the other one away",
                 exports[last].folder, quote(exports[last].until).text, newest->folder, quote(newest->until).text);
    }
}

static void plan_exports(struct search *search) {
    struct export *exports = search->exports;
    size_t first = 0;
    qsort(exports, search->export_count, sizeof(*exports), compare_exports);
    for (size_t i = 1; i < search->export_count; i++) {
        first = exports[i].is_incremental ? first : i;
        if (!have_same_table(&exports[0], &exports[i])) {
            job_fail(search->job, "%s and %s are exports of different tables; name the folder of one export",
                     exports[0].folder, exports[i].folder);
        }
    }
    check_last_made(search, first);
    check_unfinished(search, exports[first].is_incremental ? NULL : &exports[first]);
    for (size_t i = 0; i < first && job_ok(search->job); i++) {
        job_print(search->job, "%s: replaced by a later full export, so the table as of %s is not imported",
                  exports[i].folder, quote(exports[i].until).text);
    }
    if (exports[first].is_incremental && job_ok(search->job)) {
        job_print(search->job, "note: there is no full export, so the table must already have its items of %s",
                  quote(exports[first].from).text);
    }
    for (size_t i = first; i < search->export_count && job_ok(search->job); i++) {
        if (i > first && view_compare(exports[i].from, exports[i - 1].until) > 0) {
            job_fail(search->job, "no export has the changes from %s to %s, between %s and %s",
                     quote(exports[i - 1].until).text, quote(exports[i].from).text, exports[i - 1].folder,
                     exports[i].folder);
            return;
        }
        add_files_of(search, &exports[i]);
    }
}

/* ---- files without a manifest ---- */

/* The endings are separated by spaces. */
static bool has_ending(const char *path, struct view endings) {
    const char *ending = strrchr(basename(path), '.');
    while (ending != NULL && endings.size > 0) {
        if (view_equal_ignoring_case(view_of_string(ending), view_take_until(&endings, ' '))) {
            return true;
        }
    }
    return false;
}

/* Ion files are included, so that the import names their format instead of finding nothing. */
static bool is_data_file(const char *path) {
    return basename(path)[0] != '.' && has_ending(path, VIEW(".json .jsonl .ndjson .gz .ion .zst"));
}

/* Opening a pipe could block, and a broken link may stand for a disk that is not mounted. */
static void leave_out(struct search *search, const char *path, const char *reason) {
    const bool is_hidden = basename(path)[0] == '.';
    const bool has_other_format =
        !is_hidden && has_ending(path, VIEW(".csv .tsv .parquet .ion .zst .zip .tar .tgz .bz2 .xz .lz4 .7z"));
    struct stat status;
    if (has_other_format || stat(path, &status) != 0 || (S_ISREG(status.st_mode) && file_may_have_items(path))) {
        job_fail(search->job, "%s may have items, but %s; move it away, and import it separately if you need it", path,
                 reason);
    } else if (!is_hidden || S_ISDIR(status.st_mode)) {
        command_complain(search->job->command, "ignoring %s: %s", path, reason);
    }
}

static void add_plain_file(struct search *search, const char *path) {
    struct stat status;
    if (has_ending(path, VIEW(".gz .zst")) && stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
        status.st_size == 0) {
        job_fail(search->job, "%s is truncated to 0 bytes; download it again", path);
    }
    add_file(search->plan, (struct data_file){.path = path});
}

/* Without its manifests, nothing shows whether an export is whole, so the user has to name its data folder. */
static void plan_plain_files(struct search *search, const char *folder) {
    for (size_t i = 0; i < search->files.count && job_ok(search->job); i++) {
        const char *path = search->files.all[i];
        if (!is_data_file(path)) {
            leave_out(search, path,
                      "its name starts with a dot, or does not end in .json, .jsonl, .ndjson, .gz or .zst");
        } else if (strstr(path, "AWSDynamoDB/") != NULL && strstr(path + strlen(folder), "/data/") != NULL) {
            job_fail(search->job,
                     "%s belongs to an export whose manifests are missing; download them, or name the file's own "
                     "folder to import it unverified",
                     path);
        } else {
            add_plain_file(search, path);
        }
    }
    if (search->plan->count == 0) {
        job_fail(search->job, "%s has neither a DynamoDB export nor files that end in .json, .jsonl or .gz", folder);
    }
}

static void add_listed_names(struct search *search, const struct export *export) {
    struct text_reader list;
    (void)text_reader_open(&list, search->job,
                           arena_printf(search->arena, "%s/" EXPORT_FILE_LIST ".json", export->folder));
    for (struct view line; text_reader_next_line(&list, &line);) {
        const struct json_value *entry = NULL;
        if (json_value_parse(line, SIZE_MAX, search->arena, &entry) == NULL) {
            add_path(search, &search->listed,
                     basename(arena_string(search->arena, member_text(entry, "dataFileS3Key"))));
        }
    }
    text_reader_close(&list);
}

static int compare_names(const void *first, const void *second) {
    return strcmp(*(const char *const *)first, *(const char *const *)second);
}

/* The data of an incremental export can arrive before its folder does. */
static void check_unlisted_files(struct search *search) {
    struct paths *listed = &search->listed;
    add_path(search, listed, ""); /* qsort() and bsearch() take no null array */
    for (size_t i = 0; i < search->export_count; i++) {
        if (exists(search, search->exports[i].folder, EXPORT_FILE_LIST ".json")) {
            add_listed_names(search, &search->exports[i]);
        }
    }
    qsort((void *)listed->all, listed->count, sizeof(*listed->all), compare_names);
    for (size_t i = 0; i < search->files.count && job_ok(search->job); i++) {
        const char *path = search->files.all[i];
        const char *name = basename(path);
        if (bsearch((const void *)&name, (const void *)listed->all, listed->count, sizeof(name), compare_names) ==
            NULL) {
            leave_out(search, path, "no export's manifest lists it (a download may be unfinished)");
        }
    }
}

/* ---- folders ---- */

static bool has_begun_export(struct search *search, const char *folder) {
    struct view names =
        VIEW(EXPORT_STARTED " " EXPORT_FILE_LIST ".json " EXPORT_FILE_LIST ".md5 " EXPORT_FILE_LIST ".checksum");
    while (names.size > 0) {
        if (exists(search, folder, arena_string(search->arena, view_take_until(&names, ' ')))) {
            return true;
        }
    }
    return false;
}

static bool is_ignored(const char *name) {
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0 ||
           strcmp(name, EXPORT_STARTED) == 0 || view_starts_with(view_of_string(name), VIEW(EXPORT_SUMMARY ".")) ||
           view_starts_with(view_of_string(name), VIEW(EXPORT_FILE_LIST "."));
}

/* NOLINTNEXTLINE(misc-no-recursion): FOLDER_DEPTH_MAX bounds the depth */
static void search_folder(struct search *search, const char *folder, int depth) {
    struct dirent **entries = NULL;
    if (exists(search, folder, EXPORT_SUMMARY ".json")) {
        add_export(search, folder);
    } else if (has_begun_export(search, folder)) {
        add_path(search, &search->unfinished, folder);
        return;
    }
    const int count = scandir(folder, &entries, NULL, alphasort);
    if (count < 0) {
        job_fail(search->job, "cannot read %s: %s", folder, strerror(errno));
    }
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        const char *path = arena_printf(search->arena, "%s/%s", folder, name);
        const bool is_wanted = !is_ignored(name) && job_ok(search->job);
        struct stat status;
        const bool descends = name[0] != '.' && stat(path, &status) == 0 && S_ISDIR(status.st_mode);
        if (is_wanted && descends && depth == FOLDER_DEPTH_MAX) {
            job_fail(search->job, "%s is nested too deeply; name a folder that is nearer to the export", path);
        } else if (is_wanted && descends) {
            search_folder(search, path, depth + 1);
        } else if (is_wanted) {
            add_path(search, &search->files, path);
        }
        free(entries[i]);
    }
    free((void *)entries);
}

static void plan_folder(struct search *search, const char *folder) {
    search_folder(search, folder, 0);
    if (search->export_count > 0 && job_ok(search->job)) {
        plan_exports(search);
        check_unlisted_files(search);
    } else {
        check_unfinished(search, NULL);
        plan_plain_files(search, folder);
    }
}

static void check_data_files(const struct import_plan *plan, struct job *job) {
    struct arena arena = {0};
    for (size_t i = 0; i < plan->count && job_ok(job); i++, arena_reset(&arena)) {
        const struct data_file *file = &plan->files[i];
        struct file_md5 md5 = {0};
        job_progress(job, "%zu of %zu files verified", i, plan->count);
        if (file->md5.size > 0 && file_md5(job, file->path, &arena, &md5) && !view_equal(md5.base64, file->md5)) {
            job_fail(job, "%s does not match the checksum in its manifest; download it again", file->path);
        }
    }
    arena_release(&arena);
}

bool import_plan_make(struct import_plan *plan, struct job *job, const char *source) {
    struct search search = {.plan = plan, .job = job, .arena = &plan->arena};
    const char *slash = strrchr(source, '/');
    const char *name = basename(source);
    struct stat status;
    if (stat(source, &status) != 0) {
        return job_fail(job, "cannot read %s: %s", source, strerror(errno));
    }
    if (S_ISDIR(status.st_mode)) {
        plan_folder(&search, source);
    } else if (strcmp(name, EXPORT_SUMMARY ".json") == 0 || strcmp(name, EXPORT_FILE_LIST ".json") == 0) {
        plan_folder(&search, slash != NULL ? arena_printf(search.arena, "%.*s", (int)(slash - source), source) : ".");
    } else {
        add_plain_file(&search, source);
    }
    check_data_files(plan, job);
    return job_ok(job);
}
