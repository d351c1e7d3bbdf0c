/* engine.c: looks up the names of storage engines, and the engine of a table. */
#include "sql/common/engine.h"

#include "sql/common/storage_option.h"

static const struct {
    struct engine engine;
    const char *alias; /* It may be NULL. */
} engines[] = {
    {{ENGINE_INNODB_NAME, ENGINE_INNODB}, "innobase"},
    {{ENGINE_INNODB_NAME, ENGINE_INNODB}, "Tessera"},
    {{ENGINE_NDB_NAME, ENGINE_NDB}, "NDB"},
    {{ENGINE_MYISAM_NAME, ENGINE_REPLACED}, NULL},
    {{"MEMORY", ENGINE_REPLACED}, "HEAP"},
    {{"ARCHIVE", ENGINE_REPLACED}, NULL},
    {{"CSV", ENGINE_REPLACED}, NULL},
};

const struct engine *engine_find(struct slice name) {
    for (size_t i = 0; i < ARRAY_COUNT(engines); i++) {
        const char *alias = engines[i].alias;
        if (slice_is_word(name, engines[i].engine.name) ||
            (alias != NULL && slice_is_word(name, alias)))
            return &engines[i].engine;
    }
    return NULL;
}

bool engine_value_is_ndb(const struct value *name) {
    const struct engine *engine = value_is_null(name) ? NULL : engine_find(value_slice(name));
    return engine != NULL && engine->kind == ENGINE_NDB;
}

const char *engine_name_of(const struct table_definition *table) {
    if (table->is_ndb) return ENGINE_NDB_NAME;
    const struct engine *engine =
        engine_find(storage_option_get(table, STORAGE_OPTION_REPLACED_ENGINE));
    return engine != NULL ? engine->name : ENGINE_INNODB_NAME;
}

bool engine_is_replaced(const struct table_definition *table) {
    return storage_option_get(table, STORAGE_OPTION_REPLACED_ENGINE).size > 0;
}

int32_t engine_counter_group_index(const struct table_definition *table) {
    const int32_t column = engine_is_replaced(table) ? table_auto_increment_column(table) : -1;
    int32_t found = -1;
    for (int32_t i = 0; column >= 0 && i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        if (index->state != INDEX_PUBLIC || index_has_key_list(index)) continue;
        if (index->parts[0].column == column) return -1;
        if (found < 0 && index_has_column(index, (uint32_t)column)) found = i;
    }
    return found;
}
