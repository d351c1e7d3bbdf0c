/* run_length.c: chooses how many consecutive ids of a table share a shard (K2).
 *
 * The table option SHARD_RUN_LENGTH sets the length of these runs. Without it, a table whose
 * primary key is one AUTO_INCREMENT column takes the variable tessera_shard_run_length, and any
 * other table hashes each value by itself.
 *
 *   (RUN-LENGTH-1) The run length decides where the rows are stored, so it changes only when they
 *       are written to a new table. An ALTER TABLE that keeps the rows keeps the run length, even
 *       if it removes AUTO_INCREMENT.
 */
#include "sql/ddl/ddl.h"

static uint8_t bits_of(uint64_t length) { return (uint8_t)(63 - __builtin_clzll(length)); }

enum status ddl_run_length_option(struct ddl_table *table, const struct ast_option *option) {
    struct table_definition *definition = &table->definition;
    const uint64_t length = option->number;
    if (option->value.size == 0) {
        definition->names_run_length = 0;
        table->resets_run_length = true;
        return STATUS_OK;
    }
    if (length == 0 || (length & (length - 1)) != 0 || bits_of(length) > TABLE_RUN_BITS_MAX)
        return diagnostics_error_text(
            table->diagnostics, ER_WRONG_VALUE,
            "Incorrect SHARD_RUN_LENGTH value: '%llu'; use a power of two from 1 to %u",
            (unsigned long long)length, 1u << TABLE_RUN_BITS_MAX);
    definition->shard_run_bits = bits_of(length);
    definition->names_run_length = 1;
    table->states_run_length = true;
    return STATUS_OK;
}

void ddl_run_length_choose(struct session *session, struct table_definition *definition) {
    if (definition->names_run_length) return;
    const struct index_definition *primary = table_primary(definition);
    bool has_runs = primary->part_count == 1 &&
                    primary->parts[0].column == table_auto_increment_column(definition) &&
                    table_may_have_runs(definition) && !ddl_is_temporary(definition);
    definition->shard_run_bits = has_runs ? bits_of(session->settings->shard_run_length) : 0;
}

/* Returns whether the option was set for a SHARD_KEY that is gone, or that it no longer suits.
 * It is then removed too (DDL-SHARD-KEY-2). */
static bool is_left_over(const struct ddl_table *table, const struct table_definition *definition) {
    if (table->before == NULL || !table->before->names_shard_key || table->states_run_length ||
        !definition->names_run_length)
        return false;
    const bool has_lapsed = !definition->names_shard_key && !table->states_shard_key;
    return has_lapsed || (definition->shard_run_bits > 0 && !table_may_have_runs(definition));
}

enum status ddl_run_length_finish(struct ddl_table *table, struct table_definition *definition) {
    if (is_left_over(table, definition)) {
        definition->names_run_length = 0;
        diagnostics_warn_text(
            table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
            "The option SHARD_RUN_LENGTH is removed, because the shard key has changed");
    }
    if (table->before == NULL || table->resets_run_length || !table_may_have_runs(definition))
        ddl_run_length_choose(table->session, definition);
    if (definition->shard_run_bits == 0 || table_may_have_runs(definition)) return STATUS_OK;
    return diagnostics_error_text(table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
                                  "SHARD_RUN_LENGTH needs a shard key that is one integer column; "
                                  "name one in SHARD_KEY, or use SHARD_RUN_LENGTH = DEFAULT");
}
