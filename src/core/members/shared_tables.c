#include "members/shared_tables.h"

#include "front/front.h"
#include "front/shared_settings.h"
#include "members/cluster_table.h"
#include "script/function_table.h"
#include "shared/shard_state.h"

static void adopt_settings(struct shard *shard) {
    front_take_settings(shard->front, cluster_table_contents(&shard->tables->of[TABLE_SETTINGS]));
    shard->up.settings_changed(shard);
}

static const struct table_kind settings_kind = {
    .id = TABLE_SETTINGS,
    .apply = shared_settings_apply,
    .on_adopted = adopt_settings,
};

static void adopt_functions(struct shard *shard) {
    const struct cluster_table *table = &shard->tables->of[TABLE_FUNCTIONS];
    function_index_build(front_functions(shard->front), table->version, cluster_table_contents(table));
}

static const struct table_kind functions_kind = {
    .id = TABLE_FUNCTIONS,
    .apply = function_table_apply,
    .on_adopted = adopt_functions,
};

void shared_tables_init(struct shard *shard) {
    cluster_table_init(shard, &settings_kind, VIEW(""));
    cluster_table_init(shard, &functions_kind, VIEW(""));
    adopt_settings(shard);
    adopt_functions(shard);
}
