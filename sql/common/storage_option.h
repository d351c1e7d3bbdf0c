/* sql/common/storage_option.h: table options that tune the files of MySQL's storage engines.
 *
 * Tessera has no pages, data files or sampled statistics of that kind, so these options change
 * nothing in how a table is stored. The definition keeps them, because a schema must survive a dump
 * and a schema comparison unchanged. It holds their values as one text, in the order of the enum
 * and each followed by a comma. An option that is not set has an empty value.
 */
#ifndef SQL_COMMON_STORAGE_OPTION_H
#define SQL_COMMON_STORAGE_OPTION_H

#include "row/table/table.h"

/* The order is stored in the dictionary, so new options go at the end. */
enum storage_option {
    STORAGE_OPTION_TABLESPACE,
    STORAGE_OPTION_STORAGE,
    STORAGE_OPTION_AUTOEXTEND_SIZE,
    STORAGE_OPTION_MIN_ROWS,
    STORAGE_OPTION_MAX_ROWS,
    STORAGE_OPTION_AVG_ROW_LENGTH,
    STORAGE_OPTION_PACK_KEYS,
    STORAGE_OPTION_STATS_PERSISTENT,
    STORAGE_OPTION_STATS_AUTO_RECALC,
    STORAGE_OPTION_STATS_SAMPLE_PAGES,
    STORAGE_OPTION_CHECKSUM,
    STORAGE_OPTION_DELAY_KEY_WRITE,
    STORAGE_OPTION_ROW_FORMAT,
    STORAGE_OPTION_KEY_BLOCK_SIZE,
    STORAGE_OPTION_COMPRESSION,
    STORAGE_OPTION_REPLACED_ENGINE, /* The declared engine, if it is one like MyISAM (engine.h). */
    /* This one is never shown. It is set if a MySQL replica may have added or dropped a column of
     * the table instantly, after which InnoDB refuses EXCHANGE PARTITION. */
    STORAGE_OPTION_INSTANT_COLUMNS,
    /* This one is never shown either (sql/catalog/unfinished.h). */
    STORAGE_OPTION_UNFINISHED,
    STORAGE_OPTION_COUNT,
};

/* Returns the value of an option, which is empty if it is not set. */
struct slice storage_option_get(const struct table_definition *table, enum storage_option option);
/* Sets an option, or unsets it if `value` is empty. The value must not contain a comma. */
void storage_option_set(struct table_definition *table, enum storage_option option,
                        struct slice value, struct arena *arena);

#endif
