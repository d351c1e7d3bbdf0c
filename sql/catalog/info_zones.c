/* info_zones.c: the time zone tables of `mysql`.
 *
 * MySQL takes its zones from these tables. Tessera takes them from the operating system's files,
 * and generates the tables from them. A zone's id is its position in the order of names.
 *
 *   (INFO-ZONES-1) Installation guides copy those files into the tables with mysql_tzinfo_to_sql.
 *       The server already has the result, so it answers that program's TRUNCATE and INSERT
 *       statements with a warning and stores nothing. The name of a zone that it lacks is an error.
 */
#include <stdlib.h>

#include "sql/catalog/built_in.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/expr/tzif.h"

/* The tz database installs this index beside its zones. It has the line "Z NAME .." for each zone,
 * and "L TARGET NAME" for each alias. */
#define INDEX_NAME     "tzdata.zi"
#define ZONE_COUNT_MAX 4096
/* Opening a file takes about as long as copying this many bytes. */
#define FILE_WORK_BYTES 16384

/* ---- the list of zones ---- */

static bool read_file(struct info_row *row, struct slice name, struct slice *bytes_out) {
    const struct sql_server_options *options = &row->session->server->options;
    waiter_count(row->session->waiter, FILE_WORK_BYTES);
    return options->zone_bytes != NULL &&
           options->zone_bytes(options->zone_context, name, row->arena, bytes_out) == STATUS_OK;
}

/* Removes and returns the text before the next separator. */
static struct slice take_until(struct slice *text, uint8_t separator) {
    const uint8_t *end = text->size == 0 ? NULL : memchr(text->data, separator, text->size);
    const struct slice taken =
        slice_of(text->data, end == NULL ? text->size : (size_t)(end - text->data));
    *text = slice_part(*text, taken.size + (end != NULL), text->size);
    return taken;
}

static int by_name(const void *a, const void *b) {
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static uint32_t list_names(struct slice index, struct slice names_out[ZONE_COUNT_MAX]) {
    uint32_t count = 0;
    while (index.size > 0 && count < ZONE_COUNT_MAX) {
        struct slice line = take_until(&index, '\n');
        const struct slice kind = take_until(&line, ' '), first = take_until(&line, ' ');
        if (slice_is_word(kind, "Z")) names_out[count++] = first;
        if (slice_is_word(kind, "L")) names_out[count++] = line;
    }
    qsort(names_out, count, sizeof *names_out, by_name);
    return count;
}

struct listed_zone {
    uint32_t id;
    struct slice name;
    struct tzif file;
};
typedef enum status on_zone(struct info_row *row, const struct listed_zone *zone);

/* Tests the query's conditions on the id and the name, which spares reading the other files. */
static bool is_wanted(struct info_row *row, const struct listed_zone *zone) {
    if (row->wants == NULL) return true;
    const bool has_name = column_kind_is_text(row->definition->columns[0].type.kind);
    if (has_name) return info_wants_name(row, arena_text(row->arena, zone->name));
    row->values[0] = value_of_uint(zone->id);
    return row->wants(row->to, row->values, BIT(0));
}

static enum status each_zone(struct info_row *row, on_zone *visit) {
    struct slice index, bytes;
    if (!read_file(row, SLICE_LITERAL(INDEX_NAME), &index)) {
        diagnostics_warn_text(
            row->session->frame->diagnostics, ER_UNKNOWN_ERROR,
            "The time zones cannot be listed, because /usr/share/zoneinfo/" INDEX_NAME
            " is missing; install the package tzdata");
        return STATUS_OK;
    }
    struct slice *names = arena_array(row->arena, struct slice, ZONE_COUNT_MAX);
    const uint32_t count = list_names(index, names);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct listed_zone zone = {.id = i + 1, .name = names[i]};
        /* The index also names the old aliases, whose files some systems do not install. */
        if (is_wanted(row, &zone) && read_file(row, zone.name, &bytes) &&
            tzif_open(bytes, &zone.file) == STATUS_OK)
            status = visit(row, &zone);
    }
    return status;
}

/* ---- the tables ---- */

