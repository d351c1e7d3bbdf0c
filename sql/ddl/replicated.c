/* replicated.c: the table option that makes a table fully replicated (E9).
 *
 * The option is a part of the table's comment, as in NDB (ndb_comment.c).
 *
 *   (DDL-REPLICATED-1) The comment of a fully replicated table always has the option, so a dump
 *       restores it (NDB-COMMENT-2).
 *   (DDL-REPLICATED-2) The option decides where the rows are stored, so changing it rebuilds the
 *       table.
 */
#include "sql/ddl/ndb_comment.h"

#define OPTION_NAME "FULLY_REPLICATED"

enum status ddl_replicated_option(struct ddl_table *table, const struct ndb_option *option) {
    struct table_definition *definition = &table->definition;
    if (!option->is_given) {
        if (table_is_replicated(definition))
            ndb_comment_add(table, OPTION_NAME, SLICE_LITERAL("1"));
        return STATUS_OK;
    }
    bool is_on;
    enum status status = ndb_option_switch(table, option, &is_on);
    if (status != STATUS_OK) return status;
    definition->options &= ~(uint32_t)TABLE_REPLICATED;
    /* The rows of a temporary table are in the SQL daemon in any case. */
    if (!is_on || ddl_is_temporary(definition)) return STATUS_OK;
    definition->options |= TABLE_REPLICATED;
    return STATUS_OK;
}

enum status ddl_replicated_check(struct ddl_table *table,
                                 const struct table_definition *definition) {
    if (!table_is_replicated(definition) || definition->partitioning == NULL) return STATUS_OK;
    return diagnostics_error_text(table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
                                  "A table with " OPTION_NAME "=1 cannot be partitioned; remove "
                                  "the partitioning, or use NDB_TABLE=" OPTION_NAME "=0");
}
