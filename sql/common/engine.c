/* engine.c: looks up the names of storage engines. */
#include "sql/common/engine.h"

static const struct {
    struct engine engine;
    const char *alias; /* It may be NULL. */
} engines[] = {
    {{ENGINE_INNODB_NAME, ENGINE_INNODB}, "innobase"},
    {{ENGINE_INNODB_NAME, ENGINE_INNODB}, "Tessera"},
    {{ENGINE_NDB_NAME, ENGINE_NDB}, "NDB"},
    {{"MyISAM", ENGINE_REPLACED}, NULL},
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
