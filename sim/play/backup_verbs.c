/* The verbs that take a backup and look into it. */
#include "items/text.h"
#include "sim/features/table_backups.h"
#include "sim/play/player.h"

#include <stdio.h>

static void begin_backup(struct player *player, struct view *line) {
    struct sim_backup_plan plan = {.asked = play_take_node(player, line), .prefix = VIEW("")};
    plan.gap_ms = (uint32_t)play_take_duration_ms(player, line);
    plan.copies_all_regions = play_take_if(line, "regions");
    if (!player->world.failed) {
        sim_backup_start(&player->backup, plan);
    }
}

static void await_backup(struct player *player, struct view *line) {
    static const char *const verdicts[] = {[CUT_INCONSISTENT] = "inconsistent",
                                           [CUT_REGION_UNREACHABLE] = "region-unreachable",
                                           [CUT_REGION_BEHIND] = "region-behind",
                                           [CUT_CONSISTENT] = "consistent"};
    const struct sim_backup *backup = &player->backup;
    char sum[32];
    for (uint32_t ms = 0; backup->cut.state != CUT_DONE && ms < PLAY_PATIENCE_MS; ms++) {
        play_pass_ms(player, 1);
    }
    if (backup->cut.state != CUT_DONE) {
        play_fail(player, "no backup has ended");
    }
    (void)snprintf(sum, sizeof(sum), "%lld",
                   (long long)backup_contents_sum(&backup->contents, play_take_word(line), &player->world.scratch));
    play_set_variable(player, VIEW("cut"), view_of_string(verdicts[backup->cut.verdict]));
    play_set_variable(player, VIEW("copied"), backup->plan.copies_all_regions ? VIEW("all") : VIEW("local"));
    play_set_variable(player, VIEW("sum"), arena_copy(&player->texts, view_of_string(sum)));
}

static void inspect_table(struct player *player, struct view *line) {
    static const char *const verdicts[] = {
        [TALLIES_RIGHT] = "right", [TALLIES_EXCUSED] = "excused", [TALLIES_WRONG] = "wrong"};
    const struct table_in_backup table =
        table_backup_inspect(&player->backup.contents, play_take_word(line), &player->world.scratch);
    play_set_variable(player, VIEW("format"), text_of_integer(&player->texts, table.format));
    play_set_variable(player, VIEW("items"), text_of_integer(&player->texts, table.items));
    play_set_variable(player, VIEW("rows"), text_of_integer(&player->texts, table.rows));
    play_set_variable(player, VIEW("tallies"), view_of_string(verdicts[table.tallies]));
}

const struct verb play_backup_verbs[] = {
    {"backup", .run = begin_backup},
    {"await-backup", .run = await_backup},
    {"inspect-table", .run = inspect_table},
    {0},
};
