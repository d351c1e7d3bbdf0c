/* sql/common/foreign_key.h: resolves foreign keys to tables and indexes, and prints them as SQL.
 *
 * A table's definition names the parent table and the parent columns of each foreign key. The names
 * must be resolved against one version of the dictionary before the constraint can be checked.
 */
#ifndef SQL_COMMON_FOREIGN_KEY_H
#define SQL_COMMON_FOREIGN_KEY_H

#include "row/table/table.h"

struct schema;
struct table;

/* A foreign key whose names have been resolved to tables, columns and indexes. */
struct resolved_foreign_key {
    const struct foreign_key_definition *foreign_key;
    /* The two tables. `parent` is NULL if the parent table does not exist. */
    const struct table *child, *parent;
    /* The parent's column numbers, in the order of the foreign key's columns. */
    uint16_t parent_columns[INDEX_PART_COUNT_MAX];
    /* The index of each table in which the rows of the other table are looked up. */
    uint32_t child_index, parent_index;
    /* How many leading columns of the foreign key a lookup in that index can use. The rows that it
     * finds must be compared in the other columns. The child's index cannot serve a column whose
     * collation differs from the parent's, and the parent's index may lack trailing columns
     * (INDEX_WANT_EXTENDED). */
    uint16_t child_part_count, parent_part_count;
    bool is_parent_unique; /* The referenced columns are exactly a primary or unique key. */
};
/* Resolves one of the child's foreign keys. Returns false if the parent table, its columns or its
 * index on them is missing, or if the child has no index on the foreign key's columns. */
bool foreign_key_resolve_tables(const struct schema *schema, const struct table *child,
                                uint32_t foreign_key, struct resolved_foreign_key *relation_out);
/* Does the same with a given parent, whatever its name is. `parent_table` may be NULL. */
bool foreign_key_resolve_with(const struct table *parent_table, const struct table *child,
                              uint32_t foreign_key, struct resolved_foreign_key *relation_out);
/* Returns whether the foreign key names this table as its parent. */
static inline bool foreign_key_references(const struct foreign_key_definition *foreign_key,
                                          const struct table_definition *table) {
    return slice_equal(foreign_key->database, table->database) &&
           slice_equal(foreign_key->table, table->name);
}

/* What a foreign key requires of an index. The columns must always be in the same order. */
enum index_want {
    INDEX_WANT_UNIQUE, /* The index is unique and has exactly the columns. */
    INDEX_WANT_FIRST,  /* The index begins with the columns. */
    /* The index begins with the columns when the primary key is appended to it, as in InnoDB. */
    INDEX_WANT_EXTENDED,
};
/* Returns whether the index is complete and fits these columns. */
bool index_serves_columns(const struct table_definition *table, uint32_t index,
                          const uint16_t *columns, uint16_t count, enum index_want want);
/* Returns the number of the first such index, or -1. */
int32_t index_on_columns(const struct table_definition *table, const uint16_t *columns,
                         uint16_t count, enum index_want want);

/* Returns the table's foreign keys sorted by name, the order in which they are shown. */
const struct foreign_key_definition **foreign_keys_by_name(const struct table_definition *table,
                                                           struct arena *arena);
/* Appends the constraint as SHOW CREATE TABLE prints it, for example: CONSTRAINT `c` FOREIGN KEY
 * (`a`) REFERENCES `t` (`id`) ON DELETE CASCADE */
void foreign_key_print(struct buffer *out, const struct table_definition *child,
                       const struct foreign_key_definition *foreign_key, uint8_t quote);
/* Returns the constraint as error messages quote it, with the child's database and the table name
 * `shown` in front. */
const char *foreign_key_text(const struct table_definition *child, struct slice shown,
                             const struct foreign_key_definition *foreign_key, struct arena *arena);
/* Returns the SQL keywords of a referential action, such as "NO ACTION" or "CASCADE". */
const char *foreign_key_action_text(uint8_t action);

#endif
