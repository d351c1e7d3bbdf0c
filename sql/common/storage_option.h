/* sql/common/storage_option.h: table options that tune the files of MySQL's storage engines.
 *
 * Tessera has no pages, data files or sampled statistics of that kind, so these options change
 * nothing in how a table is stored. The definition keeps them, because a schema must survive a dump
 * and a schema comparison unchanged. It holds their values as one text, ordered by position
 * and each followed by a comma. An option that is not set has an empty value.
 */
#ifndef SQL_COMMON_STORAGE_OPTION_H
#define SQL_COMMON_STORAGE_OPTION_H

#include "row/table/table.h"
#include "sql/common/option_list.h"

/* The positions are stored in the dictionary. A new option takes the one after the highest. */
#define STORAGE_OPTION_ENUM(NAME, traits, apply, position, ...) STORAGE_OPTION_##NAME = (position),
enum storage_option {
    /* The declared engine, if it is one like MyISAM (engine.h). */
    STORAGE_OPTION_REPLACED_ENGINE = 15,
    /* This one is never shown. It is set if a MySQL replica may have added or dropped a column of
     * the table instantly, after which InnoDB refuses EXCHANGE PARTITION. */
    STORAGE_OPTION_INSTANT_COLUMNS = 16,
    /* This one is never shown either (sql/catalog/unfinished.h). */
    STORAGE_OPTION_UNFINISHED = 17,
    STORAGE_OPTION_COUNT = 18,
    STORAGE_OPTIONS(STORAGE_OPTION_ENUM)
};
#undef STORAGE_OPTION_ENUM

/* Returns the value of an option, which is empty if it is not set. */
struct slice storage_option_get(const struct table_definition *table, enum storage_option option);
/* Sets an option, or unsets it if `value` is empty. The value must not contain a comma. */
void storage_option_set(struct table_definition *table, enum storage_option option,
                        struct slice value, struct arena *arena);

#endif