static enum status row_of_zone(struct info_row *row, const struct listed_zone *zone) {
    info_uint(row, zone->id);
    info_literal(row, "N"); /* No conversion counts leap seconds. */
    return info_emit(row);
}

enum status info_time_zone(struct info_row *row) { return each_zone(row, row_of_zone); }

static enum status row_of_name(struct info_row *row, const struct listed_zone *zone) {
    info_text(row, zone->name);
    info_uint(row, zone->id);
    return info_emit(row);
}

enum status info_time_zone_name(struct info_row *row) { return each_zone(row, row_of_name); }

static enum status rows_of_transitions(struct info_row *row, const struct listed_zone *zone) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < zone->file.transition_count && status == STATUS_OK; i++) {
        info_uint(row, zone->id);
        info_int(row, tzif_time(&zone->file, i));
        info_uint(row, zone->file.type_ids.data[i]);
        status = info_emit(row);
    }
    return status;
}

enum status info_time_zone_transition(struct info_row *row) {
    return each_zone(row, rows_of_transitions);
}

static enum status rows_of_types(struct info_row *row, const struct listed_zone *zone) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < zone->file.type_count && status == STATUS_OK; i++) {
        const struct tzif_type type = tzif_type(&zone->file, i);
        info_uint(row, zone->id);
        info_uint(row, i);
        info_int(row, type.offset_s);
        info_uint(row, type.is_daylight_saving);
        info_text(row, type.abbreviation);
        status = info_emit(row);
    }
    return status;
}

enum status info_time_zone_transition_type(struct info_row *row) {
    return each_zone(row, rows_of_types);
}

/* ---- the output of mysql_tzinfo_to_sql (INFO-ZONES-1) ---- */

enum status info_time_zones_keep(struct session *session) {
    diagnostics_warn_text(session->frame->diagnostics, ER_NON_UPDATABLE_TABLE,
                          "The time zone tables are unchanged, because they show the files in "
                          "/usr/share/zoneinfo and need no loading");
    return STATUS_OK;
}

static bool adds_name(const struct ast_insert *insert) {
    return slice_equal(insert->table.object, SLICE_LITERAL("time_zone_name"));
}

bool info_time_zones_is_load(struct session *session, const struct ast_statement *statement) {
    if (statement->kind != AST_INSERT) return false;
    const struct ast_insert *insert = statement->insert;
    const struct slice name = insert->table.object, database = session->frame->database;
    if (insert->table.schema.size > 0 || !slice_has_prefix(name, SLICE_LITERAL("time_zone")) ||
        insert->columns.count == 0 || insert->query != NULL || insert->on_duplicate.count > 0 ||
        temporary_find(session, database, name) != NULL ||
        built_in_table(session, database, name) == NULL)
        return false;
    return !adds_name(insert) ||
           (insert->packed.count == 0 && insert->rows.count == 1 &&
            insert->rows.items[0].count > 0 &&
            insert->rows.items[0].items[0]->kind == AST_EXPR_LITERAL &&
            insert->rows.items[0].items[0]->literal.kind == AST_LITERAL_STRING);
}

/* The program also finds these copies of other zones, which not every system has. */
static bool is_copy(struct slice name) {
    return slice_has_prefix(name, SLICE_LITERAL("posix")) ||
           slice_has_prefix(name, SLICE_LITERAL("right/")) || slice_is_word(name, "localtime");
}

enum status info_time_zones_load(struct session *session, const struct ast_statement *statement) {
    const struct ast_insert *insert = statement->insert;
    const enum status status =
        privilege_check_table(session, PRIVILEGE(INSERT), SYSTEM_DATABASE, insert->table.object);
    if (status != STATUS_OK) return status;
    if (!adds_name(insert)) return info_time_zones_keep(session);
    const struct slice name = insert->rows.items[0].items[0]->literal.text;
    const struct time_zone *zone;
    if (is_copy(name) ||
        settings_zone(session->server, name, session->frame->arena, &zone) == STATUS_OK)
        return info_time_zones_keep(session);
    return diagnostics_error_text(
        session->frame->diagnostics, ER_UNKNOWN_TIME_ZONE,
        "The time zone '%.64s' cannot be loaded into a table; install its file in "
        "/usr/share/zoneinfo on each host",
        session_text(session, name));
}
