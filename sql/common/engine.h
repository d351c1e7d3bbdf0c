/* sql/common/engine.h: the names of storage engines.
 *
 * Tessera stores all tables in the same way. A table's engine only selects the rules for its
 * definition, which are either those of InnoDB or those of NDB.
 *
 * A table that names MyISAM or another replaced engine is transactional too. It differs from an
 * InnoDB table in two rules, because they decide which rows an application's statements leave:
 *
 *   (ENGINE-1) The table takes no part in foreign keys. A FOREIGN KEY clause only adds an index,
 *       and a foreign key of another table does not find the table as its parent.
 *   (ENGINE-2) If MyISAM's AUTO_INCREMENT column begins no key, it counts separately for each
 *       value of the columns that precede it in the first key that has it.
 */
#ifndef SQL_COMMON_ENGINE_H
#define SQL_COMMON_ENGINE_H

#include "row/table/table.h"

#define ENGINE_INNODB_NAME "InnoDB"
#define ENGINE_MYISAM_NAME "MyISAM"
#define ENGINE_NDB_NAME    "ndbcluster"

enum engine_kind {
    ENGINE_INNODB,
    ENGINE_NDB,
    ENGINE_REPLACED, /* Every MySQL has this engine. Tessera's takes its place, with a warning. */
};
struct engine {
    const char *name; /* The spelling that MySQL shows. */
    enum engine_kind kind;
};

/* Finds an engine by its name or an alias, in any letter case. Returns NULL if it is unknown. */
const struct engine *engine_find(struct slice name);
/* Returns whether the value of default_storage_engine names NDB. It may be any text or NULL. */
bool engine_value_is_ndb(const struct value *name);

/* Returns the name of the engine that the table has declared. */
const char *engine_name_of(const struct table_definition *table);
/* Returns whether that engine is of the kind ENGINE_REPLACED (ENGINE-1). */
bool engine_is_replaced(const struct table_definition *table);
/* Returns the index whose leading columns group the AUTO_INCREMENT values (ENGINE-2), or -1. */
int32_t engine_counter_group_index(const struct table_definition *table);

#endif
