/* replicated.c: the table option that makes a table fully replicated (E9).
 *
 * NDB reads its table options from the table's comment, where a list of them may stand anywhere in
 * the text and ends at the first space:
 *
 *     COMMENT='Currencies. NDB_TABLE=READ_BACKUP=1,FULLY_REPLICATED=1'
 *
 * Only FULLY_REPLICATED has a meaning here. The other options remain a part of the comment.
 *
 *   (DDL-REPLICATED-1) The comment of a fully replicated table always has the option, so a dump
 *       restores it. As in NDB, a new comment that does not mention the option leaves it in force,
 *       and the option is then added to that comment.
 *   (DDL-REPLICATED-2) The option decides where the rows are stored, so changing it rebuilds the
 *       table.
 */
#include "base/format_level.h"
#include "sql/ddl/ddl.h"

#define LIST_PREFIX "NDB_TABLE="
#define OPTION_NAME "FULLY_REPLICATED"

/* Returns the offset at which the comment's list of options begins, or 0 if it has none. */
static size_t list_offset(struct slice comment) {
    const struct slice prefix = SLICE_LITERAL(LIST_PREFIX);
    for (size_t at = 0; at + prefix.size <= comment.size; at++)
        if (slice_equal(slice_part(comment, at, prefix.size), prefix)) return at + prefix.size;
    return 0;
}

/* Returns the offset of the first of the `stops` at or after `at`, or the size of the text. */
static size_t offset_of_any(struct slice text, size_t at, struct slice stops) {
    while (at < text.size && memchr(stops.data, text.data[at], stops.size) == NULL) at++;
    return at;
}

/* Finds the value of the option in a comment, and returns false if the option is not there. As in
 * NDB, the name alone stands for the value 1. */
static bool option_find(struct slice comment, struct slice *value_out) {
    size_t at = list_offset(comment);
    if (at == 0) return false;
    const size_t list_end = offset_of_any(comment, at, SLICE_LITERAL(" \t\r\n"));
    const struct slice list = slice_part(comment, 0, list_end);
    bool is_found = false;
    while (at < list.size) {
        const size_t name_end = offset_of_any(list, at, SLICE_LITERAL("=,"));
        const size_t end = offset_of_any(list, at, SLICE_LITERAL(","));
        if (slice_equal_nocase(slice_part(list, at, name_end - at), SLICE_LITERAL(OPTION_NAME))) {
            *value_out = name_end == end ? SLICE_LITERAL("1")
                                         : slice_part(list, name_end + 1, end - name_end - 1);
            is_found = true;
        }
        at = end + 1;
    }
    return is_found;
}

static struct slice comment_with_option(struct slice comment, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    const size_t at = list_offset(comment);
    if (at == 0) {
        buffer_append(&text, comment);
        buffer_printf(&text, "%s" LIST_PREFIX OPTION_NAME "=1", comment.size > 0 ? " " : "");
    } else {
        buffer_append(&text, slice_part(comment, 0, at));
        buffer_printf(&text, OPTION_NAME "=1,");
        buffer_append(&text, slice_part(comment, at, comment.size));
    }
    return buffer_slice(&text);
}

static bool value_is(struct slice value, const char *digit, const char *word) {
    return slice_equal(value, slice_of_text(digit)) ||
           slice_equal_nocase(value, slice_of_text(word));
}

enum status ddl_replicated_option(struct ddl_table *table) {
    struct table_definition *definition = &table->definition;
    struct slice value;
    if (!option_find(definition->comment, &value)) {
        if (table_is_replicated(definition))
            definition->comment = comment_with_option(definition->comment, table->arena);
        return STATUS_OK;
    }
    const bool is_on = value_is(value, "1", "true");
    if (!is_on && !value_is(value, "0", "false"))
        return diagnostics_error_text(table->diagnostics, ER_WRONG_VALUE,
                                      "Incorrect " OPTION_NAME " value: '%s'; use 0 or 1",
                                      ddl_text(table, value));
    definition->options &= ~(uint32_t)TABLE_REPLICATED;
    /* The rows of a temporary table are in the SQL daemon in any case. */
    if (!is_on || ddl_is_temporary(definition)) return STATUS_OK;
    if (cluster_format_level(session_cluster(table->session)) < FORMAT_LEVEL_ELASTIC)
        return diagnostics_error_text(table->diagnostics, ER_NOT_SUPPORTED_YET,
                                      OPTION_NAME " needs a newer format level than this cluster "
                                                  "has; run 'tessera upgrade --finish'");
    definition->options |= TABLE_REPLICATED;
    return STATUS_OK;
}

enum status ddl_replicated_check(struct ddl_table *table,
                                 const struct table_definition *definition) {
    if (!table_is_replicated(definition) || definition->partitioning == NULL) return STATUS_OK;
    return diagnostics_error_text(table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
                                  "A table with " OPTION_NAME "=1 cannot be partitioned; remove "
                                  "the partitioning, or use " LIST_PREFIX OPTION_NAME "=0");
}
