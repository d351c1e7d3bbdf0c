/* sql/common/engine.h: the names of storage engines.
 *
 * Tessera stores all tables in the same way. A table's engine only selects the rules for its
 * definition, which are either those of InnoDB or those of NDB.
 */
#ifndef SQL_COMMON_ENGINE_H
#define SQL_COMMON_ENGINE_H

#include "row/table/table.h"

#define ENGINE_INNODB_NAME "InnoDB"
#define ENGINE_NDB_NAME    "ndbcluster"

enum engine_kind {
    ENGINE_INNODB,
    ENGINE_NDB,
    ENGINE_REPLACED, /* Every MySQL has this engine. InnoDB takes its place, with a warning. */
};
struct engine {
    const char *name; /* The spelling that MySQL shows. */
    enum engine_kind kind;
};

/* Finds an engine by its name or an alias, in any letter case. Returns NULL if it is unknown. */
const struct engine *engine_find(struct slice name);
/* Returns whether the value of default_storage_engine names NDB. It may be any text or NULL. */
bool engine_value_is_ndb(const struct value *name);

static inline const char *engine_name_of(const struct table_definition *table) {
    return table->is_ndb ? ENGINE_NDB_NAME : ENGINE_INNODB_NAME;
}

#endif
