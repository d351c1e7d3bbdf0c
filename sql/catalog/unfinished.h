/* sql/catalog/unfinished.h: a copy's table whose CREATE TABLE .. SELECT has not committed (A4).
 *
 * The binlog has such a table and its rows before the statement's commit point. A standby or a
 * restore therefore marks the table, and hides it from its clients until the binlog has that point.
 * DROP TABLE finds it nevertheless, because the source may be lost before then.
 */
#ifndef SQL_CATALOG_UNFINISHED_H
#define SQL_CATALOG_UNFINISHED_H

#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/storage_option.h"

static inline bool unfinished_is_marked(const struct table_definition *table) {
    return storage_option_get(table, STORAGE_OPTION_UNFINISHED).size > 0;
}

static inline void unfinished_mark(struct table_definition *table, struct arena *arena) {
    storage_option_set(table, STORAGE_OPTION_UNFINISHED, SLICE_LITERAL("1"), arena);
}

/* Like schema_table, but finds an unfinished table only for a session that applies a binlog. */
static inline const struct table *
unfinished_find_visible(const struct session *session, struct slice database, struct slice name) {
    const struct table *table = schema_table(session->schema, database, name);
    const bool is_hidden = table != NULL && unfinished_is_marked(table->definition) &&
                           !session_follows_binlog(session);
    return is_hidden ? NULL : table;
}

#endif
